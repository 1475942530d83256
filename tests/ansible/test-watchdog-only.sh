#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 1500
# all: it installs three hosts
#
# The set-up playbook makes a cluster of three hosts without BMCs, with two links.
# shellcheck source=tests/functional/functions.sh
. "${QM_SRC:?the source directory}/tests/functional/functions.sh" || exit 1
# shellcheck source=tests/ansible/hosts.sh
. "$QM_SRC/tests/ansible/hosts.sh"

step_set_up() {
    local node
    for node in n1 n2 n3; do watchdog_host_add $node; done
    cat >inventory.yml <<'YAML'
quickmig_nodes:
  hosts:
    n1: {ansible_host: 192.0.2.1, quickmig_address2: 198.51.100.1}
    n2: {ansible_host: 192.0.2.2, quickmig_address2: 198.51.100.2}
    n3: {ansible_host: 192.0.2.3, quickmig_address2: 198.51.100.3}
  vars:
    ansible_user: root
    quickmig_package_dir: "{{ inventory_dir }}/packages"
    quickmig_cockpit: false
    quickmig_watchdog: /dev/zero
    quickmig_watchdog_fencing: true
YAML
    boot_ids n1 n2 n3 >before
    plays setup
    boot_ids n1 n2 n3 | is_false grep -Ff before || fail "a node was not fenced"
    on n1 corosync-cfgtool -s | grep 'LINK ID 1' || fail "no second link"
    plays setup
    changed_nothing
}

step_unfinished() {
    local property=(crm_attribute --name stonith-watchdog-timeout)
    on n1 "${property[@]}" --delete
    guest_create n2 web --network none
    on n2 quickmig protect web 2>&1 | grep 'no VM can fail over' || fail "protect does not warn"
    on n1 quickmig status web | grep 'is not set' || fail "status does not show it"
    expect_exit 6 on n1 quickmig doctor
    on n1 "${property[@]}" --update 20s
}

# Its Corosync still runs.
has_left() {
    on n1 crm_mon --one-shot | grep 'Node n2: pending'
}

# sbd does not reset this node, and Pacemaker reports success all the same.
step_pacemaker_stopped() {
    on n1 crm_attribute --name maintenance-mode --update true
    on n2 systemctl stop pacemaker
    wait_until 20 has_left || fail "n2 does not leave: $(on n1 crm_mon --one-shot)"
    on n1 stonith_admin --reboot n2 || fail "Pacemaker does not report the fencing"
    on n1 crm_attribute --name maintenance-mode --update false
    # Pacemaker itself starts nothing until it can probe n2.
    is_refused on n1 crm_resource --resource web --force-start || fail "the start is not refused"
    on n1 grep 'n2 .* was neither fenced' /var/log/quickmig/quickmig.log ||
        fail "it was not the interlock that refused"
    guest_survived web
}

hosts_prepare "$@"
for name in set_up unfinished pacemaker_stopped; do
    step "$name"
    "step_$name"
done
echo "ok"
