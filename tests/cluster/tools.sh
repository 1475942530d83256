# shellcheck shell=bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# For tests of libvirt's tools on protected VMs, sourced after lib.sh.
#
#   qcow2_define NODE NAME [vm-xml OPTION...]   a libvirt VM on a shared qcow2 file
#   tiny_define NODE NAME [DEVICES] [OS]        the same with a boot sector as its guest
#   protect NODE NAME                           with a directory vault
#   at NAME COMMAND...                          on the VM's node
#   other_node NAME                             one that does not run it
#   eventually WHAT COMMAND...                  waits for it, or fails the test
#   prints PATTERN COMMAND...                   its output, with errors, matches
#   refuses CODE PATTERN COMMAND...             exits so, and prints that
#   follow NODE CHECK [TEXT]                    pastes doctor's fix, which ends its finding
#   stored NAME PATTERN                         the vault's XML matches
#   move_away NAME / fail_over NAME             set LEFT to its former node
#   hang_backup COMMAND [OPTION...]             backs up web on n1 to $BACKUP, in the
#                                               background; its tool hangs after COMMAND

qcow2_define() {
    local node=$1 name=$2
    shift 2
    chmod 777 "$QM_LAB_DIR/shared"
    qemu-img create -q -f qcow2 "$QM_LAB_DIR/shared/$name.qcow2" 64M
    lab vm-xml "$name" --disk-file "$SHARED/$name.qcow2" "$@" |
        sed "s/type='raw' cache/type='qcow2' cache/" >"$QM_LAB_DIR/$name.xml"
    on "$node" virsh -q define "$QM_LAB_DIR/$name.xml"
}

tiny_define() {
    local guest=$QM_LAB_DIR/tiny
    as --32 -o "$guest.o" "$QM_SRC/tests/admin/tiny-guest.s"
    objcopy -O binary "$guest.o" "$guest"
    echo "$2" | dd of="$guest" bs=512k seek=1 conv=sync status=none
    chmod 777 "$QM_LAB_DIR/shared"
    qemu-img convert -f raw -O qcow2 "$guest" "$QM_LAB_DIR/shared/$2.qcow2"
    on "$1" virsh -q define /dev/stdin <<XML
<domain type='qemu'><name>$2</name><memory unit='MiB'>16</memory><features><acpi/></features>
<os><type arch='x86_64' machine='pc'>hvm</type>${4:-}</os><devices>${3:-}
<disk type='file'><driver type='qcow2' cache='none'/><source file='$SHARED/$2.qcow2'/>
<target dev='vda'/></disk><controller type='usb' model='none'/><memballoon model='none'/>
</devices></domain>
XML
}

# The lab's shared directory looks like local storage.
protect() {
    on "$1" mkdir "$SHARED/$2-vault"
    on "$1" quickmig protect "$2" --vault "$SHARED/$2-vault" --force
    cluster_idle
}

at() {
    on "$(vm_node "$1")" "${@:2}"
}

other_node() {
    local node here
    here=$(vm_node "$1")
    for node in $NODES; do
        if [[ $node != "$here" ]] && on "$node" true 2>/dev/null; then
            echo "$node"
            return
        fi
    done
    die "no other node is up"
}

eventually() {
    LAB_POLL=0.5 lab_wait_until 30 "${@:2}" || die "$1"
}

fix_of() { # NODE CHECK [TEXT]
    { on "$1" quickmig doctor --json || true; } | jq -r --arg check "$2" --arg text "${3:-}" \
        '[.findings[] | select(.check == $check and ("\(.subject): \(.text)" | test($text))).fix][0] // ""'
}

has_fix() {
    [[ -n $(fix_of "$@") ]]
}

follow() {
    local fix
    fix=$(fix_of "$@")
    [[ -n $fix ]] || die "doctor has no fix for ${*:2}"
    say "$1: $fix"
    on "$1" env -C /run sh -c "$fix" || die "the fix fails: $fix"
    eventually "the finding stays after: $fix" is_false has_fix "$@"
}

prints() {
    local out
    out=$("${@:2}" 2>&1) || true
    grep -Eq -- "$1" <<<"$out"
}

refuses() {
    local out code=0
    out=$("${@:3}" 2>&1) || code=$?
    if [[ $code != "$1" ]] || ! grep -Eq -- "$2" <<<"$out"; then
        die "${*:3}: exit code $code: $out"
    fi
}

stored() {
    prints "$2" on "$(any_node)" quickmig vault show "$1" --xml
}

move_away() {
    local to
    LEFT=$(vm_node "$1") to=$(other_node "$1")
    on "$to" quickmig move "$1" "$to" --yes
    vm_wait_node "$1" "$to"
}

_runs_elsewhere() { # NAME
    local node
    node=$(vm_node "$1")
    [[ -n $node && $node != "$LEFT" ]]
}

fail_over() {
    LEFT=$(vm_node "$1")
    lab kill "$LEFT"
    wait_for_cluster 90 _runs_elsewhere "$1" || die "$1 has not failed over"
    cluster_idle
}

hang_backup() { # COMMAND [OPTION...]
    mkdir -p "$QM_LAB_DIR/bin"
    rm -f "$QM_LAB_DIR/hung"
    printf '%s\n' '#!/bin/sh' "[ \$# -gt 1 ] || exit 0" "$1" \
        "echo \$PPID >$QM_LAB_DIR/hung; exec tail -f /dev/null" >"$QM_LAB_DIR/bin/virtnbdbackup"
    chmod +x "$QM_LAB_DIR/bin/virtnbdbackup"
    on n1 env "PATH=$QM_LAB_DIR/bin:/usr/sbin:/usr/bin" quickmig backup web "$BACKUP" "${@:2}" &
    eventually "the backup does not start" test -s "$QM_LAB_DIR/hung"
}
