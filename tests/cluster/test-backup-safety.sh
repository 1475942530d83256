#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 700
#
# A backup goes only to its destination, gives way to the guest and to migrations, and
# records every failure.  A restore refuses damaged data.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/tools.sh
. "$(dirname "$0")/tools.sh"
BACKUP=$SHARED/backup
# shellcheck disable=SC2016 # for the script
START_JOB='/usr/bin/virtnbdbackup --startonly "$@"'

backs_up() { # FILTER [OPTION...]
    local out
    out=$(on n2 quickmig backup web "$BACKUP" --json "${@:2}") || die "no backup: $out"
    jq -e ".backups[0] | $1" <<<"$out" || die "not $1: $out"
}

has_failed() { # PATTERN
    refuses 0 "last backup has failed: .*$1" on n2 quickmig status
}

has_succeeded() {
    on n2 quickmig status web --json | jq -e '.vms[0].backup | .time and .error == null' ||
        die "a failure is reported: $(on n2 quickmig status)"
}

guest_is_well() {
    guest_wait_ticks web 3 60 || die "web does not tick"
    [[ $(guest_boot_id web) == "${VM_BOOT[web]}" ]] || die "web was rebooted"
    is_false grep -a DISKERR "$QM_LAB_DIR/console/web.log" || die "the guest saw an I/O error"
}

nothing_is_left() {
    local left
    left=$(on n1 find /var/tmp "$BACKUP" -name 'quickmig-backup.*' -o -name '*.partial' \
        -o -name '*.incomplete') && [[ -z $left ]]
}

guest_writes() { # QEMU-IO-ARGUMENTS
    at web virsh qemu-monitor-command web --hmp "qemu-io -d virtio-disk0/virtio-backend \"write -q $1\""
}

back_to_n1() {
    cluster_idle
    [[ $(vm_node web) == n1 ]] || move_away web
}

step_destination() {
    guest_writes '-P 7 32M 30M'
    backs_up '.level == "full"' --no-compress
    mv "$STORE" "$STORE.away"
    mkdir "$STORE"
    refuses 4 'not the expected backup destination' on n2 quickmig backup web "$BACKUP"
    has_failed --new-destination
    rmdir "$STORE" || die "it has written to the mount point"
    mv "$STORE.away" "$STORE"
}

step_scratch_space() {
    on n1 mount -t tmpfs -o size=32M tmpfs /var/tmp
    hang_backup "$START_JOB"
    guest_writes '-P 8 32M 26M'
    eventually "the backup does not give way" prints /var/tmp on n2 quickmig status
    is_refused wait $! || die "the backup claims success"
    nothing_is_left || die "files are left"
    on n1 umount /var/tmp
    guest_is_well
}

step_evacuation() {
    hang_backup "$START_JOB; virsh domfsfreeze web" --no-compress
    on n2 crm_attribute --node n1 --name standby --update on
    wait $! || die "the backup was not repeated"
    [[ $(log_count n2 'receive: resume: ') == 1 ]] || die "it was no live migration"
    refuses 0 'backed up as 1-.*/1' on n2 quickmig history web
    has_succeeded
    nothing_is_left || die "files are left"
    guest_is_well
    on n2 crm_attribute --node n1 --name standby --delete
}

step_damage() {
    local data=("$STORE"/web/1-*/vda.inc.*.data)
    cp -p "${data[0]}" "$QM_LAB_DIR/sound"
    dd if=/dev/zero of="${data[0]}" bs=4k seek=5000 count=1 conv=notrunc status=none
    touch -r "$QM_LAB_DIR/sound" "${data[0]}"
    refuses 4 'wrong checksum.*--point 1-.*/0' on n1 quickmig restore web "$BACKUP" --yes
    backs_up '.level == "full" and (.damaged | length) == 1'
    guest_is_well
    cp -p "$QM_LAB_DIR/sound" "${data[0]}"
    on n1 quickmig restore web "$BACKUP" --verify || die "a repaired backup stays damaged"
}

# Only reading the newest chain shows that the older one is the last sound one.
step_pruning() {
    local data=("$STORE"/web/2-*/vda.full.data)
    touch -r "${data[0]}" "$QM_LAB_DIR/time"
    echo rot | dd of="${data[0]}" bs=1k seek=1 conv=notrunc status=none
    touch -r "$QM_LAB_DIR/time" "${data[0]}"
    backs_up '.level == "full" and (.deleted | length) == 3' --keep 1
    on n1 quickmig restore web "$BACKUP" --verify
}

