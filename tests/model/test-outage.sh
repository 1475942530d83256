#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# The models of a file server outage have no error, and have one without each step.
# shellcheck source=tests/model/small.sh
. "$(dirname "$0")/small.sh"

holds postpone
needs postpone HOLD MARKER_FIRST HOLD_LOCK NOT_PENDING NOT_FAILED
holds resume
needs resume KEEP_LOCK SAME_RECORD ONLY_OURS CLEAR_NOTE NOTE_RENEWAL
holds storage-loss
needs storage-loss FENCE WITNESS ANNOUNCE VOTES_LAST AWAIT_IDLE
