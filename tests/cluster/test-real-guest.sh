#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: it builds and boots a Debian guest; the lab's guest checks memory and disks, too
# timeout: 1500
#
# A Debian guest with systemd, ext4, qemu-guest-agent and PostgreSQL, as virt-install
# defines it, goes through daily administration and a node failure while a client
# outside commits rows.  No acknowledged commit is lost, the guest reboots only when
# it must, and pg_amcheck and e2fsck find no damage.  No option is given, yet it sees no I/O
# error, and a secret from its memory is found neither on the storage nor on a cable.
#
# usage: test-real-guest.sh [qcow2|lun|ceph]...
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
export LC_ALL=C
DATABASE='host=10.77.0.101 user=postgres dbname=postgres'

sql() {
    on sw timeout "$(patient 120)" psql -XqAt -d "$DATABASE" -c "$1"
}

# It ends with the lab.  Without the timeout, TCP's backoff would delay it for
# minutes after an outage.
start_client() {
    ACKNOWLEDGED=$QM_LAB_DIR/acknowledged ROLLED_BACK=$QM_LAB_DIR/rolled-back
    touch "$ACKNOWLEDGED" "$ROLLED_BACK"
    on sw setsid --fork "$QM_SRC/tests/cluster/ledger-client.py" \
        "$DATABASE tcp_user_timeout=10000 keepalives_idle=5 keepalives_interval=2" \
        >>"$ACKNOWLEDGED" 2>"$QM_LAB_DIR/console/client.log"
}

commits() {
    wc -l <"$ACKNOWLEDGED"
}

commits_reach() {
    [[ $(commits) -ge $1 ]]
}

wait_for_commits() {
    LAB_POLL=0.5 lab_wait_until 150 commits_reach $(($(commits) + 20)) ||
        die "the database accepts no commits"
}

check_ledger() {
    local expected=$QM_LAB_DIR/expected stored=$QM_LAB_DIR/stored count
    head -n "$(commits)" "$ACKNOWLEDGED" | sort | comm -23 - "$ROLLED_BACK" >"$expected"
    sql 'TABLE ledger' | sort >"$stored"
    count=$(comm -23 "$expected" "$stored" | wc -l)
    [[ $count -eq 0 ]] || die "$count acknowledged commits are lost"
    count=$(comm -12 "$ROLLED_BACK" "$stored" | wc -l)
    # One commit may have been on the disk, but not yet acknowledged, at the backup.
    [[ $count -le 1 ]] || die "$count rows are newer than the restored backup"
}

