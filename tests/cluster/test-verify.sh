#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: cluster/admin compares a rehearsal with a failover
# shares: a cluster of three nodes
# timeout: 500
#
# quickmig verify: a definition that libvirt rejects is not stored, and a
# rehearsal passes only on a node that can start the VM.  With --all: more that
# a node can lack, and a failover that agrees with the result.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/readiness.sh
. "$(dirname "$0")/readiness.sh"

rejects() { # SED-SCRIPT PATTERN
    local before out
    before=$(on n1 quickmig vault show vm1 --xml)
    out=$(sed "$1" "$QM_LAB_DIR/vm1.xml" | is_refused store vm1 2>&1) ||
        die "accepted: $1"
    [[ $out =~ $2 ]] || die "$1: $out"
    [[ $(on n1 quickmig vault show vm1 --xml) == "$before" ]] || die "stored: $1"
}

definitions_are_validated() {
    on n1 quickmig vault show vm1 --xml | grep -q "machine='pc-q35-[0-9.]*'" ||
        die "the machine type is not pinned"
    rejects "s/cache='none'/cache='non'/" "libvirt rejects.*non"
    rejects "s/bus='virtio'/bus='virtoi'/" "libvirt rejects.*virtoi"
    rejects "s/machine='[^']*'/machine='pc-q36'/" "libvirt rejects.*pc-q36"
    is_clean n1 || die "a validation has left something"
}

# They all use the same scratch domain.
concurrent_validations() {
    local i pid pids=()
    for i in {1..24}; do
        mkdir "$QM_LAB_DIR/shared/parallel$i"
        lab vm-xml "parallel$i" --disk-file "$SHARED/parallel$i.img" \
            >"$QM_LAB_DIR/parallel$i.xml"
    done
    for i in {1..24}; do
        on n1 quickmig vault create "$SHARED/parallel$i" \
            --xml "$QM_LAB_DIR/parallel$i.xml" >/dev/null &
        pids+=($!)
    done
    for pid in "${pids[@]}"; do wait "$pid" || die "a concurrent command failed"; done
    is_clean n1 || die "a validation has left something"
}

hosts_says() { # NODE
    on n1 quickmig hosts vm1 --json |
        jq -r ".hosts[] | select(.node == \"$1\") | \"\(.eligible) \(.reason)\""
}

# The secret is private: nothing but a rehearsal can try its value.
wrong_passphrase() {
    local json
    json=$(is_false on n1 quickmig verify --json) || die "verify has passed"
    jq -e '.ok == false and (.vms[0] | .owner == "n1" and
        .can_fail_over_to == ["n2"] and (.nodes | length == 2) and
        (.nodes[1] | .state == "failed" and (.reason | test("password"))))' \
        <<<"$json" >/dev/null || die "$json"
    [[ $(hosts_says n3) =~ ^false.*password ]] || die "n3: $(hosts_says n3)"
    luks_secret n3
    on n3 quickmig verify vm1 --node n3 | grep 'can fail over to n2, n3' ||
        die "n3 is not ready"
    [[ $(hosts_says n3) =~ ^true ]] || die "n3: $(hosts_says n3)"
}

missing_secret() {
    on n3 virsh -q secret-undefine "$LUKS_UUID"
    expect n3 "^failed .*[Ss]ecret.*$LUKS_UUID"
    luks_secret n3
}

# Only n3 sees the change.
mounted() { # SOURCE TARGET OPTION PATTERN
    on n3 mount --bind "$1" "$2"
    on n3 mount -o "remount,bind,$3" "$2"
    expect n3 "$4"
    on n3 umount "$2"
}

lun_flag() { # NAME VALUE
    on sw tgtadm --lld iscsi --mode logicalunit --op update --lun 1 \
        --tid "$(sed -n 's/^TID=//p' "$QM_LAB_DIR/luns/$1.conf")" \
        --params "readonly=$2"
}

storage_faults() {
    local image=$SHARED/vm1-data.qcow2 empty=$QM_LAB_DIR/empty
    mounted "$image" "$image" ro "^failed disk sdb: .*mounted read-only"
    mkdir -m 755 "$empty"
    mounted "$empty" "$QM_LAB_DIR/console" ro "^failed output file .*Read-only"
    mounted "$empty" "$SHARED" rw "^failed disk sdb: .*No such file"
    mkdir -m 700 "$empty/closed"
    mounted "$empty/closed" "$SHARED" rw "^failed disk sdb: .*may not enter"
    mknod -m 755 "$empty/device" c 1 3
    mounted "$empty/device" /usr/libexec/quickmig/quickmig-gate rw \
        "^failed .*quickmig-gate: it is not a regular file"
    mv "$QM_LAB_DIR/shared/vm1-data-base.qcow2" "$empty/base"
    expect n3 "^failed disk sdb: .*vm1-data-base.qcow2: No such file"
    mv "$empty/base" "$QM_LAB_DIR/shared/vm1-data-base.qcow2"
}

