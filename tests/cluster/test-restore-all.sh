#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 1200
#
# A cluster on files is lost.  A new one on Ceph, with other nodes and bridges, gets
# its VMs back from a copy of the backups.  With --all: ten VMs and PostgreSQL.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/tools.sh
. "$(dirname "$0")/tools.sh"
# shellcheck source=tests/cluster/ceph.sh
. "$(dirname "$0")/ceph.sh"
SAFE=$(mktemp -d) SECRET=5e1f0c52-1c1b-4d57-9c0e-0a6f7d1e2b3c
trap 'rm -rf "$SAFE"' EXIT
VMS=(vm1 vm2) REAL=no
! wants_all "ten VMs and PostgreSQL" || VMS=(vm{1..10}) REAL=yes

sql() {
    on sw timeout "$(patient 60)" psql -XqAt -d 'host=10.77.0.101 user=postgres' -c "$1"
}

define_secret() {
    local node
    for node in $NODES; do
        on "$node" virsh -q secret-define /dev/stdin <<<"<secret><uuid>$SECRET</uuid></secret>"
        printf %s 0123456789abcdef0123456789abcdef |
            on "$node" virsh -q secret-set-value $SECRET --file /dev/stdin --plain
    done
}

identities() {
    local vm
    for vm in "${VMS[@]}"; do
        on n1 quickmig vault show "$vm" --xml | grep -Eo '<uuid>[^<]*|52:54:[0-9a-f:]*'
    done
}

install_database() {
    qemu-img convert -O qcow2 "$("$QM_SRC/tests/lab/debian-guest/build")" "$QM_LAB_DIR/shared/db.qcow2"
    on n1 env XDG_CACHE_HOME=/var/cache virt-install --quiet --name db --memory 384 --vcpus 1 \
        --osinfo debian11 --import --disk "$SHARED/db.qcow2,cache=none" --network bridge=br0 \
        --noautoconsole
    LAB_POLL=2 lab_wait_until 150 sql 'SELECT 1' || die "no database"
    LAB_POLL=2 lab_wait_until 60 on n1 virsh domtime db || die "no guest agent"
    on n1 quickmig protect db --force
    on n1 quickmig backup db "$SHARED/backup"
    sql 'CREATE TABLE kept AS SELECT generate_series(1, 1000) AS n'
}

old_cluster() (
    local vm node
    cluster_up 2
    define_secret
    for node in $NODES; do on "$node" ip link add br5 up type bridge; done
    on n1 quickmig pool add vms "$SHARED/vaults"
    yes variables | head -c 64k >"$SAFE/vars" || true
    on n1 cp "$SAFE/vars" /var/lib/libvirt/qemu/vm1.vars
    tiny_define n1 vm1 "<interface type='bridge'><source bridge='br5'/></interface>" \
        "<loader readonly='yes' type='pflash'>/usr/share/seabios/bios.bin</loader>
        <nvram>/var/lib/libvirt/qemu/vm1.vars</nvram>"
    for vm in "${VMS[@]:1}"; do tiny_define n1 "$vm"; done
    on n1 quickmig protect --all --force
    on n1 quickmig set vm2 --priority 9 --home n2
    on n1 quickmig set vm1 --after vm2 --apart vm2
    on n1 quickmig start vm1
    on n1 quickmig set vm2 restore_attempts=7 image_secret=$SECRET --force
    [[ $REAL == no ]] || install_database
    on n1 quickmig backup --all "$SHARED/backup"
    [[ $REAL == no ]] || refuses 0 'agent answered' on n2 quickmig restore db "$SHARED/backup" --rehearse
    identities >"$SAFE/identities"
    rsync -r "$QM_LAB_DIR/shared/backup" "$SAFE"
)

restore_all() {
    on n1 env "PATH=$SAFE:/usr/sbin:/usr/bin" quickmig restore --all "$SAFE/backup" \
        --map-storage "$SHARED=ceph://vm@$CEPH_MON/vms" "$@"
}

