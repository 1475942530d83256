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

from .kernel import CallError

ERR_RPC, EX_DISCONNECT = 39, 102
FILE_HANG = 100                 # seconds; longer than any action's timeout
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


def weight(name):
    """How much a sample prefers the call: changes most, rereads least."""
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
        self.injected = self.outage_until = 0

    def watch(self):
        self.counts.clear()
        self.seen, self.injected = [], 0
        self.world.kernel.page.report_files = 1

    def add(self, mode, pattern):
        if not self.rules:
            self.watch()
        self.rules.append((mode, pattern))

    def heal(self):
        self.rules.clear()
        self.outage_until = 0
        self.world.kernel.page.report_files = 0

    def mode_for(self, call):
        if not self.world.kernel.page.report_files:
            return None
        kind = f"{call.node.name}/{call.program}/{label(call)}"
        self.counts[kind] += 1
        name = f"{kind}/{self.counts[kind]}"
        if bool(BACKGROUND.match(call.program)) == self.background:
            self.seen.append(name)
            self.world.log(f"call {name}")
        for mode, pattern in self.rules:
            if fnmatch.fnmatchcase(name, pattern):
                self.injected += 1
                self.hit.add(pattern)
                self.world.log(f"FAULT: {mode} {name}")
                return mode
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
