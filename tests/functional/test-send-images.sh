#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# extended
# timeout: 400
#
# quickmig send carries backing chains, internal snapshots and bitmaps, refuses
# what it does not understand, and deletes only what is durable at the
# destination and used by nobody else.

# shellcheck source=send-image-functions.sh
. "$(dirname "$0")/send-image-functions.sh"

unknown_features() {
    images n1 "qemu-img create -q -f qcow2 -o data_file=$IMAGES/data a.qcow2 4M
        qemu-img create -q -f qcow2 -b a.qcow2 -F qcow2 b.qcow2"
    define vm1 "$(disk vda b.qcow2 qcow2)"
    refused "a.qcow2 has an external data file" --offline
    define vm1 "$(disk vda b.qcow2 raw)"
    refused "declared as raw but has a qcow2 header" --offline
    define vm1 "$(disk vda data raw \
        "<slices><slice type='storage' offset='512' size='4096'/></slices>")"
    refused "<slices>" --offline
}

# One chain that can be flattened, and a compressed one that cannot.  The
# destination has another file of the template's name.
make_chains() {
    images n1 "qemu-img create -q -f qcow2 base 4M
        qemu-io -c 'write -q -P 7 1M 64k' base
        qemu-img convert -c -O qcow2 base packed
        qemu-img create -q -f qcow2 -b base -F qcow2 a.qcow2
        qemu-img create -q -f qcow2 -b packed -F qcow2 b.qcow2
        qemu-io -c 'write -q -P 8 2M 64k' b.qcow2"
    images n2 "qemu-img create -q -f qcow2 base 4M; cp base packed"
    define vm1 "$(disk vda a.qcow2 qcow2)" "$(disk vdb b.qcow2 qcow2)"
}

chains_arrived() { # FILE-OF-VDA OTHER-FILE...
    holds n2 b.qcow2 7 1M
    holds n2 b.qcow2 8 2M
    holds n2 "$1" 7 1M
    nothing_left n1 base packed
    nothing_left n2 base packed b.qcow2 "$@"
    runs_on n2 || virsh_on n2 start vm1 --paused || fail "it does not start"
}

chains_offline() {
    make_chains
    send n1 n2 --offline --verify --delete-disks || fail "not sent"
    chains_arrived a.img b.qcow2.backing1
}

chains_quick() {
    make_chains
    virsh_on n1 start vm1
    send n1 n2 --mode quick --delete-disks || fail "not sent"
    chains_arrived a.img b.qcow2.backing1
}

chains_from_elsewhere() {
    make_chains
    on n2 quickmig send vm1 --from "$(uri n1)" "$(uri n2)" --offline --verify \
        --delete-disks || fail "not sent"
    chains_arrived a.qcow2 a.qcow2.backing1 b.qcow2.backing1
}

chains_live_with_checkpoint() {
    make_chains
    virsh_on n1 "start vm1; checkpoint-create-as vm1 monday"
    send n1 n2 --live --delete-disks || fail "not sent"
    said "next backup has to be a full one"
    virsh_on n2 destroy vm1
    images n2 "qemu-img info a.qcow2 >/run/info
        grep 'compat: 1.1' /run/info; grep monday /run/info" ||
        fail "not qcow2 v3 with the bitmap"
    chains_arrived a.qcow2
}

internal_snapshot() {
    images n1 "qemu-img create -q -f qcow2 a.qcow2 4M
        qemu-io -c 'write -q -P 7 1M 64k' a.qcow2
        qemu-img snapshot -c before a.qcow2
        qemu-io -c 'write -q -P 8 1M 64k' a.qcow2"
    define vm1 "$(disk vda a.qcow2 qcow2)"
    virsh_on n1 "start vm1; checkpoint-create-as vm1 monday"
    refused "would drop the internal snapshots" --live
    send n1 n2 --delete-disks || fail "not sent"
    nothing_left n1
    virsh_on n2 destroy vm1
    holds n2 a.qcow2 8 1M
    images n2 "qemu-img bitmap --remove a.qcow2 monday
        qemu-img snapshot -a before a.qcow2" || fail "no bitmap or no snapshot"
    holds n2 a.qcow2 7 1M
}

shared_disks() { # [OPTION...]
    images n1 "truncate -s 1M own; truncate -s 2M linked; truncate -s 3M below
        truncate -s 4M template; mkdir other; ln -s ../linked other/alias
        qemu-img create -q -f qcow2 -b ../below -F raw other/top
        qemu-img create -q -f qcow2 -b template -F raw clone"
    define vm1 "$(disk vda own raw)" "$(disk vdb linked raw '' '<readonly/>')" \
        "$(disk vdc below raw)" "$(disk vdd template raw)"
    define db "$(disk vda other/top qcow2)" \
        "$(disk vdb other/alias raw '' '<readonly/>')"
    send n1 n2 --offline --delete-disks "$@" || fail "not sent"
    nothing_left n1 linked below template clone other
    nothing_left n2 own linked below template
    said "linked is left on n1: VM db uses it"
    said "template is left on n1: the image $IMAGES/clone uses it"
}

