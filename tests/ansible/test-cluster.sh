#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 2400
# all: it installs three hosts
#
# The example inventory turns plain Debian hosts into a cluster with IPMI fencing.
# The cluster then grows and is updated while a guest runs.
# shellcheck source=tests/functional/functions.sh
. "${QM_SRC:?the source directory}/tests/functional/functions.sh" || exit 1
# shellcheck source=tests/ansible/hosts.sh
. "$QM_SRC/tests/ansible/hosts.sh"

step_mistakes() {
    host_add n1
    host_add n2
    sed -i 's/ n3:/ # n3:/; s/# quickmig_transport:/quickmig_transport:/' inventory.yml
    stops "has no bridge br0" setup
    on n2 sed -i.orig 's/Debian/Ubuntu/; s/debian/ubuntu/' /etc/os-release
    stops "needs Debian 12 or later" setup
    on n2 mv /etc/os-release{.orig,}
    stops "eth0 is in use" setup -e quickmig_bridge_port=eth0
    sed -i 's/# quickmig_bridge_port: eno2/quickmig_bridge_port: eth1/' inventory.yml
    stops "does not support --limit" setup --limit n2
    stops "Several nodes have the BMC" setup -e quickmig_bmc=192.0.2.101
    stops "Set quickmig_bmc" setup -e quickmig_bmc=
    LOG=all.log changed_nothing
}

step_first_run() {
    boot_ids n1 n2 >before
    plays setup
    boot_ids n1 n2 | is_false grep -Ff before || fail "a node was not fenced"
    on n2 quickmig doctor --all || fail "doctor is not clean"
    on n2 corosync-quorumtool | grep 2Node || fail "no two-node quorum"
}

step_second_run() {
    boot_ids n1 n2 >before
    plays setup
    changed_nothing
    boot_ids n1 n2 | cmp before || fail "a node was reset"
}

step_first_vm() {
    guest_create n1 web
    stops "runs unprotected VMs: web" update -e quickmig_always_reboot=true
    on n1 quickmig protect web || fail "protect"
    on n1 quickmig move web n2 --mode direct || fail "no direct migration"
    on n2 ip -brief link show master br0 | grep ^vnet || fail "web is not on the bridge"
    on n1 quickmig backup web /srv/quickmig/backup || fail "no backup"
    on n1 virt-install --name windows --osinfo win11 --memory 128 --disk none --import \
        --graphics vnc --noautoconsole --transient || fail "cannot create a VM for Windows 11"
    on n1 pgrep -x swtpm || fail "it has no TPM"
    on n1 virsh destroy windows
    guest_survived web
}

step_console_link() {
    local node
    for node in n1 n2; do
        on $node useradd --create-home --groups sudo admin
        echo "admin:$BMC_PASSWORD" | on $node chpasswd || fail "no user on $node"
    done
    node "$QM_SRC/tests/ansible/console.mjs" "$QM_BUILD/cockpit" <bmc-password ||
        fail "the link does not lead to the console"
}

step_foreign_cluster() {
    stops "n1 belongs to another cluster" setup -e quickmig_cluster_name=other
    host_add n3
    sed -i 's/# n3:/n3:/' inventory.yml
    on n3 sh -c 'apt-get update && DEBIAN_FRONTEND=noninteractive apt-get install -y \
        corosync pacemaker pacemaker-cli-utils qemu-system-x86' >apt.log 2>&1 ||
        fail "$(tail apt.log)"
    # Even with the same name.
    on n3 sed -i.orig 's/cluster_name: .*/cluster_name: vms/' /etc/corosync/corosync.conf
    stops "n3 belongs to another cluster" setup
    changed_nothing
    # Debian's default cluster, once it is in use.
    on n3 mv /etc/corosync/corosync.conf{.orig,}
    wait_until 30 on n3 cibadmin --create --scope resources \
        --xml-text '<primitive id="theirs" class="ocf" provider="heartbeat" type="Dummy"/>' ||
        fail "no default cluster"
    stops "n3 belongs to another cluster" setup
    changed_nothing
    on n3 cibadmin --delete --xml-text '<primitive id="theirs"/>' || fail "cibadmin"
}

step_new_node() {
    on n3 systemd-run --unit local-vm qemu-system-x86_64 -name local -S -nodefaults \
        -display none || fail "no VM on n3"
    boot_ids n1 n2 n3 >before
    plays setup
    grep 'Fencing of n3 is NOT TESTED, because it runs local' "$LOG" || fail "no warning"
    boot_ids n1 n2 n3 | cmp before || fail "a node with VMs was reset"
    on n3 systemctl stop local-vm || fail "the VM on n3 has ended"
    plays setup
    [[ $(boot_ids n1 n2 n3 | grep -vFf before) == "$(boot_ids n3)" ]] ||
        fail "n3, and only n3, must be fenced"
    on n3 quickmig doctor --all || fail "doctor is not clean"
    guest_survived web
}

# Publishes a newer version of a package.
repack() { # FILE DIR
    rm -rf unpacked
    dpkg-deb --raw-extract "$1" unpacked || fail "cannot unpack $1"
    sed -i 's/^Version: .*/&+new/' unpacked/DEBIAN/control
    dpkg-deb -Zgzip -z1 --build unpacked "$2" || fail "cannot repack $1"
}

