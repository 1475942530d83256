#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# extended
# timeout: 600
#
# quickmig send keeps LUKS disks encrypted and intact in every mode: raw and
# qcow2, with <encryption> in <source> and next to it, and as a backing image.

# shellcheck source=send-image-functions.sh
. "$(dirname "$0")/send-image-functions.sh"

UUID=5d1b1f0e-6c0a-4c57-9d3e-0a4f5e0c7b11
LUKS="<encryption format='luks'>
    <secret type='passphrase' uuid='$UUID'/></encryption>"
KEY="--object secret,id=key,file=/run/passphrase"
RAW="$KEY --image-opts driver=luks,key-secret=key,file.filename"
QCOW2="$KEY --image-opts driver=qcow2,encrypt.key-secret=key,file.filename"

secret() { # NODE
    on "$1" sh -ec "printf sesame >/run/passphrase; cat >/run/secret.xml
        virsh -q 'secret-define /run/secret.xml;
            secret-set-value $UUID --file /run/passphrase --plain'" \
        <<<"<secret private='yes'><uuid>$UUID</uuid></secret>"
}

# QEMU's timing of the key derivation fails now and then on a coarse CPU clock.
create() { # OPTIONS FILE
    lab_wait_until 60 images n1 "qemu-img create -q $KEY $1 $2 4M" ||
        fail "no encrypted image"
}

make_raw() {
    secret n1
    create "-f luks -o key-secret=key,iter-time=10" a.img
    images n1 "qemu-io $RAW=a.img -c 'write -q -P 65 0 64k'"
}

no_clear_text() { # NODE
    local code=0
    images "$1" "grep -lE 'A{64}|B{64}' *" || code=$?
    ((code == 1)) || fail "clear text on $1"
}

# What the guest writes on NODE is encrypted with the key of what it had before.
intact() { # NODE IMAGE OFFSET
    guest_io "$1" vda "write -P 66 $3 64k"
    guest_io "$1" vda flush
    holds "$1" "$2" 65 0
    holds "$1" "$2" 66 "$3"
    no_clear_text "$1"
}

every_mode() { # IMAGE
    secret n2
    send n1 n2 --offline --verify --delete-disks || fail "not sent offline"
    virsh_on n2 start vm1
    intact n2 "$1" 1M
    send n2 n1 --mode quick --delete-disks || fail "not sent quickly"
    intact n1 "$1" 2M
    send n1 n2 --live --delete-disks || fail "not sent live"
    intact n2 "$1" 3M
    virsh_on n2 "destroy vm1; start vm1"
    intact n2 "$1" 512k
    nothing_left n1
}

raw() {
    make_raw
    define vm1 "$(disk vda a.img raw "$LUKS")"
    refused "n2 does not have its LUKS secret $UUID" --offline
    every_mode "$RAW=a.img"
}

qcow2() {
    secret n1
    create "-f qcow2 -o encrypt.format=luks,encrypt.key-secret=key \
        -o encrypt.iter-time=10" a.qcow2
    images n1 "qemu-io $QCOW2=a.qcow2 -c 'write -q -P 65 0 64k'"
    define vm1 "$(disk vda a.qcow2 qcow2 '' "$LUKS")"
    every_mode "$QCOW2=a.qcow2"
}

encrypted_backing() {
    make_raw
    secret n2
    define vm1 "$(disk vda a.img raw "$LUKS")"
    virsh_on n1 "start vm1; snapshot-create-as vm1 top --disk-only --no-metadata"
    send n1 n2 --mode quick --delete-disks || fail "not sent quickly"
    no_clear_text n2
    virsh_on n2 "destroy vm1; start vm1"
    send n2 n1 --live --delete-disks || fail "not sent live"
    intact n1 "$QCOW2=a.top" 1M
}

# The guest writes to the overlay, then the command and the VM are killed.
interrupted() {
    make_raw
    secret n2
    define vm1 "$(disk vda a.img raw '' "$LUKS")"
    virsh_on n1 start vm1
    lab limit n1 1mbit cluster
    on n1 sh -c "echo \$\$ >/run/send.pid
        exec quickmig send vm1 $(uri n2) --mode quick" &
    lab_wait_until 120 on n2 test -e $IMAGES/a.img || fail "it does not copy"
    on n1 pkill -KILL -F /run/send.pid
    wait $! || :
    lab limit n1 none cluster
    guest_io n1 vda "write -P 66 1M 64k"
    virsh_on n1 destroy vm1
    no_clear_text n1
    on n1 quickmig cancel vm1 || fail "not cancelled"
    nothing_left n1 a.img
    holds n1 "$RAW=a.img" 66 1M
    virsh_on n1 start vm1
    intact n1 "$RAW=a.img" 2M
}

cases=(raw)
more=(qcow2 encrypted_backing interrupted)
! wants_all "${more[@]}" || cases+=("${more[@]}")
run_cases "${cases[@]}"
