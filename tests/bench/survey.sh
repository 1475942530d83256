#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# What the periodic check and the rehearsals cost one node, as a share of one
# core: CPU time of quickmigd, libvirtd, Pacemaker's daemons and all their
# children, QEMU included, so that other load on the machine hardly matters.
# Each VM is stopped, and has a qcow2 disk with a backing file, a secret, a
# kernel and a bridge.  Prints one JSON object, and fails above 2 %.
#
#   survey.sh [VMS [lun|dir]]     where their vaults are
set -euo pipefail
# shellcheck source-path=SCRIPTDIR source=../cluster/lib.sh
. "$(dirname "$0")/../cluster/lib.sh"
VMS=${1:-100}
KIND=${2:-lun}
WINDOW=120 # seconds: four surveys
REHEARSED=5

one_vm() { # NUMBER; prints its resource
    local name=vm$1 shared=$QM_LAB_DIR/shared url=$SHARED/vm$1 uuid
    printf -v uuid 00000000-0000-4000-8000-%012x "$1"
    cp -p "$shared/vm0.img" "$shared/$name.img"
    if [[ $KIND == lun ]]; then
        url=$(lab lun create "$name-vault" 8M)
    else
        mkdir "$shared/$name"
    fi
    sed -e "s,<name>.*</name>,<name>$name</name>," -e "s,vm0\.,$name.,g" \
        -e "s,<uuid>.*</uuid>,<uuid>$uuid</uuid>," \
        -e "s,type='raw',type='qcow2'," "$shared/vm0.xml" >"$shared/$name.xml"
    on n1 quickmig vault create "$url" --xml "$SHARED/$name.xml" --no-check \
        >/dev/null 2>&1 || die "vault create"
    on n1 virsh -q "secret-define $shared/secret-$1.xml;
        secret-set-value $uuid --plain --file $shared/key" >/dev/null ||
        die "secret"
    primitive "$name" VirtualMachine "vault=$url" "image_secret=$uuid" -- \
        target-role=Stopped -- start=180s stop=300s monitor=60s
}

many() {
    local i shared=$QM_LAB_DIR/shared
    qemu-img create -q -f qcow2 "$shared/base.img" 64M
    qemu-img create -q -f qcow2 -F qcow2 -b base.img "$shared/vm0.img"
    chmod 666 "$shared"/*.img
    printf '%040d' 1 >"$shared/key"
    lab vm-xml vm0 --disk-file "$SHARED/vm0.img" --ip 10.77.0.101 \
        >"$shared/vm0.xml"
    {
        echo "<resources>"
        for ((i = 1; i <= VMS; i++)); do
            printf '<secret><uuid>00000000-0000-4000-8000-%012x</uuid></secret>' \
                "$i" >"$shared/secret-$i.xml"
            one_vm "$i"
        done
        echo "</resources>"
    } >"$shared/many.xml"
    on n1 cibadmin --modify --scope resources --xml-file "$SHARED/many.xml" ||
        die "cibadmin"
    cluster_idle 600
}

# Of every process of the node, and of those that have ended.
cpu_ms() {
    # shellcheck disable=SC2016 # for the node's shell
    on n1 sh -c 'cat /proc/[0-9]*/stat 2>/dev/null; :' |
        awk -v tick="$(getconf CLK_TCK)" '!/\((corosync|cat|sh)\)/ {
            sub(/.*\) /, ""); sum += $12 + $13 + $14 + $15
        } END { printf "%d\n", sum * 1000 / tick }'
}

surveys() {
    on n1 stat -c %Y /run/quickmig/survey/net
}

_surveyed_after() { # TIME
    (($(surveys) >= $1)) && ! on n1 pgrep -f -- 'quickmigd --survey' >/dev/null
}

# Returns when the first survey after that time has ended, with few polls.
survey_after() { # TIME
    sleep $(($1 > EPOCHSECONDS ? $1 - EPOCHSECONDS : 0))
    lab_wait_until 90 _surveyed_after "$1" || die "no survey"
}

cluster_up 1 >&2
many >&2
node_daemons_up >&2
on n1 crm_resource -r node -p verify_interval -v 0 >/dev/null
cluster_idle >&2
# Vaults are read again when their copies are a minute old: the steady state.
on n1 quickmigd --survey
on n1 sh -c 'touch -d "5 minutes ago" /run/quickmig/survey/*.xml'
survey_after $((EPOCHSECONDS + 1))
[[ $(on n1 sh -c 'ls /run/quickmig/survey/*.inputs' | wc -l) -eq $VMS ]] ||
    die "not all VMs were checked"
is_false grep quickmig-reason- <<<"$(on n1 cibadmin --query)" >&2 ||
    die "a check has failed, and so has ended early"

began=$(surveys) before=$(cpu_ms)
survey_after $((began + WINDOW - 1))
seconds=$(($(surveys) - began)) check_ms=$(($(cpu_ms) - before))
say "the periodic check: $check_ms ms in $seconds s" >&2

before=$(cpu_ms)
for ((i = 1; i <= REHEARSED; i++)); do
    on n1 quickmig verify "vm$i" --node n1 >&2 || die "verify"
done
rehearsal_ms=$((($(cpu_ms) - before) / REHEARSED))

jq -n "{vms: $VMS, seconds: $seconds, check_cpu_ms: $check_ms,
    rehearsal_cpu_ms: $rehearsal_ms,
    check_percent: ($check_ms / $seconds / 10),
    daily_rehearsals_percent: ($rehearsal_ms * $VMS / 86400 / 10)} |
    .percent = .check_percent + .daily_rehearsals_percent" |
    tee "$QM_LAB_DIR/result"
jq -e '.percent < 2' "$QM_LAB_DIR/result" >/dev/null || die "above 2 % of a core"
