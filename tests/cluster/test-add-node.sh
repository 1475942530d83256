#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 600
# all: it needs a cluster of its own, and no invariant depends on it
#
# Adds a node by hand, with the commands of doc/guides/operations.md, while VMs
# run.  Then it is patched: drained under a bandwidth limit, restarted and undrained.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"

CONF=/etc/corosync/corosync.conf

guide() {
    sed -n '/^## Add a node/,/^## Shut/p' "$QM_SRC/doc/guides/operations.md"
}

has_events() { # PATTERN
    on n3 quickmig events --json | jq -r '.events[].text' | tr '\n' '|' | grep -E "$1" >/dev/null
}

await_events() { # PATTERN
    lab_wait_until 40 has_events "$1" || die "no '$1' in: $(on n3 quickmig events)"
}

# The lab has neither systemd nor sshd, and Corosync no key.
run_line() { # NODE COMMAND...
    local node=$1 target
    shift
    say "$node# $*"
    case $* in
    'systemctl stop pacemaker corosync') lab pacemaker "$node" stop ;;
    'systemctl enable --now corosync pacemaker') lab pacemaker "$node" start ;;
    "scp -p "*"$CONF "*)
        target=${*: -1}
        on "$node" cat $CONF | on "${target%%:*}" sh -c "cat >${target#*:}${CONF##*/}" ;;
    *) on "$node" sh -c "$*" || die "$* has failed" ;;
    esac
    case $1.$2 in
    systemctl.enable) await_events 'n3 joined' ;;
    stonith_admin.*) await_events 'n3 was fenced.*n3 is online again' ;;
    quickmig.*) ;;
    *) return ;;
    esac
    cluster_idle
}

set_fenced_nodes() { # NODE...
    on n1 crm_resource -r fence_lab -p pcmk_host_list -v "$*"
}

# n3 has the software and the storage, but the cluster has never used it.
two_nodes_up() {
    LAB_UP_OPTIONS+=(--auto-reboot)
    cluster_up 3
    lab pacemaker n3 stop
    for node in n1 n2 n3; do
        on $node sed -i -z 's/  node {[^}]*name: n3[^}]*}\n//; s/votequorum\n/&  two_node: 1\n/' $CONF
    done
    on n1 corosync-cfgtool -R
    on n1 crm_node --force --remove n3
    set_fenced_nodes n1 n2
    cluster_idle
    omits n3 on n1 cibadmin --query --scope nodes
    on n1 corosync-quorumtool -s | grep 2Node || die "it is no two-node cluster"
}

protect() { # VM
    local disk
    read -ra disk <<<"$(vm_disk_create "$1" file)"
    lab vm-xml "$1" "${disk[@]}" --live-safe >"$QM_LAB_DIR/$1.xml"
    on n1 virsh define "$QM_LAB_DIR/$1.xml"
    on n1 virsh start "$1"
    lab console "$1" wait '^TICK' "$(patient 60)"
    on n1 quickmig protect "$1" --yes
    vm_remember "$1"
}

follow_guide() {
    local block lines line words
    set_fenced_nodes n1 n2 n3
    block=$(guide | sed -n '/^ *node {/,/}/{s/10\.0\.0\./10.77.0./; p}')
    on n1 cat $CONF | awk -v block="$block" '!/two_node: 1/; /^nodelist/ { print block }' \
        >"$QM_LAB_DIR/corosync.new"
    on n1 cp "$QM_LAB_DIR/corosync.new" $CONF
    mapfile -t lines < <(guide | sed -n 's/^ *\(n[0-9]\)# /\1 /p')
    [[ ${#lines[@]} -gt 0 ]] || die "the guide has no commands"
    for line in "${lines[@]}"; do
        read -ra words <<<"$line"
        run_line "${words[@]}"
    done
    omits 2Node on n2 corosync-quorumtool -s
    [[ $(lab fence-log | grep -c event=request) == 1 ]] || die "fenced: $(lab fence-log)"
}

patch_n3() {
    on n1 quickmig move vm1 n3 --yes
    on n1 quickmig drain n3 --yes --bandwidth 8M
    log_count_exceeds n3 'vm1.*limit: 8 MiB/s' 0 || die "the drain had no limit"
    lab pacemaker n3 stop
    lab pacemaker n3 start
    on n3 quickmig undrain n3
    vm_wait_node vm1 n3
    is_false grep -h 'limit: ' "$(log_of n1)" "$(log_of n2)" || die "the limit has stayed"
    await_events "vm1 arrived on n.: migrated from n3, [0-9]+ ms.*\
n3 is in standby.*n3 left.*n3 joined.*n3 is out of standby"
}

fails_over_to_n3() { # true|false
    [[ $(on n1 quickmig verify vm1 --json | jq '.vms[0].can_fail_over_to | any(. == "n3")') == "$1" &&
        $(on n1 quickmig status vm1 --json | jq '[.. | objects | select(.node? == "n3" and
            .state? == "ready")] | length > 0') == "$1" ]]
}

# As if it had joined before quickmig was installed.
probed_without_the_agent() {
    local agents=/usr/lib/ocf/resource.d/quickmig
    on n1 quickmig move vm1 n1 --yes
    # No migration can have gone to such a node.  With one in the history,
    # Pacemaker 2.1.5 takes it for unfinished once the probe there has failed.
    on n1 crm_resource --refresh --resource vm1
    cluster_idle
    on n3 cp -a $agents /run/agents
    on n3 rm /run/agents/VirtualMachine
    on n3 mount --bind /run/agents $agents
    on n1 crm_resource --refresh --resource vm1 --node n3
    lab_wait_until 60 fails_over_to_n3 false || die "a failover to n3 is promised"
    on n3 umount --lazy $agents
    lab_wait_until 150 fails_over_to_n3 true || die "the failed probe stays"
    vm_same_boot vm1
    on n1 quickmig drain n2 --yes
    lab kill n1
    vm_other_boot vm1
    # n1 is rebooting, and has no status yet.
    [[ $(on n3 crm_resource -r vm1 --locate) == "resource vm1 is running on: n3" ]] ||
        die "vm1 is not on n3"
}

two_nodes_up
on n1 quickmig pool add vms $SHARED/vaults
protect vm1
follow_guide
patch_n3
vm_same_boot vm1
probed_without_the_agent
say ok
