# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""Compares the events and mails with what has happened: invariant 15."""
import collections
import json

from .kernel import Failure

SETTLED = 90                    # seconds until the last mail is sent
BURST, FLAPS = 10, 3            # beyond these, mail may be held back
LOSSES = "vm-lost", "vm-crashed"


class Inbox:
    def __init__(self, world):
        self.world = world
        self.subscribed = False
        self.mails, self.unread = [], []
        self.truth = []                         # the world's events
        self.killed = collections.Counter()     # nodes and VMs
        self.unplanned = collections.Counter()  # cold boots

    def receive(self, mail):
        text = " ".join(mail.partition("\n\n")[2].split())
        self.world.log(f"mail: {text}")
        self.mails.append(text)
        self.unread.append(text)

    def events_on(self, node):
        job = node.spawn(["quickmig", "events", "--json"])
        yield job.ended
        if job.code != 0 or not job.output().startswith("{"):
            raise Failure(f"no events on {node.name}: {job.output()}")
        return json.loads(job.output())["events"]

    def check_nodes(self, events):
        fenced = {text.split()[0] for text in self.truth
                  if text.endswith("is fenced")}
        failed = {e["node"] for e in events if e["type"] == "node-failed"}
        if fenced - failed:
            raise Failure(f"the failure of {fenced - failed} is missed")
        if invented := failed - set(self.killed):
            raise Failure(f"the failure of {invented} is invented")

    def check_vms(self, events):
        """A boot that dies with its node before the guest runs counts, too."""
        nodes = sum(self.killed[name] for name in self.world.nodes)
        for vm in self.world.vms:
            count = sum(e["type"] in LOSSES and e["vm"] == vm for e in events)
            if count < self.unplanned[vm]:
                raise Failure(f"an outage of {vm} is missed")
            if count > (self.killed[vm] and self.killed[vm] + nodes):
                raise Failure(f"an outage of {vm} is invented")

    def check_mails(self, events):
        problems = [e for e in events if e["severity"] == "error"]
        times = collections.Counter(e["subject"] for e in problems)
        for e in problems:
            if (len(self.mails) < BURST and times[e["subject"]] <= FLAPS and
                    " ".join(e["text"].split()) not in " ".join(self.mails)):
                raise Failure(f"no mail says: {e['text']}")

    def verify(self):
        first, *others = self.world.nodes.values()
        yield SETTLED
        events = yield from self.events_on(first)
        for node in others:
            if (yield from self.events_on(node)) != events:
                raise Failure(f"{node.name} has other events")
        self.check_nodes(events)
        self.check_vms(events)
        self.check_mails(events)
