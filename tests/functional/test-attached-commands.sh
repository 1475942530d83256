#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 600
# all: functional/attached has who may write, unit/cli_doctor_attached what is judged
#
# What people ask of quickmig where the VM's disk and vault are LUNs that its hosts have
# attached: vault create, status, protect --dry-run, doctor.  The cluster's configuration
# is a file; what nodes tell is in it.
# shellcheck source-path=SCRIPTDIR source=attached-functions.sh
. "${QM_SRC:?the source directory}/tests/functional/attached-functions.sh" || exit 1
requires_built tests/functional/attached-tool src/cli/quickmig
requires jq cibadmin crm_mon corosync corosync-cmapctl
isolate "$@"
cd "$TMPDIR" || exit 1
mkdir -p /etc/corosync
cat >/etc/corosync/corosync.conf <<'CONF'
system {
    state_dir: /run/corosync
}
totem {
    version: 2
    cluster_name: attached
}
nodelist {
    node {
        name: n1
        nodeid: 1
        ring0_addr: 127.0.0.1
    }
}
quorum {
    provider: corosync_votequorum
}
logging {
    to_syslog: no
}
CONF
BY_ID=/dev/disk/by-id
DISK=$BY_ID/wwn-disk SAME=$BY_ID/scsi-disk VAULT_ID=$BY_ID/wwn-vault
LIO_LIMIT=300 # seconds, for a command on a slow machine
FACTS='{"v":1}'

attached_start
attached_lun "$TMPDIR/lun1" 256M
tgt_lun 1 2 "$TMPDIR/lun2" 256M
attach 1

# As on a host with udev.
inside "mkdir -p $BY_ID; chmod 660 ${DEVICE[1]} ${VAULT[1]}; cd $BY_ID;
    ln -s ../../${DEVICE[1]#/dev/} ${DISK##*/}; ln -s ../../${DEVICE[1]#/dev/} ${SAME##*/};
    ln -s ../../${VAULT[1]#/dev/} ${VAULT_ID##*/}" || fail "no links"

put() { # FILE TEXT
    inside "base64 -d <<<$(base64 -w 0 <<<"$2") >$1" || fail "no $1"
}

put /run/web.xml "<domain type='qemu'><name>web</name>
    <uuid>6695eb01-f6a4-8304-79aa-97f2502e193f</uuid><memory unit='MiB'>64</memory>
    <os><type>hvm</type></os><devices><disk type='block' device='disk'>
    <source dev='$DISK'/><target dev='vda' bus='virtio'/></disk></devices></domain>"

node() { # ID NAME FACTS
    echo "<node_state id='$1' uname='$2' in_ccm='true' crmd='online' join='member' expected='member'>
        <transient_attributes id='$1'><instance_attributes id='status-$1'>
        <nvpair id='status-$1-facts' name='quickmig-facts' value='$3'/>
        </instance_attributes></transient_attributes></node_state>"
}

cluster() { # FACTS of n2; RESOURCES
    put /run/cib.xml "<cib validate-with='pacemaker-3.9' epoch='1' num_updates='0'
        admin_epoch='0' have-quorum='1' dc-uuid='1'><configuration><crm_config>
        <cluster_property_set id='b'><nvpair id='b-1' name='stonith-enabled' value='false'/>
        </cluster_property_set></crm_config><nodes><node id='1' uname='n1'/>
        <node id='2' uname='n2'/></nodes><resources>${2:-}</resources><constraints/>
        </configuration><status>$(node 1 n1 "$FACTS")$(node 2 n2 "$1")</status></cib>"
}

quick() { # ARGUMENT...
    inside "export CIB_file=/run/cib.xml CIB_shadow_dir=/run QM_RUN_DIR=/run/node1 QM_LOG_FILE=/run/log;
        export QM_PCMK_PROGRAM=$QM_PCMK_PROGRAM;
        $QM_BUILD/src/cli/quickmig $* --timeout 200 ${QUIET:+2>/dev/null}" >out
}

says() {
    grep -q -- "$1" out || fail "not \"$1\": $(<out)"
}

step "a vault, and the commands for its resource"
cluster "$FACTS"
! quick vault create $SAME --xml /run/web.xml --force || fail "on its own disk: $(<out)"
says "is the vault's LUN"
quick vault create $VAULT_ID --xml /run/web.xml || fail "$(<out)"
[[ $(grep -c "vault=$VAULT_ID " out) -eq 2 ]] || fail "$(<out)"
is_false grep -q fencing out || fail "it can be reserved: $(<out)"

step "more memory than the vault's LUN can take"
inside "sed 's/>64</>4096</' /run/web.xml >/run/large.xml"
! quick vault edit $VAULT_ID --xml /run/large.xml || fail "accepted: $(<out)"
says "space"

step "a look at it"
quick status --vault $VAULT_ID --json || fail "$(<out)"
jq -e '.vms[0] | .reserved_disks == 0 and .ungated_disks == 1' out >/dev/null || fail "$(<out)"
attached 1 take >out || fail "$(<out)"
quick status --vault $VAULT_ID --json || fail "$(<out)"
jq -e '.vms[0] | .reserved_disks == 1 and .ungated_disks == 0' out >/dev/null || fail "$(<out)"

step "what the doctor finds"
resource() { # ID
    echo "<primitive id='$1' class='ocf' provider='quickmig' type='VirtualMachine'>
        <instance_attributes id='$1-i'><nvpair id='$1-v' name='vault' value='$VAULT_ID'/>
        </instance_attributes></primitive>"
}

finds() { # CHECK
    QUIET=yes quick doctor --json
    jq -e --arg check "$1" '.findings | any(.check == $check and .severity != "info")' \
        out >/dev/null
}

inside "ln -sfn /proc/self/fd /dev/fd; ln -sf fd/0 /dev/stdin; ln -sf fd/1 /dev/stdout; mkdir -p /dev/shm /run/corosync; (corosync -f >/run/corosync.log 2>&1 </dev/null &);
    for i in {1..60}; do corosync-cmapctl -g nodelist.local_node_pos && exit; sleep 0.5; done; exit 1" ||
    fail "no corosync: $(inside "cat /run/corosync.log")"
cluster "$FACTS" "$(resource web)"
finds stickiness || fail "it has not looked: $(<out)"
for check in attached-disks permissions one-lun-one-vm; do
    ! finds $check || fail "$check: $(<out)"
done
inside "rm $DISK $SAME"
finds attached-disks || fail "the disk is gone: $(<out)"

step "it says so when it cannot look"
inside "kill \$(pidof corosync)"
finds vaults || fail "it has seen no VM: $(<out)"
[[ $(jq -r '.checks[] | select(.name == "attached-disks").result' out) == skipped ]] ||
    fail "$(<out)"
echo "shown: LUNs of hosts: vault create, status and doctor know them"
CLEANUP=()
echo PASS
