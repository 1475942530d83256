# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""One cluster: it connects the parts, and routes each call to its service."""
import collections
import inspect
import os
import time
import urllib.parse

from . import node as nodes
from .availability import Availability
from .cib import Cib
from .controller import Controller
from .corosync import Corosync
from .excuses import Excuses
from .faults import Faults, error_for
from .guest import Guest
from .inbox import Inbox
from .kernel import (DIR, SHARED, CallError, Failure, Kernel, libc,
                     mount_tmpfs)
from .libvirt import Libvirt
from .local import LocalFaults
from .qemu import ERR_SYSTEM
from .tools import Tools

MNT_DETACH = 2


def until(condition):
    if not condition():
        yield condition


def client_of(pid):
    """The process that an I/O helper serves now, by its pidfd; or None."""
    with open(f"/proc/{pid}/comm") as file:
        if file.read() != "quickmig-io\n":
            return None
    for fd in os.listdir(f"/proc/{pid}/fd"):
        if os.readlink(f"/proc/{pid}/fd/{fd}").endswith("[pidfd]"):
            with open(f"/proc/{pid}/fdinfo/{fd}") as file:
                client = int(file.read().partition("Pid:")[2].split()[0])
                return client if client > 0 else None
    return None


def program_of(pid):
    """An action's name for the agent; the parent's name for a helper."""
    with open(f"/proc/{pid}/cmdline") as file:
        path, argument, *_ = file.read().split("\0") + [""]
    name = os.path.basename(path)
    if name == "quickmig-io" or name in nodes.TOOLS:
        with open(f"/proc/{pid}/stat") as file:
            return program_of(file.read().rpartition(")")[2].split()[1])
    if name == "VirtualMachine":
        return argument
    return name + argument[1:] if name == "quickmigd" else name


class World:
    def __init__(self):
        mount_tmpfs("/run")
        os.mkdir(SHARED)
        mount_tmpfs(SHARED)
        nodes.install()
        self.journal = open(f"{DIR}/log", "a+", buffering=1, errors="replace")
        self.kernel = Kernel(self.identify, self.serve)
        self.nodes, self.libvirt, self.guests, self.callers = {}, {}, {}, {}
        self.vms, self.events, self.agent_environment = [], [], []
        self.counts = collections.Counter()
        self.cib = Cib(self.kernel)
        self.corosync = Corosync(self)
        self.controller = Controller(self)
        self.tools = Tools(self)
        self.faults = Faults(self)
        self.local = LocalFaults(self)
        self.availability = Availability(self)
        self.excuses = Excuses(self)
        self.inbox = Inbox(self)

    def close(self):
        """Returns the log."""
        for node in self.nodes.values():
            node.power_off()
        self.kernel.close()
        libc.umount2(b"/run", MNT_DETACH)
        with self.journal:
            self.journal.seek(0)
            return self.journal.read()

    def log(self, text):
        now = self.kernel.wall
        stamp = time.strftime("%F %T", time.gmtime(now))
        self.journal.write(f"{stamp}.{int(now % 1 * 1000):03} --- {text}\n")

    def event(self, text):
        self.log(f"> {text}")
        self.events.append(text)
        self.inbox.truth.append(text)

    def guest(self, name):
        return self.guests.setdefault(name, Guest(self, name))

    def qemu(self, name, node):
        return next((qemu for qemu in self.libvirt[node].active.values()
                     if qemu.name == name), None)

    def add_node(self):
        node = nodes.Node(self.kernel, len(self.nodes) + 1)
        self.nodes[node.name] = node
        self.local.add_node(node)
        self.libvirt[node.name] = Libvirt(self, node)
        self.cib.add("nodes", f"<node id='{node.id}' uname='{node.name}'/>")
        return node

    def boot(self, node):
        yield from until(lambda: node not in self.controller.fencing)
        self.libvirt[node.name].state = "start"
        yield from node.boot()
        self.controller.joined(node)

    def power_off(self, node):
        node.power_off()
        self.controller.lost(node)

    def identify(self, call):
        """Sets its node and program.  False: the caller was killed."""
        if call.name == "sim.init":
            call.node, call.program = self.nodes[call.args[0]], "init"
            return True
        try:
            pid = call.name.startswith("file.") and client_of(call.pid)
            call.node, call.program = self.callers.get(pid or call.pid) or (
                self.node_of(call.pid), program_of(pid or call.pid))
            if call.name == "tool":
                call.file = open(f"/proc/{call.pid}/fd/{call.args.pop(0)}",
                                 "r+", errors="replace")
                call.input = call.file.read()
        except (FileNotFoundError, ProcessLookupError):
            return False
        if not call.name.startswith("sim."):    # an exec may follow
            self.callers[call.pid] = call.node, call.program
        return call.node and call.name

    def node_of(self, pid):
        namespace = os.readlink(f"/proc/{pid}/ns/pid")
        return next((node for node in self.nodes.values()
                     if node.namespace == namespace), None)

    def serve(self, call):
        if not call.node.up and call.name != "sim.init":
            return
        mode = not call.name.startswith("sim.") and self.faults.mode_for(call)
        try:
            yield from self.faults.delay(call, mode)
            if mode == "fail":
                raise error_for(call)
            self.local.before(call)
            reply = self.dispatch(call)
            if inspect.isgenerator(reply):
                reply = yield from reply
            if mode == "lose":
                raise error_for(call)
            call.send(0, *(reply or ()))
        except CallError as error:
            call.send(*error.args)

    def dispatch(self, call):
        match call.name.split("."):
            case ["sim", "unsupported"]:
                raise Failure(f"not simulated: {call.args[0]}, which "
                              f"{call.program} needs")
            case ["sim", "crashed"]:
                raise Failure(f"{call.program} dies of signal {call.args[0]}")
            case ["sim", name]:
                return getattr(call.node, f"on_{name}")(call, *call.args)
            case ["corosync", name]:
                return getattr(self.corosync, f"on_{name}")(call, *call.args)
            case ["file", _]:
                return until(lambda: not call.node.cut)
            case ["tool"] if call.args[:2] == ["crm_resource", "--wait"]:
                return until(self.controller.idle)
            case ["tool"] if call.args[1:2] == ["await-quiet"]:
                return self.tools.await_quiet(call.args[2])
            case ["tool"]:
                code, errors, output = self.tools.run(call)
                with call.file:
                    call.file.truncate(call.file.seek(0))
                    call.file.write(errors + output)
                if code != 0:
                    raise CallError(code, "", len(errors.encode()))
                return "", len(errors.encode())
        host, *args = call.args
        if call.name == "virConnectOpen":
            host = urllib.parse.urlsplit(host).hostname or call.node.name
        if host not in self.nodes or not self.nodes[host].up:
            raise CallError(ERR_SYSTEM, f"unable to connect to {host}")
        return self.libvirt[host].serve(call, *args)
