#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# extended
#
# quickmig status names what keeps a VM down, and capacity only if that is the
# cause.  Each cluster is a CIB file; Pacemaker's scheduler confirms that it
# would not start the VM.  For a running VM, status and doctor show where it can
# fail over to.

# shellcheck source-path=SCRIPTDIR source=cli-functions.sh
. "${QM_SRC:?the source directory}/tests/functional/cli-functions.sh" || exit 1
requires cibadmin crm_mon crm_simulate corosync corosync-cmapctl
begin "$@"

# Only for this node's name.  With ID 9, its one vote belongs to no node of the CIB.
mkdir -p /run/corosync /run/dir/web
printf '%s\n' 'system {' 'state_dir: /run/corosync' '}' \
    'totem {' 'version: 2' 'cluster_name: down' '}' \
    'nodelist {' 'node {' 'name: n1' 'nodeid: 9' 'ring0_addr: 127.0.0.1' '}' '}' \
    'quorum {' 'provider: corosync_votequorum' '}' \
    'logging {' 'to_syslog: no' 'blackbox: off' '}' >corosync.conf
corosync -f -c /run/corosync.conf >corosync.log 2>&1 </dev/null &
wait_until 20 corosync-cmapctl -g nodelist.local_node_pos || fail "corosync: $(<corosync.log)"

domain_xml web "$UUID_A" 64 >web.xml
expect 0 "$QUICKMIG" vault create /run/dir/web --xml web.xml
export CIB_file=/run/cib.xml

pairs() { # ELEMENT ID NAME=VALUE...
    local pair
    echo "<$1 id='$2'>"
    for pair in "${@:3}"; do
        echo "<nvpair id='$2-${pair%%=*}' name='${pair%%=*}' value='${pair#*=}'/>"
    done
    echo "</$1>"
}

# The result of an action: NODE RESOURCE ACTION CODE [ID [REASON]]
result() {
    local key="1:1:0:00000000-0000-0000-0000-00000000000${1#n}"
    echo "<lrm_rsc_op id='$2_${5:-last}_0' operation_key='$2_$3_0' operation='$3'
        call-id='1' rc-code='$4' op-status='0' interval='0' transition-key='$key'
        transition-magic='0:$4;$key' exit-reason='${6:-}' last-rc-change='1'/>"
}