# The destination is a loop device, so that it can change beneath the page cache.
step_read_back() {
    local BACKUP=/run/medium medium=$QM_LAB_DIR/medium tool=$QM_LAB_DIR/tools/virtnbdbackup
    back_to_n1
    truncate -s 2G "$medium"
    mkfs.ext4 -q "$medium"
    on n1 mount --mkdir -o loop "$medium" "$BACKUP"
    install -D /dev/stdin "$QM_LAB_DIR/tools/rot" <<SCRIPT
#!/bin/sh -e
sync -f $BACKUP
cat "\$1" >/dev/null
block=\$(debugfs -R "bmap \${1#$BACKUP} 9" $medium)
echo rot | dd of=$medium bs=\$(stat -f -c %S $BACKUP) seek="\$block" conv=notrunc,fsync
SCRIPT
    backs_up '.level == "full"' --new-destination
    backs_up '.level == "incremental"'
    on n1 sh -c "${tool%/*}/rot $BACKUP/web/1-*/vda.full.data"
    backs_up '.level == "full" and (.damaged | length) == 2'
    # shellcheck disable=SC2016 # for the script
    printf '%s\n' '#!/bin/sh -e' '/usr/bin/virtnbdbackup "$@"' \
        "[ \$# -le 1 ] || ${tool%/*}/rot $BACKUP/web/3-*/vda.full.data" | install /dev/stdin "$tool"
    is_refused on n1 env "PATH=${tool%/*}:/usr/sbin:/usr/bin" quickmig backup web "$BACKUP" --full ||
        die "a backup that the storage has lost counts as good"
    has_failed 'reads back differently'
    on n1 umount "$BACKUP"
}

step_timers() {
    back_to_n1
    backs_up '.level == "full"'
    refuses 0 '"backups" *: *\[ *\]' on n2 quickmig backup --all --local --json "$BACKUP"
    has_failed 'no timer on n1'
    prints 'no timer on n1' on n1 quickmig doctor || die "doctor is silent"
    lab slow-qemu n2 5
    on n1 quickmig move web n2 &
    LAB_POLL=0.1 lab_wait_until 30 prints SAVING on n1 quickmig vault show web || die "no migration"
    on n1 quickmig backup --all --local "$BACKUP" &
    on n2 quickmig backup --all --local "$BACKUP"
    wait $!
    lab slow-qemu n2 0
    has_succeeded
    on n1 cibadmin --query | is_false grep quickmig-backup-failed || die "the CIB keeps the failure"
}

step_cannot_begin() {
    refuses 4 'another operation' at web python3 -c 'import fcntl, subprocess, sys
lock = open(sys.argv[1], "w")
fcntl.lockf(lock, fcntl.LOCK_EX)
sys.exit(subprocess.call(sys.argv[2:]))' \
        "/run/quickmig/vm/$(at web virsh -q domuuid web)/data-job.lock" quickmig backup web "$BACKUP"
    has_failed 'another operation'
}

step_hung_backup() {
    back_to_n1
    hang_backup "$START_JOB"
    on n1 kill -STOP "$(<"$QM_LAB_DIR/hung")"
    move_away web
    wait $! && die "the backup claims success"
    has_failed interrupted
    backs_up '.level == "incremental"'
    nothing_is_left || die "files are left"
    guest_is_well
}

step_new_destination() {
    on n1 quickmig pool add vms "$SHARED/vaults" --force
    on n1 quickmig clone web new
    mv "$STORE" "$STORE.away"
    refuses 4 'not the expected' on n2 quickmig backup new "$BACKUP"
    backs_up '.level == "full"' --new-destination
    on n2 quickmig backup new "$BACKUP"
    on n2 quickmig remove new --yes
    at web sh -c 'echo "server:/backup /run/nas nfs defaults 0 0" >>/etc/fstab'
    refuses 4 'not the expected' on n2 quickmig backup web /run/nas
}

answer() { # ANSWER ARGUMENTS
    echo "$1" | on n1 script -qec "quickmig $2" /dev/null
}

clock_lag() {
    at web virsh qemu-agent-command web '{"execute":"guest-get-time"}' |
        jq 'now - .return / 1e9 | fabs | floor'
}

