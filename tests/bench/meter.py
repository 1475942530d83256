# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""Counts the cluster's work during a step of a benchmark."""
import collections
import contextlib
import os
import pathlib
import re
import socket
import struct
import threading
import time

from benchlab import PacemakerLog, pacemaker_time, wait_until

NETLINK_CONNECTOR, PROC_EVENTS, LISTEN, NLMSG_DONE = 11, 1, 1, 3
FORK, EXEC, RENAME, SO_RCVBUFFORCE = 1, 2, 0x200, 33
OURS = re.compile(rb"([^\0]*/)?quickmig(d|/VirtualMachine|/Node)?\0")
READS = re.compile(rb"crm_mon|crm_resource|pcmk\0query\0$|cibadmin\0(-Q|--q)")
PERIODIC = (b"qm-survey", b"qm-report", b"qm-reconcile")
LINES = {
    "run": re.compile(r"Calculated transition (\d+)"),
    "write": re.compile(r"Diff: \+\+\+ (\S+)"),
    "state": re.compile(r"State transition \S+ -> (S_IDLE|S_POLICY_ENGINE)"),
    "result": re.compile(r"Result of (\w+) operation for vm\d+ on \w+: ok"),
    "timeout": re.compile(r"Result of (.*): Timed Out"),
}
Start = collections.namedtuple("Start", "time kind node parent argv periodic")


class CpuTime:
    """Of the whole machine, except for the guests that only keep running."""

    def __init__(self):
        fields = pathlib.Path("/proc/stat").read_text().split()
        self.ticks = sum(int(fields[i]) for i in (1, 2, 3, 6, 7))
        self.guests = {}
        for path in pathlib.Path("/proc").glob("[0-9]*/stat"):
            with contextlib.suppress(OSError):
                if "(qemu-system" in (text := path.read_text()):
                    self.guests[path] = sum(map(int, text.split()[13:15]))

    def seconds_since(self):
        now = CpuTime()
        guests = sum(now.guests[path] - self.guests[path]
                     for path in now.guests.keys() & self.guests.keys())
        return (now.ticks - self.ticks - guests) / os.sysconf("SC_CLK_TCK")


def proc_file(pid, name="cmdline"):
    with contextlib.suppress(OSError):
        return pathlib.Path(f"/proc/{pid}/{name}").read_bytes()
    return b""


class Programs(threading.Thread):
    """Every exec() on this machine, if the kernel reports them."""

    def __init__(self, lab):
        super().__init__(daemon=True)
        self.mark = f"QM_LAB_DIR={lab.dir}\0".encode()
        self.counts = collections.Counter()
        self.ours = {}                  # quickmig's processes: parent, node
        self.periodic = set()           # those of them that run by a timer
        self.log = []                   # what those have started
        self.start()

    def run(self):
        with socket.socket(socket.AF_NETLINK, socket.SOCK_DGRAM,
                           NETLINK_CONNECTOR) as events:
            os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(1))
            events.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 1 << 24)
            events.bind((0, PROC_EVENTS))
            events.send(struct.pack("IHHII4IHHI", 40, NLMSG_DONE, 0, 0, 0,
                                    PROC_EVENTS, 1, 0, 0, 4, 0, LISTEN))
            while True:
                self.count(*struct.unpack_from("I12x4xI16s", events.recv(99),
                                               36))

    def count(self, what, pid, rest):
        if what == FORK:
            thread, child = struct.unpack_from("II", rest)
            if thread == child and pid in self.ours:
                self.ours[child] = pid, self.ours[pid][1]
            elif thread == child:
                self.ours.pop(child, None)
            if thread == child:
                (self.periodic.add if pid in self.periodic
                 else self.periodic.discard)(child)
        elif what == RENAME and any(name in rest for name in PERIODIC):
            self.periodic.add(pid)
        elif what == RENAME and pid in self.ours and b"quickmig-io" in rest:
            self.record("io_helpers", pid, b"quickmig-io")
        elif what == EXEC:
            argv = proc_file(pid)
            self.counts["processes"] += 1
            self.counts["cib_reads"] += bool(READS.search(argv))
            if self.ours.get(pid, [0])[0]:
                self.record("own_programs", pid, argv)
            elif OURS.match(argv) and self.mark in proc_file(pid, "environ"):
                with contextlib.suppress(OSError):
                    self.ours[pid] = 0, os.readlink(f"/proc/{pid}/ns/uts")

    def record(self, kind, pid, argv):
        self.counts[kind] += 1
        parent, node = self.ours[pid]
        self.log.append(Start(time.time(), kind, node,
                              proc_file(parent), argv, pid in self.periodic))


class Meter:
    def __init__(self, lab):
        self.lab, self.programs = lab, Programs(lab)
        self.log = PacemakerLog(lab.dir)
        self.lines = {kind: [] for kind in LINES}

    def logged(self, kind, since=0):
        """The times and values of such lines in Pacemaker's logs."""
        for text in self.log.news():
            for name, pattern in LINES.items():
                for found in pattern.finditer(text):
                    start = text.rfind("\n", 0, found.start()) + 1
                    self.lines[name].append((pacemaker_time(
                        text[start:start + 19], time.time()), found[1]))
        return sorted(line for line in self.lines[kind] if line[0] >= since)

    def await_idle(self, since, quiet=0.5):
        def idle():
            when, state = self.logged("state")[-1]
            return (state == "S_IDLE" and
                    time.time() - max(when, since) > quiet)
        wait_until(600, "an idle cluster", idle, 0.2)

    def measure(self, step):
        """The step may return figures of its own."""
        cpu, before = CpuTime(), self.programs.counts.copy()
        began = time.time()
        own = step(began) or {}
        elapsed = time.time() - began
        return {"seconds": elapsed, "elapsed": elapsed,
                "cpu": cpu.seconds_since(),
                "scheduler_runs": len(self.logged("run", began)),
                "cib_writes": len({version for _, version
                                   in self.logged("write", began)}),
                **(self.programs.counts - before), **own}
