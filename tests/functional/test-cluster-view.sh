#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 240
#
# What the library says of a real cluster: members, quorum, and whether an
# owner is gone; through death, fencing, reboot, partition and daemons that
# hang.
# shellcheck source=tests/functional/functions.sh
. "$(dirname "$0")/functions.sh"
# shellcheck source=tests/lab/lib.sh
. "$QM_SRC/tests/lab/lib.sh"
requires_root
requires corosync pacemakerd jq
requires_built tests/functional/cluster-tool

TOOL=$QM_BUILD/tests/functional/cluster-tool
UUID=11111111-1111-4111-8111-111111111111
NO_BOOT=-
OUT=

# tool NODE EXIT PATTERN QUESTION...: asks on NODE; OUT is the answer.
tool() {
    local code=0
    OUT=$(lab exec "$1" env "QM_TOOL_SECONDS=${SECONDS_MAX:-20}" "$TOOL" \
        "${@:4}") || code=$?
    echo "  $1: ${*:4}: ${OUT:-exit $code}"
    [[ $code -eq $2 ]] || fail "exit $code instead of $2"
    grep -q -- "$3" <<<"$OUT" || fail "expected: $3"
}

now() {
    date +%s%6N
}

boot_of() {
    lab exec "$1" "$TOOL" self | cut -d' ' -f3
}

yes=0 no=1 error=3
is() { # EXIT NODE QUESTION...
    local code=0
    lab exec "$2" "$TOOL" "${@:3}" || code=$?
    [[ $code -eq $1 ]]
}

# hangs DAEMON COMMAND...: on n1, while it is stopped; an error, and in time.
hangs() {
    local daemon=$1 pid began
    pid=$(lab exec n1 pidof "$daemon") || fail "no $daemon"
    lab exec n1 kill -STOP "$pid"
    began=$(date +%s%3N)
    SECONDS_MAX=2 tool n1 $error "error: timeout" "${@:2}"
    lab exec n1 kill -CONT "$pid"
    [[ $(($(date +%s%3N) - began)) -lt $(patient 5000) ]] || fail "took too long"
}

lab_new
cleanup_fn lab down --purge
lab up --nodes 3 --token 1000 || fail "no lab"

step "a cluster at peace"
tool n1 $yes "^1 n1 [0-9a-f]\{32\}$" self
tool n1 $yes "^3 n3$" node n3
tool n1 $error "not-found" node n9
tool n1 $yes "" quorate
tool n1 $yes "" member n3
tool n1 $yes "^4130$" lag # 1650 + 1980 + 500: token 1000 and 3 nodes
tool n1 $no "" shutting-down
tool n1 $yes "" resources
lab exec n1 crm --force configure primitive vm1 ocf:quickmig:VirtualMachine \
    params vault=/v/1 meta target-role=Stopped >/dev/null 2>&1 ||
    fail "crm configure"
tool n1 $yes "^vm1 /v/1 -$" resources

step "changes of the CIB"
value_of() { # NODE NAME
    lab exec n3 crm_attribute --type nodes --node "$1" --name "$2" --query --quiet
}
has_value() { # NODE NAME VALUE
    [[ $(value_of "$1" "$2") == "$3" ]]
}
tool n1 $yes "" attribute n2 note "a <b> & 'c'"
wait_until 10 has_value n2 note "a <b> & 'c'" || fail "attribute"
tool n1 $yes "" attribute n2 note -
tool n1 $yes "" attribute n2 note -
wait_until 10 has_value n2 note "" || fail "the attribute is left"
tool n1 $error "node n9 is not in the CIB" attribute n9 note x
tool n1 $yes "" configure "<configuration><constraints><rsc_location id='here'
    rsc='vm1' node='n1' score='1'/></constraints></configuration>"
lab exec n1 cibadmin --query | grep -q 'id="here"' || fail "not configured"
tool n1 $yes "" remove rsc_location here
tool n1 $yes "" remove rsc_location here
lab exec n1 cibadmin --query >"$TMPDIR/cib.xml"
is_false grep 'id="here"' "$TMPDIR/cib.xml" || fail "not removed"
tool n1 $error "does not conform to the configured schema" configure \
    "<configuration><constraints><nonsense id='x'/></constraints></configuration>"
tool n1 $yes "" threads
tool n1 $yes "" can-fence n2
tool n1 $no "" can-fence n9