step_update_stops() {
    local node
    rm packages/quickmig_*.deb
    repack "$PACKAGES"/quickmig_*.deb packages
    repack "$HOST_CACHE"/archive/corosync_*.deb archive
    (cd archive && dpkg-scanpackages . >Packages)
    for node in n1 n2 n3; do
        echo 'deb [trusted=yes] file:/srv/updates ./' | on $node tee -a /etc/apt/sources.list
    done
    boot_ids n1 n2 n3 >before
    on n3 quickmig drain --yes n3 || fail "drain"
    stops "n3: it is in standby" update
    on n3 quickmig undrain --yes n3 || fail "undrain"

    echo 'DPkg::Pre-Invoke { "false"; };' | on n2 tee /etc/apt/apt.conf.d/broken
    stops "DPkg::Pre-Invoke" update
    [[ $(boot_ids n1 n2 n3 | grep -vFf before) == "$(boot_ids n1)" ]] ||
        fail "n1, and only n1, must be rebooted"
    on n2 rm /etc/apt/apt.conf.d/broken
    guest_survived web
}

step_update_verifies() {
    boot_ids n1 n3 >before
    on n2 mv /etc/network/interfaces.d/quickmig-br0 /root/
    stops "n2 failed the check above" update
    on n1 crm_standby --node n2 --query | grep value=on || fail "n2 is not in standby"
    boot_ids n1 n3 | cmp before || fail "the update went on"
    on n2 mv /root/quickmig-br0 /etc/network/interfaces.d/
}

step_update_resumes() {
    local node
    boot_ids n1 n2 n3 >before
    plays update
    [[ $(boot_ids n1 n2 n3 | grep -Ff before) == "$(boot_ids n1)" ]] ||
        fail "n2 and n3, and not n1, must be rebooted"
    for node in n1 n2 n3; do
        [[ $(on $node dpkg-query -W corosync quickmig | grep -c +new) == 2 ]] ||
            fail "$node is not upgraded"
    done
    on n2 virsh domstate web | grep -x running || fail "web has not returned"
    guest_survived web
    plays update
    changed_nothing
    on n1 quickmig doctor --all || fail "doctor is not clean"
}

step_later_mistakes() {
    sed -i 's/ n3:/ # n3:/' inventory.yml
    stops "missing from the inventory, or were reinstalled: n3" setup
    sed -i 's/# n3:/n3:/' inventory.yml
    stops "Check the BMC's address, user and password" setup -e quickmig_bmc_password=typo
    changed_nothing
}

step_fencing_fails() {
    on n3 rm /var/lib/quickmig-ansible/tested-fencing
    on n1 pcs stonith disable bmc-n3 || fail "cannot disable the fence device"
    stops "The fencing test of n3 failed" setup
    on n1 crm_mon --one-shot | grep 'Online: . n1 n2 n3' || fail "n3 is left in standby"
    guest_survived web
    on n1 pcs stonith enable bmc-n3 || fail "cannot enable the fence device"
}

has_mail() { # TEXT
    on n1 sh -c 'cat /var/mail/*' | tr '\n' ' ' | grep -F "$1"
}

# n1 sends the mail to its own Exim.
step_power_loss() {
    local node began
    for node in n1 n2 n3; do
        on $node env DEBIAN_FRONTEND=noninteractive apt-get install -y exim4-daemon-light \
            >apt.log 2>&1 || fail "$(tail apt.log)"
    done
    "$QM_SRC/tests/lab/webhook" 192.0.2.254 8099 hook.log &
    cleanup_fn kill $!
    echo '    quickmig_notify: ["mailto:root", "http://192.0.2.254:8099/t0ken"]' >>inventory.yml
    echo '    quickmig_backup: /srv/quickmig --keep-daily 7' >>inventory.yml
    plays setup
    on n3 quickmig schedule show | grep keep-daily=7 || fail "there is no backup schedule"
    "$POWER" "$TMPDIR/n2" set power 0
    began=$SECONDS
    wait_until 60 grep -s 'n2 failed at .* was fenced' hook.log || fail "the webhook is not called"
    echo "shown: from a power loss to the webhook: $((SECONDS - began)) s"
    wait_until 60 has_mail 'web was booted on' || fail "no mail: $(on n1 quickmig events)"
    on n3 journalctl -t quickmig-reporter | grep 'node-failed: n2' || fail "not in the journal"
    wait_until 60 on n2 quickmig history web || fail "n2 does not return"
}

step_secrets() {
    is_secret t0ken n1
    is_secret "${BMC_PASSWORD#*\$}" n1
    is_secret "$(on n2 base64 /var/lib/quickmig-ansible/token)" n1
    is_secret "PRIVATE KEY" n1
}

requires node npm chromium
[[ ${QM_ISOLATED:-} == "$0" ]] || "$QM_SRC/src/cockpit/build-page" "$QM_BUILD/cockpit" --tools ||
    fail "cannot install the browser's driver"
hosts_prepare "$@"
for name in mistakes first_run second_run first_vm console_link foreign_cluster new_node \
    update_stops update_verifies update_resumes later_mistakes fencing_fails power_loss secrets; do
    step "$name"
    "step_$name"
done
echo "ok"
