# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""Prints the mean size of the TLS records in a QEMU migration, in bytes.

usage: tls-records.py DIRECTORY
"""
import json
import os
import socket
import struct
import subprocess
import sys
import threading
from pathlib import Path

MIB = 32
TLS = {"execute": "migrate-set-parameters",
       "arguments": {"tls-creds": "tls", "tls-hostname": "localhost"}}


def start_qemu(directory, endpoint, *options):
    qemu = subprocess.Popen(
        ["qemu-system-x86_64", "-S", "-nodefaults", "-display", "none",
         "-qmp", "stdio", "-m", str(MIB), "-M", "pc,memory-backend=ram",
         "-object", f"memory-backend-file,id=ram,size={MIB}M,share=off,"
         f"mem-path={directory}/ram",
         "-object", f"tls-creds-psk,id=tls,endpoint={endpoint},"
         f"dir={directory}", *options],
        stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
    call(qemu, {"execute": "qmp_capabilities"})
    call(qemu, TLS)
    return qemu


def call(qemu, request):
    print(json.dumps(request), file=qemu.stdin, flush=True)
    while "return" not in (reply := json.loads(qemu.stdout.readline())):
        if "error" in reply:
            sys.exit(reply["error"]["desc"])


def pass_back(destination, source):
    while data := destination.recv(65536):
        source.sendall(data)


def mean_record(source, destination):
    """Forwards records until the guest's memory has passed."""
    threading.Thread(target=pass_back, args=(destination, source),
                     daemon=True).start()
    stream, records, total = source.makefile("rb"), 0, 0
    while total < MIB << 20:
        head = stream.read(5)
        body = stream.read(struct.unpack("!BHH", head)[2])
        destination.sendall(head + body)
        records, total = records + 1, total + len(body)
    return total // records


def main(directory):
    (directory / "ram").write_bytes(os.urandom(MIB << 20))
    (directory / "keys.psk").write_text(f"qemu:{os.urandom(32).hex()}\n")
    sender = start_qemu(directory, "client")
    receiver = start_qemu(directory, "server", "-incoming", "defer")
    relay = socket.socket(socket.AF_UNIX)
    destination = socket.socket(socket.AF_UNIX)
    try:
        relay.bind(f"{directory}/relay")
        relay.listen()
        call(receiver, {"execute": "migrate-incoming",
                        "arguments": {"uri": f"unix:{directory}/in"}})
        destination.connect(f"{directory}/in")
        call(sender, {"execute": "migrate",
                      "arguments": {"uri": f"unix:{directory}/relay"}})
        print(mean_record(relay.accept()[0], destination))
    finally:
        for qemu in sender, receiver:
            qemu.kill()
            qemu.wait()


main(Path(sys.argv[1]))
