#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# The disk log checker finds what it is there for: damage, gaps, late writes of
# an earlier boot, lost synced blocks; and accepts a torn tail and a wrap.
set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd)
command -v python3 >/dev/null || {
    echo "SKIP: no python3"
    exit 77
}

python3 - "$here/../lab/disklog" <<'PY'
import json
import struct
import subprocess
import sys
import tempfile
import zlib

failed = 0


def block(seq, boot, after=bytes(4096), time=0):
    b = bytearray(struct.pack("<QQq40sI4s", 0x31474F4C4B534451, seq, time,
                              boot.encode(), 0, after[64:68]).ljust(4096, b"x"))
    b[64:68] = struct.pack("<I", zlib.crc32(bytes(b)))
    return bytes(b)


def log(*boots, size=32):
    """boots: (id, number of blocks)...; returns a list of blocks."""
    disk, seq = [bytes(4096)] * size, 0
    for boot, count in boots:
        for _ in range(count):
            seq += 1
            disk[(seq - 1) % size] = block(seq, boot, disk[(seq - 2) % size])
    return disk


def expect(what, disk, ok, *args, **fields):
    global failed
    with tempfile.NamedTemporaryFile() as f:
        f.write(b"".join(disk))
        f.flush()
        done = subprocess.run([sys.argv[1], f.name, *args], text=True,
                              capture_output=True, check=False)
    result = json.loads(done.stdout)
    good = result["ok"] == ok and done.returncode == (0 if ok else 1) and \
        all(result[k] == v for k, v in fields.items())
    print("ok" if good else "FAIL", what, result.get("error", ""))
    failed += not good


def changed(disk, at, new):
    return disk[:at] + [new] + disk[at + 1:]


def overwritten(disk, boot, first, count):
    """A stale copy continues its own log."""
    for seq in range(first, first + count):
        disk = changed(disk, (seq - 1) % len(disk),
                       block(seq, boot, disk[(seq - 2) % len(disk)], time=1))
    return disk


def damaged(b):
    return b[:2000] + b"?" + b[2001:]


two = log(("A", 10), ("B", 5))
expect("an empty disk", log(), True, blocks=0)
expect("two boots", two, True, blocks=15, last=15)
expect("a torn tail", changed(two, 14, damaged(two[14])), True, last=14,
       torn_tail=True)
expect("damage", changed(two, 5, damaged(two[5])), False)
expect("a hole", changed(two, 5, bytes(4096)), False)
expect("a hole at the start", changed(two, 0, bytes(4096)), False)
expect("a late write of boot A", changed(two, 12, block(13, "A")), False)
expect("a late write behind the end", changed(two, 20, block(21, "A")), False)
expect("late writes directly behind boot A's own",
       overwritten(log(("A", 5), ("B", 25)), "A", 6, 21), False, last=26)
expect("one such write", overwritten(two, "A", 11, 1), False, last=11)
expect("a second copy of the same boot", overwritten(two, "B", 12, 2), False,
       last=13)
expect("an old block again", changed(two, 12, block(3, "A")), False)
expect("a lost synced block", two, False, "--min-seq", "16")
expect("all synced blocks", two, True, "--min-seq", "15")
wrapped = log(("A", 40), ("B", 10))
expect("a wrap", wrapped, True, first=19, last=50, blocks=32)
expect("late writes after a wrap", overwritten(wrapped, "A", 41, 3), False,
       last=43)
expect("damage after a wrap", changed(wrapped, 3, damaged(wrapped[3])), False)
expect("a torn block after a wrap", changed(wrapped, 18, damaged(wrapped[18])),
       True, last=50, torn_tail=True)
expect("an exactly full disk", log(("A", 32)), True, blocks=32)
sys.exit(1 if failed else 0)
PY
