# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""Virtual time, tasks, and the calls of the simulated processes.

Invariant: the simulator acts only while all other threads sleep, and does one
thing at a time.  The clock jumps when nothing else is left to do.  So the
machine's load cannot make anything time out.
"""
import collections
import contextlib
import ctypes
import glob
import mmap
import os
import resource
import select
import socket
import struct
import time

DIR = "/run/sim"
SHARED = "/run/shared"
TIMERS = 512
MANY = 50                       # idle threads: too many to scan at each call
SECOND = 1000000
CALL_TIME = 20                  # µs
EPOCH = 1700000000              # must be in the real past, see shim/files.c
BUSY_LIMIT = 100                # real seconds
SYS_FUTEX = {"x86_64": 202, "ppc64le": 221, "s390x": 238}.get(
    os.uname().machine, 98)
FUTEX_WAKE = 1
libc = ctypes.CDLL(None, use_errno=True)


class Failure(Exception):
    """The scenario has failed."""


class CallError(Exception):
    """A call's error number and message."""


class NodePage(ctypes.Structure):
    """sim_node of shim/page.h."""
    _fields_ = [("devices", ctypes.c_int64 * 2),
                ("read_only", ctypes.c_int64 * 2),
                ("log_error", ctypes.c_int64)]


class Page(ctypes.Structure):
    """sim_page of shim/page.h."""
    _fields_ = [(name, ctypes.c_int64) for name in (
        "now", "epoch", "local_device", "shared_device", "report_files",
        "io_helpers")] + [
        ("skew", ctypes.c_int64 * 64),
        ("nodes", NodePage * 64),
        ("at", ctypes.c_int64 * TIMERS),
        ("expiries", ctypes.c_uint32 * TIMERS)]


class Call:
    def __init__(self, connection):
        self.connection = connection
        self.pid = struct.unpack("iII", connection.getsockopt(
            socket.SOL_SOCKET, socket.SO_PEERCRED, 12))[0]
        text = connection.recv(200000).decode(errors="replace")
        self.name, *self.args = text[:-1].split("\0")
        self.node = self.program = self.input = self.file = None

    def send(self, *fields):
        with contextlib.suppress(ConnectionError):      # it was killed
            self.connection.send("".join(f"{f}\0" for f in fields).encode(),
                                 socket.MSG_DONTWAIT)

    def abandoned(self):
        return is_ready(self.connection, select.POLLHUP)

    def __del__(self):
        self.connection.close()


def mount_tmpfs(path, options="mode=755", flags=0):
    if libc.mount(b"sim", path.encode(), b"tmpfs", flags,
                  options.encode()) != 0:
        raise OSError(ctypes.get_errno(), f"cannot mount {path}")


def is_ready(fd, events):
    poller = select.poll()
    poller.register(fd, events)
    return bool(poller.poll(0))


def context_switches():
    usage = resource.getrusage(resource.RUSAGE_THREAD)
    return usage.ru_nvcsw + usage.ru_nivcsw


class Threads:
    """The other threads of this PID namespace, which share our one CPU."""

    def __init__(self):
        self.loadavg = os.open("/proc/loadavg", os.O_RDONLY)
        self.known = self.newest()
        self.runs = None                # thread ID: its CPU time and turns
        self.parked = set()             # QEMUs and their parents
        self.files = {}                 # thread ID: name: descriptor

    def newest(self):
        return int(os.pread(self.loadavg, 100, 0).split()[-1])

    def add(self, newest):
        tids = range(self.known + 1, newest + 1)
        if newest < self.known:         # the numbers have wrapped
            tids = {int(os.path.basename(path))
                    for path in glob.glob("/proc/[0-9]*/task/*")} - {1}
        for tid in tids:
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                self.read(tid, "stat")

    def read(self, tid, name):
        fd = self.files.get(tid, {}).get(name)
        if fd is None:
            fd = os.open(f"/proc/{tid}/task/{tid}/{name}", os.O_RDONLY)
            self.files.setdefault(tid, {})[name] = fd
        return os.pread(fd, 40, 0)

    def forget(self, tid):
        self.parked.discard(tid)
        for fd in self.files.pop(tid).values():
            os.close(fd)

    def sleeps(self, tid, surely):
        """A thread that is preempted within wait() also has the state S.
        Reading its system call waits until it has left the run queue."""
        try:
            name, _, rest = self.read(tid, "stat").rpartition(b") ")
            state = rest[:1]
            if state == b"S" and name.endswith(b"(qemu"):
                self.parked |= {tid, int(rest.split()[1])}
            if state == b"S" and surely:
                return self.read(tid, "syscall") != b"running\n"
            return state in b"SZ"
        except (FileNotFoundError, ProcessLookupError):
            self.forget(tid)
            return True
        except PermissionError:         # it is exiting
            return False

    def awake(self):
        return [self.read(tid, "cmdline").replace(b"\0", b" ").strip().decode()
                for tid in list(self.files) if not self.sleeps(tid, False)]

    def none_has_run(self):
        """Since the last call."""
        before, self.runs = self.runs, None
        with contextlib.suppress(OSError):
            self.runs = {tid: self.read(tid, "schedstat")
                         for tid in self.files}
        return before is not None and before == self.runs

    def all_sleep(self, surely):
        """The scan is atomic if this process had the CPU throughout, or lost
        it only to other work on the machine."""
        if not surely and len(self.parked) >= MANY:
            return True                 # so the order of calls may vary
        switches = context_switches()
        newest = self.newest()
        self.add(newest)
        order = sorted([*self.files][::-1], key=self.parked.__contains__)
        if (not all(self.sleeps(tid, surely) for tid in order) or
                (switches != context_switches() and not self.none_has_run())):
            return False
        self.known = newest
        return True

    def close(self):
        os.close(self.loadavg)
        for tid in list(self.files):
            self.forget(tid)


