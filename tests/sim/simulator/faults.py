# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""Names the calls to the outside, and decides which of them get a fault.

A call's name is NODE/PROGRAM/CALL/N, such as n1/start/virDomainResume/1.
"""
import collections
import errno
import fnmatch
import os
import re
import zlib

from .kernel import CallError
from .local import is_local

ERR_RPC, EX_DISCONNECT = 39, 102
FILE_HANG = 100                 # seconds; longer than any action's timeout
LOCAL_LASTS = 10                # seconds, in a sweep
AMBUSH_LASTS = 30               # seconds for which a fault awaits its call
PAIRS = 8                       # of local faults, for each call
# quickmigd's periodic work is swept by itself.
BACKGROUND = re.compile(
    "init|Node|quickmig-reporter|"
    "quickmigd(?!-(send|receive|request))")
VERBS = re.compile("--(query|update|delete|move|clear|refresh|cleanup|patch|"
                   "set-parameter|delete-parameter)$")
CHANGES = re.compile(
    "virDomain(Create|Define|Undefine|Destroy|Suspend|Resume|Shutdown|Restore|"
    "SnapshotCreate|Migrate3)|crm_resource|"
    ":(modify|patch|delete-all|node-attribute)")


def label(call):
    if call.name.startswith("file."):
        name = os.path.basename(call.args[0])
        return f"{call.name}:{re.match('[a-z]*', name)[0]}"
    if call.name != "tool":
        return call.name
    if call.args[0] == "quickmig-pcmk":
        return f"pcmk:{call.args[1]}"
    return ":".join([call.args[0], *(
        word[2:] for word in call.args if VERBS.match(word))])


def modes(name):
    """lose: the call takes effect, but its caller gets an error.
    outage: the whole file server hangs from this call on."""
    return (["fail", "hang"] + ["lose"] * bool(CHANGES.search(name)) +
            ["outage"] * ("/file." in name))


def local_modes(name, possible):
    """Each local fault, and some pairs."""
    def pick(i):
        return possible[zlib.crc32(f"{i}{name}".encode()) % len(possible)]
    return possible + [f"{pick(i)}+{pick(i + PAIRS)}" for i in range(PAIRS)]


def weight(mode, name):
    """How much a sample prefers the call: changes most, rereads least.  Local
    faults prefer what handles the guest."""
    if is_local(mode) and re.search("/(quickmig|monitor|qemu)/", name):
        return weight("fail", name) / 20
    if CHANGES.search(name):
        return 100
    if re.search(r"file\.(write|sync|rename|lock)", name):
        return 3
    return (1 if "/file." in name else 10) / int(name.rpartition("/")[2])


def error_for(call):
    code = (EX_DISCONNECT if call.name == "tool" else
            ERR_RPC if call.name.startswith("vir") else errno.EIO)
    return CallError(code, "injected fault")


class Faults:
    def __init__(self, world):
        self.world = world
        self.rules = []                 # mode, pattern
        self.counts = collections.Counter()
        self.seen = []
        self.hit = set()                # patterns of rules
        self.background = False         # which programs' calls are seen
        self.possible = None            # call: its local faults, if wanted
        self.ambushes = []              # functions of a call's name, and it
        self.watching = False
        self.injected = self.outage_until = 0

    def report_files(self):
        self.world.kernel.page.report_files = (
            self.watching or bool(self.ambushes))

    def watch(self):
        self.counts.clear()
        self.seen, self.injected = [], 0
        self.watching = True
        self.report_files()

    def add(self, mode, pattern):
        if not self.rules:
            self.watch()
        self.rules.append((mode, pattern))

    def heal(self):
        self.rules.clear()
        self.outage_until = 0
        self.watching, self.possible = False, None
        self.report_files()

    def ambush(self, faults, seconds, pattern, number):
        """The local faults strike at that call among those that match."""
        def count(name, call):
            nonlocal number
            number -= fnmatch.fnmatchcase(name, pattern)
            if number == 0:
                number = -1
                self.world.log(f"at {name}:")
                self.world.local.inject(faults, seconds, call)

        def task():
            yield lambda: number < 0, AMBUSH_LASTS
            self.ambushes.remove(count)
            self.report_files()
        self.ambushes.append(count)
        self.report_files()
        self.world.kernel.start(task())

    def local_have_ended(self):
        return not self.ambushes and self.world.local.have_ended()

    def mode_for(self, call):
        if not self.world.kernel.page.report_files:
            return None
        kind = f"{call.node.name}/{call.program}/{label(call)}"
        self.counts[kind] += 1
        name = f"{kind}/{self.counts[kind]}"
        for count in self.ambushes:
            count(name, call)
        if self.watching and (
                bool(BACKGROUND.match(call.program)) == self.background):
            self.seen.append(name)
            if self.possible is not None:
                self.possible[name] = list(self.world.local.possible())
            self.world.log(f"call {name}")
        for mode, pattern in self.rules:
            if fnmatch.fnmatchcase(name, pattern):
                self.injected += 1
                self.hit.add(pattern)
                self.world.log(f"FAULT: {mode} {name}")
                if not is_local(mode):
                    return mode
                self.world.local.inject(mode, LOCAL_LASTS, call)
        return None

    def delay(self, call, mode):
        """A file server completes the call in the end; a daemon does not."""
        now = self.world.kernel.now
        if mode == "outage":
            self.outage_until = now + FILE_HANG
        if call.name.startswith("file."):
            seconds = FILE_HANG if mode == "hang" else self.outage_until - now
            if seconds > 0:
                yield lambda: not self.rules, seconds
        elif mode == "delay":
            yield 1
        elif mode == "hang":
            yield lambda: not self.rules
            raise error_for(call)