# Through the agent's channel, so that the test itself puts it on no cable or disk.  The
# random bytes keep compression from hiding it.
plant_secret() { # NODE
    local copies
    LAB_POLL=1 lab_wait_until 60 on "$1" virsh domtime db || die "no guest agent"
    # shellcheck disable=SC2016 # for the guest's shell
    copies=$(guest_run "$1" 's=$(cat); for i in $(seq 8); do head -c 256K /dev/urandom; echo $s
        done >/dev/shm/secret; grep -ac $s /dev/shm/secret' "$SECRET")
    [[ $copies == 8 ]] || die "the guest has no secret"
}

# Every migration has n1 at one end.
start_listeners() {
    local cable
    LISTENERS=()
    for cable in eth0 eth1; do
        on n1 python3 "$QM_SRC/tests/cluster/overhear.py" $cable "$SECRET" \
            "$QM_LAB_DIR/listening-$cable" >"$QM_LAB_DIR/overheard-$cable" &
        LISTENERS+=($!)
        lab_wait_until 20 test -e "$QM_LAB_DIR/listening-$cable" || die "nobody listens"
    done
}

step_check_cables() {
    local cable bytes hits
    rm "$QM_LAB_DIR"/listening-*
    wait "${LISTENERS[@]}"
    for cable in eth0 eth1; do
        read -r bytes hits <"$QM_LAB_DIR/overheard-$cable"
        say "$cable: $bytes bytes"
        [[ $cable == eth1 || $bytes -gt 0 ]] || die "nothing was heard on $cable"
        [[ $hits == 0 ]] || die "the secret has crossed $cable $hits times"
    done
}

check_storage() {
    is_false grep -rlF "$SECRET" "$QM_LAB_DIR"/{shared,luns} || die "the storage has the secret"
}

clock_is_set() { # NODE
    local before
    before=$(date +%s)
    on "$1" test ! -e "/run/quickmig/vm/$(on "$1" virsh -q domuuid db)/clock" &&
        [[ $(sql 'SELECT extract(epoch FROM now())::bigint') -ge $((before - 1)) ]]
}

# Its kernel logs each failed request.
check_no_io_error() {
    local log
    log=$(guest_run "$1" 'dmesg | grep -c "Linux version"; dmesg | grep -ci "I/O error"')
    [[ $log == $'1\n0' ]] || die "the guest saw I/O errors, or has no log: $log"
}

guest_run() { # NODE SCRIPT [INPUT]; prints its output
    local command pid
    command=$(jq -nc --arg script "$2" --arg input "${3:-.}" '{execute: "guest-exec", arguments:
        {path: "sh", arg: ["-c", $script], "input-data": $input | @base64, "capture-output": true}}')
    pid=$(on "$1" virsh -q qemu-agent-command db "$command" | jq .return.pid)
    lab_wait_until 30 has_exited "$1" "$pid" || die "the guest does not run: $2"
    jq -r '.return["out-data"]' "$QM_LAB_DIR/exec.json" | base64 -d
}

has_exited() { # NODE PID
    on "$1" virsh -q qemu-agent-command db \
        '{"execute":"guest-exec-status","arguments":{"pid":'"$2"'}}' >"$QM_LAB_DIR/exec.json" &&
        jq -e .return.exited "$QM_LAB_DIR/exec.json"
}

expect_guest() { # resumed|booted NODE
    local previous=${BOOT_ID:-} seen=booted
    wait_for_commits
    BOOT_ID=$(sql "SELECT pg_read_file('/proc/sys/kernel/random/boot_id')")
    [[ $BOOT_ID != "$previous" ]] || seen=resumed
    [[ $seen == "$1" ]] || die "the guest $seen, but should have $1"
    [[ $(on "$2" virsh -q domstate db) == running ]] || die "db does not run on $2"
    [[ $(vm_copies db) == 1 ]] || die "db does not have exactly one copy"
    check_ledger
    [[ $seen == resumed ]] || plant_secret "$2"
    check_no_io_error "$2"
    [[ $seen == booted ]] || LAB_POLL=1 lab_wait_until 30 clock_is_set "$2" ||
        die "the guest's clock stays behind, or is set again and again"
    check_storage
    say "db $seen on $2; $(commits) commits, none lost"
}

back_up() { # FILE
    cp --sparse=always "$DISK_FILE" "$1"
}

restore() { # FILE
    cp --sparse=always "$1" "$DISK_FILE"
}

# These set DISK (virt-install's option), DISK_FILE and PROTECT_OPTIONS, and may set
# STORAGE_STEPS.
storage_qcow2() {
    share_up
    DISK=$SHARED/db.qcow2 DISK_FILE=$QM_LAB_DIR/shared/db.qcow2 PROTECT_OPTIONS=()
    STORAGE_STEPS=(share_cut_off share_full)
    lab slow-qemu n2 3
    on n1 quickmig pool add vms "$SHARED/vaults"
    qemu-img convert -f raw -O qcow2 "$IMAGE" "$DISK_FILE"
}

storage_lun() {
    local url
    PROTECT_OPTIONS=(--vault "$(lab lun create db-vault 2G)")
    url=$(lab lun create db-disk 1G)
    [[ $url =~ ^iscsi://([^:/]+):([0-9]+)/(.+)$ ]] || die "unexpected LUN URL: $url"
    DISK=source.protocol=iscsi,source.host.name=${BASH_REMATCH[1]}
    DISK+=,source.host.port=${BASH_REMATCH[2]},source.name=${BASH_REMATCH[3]}
    DISK_FILE=$(lab lun path db-disk)
    STORAGE_STEPS=(target_away lun_fails_writes)
    restore "$IMAGE"
}

# shellcheck disable=SC2317 # the steps call these instead
storage_ceph() {
    back_up() {
        on sw qemu-img convert -f raw -O raw "$DISK_FILE" "$1"
    }

    restore() {
        on sw qemu-img convert -n -f raw -O raw "$1" "$DISK_FILE"
    }

    # shellcheck source=tests/cluster/ceph.sh
    . "$QM_SRC/tests/cluster/ceph.sh"
    ceph_up 1
    rbd import --no-progress "$IMAGE" vms/db
    DISK=source.protocol=rbd,source.name=vms/db,source.host.name=$CEPH_MON
    DISK+=,xpath1.set=./auth/@username=vm,xpath2.set=./auth/secret/@type=ceph
    DISK+=",xpath3.set=./auth/secret/@usage=client.vm secret"
    DISK_FILE=rbd:vms/db:conf=$CEPH/ceph.conf PROTECT_OPTIONS=()
    on n1 quickmig pool add vms "ceph://vm@$CEPH_MON/vms"
}

step_install() {
    on n1 env XDG_CACHE_HOME=/var/cache virt-install --quiet --name db --memory 384 \
        --vcpus 1 --osinfo debian11 --import --disk "$DISK" --network bridge=br0 \
        --noautoconsole
    start_client
    expect_guest booted n1
    start_listeners
}

step_protect() {
    on n1 quickmig protect db "${PROTECT_OPTIONS[@]}"
    vm_wait_node db n1
    expect_guest resumed n1
}

# Writes until the image has to grow.
step_share_full() {
    local writer
    lab share fill
    sql "COPY (SELECT) TO PROGRAM 'yes | head -c 16M >/var/tmp/ballast; sync'" &
    writer=$!
    lab_wait_until 60 paused_by_disk n1 db || die "the guest is not paused"
    lab share free
    wait "$writer" || die "the write failed"
    expect_guest resumed n1
}

step_share_cut_off() {
    share_cut_off n1 n2
    on n1 timeout "$(patient 10)" quickmig status || [[ $? -lt 124 ]] || die "status hangs"
    lab share resume
    expect_guest resumed n1
    log_count_exceeds n1 'locked again' 0 || die "the locks were not renewed"
}

step_target_away() {
    lab target kill
    lab_wait_until 30 log_count_exceeds n1 'vda.*reconnecting' 0 || die "the gate has not noticed"
    lab target start
    expect_guest resumed n1
}

set_read_only() { # 0|1
    on sw tgtadm --lld iscsi --mode logicalunit --op update --lun 1 \
        --tid "$(sed -n 's/^TID=//p' "$QM_LAB_DIR/luns/db-disk.conf")" --params "readonly=$1"
}

step_lun_fails_writes() {
    set_read_only 1
    lab_wait_until 60 paused_by_disk n1 db || die "the guest is not paused"
    set_read_only 0
    expect_guest resumed n1
}

step_move() {
    on n1 crm resource move db n2
    vm_wait_node db n2
    on n1 crm resource clear db
    cluster_idle
    expect_guest resumed n2
}

step_standby() {
    on n1 crm node standby n2
    vm_wait_node db n1
    expect_guest resumed n1
    on n1 crm node online n2
    cluster_idle
}

# By default, only a guest on files is saved for a stop that may last.
stop_vm() {
    [[ $DISK == /* ]] || on n1 quickmig set db stop_action=save
    on n1 quickmig stop db
    [[ $DISK == /* ]] || on n1 crm_resource --resource db --delete-parameter stop_action
    [[ $(vm_record db state) == SAVED ]] || die "db is not saved"
    vm_is_gone db || die "db still runs"
    check_storage
}

step_stop_start() {
    on n1 crm resource stop db
    cluster_idle 300
    [[ $(vm_record db state) == OFF ]] || die "db is not shut down"
    on n1 crm resource start db
    cluster_idle
    expect_guest booted "$(vm_node db)"
}

# Reading the disk of a saved VM must not cost it its memory.
step_stop_back_up_start() {
    stop_vm
    back_up "$QM_LAB_DIR/backup"
    BACKED_UP=$(commits)
    on n1 quickmig start db
    expect_guest resumed "$(vm_node db)"
}

# Commits since the backup are rolled back, and only those.
step_restore_backup() {
    stop_vm
    tail -n "+$((BACKED_UP + 1))" "$ACKNOWLEDGED" | sort >"$ROLLED_BACK"
    restore "$QM_LAB_DIR/backup"
    on n1 quickmig start db
    expect_guest booted "$(vm_node db)"
}

panic_guest() {
    local node
    node=$(vm_node db)
    LAB_POLL=1 lab_wait_until 60 on "$node" virsh domtime db || die "no guest agent"
    on "$node" virsh -q qemu-agent-command db --timeout 3 '{"execute":"guest-exec",
        "arguments":{"path":"sh","arg":["-c",
        "modprobe pvpanic-mmio; echo c >/proc/sysrq-trigger"]}}' || true
    LAB_POLL=1 lab_wait_until 90 history_has "$1" || die "the history lacks: $1"
    cluster_idle
    expect_guest booted "$(vm_node db)"
}

history_has() { # TEXT
    grep -q "$1" <<<"$(on n1 quickmig history --json db)"
}

# virt-install defines no panic device.  The edit applies from the next boot.
step_panics() {
    on n1 quickmig vault show db --xml |
        sed "s|<on_crash>destroy|<on_crash>preserve|; s|</devices>|<panic model='isa'/>&|" |
        on "$(vm_node db)" quickmig vault edit db --xml -
    panic_guest 'the guest kernel panicked or halted'
    panic_guest 'the guest kernel panicked"'
}

step_node_failure() {
    local failed
    failed=$(vm_node db)
    SURVIVOR=n1
    [[ $failed != n1 ]] || SURVIVOR=n2
    lab kill "$failed"
    LAB_POLL=1 lab_wait_until 90 on "$SURVIVOR" virsh domid db || die "no failover"
    vm_wait_node db "$SURVIVOR"
    expect_guest booted "$SURVIVOR"
}

step_check_database() {
    local programs=(/usr/lib/postgresql/*/bin/pg_amcheck)
    on sw "${programs[-1]}" --heapallindexed --parent-check "$DATABASE" ||
        die "pg_amcheck found damage"
}

step_check_file_system() {
    local raw=$QM_LAB_DIR/disk.raw superblock
    on "$SURVIVOR" quickmig shutdown db
    [[ $(vm_record db state) == OFF ]] || die "db is not off"
    on sw qemu-img convert -O raw "$DISK_FILE" "$raw"
    # dumpe2fs 1.47.2 does not understand "FILE?offset=N".
    dd if="$raw" of="$raw.1" bs=1M skip=1 conv=sparse status=none
    superblock=$(dumpe2fs -h "$raw.1")
    [[ $superblock != *needs_recovery* ]] || die "the guest did not shut down cleanly"
    [[ $superblock != *'FS Error count'* ]] || die "ext4 recorded errors: $superblock"
    e2fsck -fn "$raw.1" || die "e2fsck found damage"
}

run_on() ( # STORAGE
    local step STORAGE_STEPS=()
    cluster_up 2
    "storage_$1"
    for step in install protect "${STORAGE_STEPS[@]}" move $(with_all echo standby) \
        stop_back_up_start $(with_all echo restore_backup) stop_start $(with_all echo panics) \
        check_cables node_failure check_database check_file_system; do
        say "--- $1: ${step//_/ }"
        "step_$step"
    done
    echo "shown: real-guest: $1: $(commits) PostgreSQL commits during protect, a storage outage," \
        "move, stop and failover; none lost, no I/O error, no secret readable"
)

lab_requires
SECRET=$(head -c 24 /dev/urandom | base32 -w 0 | tr -d =)
IMAGE=$("$QM_SRC/tests/lab/debian-guest/build")
if [[ $# -eq 0 ]]; then
    set -- qcow2
    ! wants_all lun || set -- qcow2 lun
fi
for storage; do run_on "$storage"; done
say "ok"
