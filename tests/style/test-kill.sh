#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# quick
#
# Only src/base/kill.[ch] ends a QEMU, and it takes a reason.  The other files
# listed here signal quickmig's own processes.
set -euo pipefail
cd "$(dirname "$0")/../.."

grep -rlE --include='*.[ch]' --exclude-dir=cockpit \
    'virDomain(Destroy|Reset)|\<kill(pg)?\(|pidfd_send_signal,' \
    src resource-agents | LC_ALL=C sort | diff -u /dev/fd/3 - 3<<'LIST'
resource-agents/later.c
resource-agents/node.c
src/base/crash.c
src/base/io-helper.c
src/base/kill.c
src/base/kill.h
src/base/spawn.c
src/engine/access/iscsi/gate-start.c
src/engine/job-record.c
src/node/runner.c
src/node/task.c
src/send/cancel-send.c
src/send/import.c
src/send/virt-host.c
src/virt/ssh-tunnel.c
LIST
