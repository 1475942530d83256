# shellcheck shell=bash disable=SC2034 # TGT_…: of functions.sh
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# QM_TARGET=lio: the kernel's own target, in place of tgt, for the same tests.
# Sourced by functions.sh, whose tgt_… it replaces.  LIO runs in a small machine
# (tests/lab/guest/target.c) under TCG, up after some seconds; its disks are the
# files that tests look into.  QM_LIO_CPUS: its processors (2).
#
#   lio LINE...     tells it, see target.c; prints what it answers
#   LIO_LIMIT       seconds for an answer (60)
#   LIO_SERIAL      of LUNs that are made from now on, in place of one for each
#   lio_log         its kernel's last words

export TGT_PORTAL=10.99.0.2:3260
TGT_LINK=lio0
LIO_CACHE=${QM_LAB_CACHE:-$QM_SRC/tests/lab/.cache}
LIO_ADDRESSES=10.99.0.2/24,10.99.1.2/24
LIO_FABRIC=/sys/kernel/config/target/iscsi
LIO_CORE=/sys/kernel/config/target/core
LIO_CONSOLE=$TMPDIR/lio.console
LIO_MONITOR=$TMPDIR/lio.monitor
LIO_DISKS=0
LIO_IMAGE=target # or "attached", see attached-functions.sh …
LIO_ARGUMENTS=() # … with more of QEMU's
declare -A LIO_IQN=() LIO_DEVICE=()
export LUN_TOOL_LIMIT=${LUN_TOOL_LIMIT:-60000} # it takes a while to boot

# While there is a network.
lio_build() {
    requires qemu-system-x86_64 gcc python3 lz4
    mkdir -p "$LIO_CACHE"
    flock "$LIO_CACHE/lock" "$QM_SRC/tests/lab/guest/build" \
        "$LIO_CACHE/guest" "$LIO_IMAGE" || fail "no machine for LIO"
}

lio() {
    local fd line answer
    exec {fd}<>"/dev/tcp/${TGT_PORTAL%:*}/7000" || return 1
    printf '%s\n' "$@" >&"$fd"
    for line; do
        IFS= read -r -t "$(patient "${LIO_LIMIT:-60}")" -u "$fd" answer ||
            answer="error $line: no answer"
        [[ $answer == ok* ]] || break
        [[ $answer == ok ]] || echo "${answer#ok }"
    done
    exec {fd}>&-
    [[ $answer == ok* ]] || { echo "LIO: $answer" >&2; return 1; }
}

lio_log() {
    tail -n "${1:-10}" "$LIO_CONSOLE"
}

lio_answers() {
    lio "read /proc/version" 2>/dev/null
}

# Where each CPU is.  With nokaslr, the kernel's System.map has these addresses.
_lio_addresses() {
    echo 'info registers -a' 1<>"$LIO_MONITOR.in"
    timeout 2 cat "$LIO_MONITOR.out" | grep -ao 'RIP=[0-9a-f]*'
}

_lio_network() {
    local i
    for i in 0 1; do
        ! ip link show "lio$i" >/dev/null 2>&1 || continue
        ip tuntap add "lio$i" mode tap
        ip address add "10.99.$i.1/24" dev "lio$i"
        ip link set "lio$i" up
    done
}

tgt_start() {
    local i nics=() options
    [[ -n ${QM_ISOLATED:-} ]] || fail "tgt_start needs isolate"
    _lio_network
    for i in 0 1; do
        nics+=(-netdev "tap,id=net$i,ifname=lio$i,script=no,downscript=no"
            -device "virtio-net-pci,netdev=net$i,romfile=")
    done
    [[ -p $LIO_MONITOR.in ]] || mkfifo "$LIO_MONITOR.in" "$LIO_MONITOR.out"
    LIO_DISKS=0 LIO_IQN=() LIO_DEVICE=()
    options=$("$QM_SRC/tests/lab/kernel-options" ext4_init_fs)
    qemu-system-x86_64 -machine q35,accel=tcg -smp "${QM_LIO_CPUS:-2}" -m 256 \
        -nodefaults -no-user-config -display none \
        -kernel "$LIO_CACHE/guest/vmlinux" -initrd "$LIO_CACHE/guest/$LIO_IMAGE" \
        -append "$options address=$LIO_ADDRESSES" \
        -serial "file:$LIO_CONSOLE" -chardev "pipe,id=mon,path=$LIO_MONITOR" \
        -mon mon -device virtio-scsi-pci,id=scsi "${nics[@]}" \
        "${LIO_ARGUMENTS[@]}" </dev/null >>"$TMPDIR/lio.log" 2>&1 &
    TGT_PID=$!
    wait_until 60 lio_answers ||
        fail "LIO: $(tail -n 5 "$TMPDIR/lio.log" "$LIO_CONSOLE"; _lio_addresses)"
    lio "mkdir $LIO_FABRIC" || fail "no LIO"
}

