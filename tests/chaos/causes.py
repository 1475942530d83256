# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""Which fencings and cold boots of a chaos round have a cause.

doc/internals/excuses.md lists every cause that is accepted here.
"""
import collections
import re
import threading
import time

RECORD = re.compile(r"\S+ \S+ \S+ \S+ (\S+): .*record: (\w+) -> (\w+), "
                    r"generation (\d+): (.*)")
Record = collections.namedtuple("Record", "time node old new generation cause")


class Records(threading.Thread):
    """Follows the VMs' records in the nodes' logs.  A node's clock may be
    wrong, so a line has the time at which it was read."""
    PERIOD = 0.02

    def __init__(self, logs):
        """logs: {node: path}"""
        super().__init__(daemon=True)
        self.logs = logs
        self.offsets = dict.fromkeys(logs, 0)
        self.of = collections.defaultdict(list)  # VM: Records, in order
        self.lock = threading.Lock()

    def run(self):
        while True:
            self.now()
            time.sleep(self.PERIOD)

    def now(self):
        """Returns a time by which all that was logged has been read."""
        with self.lock:
            for node, path in self.logs.items():
                try:
                    with open(path, "rb") as log:
                        log.seek(self.offsets[node])
                        data = log.read()
                except FileNotFoundError:
                    continue
                data = data[:data.rfind(b"\n") + 1]
                self.offsets[node] += len(data)
                self.feed(node, data.decode(errors="replace"), time.time())
            return time.time()

    def feed(self, node, text, now):
        for match in filter(None, map(RECORD.match, text.splitlines())):
            vm, old, new, generation, cause = match.groups()
            self.of[vm] = sorted(
                [*self.of[vm], Record(now, node, old, new, int(generation),
                                      cause)], key=lambda r: r.generation)

    def runs_on(self, vm, node):
        """For a VM whose last records are missing from the log."""
        now = self.now()
        with self.lock:
            self.of[vm].append(self.of[vm][-1]._replace(
                time=now, node=node, old="RUNNING", new="RUNNING", cause=""))

    def had_only_copy(self, vm, node, when, since=0):
        """Of the guest's memory, which it has got after since.  A committed
        image outlasts any node."""
        records = self.of[vm]
        last = max((i for i, r in enumerate(records) if r.time <= when),
                   default=None)
        if last is None or records[last].time < since:
            return False
        record, following = records[last], records[last + 1:last + 2]
        state = record.new
        if state == "RESTORING" and following:  # it may die before it logs
            state = following[0].old
        if state in ("RUNNING", "SAVING") and record.node == node:
            return True
        # The end of a direct migration: the source's QEMU has exited.
        return record.node != node and any(
            r.new == "OFF" and r.cause.startswith("direct migration")
            for r in [record, *following[:state == "SAVING"]])


def unexplained_fencing(fencings, hits, holds_a_vm):
    """The first (time, node) that no fault in hits explains, or None.

    A fault explains further fencings only while they cost nothing: Pacemaker
    repeats one whose result it has missed."""
    for when, node in fencings:
        faults = [at for at, hit in hits if hit == node and at <= when]
        if not faults or any(
                fenced == node and max(faults) <= at < when and
                holds_a_vm(node, when, at) for at, fenced in fencings):
            return when, node
    return None


def why_booted(records, vm, losses, since, when):
    """losses: (time, node, VM or None for all, text).  None: no cause."""
    return next((text for at, node, victim, text in losses
                 if victim in (None, vm) and since <= at <= when and
                 records.had_only_copy(vm, node, at)), None)
