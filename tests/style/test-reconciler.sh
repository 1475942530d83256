#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# quick
#
# A new background change of Pacemaker's state is a row of src/node/reconcile.  The files
# below are parts of the agent's actions, which must also work without quickmigd.
set -euo pipefail
cd "$(dirname "$0")/../.."

CHANGES='cluster_(tell|change|publish_capacity)|nfs_publish|node_set_[a-z]+'
CHANGES+='|resource_(set|unset|refresh|reprobe|fail)|failure_report|moves_finish'
CHANGES+='|failure_clear|own_fencing_request|probe_duplicates?_(remove|settle)|draft_commit'
CHANGES+='|cib_(apply|patch|remove(_all)?)|stop_hold_(set|remove)|placement_(stop|clear|forgive)'
CHANGES+='|attributes_write_ahead|draft_commit_if|temporary_(set|stop|end_orders|remove_expired)'
CHANGES+='|op_(move(_all)?|balance|drain|undrain)|size_follow'
grep -rlE --include='*.c' --exclude-dir=reconcile "\<qm__($CHANGES)\(" \
    src/node src/engine resource-agents | LC_ALL=C sort | diff -u /dev/fd/3 - 3<<'LIST'
resource-agents/actions.c
resource-agents/failed-monitor.c
resource-agents/ignored-failures.c
src/engine/action/postpone.c
src/engine/definition/resource-size.c
src/engine/firmware/firmware-erase.c
src/engine/migrate/overlooked.c
LIST
