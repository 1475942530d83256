#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: unit/references_test has the XML
# timeout: 400
#
# The periodic check against real libvirt: a node that lacks something that a
# VM refers to is refused with the reason, and accepted once it has it.  No
# refusal forbids the last possible start.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/rating.sh
. "$(dirname "$0")/rating.sh"

UUID=5ec2e700-0000-4000-8000-00000000000

# Gives vm1 these devices beside its own.
refer() { # XML
    sed "s|</devices>|${1//$'\n'/ }&|" "$QM_LAB_DIR/vm1.xml" \
        >"$QM_LAB_DIR/shared/changed.xml"
    on n1 quickmig vault edit vm1 --no-check --xml "$SHARED/changed.xml" \
        >/dev/null || die "vault edit"
}

says() { # PATTERN: of "ELIGIBLE DOUBT REASON"
    [[ $(host vm1 n2 ' | "\(.eligible) \(.doubt) \(.reason)"') =~ $1 ]]
}

_check_and() {
    on n2 quickmigd --survey
    "$@"
}

expect() { # PATTERN
    lab_wait_until 20 _check_and says "$1" ||
        die "not \"$1\": $(on n1 quickmig hosts vm1)"
    say "n2: $(host vm1 n2 'reason // "eligible"')"
}

refused() { expect "^false false .*$1"; }
accepted() { expect '^true'; }

define() { # KIND XML
    on n2 virsh -q "$1-define" /dev/stdin <<<"$2" >/dev/null || die "$1-define"
}

secret() { # DIGIT PRIVATE USAGE
    define secret "<secret private='$2'><uuid>$UUID$1</uuid>${3:-}</secret>"
}

set_value() { # DIGIT
    printf '%040d' "$RANDOM" | on n2 virsh -q secret-set-value "$UUID$1" \
        --plain --file /dev/stdin >/dev/null || die "secret-set-value"
}

inputs() {
    on n2 quickmigd --survey
    on n2 cat /run/quickmig/survey/vm1.inputs
}

secrets() {
    local before
    say "--- a LUKS secret; quickmigd notices the edit by itself"
    truncate -s 1M "$QM_LAB_DIR/shared/luks.img"
    refer "<disk type='file'><source file='$SHARED/luks.img'><encryption
        format='luks'><secret type='passphrase' uuid='${UUID}1'/></encryption>
        </source><target dev='vdb'/></disk>"
    lab_wait_until 10 says "disk vdb: secret ${UUID}1 is not defined" ||
        die "not noticed: $(on n1 quickmig hosts vm1)"
    secret 1 yes
    refused 'has no value here'
    set_value 1
    accepted
    before=$(inputs)
    [[ $(inputs) == "$before" ]] || die "its inputs change by themselves"
    set_value 1
    [[ $(inputs) != "$before" ]] || die "a new value is not noticed"
    say "--- a Ceph secret, and image_secret"
    refer "<disk type='network'><source protocol='rbd' name='p/i'><auth
        username='a'><secret type='ceph' usage='client.a'/></auth></source>
        <target dev='vdb'/></disk>"
    refused 'secret client.a is not defined'
    secret 2 no "<usage type='ceph'><name>client.a</name></usage>"
    set_value 2
    accepted
    on n1 crm_resource -r vm1 -p image_secret -v "${UUID}1" >/dev/null
    refused 'image_secret: .* is private'
    on n1 crm_resource -r vm1 -d image_secret >/dev/null
}

networks() {
    local lan="<network><name>lan</name><uuid>${UUID}3</uuid>
        <forward mode='bridge'/><bridge name='br7'/>"
    say "--- a network, its port group and bridge, and nested nwfilters"
    refer "<interface type='network'><source network='lan' portgroup='g'/>
        <filterref filter='outer'/></interface>"
    refused 'network lan is not defined'
    on n2 ip link add br7 type bridge
    define net "$lan</network>"
    on n2 virsh -q net-start lan >/dev/null
    refused 'no port group g'
    on n2 virsh -q net-update lan add portgroup "<portgroup name='g'/>" \
        --live >/dev/null
    refused 'nwfilter outer is not defined'
    define nwfilter "<filter name='outer'><filterref filter='inner'/></filter>"
    refused 'nwfilter inner is not defined'
    define nwfilter "<filter name='inner'/>"
    accepted
    on n2 ip link del br7
    refused 'network lan: no bridge br7'
}

pools() {
    say "--- a pool that a start refreshes or activates is no obstacle"
    mkdir "$QM_LAB_DIR/shared/pool"
    refer "<disk type='volume'><source pool='p' volume='v'/><target dev='vdb'/>
        </disk>"
    refused 'storage pool p is not defined'
    define pool "<pool type='dir'><name>p</name>
        <target><path>$SHARED/pool</path></target></pool>"
    on n2 virsh -q pool-start p >/dev/null
    refused 'pool/v does not exist'
    truncate -s 1M "$QM_LAB_DIR/shared/pool/v"
    accepted
    on n2 virsh -q pool-destroy p >/dev/null
    accepted
    on n2 virsh -q pool-undefine p >/dev/null
    define pool "<pool type='logical'><name>p</name></pool>"
    refused 'storage pool p is not active'
}

hooks() {
    say "--- what a hook may create is only a doubt"
    refer "<serial type='file'><source path='/srv/logs/vm1'/></serial>"
    refused 'serial: /srv/logs does not exist'
    on n2 install -D /bin/true /etc/libvirt/hooks/qemu
    expect '^false true .*/srv/logs'
    on n2 rm /etc/libvirt/hooks/qemu
    refer ""
    accepted
}

verdict_is() { # VALUE
    [[ $(on n2 attrd_updater -Q -n quickmig-eligible-vm1) == *"value=\"$1\""* ]]
}

# A boot does not need image_secret, so here the check is too cautious.
last_attempt() {
    say "--- n1 looks better, but the administrator has banned it"
    on n1 virsh -q secret-define /dev/stdin >/dev/null \
        <<<"<secret><uuid>${UUID}4</uuid></secret>"
    printf '%040d' 1 | on n1 virsh -q secret-set-value "${UUID}4" --plain \
        --file /dev/stdin >/dev/null
    on n1 crm_resource -r vm1 -p image_secret -v "${UUID}4" >/dev/null
    rules vm1
    on n1 crm configure location not-n1 vm1 -inf: n1
    on n1 quickmigd --survey
    lab_wait_until 30 _check_and verdict_is no || die "n2 is not banned"
    ask_cluster crm_resource -r vm1 --meta -p target-role -v Started
    vm_wait_node vm1 n2 60
    guest_wait_ticks vm1 5 60 || die "the guest does not tick"
    vm_remember vm1
    lab_wait_until 30 _check_and verdict_is here || die "n2 still objects"
    cluster_idle
    vm_same_boot vm1
}

cluster_up 2
node_daemons_up
vm_create vm1 dir --
accepted
secrets
networks
pools
hooks
last_attempt
say "ok"
