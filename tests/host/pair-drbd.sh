# shellcheck shell=bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# pair-nfs.sh with DRBD and GFS2 at $MOUNT instead, by the commands of
# doc/guides/two-nodes-drbd.md.
#
#   drbd_ready                pair_ready, the storage, and the pool "vms"

# shellcheck source=tests/host/pair-nfs.sh
. "${QM_SRC:?the source directory}/tests/host/pair-nfs.sh" || exit 1

PAGE=guides/two-nodes-drbd.md
# What differs from the page.  These hosts stall for seconds.
OURS='s/ 500G/ 1G/; s/-t demo:/-J 8 -t pair:/; s/ipmi/board/; s/n1:15s/n1:40s/
    s/ping-timeout 30;/ping-timeout 150; timeout 200; ping-int 21; connect-int 21;/
    s/disk *{ fencing/disk { c-plan-ahead 0; resync-rate 200M; fencing/'

_drbd_follow() { # HEADING FIRST-LINE FILE
    step "$1"
    page_file $PAGE "$2" "$3"
    on_both on_host sed -i "$OURS" "$3" || fail "no $3"
    follow $PAGE "$1" "$OURS"
}

drbd_ready() {
    pair_ready
    # An emulated CPU compiles a VM's AppArmor profile for half a minute.
    on_both on_host sh -c 'echo Optimize=no-expr-simplify >>/etc/apparmor/parser.conf'
    _drbd_follow '1. DRBD' 'resource vms {' /etc/drbd.d/vms.res
    _drbd_follow '2. Pacemaker' 'primitive drbd ' /root/vms.crm
}
