# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""Faults of a node's own means: helpers, local file systems and descriptors.

One is written KIND[-WHAT][.N][@NODE], and several are joined with "+".  They
end by themselves, and excuse nothing.
"""
import collections
import contextlib
import errno
import fnmatch
import os
import re
import resource
import signal
from pathlib import Path

from .kernel import CallError, Failure, mount_tmpfs
from .node import TOOLS
from .qemu import ERR_SYSTEM

FAULT = re.compile(r"(kill|full|readonly|exhaust)(?:-([^.@]+))?(?:\.(\d+))?"
                   r"(?:@(\w+))?")
FILE_SYSTEMS = "run", "lib"     # in the order of shim/local.c
RESOURCES = (*(f"{kind}-{what}" for kind in ("full", "readonly")
               for what in (*FILE_SYSTEMS, "log")),
             "exhaust.5", "exhaust.12")
LAUNCHES = "virDomainCreate", "virDomainRestore"
MS_REMOUNT = 32
REFILL = 0.25                   # seconds until freed space is taken again
NODE_MONITOR = 10               # its usual interval; scenarios have 600 s
FEWEST = 4                      # descriptors with which a program can load
NOFILE = resource.RLIMIT_NOFILE


def is_local(mode):
    return FAULT.match(mode) is not None


def role_of(argv):
    """None for what is not quickmig's; "agent" and "command" are no helpers.
    """
    name = os.path.basename(argv[0])
    if name == "quickmigd":
        return argv[1].lstrip("-") or "daemon"
    if name in TOOLS:
        return "tool"
    if name.startswith("quickmig-") and name != "quickmig-front":
        return name.partition("-")[2]
    return {"VirtualMachine": "agent", "Node": "agent",
            "quickmig-front": "agent", "quickmig": "command"}.get(name)


def processes(node):
    """Yields the ID and role of each of quickmig's, the oldest first."""
    for pid in sorted(map(int, filter(str.isdigit, os.listdir("/proc")))):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError,
                                 PermissionError):
            if os.readlink(f"/proc/{pid}/ns/pid") == node.namespace and (
                    role := role_of(Path(f"/proc/{pid}/cmdline").read_text()
                                    .split("\0") + [""])):
                yield pid, role


def helpers(node):
    return [(pid, role) for pid, role in processes(node)
            if role not in ("agent", "command")]


def set_limit(pid, count):
    with contextlib.suppress(ProcessLookupError):
        hard = resource.prlimit(pid, NOFILE)[1]
        resource.prlimit(pid, NOFILE, (min(count, hard), hard))


