#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: it checks only the model, and cluster/ceph the code
#
# blocklist.pml has no error, and has one without each of its steps.
# shellcheck source=tests/model/small.sh
. "$(dirname "$0")/small.sh"

holds blocklist
needs blocklist BLOCKLIST RIGHT COMPARE PAUSE
