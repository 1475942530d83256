#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 1500
# all: it installs four hosts
#
# The set-up playbook with SBD, a quorum device and an existing Ceph.  The containers
# have a fake watchdog: a node that reads its poison pill reboots by a system call.
# shellcheck source=tests/functional/functions.sh
. "${QM_SRC:?the source directory}/tests/functional/functions.sh" || exit 1
# shellcheck source=tests/ansible/hosts.sh
. "$QM_SRC/tests/ansible/hosts.sh"

# The lab's Ceph, on this test's network.
# shellcheck disable=SC2317 # ceph.sh calls these functions
step_ceph() (
    # shellcheck source=tests/cluster/ceph.sh
    . <(sed 's/10\.78\.0\./192.0.2./' "$QM_SRC/tests/cluster/ceph.sh")
    on() { "${@:2}"; }
    die() { fail "$@"; }
    say() { step "$@"; }
    ceph_secret() { :; }
    umask 077
    QM_LAB_DIR=$TMPDIR ceph_up 1
    ceph auth get-or-create-key client.quickmig mon 'profile rbd' osd 'allow rwx pool=vms' \
        >ceph-key || fail "no Ceph user"
)

node_add() { # NAME
    host_add "$1" --bind="$DISK:/dev/sbd"
    fake_watchdog "$1"
}

step_hosts() {
    truncate -s 16M sbd.img
    DISK=$(losetup --find --show sbd.img) || skip "no loop device"
    cleanup_fn losetup --detach "$DISK"
    node_add n1
    node_add n2
    host_add n9
    cat >inventory.yml <<'YAML'
all:
  vars: {ansible_user: root}
quickmig_nodes:
  hosts:
    n1: {ansible_host: 192.0.2.1}
    n2: {ansible_host: 192.0.2.2}
    # n3: {ansible_host: 192.0.2.3, quickmig_bmc: 192.0.2.103}
  vars:
    quickmig_package_dir: "{{ inventory_dir }}/packages"
    quickmig_cockpit: false
    quickmig_bmc_password: "{{ lookup('file', inventory_dir ~ '/bmc-password') }}"
    quickmig_bmc_options: {lanplus: 1, cipher: 3}
    quickmig_sbd_device: /dev/sbd
    quickmig_watchdog: /dev/zero
    quickmig_ceph: ceph://quickmig@192.0.2.254/vms
    quickmig_ceph_key: "{{ lookup('file', inventory_dir ~ '/ceph-key') }}"
quickmig_quorum:
  hosts:
    n9: {ansible_host: 192.0.2.9}
YAML
}

step_disk_with_data() {
    mke2fs -q "$DISK"
    sha1sum "$DISK" >disk.sum
    stops "/dev/sbd contains data" setup
    sha1sum --check disk.sum || fail "the disk was overwritten"
    dd if=/dev/zero of="$DISK" bs=1M count=16 conv=fsync status=none
}

step_set_up() {
    boot_ids n1 n2 >before
    plays setup
    boot_ids n1 n2 | is_false grep -Ff before || fail "a node was not fenced"
    on n2 corosync-quorumtool | grep 'Total votes: *3' || fail "the quorum device has no vote"
    on n2 quickmig pool list | grep ceph:// || fail "no pool"
    [[ $(on n1 ip -brief link show up | wc -l) == 2 ]] || fail "the network was changed"
    plays setup
    changed_nothing
    is_secret "$(<ceph-key)" n1
}

has_votes() {
    on n1 corosync-quorumtool | grep "Total votes: *$1"
}

step_update() {
    on n9 systemctl stop corosync-qnetd
    wait_until 30 has_votes 2 || fail "the quorum device still votes"
    stops "cannot spare n1" update -e quickmig_always_reboot=true
    on n9 systemctl start corosync-qnetd
    wait_until 30 has_votes 3 || fail "the quorum device does not return"
    boot_ids n1 n2 >before
    on n1 touch /run/reboot-required
    plays update
    [[ $(boot_ids n1 n2 | grep -Ff before) == "$(boot_ids n2)" ]] ||
        fail "n1, and only n1, must be rebooted"
}

step_new_node() {
    node_add n3
    sed -i 's/# n3:/n3:/' inventory.yml
    plays setup
    on n3 systemctl is-active sbd || fail "n3 has no SBD"
    on n3 pcs stonith level | xargs | grep 'Level 1.*bmc-n3.*Level 2.*sbd' || fail "no levels"
    has_votes 4 || fail "a vote is missing"
    plays setup
    changed_nothing
}

requires ceph-osd losetup
hosts_prepare "$@"
for name in ceph hosts disk_with_data set_up update new_node; do
    step "$name"
    "step_$name"
done
echo "ok"
