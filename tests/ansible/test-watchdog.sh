#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 2400
# all: it installs four hosts
#
# The set-up playbook adds watchdog fencing and a second link to a cluster with a guest.
# The containers have a fake watchdog: sbd reboots them by a system call.
# shellcheck source=tests/functional/functions.sh
. "${QM_SRC:?the source directory}/tests/functional/functions.sh" || exit 1
# shellcheck source=tests/ansible/hosts.sh
. "$QM_SRC/tests/ansible/hosts.sh"

step_hosts() {
    watchdog_host_add n1
    watchdog_host_add n2
    host_add n9
    cat >inventory.yml <<'YAML'
all:
  vars: {ansible_user: root}
quickmig_nodes:
  hosts:
    n1: {ansible_host: 192.0.2.1, quickmig_bmc: 192.0.2.101}
    n2: {ansible_host: 192.0.2.2, quickmig_bmc: 192.0.2.102}
    # n3: {ansible_host: 192.0.2.3}
  vars:
    quickmig_package_dir: "{{ inventory_dir }}/packages"
    quickmig_cockpit: false
    quickmig_bmc_password: "{{ lookup('file', inventory_dir ~ '/bmc-password') }}"
    quickmig_bmc_options: {lanplus: 1, cipher: 3}
    quickmig_watchdog: /dev/zero
    # quickmig_watchdog_fencing: true
    # quickmig_address2: 198.51.100.{{ inventory_hostname[1:] }}
YAML
}

step_mistakes() {
    local on=(-e quickmig_watchdog_fencing=true)
    stops "needs an odd number of nodes" setup "${on[@]}"
    printf 'quickmig_quorum:\n  hosts:\n    n9: {ansible_host: 192.0.2.9}\n' >>inventory.yml
    stops "has no watchdog /dev/watchdog" setup "${on[@]}" -e quickmig_watchdog=/dev/watchdog
    stops "excludes quickmig_sbd_device" setup "${on[@]}" -e quickmig_sbd_device=/dev/sbd
    stops "Set quickmig_address2 on all nodes" setup -e quickmig_address2=198.51.100.1
    LOG=all.log changed_nothing
}

step_plain_cluster() {
    plays setup
    on n1 quickmig doctor >doctor.log || fail "doctor is not clean: $(<doctor.log)"
    grep 'single link' doctor.log || fail "doctor does not mention the single link"
    guest_create n2 web --network none
    on n2 quickmig protect web || fail "protect"
}

step_turn_on() {
    sed -i 's/# quickmig_/quickmig_/' inventory.yml
    plays setup
    guest_survived web
    on n2 virsh domstate web | grep -x running || fail "web has not returned"
    on n1 pcs stonith level | xargs | grep 'Level 1.*bmc-n2.*Level 2.*watchdog' || fail "no levels"
    on n1 corosync-cfgtool -s | grep 'LINK ID 1' || fail "no second link"
    plays setup
    changed_nothing
}

has_event() { # TEXT
    on n1 quickmig events | grep "$1"
}

step_link_fails() {
    ip link set n2-guests down
    wait_until 30 has_event 'n1 lost a Corosync link: link 1 to n2' || fail "it is not reported"
    expect_exit 5 on n1 quickmig doctor
    ip link set n2-guests up
    wait_until 30 has_event 'n1 no longer has a failed' || fail "its repair is not reported"
    guest_survived web
}

has_booted_twice() {
    [[ $(grep -ac ^BOOT shared/web.log) == 2 ]]
}

step_power_loss() {
    local began=$SECONDS
    ip address del 192.0.2.102/24 dev switch
    "$POWER" "$TMPDIR/n2" set power 0
    wait_until 60 has_booted_twice || fail "no failover: $(on n1 crm_mon --one-shot)"
    echo "shown: from a power loss of host and BMC to the guest's boot: $((SECONDS - began)) s"
    ip address add 192.0.2.102/24 dev switch
    "$POWER" "$TMPDIR/n2" set power 1
    wait_until 60 on n2 quickmig history web || fail "n2 does not return"
}

# It has no BMC, so its fencing test is the watchdog's.
step_new_node() {
    watchdog_host_add n3
    sed -i 's/# n3:/n3:/' inventory.yml
    boot_ids n3 >before
    plays setup
    boot_ids n3 | is_false grep -Ff before || fail "n3 was not fenced"
    plays setup
    changed_nothing
}

hosts_prepare "$@"
for name in hosts mistakes plain_cluster turn_on link_fails power_loss new_node; do
    step "$name"
    "step_$name"
done
echo "ok"
