# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""Guests, and the invariants that are checked whenever one runs.

A guest counts its writes, in its memory and on its disk.  It writes right
after each resume, and right before each pause.  No image lock protects the
disk, so only quickmig does.
"""
import os

from .kernel import Failure


class Guest:
    """All copies of one VM."""

    def __init__(self, world, name):
        self.world, self.name = world, name
        self.runs_in = None             # a Qemu
        self.latest = None              # the Qemu that ran it last
        self.killed = []                # Qemus, by a crash or a poweroff
        self.boots = 0
        self.broken_on = ()             # nodes where its QEMU does not start
        self.pieces = 8                 # of memory: more than a pipe holds
        self.slowness = 1               # of copies and shutdowns
        self.deaf = False               # to the power button
        self.exit_time = 0              # of its QEMU, seconds
        self.blockers = []              # of migration, as QEMU lists them

    def place(self):
        return self.runs_in.node.name if self.runs_in else None

    def deliver(self, qemu):
        """The kernel sends a queued write even after QEMU has exited.  The
        server's locks count only if quickmig has not chosen that exit."""
        if (self.latest.node is not qemu.node and
                not (qemu in self.killed and qemu.node.has_locks)):
            raise Failure(f"a late write of {self.name} arrives from "
                          f"{qemu.node.name}")

    def write(self, qemu):
        if qemu.node.cut:
            if qemu.node.up:
                qemu.node.queued[self] = qemu
            return
        with open(qemu.disks[0], "r+b", buffering=0) as disk:
            count = int.from_bytes(disk.read(8), "big")
            if qemu.memory not in (None, count):
                raise Failure(f"{self.name} runs on {qemu.node.name} with "
                              "memory that is older than its disk")
            qemu.memory = count + 1
            os.pwrite(disk.fileno(), qemu.memory.to_bytes(8, "big"), 0)
        os.utime(qemu.disks[0], (self.world.kernel.wall,) * 2)

    def run(self, qemu):
        if self.runs_in:
            raise Failure(f"{self.name} runs twice: on {self.place()} and "
                          f"{qemu.node.name}")
        if not qemu.has_run:
            if qemu.memory is None:
                self.world.excuses.booting(self)
                self.boots += 1
            else:
                self.world.excuses.resuming(self)
            self.tell("boots" if qemu.memory is None else "resumes", qemu)
        self.runs_in, qemu.has_run, qemu.copied = qemu, True, False
        self.latest = qemu
        self.write(qemu)

    def halt(self, qemu):
        if self.runs_in is qemu:
            self.write(qemu)
            self.runs_in = None

    def tell(self, what, qemu):
        self.world.event(f"{self.name} {what} on {qemu.node.name}")
