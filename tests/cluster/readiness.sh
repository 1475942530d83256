# shellcheck shell=bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# For the tests of quickmig verify, sourced after lib.sh.
#
#   result NODE [VM]               rehearses; prints "STATE REASON" or
#                                  "passed INSPECTED"
#   expect NODE PATTERN [VM]       the same, and compares
#   published NODE [VM]            what the node has published, without asking
#   with_devices VM XML            prints VM's XML with more devices
#   store VM [OPTION...]           vault edit, from standard input
#   luks_disk NAME                 creates an encrypted image, prints its <disk>
#   luks_secret NODE [PASSPHRASE]  defines its private secret
#   is_clean NODE                  nothing of a rehearsal is left

LUKS_UUID=5ec2e700-0000-4000-8000-0000000000aa
PASSPHRASE=open-sesame
SCRATCH_UUID=716d2d73- # how they begin

result() {
    local json
    json=$(on n1 quickmig verify --json --node "$1" "${2:-vm1}" 2>/dev/null) ||
        [[ $? == 1 ]] || die "verify: $json"
    jq -r '.vms[0].nodes[0] | "\(.state) \(.reason // .inspected // "")"' <<<"$json"
}

expect() {
    local got
    got=$(result "$1" "${3:-vm1}")
    say "$1: $got"
    [[ $got =~ $2 ]] || die "expected \"$2\""
}

published() {
    on n1 crm_attribute --type status --node "$1" --name quickmig-rehearsals \
        --query --quiet --default '{}' | jq -r --arg vm "${2:-vm1}" \
        '.vms[$vm] | "\(.state // "none")\(if .outdated then " outdated" else "" end)"'
}

with_devices() {
    local xml
    xml=$(<"$QM_LAB_DIR/$1.xml")
    echo "${xml/<\/devices>/"$2</devices>"}"
}

store() {
    on n1 quickmig vault edit "$1" --xml - "${@:2}"
}

# Its calibration fails if it takes less than a clock tick.
_luks_image() { # FILE BACKING
    qemu-img create -qf qcow2 -b "$2" -F qcow2 -o lazy_refcounts=on \
        --object "secret,id=s,data=$PASSPHRASE" \
        -o encrypt.format=luks,encrypt.key-secret=s,encrypt.iter-time=10 \
        -o encrypt.hash-alg=sha512 "$1"
}

# With a backing file that only its header names, and on a bus that has no
# read-only disks.
luks_disk() {
    local base=$1-base.qcow2 top=$1.qcow2
    (cd "$QM_LAB_DIR/shared" && qemu-img create -qf qcow2 "$base" 8M &&
        lab_wait_until 10 _luks_image "$top" "$base" &&
        chmod 600 "$base" "$top") >&2 || die "qemu-img"
    echo "<disk type='file' device='disk'><driver name='qemu' type='qcow2'/>
        <source file='$SHARED/$top'><encryption format='luks'>
        <secret type='passphrase' uuid='$LUKS_UUID'/></encryption></source>
        <target dev='sdb' bus='sata'/></disk>"
}

luks_secret() {
    on "$1" virsh -q secret-define /dev/stdin >/dev/null \
        <<<"<secret private='yes'><uuid>$LUKS_UUID</uuid></secret>"
    printf %s "${2:-$PASSPHRASE}" | on "$1" virsh -q secret-set-value \
        "$LUKS_UUID" --plain --file /dev/stdin >/dev/null
}

is_clean() {
    # shellcheck disable=SC2016 # for the node's shell
    on "$1" sh -c 'domains=$(virsh -q list --all --name) &&
        ! echo "$domains" | grep quickmig- && ! pgrep -f "guest=[q]uickmig-" &&
        ! ls -d /run/quickmig/stand-in 2>/dev/null &&
        ! ls /run/quickmig/gate /var/lib/libvirt/swtpm 2>/dev/null | grep "$0"' \
        "$SCRATCH_UUID"
}
