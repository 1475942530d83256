#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# How fast a disk is for a guest: through a gate that serves the guest's own
# queues (vhost-user), through one behind NBD, and through QEMU's own iSCSI driver
# on the same LUN.  Prints one JSON object: for each case and direction the medians
# in requests a second, and the ratios to QEMU's driver.
#
#   guest.sh [ROUNDS [SECONDS [ROWS]]]      SECONDS for each case (2);
#                                           ROWS: only these, as in 4k:16,1M:4
#
# The backing store is in memory.  The guest asks at random places, past its cache;
# without KVM it takes part of the processors, the same for each way.

# shellcheck source-path=SCRIPTDIR source=../functional/gate-functions.sh
. "${QM_SRC:=$(cd "$(dirname "$0")/../.." && pwd)}/tests/functional/gate-functions.sh" || exit 1
# shellcheck source-path=SCRIPTDIR source=../functional/guest-functions.sh
. "$QM_SRC/tests/functional/guest-functions.sh" || exit 1
# shellcheck source-path=SCRIPTDIR source=twice.sh
. "$QM_SRC/tests/bench/twice.sh" || exit 1
ROUNDS=${1:-3}
guest_build >&2
begin "$@"
# shellcheck disable=SC2034 # of functions.sh: nothing to clean in here
CLEANUP=()

same_lun_twice
guest_initrd "$QM_SRC/tests/functional/disk-init.c"
# shellcheck disable=SC2034 # for guest_start
WORDS="mode=bench seconds=${2:-2}${3:+ rows=$3}"

measure() { # WAY KIND: a sample for each row
    : >console
    guest_disk "$2"
    # shellcheck disable=SC2119 # no more arguments
    guest_start
    wait "$GUEST"
    grep -aq ^DONE console || fail "$1: $(tail -n 3 console; tail -n 3 qemu.out)"
    tr -d '\r' <console | sed -n 's/^BENCH \([^ ]*\) \([^ ]*\) \([0-9]*\) vda$/{"way":"'"$1"'","case":"\1","direction":"\2","n":\3}/p'
}

for ((round = 0; round < ROUNDS; round++)); do
    measure builtin "iscsi://$TGT_PORTAL/$IQN/2"
    measure nbd nbd
    measure gate vhost
done >samples
jq -s 'def median: sort | .[length / 2 | floor];
    def ratio(a; b): (a / b * 100 | round) / 100;
    group_by(.case + .direction) | map(. as $all
        | (["builtin", "nbd", "gate"] | map({(.): (. as $way
            | $all | map(select(.way == $way).n) | median)}) | add)
        + {case: .[0].case, direction: .[0].direction}
        | . + {ratio: ratio(.gate; .builtin), nbd_ratio: ratio(.nbd; .builtin)})
    | {what: "requests a second as a guest sees them, by QEMU'"'"'s own driver, NBD and vhost-user", results: .}' samples
stop
