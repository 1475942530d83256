# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""A running domain: its process, its state, and the jobs that copy memory."""
import contextlib
import os
import select
import struct

from lxml import etree

from .kernel import DIR, CallError, is_ready

# Of libvirt's headers: states with their reasons, events with their details.
BOOTED, UNPAUSED = (1, 1), (1, 5)
PAUSED, MIGRATING, SAVING, STARTING = (3, 1), (3, 2), (3, 3), (3, 11)
SUSPENDED, SUSPENDED_MIGRATED, GUEST_SHUTDOWN = (3, 0), (3, 1), (6, 1)
SHUT_DOWN, DESTROYED, MIGRATED, FAILED = (5, 0), (5, 1), (5, 3), (5, 5)
JOB_MIGRATION_OUT, JOB_SNAPSHOT = 5, 6
ERR_FAILED, ERR_SYSTEM, ERR_INVALID, ERR_HOOK = 9, 38, 55, 70
ERR_TIMEOUT, ERR_ABORTED = 68, 78

HEADER = struct.Struct("16s5I56x")
PIECE = bytes(192 << 10)
PIECE_TIME, START_TIME, JOB_WAIT = 0.02, 0.02, 30


def parse(xml):
    return etree.fromstring(xml.encode(),
                            etree.XMLParser(remove_blank_text=True))


def text_of(tree):
    return etree.tostring(tree, pretty_print=True, encoding="unicode")


@contextlib.contextmanager
def opened(path, flags):
    try:
        fd = os.open(path, flags | os.O_NONBLOCK)
        try:
            yield fd
        finally:
            os.close(fd)
    except OSError as error:
        raise CallError(ERR_SYSTEM, str(error))


def read(fd, size, wanted=lambda: True):
    data = b""
    while len(data) < size:
        yield lambda: is_ready(fd, select.POLLIN) or not wanted()
        more = wanted() and os.read(fd, size - len(data))
        if not more:
            raise CallError(ERR_FAILED, "the saved state ends early")
        data += more
    return data


def read_head(fd):
    """Returns the XML of a saved state."""
    magic, _, length, *_ = HEADER.unpack((yield from read(fd, HEADER.size)))
    if magic != b"LibvirtQemudSave":
        raise CallError(ERR_FAILED, "image magic is incorrect")
    return (yield from read(fd, length)).partition(b"\0")[0].decode()


