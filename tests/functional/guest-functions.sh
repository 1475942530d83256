# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# shellcheck shell=bash
#
# A guest that uses the disk behind a gate; sourced, on top of gate-functions.sh.
#
#   guest_build             before begin: the kernel comes over the network
#   guest_initrd SOURCE     ./initrd, whose /init is that program
#   guest_start [ARG...]    boots it with /dev/vda on the gate's vhost-user
#                           socket; its console is ./console, QEMU's process
#                           GUEST; WORDS: more for the kernel
#   guest_disk KIND         sets DISK_ARGS, for QEMU: vhost, nbd or an
#                           iscsi:// address
#   guest_says PATTERN      did it, since the last guest_mark?
#   guest_goes_on           a new round, and nothing bad
#   qmp COMMAND [ARGUMENTS] asks QEMU; prints what it returns

GUEST_DIR=${QM_LAB_CACHE:-$QM_SRC/tests/lab/.cache}/guest
VHOST=${QM_RUN_DIR:-/run/quickmig}/gate/${UUID:-}-vda.vhost.sock
GUEST_KIB=$((192 * 1024 + $("$QM_SRC/tests/lab/live-safe-kib")))
GUEST='' MARK=0 DISK_ARGS=()

guest_build() {
    requires gcc qemu-system-x86_64 flock
    mkdir -p "${GUEST_DIR%/*}"
    flock "${GUEST_DIR%/*}/lock" "$QM_SRC/tests/lab/guest/build" "$GUEST_DIR" ||
        fail "no kernel for a guest"
}

# An archive that follows another one replaces its files.
guest_initrd() {
    gcc -std=gnu23 -O2 -static -pthread -o init "$1" || fail "no guest"
    python3 - <<'PYTHON' | cat "$GUEST_DIR/initrd" - >initrd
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

guest_disk() {
    local again=reconnect-ms=1000 # since QEMU 9.2
    case $1 in
    vhost)
        printf '%s\n' 9.2 "$(qemu-system-x86_64 --version | awk 'NR == 1 { print $4 }')" |
            sort -CV || again=reconnect=1
        DISK_ARGS=(-chardev "socket,id=c,path=$VHOST,$again"
            -device "vhost-user-blk-pci,chardev=c,num-queues=${QUEUES:-2}") ;;
    nbd)
        DISK_ARGS=(-blockdev "driver=nbd,node-name=d,server.type=unix,server.path=$SOCK,cache.direct=on"
            -device "virtio-blk-pci,drive=d,iothread=io") ;;
    iscsi://*)
        local rest=${1#iscsi://}
        DISK_ARGS=(-blockdev "driver=iscsi,node-name=d,transport=tcp,portal=${rest%%/*},target=$(cut -d/ -f2 <<<"$rest"),lun=${rest##*/},cache.direct=on"
            -device "virtio-blk-pci,drive=d,iothread=io") ;;
    esac
}

guest_start() {
    local memory="memory-backend-memfd,id=m,size=$((GUEST_KIB * 1024)),share=on"
    [[ ${#DISK_ARGS[@]} -gt 0 ]] || guest_disk vhost
    rm -f qmp.sock
    : >>console
    qemu-system-x86_64 -machine q35,memory-backend=m -accel tcg,thread=multi \
        -m "${GUEST_KIB}k" -object "$memory" -nodefaults -display none -no-reboot \
        -kernel "$GUEST_DIR/vmlinux" -initrd initrd \
        -append "$("$QM_SRC/tests/lab/kernel-options") ${WORDS:-}" \
        -chardev file,id=console,path=console,append=on -serial chardev:console \
        -qmp unix:qmp.sock,server=on,wait=off -object iothread,id=io \
        "${DISK_ARGS[@]}" "$@" >>qemu.out 2>&1 &
    # shellcheck disable=SC2034 # for the tests
    GUEST=$!
}

guest_mark() {
    MARK=$(wc -c <console)
}

guest_says() {
    tail -c "+$((MARK + 1))" console | grep -aEq "$1"
}

guest_goes_on() {
    guest_mark
    wait_until "${1:-30}" guest_says "^ROUND" ||
        fail "the guest stands still: $(tail -n 3 console; tail -n 5 qemu.out)"
    ! grep -a BAD console || fail "the guest's disk"
}

qmp() {
    python3 - "$@" <<'PYTHON'
import json, socket, sys

s = socket.socket(socket.AF_UNIX)
s.settimeout(60)
s.connect("qmp.sock")
f = s.makefile("rw")
f.readline()
for command in ({"execute": "qmp_capabilities"},
                {"execute": sys.argv[1],
                 "arguments": json.loads((sys.argv[2:] or ["{}"])[0])}):
    f.write(json.dumps(command) + "\n")
    f.flush()
    answer = json.loads(f.readline())
    while "event" in answer:
        answer = json.loads(f.readline())
print(json.dumps(answer.get("return", answer)))
sys.exit("error" in answer)
PYTHON
}
