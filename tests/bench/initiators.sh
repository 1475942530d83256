#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# Compares libiscsi with the built-in iSCSI initiator, in one run on one target.
#
#   initiators.sh [ROUNDS [PART...]]     prints a table, and JSON as its last line
#
#   guest    requests a second that a guest sees, through NBD and vhost-user
#   client   the same without a guest: qemu-img for NBD, queue.c for vhost-user.
#            No guest can see a larger difference than this
#   vault    MB/s of a save and a restore, from memory and through a pipe
#
# The initiators take turns in short samples.  A row has the median of each, and the
# median of the ratios built-in/libiscsi of the rounds.  A group's figure is the
# geometric mean of its rows' ratios.  The backing store is in memory and the target is
# on this machine, so that neither disk nor network hides the initiator.

# shellcheck source-path=SCRIPTDIR source=../functional/gate-functions.sh
. "${QM_SRC:=$(cd "$(dirname "$0")/../.." && pwd)}/tests/functional/gate-functions.sh" || exit 1
# shellcheck source-path=SCRIPTDIR source=../functional/guest-functions.sh
. "$QM_SRC/tests/functional/guest-functions.sh" || exit 1
ROUNDS=${1:-7}
PARTS=("${@:2}")
[[ ${#PARTS[@]} -gt 0 ]] || PARTS=(guest client vault)
MIB=512
# One gate for each, in the order of the guest's disks.
DISKS=(vda vdb vdc vdd)
declare -A PROTOCOL=([vda]=nbd [vdb]=nbd [vdc]=vhost-user [vdd]=vhost-user)
declare -A INITIATOR=([vda]=builtin [vdb]=libiscsi [vdc]=builtin [vdd]=libiscsi)

guest_build >&2
begin "$@"
requires_built tests/bench/queue tests/bench/stream
# shellcheck disable=SC2034 # of functions.sh: nothing to clean in here
CLEANUP=()

sample() { # GROUP ROW INITIATOR VALUE
    [[ $4 =~ ^[0-9.]+$ ]] || fail "no figure: $*"
    echo "{\"group\":\"$1\",\"row\":\"$2\",\"initiator\":\"$3\",\"value\":$4}"
}

socket_of() { # DISK
    if [[ ${PROTOCOL[$1]} == nbd ]]; then
        echo "$QM_RUN_DIR/gate/$UUID-$1.sock"
    else
        echo "$QM_RUN_DIR/gate/$UUID-$1.vhost.sock"
    fi
}

# Each gate reserves a LUN of its own; all LUNs are the same memory.
start_gates() {
    local disk lun=1
    dd if=/dev/zero of=disk bs=1M count=64 status=none
    for disk in "${DISKS[@]}"; do
        tgt_lun 1 $((++lun)) /run/disk 64M
        QM_ISCSI_INITIATOR=${INITIATOR[$disk]} \
            tool start "$disk" "$TGT_PORTAL" "$IQN" $lun /run/vault 1 0 >/dev/null ||
            fail "no gate for $disk"
        tool acquire "$disk" 5 >/dev/null || fail "cannot acquire $disk"
    done
}

guest() {
    local disk word row direction n
    guest_initrd "$QM_SRC/tests/functional/disk-init.c"
    for disk in "${DISKS[@]}"; do
        if [[ ${PROTOCOL[$disk]} == nbd ]]; then
            DISK_ARGS+=(-blockdev "driver=nbd,node-name=$disk,server.type=unix,server.path=$(socket_of "$disk"),cache.direct=on"
                -device "virtio-blk-pci,drive=$disk,iothread=io")
        else
            DISK_ARGS+=(-chardev "socket,id=$disk,path=$(socket_of "$disk")"
                -device "vhost-user-blk-pci,chardev=$disk,num-queues=2")
        fi
    done
    # shellcheck disable=SC2119 # no more arguments
    WORDS="mode=bench seconds=0.25 rounds=$ROUNDS" guest_start
    wait "$GUEST"
    if ! grep -aq ^DONE console || grep -aq ^BAD console; then
        fail "the guest: $(tail -n 3 console qemu.out)"
    fi
    while read -r word row direction n disk; do
        [[ $word != BENCH ]] ||
            sample "guest, ${PROTOCOL[$disk]}" "$row $direction" "${INITIATOR[$disk]}" "$n"
    done < <(tr -d '\r' <console)
}

requests() { # DISK SIZE DEPTH DIRECTION COUNT: how many a second
    local args=(-f raw -t none -s "$2" -d "$3" -c "$5")
    if [[ ${PROTOCOL[$1]} == nbd ]]; then
        [[ $4 == read ]] || args+=(-w)
        qemu-img bench "${args[@]}" "nbd+unix:///?socket=$(socket_of "$1")" |
            awk -v count="$5" '/^Run completed in/ { printf "%d", count / $4 }'
    else
        "$QM_BUILD/tests/bench/queue" "$(socket_of "$1")" "$(numfmt --from=iec "${2^^}")" \
            "$3" "$4" "$5" | jq .requests_per_s
    fi
}

client() {
    local round row size depth count direction i disk
    for ((round = 0; round < ROUNDS; round++)); do
        for row in 4k:1:2000 4k:16:8000 64k:8:3000 1M:4:300; do
            IFS=: read -r size depth count <<<"$row"
            for direction in read write; do
                for i in "${!DISKS[@]}"; do
                    disk=${DISKS[(i + round) % ${#DISKS[@]}]}
                    sample "client, ${PROTOCOL[$disk]}" "$size:$depth $direction" \
                        "${INITIATOR[$disk]}" \
                        "$(requests "$disk" "$size" "$depth" $direction "$count")"
                done
            done
        done
    done
}

vault() {
    local url=iscsi://$TGT_PORTAL/$IQN/6 both=(builtin libiscsi)
    local round through action i initiator
    mount -t tmpfs -o size=$((MIB + 64))M tmpfs /mnt
    dd if=/dev/zero of=/mnt/lun bs=1M count=$((MIB + 16)) status=none
    tgt_lun 1 6 /mnt/lun $((MIB + 16))M
    "$QM_BUILD/tests/bench/stream" "$url" format >&2 || fail "cannot format the vault"
    for ((round = 0; round < ROUNDS; round++)); do
        for through in memory pipe; do
            for action in save load; do
                for i in 0 1; do
                    initiator=${both[(i + round) % 2]}
                    sample vault "$action $through" "$initiator" "$(
                        QM_ISCSI_INITIATOR=$initiator "$QM_BUILD/tests/bench/stream" \
                            "$url" $action $MIB $through | jq '.flushed_mb_per_s // .mb_per_s'
                    )"
                done
            done
        done
    done
}

start_gates
for part in "${PARTS[@]}"; do
    case $part in
    guest) guest ;;
    client) client ;;
    vault) vault ;;
    *) fail "unknown part: $part" ;;
    esac
done >samples
for disk in "${DISKS[@]}"; do
    tool stop "$disk" >/dev/null || fail "cannot stop the gate for $disk"
done

jq -rs 'def median: sort | (.[(length - 1) / 2 | floor] + .[length / 2 | floor]) / 2;
    def hundredths: . * 100 | round / 100;
    def of(initiator): map(select(.initiator == initiator).value);
    def pad(n): tostring | . + " " * (n - length);
    group_by(.group) | map({group: .[0].group, rows: (group_by(.row) | map({
            row: .[0].row,
            builtin: (of("builtin") | median | round),
            libiscsi: (of("libiscsi") | median | round),
            ratio: ([of("builtin"), of("libiscsi")] | transpose | map(.[0] / .[1]) | median)}))}
        | .ratio = (.rows | map(.ratio | log) | add / length | exp | hundredths)
        | .rows[].ratio |= hundredths) |
    (.[] | "\(.group | pad(22))built-in  libiscsi  ratio",
        (.rows[] | "  \(.row | pad(20))\(.builtin | pad(10))\(.libiscsi | pad(10))\(.ratio)"),
        "  \("geometric mean" | pad(40))\(.ratio)"),
    ({initiators: .} | tojson)' samples