class LocalFaults:
    def __init__(self, world):
        self.world, self.kernel = world, world.kernel
        self.active = collections.Counter()     # (node, kind, what)
        self.limits = {}                        # node: for new processes

    def add_node(self, node):
        for i, name in enumerate(FILE_SYSTEMS):
            os.makedirs(node.directory / name)
            mount_tmpfs(str(node.directory / name))
            self.kernel.page.nodes[node.id].devices[i] = os.stat(
                node.directory / name).st_dev

    def possible(self):
        """Each single fault that could strike now."""
        for node in self.world.nodes.values():
            if not node.up:
                continue
            yield from (f"{fault}@{node.name}" for fault in RESOURCES)
            counts = collections.Counter(role for _, role in helpers(node))
            yield from (f"kill-{role}.{i}@{node.name}"
                        for role in counts for i in range(counts[role]))

    def inject(self, faults, seconds, call=None):
        for fault in faults.split("+"):
            if not (match := FAULT.fullmatch(fault)):
                raise Failure(f"no such fault: {fault}")
            kind, what, number, name = match.groups()
            if what == "caller":
                number = call.pid
            self.kernel.start(self.last(
                self.world.nodes[name] if name else call.node, kind, what,
                int(number or 0), seconds))

    def last(self, node, kind, what, number, seconds):
        key = node, kind, what
        self.active[key] += 1
        if kind == "kill":
            yield from self.kill(node, what or "*", number)
            self.active[key] -= 1
            return
        self.world.log(f"FAULT: {kind} {what or number} on {node.name}")
        if kind == "exhaust":
            self.exhaust(node, number)
        self.apply(node)
        end = self.kernel.now + seconds
        while (kind, what) in (("full", "run"), ("full", "lib")) and (
                self.kernel.now + REFILL < end):
            yield REFILL
            self.apply(node)
        yield max(end - self.kernel.now, 0)
        self.active[key] -= 1
        self.world.log(f"fault ends: {kind} {what or number} on {node.name}")
        self.apply(node)

    def have_ended(self):
        return not any(self.active.values())

    def kill(self, node, roles, number):
        found = [helper for helper in helpers(node)
                 if (helper[0] == number if roles == "caller" else
                     fnmatch.fnmatchcase(helper[1], roles))]
        if not found:
            return
        pid, role = found[number % len(found)]
        self.world.log(f"FAULT: {role} is killed on {node.name}")
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)
        if role == "daemon":
            self.kernel.start(self.monitor_daemon(node))
            yield NODE_MONITOR

    def monitor_daemon(self, node):
        """As often as a real cluster would, while it fails."""
        last = 0
        while True:
            yield NODE_MONITOR
            executor = self.world.controller.executors.get(node.name)
            if not node.up:
                return
            if "node" in executor.busy or not (
                    monitor := executor.monitors.get("node")):
                if any(role == "daemon" for _, role in helpers(node)):
                    return
                continue                # its monitor may not have begun yet
            code, reason = yield from executor.call_agent(monitor)
            if (code != last and node.up and
                    executor.monitors.get("node") is monitor):
                executor.finish(monitor, code, reason)
            if not (last := code):
                return

    def exhaust(self, node, count):
        """A sleeping process has one descriptor of the shim's open."""
        self.limits[node] = max(count, FEWEST)
        for pid, _ in processes(node):
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                set_limit(pid, max(len(os.listdir(f"/proc/{pid}/fd")) - 1,
                                   FEWEST))

    def apply(self, node):
        page = self.kernel.page.nodes[node.id]
        for i, name in enumerate(FILE_SYSTEMS):
            page.read_only[i] = self.active[node, "readonly", name]
            path, size = node.directory / name, "50%"
            if self.active[node, "full", name]:
                space = os.statvfs(path)
                if space.f_blocks == space.f_bfree:     # size=0 is no limit
                    (path / "filler").write_text("x")
                    space = os.statvfs(path)
                size = (space.f_blocks - space.f_bfree) * space.f_frsize
            mount_tmpfs(str(path), f"size={size}", MS_REMOUNT)
        page.log_error = (errno.EROFS if self.active[node, "readonly", "log"]
                          else errno.ENOSPC * bool(
                              self.active[node, "full", "log"]))
        if not self.active[node, "exhaust", None] and self.limits.pop(node, 0):
            for pid, _ in processes(node):
                set_limit(pid, resource.getrlimit(NOFILE)[0])

    def before(self, call):
        """What the faults mean for a call that is about to be served."""
        if call.name == "sim.exec" and call.node in self.limits:
            words = call.node.jobs[int(call.args[0])].command
            if role_of([next(w for w in words if "=" not in w), ""]) in (
                    "agent", "command"):
                set_limit(call.pid, self.limits[call.node])
        host = (call.args[0] if call.name.startswith(LAUNCHES) else
                call.args[2] if call.name == "virDomainMigrate3" else None)
        for kind, code in ("full", errno.ENOSPC), ("readonly", errno.EROFS):
            if self.active[self.world.nodes.get(host), kind, "run"]:
                raise CallError(ERR_SYSTEM, "cannot write the domain's status "
                                f"file: {os.strerror(code)}")