check_refusal() {
    local out
    out=$(restore_all --json) && die "it has restored without the secret"
    jq -e ".missing | length == 3 and (.[0] | test(\"$SECRET\")) and (.[1] | test(\"n2\"))
        and (.[2] | test(\"br5\"))" <<<"$out" || die "$out"
    define_secret
    refuses 0 'vm2 +planned' restore_all "${MAPS[@]}" --dry-run
    omits . rbd ls vms || die "it has made images"
}

# Killed after it has written the second disk.
check_interruption() {
    # shellcheck disable=SC2016 # for the script
    printf '%s\n' '#!/bin/sh' '/usr/bin/qemu-img "$@" || exit' \
        '[ "$1" != convert ] || mkdir "$0.once" || kill -9 $PPID' >"$SAFE/qemu-img"
    chmod +x "$SAFE/qemu-img"
    restore_all "${MAPS[@]}" && die "it was not killed"
    rm "$SAFE/qemu-img"
    refuses 0 'vm2 +present' restore_all "${MAPS[@]}"
    omits partial rbd ls vms || die "a partial image is left"
    is_false on n1 pgrep qemu-system || die "a VM was started"
}

check_settings() {
    local vm path
    diff "$SAFE/identities" <(identities) || die "other identities"
    for path in "primitive[@id='vm2'][.//@value=7][.//nvpair[@name='priority']/@value=9]" \
        "rsc_location[@id='quickmig-home-vm2'][@node='n1']" "rsc_order[@first='vm2'][@then='vm1']" \
        "rsc_colocation[@rsc='vm1'][@with-rsc='vm2']"; do
        on n1 cibadmin -Q --xpath "//$path" >/dev/null || die "no $path: $(on n1 crm configure show)"
    done
    omits quickmig-restoring on n1 cibadmin -Q || die "a mark is left"
    for vm in "${VMS[@]}"; do
        grep -aq "$vm\$" "$(vm_disk_path "$vm-vda")" || die "$vm has other data"
    done
}

check_schedule() {
    refuses 0 'has no backup schedule' restore_all "${MAPS[@]}"
    on n1 quickmig status vm1 --json | jq -e ".vms[0].backup.directory == \"$SAFE/backup\"" ||
        die "vm1 has no last backup, so it never becomes overdue"
    prints 'vm1: .*none is scheduled' on n1 quickmig doctor || die "doctor is silent"
    on n1 quickmig backup vm2 "$SAFE/backup"
    is_false prints 'vm2: .*none is scheduled' on n1 quickmig doctor || die "vm2 is still reported"
    on n1 quickmig schedule set "$SAFE/backup" --at "$(date -d '-1 hour' +%H:%M)"
    is_false prints 'none is scheduled' on n1 quickmig doctor || die "doctor ignores the schedule"
    omits 'no backup schedule' restore_all "${MAPS[@]}" || die "restore ignores the schedule"
}

check_start() {
    refuses 0 'vm1 +present .* n1' restore_all "${MAPS[@]}" --start
    [[ $(vm_record vm2 state) == OFF ]] || die "vm2 was off, and is started"
    refuses 0 br0 on n1 virsh domiflist vm1
    on n1 cmp "$SAFE/vars" /var/lib/libvirt/qemu/vm1.vars || die "other UEFI variables"
    [[ $REAL == yes ]] || return 0
    LAB_POLL=2 lab_wait_until 150 sql 'SELECT 1' || die "no database"
    [[ $(sql 'SELECT sum(n) FROM kept') == 500500 ]] || die "rows are lost"
}

new_cluster() (
    local step MAPS=(--map-node N2=N1 --map-network br5=br0)
    cluster_up 1
    ceph_up 1
    on n1 quickmig pool add vms "ceph://vm@$CEPH_MON/vms"
    for step in refusal interruption settings schedule start; do
        say "--- $step"
        "check_$step"
    done
)

lab_requires
old_cluster
new_cluster
say "ok"
