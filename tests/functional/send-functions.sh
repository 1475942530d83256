# shellcheck shell=bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# For tests of quickmig send, sourced: two hosts without a cluster, whose
# libvirts reach each other over the lab's network, and a guest with a raw and a
# qcow2 disk that writes memory and disks.
#
#   send_up [VM-XML-OPTION...]   both hosts, and vm1 on n1; NODES: more hosts
#   send_lab, send_vm            its two halves
#   on NODE COMMAND...           lab exec
#   uri NODE                     its libvirt, as the other one reaches it
#   ssh_up NODE..., ssh_uri NODE the same by SSH
#   send FROM TO [OPTION...]     quickmig send; prints what it says
#   remember / goes_on NODE      the guest before, and after: on that host alone,
#                                same boot, memory and disks without damage
#   cannot_start NODE            its old copy there is off, and stays so
#   nothing_left NODE NAME...    these are all files in its storage; no note
#   disk_logs NODE               ends the guest there, and checks its disks

# shellcheck source=functions.sh
. "$(dirname "${BASH_SOURCE[0]}")/functions.sh"
# shellcheck source=../lab/lib.sh
. "$QM_SRC/tests/lab/lib.sh"
# shellcheck source=../lab/ssh.sh
. "$QM_SRC/tests/lab/ssh.sh"

set -euo pipefail

IMAGES=/var/lib/libvirt/images
QM_DEST=${QM_DEST:-$QM_BUILD/dest}

on() {
    lab exec "$@"
}

uri() {
    echo "qemu+tcp://10.77.0.${1#n}/system"
}

virsh_on() {
    on "$1" virsh -q "${@:2}"
}

# Nobody but the lab's own nodes reaches that network.
listen() {
    lab libvirtd "$1" stop
    # shellcheck disable=SC2016 # for the node's shell
    on "$1" sh -c 'cat >>/etc/libvirt/libvirtd.conf' <<CONF
listen_tls = 0
listen_tcp = 1
listen_addr = "10.77.0.${1#n}"
auth_tcp = "none"
CONF
    start_libvirt "$1"
}

start_libvirt() {
    on "$1" libvirtd -d -l -p /run/libvirtd.pid
    lab_wait_until 20 virsh_on "$1" -c "$(uri "$1")" list >/dev/null ||
        fail "libvirt on $1 does not listen"
}

send_lab() {
    local node
    requires_root
    requires libvirtd qemu-system-x86_64 qemu-img gcc
    [[ -x $QM_DEST/usr/sbin/quickmig ]] || fail "not installed in $QM_DEST"
    lab up --nodes "${NODES:-2}" --no-pacemaker --overlay "$QM_DEST" ||
        fail "no lab"
    for ((node = 1; node <= ${NODES:-2}; node++)); do listen n$node; done
}

# send_vm FILTER [VM-XML-OPTION...]: vm1 on n1, its XML through FILTER
send_vm() {
    local filter=$1
    shift
    on n1 truncate -s 64M $IMAGES/vm1.img
    on n1 qemu-img create -q -f qcow2 $IMAGES/vm1-b.qcow2 64M
    lab vm-xml vm1 --disk-file $IMAGES/vm1.img --disk-file $IMAGES/vm1-b.qcow2 \
        --live-safe "$@" | $filter |
        sed "/<driver /{N;s/'raw'\(.*\.qcow2\)/'qcow2'\1/}" >"$QM_LAB_DIR/vm1.xml"
    virsh_on n1 define "$QM_LAB_DIR/vm1.xml"
    virsh_on n1 start vm1
    lab console vm1 wait READY 60
    guest_wait_ticks vm1 5
}

send_up() {
    lab_new
    cleanup_fn lab down --purge
    send_lab
    send_vm cat "$@"
}

is_off() {
    [[ $(virsh_on "$1" domstate vm1 2>/dev/null) == "shut off" ]]
}

# What it says is kept in $QM_LAB_DIR/said, too.
send() {
    on "$1" quickmig send vm1 "$(uri "$2")" "${@:3}" 2>&1 |
        tee "$QM_LAB_DIR/said"
}

remember() {
    BOOT=$(guest_boot_id vm1)
}

runs_on() {
    [[ $(virsh_on "$1" domstate vm1 2>/dev/null) == running ]]
}

goes_on() {
    local other
    runs_on "$1" || fail "it does not run on $1"
    other=$([[ $1 == n1 ]] && echo n2 || echo n1)
    ! on "$other" pgrep -a qemu-system || fail "a QEMU is left on $other"
    guest_wait_full_check vm1 60 || fail "its memory is damaged"
    [[ $(guest_boot_id vm1) == "$BOOT" ]] || fail "it was booted"
    ! grep -a DISKERR "$(guest_console vm1)" || fail "a disk has failed"
}

cannot_start() {
    local said
    is_off "$1" || fail "no old copy on $1"
    ! said=$(virsh_on "$1" start vm1 2>&1) || fail "the old copy on $1 starts"
    grep outdated-copy <<<"$said" || fail "its start fails otherwise: $said"
}

is_blocked() { # NODE
    local xml
    xml=$(virsh_on "$1" dumpxml vm1 --inactive) || fail "$1 has no vm1"
    [[ $xml == *quickmig/outdated* ]]
}

nothing_left() {
    local node=$1 files
    shift
    files=$(on "$node" ls $IMAGES | sort | xargs)
    [[ $files == "$(printf '%s\n' "$@" | sort | xargs)" ]] ||
        fail "$node has these files: $files"
    files=$(on "$node" find /var/lib/quickmig/send -type f 2>/dev/null || :)
    [[ -z $files ]] || fail "$node has a note: $files"
}

disk_log() { # FILE MIN-SEQ
    disk_log_check "$1" --min-seq "$2" || fail "the log on $1 is broken"
}

disk_logs() {
    local first second var=$QM_LAB_DIR/nodes/$1/var/upper
    first=$(guest_synced vm1 0) second=$(guest_synced vm1 1)
    virsh_on "$1" destroy vm1
    on "$1" qemu-img convert -O raw $IMAGES/vm1-b.qcow2 $IMAGES/vm1-b.raw
    disk_log "$var${IMAGES#/var}/vm1.img" "$first"
    disk_log "$var${IMAGES#/var}/vm1-b.raw" "$second"
    on "$1" rm $IMAGES/vm1-b.raw
}