# While a LUN is reserved, tgt refuses MODE SENSE to the other nodes.
write_protected() {
    local url
    url=$(lab lun create protected 8M)
    lun_flag protected 1
    lab vm-xml vm2 --disk-url "$url" | store vm2 >/dev/null
    expect n3 "^failed disk vda: .*write-protected" vm2
    lun_flag protected 0
    on n1 "$QM_BUILD/tests/functional/lun-tool" "$url" 1 acquire >/dev/null
    expect n3 "^passed" vm2
    lun_flag protected 1
    expect n3 "^failed disk vda: .*write-protected" vm2
    lun_flag vm1-vault 1
    expect n3 "^failed vault .*write-protected"
    lun_flag vm1-vault 0
}

other_domain() {
    lab vm-xml vm1 | grep -v '<uuid>' | on n3 virsh -q define /dev/stdin
    expect n3 "^failed .*another domain with its name"
    on n3 virsh -q undefine vm1
}

device() { # XML PATTERN: in the stopped vm2
    with_devices vm2 "$1" | store vm2 >/dev/null || die "not stored: $1"
    expect n3 "$2" vm2
}

devices() {
    local nic="<interface type='bridge'><model type='virtio'/><source bridge"
    device "$nic='br9'/></interface>" "^failed .*br9"
    device "$nic='br0'/><filterref filter='absent'/></interface>" "^failed .*absent"
    device "$nic='br0'/><target dev='eth1'/></interface>" "^failed tap device eth1"
    device "<hostdev mode='subsystem' type='pci'><source><address bus='0xee'
        slot='1' function='0'/></source></hostdev>" "^failed PCI device 0000:ee:01.0"
    device "<serial type='dev'><source path='/dev/null'/></serial>" \
        "^passed character device /dev/null"
    device "<serial type='tcp'><source mode='connect' host='127.0.0.1'
        service='9'/></serial>" "^unverified .*type tcp cannot be rehearsed"
    device "<graphics type='vnc' port='5977'/>" "^passed"
    lab vm-xml other | sed "s|</devices>|<graphics type='vnc' port='5977'/>&|" |
        on n3 virsh -q create --paused /dev/stdin
    expect n3 "^failed display port 5977 .*in use" vm2
    on n3 virsh -q destroy other
    sed "s|<memory.*|<memory unit='TiB'>4</memory>|" "$QM_LAB_DIR/vm2.xml" |
        store vm2 >/dev/null
    expect n3 "^failed memory: the guest needs 4" vm2
    sed "s|<os>|<memoryBacking><hugepages/></memoryBacking>&|;
        s|<memory unit.*|<memory unit='GiB'>64</memory>|" "$QM_LAB_DIR/vm2.xml" |
        store vm2 >/dev/null
    expect n3 "^failed huge pages" vm2
}

# n1 creates the volume after the other nodes have started the pool.  n3's
# rehearsal and n2's start must each find it by themselves.
stale_pool() {
    local node
    mkdir -m 755 "$QM_LAB_DIR/shared/pool"
    for node in $NODES; do
        on "$node" virsh -q pool-create-as shared dir --target "$SHARED/pool"
    done
    on n1 virsh -q vol-create-as shared data 4M
    device "<disk type='volume' device='cdrom'><driver name='qemu' type='raw'/>
        <source pool='shared' volume='data'/><target dev='sda' bus='sata'/>
        </disk>" "^passed"
    is_refused on n2 virsh -q vol-path --pool shared data 2>/dev/null ||
        die "n2's pool is not stale"
    on n1 crm_resource --move -r vm2 -N n2
    vm_start vm2
    [[ $(vm_node vm2) == n2 ]] || die "vm2 runs on $(vm_node vm2)"
    [[ $(on n2 virsh domblklist vm2) == *data* ]] || die "the volume was ejected"
    on n1 quickmig poweroff vm2
    for node in $NODES; do on "$node" virsh -q pool-destroy shared; done
}

# n2's rehearsal has failed, and it is repaired, but nobody knows that.
last_attempt() {
    luks_secret n2 wrong
    expect n2 "^failed"
    on n1 crm_standby -N n3 -v on
    cluster_idle
    luks_secret n2
    [[ $(published n2) == failed ]] || die "n2: $(published n2)"
    lab kill n1
    vm_wait_node vm1 n2 120
    vm_other_boot vm1
    lab start n1
    on n2 crm_standby -N n3 -D
}

cluster_up 3
configure "<clone id='node-clone'>$(primitive node Node verify_interval=0 -- -- \
    start=20s stop=20s monitor=20s)</clone>"
CHAP=vm1:chap-secret-12 vm_create vm1 lun -- --ip 10.77.0.101
definitions_are_validated
with_all concurrent_validations
luks_secret n1
luks_secret n2
luks_secret n3 wrong
encrypted=$(luks_disk vm1-data)
with_devices vm1 "$encrypted" | store vm1
on n1 crm_resource --move -r vm1 -N n1
vm_start vm1
on n1 crm_resource --clear -r vm1
vm_remember vm1
wrong_passphrase
with_all missing_secret
with_all storage_faults
with_all other_domain
with_all vm_create vm2 file
with_all write_protected
with_all devices
with_all stale_pool
vm_same_boot vm1
for node in $NODES; do
    is_clean "$node" || die "a rehearsal has left something on $node"
done
with_all last_attempt
on n2 quickmig poweroff vm1
for node in $NODES; do on "$node" virsh -q secret-undefine "$LUKS_UUID"; done
say "ok"
