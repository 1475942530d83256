#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: cluster/moving-storage has storage that Pacemaker mounts, too
# timeout: 500
#
# The vault pool is a cloned Filesystem resource, as GFS2 is.  The VM gets its constraints
# and still migrates live.  A node in standby has unmounted it: its commands work all the
# same, and write nothing below the mount point.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/pools.sh
. "$(dirname "$0")/pools.sh"

DIR=/var/lib/vms

mount_everywhere() {
    local node
    mkdir -m 777 "$QM_LAB_DIR/shared/export"
    for node in $NODES; do on "$node" mkdir $DIR; done
    on n1 crm configure load update - <<CRM
primitive fs ocf:heartbeat:Filesystem \
    params device=$SHARED/export directory=$DIR fstype=none options=bind force_clones=true \
    force_unmount=false op start timeout=60s op stop timeout=60s
clone fs-clone fs meta interleave=true
CRM
    cluster_idle
}

protect_it() {
    ends n1 0 quickmig pool add vms $DIR/vaults
    # shellcheck disable=SC2046 # an option and its value
    plain_vm n1 web --live-safe $(vm_disk_create web lun)
    vm_remember web
    ends n1 0 quickmig protect web
    cluster_idle
    ends n1 0 cibadmin --query --scope constraints
    says quickmig-web-with-fs-clone
    says quickmig-web-after-fs-clone
    ends n1 0 quickmig move web n2
    says live
}

in_standby() {
    ends n2 0 quickmig drain n2 --yes
    says "safe to switch it off"
    is_false on n2 grep -q " $DIR " /proc/mounts || die "n2 has not unmounted it"
    ends n2 0 quickmig status --wide
    says "AWAY  *n[13]"
    ends n2 0 quickmig history web
    says "RESTORING -> RUNNING"
    ends n2 0 quickmig vault show web
    says "State  *RUNNING"
    ends n2 0 quickmig move web "$([[ $(vm_node web) == n1 ]] && echo n3 || echo n1)"
    says "web runs on n[13]"
    ends n2 0 quickmig show web
    [[ -z $(on n2 ls -A $DIR) ]] || die "n2 wrote below the mount point"
}

published() { # NAME
    on n2 attrd_updater --query --node n2 --name "quickmig-$1-web"
}

misses_the_vault() {
    [[ $(published reason) == *"$DIR/"* ]]
}

# After any real maintenance, quickmigd is due to read the vault again.
mounted_after_quickmigd_starts() {
    on n2 touch --no-create --date '1 hour ago' /run/quickmig/survey/web.xml
    on n1 crm_resource --ban -r fs-clone -N n2
    on n1 crm_standby -N n2 -v off
    lab_wait_until 60 misses_the_vault || die "n2 does not check the VM"
    cluster_idle
    [[ $(published eligible) == *doubt* ]] || die "n2 refuses it: $(published eligible)"
    on n1 crm_resource --clear -r fs-clone
    ends n2 0 quickmig undrain n2
    vm_wait_node web n2
    vm_same_boot web
}

constraint_is_missed() {
    on n1 cibadmin --delete --xpath "//rsc_order[@id='quickmig-web-after-fs-clone']"
    OUT=$(on n1 quickmig doctor 2>&1) || true
    says "starts and stops fs-clone without it"
}

saved_elsewhere() {
    ends n1 0 quickmig drain n2 --yes
    ends n2 0 quickmig stop web
    ends n2 0 quickmig poweroff web
    ends n2 0 quickmig vault show web
    says "State  *OFF"
}

cluster_up 3
mount_everywhere
protect_it
in_standby
mounted_after_quickmigd_starts
saved_elsewhere
constraint_is_missed
say ok
