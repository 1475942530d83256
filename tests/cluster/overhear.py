# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""overhear.py INTERFACE TEXT FILE

Creates FILE and reads a lab node's packets until FILE is removed. Prints how
many bytes it saw, and how often TEXT was among them.
"""
import pathlib
import socket
import sys

ETH_P_ALL = 3
SO_RCVBUFFORCE = 33

interface, text, flag = sys.argv[1:]
flag = pathlib.Path(flag)
total = hits = 0
with socket.socket(socket.AF_PACKET, socket.SOCK_RAW) as tap:
    tap.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 512 << 20)
    tap.bind((interface, ETH_P_ALL))
    tap.settimeout(0.2)
    flag.touch()
    while flag.exists():
        try:
            packet = tap.recv(1 << 17)
        except TimeoutError:
            continue
        total += len(packet)
        hits += packet.count(text.encode())
print(total, hits)
