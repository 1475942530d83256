#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 2400
# all: it boots two emulated hosts, and one of them again
#
# Two Debian hosts that have a VM's disk and its vault attached, as a Fibre Channel
# adapter shows LUNs: the VM is protected, moved with its memory both ways, taken over
# from a host that has died and from one that lives on, and given back.

export QM_TARGET=lio # reservations that outlive the target's power
# shellcheck source=tests/host/pair-vm.sh
. "${QM_SRC:?the source directory}/tests/host/pair-vm.sh" || exit 1
# shellcheck source=tests/host/luns.sh
. "$QM_SRC/tests/host/luns.sh"
isolate "$@"

plain_libvirt() {
    at n1 vm_define
    on n1 virsh start web || fail "the VM does not start"
    remember n1
    may_write n2 || fail "n2 cannot write to the LUN, and nobody has reserved it"
}

protect_it() {
    works n1 sh -c 'virsh dumpxml --inactive --security-info web >/root/web.xml'
    works n1 quickmig vault create "$VAULT" --xml /root/web.xml
    works n1 quickmig protect web --vault "$VAULT" --json
    answers '.expected_pause_ms > 0 and .pause_ms > 0'
    settled
    same_boot n1
    ! may_write n2 || fail "n2 can write to its disk"
}

both_may_have_it() {
    OUT=$(on n1 quickmig hosts web --json)
    jq -e '.hosts | map(select(.eligible)) | length == 2' <<<"$OUT"
}

look_at_it() {
    works n2 quickmig status web --json
    answers '.vms[0] | .reserved_disks == 1 and .ungated_disks == 0'
    wait_until 100 both_may_have_it || fail "n2 cannot have it: $OUT"
    works n1 quickmig plan web n2 --json
    answers '.possible'
    OUT=$(on n1 quickmig doctor --json 2>/dev/null)
    answers '.errors == 0 and (.findings | all(.check != "attached-disks" and
        .check != "ungated-disks" and .check != "vaults" and .check != "one-lun-one-vm"))'
    on n1 quickmig doctor
}

moves() {
    works n1 quickmig move web n2
    echo "$OUT"
    same_boot n2
    works n2 crm resource move web n1
    settled
    works n2 crm resource clear web
    same_boot n1
    works n1 quickmig history web
    echo "$OUT"
}

no_qemu() { # NODE
    ! on "$1" pgrep -f '^[^ ]*qemu-system[^ ]* .*guest=web,'
}

# n2 runs on, cut off from the cluster, which takes it for dead.
fencing_lies() {
    : >"$TMPDIR/lie"
    on n2 pkill -STOP pacemaker || fail "no Pacemaker on n2"
    at n2 host_says "set_link pair off"
    other_boot n1
    grep -q 'n2 is said to be off' "$TMPDIR/board.log" || fail "n2 was not fenced"
    wait_until 60 no_qemu n2 || fail "the old copy runs on"
    ! may_write n2 || fail "n2 could still write"
    on n2 journalctl --no-pager -q -g 'QEMU killed'
    rm "$TMPDIR/lie"
    pair_off n2
}

unprotect_it() {
    works n1 quickmig unprotect web
    echo "$OUT"
    same_boot n1
    works n1 virsh -q list --name --persistent
    [[ $OUT == web ]] || fail "it is not libvirt's: $OUT"
    ! is_reserved || fail "its disk is still reserved"
}

# The LUN of the former vault becomes that of another VM, which reaches it by its URL.
foreign_reservation() {
    local url=iscsi://$TGT_PORTAL/$LUNS/2
    VM=db DISK=/dev/vdd at n1 vm_define
    works n1 sh -c "virsh dumpxml db >db.xml && quickmig vault create $url --xml db.xml --force"
    works n1 quickmig protect db --vault "$url" --stopped --force
    wait_until 20 on n1 sg_turs "$VAULT" || fail "the unit attentions do not end"
    at n1 host_damage reservations "pr() { sg_persist --out \"\$@\" $VAULT; }
        pr --register-ignore --param-sark=0x1234; pr --clear --param-rk=0x1234
        pr --register-ignore --param-sark=0x1234; pr --reserve --param-rk=0x1234 --prout-type=1" \
        "sg_persist() { command sg_persist \"\${@/DEVICE/$VAULT}\"; }\n%s"
}

unreserved_disk() {
    works n1 quickmig set web reserve_disks=false
    works n1 quickmig move web n2
    works n1 sh -ec "$(at n1 host_fix ungated-disks)"
    same_boot n1
    ! at n1 host_fix ungated-disks || fail "doctor's fix does not help"
}

luns_start
pair_ready
on_both luns_seen
step "a VM of libvirt's"
plain_libvirt
step "protect it"
protect_it
step "look at it"
look_at_it
step "move it, and back"
moves
step "a disk that is not reserved"
unreserved_disk
step "its host dies"
host_dies n1
step "the fence device lies"
fencing_lies
step "unprotect it"
unprotect_it
"$QM_SRC/tests/lab/disklog" "$TMPDIR/web.img" >"$TMPDIR/disklog" ||
    fail "the disk log is broken: $(<"$TMPDIR/disklog")"
[[ $(jq '.boots | length' "$TMPDIR/disklog") -eq 3 ]] || fail "$(<"$TMPDIR/disklog")"
step "a foreign reservation"
foreign_reservation
echo "shown: LUNs of hosts: in a cluster: 2 moves with memory, 2 takeovers, one of them" \
    "from a host that lives on"
