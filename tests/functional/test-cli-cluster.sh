#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# quickmig on a node of a cluster in which nothing happens: corosync is real, and
# the configuration is a file.  So a command that asks for something waits in vain,
# and must leave nothing behind.

# shellcheck source-path=SCRIPTDIR source=cli-functions.sh
. "${QM_SRC:?the source directory}/tests/functional/cli-functions.sh" || exit 1
requires cibadmin crm_mon crm_resource corosync corosync-cmapctl
begin "$@"

mkdir -p /etc/corosync /run/corosync /run/bin /run/dir/db
cat >/etc/corosync/corosync.conf <<'CONF'
system {
    state_dir: /run/corosync
}
totem {
    version: 2
    cluster_name: commands
}
nodelist {
    node {
        name: n1
        nodeid: 1
        ring0_addr: 127.0.0.1
    }
    node {
        name: n2
        nodeid: 2
        ring0_addr: 127.0.0.2
    }
}
quorum {
    provider: corosync_votequorum
}
logging {
    to_syslog: no
    blackbox: off
}
CONF
corosync -f >corosync.log 2>&1 </dev/null &
wait_until 20 corosync-cmapctl -g nodelist.local_node_pos || fail "corosync: $(<corosync.log)"

V=/run/dir/web
mkdir -p $V
domain_xml web "$UUID_A" 64 >web.xml
domain_xml db "$UUID_B" 64 | sed s/vda.img/db.img/ >db.xml
expect 0 "$QUICKMIG" vault create $V --xml web.xml
expect 0 "$QUICKMIG" vault create /run/dir/db --xml db.xml

# It runs on this node, as its vault says.
for copy in 0 1; do
    "$POKE" $V/record.$copy 0 64 4 1 || fail "poke"
    "$POKE" $V/record.$copy 0 88 8 1 || fail "poke"
    "$POKE" $V/record.$copy 0 112 8 0x316e || fail "poke" # "n1"
    "$POKE" $V/record.$copy 0 120 8 0 || fail "poke"
done

resource() { # ID VAULT
    echo "<primitive id='$1' class='ocf' provider='quickmig' type='VirtualMachine'>
        <instance_attributes id='$1-i'><nvpair id='$1-v' name='vault' value='$2'/>
        </instance_attributes><operations><op id='$1-m' name='monitor' interval='10s'/>
        </operations></primitive>"
}

state() { # ID NAME CRMD RESOURCES
    echo "<node_state id='$1' uname='$2' in_ccm='$3' crmd='$4' join='$5' expected='$5'>
        <lrm id='$1'><lrm_resources>$6</lrm_resources></lrm></node_state>"
}

ran() { # ID CODE
    echo "<lrm_resource id='$1' class='ocf' provider='quickmig' type='VirtualMachine'>
        <lrm_rsc_op id='$1_last_0' operation='monitor' operation_key='$1_monitor_0'
        crm_feature_set='3.16.2' transition-key='1:0:7:x' transition-magic='0:$2;1:0:7:x'
        call-id='1' rc-code='$2' op-status='0' interval='0'/></lrm_resource>"
}

cluster() { # RESOURCES
    cat >cib.xml <<XML
<cib crm_feature_set='3.16.1' validate-with='pacemaker-3.9' epoch='1' num_updates='0' admin_epoch='0'
    have-quorum='1' dc-uuid='1'><configuration><crm_config>
    <cluster_property_set id='options'><nvpair id='options-1' name='stonith-enabled' value='false'/>
    </cluster_property_set></crm_config>
    <nodes><node id='1' uname='n1'/><node id='2' uname='n2'>
    <instance_attributes id='n2-i'><nvpair id='n2-d' name='quickmig-drained'
    value='$(date +%s) web'/></instance_attributes></node></nodes>
    <resources>$1</resources><constraints/></configuration>
    <status>$(state 1 n1 true online member "$(ran web 0)")
    $(state 2 n2 false offline down '')</status></cib>
XML
}
export CIB_file=/run/cib.xml CIB_shadow_dir=/run

