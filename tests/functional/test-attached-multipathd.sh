#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 200
# all: functional/attached has who may write
#
# A LUN of two paths that multipathd looks after: it takes the reservation's key from
# us, and registers a path that comes back, before it is used.  The target still keeps
# the reservation when it loses power.
# shellcheck source-path=SCRIPTDIR source=attached-functions.sh
. "${QM_SRC:?the source directory}/tests/functional/attached-functions.sh" || exit 1
requires_built tests/functional/attached-tool tests/functional/attached-vm
requires udevadm dmsetup sg_persist
isolate "$@"
cd "$TMPDIR" || exit 1

# As if they were installed: its plugins are where Debian has them, or nowhere.
for dir in sbin lib; do
    mount -t overlay -o "lowerdir=$LIO_CACHE/guest/multipath${QM_RELEASE:+-$QM_RELEASE}/$dir:/usr/$dir" tools /usr/$dir ||
        fail "no multipath-tools in /usr/$dir"
done
mkdir -p /etc/multipath
cat >/etc/multipath.conf <<'CONF'
defaults {
    reservation_key file
    find_multipaths no
    user_friendly_names no
    polling_interval 1
    max_polling_interval 1
}
# The kernel has no handler for what LIO says of its paths.
devices {
    device {
        vendor LIO-ORG
        product ".*"
        hardware_handler 0
        prio const
        path_selector "round-robin 0"
    }
}
blacklist {
    device {
        vendor QEMU
        product ".*"
    }
}
CONF

step "multipathd finds two paths"
attached_start
inside "mkdir -p /dev/shm /run/udev; mount -t tmpfs own /etc/multipath;
    /lib/systemd/systemd-udevd --daemon >/run/udevd.log 2>&1;
    (multipathd -d >/run/multipathd.log 2>&1 </dev/null &)" || fail "no udevd"
attached_lun "$TMPDIR/lun1" 64M
tgt_lun 1 2 "$TMPDIR/lun2" 64M
for i in 0 1; do
    luns=$(add_path 1 $i) || fail "no path $i: $luns"
    disk=${luns%% *} VAULT[1]=/dev/${luns##* }
done
map=3$(lio "read /sys/class/block/$disk/device/wwid" | sed 's/^naa\.//')
DEVICE[1]=/dev/mapper/$map

disk_is() { # PATTERN
    attached 1 look >out && grep -q "$1" out
}

wait_until 60 disk_is 'paths=2 broken=0' ||
    fail "$(<out) $(inside "tail -n 20 /run/udevd.log /run/multipathd.log; ls /dev/mapper")"

step "it takes the key"
inside "QM_RUN_DIR=/run/node1 $QM_BUILD/tests/functional/attached-vm \
    ${VAULT[1]} ${DEVICE[1]} 1 create own take" >out || fail "$(<out)"
is_false grep multipathd out || fail "it does not"
disk_is 'holder=1 joined=2 ' || fail "$(<out)"

path_is() { # A|F
    inside "dmsetup status $map | grep -q ' $(lio "read /sys/class/block/$disk/dev") $1 '"
}

step "a path is lost, and comes back"
inside "sg_persist --out --register-ignore --param-aptpl --param-sark=0 /dev/$disk &&
    echo offline >/sys/class/block/$disk/device/state" >out || fail "$(<out)"
wait_until 60 path_is F || fail "$(inside "dmsetup status; tail -n 20 /run/multipathd.log")"
inside "echo running >/sys/class/block/$disk/device/state"
wait_until 60 path_is A || fail "$(inside "dmsetup status; tail -n 20 /run/multipathd.log")"
disk_is 'holder=1 joined=2 ' || fail "$(<out)"
inside "sg_persist --in --report-capabilities /dev/$disk" >out
grep -q 'PTPL_A): 1' out || fail "the target would forget it: $(<out)"
CLEANUP=()
echo PASS
