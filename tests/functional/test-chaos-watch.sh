#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# What the chaos run would say if it had to: consoles on which something went
# wrong, made up; two busy QEMUs; boots and fencings without a cause. A seed has
# one story only. Its report.
set -euo pipefail
cd "$(dirname "$0")/../chaos"
python3 -B - <<'PY'
import collections
import os
import pathlib
import tempfile

import causes
import plan
import tally
import watch

A, B = "a" * 36, "b" * 36


def tick(boot, n, disk, bad=0):
    return (f"TICK boot={boot} n={n} us=1 pass=1 bad={bad} dirty=0 "
            f"disk={disk}\n").encode()


def boot(id_):
    return f"BOOT boot={id_} fill=16 dirty=0\n".encode()


def console(*pieces):
    said = []
    c = watch.Console("vm", said.append)
    for i, piece in enumerate(pieces):
        c.feed(piece, float(i))
    return c, said


def expect(what, said, word):
    if word is None and said or word and not any(word in s for s in said):
        raise SystemExit(f"FAIL: {what}: {said}")


start = boot(A) + tick(A, 1, 1) + tick(A, 2, 2)
c, said = console(start, tick(A, 3, 3))
expect("all is well", said, None)
assert (c.n, c.synced, len(c.boots)) == (3, [3], 1), vars(c)
c, said = console(start, tick(A, 3, 3)[:70], tick(A, 3, 3)[70:])
expect("a line in two pieces", said, None)
assert c.n == 3
c, said = console(start, boot(B) + tick(B, 1, 3))
expect("a reboot", said, None)
assert [b for _, b in c.boots] == [A, B]
c, said = console(start, b"TICK boot=" + boot(B)[5:] + tick(B, 1, 3))
expect("a reboot, its first line torn", said, None)
assert [b for _, b in c.boots] == [A, B]
c, said = console(start, boot(B) + tick(B, 1, 3) + tick(A, 3, 3))
expect("an old copy after a reboot", said, "two copies")
c, said = console(start, boot(B) + boot(A))
expect("a boot that begins again", said, "began twice")
c, said = console(start, tick(A, 3, 1))
expect("a forgotten write", said, "forgotten")
c, said = console(start, boot(B) + tick(B, 1, 1))
expect("a write forgotten by a reboot", said, "forgotten")
c, said = console(start, tick(A, 3, 3, bad=1))
expect("damaged memory", said, "damaged")
c, said = console(start, b"CORRUPT page=1\n")
expect("damaged memory, told", said, "damaged")
c, said = console(start, b"DISKERR disk=vda seq=3 n=-1 errno=5\n")
expect("an error of the disk", said, "saw an error")

c, said = console(start, tick(A, 1, 2))
expect("restored once more", said, None)
assert len(c.repeats) == 1
c, said = console(start, tick(A, 2, 1))
expect("restored once more, told a tick later", said, None)
c, said = console(start, tick(A, 2, 0))
expect("forgotten by a guest that was restored once more", said, "forgotten")
c, said = console(start, tick(A, 1, 2))
assert watch.repeats_explained(c.repeats, True)
assert not watch.repeats_explained(c.repeats, False)
c, said = console(start, *(tick(A, n, 2) for n in (1, 3, 2, 4, 3)))
assert not watch.repeats_explained(c.repeats, True), c.repeats

overlap = watch.Overlap()
row = [overlap.sample("vm", {1: 0.02, 2: seconds})
       for seconds in (0.0, 0.02, 0.02, 0.0, 0.02, 0.02, 0.02, 0.02)]
assert row == [False] * 7 + [True], row

vms = ["live1", "quick1", "dir1"]
story = [str(plan.make_round(7, n, vms)) for n in range(1, 400)]
assert story == [str(plan.make_round(7, n, vms)) for n in range(1, 400)]
assert story != [str(plan.make_round(8, n, vms)) for n in range(1, 400)]
text = "\n".join(story)
for kind in [*plan.ACTIONS, *plan.DISTURBANCES, *plan.LONG_FAULTS,
             "balanced placement", "clock of"]:
    assert f" {kind}" in text, kind