attached_meanwhile() {
    images n1 "head -c 16M /dev/urandom >a.img; truncate -s 1M b.img"
    define vm1 "$(disk vda a.img raw)"
    lab limit n1 2mbit cluster
    refused "vdb .* was attached during the copy" --offline &
    lab_wait_until 60 on n2 test -e $IMAGES/a.img || fail "it does not copy"
    virsh_on n1 attach-disk vm1 $IMAGES/b.img vdb --config
    lab limit n1 none cluster
    wait $!
}

open_elsewhere() {
    images n1 "truncate -s 1M a.img
        qemu-nbd -r -f raw -k /run/nbd --fork --pid-file /run/nbd.pid a.img"
    define vm1 "$(disk vda a.img raw)"
    send n1 n2 --offline --delete-disks || fail "not sent"
    on n1 pkill -F /run/nbd.pid
    nothing_left n1 a.img
    said "another process has it open"
}

shared_disks_from_elsewhere() {
    shared_disks --from "$(uri n1)"
}

trace_libvirtd() { # NODE STRACE-OPTIONS
    : >"$QM_LAB_DIR/strace"
    on "$1" sh -c "echo \$\$ >/run/strace.pid
        exec strace -f -p \$(cat /run/libvirtd.pid) $2" 2>"$QM_LAB_DIR/strace" &
    lab_wait_until 20 grep -q attached "$QM_LAB_DIR/strace" || fail "no strace"
}

end_trace() { # NODE
    on "$1" pkill -F /run/strace.pid
    wait $! || :
}

# The guest rewrites its disk faster than the link carries it.
outrun_mirror() {
    local writer
    images n1 "head -c 1M /dev/urandom >a.img"
    define vm1 "$(disk vda a.img raw)"
    virsh_on n1 start vm1
    touch "$QM_LAB_DIR/writing"
    while [[ -e $QM_LAB_DIR/writing ]]; do
        guest_io n1 vda "write -q -P 65 0 1M" >/dev/null || :
    done &
    writer=$!
    lab limit n1 2mbit cluster
    trace_libvirtd n1 "-e trace=write -s 500"
    refused "does not converge" --live
    end_trace n1
    lab limit n1 none cluster
    rm "$QM_LAB_DIR/writing"
    wait $writer
    grep blockdev-mirror "$QM_LAB_DIR/strace" || fail "no mirror was seen"
    is_false grep write-blocking "$QM_LAB_DIR/strace" ||
        fail "QEMU can crash when a synchronous mirror is cancelled"
    send n1 n2 --live || fail "not sent"
    holds n2 a.img 65 0
}

# The destination's disk fails the flush: strace makes that call return EIO.
failed_flush() {
    images n1 "head -c 1000001 /dev/urandom >a.img; cp a.img $QM_LAB_DIR/a.img"
    define vm1 "$(disk vda a.img raw)"
    trace_libvirtd n2 \
        "-P $IMAGES/a.img -e trace=fdatasync -e inject=fdatasync:error=EIO"
    refused "flushing the copied disks" --offline
    end_trace n2
    send n1 n2 --offline --delete-disks || fail "not sent"
    on n2 cmp $IMAGES/a.img "$QM_LAB_DIR/a.img" || fail "the flush changed it"
    ! on n2 pgrep -a qemu-system || fail "a QEMU is left"
}

# Into a directory that only swtpm may enter, as an earlier visit leaves it.
tpm_state() {
    local dir sum
    images n1 "truncate -s 1M a.img"
    define vm1 "$(disk vda a.img raw)" \
        "<tpm model='tpm-tis'><backend type='emulator' version='2.0'/></tpm>"
    virsh_on n1 "start vm1; destroy vm1"
    dir=/var/lib/libvirt/swtpm/$(virsh_on n1 domuuid vm1)/tpm2
    sum=$(on n1 md5sum "$dir/tpm2-00.permall")
    on n2 install -d -m 700 "$dir"
    trace_libvirtd n2 "-y -e trace=fdatasync"
    send n1 n2 --offline --delete-disks || fail "not sent"
    end_trace n2
    grep "fdatasync.*permall" "$QM_LAB_DIR/strace" || fail "not flushed"
    on n2 md5sum -c <<<"$sum" || fail "its TPM has another state"
    [[ $(on n2 stat -c %a "$dir/tpm2-00.permall") == 600 ]] || fail "its mode"
    on n1 test ! -e "$dir" || fail "its TPM's directory is left"
    nothing_left n2 a.img
    virsh_on n2 start vm1
}

# libvirt on n2 is made to believe that its CPU lacks a feature.
lesser_cpu() {
    images n1 "truncate -s 1M a.img"
    CPU="<cpu mode='maximum'/>" define vm1 "$(disk vda a.img raw)"
    virsh_on n1 start vm1
    send n1 n2 --dry-run || fail "refused between equal hosts"
    lab libvirtd n2 stop
    on n2 sh -c "sed -i \"/<property name='popcnt'/s/true/false/\" \
        /var/cache/libvirt/qemu/capabilities/*.xml"
    start_libvirt n2
    refused "uses the host CPU of n1.*popcnt"
}

requires strace swtpm
cases=(unknown_features chains_offline chains_live_with_checkpoint
    internal_snapshot shared_disks failed_flush)
more=(chains_quick chains_from_elsewhere
    shared_disks_from_elsewhere open_elsewhere outrun_mirror tpm_state
    attached_meanwhile lesser_cpu)
! wants_all "${more[@]}" || cases+=("${more[@]}")
run_cases "${cases[@]}"
