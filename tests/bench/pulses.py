#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""Logs the pulses of tests/host/guest.c, by this machine's clock.

pulses.py PORT prints "gap MS" when they begin to come from another QEMU, and
"write TIME" at that QEMU's first disk write.
"""
import socket
import sys
import time

with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as listener:
    listener.bind(("127.0.0.1", int(sys.argv[1])))
    current, written, last = None, False, time.monotonic()
    while True:
        data, sender = listener.recvfrom(64)
        now = time.monotonic()
        if sender != current:
            current, written = sender, False
            print(f"gap {(now - last) * 1000:.0f}", flush=True)
        if b"W" in data and not written:
            written = True
            print(f"write {time.time() * 1000:.0f}", flush=True)
        last = now
