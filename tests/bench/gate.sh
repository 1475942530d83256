#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# How fast a LUN is through a gate, compared with QEMU's own iSCSI driver on
# the same LUN in the same run.  Prints one JSON object: for each case and
# direction the medians of both in requests a second, and their ratio.
#
#   gate.sh [ROUNDS [CASE...]]      CASE: size:depth, as in 4k:16; fio
#
# The backing store is in memory, so that it is the two paths that are
# measured.  Rounds alternate between the two.  Sequential requests are
# qemu-img's; fio sends random ones, 7 reads to 3 writes.  It has no iSCSI of
# its own: there QEMU's driver stands behind QEMU's own NBD server.

# shellcheck source-path=SCRIPTDIR source=../functional/gate-functions.sh
. "${QM_SRC:=$(cd "$(dirname "$0")/../.." && pwd)}/tests/functional/gate-functions.sh" || exit 1
ROUNDS=${1:-3}
CASES=("${@:2}")
[[ ${#CASES[@]} -gt 0 ]] || CASES=(4k:1 4k:16 4k:64 64k:16 1M:8 fio)
begin "$@"
# shellcheck disable=SC2034 # of functions.sh: nothing to clean in here
# shellcheck disable=SC2034 # functions.sh uses it
CLEANUP=()

requests() { # SIZE: enough for about a second
    case $1 in
    4k) echo 40000 ;;
    64k) echo 12000 ;;
    *) echo 1200 ;;
    esac
}

measure() { # WHERE SIZE DEPTH DIRECTION: requests a second
    local count seconds args=(-f raw -t none)
    count=$(requests "$2")
    [[ $3 -gt 1 ]] || count=$((count / 4))
    [[ $4 == read ]] || args+=(-w)
    seconds=$(qemu-img bench "${args[@]}" -c "$count" -d "$3" -s "$2" "$1" \
        2>/dev/null | sed -n 's/^Run completed in \(.*\) seconds.*/\1/p')
    [[ -n $seconds ]] || fail "no figure: $*"
    jq -n "$count / $seconds"
}

sample() { # CASE DIRECTION BUILTIN GATE
    echo "{\"case\":\"$1\",\"direction\":\"$2\",\"builtin\":$3,\"gate\":$4}"
}

sequential() { # CASE
    local direction i a b
    for direction in read write; do
        for ((i = 0; i < ROUNDS; i++)); do
            a=$(measure "$builtin" "${1%:*}" "${1#*:}" $direction) || exit 1
            b=$(measure "$NBD" "${1%:*}" "${1#*:}" $direction) || exit 1
            sample "$1" $direction "$a" "$b"
        done
    done
}

# Reads and writes a second.
mixed() { # NBD-URI
    fio --name=mixed --ioengine=nbd --uri="$1" --rw=randrw --rwmixread=70 \
        --bs=4k --iodepth=16 --time_based --runtime=2 --output-format=json |
        sed -n '/^{/,$p' | # behind "connected to NBD server"
        jq -r '.jobs[0] | select(.error == 0) | "\(.read.iops) \(.write.iops)"'
}

random() {
    local i a b peer="nbd+unix:///?socket=/run/peer.sock"
    qemu-nbd -f raw -t -e 4 --cache=none -k /run/peer.sock "$builtin" &
    wait_until 10 nbdinfo --size "$peer" || fail "no qemu-nbd"
    for ((i = 0; i < ROUNDS; i++)); do
        read -ra a <<<"$(mixed "$peer")"
        read -ra b <<<"$(mixed "$NBD")"
        [[ ${#a[@]} -eq 2 && ${#b[@]} -eq 2 ]] || fail "no figure of fio"
        sample fio read "${a[0]}" "${b[0]}"
        sample fio write "${a[1]}" "${b[1]}"
    done
    kill $!
}

tgtadm --lld iscsi --op delete --mode logicalunit --tid 1 --lun 1
dd if=/dev/zero of=lun1 bs=1M count=64 conv=notrunc status=none
tgt_lun 1 1 /run/lun1 64M

# The built-in driver knows no reservation: it gets a LUN of its own, which is
# the same memory.
tgtadm --lld iscsi --op new --mode logicalunit --tid 1 --lun 2 \
    --backing-store /run/lun1 || fail "no second LUN"
builtin=iscsi://$TGT_PORTAL/$IQN/2
# shellcheck disable=SC2119 # no options
gate ''
ready
for c in "${CASES[@]}"; do
    if [[ $c == fio ]]; then random; else sequential "$c"; fi
done >samples
jq -s 'def median: sort | .[length / 2 | floor];
    group_by(.case + .direction) | map({
        case: .[0].case, direction: .[0].direction,
        builtin: (map(.builtin) | median | round),
        gate: (map(.gate) | median | round),
        ratio: ((map(.gate) | median) / (map(.builtin) | median) * 100 | round / 100)})
    | {what: "requests a second, gate against the built-in driver", results: .}' samples
stop