# Of a tool that gives no answer the first N times.
no_answer() { # TOOL N
    echo "$2" >"bin/$1.times"
    cat >"bin/$1" <<SH
#!/bin/sh
read -r n </run/bin/$1.times
[ "\$n" -eq 0 ] && exec "$(command -v "$1")" "\$@"
echo \$((n - 1)) >/run/bin/$1.times
exit 102
SH
    chmod +x "bin/$1"
}

step "a move to where it is"
cluster "$(resource web $V)"
expect 0 "$QUICKMIG" move web n1 --yes --json
json '.vm == "web" and .node == "n1" and .moved == false'
expect 0 "$QUICKMIG" move web n1 --yes
says "web runs on n1 already"

step "a start of what runs, and a cluster without an answer for a moment"
no_answer crm_mon 2
PATH=/run/bin:$PATH expect 0 "$QUICKMIG" start web --json
json '.state == "RUNNING" and .node == "n1" and .changed == false'
[[ $(<bin/crm_mon.times) == 0 ]] || fail "it was not asked"

step "crm_mon succeeds without a status"
no_answer crm_mon 2
sed -i 's|^exit 102$|echo "<pacemaker-result><status code=\\"0\\"/></pacemaker-result>"|' bin/crm_mon
PATH=/run/bin:$PATH expect 0 "$QUICKMIG" start web --json
json '.state == "RUNNING" and .node == "n1" and .changed == false'
[[ $(<bin/crm_mon.times) == 0 ]] || fail "it was not asked"

step "crm_mon names the cause in its XML"
mkdir lost
printf '#!/bin/sh\nCIB_file=/run/none exec %s "$@"\n' "$(command -v crm_mon)" >lost/crm_mon
chmod +x lost/crm_mon
PATH=/run/lost:$PATH refuse 1 "cannot read the cluster's status: .*connect" \
    "$QUICKMIG" verify web

# Each command waits so long in vain; on a busy machine its first steps take seconds.
IN_VAIN=$((2 * ${QM_PATIENCE:-3}))

step "an unprotect that comes to nothing"
# Something is always still to be started.
BUSY="<primitive id='busy' class='ocf' provider='pacemaker' type='Dummy'/>"
cluster "$(resource web $V)$BUSY"
left() {
    grep -oE 'name="(stop_action|maintenance|target-role)"' cib.xml
}
refuse 1 "timed out .* become idle" "$QUICKMIG" unprotect web --restart --timeout $IN_VAIN
! left || fail "a setting is left"
refuse 1 "timed out .* become idle" "$QUICKMIG" unprotect web --timeout $IN_VAIN \
    --connect test:///default
! left || fail "a setting is left"

step "a drain that does not end"
refuse 1 "n2 is in standby, and may NOT be safe to switch off: .*timed out .* become idle" \
    "$QUICKMIG" drain n2 --yes --timeout $IN_VAIN

step "VMs of the same name"
cluster "$(resource a $V)$(resource b /run/dir/db)"
expect 0 "$QUICKMIG" history db
expect 0 "$QUICKMIG" vault edit /run/dir/db --xml <(sed "s/>db</>web</" db.xml)
refuse 4 "two VMs are called web.* a or b" "$QUICKMIG" history web
mv $V /run/dir/away
refuse 3 "that of resource a cannot" "$QUICKMIG" history db
mv /run/dir/away $V

step "undrain of a node that is off"
cluster "$(resource web $V)"
refuse 4 "can't come back before it is up" "$QUICKMIG" undrain n2 --json
json '.node == "n2" and .moved == 0 and .stayed == ["web"]'
grep -q quickmig-drained cib.xml || fail "what ran there is forgotten"

step "undrain waits for a busy cluster no longer than --timeout"
cluster "$(resource web $V)$BUSY"
expect 0 crm_attribute --node n1 --name quickmig-drained --update "$(date +%s) web"
expect 0 timeout 60 "$QUICKMIG" undrain n1 --yes --timeout 1 --json
json '.node == "n1" and .stayed == []'

echo "PASS"
