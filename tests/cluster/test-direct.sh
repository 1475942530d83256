#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 800
#
# Direct migration: the memory goes from QEMU to QEMU, and the disks are fenced
# as after any migration.  Then the fallback to the vault, cancelling, the failure
# of either node, encryption, and the kinds of VM that need more than memory.
#
#   test-direct.sh [STEP...]    only these steps
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/direct.sh
. "$(dirname "$0")/direct.sh"

# As doc/guides/migration.md says.
_probe_is_settled() { # VM
    local history="//lrm_resource[lrm_rsc_op[@id='$1_last_0' and @operation='monitor']]"
    local rc=0 no_such_object=105
    on n3 cibadmin --query --xpath \
        "$history/lrm_rsc_op[@id='$1_last_failure_0' and @rc-code='0']" &>/dev/null || rc=$?
    [[ $rc == "$no_such_object" ]]
}

set_parameter() { # VM NAME [VALUE]
    local generation
    lab_wait_until 60 _probe_is_settled "$1" || die "quickmigd leaves the probe's entry"
    generation=$(vm_record "$1" generation)
    if [[ $# -gt 2 ]]; then
        ask_cluster crm_resource -r "$1" -p "$2" -v "$3"
    else
        ask_cluster crm_resource -r "$1" -d "$2"
    fi
    cluster_idle
    [[ $(vm_record "$1" generation) == "$generation" ]] || die "$2 has restarted $1"
}

choose_nodes() { # VM
    FROM=$(vm_node "$1") TO=n1
    [[ $FROM != n1 ]] || TO=n2
    vm_remember "$1"
}

last_commit() { # VM
    on n3 quickmig history --json "$1" |
        jq -r '[.entries[] | select(.from == "SAVING")][-1].cause'
}

expect_moved() { # VM direct|vault
    local cause want='state saved'
    [[ $2 == vault ]] || want="direct migration: memory sent to $TO"
    vm_wait_node "$1" "$TO"
    vm_same_boot "$1"
    cause=$(last_commit "$1")
    [[ $cause == "$want"* ]] || die "$1 was not moved by $2: $cause"
    is_false on "$FROM" pgrep -f "quickmig-gate.*$1"
}

move() { # VM direct|vault [OPTION...]
    choose_nodes "$1"
    on n3 quickmig move "$1" "$TO" "${@:3}" || die "$1 was not moved"
    expect_moved "$1" "$2"
}

# Nothing of the migration is left on the destination.
expect_stayed() { # VM
    cluster_idle
    [[ $(vm_node "$1") == "$FROM" ]] || die "$1 has left $FROM"
    lab_wait_until 30 is_false on "$TO" pgrep -f 'quickmigd --receive' ||
        die "the worker on $TO does not end"
    vm_same_boot "$1"
    [[ $(vm_record "$1" state) == RUNNING ]] || die "the record is not RUNNING"
}

refused() { # VM TEXT [OPTION...]
    local output
    choose_nodes "$1"
    output=$(is_refused on n3 quickmig move "$1" "$TO" "${@:3}" 2>&1) ||
        die "$1 was moved"
    grep -F "$2" <<<"$output" || die "not '$2': $output"
    expect_stayed "$1"
}

_copying() { # VM
    on n3 quickmig jobs --json | jq -e --arg vm "$1" '.jobs[] |
        select(.vm == $vm and .transport == "direct" and .source.bytes > 0)'
}

# Returns while the memory is being copied.
begin_slowly() { # VM
    choose_nodes "$1"
    on "$FROM" tc qdisc add dev br0 root tbf rate 20mbit burst 32k latency 50ms
    ask_cluster crm_resource --move -r "$1" -N "$TO" --force
    lab_wait_until 60 _copying "$1" || die "jobs does not show the migration"
}

full_speed() {
    on "$FROM" tc qdisc del dev br0 root
}

storage_bytes() {
    on sw sh -c 'cat /sys/class/net/n*-s/statistics/rx_bytes' |
        awk '{ sum += $1 } END { print sum }'
}

step_move() {
    local before
    say "crm resource move, and back by quickmig move"
    choose_nodes vm1
    before=$(storage_bytes)
    vm_move vm1 "$TO"
    (($(storage_bytes) - before < 16000000)) || die "the memory went to the storage"
    expect_moved vm1 direct
    old_nexus_refused "$FROM" vm1
    move vm1 direct
    is_false grep 'was migrated with libvirt' "$QM_LAB_DIR"/nodes/*/log/quickmig/quickmig.log
}

step_fallback() {
    say "without a connection mode=auto uses the vault, and mode=direct refuses"
    set_parameter vm1 migration_uri 'qemu+tcp://%n/system'
    move vm1 vault
    refused vm1 'cannot connect to qemu+tcp://' --mode direct
    set_parameter vm1 migration_uri "$MIGRATION_URI"
}

step_no_network() {
    say "libvirt's own failure also falls back"
    set_parameter vm1 migration_address '%n-nowhere'
    move vm1 vault
    set_parameter vm1 migration_address
}

# A route swallows the destination's answers.
step_firewall() {
    local node began rule=(ipproto tcp sport 49152-49215 blackhole)
    say "ports that drop packets cost seconds, and doctor names the firewall"
    for node in $NODES; do
        on "$node" sh -c 'echo 32768 49151 >/proc/sys/net/ipv4/ip_local_port_range'
        on "$node" ip rule add "${rule[@]}"
    done
    set_parameter vm1 migration_tls false
    began=$SECONDS
    move vm1 vault
    ((SECONDS - began < 100)) || die "the move took $((SECONDS - began)) s"
    refused vm1 'ports 49152 to 49215: no answer' --mode direct
    grep 'nft list ruleset' <(on n1 quickmig doctor) || die "doctor has another fix"
    for node in $NODES; do on "$node" ip rule del "${rule[@]}"; done
    move vm1 direct
    set_parameter vm1 migration_tls
}

metadata() { # VM KIB
    printf 'metadata %s --live urn:notes --key notes --set <text>%0*d</text>\n' \
        "$1" $(($2 * 1024)) 0 >"$QM_LAB_DIR/virsh.in"
    on "$(vm_node "$1")" sh -c "virsh -q <$QM_LAB_DIR/virsh.in >/dev/null"
    (($(on "$(vm_node "$1")" virsh dumpxml "$1" | wc -c) > $2 * 1024)) || die "no metadata"
}

step_large_xml() {
    local kib text
    for kib in 600 1200; do
        say "$kib KiB of metadata are refused before the guest is touched"
        metadata vm1 "$kib"
        text="XML has ${kib%00}[0-9][0-9] KiB, and the limit is 512 KiB"
        refused vm1 'the limit is 512 KiB'
        grep "$text" <(is_refused on n3 quickmig stop vm1 2>&1) || die "stop names no size"
        expect_stayed vm1
    done
    metadata vm1 400
    move vm1 vault --mode quick
    metadata vm1 600
    say "a stop that cannot be refused shuts the guest down"
    ask_cluster crm_resource --restart -r vm1
    vm_other_boot vm1
    grep -h 'limit is 512 KiB' <(on n3 quickmig history vm1) || die "history names no cause"
}

step_cancel() {
    say "a migration has one connection, and can be cancelled"
    begin_slowly vm1
    is_false sends_in_parallel || die "QEMU may crash when this migration fails"
    on n3 quickmig cancel vm1
    expect_stayed vm1
    full_speed
}

sends_in_parallel() {
    on "$FROM" sh -c 'cat /proc/[0-9]*/task/*/comm 2>/dev/null || :' |
        grep -E '^(multifdsend|mig/src/send)'
}

step_parallel() {
    say "parallel connections are used on request"
    set_parameter vm1 migration_channels 2
    begin_slowly vm1
    sends_in_parallel || die "migration_channels is ignored"
    full_speed
    vm_wait_node vm1 "$TO"
    ask_cluster crm_resource --clear -r vm1
    expect_moved vm1 direct
    set_parameter vm1 migration_channels
}

step_destination_fails() {
    say "the destination fails during the copy"
    begin_slowly vm1
    # The fallback to the vault must not end before Corosync misses the node.
    lab limit "$FROM" 20mbit storage
    lab kill "$TO"
    full_speed
    lab_wait_until 90 grep "event=done .*node=$TO " "$QM_LAB_DIR/fence.log" ||
        die "$TO was not fenced"
    lab limit "$FROM" none storage
    cluster_idle
    vm_same_boot vm1
    lab start "$TO"
    on "$TO" quickmigd
    direct_up
    expect_stayed vm1
}

step_source_fails() {
    say "the source fails during the copy"
    begin_slowly vm1
    lab kill "$FROM"
    vm_wait_node vm1 "$TO"
    vm_other_boot vm1
    lab start "$FROM"
    on "$FROM" quickmigd
    direct_up
    ask_cluster crm_resource --clear -r vm1
    ask_cluster crm_resource --cleanup
    cluster_idle
}

step_qemu_fails() {
    say "the source's QEMU dies during the copy"
    begin_slowly vm1
    on "$FROM" pkill -KILL -F /run/libvirt/qemu/vm1.pid
    full_speed
    vm_other_boot vm1
    grep -F "QEMU has exited on the source" "$(log_of "$FROM")" ||
        die "the log does not name the cause"
    ask_cluster crm_resource --clear -r vm1
    ask_cluster crm_resource --cleanup
    cluster_idle
}

step_libvirt_fails() {
    say "the destination's libvirt is restarted during the copy"
    begin_slowly vm1
    lab libvirtd "$TO" restart
    full_speed
    expect_moved vm1 vault
    ask_cluster crm_resource --clear -r vm1
}

step_paused() {
    say "a paused guest stays paused"
    choose_nodes vm1
    on "$FROM" virsh suspend vm1
    on n3 quickmig move vm1 "$TO" --mode direct
    [[ $(on "$TO" virsh domstate vm1) == paused* ]] || die "it was resumed"
    on "$TO" virsh resume vm1
    expect_moved vm1 direct
}

_has_snapshot() { # NODE
    on "$1" virsh snapshot-list cow --name | grep -x first
}

_has_checkpoint() { # NODE
    on "$1" virsh checkpoint-list cow --name | grep -x second
}

step_qcow2() {
    say "snapshots and checkpoints survive a migration, and one that is cancelled"
    qemu-img create -q -f qcow2 "$QM_LAB_DIR/shared/cow.qcow2" 64M
    lab vm-xml cow --disk-file "$SHARED/cow.qcow2" --live-safe |
        sed "s/type='raw' cache/type='qcow2' cache/" >"$QM_LAB_DIR/cow.xml"
    vm_vault_create cow file
    configure "$(primitive cow VirtualMachine vault="${VM_VAULT[cow]}" mode=direct \
        "migration_uri=$MIGRATION_URI" -- allow-migrate=true target-role=Stopped -- \
        start=180s stop=300s monitor=30s migrate_to=300s migrate_from=180s)"
    vm_start cow
    choose_nodes cow
    on "$FROM" virsh snapshot-create-as cow first
    begin_slowly cow
    on n3 quickmig cancel cow
    full_speed
    lab_wait_until 30 _has_snapshot "$FROM" || die "the snapshot is lost"
    on n3 quickmig move cow "$TO"
    lab_wait_until 30 _has_snapshot "$TO" || die "the snapshot has not moved"
    on "$TO" virsh snapshot-delete cow first
    on "$TO" virsh checkpoint-create-as cow second
    on n3 quickmig move cow "$FROM"
    lab_wait_until 30 _has_checkpoint "$FROM" || die "the checkpoint has not moved"
    guest_wait_full_check cow 90 || die "its memory is damaged"
    [[ $(guest_boot_id cow) == "${VM_BOOT[cow]}" ]] || die "it was rebooted"
    retire cow
    qemu-img check "$QM_LAB_DIR/shared/cow.qcow2"
}

# As cluster/firmware reads them.
tpm_seeds() { # NODE
    # shellcheck disable=SC2016 # for the node's shell
    on "$1" sh -c 'dd bs=1 skip=548 count=64 status=none \
        if="$(echo /var/lib/libvirt/swtpm/*/tpm2/tpm2-00.permall)"' | sha256sum
}

# The guest finds no disk when it has a TPM.  QEMU reads the variables when it starts.
step_firmware() {
    local nvram=/var/lib/libvirt/qemu/nvram/uefi.fd seeds node
    say "UEFI variables and TPM state migrate, and are there for the next failover"
    vm_create uefi lun mode=direct stop_action=poweroff "migration_uri=$MIGRATION_URI" \
        -- --live-safe --tpm --nvram $nvram
    vm_start uefi
    choose_nodes uefi
    on "$FROM" sh -c "printf BootOrder=7 | dd of=$nvram bs=1 seek=4096 conv=notrunc"
    on n3 quickmig poweroff uefi
    vm_start uefi
    choose_nodes uefi
    seeds=$(tpm_seeds "$FROM")
    on n3 quickmig move uefi "$TO"
    guest_wait_ticks uefi 3 60 || die "it is silent"
    [[ $(guest_boot_id uefi) == "${VM_BOOT[uefi]}" ]] || die "it was rebooted"
    on n3 quickmig poweroff uefi
    ask_cluster crm_resource --move -r uefi -N n3 --force
    vm_start uefi
    for node in "$TO" n3; do
        on "$node" grep -qa BootOrder=7 $nvram || die "$node lacks the variable"
        [[ $(tpm_seeds "$node") == "$seeds" ]] || die "$node has another TPM"
    done
    retire uefi
}

retire() { # VM
    on n3 quickmig poweroff "$1"
}

step_small_vault() {
    say "a vault of a few MiB is enough"
    lab vm-xml vm2 --disk-url "$(vm_lun vm2-disk 64M)" --live-safe >"$QM_LAB_DIR/vm2.xml"
    on n1 virsh define "$QM_LAB_DIR/vm2.xml"
    on n1 quickmig protect vm2 --vault "$(vm_lun vm2-vault 8M)" \
        --migration-uri "$MIGRATION_URI" --stop-action shutdown
    on n1 quickmig start vm2
    guest_wait_ticks vm2 5 60 || die "vm2 does not tick"
    move vm2 direct
    doctor_omits 'its vault has space'
    on n1 quickmig plan vm2 "$FROM" | grep 'mode: *direct'
    is_refused on "$TO" quickmig unprotect vm2 || die "its memory fits nowhere"
    vm_same_boot vm2
    retire vm2
}

step_virtualdomain() {
    say "protect takes the transport over from VirtualDomain"
    truncate -s 64M "$QM_LAB_DIR/shared/old.img"
    lab vm-xml old --disk-file "$SHARED/old.img" --live-safe >"$QM_LAB_DIR/shared/old.xml"
    on n1 crm configure primitive old ocf:heartbeat:VirtualDomain params \
        "config=$SHARED/old.xml" hypervisor=qemu:///system "remoteuri=$MIGRATION_URI" \
        meta allow-migrate=true
    guest_wait_ticks old 5 90 || die "old does not tick"
    cluster_idle
    on "$(vm_node old)" quickmig protect old --force --vault "$(vm_lun old-vault 256M)"
    choose_nodes old
    on n3 quickmig move old "$TO"
    [[ $(last_commit old) == direct* ]] || die "it was moved through the vault"
    [[ $(guest_boot_id old) == "${VM_BOOT[old]}" ]] || die "it was rebooted"
    set_parameter old migration_channels 3
    retire old
}

step_files() {
    say "a file, a directory vault, and a guest that QEMU cannot copy live"
    vm_create vm3 file mode=direct "migration_uri=$MIGRATION_URI"
    vm_start vm3
    move vm3 direct
    move vm3 direct
    retire vm3
}

step_vhost() {
    say "vhost-user"
    QM_DISK_PROTOCOL=vhost-user vm_create vm4 lun mode=direct \
        "migration_uri=$MIGRATION_URI" -- --live-safe --dirty 5
    vm_start vm4
    move vm4 direct
    on "$TO" virsh dumpxml vm4 | grep "type='vhostuser'"
    retire vm4
}

_define_secret() { # NODE UUID
    echo "<secret private='no'><uuid>$2</uuid></secret>" >"$QM_LAB_DIR/secret.xml"
    on "$1" virsh secret-define "$QM_LAB_DIR/secret.xml"
    on "$1" virsh secret-set-value "$2" --plain --file "$QM_LAB_DIR/secret"
}

# The guest's kernel has its version string in memory.
migrate_overheard() { # VM
    local pid
    choose_nodes "$1"
    on "$TO" python3 "$QM_SRC/tests/cluster/overhear.py" "${OVERHEAR_ON:-br0}" \
        'Linux version ' "$QM_LAB_DIR/listening" >"$QM_LAB_DIR/overheard" &
    pid=$!
    lab_wait_until 20 test -e "$QM_LAB_DIR/listening" || die "nobody listens"
    move "$1" direct
    rm "$QM_LAB_DIR/listening"
    wait "$pid"
    read -r OVERHEARD_BYTES OVERHEARD_HITS <"$QM_LAB_DIR/overheard"
    ((OVERHEARD_BYTES > 10000000)) || die "only $OVERHEARD_BYTES bytes were seen"
}

expect_secret() { # VM
    migrate_overheard "$1"
    ((OVERHEARD_HITS == 0)) || die "its memory was readable on the network"
}

_no_tunnel() { # NODE
    is_false on "$1" pgrep -f 'ssh .*tunnelmigrate' &&
        [[ -z $(on "$1" find /run/libvirt -name 'quickmig-*') ]] &&
        [[ $(on "$1" virsh pool-list --all --name) != *quickmig* ]]
}

step_secret() {
    local node
    say "the memory is readable on the network only with migration_tls=false"
    expect_secret vm1
    for node in $NODES; do
        lab_wait_until 20 _no_tunnel "$node" || die "a tunnel is left on $node"
    done
    set_parameter vm1 migration_tls false
    migrate_overheard vm1
    ((OVERHEARD_HITS > 0)) || die "this test cannot see plain memory"
    set_parameter vm1 migration_tls
}

step_address() {
    local node
    say "the tunnel uses migration_address"
    for node in $NODES; do
        # shellcheck disable=SC2016 # for the node's shell
        on "$node" sh -c 'for n in 1 2 3; do echo 10.78.0.$n n$n-m; done >>/etc/hosts'
    done
    set_parameter vm1 migration_address '%n-m'
    OVERHEAR_ON=eth1 expect_secret vm1
    doctor_omits 'direct migration'
    set_parameter vm1 migration_address
}

step_no_tunnel() {
    local keys=$QM_LAB_DIR/key.pub
    say "without a tunnel mode=auto uses the vault, and mode=direct refuses"
    sed -i 's/^/restrict /' "$keys"
    refused vm1 'sshd must allow root to forward sockets' --mode direct
    move vm1 vault
    grep 'does not forward sockets' <(on n1 quickmig doctor) || die "doctor is silent"
    sed -i 's/^restrict //' "$keys"
}

step_encrypted() {
    local node uuid=5ec2e700-0000-4000-8000-000000000001
    say "QEMU's TLS needs certificates, and is the default for qemu+tls"
    set_parameter vm1 migration_tls true
    refused vm1 /etc/pki/qemu --mode direct
    move vm1 vault
    set_parameter vm1 migration_tls
    tls_up
    set_parameter vm1 migration_uri 'qemu+tls://%n/system'
    expect_secret vm1
    say "a VM with image_secret never travels unencrypted"
    head -c 32 /dev/urandom | base64 -w 0 >"$QM_LAB_DIR/secret"
    for node in $NODES; do _define_secret "$node" $uuid; done
    set_parameter vm1 image_secret $uuid
    set_parameter vm1 migration_uri 'qemu+tcp://%n/system'
    refused vm1 'must use TLS or SSH' --mode direct
    set_parameter vm1 migration_uri "$MIGRATION_URI"
    set_parameter vm1 migration_tls false
    expect_secret vm1
    set_parameter vm1 migration_tls
    set_parameter vm1 image_secret
}

doctor_omits() { # TEXT
    local report code=0
    report=$(on n1 quickmig doctor) || code=$?
    [[ $code == [056] && -n $report ]] || die "doctor exits with $code: $report"
    is_false grep -F "$1" <<<"$report" || die "doctor reports: $1"
}

step_doctor() {
    say "doctor tests the connections"
    doctor_omits 'direct migration'
    set_parameter vm1 migration_uri 'qemu+tcp://%n/system'
    grep 'direct migration to n2' <(on n1 quickmig doctor) || die "doctor is silent"
    set_parameter vm1 migration_uri "$MIGRATION_URI"
}

STEPS=("$@")
[[ $# -gt 0 ]] || STEPS=(move secret cancel)
more=(fallback no_network firewall large_xml address no_tunnel parallel paused doctor
    small_vault virtualdomain files qcow2 firmware vhost libvirt_fails destination_fails
    source_fails qemu_fails encrypted)
[[ $# -gt 0 ]] || ! wants_all "${more[@]}" || STEPS+=("${more[@]}")

cluster_up 3
direct_up
for node in $NODES; do on "$node" quickmigd; done
vm_create vm1 lun "migration_uri=$MIGRATION_URI" -- --ip 10.77.0.101 --live-safe \
    --fill 32 --dirty 2
vm_start vm1
for step in "${STEPS[@]}"; do "step_$step"; done
say "ok"