class Kernel:
    """A task is a generator.  It yields what it waits for: seconds, a
    predicate, or a pair of a predicate and the most seconds."""

    def __init__(self, identify, serve):
        self.identify, self.serve = identify, serve
        os.makedirs(f"{DIR}/timers")
        for i in range(TIMERS):
            os.mkfifo(f"{DIR}/timers/{i}")
        with open(f"{DIR}/page", "w+b") as file:
            file.truncate(ctypes.sizeof(Page))
            self.page = Page.from_buffer(mmap.mmap(file.fileno(), 0))
        self.page.now = 1000 * SECOND
        self.page.epoch = EPOCH * SECOND
        self.page.local_device = os.stat(DIR).st_dev
        self.page.shared_device = os.stat(SHARED).st_dev
        self.listener = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        self.listener.bind(f"{DIR}/socket")
        self.listener.listen(512)
        self.threads = Threads()
        self.tasks = {}                 # generator: predicate, deadline
        self.calls = collections.deque()
        self.expired = []

    def close(self):
        for task in list(self.tasks):
            task.close()
        self.threads.close()
        self.listener.close()

    @property
    def now(self):
        return self.page.now / SECOND

    @property
    def wall(self):
        return EPOCH + self.now

    def start(self, task):
        """Runs it until it waits."""
        self.tasks.pop(task, None)
        wait = next(task, None)
        if wait is None:
            return
        if not isinstance(wait, tuple):
            wait = (wait, 1e9) if callable(wait) else (None, wait)
        self.tasks[task] = wait[0], self.page.now + int(wait[1] * SECOND)

    def run(self, task):
        """Runs everything until this task has ended."""
        self.start(task)
        while task in self.tasks:
            self.settle()
            if self.resume_task():
                continue
            if self.calls:
                self.page.now += CALL_TIME
                self.start(self.serve(self.calls.popleft()))
            else:
                self.advance()

    def settle(self):
        calls, pause, limit = [], 0, time.monotonic() + BUSY_LIMIT
        calls += self.accept(0.00002)
        # Only a jump of the clock needs certainty, and a call comes before it.
        while not self.threads.all_sleep(surely=not (calls or self.calls)):
            pause = min(pause + 0.00005, 0.002)
            calls += self.accept(pause)
            if time.monotonic() > limit:
                raise Failure(f"a process spins: {self.threads.awake()}")
        calls += self.accept(0)
        self.calls += sorted(filter(self.identify, calls),
                             key=lambda c: (c.node.name, c.program, c.name))
        if calls and not self.calls:
            self.settle()

    def accept(self, wait):
        while select.select([self.listener], [], [], wait)[0]:
            yield Call(self.listener.accept()[0])
            wait = 0

    def resume_task(self):
        now = self.page.now
        for task, (predicate, deadline) in self.tasks.items():
            if deadline <= now or (predicate and predicate()):
                self.start(task)
                return True
        return False

    def advance(self):
        """An expired timer is not reused before its thread has run."""
        page = self.page
        for i in self.expired:
            page.at[i] = 0
        timers = page.at[:]
        first = min(filter(None, timers), default=1 << 62)
        due = min(first, *(deadline for _, deadline in self.tasks.values()))
        page.now = max(page.now, due)
        self.expired = [i for i, at in enumerate(timers) if at == due]
        for i in self.expired:
            page.expiries[i] += 1
        for i in self.expired:
            if libc.syscall(SYS_FUTEX, ctypes.byref(page.expiries, 4 * i),
                            FUTEX_WAKE, TIMERS) == 0:
                fd = os.open(f"{DIR}/timers/{i}", os.O_RDWR)
                os.write(fd, b"!")
                os.close(fd)
