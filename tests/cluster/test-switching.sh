#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: sim/scenarios has the logic, without a QEMU that keeps to a limit
# timeout: 600
#
# A VirtualDomain resource keeps its bandwidth limit and its probes, and gets the
# cluster's default encryption.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/direct.sh
. "$(dirname "$0")/direct.sh"

SECRET=5ca1ab1e-0000-4000-8000-00000000beef
FILL=48 # MiB that each guest has to send, at least

other_node() {
    if [[ $(vm_node web) == n1 ]]; then echo n2; else echo n1; fi
}

# A limited copy cannot be faster, however loaded the machine is.
takes_at_least() { # SECONDS COMMAND...
    local began=$SECONDS
    "${@:2}"
    say "$((SECONDS - began)) s"
    ((SECONDS - began >= $1)) || die "the limit did not hold: ${*:2}"
}

limited_move() { # CAUSE
    local entry
    vm_remember web
    takes_at_least $((FILL / 4)) on n1 quickmig move web "$(other_node)"
    vm_same_boot web
    entry=$(on n1 quickmig history web | grep -E 'SAVING *->|live migration n' | tail -1)
    echo "$entry"
    [[ $entry == *"$1"*"bandwidth limited"* ]] || die "not '$1', limited"
}

has_health() { # STATE
    [[ $(on n1 quickmig status web --json) == *"\"$1\""* ]]
}

convert() {
    say "protect translates the settings"
    truncate -s 64M "$QM_LAB_DIR/shared/web.img"
    lab vm-xml web --disk-file "$SHARED/web.img" --live-safe --fill $FILL \
        --nvram /var/lib/libvirt/qemu/nvram/web.fd >"$QM_LAB_DIR/shared/web.xml"
    for node in $NODES; do
        on "$node" sh -c 'printf "#!/bin/sh\n[ ! -e /run/sick ]\n" >/run/probe; chmod 755 /run/probe'
        on "$node" virsh -q secret-define /dev/stdin <<<"<secret><uuid>$SECRET</uuid></secret>"
        printf %032d 7 | on "$node" virsh -q secret-set-value $SECRET --plain --file /dev/stdin
    done
    on n1 crm_attribute --type crm_config --name quickmig-image-secret --update $SECRET
    on n1 crm configure primitive web ocf:heartbeat:VirtualDomain params \
        "config=$SHARED/web.xml" hypervisor=qemu:///system migration_speed=4 \
        monitor_scripts=/run/probe
    guest_wait_ticks web 5 90 || die "web does not tick"
    cluster_idle
    mkdir "$QM_LAB_DIR/shared/web-vault"
    on "$(vm_node web)" quickmig protect web --force --vault "$SHARED/web-vault"
    VM_VAULT[web]=$SHARED/web-vault
    [[ $(on n1 crm_resource -r web -g health_check) == restart ]] || die "no restarts"
    [[ $(on n1 crm_resource -r web -g image_secret) == "$SECRET" ]] || die "no encryption"
}

limits() {
    say "the VM's limit, through the vault"
    limited_move "state saved"
    say "the node's limit, in a direct migration"
    on n1 crm_resource -r quickmigd -p migration_speed -v 4
    on n1 quickmig set web migration_speed= image_secret= "migration_uri=$MIGRATION_URI"
    limited_move "direct migration"
}

drain() {
    local node
    say "a drain shares the node's limit, also with a busy guest"
    on n1 crm_resource -r quickmigd -p migration_speed -v 12
    vm_create db dir -- --ip 10.77.0.102 --live-safe --fill $FILL --dirty 8
    vm_start db
    node=$(vm_node db)
    [[ $(vm_node web) == "$node" ]] || on n1 quickmig move web "$node"
    vm_remember web
    vm_remember db
    takes_at_least $((2 * FILL / 12)) on n1 quickmig drain "$node" --yes
    vm_same_boot web
    vm_same_boot db
    grep -E ' (limit|live|saved|sent): ' "$(log_of "$node")"
    on n1 quickmig history
}

_rebooted() {
    [[ $(guest_boot_id web) != "${VM_BOOT[web]}" ]]
}

probes() {
    say "a probe that fails restarts the guest"
    on n1 quickmig set web health_misses=1 shutdown_timeout=5
    lab_wait_until 90 has_health good || die "the probe does not pass"
    vm_remember web
    on "$(vm_node web)" touch /run/sick
    lab_wait_until 120 _rebooted || die "the guest was not restarted"
}

cluster_up 2
direct_up
convert
limits
drain
probes
say "ok"
