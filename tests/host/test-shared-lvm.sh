#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 2400
# all: it boots two emulated hosts, and one of them again
#
# doc/guides/shared-lvm.md, by its commands, on one LUN of LIO: the VM is protected without
# --force, migrates, and fails over from a host that died and from one whose guest
# keeps writing.  A volume group without locking is refused.

export QM_TARGET=lio
# shellcheck source=tests/host/pair-vm.sh
. "${QM_SRC:?the source directory}/tests/host/pair-vm.sh" || exit 1
# shellcheck source=tests/host/luns.sh
. "$QM_SRC/tests/host/luns.sh"
isolate "$@"

PAGE=guides/shared-lvm.md
# What differs from the page.
OURS="s|/dev/disk/by-id/wwn-[^ ]*|$VAULT|; s/ipmi/board/; s/-t demo:/-J 8 -t pair:/
    s/ 100G/ 420M/; s/ 20G/ 64M/; s/+10G/+8M/; s/web vda/web hda/"
DEVICE=/dev/vms/web

vm_source() {
    echo "<source dev='$DEVICE'/>"
}

set_up() { # HEADING FIRST-LINE FILE
    step "$1"
    page_file $PAGE "$2" "/root/$3"
    works n1 sed -i "$OURS" "/root/$3"
    follow $PAGE "$1" "$OURS"
}

# The messages of doctor's checks of the storage, as "SEVERITY: TEXT" lines.
diagnose() { # NODE
    at "$1" host_doctor
    OUT=$(jq -r '.findings[] | select(.check == "shared-lvm" or .check == "moving-storage" or
        .severity == "error") | "\(.severity): \(.text)"' "$TMPDIR/doctor")
}

says() { # PATTERN
    grep -q -- "$1" <<<"$OUT" || fail "no \"$1\": $OUT"
}

protect_it() {
    follow $PAGE '3. A VM' "/quickmig/d; $OURS"
    at n1 vm_define
    works n1 virsh start web
    remember n1
    follow $PAGE '3. A VM' '/quickmig/!d'
    settled
    same_boot n1
    works n2 cibadmin --query --scope constraints
    says quickmig-web-with-storage-clone
    says quickmig-web-after-storage-clone
    works n2 quickmig status --wide web
    says 'hda LV (fenced per host)'
    works n1 quickmig verify web
    diagnose n1
    [[ -z $OUT ]] || fail "doctor objects to the guide's setup: $OUT"
}

migrates() {
    works n1 quickmig plan web n2
    says 'would migrate it there'
    works n1 quickmig move web n2
    echo "$OUT"
    same_boot n2
    follow $PAGE 'Grow a disk' "$OURS"
    works n2 virsh domblkinfo web hda
    says "^Capacity: *$((72 << 20))$"
}

# The drained node has neither the volume nor the vault.
drained() {
    works n2 quickmig drain n2 --yes
    says 'safe to switch it off'
    same_boot n1
    ! on n2 mountpoint -q /srv/vaults || fail "n2 is in standby, and has the vaults"
    works n2 quickmig history web
    works n2 quickmig undrain n2 --stay
    settled
    same_boot n1
}

without_locking() {
    works n1 sh -c 'vgcreate plain /dev/vdd && lvcreate --name db --size 8M plain'
    VM=db DEVICE=/dev/plain/db at n1 vm_define
    OUT=$(on n1 quickmig protect db --stopped 2>&1) && fail "db is protected: $OUT"
    says 'logical volume that Pacemaker does not activate'
    works n1 quickmig protect db --stopped --force
    diagnose n1
    says '^error: volume group plain has no locking'
    works n1 sh -ec "$(at n1 host_fix shared-lvm)"
    diagnose n1
    [[ $OUT != *'has no locking'* ]] || fail "doctor's fix does not help: $OUT"
    works n1 quickmig remove db --yes
}

# The last block of the volume, which the guest never reaches.
writes() { # NODE
    on "$1" dd if=/dev/zero of=$DEVICE bs=4k seek=$((72 * 256 - 1)) count=1 oflag=direct \
        >/dev/null 2>&1
}

# n2 and its guest keep running, cut off from the cluster.
power_fencing_lies() {
    writes n2 || fail "n2 cannot write before it is fenced"
    : >"$TMPDIR/lie"
    on n2 pkill -STOP pacemaker || fail "no Pacemaker on n2"
    at n2 host_says "set_link pair off"
    other_boot n1
    grep -q 'n2 is said to be off' "$TMPDIR/board.log" || fail "n2 was not fenced"
    ! writes n2 || fail "n2 can still write"
    works n2 virsh qemu-monitor-command web '{"execute":"query-blockstats"}'
    answers 'any(.return[]; .stats.failed_wr_operations > 0)'
    pair_off n2
}

disk_is_whole() {
    works n1 quickmig poweroff web
    at n1 host_put "$QM_SRC/tests/lab/disklog" /root/
    works n1 sh -c "dd if=$DEVICE of=/run/web.img bs=1M count=64 iflag=direct status=none &&
        /root/disklog /run/web.img"
    answers '.boots | length == 3'
}

luns_start
pair_ready
on_both luns_seen
set_up '1. Fencing and locking' 'primitive scsi ' locking.crm
set_up '2. The volume group' 'primitive vms ' storage.crm
step "protect a VM"
protect_it
step "migrate it, and grow its disk"
migrates
step "drain its node"
drained
at n2 host_damage shared-lvm 'lvchange --activate n vms/web'
step "a volume group without locking"
without_locking
step "its host dies"
host_dies n1
same_boot n2
step "power fencing lies"
power_fencing_lies
disk_is_whole
echo "shown: shared LVM: a migration, a drain and 2 takeovers; fence_scsi rejects the" \
    "writes of a guest that keeps running"