step_snapshots() {
    local command
    at web virsh qemu-agent-command web '{"execute":"guest-set-time","arguments":{"time":1000000000000000000}}'
    at web virsh snapshot-create-as web old
    for command in 'snapshot '{revert,delete}' web old' 'restore web --delete-old' \
        'vault edit web --new-firmware'; do
        refuses 4 'not confirmed' answer n "$command"
    done
    [[ $(clock_lag) -gt 1000000 ]] || die "the clock is right already"
    answer y 'snapshot revert web old'
    [[ $(clock_lag) -lt 60 ]] || die "the guest's clock is behind"
    answer n 'snapshot delete web old --yes'
}

step_refused_merge() {
    on n1 quickmig snapshot create web s --no-memory
    at web mount --bind -o ro "$SHARED/web.qcow2" "$SHARED/web.qcow2"
    refuses 1 'Read-only' on n1 quickmig snapshot delete web s
    at web umount "$SHARED/web.qcow2"
    refuses 0 '"deleting" *: *false' on n1 quickmig snapshot list web --json
    on n1 quickmig snapshot delete web s
}

restores_as() { # PROGRAM DIRECTORY BYTE
    on n1 "$1" restore web "$2" --as copy
    qemu-io -r -c "read -P $3 32M 1M" "$QM_LAB_DIR/shared/copy-vda.qcow2" || die "wrong data"
    on n1 quickmig remove copy --yes
    rm "$QM_LAB_DIR/shared/copy-vda.qcow2"
}

step_last_release() {
    local old BACKUP=$SHARED/old
    old=$("$(dirname "$0")/old-version" de9b3152)/usr/sbin/quickmig
    at web "$old" backup web "$BACKUP"
    guest_writes '-P 9 32M 1M'
    refuses 0 'incremental backup of' at web "$old" backup web "$BACKUP"
    restores_as quickmig "$BACKUP" 9
    truncate -s -1 "$QM_LAB_DIR"/shared/old/web/1-*/vda.inc.*.data
    refuses 4 'is truncated' on n1 quickmig restore web "$BACKUP" --yes
    guest_writes '-P 10 32M 1M'
    backs_up '.level == "full"'
    restores_as "$old" "$BACKUP" 10
}

# virtnbdrestore 2.33 creates the data file that an image's options name.
step_foreign_paths() {
    local plain=$QM_LAB_DIR/shared/plain spy=$QM_LAB_DIR/bin/virtnbdrestore
    at web virtnbdbackup -n -d web -o "$SHARED/plain"
    sed -i "s|\"compat\"|\"data-file\": \"$SHARED/web.qcow2\", &|" "$plain/vda.copy.qcow.json"
    # shellcheck disable=SC2016 # for the script
    printf '%s\n' '#!/bin/sh' "cat \"\$2\"/*.json >>$QM_LAB_DIR/options" \
        'exec /usr/bin/virtnbdrestore "$@"' >"$spy"
    chmod +x "$spy"
    on n1 env -u HOME "PATH=${spy%/*}:/usr/sbin:/usr/bin" \
        quickmig restore web "$SHARED/plain" --as copy
    on n1 quickmig remove copy --yes
    grep cluster-size "$QM_LAB_DIR/options"
    is_false grep data-file "$QM_LAB_DIR/options" || die "virtnbdrestore gets the data file"
    sed -i '1,9s|"diskName": "vda"|"diskName":"../a"|' "$plain/vda.copy.data"
    refuses 4 'not a backup of disk vda' on n1 quickmig restore web "$SHARED/plain" --as copy
}

step_node_crash() {
    back_to_n1
    hang_backup "$START_JOB" --full
    fail_over web
    lab start n1
    backs_up '.level == "full"'
    lab_wait_until 60 nothing_is_left || die "scratch files outlive a crash"
}

cluster_up 2
STORE=$QM_LAB_DIR/shared/backup
qcow2_define n1 web --live-safe --memory 96 --agent
protect n1 web
back_to_n1
lab_wait_until 90 on n1 virsh qemu-agent-command web '{"execute":"guest-ping"}' || die "no agent"
vm_remember web
steps=(destination scratch_space evacuation damage pruning read_back)
more=(timers hung_backup new_destination snapshots refused_merge last_release foreign_paths
    cannot_begin node_crash)
! wants_all "${more[@]}" || steps+=("${more[@]}")
for step in "${steps[@]}"; do
    say "--- $step"
    "step_$step"
done
say ok