class Qemu:
    def __init__(self, host, tree):
        self.host, self.node, self.tree = host, host.node, tree
        self.kernel = host.world.kernel
        self.uuid, self.name = tree.findtext("uuid"), tree.findtext("name")
        self.guest = host.world.guest(self.name)
        self.disks = tree.xpath("devices/disk/source/@file")
        self.state = STARTING
        self.memory = None              # see guest.py
        self.has_run = self.copied = self.aborted = False
        self.process = self.job = self.gone_at = None
        self.sent = self.job_began = 0

    def size(self):
        return self.guest.pieces * len(PIECE)

    def piece_time(self):
        return self.guest.slowness * PIECE_TIME

    def exists(self):
        return self.host.active.get(self.uuid) is self

    def check(self):
        if not self.exists():
            raise CallError(ERR_INVALID, "domain is not running")

    def launch(self, *options, hook="prepare"):
        job = self.node.spawn(["sh", f"{DIR}/hook", self.name, hook],
                              text_of(self.tree))
        yield job.ended
        if job.code != 0:
            raise CallError(ERR_HOOK, job.output())
        if self.uuid in self.host.active:
            raise CallError(ERR_INVALID, "domain is already active")
        if self.node.name in self.guest.broken_on:
            raise CallError(ERR_SYSTEM, "Cannot allocate memory")
        if self.node.cut:
            raise CallError(ERR_SYSTEM, "Connection timed out")
        for disk in self.disks:
            if not os.path.exists(disk):
                raise CallError(ERR_SYSTEM, f"Cannot access '{disk}'")
            options += "-drive", disk
        self.host.active[self.uuid] = self
        self.process = self.node.spawn(["qemu", "-uuid", self.uuid, *options])
        self.kernel.start(self.watch())
        yield START_TIME
        self.check()

    def watch(self):
        yield lambda: self.process.pid or self.process.ended()
        self.node.set_start_time(self.process.local_pid)
        yield self.process.ended
        yield from self.linger()
        self.end(FAILED)

    def linger(self):
        """The kernel frees the guest's memory, and libvirt waits for that."""
        if self.exists() and self.guest.exit_time:
            self.guest.halt(self)
            self.gone_at = (self.gone_at or
                            self.kernel.now + self.guest.exit_time)
            yield max(self.gone_at - self.kernel.now, 0)

    def end(self, event):
        if not self.exists():
            return
        self.guest.halt(self)
        if self.has_run and not self.copied:
            self.guest.tell("shuts down" if event == SHUT_DOWN
                            else "loses power", self)
        self.process.kill()
        del self.host.active[self.uuid]
        self.host.notify(self, event)

    def runs(self):
        return self.guest.runs_in is self

    def resume(self, state):
        self.guest.run(self)
        self.state = state

    def pause(self, state, event=SUSPENDED):
        if self.runs():
            self.guest.halt(self)
            self.state = state
            self.host.notify(self, event)

    def shut_down(self):
        yield 0.1 * self.guest.slowness
        yield lambda: not self.node.cut
        if self.runs() and not self.guest.deaf:
            self.host.world.excuses.powering_down(self.guest)
            self.host.notify(self, GUEST_SHUTDOWN)
            self.end(SHUT_DOWN)

    def await_turn(self, during_job=False):
        def free():
            return not self.exists() or (self.state != STARTING and
                                         (during_job or not self.job))
        if not free():
            yield free, JOB_WAIT
        if not free():
            raise CallError(ERR_TIMEOUT, "cannot acquire state change lock")
        self.check()

    @contextlib.contextmanager
    def working(self, job):
        self.job, self.job_began = job, self.kernel.now
        self.sent, self.aborted = 0, False
        try:
            yield
        finally:
            self.job = None

    def next_piece(self):
        yield self.piece_time()
        self.check()
        if self.aborted:
            raise CallError(ERR_ABORTED, "job: canceled by client")
        self.sent += len(PIECE)

    def write(self, fd, data):
        while data:
            yield lambda: is_ready(fd, select.POLLOUT) or not self.exists()
            self.check()
            data = data[os.write(fd, data):]

    def save(self, path):
        xml = text_of(self.tree).encode() + b"\0"
        with self.working(JOB_SNAPSHOT), opened(path, os.O_WRONLY) as fd:
            yield from self.write(fd, HEADER.pack(
                b"LibvirtQemudPart", 2, len(xml), self.runs(), 0, 0) + xml)
            while self.sent < self.size():
                yield from self.write(fd, PIECE)
                yield from self.next_piece()
            self.pause(SAVING)
            yield from self.write(fd, struct.pack("q", self.memory or 0))
        self.copied = True
        self.guest.tell("is saved", self)

    def load(self, fd):
        yield from self.launch("-incoming")
        try:
            for _ in range(self.guest.pieces):
                yield from read(fd, len(PIECE), self.exists)
                if self.guest.slowness > 1:
                    yield self.piece_time()
            data = yield from read(fd, 8, self.exists)
        except CallError:
            self.end(FAILED)
            raise
        self.memory = struct.unpack("q", data)[0] or None
        self.state = MIGRATING

    def migrate(self, to, call):
        with self.working(JOB_MIGRATION_OUT):
            yield from to.launch("-incoming", hook="migrate")
            to.state = MIGRATING
            try:
                while self.sent < self.size():
                    self.aborted |= call.abandoned()
                    yield from self.next_piece()
                    to.check()
            except CallError:
                to.end(FAILED)
                raise
            self.pause(MIGRATING, SUSPENDED_MIGRATED)
            to.memory, to.state, self.copied = self.memory, PAUSED, True
            self.host.world.event(f"{self.name} is sent to {to.node.name}")
            to.host.notify(to, SUSPENDED)
            yield 0.002
            self.end(MIGRATED)
            yield 0.2                   # libvirt polls for the end of QEMU