text = "\n".join(str(plan.make_round(7, n, vms, local=True)) for n in range(1, 50))
for kind in [*plan.PROCESS_FAULTS, *plan.FILE_FAULTS]:
    assert f" {kind} " in text, kind


def records(*changes):
    """One a second, from time 1 on.  Each: node, generation, old, new state."""
    r = causes.Records({})
    for now, change in enumerate(changes, 1):
        node, generation, old, new, *cause = change.split()
        r.feed(node, f"2026-11-28 19:07:04.823 VirtualMachine[797] {node} vm: "
               f"notice: migrate_to: record: {old} -> {new}, generation "
               f"{generation}: {' '.join(cause)}\n", now)
    return r


def excused(r, times=6):
    """For each step, the nodes whose loss would excuse a boot."""
    return [" ".join(node for node in ("n1", "n2") if causes.why_booted(
        r, "vm", [(at + 0.5, node, None, "lost")], 0, 9))
        for at in range(1, times)]


saving = "n1 1 OFF RUNNING", "n1 1 RUNNING SAVING"
restoring = *saving, "n1 1 SAVING SAVED", "n2 2 SAVED RESTORING"
moved = records(*restoring, "n2 2 RESTORING RUNNING")
assert moved.had_only_copy("vm", "n2", 6, since=4.5)
assert not moved.had_only_copy("vm", "n2", 9, since=6)
assert excused(moved) == ["n1", "n1", "", "", "n2"], excused(moved)
assert excused(records(*restoring, "n1 3 RESTORING SAVED"))[3] == ""
assert excused(records(*restoring, "n1 3 RUNNING RUNNING"))[3] == "n2"
direct = records(*saving, "n1 1 SAVING OFF direct migration: sent",
                 "n2 2 OFF RUNNING direct migration: guest runs")
assert excused(direct, 5) == ["n1", "n1 n2", "n2", "n2"], excused(direct, 5)
assert excused(records(*saving, "n1 1 SAVING OFF lost"), 4) == ["n1", "n1", ""]
for loss in (1.5, "n1", "other", "killed"), (0.5, "n1", "vm", "killed"):
    assert not causes.why_booted(moved, "vm", [loss], 1, 9), loss


def unexplained(fencings, hits, busy=True):
    return causes.unexplained_fencing(fencings, hits, lambda *_: busy)


once, twice = [(5, "n1")], [(5, "n1"), (9, "n1")]
assert unexplained(once, [(1, "n1")]) is None
for hits in [], [(1, "n2")], [(6, "n1")]:
    assert unexplained(once, hits) == (5, "n1"), hits
assert unexplained(twice, [(1, "n1")]) == (9, "n1")
assert unexplained(twice, [(1, "n1")], busy=False) is None
assert unexplained(twice, [(1, "n1"), (7, "n1")]) is None

path = pathlib.Path(tempfile.mkdtemp()) / "report.md"
path.write_text("# Title\n\nText.\n")
for seed, seconds in ((1, 3.4), (2, 9.0), (3, 5.0)):
    tally.add(path, tally.Run(
        seed, 10, 3, 5, collections.Counter(move=2), {"move": seconds}, 1,
        collections.Counter(), 0, 1.0, "" if seed < 3 else "round 5: no"))
rows = path.read_text().splitlines()
assert rows[:3] == ["# Title", "", "Text."], rows
assert [r[:4] for r in rows if tally.RUN_ROW.match(r)] == \
    ["| 1 ", "| 2 ", "| 3 "], rows
assert "| move | 6 | 9 s |" in rows, rows
assert sum(r.endswith("| none |") for r in rows) == 2, rows
path.unlink()
os.rmdir(path.parent)
PY
echo "ok"
