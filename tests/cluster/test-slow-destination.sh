#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# shares: a cluster of three nodes
# timeout: 900
#
# A migration pauses the guest only after the destination's QEMU has started.
# The order is taken from libvirt's events and logs, not from quickmig's.
#
#   test-slow-destination.sh [STEP...]
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/direct.sh
. "$(dirname "$0")/direct.sh"

DELAY=4

# Without --kernel it has only its BIOS: a saved state of about 1 MiB.
tiny_create() { # NAME [--kernel]
    local kernel='' disk
    if [[ $# -gt 1 ]]; then
        gcc -m32 -O1 -ffreestanding -fno-pie -fno-stack-protector -DSMALL \
            -fno-asynchronous-unwind-tables -mgeneral-regs-only -nostdlib -static \
            -no-pie -Wl,--build-id=none,-Ttext-segment=0x100000,-z,noexecstack \
            -o "$QM_LAB_DIR/shared/tiny.elf" "$QM_SRC/tests/host/guest.c"
        kernel="<kernel>$QM_LAB_DIR/shared/tiny.elf</kernel>"
    fi
    read -ra disk <<<"$(vm_disk_create "$1" file)"
    lab vm-xml "$1" "${disk[@]}" --live-safe --memory 512 |
        sed -E "s|<kernel>.*</kernel>|$kernel|; s,<(initrd|cmdline)>.*</\1>,,
            s/machine='[^']*'/machine='pc'/; s/dev='vda' bus='virtio'/dev='hda' bus='ide'/" \
            >"$QM_LAB_DIR/$1.xml"
    vm_vault_create "$1" dir
    configure "$(primitive "$1" VirtualMachine vault="${VM_VAULT[$1]}" \
        stop_action=poweroff -- allow-migrate=true -- start=180s stop=60s monitor=30s \
        migrate_to=300s migrate_from=180s)"
    cluster_idle
}

remove() { # VM
    ask_cluster crm_resource -r "$1" --meta -p target-role -v Stopped
    cluster_idle
}

time_of() { # a line of libvirt's
    date -d "${1%%: *}" +%s%3N
}

begin() { # VM
    FROM=$(vm_node "$1")
    TO=$([[ $FROM == n1 ]] && echo n2 || echo n1)
    EVENTS=$QM_LAB_DIR/events
    lab slow-qemu "$TO" "$DELAY"
    # shellcheck disable=SC2016 # for the node's shell
    on "$FROM" sh -c 'echo $$ >/run/events.pid
        exec stdbuf -oL virsh event --domain "$0" --event lifecycle --loop --timestamp' \
        "$1" >"$EVENTS" &
    WATCHER=$!
}

end() {
    on "$FROM" pkill -F /run/events.pid
    wait "$WATCHER" || true
    lab slow-qemu "$TO" 0
}

by_quickmig() { # VM [OPTION...]
    on n3 quickmig move "$1" "$TO" "${@:2}" || die "move of $1 failed"
    cluster_idle
}

by_pacemaker() { # VM
    vm_move "$1" "$TO"
}

# With WHICH=tail an earlier pause is allowed, if the guest was resumed.
check_order() { # HOW VM [OPTION...]
    local paused launched resumed
    say "$*"
    begin "$2"
    resumed=$(log_count "$TO" 'receive: resume')
    "$@"
    end
    paused=$(grep Suspended "$EVENTS" | "${WHICH:-head}" -n 1) || die "no pause was seen"
    launched=$(grep ': starting up' "$QM_LAB_DIR/nodes/$TO/log/libvirt/qemu/$2.log" | tail -n 1)
    [[ $(time_of "$paused") -gt $(($(time_of "$launched") + DELAY * 1000)) ]] ||
        die "$2 was paused before QEMU ran on $TO: $paused; ${launched%% libvirt*}"
    log_count_exceeds "$TO" 'receive: resume' "$resumed" || die "$2 was not resumed on $TO"
    grep 'receive: resume' "$(log_of "$TO")" | tail -n 1
}

tiny_guest() {
    tiny_create tiny --kernel
    lab_wait_until 60 grep -a ^TICK "$QM_LAB_DIR/console/tiny.log" || die "no guest"
    check_order by_pacemaker tiny
    check_order by_quickmig tiny
    [[ $(grep -ac ^BOOT "$QM_LAB_DIR/console/tiny.log") == 1 ]] || die "it was rebooted"
    remove tiny
}

# QEMU completes its first save before anything can be read.
only_firmware() {
    tiny_create bios
    WHICH="tail" check_order by_quickmig bios
    remove bios
}

# Without --live-safe, QEMU before 9.0 has to copy a paused guest.
paused_copy() {
    vm_create paused lun stop_action=poweroff
    vm_start paused
    vm_remember paused
    check_order by_pacemaker paused
    vm_same_boot paused
    remove paused
}

# Without KVM, every QEMU would lose pages of its second node in a live copy.
numa_guest() {
    local from cell="<cell id='%d' cpus='%d' memory='96' unit='MiB'/>"
    # shellcheck disable=SC2059 # the format is ours
    lab vm-xml numa --memory 192 --vcpus 2 --fill 96 --dirty 10 \
        --disk-url "$(vm_lun numa-disk 64M)" |
        sed "s|<devices>|<cpu><numa>$(printf "$cell" 0 0 1 1)</numa></cpu>&|" \
            >"$QM_LAB_DIR/numa.xml"
    vm_vault_create numa lun
    configure "$(primitive numa VirtualMachine vault="${VM_VAULT[numa]}" \
        stop_action=poweroff -- allow-migrate=true -- start=180s stop=60s monitor=30s \
        migrate_to=300s migrate_from=180s)"
    vm_start numa
    vm_remember numa
    from=$(vm_node numa)
    vm_move numa "$([[ $from == n1 ]] && echo n2 || echo n1)"
    vm_same_boot numa
    log_count_exceeds "$from" 'numa: .*without KVM loses memory' 0 ||
        die "it was copied live"
    remove numa
}

never_ready() {
    local out=$QM_LAB_DIR/out
    say "QEMU does not start in time"
    DELAY=25 begin vm1
    is_refused on n3 quickmig move vm1 "$TO" --timeout 30 2>"$out" || die "it moved"
    end
    grep "$TO is not ready: its QEMU has not started" "$out" || die "$(<"$out")"
    is_false grep Suspended "$EVENTS" || die "vm1 was paused"
    lab_wait_until 60 is_false on "$TO" pgrep qemu-system || die "QEMU stays on $TO"
}

linux_guest() {
    direct_up
    vm_create vm1 lun mode=live stop_action=poweroff "migration_uri=$MIGRATION_URI" \
        -- --live-safe
    vm_start vm1
    vm_remember vm1
    DELAY=12 check_order by_quickmig vm1
    check_order by_quickmig vm1 --mode quick
    # Longer than a direct migration may stall.
    DELAY=33 check_order by_quickmig vm1 --mode direct
    never_ready
    vm_same_boot vm1
}

cluster_up 3
share_up
for node in $NODES; do
    on "$node" quickmigd
done
[[ $# -gt 0 ]] || read -ra steps <<<"tiny_guest $(with_all echo only_firmware paused_copy numa_guest linux_guest)"
for step in "$@" "${steps[@]}"; do
    "$step"
done
say "ok"
