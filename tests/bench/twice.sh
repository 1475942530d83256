# shellcheck shell=bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# For benchmarks of a gate beside QEMU's own driver; sourced, on top of
# gate-functions.sh.
#
#   same_lun_twice   LUN 1 is behind a gate, which is ready; LUN 2 is for the driver

# The driver knows no reservation: it gets a LUN of its own, which is the same memory.
same_lun_twice() {
    tgtadm --lld iscsi --op delete --mode logicalunit --tid 1 --lun 1
    dd if=/dev/zero of=lun1 bs=1M count=64 conv=notrunc status=none
    tgt_lun 1 1 /run/lun1 64M
    tgtadm --lld iscsi --op new --mode logicalunit --tid 1 --lun 2 \
        --backing-store /run/lun1 || fail "no second LUN"
    # shellcheck disable=SC2119 # no options
    gate ''
    ready
}
