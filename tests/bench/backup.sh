#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# Backs up a running VM and restores it, with quickmig and with the plain tools, in turns.
# Half of its data compresses.  Prints each round's milliseconds, including a sync.
#
#   backup.sh [qcow2|lun] [GIB] [ROUNDS]
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../cluster/lib.sh"
# shellcheck source=tests/cluster/tools.sh
. "$QM_SRC/tests/cluster/tools.sh"
KIND=${1:-qcow2} GIB=${2:-4} ROUNDS=${3:-3} OUT=$SHARED/out
exec 3>&1 >&2

measure() { # NAME COMMAND...
    local began
    sync -f "$QM_LAB_DIR"
    began=$(now_wall_ms)
    "${@:2}"
    sync -f "$QM_LAB_DIR"
    echo "$KIND $1 $(($(now_wall_ms) - began))" >&3
}

back_up_qcow2() {
    on n1 virtnbdbackup -n -d vm -l full --compress -o "$OUT/plain"
}

# It exits before its qemu-nbd does.
restore_qcow2() {
    on n1 virtnbdrestore -n -i "$OUT/plain" -o "$OUT/restored" --logfile /dev/null
    lab_wait_until 60 is_false on n1 pgrep qemu-nbd
}

back_up_lun() {
    local socket=/var/lib/libvirt/qemu/backup
    on n1 virsh backup-begin vm /dev/stdin <<<"<domainbackup mode='pull'>
        <server transport='unix' socket='$socket'/><disks><disk name='vda' type='file'>
        <scratch file='$socket.vda'/></disk></disks></domainbackup>"
    on n1 qemu-img convert -W -c -O qcow2 -o compression_type=zstd \
        "nbd+unix:///vda?socket=$socket" "$OUT/plain"
    on n1 virsh domjobabort vm
}

restore_lun() {
    on n1 quickmig release vm
    on n1 qemu-img convert -n -W -t none -O raw "$OUT/plain" "$(lab lun url vm)"
}

cluster_up 1
on n1 quickmig pool add vms "$SHARED/vaults"
tiny_define n1 source
python3 -c 'import os, sys
for _ in range(int(sys.argv[1]) * 1024 - 1):
    sys.stdout.buffer.write(os.urandom(1 << 19) + b"text" * (1 << 17))' "$GIB" >>"$QM_LAB_DIR/tiny"
qemu-img convert -f raw -O qcow2 "$QM_LAB_DIR/tiny" "$QM_LAB_DIR/shared/source.qcow2"
rm "$QM_LAB_DIR/tiny"
on n1 quickmig protect source --stopped --force
disk=()
[[ $KIND == qcow2 ]] || disk=(--disk "vda=$(lab lun create vm "${GIB}G")")
on n1 quickmig clone source vm "${disk[@]}"
on n1 quickmig remove source --yes
on n1 rm "$SHARED/source.qcow2"
for ((round = 0; round < ROUNDS; round++)); do
    on n1 mkdir "$OUT"
    on n1 quickmig start vm
    measure "backup plain" "back_up_$KIND"
    measure "backup quickmig" on n1 quickmig backup vm "$OUT" --new-destination
    on n1 quickmig poweroff vm
    measure "restore plain" "restore_$KIND"
    on n1 rm -rf "$OUT/plain" "$OUT/restored"
    measure "restore quickmig" on n1 quickmig restore vm "$OUT" --yes
    on n1 quickmig restore vm --delete-old
    on n1 rm -r "$OUT"
done
