#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 400
#
# What any release has stored still opens.  One node gets the storage, CIB and event
# log of each fixture (README.md), and must read in them what that release read.  Its saved
# guests resume with the same memory, and its backups restore to the same bytes.
set -euo pipefail
# shellcheck source=tests/stored/lib.sh
. "$(dirname "$0")/lib.sh"
FIXTURES=("$@")
[[ $# -gt 0 ]] || FIXTURES=("$QM_SRC"/tests/stored/*.tar.xz)
POOLS="//cluster_property_set[nvpair[starts-with(@name, 'quickmig-pool-')]]"
# These describe the storage, the clock or the program, and are not stored.
UNSTORED='.size, .image_capacity, .reservation, .schedule.next, .schedule.next_us,
    .pools[]?.free, .pools[]?.orphans, .events[]?.text'

# Every value in the file is in COMMAND's output, at the same place.
reads_same() { # FILE COMMAND...; with VARIABLE in its environment
    local now changed
    now=$(on n1 env ${VARIABLE:+"$VARIABLE"} quickmig "${@:2}" --json) || die "quickmig ${*:2}: $now"
    changed=$(jq -c --argjson now "$now" "del($UNSTORED)"' | tostream | select(length == 2) |
        . as [$path, $was] | ($now | getpath($path)) as $is | select($is != $was) | {$path, $was, $is}' "$1")
    [[ -z $changed ]] || die "quickmig ${*:2}: $changed"
}

stored_xml() { # XPATH
    xmllint --xpath "$1" "$SEEN/upgraded.xml"
}

vms() { # SUFFIX
    local file
    for file in "$SEEN"/*."$1"; do [[ ! -e $file ]] || basename "$file" ".$1"; done
}

unpack() { # FIXTURE
    local image
    tar --extract --file "$1" --directory "$QM_LAB_DIR"
    for image in "$QM_LAB_DIR"/luns/*"$RELEASE"*.img; do
        fixed_lun "$(basename "$image" .img)" "$(stat -c %s "$image")" >/dev/null
    done
    [[ ! -e $SEEN/../rados-export ]] || vault_objects import "$SEEN/../rados-export"
}

# Without the nodes, the fence device and the backup schedule, which would be overdue.  A newer
# Pacemaker converts the CIB first, as in its own upgrade.
configure_as_stored() {
    cp "$SEEN/cib.xml" "$SEEN/upgraded.xml"
    CIB_file=$SEEN/upgraded.xml cibadmin --upgrade --force
    on n1 cibadmin --delete-all --force --xpath "//constraints/* | //resources/primitive[@provider='quickmig'] | $POOLS"
    on n1 cibadmin --modify --allow-create --scope configuration --xml-pipe <<XML
<configuration><crm_config>$(stored_xml "$POOLS" 2>/dev/null || :)</crm_config>
<resources>$(stored_xml "//resources/*[not(@class='stonith')]")</resources>$(stored_xml //constraints)</configuration>
XML
    cluster_idle
}

check_events() {
    local since
    [[ -e $SEEN/events.log ]] || return 0
    on n1 mkdir -p "/run/$RELEASE/events"
    on n1 cp "$SEEN/events.log" "/run/$RELEASE/events/log"
    since=$(jq -r '.events[0].time[:10]' "$SEEN/events.json")
    VARIABLE=QM_STATE_DIR=/run/$RELEASE reads_same "$SEEN/events.json" events --since "$since"
}

check_vaults() {
    local vm
    for vm in $(vms vault.json); do
        reads_same "$SEEN/$vm.vault.json" vault show "$vm"
        reads_same "$SEEN/$vm.history.json" history "$vm"
        [[ ! -e $SEEN/$vm.show.json ]] || reads_same "$SEEN/$vm.show.json" show "$vm"
        [[ ! -e $SEEN/$vm.snapshots.json ]] || reads_same "$SEEN/$vm.snapshots.json" snapshot list "$vm"
    done
    [[ ! -e $SEEN/pools.json ]] || reads_same "$SEEN/pools.json" pool list
    [[ ! -e $SEEN/schedule.json ]] ||
        VARIABLE=CIB_file=$SEEN/cib.xml reads_same "$SEEN/schedule.json" schedule show
}

set_role() { # ROLE
    on n1 cibadmin --query --scope resources | sed "/name=\"target-role\"/s/value=\"[A-Za-z]*\"/value=\"$1\"/" |
        on n1 cibadmin --replace --scope resources --xml-pipe
    cluster_idle
}

check_guests() {
    local vm
    set_role Started
    for vm in $(vms vault.json); do
        [[ $(on n1 virsh -q domstate "$vm") == running ]] || die "$vm does not start"
    done
    for vm in $(vms memory); do
        [[ $(memory_digest n1 "$vm") == "$(<"$SEEN/$vm.memory")" ]] || die "$vm has lost its memory"
    done
    for vm in $(vms firmware); do
        firmware_digests n1 "$vm" | diff "$SEEN/$vm.firmware" - || die "$vm has lost its firmware state"
    done
}

check_backups() {
    local vm point sum n=0 copy
    [[ -e $SEEN/backups ]] || return 0
    while read -r vm point sum; do
        copy=copy$((n += 1))-$RELEASE
        on n1 quickmig restore "$vm" "$SHARED/$RELEASE/backup" --point "$point" --as "$copy" \
            --to "$SHARED/$RELEASE" --pool "pool-$RELEASE" --force </dev/null
        qemu-img convert -O raw "$SEEN/../$copy"-vda.* "$QM_LAB_DIR/restored"
        [[ $(digest <"$QM_LAB_DIR/restored") == "$sum" ]] || die "$point of $vm restores other data"
    done <"$SEEN/backups"
}

cluster_up 1
define_secret
ceph_up 1
for fixture in "${FIXTURES[@]}"; do
    RELEASE=$(basename "$fixture" .tar.xz)
    SEEN=$QM_LAB_DIR/shared/$RELEASE/seen
    say "--- $RELEASE"
    unpack "$fixture"
    configure_as_stored
    check_vaults
    check_events
    check_guests
    check_backups
    set_role Stopped
done
echo "shown: stored: the data of ${#FIXTURES[@]} releases opens"
say ok
