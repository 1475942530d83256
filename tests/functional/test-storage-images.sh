#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# qemu-img reads and writes LUNs without an iSCSI driver of its own, as on RHEL.
# shellcheck source-path=SCRIPTDIR source=storage-functions.sh
. "${QM_SRC:?the source directory}/tests/functional/storage-functions.sh"
requires qemu-img qemu-io
begin "$@"

image() { # URL PROGRAM ARGUMENT...
    "$QM_BUILD/tests/functional/image-tool" "$@"
}

restore() { # URL
    image "$1" qemu-img convert -t directsync -O raw -n -W "$TMPDIR/backup" @
}

mkdir -p /etc/iscsi
echo InitiatorName=iqn.2026-01.org.example:node1 >/etc/iscsi/initiatorname.iscsi
for driver in /usr/lib/*/qemu/block-iscsi.so; do
    [[ ! -e $driver ]] || mount --bind /dev/null "$driver"
done
tgt_start
target "$TMPDIR/lun1" 16M
tgt_lun 1 2 "$TMPDIR/lun2" 16M 4096
tgt_target 2 "$IQN.chap"
tgt_lun 2 1 "$TMPDIR/lun3" 16M
tgt_account 2 joe open-sesame-12
is_refused qemu-img info "$URL" || fail "qemu-img still has its driver"
head -c 5000000 /dev/urandom >"$TMPDIR/backup"
truncate -s 16M "$TMPDIR/backup"

step "there and back: 512 and 4096 bytes a block, CHAP"
lun=0
for url in "$URL" "${URL%1}2" "${URL%/1}.chap/1"; do
    [[ $url != *chap* ]] || export IMAGE_TOOL_USER=joe IMAGE_TOOL_SECRET=open-sesame-12
    lun=$((lun + 1))
    head -c 16M /dev/urandom 1<>"$TMPDIR/lun$lun"
    restore "$url" || fail "$url: not written"
    cmp "$TMPDIR/backup" "$TMPDIR/lun$lun" || fail "$url: wrong data"
    image "$url" qemu-img convert -O raw @ "$TMPDIR/copy" || fail "$url: not read"
    cmp "$TMPDIR/backup" "$TMPDIR/copy" || fail "$url: wrong copy"
done
unset IMAGE_TOOL_USER

step "the target restarts between two writes"
mkfifo "$TMPDIR/commands"
# shellcheck disable=SC2016 # for that shell
image "$URL" sh -c 'exec qemu-io "$0" <"$1"' @ "$TMPDIR/commands" &
writer=$!
exec 7>"$TMPDIR/commands"
echo "write -P 0x31 0 64k" >&7
head -c 64k /dev/zero | tr '\0' 1 >"$TMPDIR/ones"
wait_until 20 cmp -s -n 65536 "$TMPDIR/lun1" "$TMPDIR/ones" || fail "nothing was written"
tgt_kill
tgt_start 7>&- # else qemu-io never sees its end
target "$TMPDIR/lun1" 16M
echo "write -P 0x32 64k 64k" >&7
exec 7>&-
wait $writer || fail "the copy has failed"
node 0 check 1 0 65536 check 2 65536 65536 || fail "a write is missing"

step "a reservation keeps it out, and is named"
node 2 acquire
is_refused restore "$URL" 2>"$TMPDIR/said" || fail "it wrote to a reserved LUN"
grep "another initiator holds it" "$TMPDIR/said" || fail "no cause: $(<"$TMPDIR/said")"