tgt_target() { # TID IQN
    local group=$LIO_FABRIC/$2/tpgt_1
    LIO_IQN[$1]=$2
    # In one go: who logs in before may find less.
    lio "mkdir $LIO_FABRIC/$2" "mkdir $group" "mkdir $group/np/$TGT_PORTAL" \
        "write $group/attrib/authentication 0" \
        "write $group/attrib/generate_node_acls 1" \
        "write $group/attrib/cache_dynamic_acls 1" \
        "write $group/attrib/demo_mode_write_protect 0" \
        "write $group/enable 1" || fail "no target $2"
}

tgt_listen() { # TID ADDRESS:PORT
    lio "mkdir $LIO_FABRIC/${LIO_IQN[$1]}/tpgt_1/np/$2" || fail "no portal $2"
}

# The machine has FILE as a disk: LIO_DISK is its name there.
lio_disk() { # FILE SIZE [BLOCKSIZE]
    local n=$((++LIO_DISKS)) size=${3:-512}
    [[ -e $1 ]] || truncate -s "$2" "$1"
    printf '%s\n' >"$LIO_MONITOR.in" \
        "drive_add 0 if=none,id=disk$n,format=raw,file.locking=off,discard=unmap,file=$(realpath "$1")" \
        "device_add scsi-hd,drive=disk$n,scsi-id=$n,logical_block_size=$size,physical_block_size=$size"
    LIO_DISK=$(lio "disk $n") || fail "no disk for $1"
}

tgt_lun() { # TID LUN FILE SIZE [BLOCKSIZE [ro]]
    local ro=${6:+1} device lun
    lio_disk "$3" "$4" "${5:-512}"
    device=$LIO_CORE/iblock_$LIO_DISKS/lun
    LIO_DEVICE[$1.$2]=$device
    lun=$LIO_FABRIC/${LIO_IQN[$1]}/tpgt_1/lun/lun_$2
    lio "mkdir ${device%/*}" "mkdir $device" \
        "write $device/control udev_path=/dev/$LIO_DISK,readonly=${ro:-0}" \
        "write $device/wwn/vpd_unit_serial ${LIO_SERIAL:-$(sha1sum <<<"$1 $2" | cut -c1-16)}" \
        "write $device/enable 1" "write $device/attrib/unmap_zeroes_data 1" \
        "mkdir $lun" "link $lun/disk $device" || fail "no LUN $2"
}

tgt_thin() { # TID LUN
    local attributes=${LIO_DEVICE[$1.$2]}/attrib
    lio "write $attributes/emulate_tpu 1" "write $attributes/emulate_tpws 1" ||
        fail "LUN $2 is not thin"
}

tgt_account() { # TID USER PASSWORD
    local group=$LIO_FABRIC/${LIO_IQN[$1]}/tpgt_1
    lio "write $group/auth/userid $2" "write $group/auth/password $3" \
        "write $group/attrib/authentication 1" || fail "no account $2"
}

tgt_no_account() { # TID USER
    lio "write $LIO_FABRIC/${LIO_IQN[$1]}/tpgt_1/attrib/authentication 0" ||
        fail "account $2 stays"
}

tgt_tune() { # TID
    local set lines=()
    for set in MaxRecvDataSegmentLength=262144 FirstBurstLength=262144 \
        MaxBurstLength=1048576 InitialR2T=No ImmediateData=Yes \
        MaxOutstandingR2T=8; do
        lines+=("write $LIO_FABRIC/${LIO_IQN[$1]}/tpgt_1/param/${set%=*} ${set#*=}")
    done
    lio "${lines[@]}" || fail "cannot tune target $1"
}