# The variable with the node's name may hold one more attribute.
node_state() { # NODE
    local id=${1#n} attributes=("${ATTRIBUTES[@]}")
    if [[ $1 == "${LOST:-}" ]]; then
        echo "<node_state id='$id' uname='$1' in_ccm='false' crmd='offline'
            join='down' expected='member'/>"
        return
    fi
    echo "<node_state id='$id' uname='$1' in_ccm='true' crmd='online' join='member'
        expected='member'><lrm id='$id'><lrm_resources>"
    if [[ " ${FAILED:-} " == *" $1 "* ]]; then
        attributes+=('fail-count-web#start_0=INFINITY')
        echo "<lrm_resource id='web' class='ocf' provider='quickmig' type='VirtualMachine'>
            $(result "$1" web start 1 last_failure \
            "domain $UUID_A: 2026-01-01T00:00:0$id.000000Z bad bus")
            $(result "$1" web stop 0 | sed "s/call-id='1'/call-id='2'/")</lrm_resource>"
    fi
    [[ $1 != "${WEB_ON:-}" ]] ||
        echo "<lrm_resource id='web' class='ocf' provider='quickmig' type='VirtualMachine'>
            $(result "$1" web start 0)</lrm_resource>"
    [[ -z ${!1:-} ]] || attributes+=("${!1}")
    [[ $1 != "${DB_ON:-}" ]] ||
        echo "<lrm_resource id='db' class='ocf' provider='pacemaker' type='Dummy'>
            $(result "$1" db start 0)</lrm_resource>"
    echo "</lrm_resources></lrm><transient_attributes id='$id'>
        $(pairs instance_attributes "status-$id" "${attributes[@]}" |
        sed -E "s/(id='[^'#]*)#/\1./")</transient_attributes></node_state>"
}

# shellcheck disable=SC2086 # lists of pairs
write_cib() {
    local n web db
    web="<primitive id='web' class='ocf' provider='quickmig' type='VirtualMachine'>
        $(pairs instance_attributes web-p vault=/run/dir/web)
        $(pairs meta_attributes web-m ${WEB:-})
        $(pairs utilization web-u memory=64)</primitive>"
    db="<primitive id='db' class='ocf' provider='pacemaker' type='Dummy'>
        $(pairs meta_attributes db-m priority=1 ${DB:-})
        $(pairs utilization db-u memory=50)</primitive>"
    cat <<XML
<cib crm_feature_set='3.16.2' validate-with='pacemaker-3.7' epoch='1' num_updates='0'
  admin_epoch='0' have-quorum='${QUORUM:-1}' ${DC-dc-uuid='1'}><configuration>
<crm_config>$(pairs cluster_property_set options ${OPTIONS:-})</crm_config>
<nodes>$(for n in 1 2 3; do
        echo "<node id='$n' uname='n$n'>$(pairs utilization u$n memory="${MEMORY:-10}")</node>"
    done)</nodes>
<resources>${FENCE-<primitive id='fence' class='stonith' type='fence_dummy'/>}
  ${GROUP:+<group id='both'>}$db$web${GROUP:+</group>}</resources>
<constraints>${CONSTRAINTS:-}</constraints></configuration>
<status>$(for n in n1 n2 n3; do node_state $n; done)</status></cib>
XML
}

would_start() {
    crm_simulate --xml-file "$CIB_file" --run >simulated 2>&1 || fail "$(<simulated)"
    grep -E 'Start +web ' simulated | grep -qv blocked
}

# is_down CAUSE TEXT [FIX]; STARTS=yes: the scheduler alone does not know it.
is_down() {
    write_cib >"$CIB_file"
    if [[ -n ${STARTS:-} ]]; then
        would_start || fail "$1: Pacemaker would not start it: $(<simulated)"
    else
        is_false would_start || fail "$1: Pacemaker would start it: $(<simulated)"
    fi
    expect 0 "$QUICKMIG" status --json web
    json ".vms[0].down | .cause == \"$1\" and (.text | contains(\"$2\")) and
        (.fix | contains(\"${3:-}\"))"
    [[ $1 == capacity ]] || json '.vms[0].down.text | contains("capacity") | not'
    echo "ok: $1: $(jq -r '.vms[0].down.text' out)"
}

ban() { # NODE [RESOURCE]
    echo "<rsc_location id='ban-${2:+$2-}$1' rsc='${2:-web}' node='$1' score='-INFINITY'/>"
}

rule() { # ID ATTRIBUTE OPERATION [VALUE]
    echo "<rsc_location id='$1' rsc='web'><rule id='$1-r' score='-INFINITY'>
        <expression id='$1-e' attribute='$2' operation='$3' ${4:+value=\"$4\"}/>
        </rule></rsc_location>"
}

# No node has the memory, but only a placement strategy makes that count.
ATTRIBUTES=()
STARTS=yes is_down unknown "Pacemaker has not started it"
OPTIONS=placement-strategy=balanced is_down capacity \
    "n1, n2, n3: not enough capacity (memory: needs 64, 10 free)"
OPTIONS=placement-strategy=balanced MEMORY=100 DB_ON=n1 CONSTRAINTS=$(ban n2 && ban n3) \
    is_down capacity "n1: not enough capacity (memory: needs 64, 50 free); n2: banned"

QUORUM=0 is_down no-quorum "no quorum" corosync-quorumtool
QUORUM=0 OPTIONS=placement-strategy=balanced FAILED=n1 is_down no-quorum "no quorum"
QUORUM=0 OPTIONS=no-quorum-policy=ignore STARTS=yes is_down unknown "not started"
DC='' STARTS=yes is_down no-dc "not elected a DC"
OPTIONS=maintenance-mode=true is_down maintenance "maintenance mode" maintenance-mode
OPTIONS=stop-all-resources=true is_down stop-all-resources stop-all-resources
FENCE='' is_down no-fence-device "no fence device"
FENCE='' OPTIONS=stonith-enabled=false STARTS=yes is_down unknown "not started"
LOST=n3 STARTS=yes is_down fencing-pending "fencing of n3 is pending"
WEB=is-managed=false is_down unmanaged is-managed=false

CONSTRAINTS=$(rule never '#uname' defined) \
    is_down constraint "n1, n2, n3: banned by constraint never" 'id=\"never\"'
OPTIONS=symmetric-cluster=false is_down constraint symmetric-cluster
DB=target-role=Stopped CONSTRAINTS="<rsc_order id='o' first='db' then='web'/>" \
    is_down dependency "depends on db (constraint o)"
DB=target-role=Stopped GROUP=yes is_down dependency "depends on db (group both)"
DB=target-role=Stopped CONSTRAINTS="<rsc_colocation id='c' score='INFINITY'>
    <resource_set id='s'><resource_ref id='db'/><resource_ref id='web'/></resource_set>
    </rsc_colocation>" is_down dependency "depends on db (constraint c)"
# Pacemaker 3 would move db out of the way if it could.
DB_ON=n1 CONSTRAINTS="$(ban n2 && ban n3 && ban n2 db && ban n3 db)
    <rsc_colocation id='c' rsc='web' with-rsc='db' score='-INFINITY'/>" \
    is_down constraint "n1: constraint c keeps it apart from db"
CONSTRAINTS="<rsc_ticket id='t' rsc='web' ticket='site'/>" is_down dependency "ticket site"

FAILED="n1 n2 n3" is_down failed "start on n1, n2, n3: VM web: bad bus" --cleanup
FAILED="n1 n2" CONSTRAINTS=$(ban n3) is_down failed \
    "bad bus; no other node may run it: n3: banned by constraint ban-n3"

ATTRIBUTES=(standby=on)
is_down standby "no node may run it: n1, n2, n3: in standby" "quickmig undrain"
ATTRIBUTES=(quickmig-eligible-web=no "quickmig-reason-web=no bridge br5")
CONSTRAINTS=$(rule eligible quickmig-eligible-web eq no) \
    is_down ineligible "n1, n2, n3: no bridge br5" "network_map=n1:br5="

# --- a running VM ---

ATTRIBUTES=()
WEB_ON=n1
MEMORY=1000

rehearsed() { # STATE HOURS_AGO
    echo "quickmig-rehearsals={\"interval\":86400,\"vms\":{\"web\":{\"state\":\"$1\",\
\"ms\":$(($(date +%s) - $2 * 3600))000,\"reason\":\"no secret\"}}}"
}

# fails_over STATE TEXT DOCTOR: the result of doctor's check "failover".
fails_over() {
    write_cib >"$CIB_file"
    expect 0 "$QUICKMIG" status --json web
    json ".vms[0].failover | .state == \"$1\" and (.text | contains(\"$2\"))"
    echo "ok: $1: $(jq -r '.vms[0].failover.text' out)"
    "$QUICKMIG" doctor --json >out 2>err || true # this is no real node
    OUT=$(<out)
    json "any(.checks[]; .name == \"failover\" and .result == \"$3\")"
}

PASSED=$(rehearsed passed 3) FAILS=$(rehearsed failed 3)
fails_over unverified "failover is not verified" info
n2=$PASSED n3=$PASSED fails_over ready "can fail over to n2, n3" info
says "can fail over to n2, n3 (rehearsed 3 h ago)"
expect 0 "$QUICKMIG" status --wide web
says "can fail over to n2, n3 (rehearsed 3 h ago)"
n2=$FAILS n3=$PASSED fails_over ready "can fail over to n3" warning
says "cannot fail over to n2: no secret"
n2=$FAILS n3=$FAILS fails_over failed "n2, n3: no secret" error
n2=$PASSED n3=$PASSED CONSTRAINTS=$(ban n2 && ban n3) \
    fails_over excluded "n2: banned by constraint ban-n2" error
n2=$PASSED n3=$PASSED OPTIONS=stonith-enabled=false \
    fails_over excluded "fencing is disabled" fine # it has its own check
n2=standby=on n3=standby=on fails_over excluded "n2, n3: in standby" error
n2=$PASSED n3=$PASSED MEMORY=10 OPTIONS=placement-strategy=balanced \
    fails_over excluded "not enough capacity" error
n2=$PASSED n3=$PASSED MEMORY=10 fails_over excluded "not enough capacity" error
# Only the scheduler sees that its dependency cannot follow.
n2=$PASSED n3=$PASSED DB_ON=n1 CONSTRAINTS="$({ ban n2 && ban n3; } | sed s/web/db/)
    <rsc_colocation id='c' rsc='web' with-rsc='db' score='INFINITY'/>" \
    fails_over excluded "if n1 fails, it starts nowhere" error

# Overdue counts from its start or its last rehearsal, whichever is later.
n2=$(rehearsed passed 100) fails_over unverified "not verified" info
for copy in 0 1; do
    "$POKE" /run/dir/web/record.$copy 0 72 8 1 || fail "poke"
done
n2=$(rehearsed passed 100) fails_over unverified "not verified" warning
