#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# quick
#
# owner.pml has no error, and has one without each of its steps.
# shellcheck source=tests/model/small.sh
. "$(dirname "$0")/small.sh"

holds owner
holds owner -DWATCHED=0
needs owner STATUS ARMED LEFT ONCE COUNTED CONFIRM WHICH
search owner -DWATCHED=0 -DWITHOUT=PUBLISHED
grep '^pan:1: assertion violated' log
