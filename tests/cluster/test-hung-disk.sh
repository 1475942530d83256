#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: each case waits for a disk that does not answer
# timeout: 400
#
# A migration is refused while a disk without a gate hangs: a network disk, or a
# block device.  The guest keeps running, and migrates once the disk is back.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"

SERVER=

end_server() {
    [[ -z $SERVER ]] || kill -KILL "$SERVER" || true
    SERVER=
}

clean_up() {
    local code=$?
    set +e
    end_server
    (exit "$code")
    cluster_down
}

# serve NAME NAMESPACE... -- EXPORT-OPTION...: exports a new image.
serve() {
    local image=$QM_LAB_DIR/shared/$1.img pid=$QM_LAB_DIR/$1.pid enter=()
    shift
    while [[ $1 != -- ]]; do
        enter+=("$1")
        shift
    done
    truncate -s 64M "$image"
    "${enter[@]}" qemu-storage-daemon --daemonize --pidfile "$pid" \
        --blockdev "file,node-name=disk,filename=$image" "${@:2}"
    SERVER=$(pgrep -f -- "^qemu-storage-daemon .*--pidfile $pid")
}

# create NAME TYPE SOURCE: a VM whose disk is <disk type=TYPE> with SOURCE.
create() {
    lab vm-xml "$1" --disk-file /placeholder |
        sed "s|<disk type='file'|<disk type='$2'|
             s|<source file='/placeholder'/>|$3|" >"$QM_LAB_DIR/$1.xml"
    vm_vault_create "$1" dir
    configure "$(primitive "$1" VirtualMachine vault="${VM_VAULT[$1]}" -- \
        allow-migrate=true target-role=Stopped -- start=180s stop=300s \
        monitor=30s migrate_to=300s migrate_from=180s)"
    vm_start "$1"
}

refused_while_hung() { # NAME
    local here there said
    here=$(vm_node "$1")
    there=$([[ $here == n1 ]] && echo n2 || echo n1)
    vm_remember "$1"
    kill -STOP "$SERVER"
    said=$(on "$here" quickmig move "$1" "$there" --timeout 60 2>&1) &&
        die "moved: $said"
    say "$said"
    [[ $said == *"disk vda"*"does not respond"* ]] || die "no reason given"
    [[ $(on "$here" virsh domstate "$1") == running ]] || die "it is paused"
    [[ $(vm_record "$1" state) == RUNNING ]] || die "a save has begun"
    kill -CONT "$SERVER"
    vm_wait_node "$1" "$here"
    vm_same_boot "$1"
    on "$here" quickmig move "$1" "$there" || die "no move after the repair"
    vm_same_boot "$1"
    on "$here" quickmig poweroff "$1"
    end_server
}

network_disk() {
    serve vm1 on sw -- \
        --nbd-server addr.type=inet,addr.host=10.78.0.254,addr.port=10809 \
        --export nbd,id=e,node-name=disk,writable=on
    create vm1 network "<source protocol='nbd' name='disk'><host \
name='10.78.0.254'/></source>"
    refused_while_hung vm1
}

# A loop device over a FUSE export, which only its server's namespace has.
block_device() {
    local export=$QM_LAB_DIR/export device=$QM_LAB_DIR/shared/device loop
    touch "$export"
    serve vm2 unshare --mount -- \
        --export "fuse,id=e,node-name=disk,writable=on,mountpoint=$export"
    loop=$(nsenter --mount --target "$SERVER" \
        losetup --find --show --direct-io=on "$export")
    [[ $(blockdev --getsize64 "$loop") -gt 0 ]] || die "$loop is empty"
    exec 9<"$loop" # the kernel frees it at the last close
    losetup --detach "$loop"
    mknod -m 666 "$device" b "$(stat -c %Hr "$loop")" "$(stat -c %Lr "$loop")"
    create vm2 block "<source dev='$SHARED/device'><seclabel model='dac' \
relabel='no'/></source>"
    refused_while_hung vm2
}

cluster_up 3
trap clean_up EXIT
node_daemons_up
network_disk
block_device
