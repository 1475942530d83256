#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# extended
# timeout: 120
#
# A guest deletes a file and trims its file system: the storage has the blocks
# again, and the file system is whole.

# shellcheck source-path=SCRIPTDIR source=gate-functions.sh
. "${QM_SRC:?the source directory}/tests/functional/gate-functions.sh" || exit 1
requires gcc mkfs.ext4 e2fsck qemu-system-x86_64 flock
# The kernel comes over the network, which is not there later.
GUEST=${QM_LAB_CACHE:-$QM_SRC/tests/lab/.cache}/guest
mkdir -p "${GUEST%/*}"
flock "${GUEST%/*}/lock" "$QM_SRC/tests/lab/guest/build" "$GUEST" ||
    fail "no kernel for a guest"
begin "$@"

# An archive that follows another one replaces its files.
make_initrd() {
    gcc -std=gnu23 -O2 -static -o init "$QM_SRC/tests/functional/fstrim-init.c" ||
        fail "no guest"
    python3 - <<'PYTHON' | cat "$GUEST/initrd" - >initrd
import sys

with open("init", "rb") as file:
    data = file.read()
for number, name, mode, body in ((1, b"init\0", 0o100755, data),
                                 (0, b"TRAILER!!!\0", 0, b"")):
    fields = [number, mode, 0, 0, 1, 0, len(body), 0, 0, 0, 0, len(name), 0]
    head = b"070701" + b"".join(b"%08x" % f for f in fields) + name
    for part in (head, body):
        sys.stdout.buffer.write(part + bytes(-len(part) % 4))
PYTHON
}

allocated() { # MiB of the LUN's file
    du -m lun1 | cut -f 1
}

step "a file system with a large file"
tgt_thin 1 1
mkdir files
head -c 40M /dev/urandom >files/large
echo "to be kept" >files/small
mkfs.ext4 -q -F -d files lun1 || fail "no file system"
before=$(allocated)
[[ $before -ge 40 ]] || fail "$before MiB are allocated"

step "the guest"
gate ""
ready
make_initrd
qemu-system-x86_64 -machine q35 -accel tcg -m 192 -nodefaults -display none \
    -no-reboot -kernel "$GUEST/vmlinux" -initrd initrd \
    -append "$("$QM_SRC/tests/lab/kernel-options")" -serial file:console \
    -blockdev "driver=nbd,node-name=n,server.type=unix,server.path=$SOCK,discard=unmap" \
    -blockdev driver=raw,node-name=f,file=n,discard=unmap \
    -device virtio-blk-pci,drive=f >qemu.out 2>&1 || fail "$(<qemu.out)"
grep -q DONE console || fail "the guest: $(<console) $(<qemu.out)"
stop

step "$before MiB before, $(allocated) now"
[[ $(allocated) -lt $((before - 35)) ]] || fail "not given back"
e2fsck -fn lun1 >fsck.out 2>&1 || fail "damaged: $(<fsck.out)"
debugfs -R "cat small" lun1 2>/dev/null | grep -q "to be kept" || fail "small"
echo "shown: faults: fstrim in a guest: thin storage has the blocks again"
CLEANUP=()
echo PASS
