#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# How fast a VM's state goes to and from a vault on a LUN, compared with bare
# libiscsi commands of the same size on the same LUN in the same run, and with
# what QEMU itself can save into a pipe that is read to nowhere.
#
#   stream.sh [MIB [ROUNDS]]      prints a table, and JSON as its last line
#
# The backing store is in memory and the target is on this machine, so that it
# is our path that is measured.  Rounds alternate; medians count.
#
# What a host with processors to spare would do cannot be measured where target,
# guest and we share few of them.  It is computed from processor times: with four
# free processors it is as fast as its busiest thread, or as all together.

# shellcheck source-path=SCRIPTDIR source=../functional/functions.sh
. "${QM_SRC:=$(cd "$(dirname "$0")/../.." && pwd)}/tests/functional/functions.sh" || exit 1
MIB=${1:-512}
ROUNDS=${2:-5}
IQN=iqn.2026-01.org.example:bench
STREAM=$QM_BUILD/tests/bench/stream
BARE=$QM_BUILD/tests/bench/bare-stream
COST=$QM_BUILD/tests/bench/stream-cost
DEPTH=6   # as QM_DEPTH_MIN in src/image/image-depth.h
THREADS=3 # besides the one that has the storage: four in all

requires jq tgtd
requires_built tests/bench/stream tests/bench/bare-stream tests/bench/stream-cost
isolate "$@"
cleanup_fn tgt_kill
mount -t tmpfs -o size=$((MIB + 64))M tmpfs /mnt
tgt_start
tgt_target 1 $IQN
dd if=/dev/zero of=/mnt/lun bs=1M count=$((MIB + 16)) status=none
tgt_lun 1 1 /mnt/lun $((MIB + 16))M
url=iscsi://$TGT_PORTAL/$IQN/1

# A vault keeps its LUN reserved: the bare stream gets another LUN, which is
# the same memory.
tgtadm --lld iscsi --op new --mode logicalunit --tid 1 --lun 2 \
    --backing-store /mnt/lun || fail "no second LUN"
bare=iscsi://$TGT_PORTAL/$IQN/2

both_ways() { # THREADS URL THROUGH...
    local threads=$1 where=$2 way
    shift 2
    for way in save load; do
        "$STREAM" -t "$threads" "$where" $way "$MIB" "$@"
    done
}

"$STREAM" "$url" format || fail "format"
for ((i = 0; i < ROUNDS; i++)); do
    TMPDIR=/dev/shm "$QM_SRC/tests/bench/qemu-stream" "$MIB"
    "$BARE" "$bare" write $DEPTH "$MIB"
    both_ways 0 "$url" memory
    "$BARE" "$bare" read $DEPTH "$MIB"
    for threads in 0 $THREADS; do
        both_ways "$threads" "$url" pipe
        both_ways "$threads" "$url" pipe encrypted
        both_ways "$threads" none pipe
    done
    "$COST" 256
done >/run/samples || fail "a run failed"

jq -rs --argjson threads $THREADS '
    def median: sort | .[length / 2 | floor];
    def hundredths: . * 100 | round / 100;
    def of(f): map(select(f) | .flushed_mb_per_s // .mb_per_s) | median;
    def ours($way; $through; $t):
        map(select(.what == $way and .through == $through and
                   .threads == $t and .storage));
    def rate($way; $through; $t): ours($way; $through; $t) |
        map(.mb_per_s) | median;
    def cost($way; $through):
        {alone: (ours($way; $through; 0) | map(.ns_per_byte) | median),
         one: (ours($way; $through; $threads) | map(.busiest_ns_per_byte) | median),
         all: (ours($way; $through; $threads) | map(.ns_per_byte) | median)} |
        .gb_s_one_core = (1 / .alone | hundredths) |
        .gb_s_four_cores = ([1 / .one, 4 / .all] | min | hundredths);
    map(.ns_per_byte | objects) as $steps |
    map(select(.what)) |
    {bare_write_mb_s: of(.what == "bare write"),
     bare_read_mb_s: of(.what == "bare read"),
     qemu_mb_s: of(.what == "qemu"),
     save_mb_s: rate("save"; "memory"; 0),
     load_mb_s: rate("load"; "memory"; 0),
     save_pipe_mb_s: rate("save"; "pipe"; 0),
     load_pipe_mb_s: rate("load"; "pipe"; 0),
     save_threads_mb_s: rate("save"; "pipe"; $threads),
     load_threads_mb_s: rate("load"; "pipe"; $threads),
     save_encrypted_mb_s: rate("save"; "pipe encrypted"; 0),
     load_encrypted_mb_s: rate("load"; "pipe encrypted"; 0),
     save_cost: cost("save"; "pipe"),
     load_cost: cost("load"; "pipe"),
     save_encrypted_cost: cost("save"; "pipe encrypted"),
     load_encrypted_cost: cost("load"; "pipe encrypted"),
     steps: ($steps[0] | with_entries(.key as $k |
                                      .value = ($steps | map(.[$k]) | median)))} |
    .save_ratio = (.save_mb_s / .bare_write_mb_s | hundredths) |
    .load_ratio = (.load_mb_s / .bare_read_mb_s | hundredths) |
    .save_pipe_ratio = (.save_pipe_mb_s / .bare_write_mb_s | hundredths) |
    .load_pipe_ratio = (.load_pipe_mb_s / .bare_read_mb_s | hundredths) |
    .save_qemu_ratio = (.save_pipe_mb_s / .qemu_mb_s | hundredths) |
    "            bare   memory     pipe   MB/s",
    "save    \(.bare_write_mb_s)    \(.save_mb_s)    \(.save_pipe_mb_s)   ratio \(.save_ratio) / \(.save_pipe_ratio)",
    "load    \(.bare_read_mb_s)    \(.load_mb_s)    \(.load_pipe_mb_s)   ratio \(.load_ratio) / \(.load_pipe_ratio)",
    "with \($threads) threads more, through a pipe: save \(.save_threads_mb_s), load \(.load_threads_mb_s)",
    "encrypted, through a pipe: save \(.save_encrypted_mb_s), load \(.load_encrypted_mb_s)",
    "QEMU into a pipe that is read to nowhere: \(.qemu_mb_s); our save through a pipe is \(.save_qemu_ratio) of it",
    "",
    "ns a byte: by one thread; by \($threads + 1), of them the busiest; GB/s that follow for one core and for four free ones",
    (["save", "load", "save_encrypted", "load_encrypted"][] as $k |
     .[$k + "_cost"] | "\($k): \(.alone); \(.all), \(.one); \(.gb_s_one_core), \(.gb_s_four_cores)"),
    "steps by themselves, ns a byte: \(.steps | to_entries | map("\(.key) \(.value)") | join(", "))",
    ({stream: .} | tojson)' /run/samples
