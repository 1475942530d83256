#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: doc/guides/how-to.md on a Debian guest
# timeout: 1800
#
# Runs the commands of doc/guides/how-to.md on a Debian guest as virt-install
# defines it, with migrations and a failover in between.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/tools.sh
. "$(dirname "$0")/tools.sh"
export LC_ALL=C

# The lab's shared directory looks like local storage, and nobody can confirm.
# shellcheck disable=SC2016 # for the node's shell
PRELUDE='quickmig() {
    case $1 in protect) set -- "$@" --force ;; remove | restore) set -- "$@" --yes ;; esac
    command quickmig "$@"
}'

# On the VM's node if it uses libvirt's tools: the lab's nodes have no SSH.
task() { # HEADING MAXIMUM-OF-COMMANDS
    local commands node
    say "--- $1"
    commands=$(sed -n "/^## $1\$/,/^\`\`\`\$/p" "$QM_SRC/doc/guides/how-to.md" |
        sed '1,/^```sh/d; $d' | sed "s|/srv/backup|$SHARED/backup|")
    [[ -n $commands && $(wc -l <<<"$commands") -le $2 ]] || die "$1: $commands"
    node=$(other_node db)
    [[ $commands != *vir[st]* ]] || node=$(vm_node db)
    on "$node" env XDG_CACHE_HOME=/var/cache bash -eo pipefail -c "$PRELUDE; $commands"
}

sql() {
    on sw timeout "$(patient 60)" psql -XqAt -c "$1" \
        -d 'host=10.77.0.101 user=postgres dbname=postgres connect_timeout=5'
}

answers() { # QUERY RESULT
    LAB_POLL=1 lab_wait_until 150 prints "^$2\$" sql "$1" || die "$1: not $2: $(sql "$1")"
}

reads() { # FILE PATTERN
    answers "SELECT pg_read_file('$1')" "$2"
}

hardware() {
    task "Add memory and CPUs" 2
    task "Grow a disk" 2
    task "Add a disk" 2
    fail_over db
    reads /sys/devices/system/cpu/online 0-1
    reads /proc/meminfo 'MemTotal: *4[0-9]{5} kB'
    reads /sys/block/vda/size 4194304
    reads /sys/block/vdb/size 2097152
    lab start "$LEFT"
    wait_for_cluster 90 daemon_runs "$LEFT" || die "$LEFT does not return"
    cluster_idle
}

snapshot() {
    sql "INSERT INTO ledger VALUES (1, 'kept')"
    task "Take a snapshot" 2
    sql "INSERT INTO ledger VALUES (2, 'reverted')"
    move_away db
    task "Revert to a snapshot" 2
    answers 'SELECT sum(id) FROM ledger' 1
}

backup() {
    task "Back up" 2
    sql "INSERT INTO ledger VALUES (4, 'kept')"
    move_away db
    task "Back up" 2
    sql "INSERT INTO ledger VALUES (8, 'after the backup')"
    task "Restore" 1
    answers 'SELECT sum(id) FROM ledger' 5
}

# As a UEFI guest would have it, with the guest agent's freeze.
external_snapshot() {
    say "--- an external snapshot, and the timer's command"
    LAB_POLL=1 lab_wait_until 90 at db virsh domtime db || die "no guest agent"
    refuses 0 'external.*quiesced' on n1 quickmig snapshot create db brief --no-memory
    sql "INSERT INTO ledger VALUES (16, 'in the overlay')"
    refuses 0 'full backup.*quiesced' at db quickmig backup --local --all "$SHARED/backup"
    move_away db
    task "Clone" 1
    on n1 quickmig snapshot delete db brief
    answers 'SELECT sum(id) FROM ledger' 21
}

check_file_system() { # IMAGE
    qemu-img convert -O raw "$QM_LAB_DIR/shared/$1" "$QM_LAB_DIR/disk.raw"
    e2fsck -fn "$QM_LAB_DIR/disk.raw?offset=1048576" || die "e2fsck found damage in $1"
}

# The clone was frozen, so its file system needs no recovery.
check_data() {
    local programs=(/usr/lib/postgresql/*/bin/pg_amcheck)
    [[ $(vm_record db2 state) == OFF ]] || die "the clone is not off"
    task "Remove" 2
    is_false prints db2 on n1 cibadmin --query --scope configuration || die "db2 is left"
    check_file_system db2-vda.qcow2
    grep -qa 'in the overlay' "$QM_LAB_DIR/disk.raw" || die "the clone has old data"
    on sw "${programs[-1]}" --heapallindexed --parent-check \
        'host=10.77.0.101 user=postgres dbname=postgres' || die "pg_amcheck found damage"
    on n1 quickmig shutdown db
    check_file_system db.qcow2
}

disk_and_console() {
    local out=$QM_LAB_DIR/console.out
    install -d -m 777 "$QM_LAB_DIR/shared/fast"
    answers 'SELECT sum(id) FROM ledger' 5
    task "Move a disk" 2
    stored db fast/db-data.qcow2 || die "the vault names the old disk"
    # shellcheck disable=SC2094 # the input ends when the output is complete
    {
        eventually "no console" grep -qs Connected "$out"
        at db virsh -q qemu-agent-command db '{"execute":"guest-exec","arguments":
            {"path":"/bin/sh","arg":["-c","echo from-the-guest >/dev/ttyS0"]}}' >/dev/null
        eventually "the console is silent" grep -q from-the-guest "$out"
    } | task "Open the console" 2 >"$out" 2>&1
}

lab_requires
IMAGE=$("$QM_SRC/tests/lab/debian-guest/build")
cluster_up 3
chmod 777 "$QM_LAB_DIR/shared"
qemu-img convert -f raw -O qcow2 "$IMAGE" "$QM_LAB_DIR/shared/db.qcow2"
on n1 env XDG_CACHE_HOME=/var/cache virt-install --quiet --name db --memory 384 --vcpus 1 \
    --osinfo debian11 --import --disk "$SHARED/db.qcow2" --network bridge=br0 --noautoconsole
protect n1 db
on n1 quickmig pool add vms "$SHARED/vaults"
answers 'SELECT count(*) FROM ledger' 0
hardware
snapshot
backup
disk_and_console
external_snapshot
check_data
say "ok"
