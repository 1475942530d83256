# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""The memory of quickmig's resident processes must not grow."""
import collections
import contextlib
import pathlib
import re
import time

from watch import Violation

KINDS = {"quickmigd": rb"^\S*quickmigd *$",
         "launcher": rb"quickmigd --launcher",
         "copy of the CIB": rb"quickmig-pcmk serve",
         "watcher": rb"quickmigd --watch",
         "reporter": rb"quickmig-reporter"}
WARM_UP = 60        # seconds until a process has been through most of its work
JUDGED_FROM = 600   # seconds; sooner, a first use looks like a leak
GROWTH_MAX = 2048   # KiB; the CIB's history and the event log vary in size

Sample = collections.namedtuple("Sample", "time kib")


def heap_of(pid):
    """(start time, KiB), or None if it has ended."""
    with contextlib.suppress(OSError, TypeError):
        proc = pathlib.Path(f"/proc/{pid}")
        return ((proc / "stat").read_text().rpartition(")")[2].split()[19],
                int(re.search(r"RssAnon:\s*(\d+)",
                              (proc / "status").read_text())[1]))
    return None


class Residents:
    def __init__(self, lab):
        self.lab = lab
        self.samples = collections.defaultdict(list)    # by process

    def sample(self):
        for kind, pattern in KINDS.items():
            for node in set(self.lab.nodes) - ({"n2"} if self.lab.old
                                               else set()):
                for pid in self.lab.processes(node, pattern):
                    if heap := heap_of(pid):
                        self.samples[kind, node, pid, heap[0]].append(
                            Sample(time.time(), heap[1]))

    def lives(self, kind):
        """The first and last sample of each process, once it is warm."""
        for key, samples in self.samples.items():
            warm = [s for s in samples if s.time > samples[0].time + WARM_UP]
            if key[0] == kind and warm:
                yield warm[0], warm[-1]

    def judge(self):
        grown = []
        for kind in KINDS:
            lives = list(self.lives(kind))
            if not lives:
                continue
            growth = max(last.kib - first.kib for first, last in lives)
            longest = max(last.time - first.time for first, last in lives)
            print(f"{kind}: {len(lives)} processes, seen for up to "
                  f"{longest / 60:.0f} min, at most "
                  f"{max(last.kib for _, last in lives)} KiB, "
                  f"grown by at most {growth} KiB")
            if growth > GROWTH_MAX and longest > JUDGED_FROM:
                grown.append(f"{kind}: grown by {growth} KiB")
        if grown:
            raise Violation(", ".join(grown))