step "a fence device that is banned from the node that asks"
runs_elsewhere() {
    [[ $(lab exec n1 crm_resource -r fence_lab --locate) == *"on: n"[23]* &&
        -z $(lab exec n1 "$QM_PCMK_PROGRAM" fence-devices n1) ]]
}
lab exec n1 crm_resource -r fence_lab --ban --node n1 --quiet
wait_until 30 runs_elsewhere || fail "the ban has no effect"
tool n1 $yes "" can-fence n1
tool n1 $no "" can-fence n9
lab exec n1 crm_resource -r fence_lab --clear

step "Pacemaker's ACLs apply"
tool n1 $yes "" configure "<configuration><crm_config><cluster_property_set id='acl'>
    <nvpair id='acl-on' name='enable-acl' value='true'/></cluster_property_set>
    </crm_config><acls><acl_role id='reader'><acl_permission id='all' kind='read'
    xpath='/cib'/></acl_role><acl_target id='nobody'><role id='reader'/></acl_target>
    </acls></configuration>"
CIB_user=nobody tool n1 $yes "^vm1 " resources
CIB_user=nobody tool n1 $error "auth: .*permission denied" attribute n2 note x
tool n1 $yes "" remove cluster_property_set acl

step "published boots; a live member is not gone"
for node in n1 n2 n3; do tool $node $yes "" publish-boot; done
boot=$(boot_of n2)
tool n1 $no "neither fenced nor rebooted" gone n2 "$boot" "$(now)" 7 $UUID 20
tool n1 $no "is in the cluster" wait-gone n2 "$boot" "$(now)" 7 $UUID 20
tool n2 $no "is this node, in this boot" gone n2 "$boot" "$(now)" 7 $UUID 20
tool n2 $yes "in an earlier boot" gone n2 $NO_BOOT "$(now)" 7 $UUID 20

step "released: exactly this generation, wherever one asks"
tool n2 $yes "" publish-released $UUID 7
tool n3 $yes "released it, generation 7" gone n2 "$boot" "$(now)" 7 $UUID 20
tool n3 $no "" gone n2 "$boot" "$(now)" 8 $UUID 20

step "death: gone when fenced"
written=$(now)
lab kill n2
wait_until 60 is $yes n1 gone n2 "$boot" "$written" 9 $UUID 20 ||
    fail "never gone"
tool n1 $yes "was fenced at" wait-gone n2 "$boot" "$written" 9 $UUID 20
tool n3 $yes "was fenced at" gone n2 "$boot" "$written" 9 $UUID 20
tool n1 $no "" member n2
tool n1 $yes "" quorate
tool n1 $yes "was fenced at" gone n2 "$boot" $((written + 60000000)) 9 $UUID 20 # a wrong clock

step "back: the fencing proves nothing about its next boot"
lab start n2 || fail "n2 does not start"
tool n1 $no "" gone n2 "$(boot_of n2)" $((written - 60000000)) 9 $UUID 20
tool n2 $yes "" publish-boot
lab exec n1 rm /var/lib/quickmig/nodes/n2
tool n1 $yes "has rebooted since" gone n2 "$boot" "$(now)" 9 $UUID 20
tool n1 $no "" gone n2 "$(boot_of n2)" "$(now)" 9 $UUID 20
[[ $(boot_of n2) != "$boot" ]] || fail "same boot identity after a reboot"

step "nor after it has left, even if its date is later than the record's"
boot=$(boot_of n2)
lab pacemaker n2 stop
wait_until 30 is $no n1 member n2 || fail "n2 is not dropped"
tool n1 $no "was not fenced" gone n2 "$boot" $((written - 60000000)) 9 $UUID 20

step "daemons that hang"
hangs pacemaker-fenced gone n2 "$boot" "$(now)" 5 $UUID 2
hangs pacemaker-attrd shutting-down
hangs pacemaker-based gone n2 "$boot" "$(now)" 5 $UUID 2
hangs pacemaker-based threads
hangs pacemaker-based attribute n2 note x
is_false lab exec n1 pidof quickmig-pcmk || fail "a request outlived its deadline"
lab pacemaker n2 start
tool n1 $no "" gone n2 "$(boot_of n2)" "$(now)" 5 $UUID 20

step "partition without fencing: lost is not gone"
lab fencing fail
written=$(now)
lab cut n3 cluster
wait_until 30 is $no n1 member n3 || fail "n3 is not dropped"
tool n1 $no "fencing of n3 is in progress\|was not fenced since" \
    gone n3 "$(boot_of n3)" "$written" 4 $UUID 20
SECONDS_MAX=20 tool n1 $no "n3" wait-gone n3 "$(boot_of n3)" "$written" 4 $UUID 8
tool n3 $no "" quorate

# Only now that fencing fails: the other nodes may lose n1 meanwhile.
step "corosync hangs"
hangs corosync self
step "ok"
