#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# alone: its guests leave no CPU time for other tests
# all: a guest for each of virsh's commands takes minutes
# timeout: 900
#
# The table of doc/guides/other-tools.md, row by row: a VM for each, the command, a
# planned move, and the death of the node that all of them are on.
#
#   test-tour.sh [WORD...]   only rows with such a word
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
ROWS=() # VM|COMMAND|AT ONCE|MOVE|DEATH

read_rows() { # WORD...
    local command once move death i=0
    # shellcheck disable=SC2016 # backticks of Markdown
    while IFS='|' read -r command once move death; do
        if [[ $# -gt 0 && " $* " != *" $(cut -d' ' -f2 <<<"$command") "* ]]; then
            continue
        fi
        i=$((i + 1))
        ROWS+=("t$i|${command/ web/ t$i}|$once|$move|$death")
    done < <(sed -nE 's/^\| `(virsh [^`]*)` \| (\w+) \| (\w+) \| (\w+) \|$/\1|\2|\3|\4/p' \
        "$QM_SRC/doc/guides/other-tools.md")
    [[ $# -gt 0 || ${#ROWS[@]} -ge 16 ]] || die "${#ROWS[@]} rows in the table"
}

each_row() { # FUNCTION: is given the columns
    local row columns
    for row in "${ROWS[@]}"; do
        IFS='|' read -ra columns <<<"$row"
        "$1" "${columns[@]}"
    done
}

prepare() {
    VAULT_SIZE=224M vm_create "$1" lun mode=quick -- --memory 96 --fill 4 \
        --tick 300 --disk 300 --drive --port --spare \
        --ip "10.77.0.$((100 + ${1#t}))"
    at_n1+="location home-$1 $1 50: n1
"
}

# What has to be done before, so that the command means something.
before() {
    case $2 in
    *resume*) on n1 virsh -q suspend "$1" ;;
    *eject*) on n1 virsh -q change-media "$1" sda "$SHARED/tools.iso" --insert --live ;;
    esac
}

is_paused() {
    [[ $(on "$2" virsh -q domstate "$1" | head -n 1) == paused ]]
}

as_said() { # VM NODE keeps|boots|paused|refused
    case $3 in
    boots) vm_other_boot "$1"
        guest_wait_ticks "$1" 5 60 || die "$1 does not tick" ;;
    paused) is_paused "$1" "$2" || die "$1 is not paused"
        [[ $(guest_boot_id "$1") == "${VM_BOOT[$1]}" ]] || die "$1 was rebooted" ;;
    keeps | refused) vm_same_boot "$1" ;;
    *) die "the table says '$3' of $1" ;;
    esac
}

use() {
    local code=0
    before "$@"
    vm_remember "$1"
    say "$2"
    # shellcheck disable=SC2086 # words of a command
    on n1 $2 >"$QM_LAB_DIR/out" 2>&1 || code=$?
    if [[ $3 == refused ]]; then [[ $code != 0 ]]; else [[ $code == 0 ]]; fi ||
        die "exit $code: $(<"$QM_LAB_DIR/out")"
}

after_use() {
    as_said "$1" n1 "$3"
}

# What was plugged or changed while it runs.
devices() { # VM NODE
    on "$2" virsh -q vcpucount "$1" --live --current
    on "$2" virsh -q domiflist "$1" | awk '{ print $3, $4, $5 }'
    on "$2" virsh -q domblklist "$1" | grep '^ *sda'
}

move() {
    local with
    vm_remember "$1"
    with=$(devices "$1" n1)
    on n1 quickmig move "$1" n2 >"$QM_LAB_DIR/out" 2>&1 ||
        die "move of $1: $(<"$QM_LAB_DIR/out")"
    as_said "$1" n2 "$4"
    diff <(echo "$with") <(devices "$1" n2) || die "not all of $1 went along"
    shown "$2: at once: $3; planned move: $4"
}

after_death() {
    as_said "$1" '' "$5"
    [[ $(vm_copies "$1") == 1 ]] || die "$(vm_copies "$1") copies of $1"
}

shown() {
    echo "shown: tour: $*"
}

read_rows "$@"
cluster_up 3
node_daemons_up
truncate -s 1M "$QM_LAB_DIR/shared/tools.iso"
chmod 644 "$QM_LAB_DIR/shared/tools.iso"
at_n1=
each_row prepare
echo "$at_n1" >"$QM_LAB_DIR/shared/locations"
on n1 crm configure load update "$SHARED/locations"
start() {
    ask_cluster crm_resource -r "$1" --meta -p target-role -v Started
}
each_row start
cluster_idle 300
ticks() {
    guest_wait_ticks "$1" 5 120 || die "$1 does not tick"
    [[ $(vm_node "$1") == n1 ]] || die "$1 is on $(vm_node "$1")"
}
each_row ticks
each_row use
cluster_idle 300
each_row after_use
each_row move
cluster_idle
each_row vm_remember
lab kill n2
each_row after_death
shown "their node dies: ${#ROWS[@]} guests boot elsewhere, no synced write lost"
say "ok"
