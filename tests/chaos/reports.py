# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""Compares quickmig's events and messages with what has happened."""
import collections
import json

import benchlab

ADDRESS, PORT = "10.78.0.254", "8099"
LOSSES = "vm-lost", "vm-crashed"
BURST, FLAPS = 10, 3  # beyond these, messages may be held back


class Reports:
    def __init__(self, lab):
        self.lab = lab
        self.file = lab.dir / "webhook.log"
        self.file.touch()
        self.events, self.judged = [], set()
        lab.spawn("sw", "/dev/null", str(benchlab.SRC / "tests/lab/webhook"),
                  ADDRESS, PORT, str(self.file))
        lab.on("n1", "quickmig", "notify", "add", f"http://{ADDRESS}:{PORT}/")

    def subjects(self, *types):
        return {e["subject"] for e in self.events
                if e["type"] in types and e["id"] not in self.judged}

    def are_true(self, fenced, lost, booted):
        """Of one round: the nodes that were fenced, all that lost power, and
        the VMs that were booted."""
        if self.lab.old:                # it records no events
            return True
        self.events = json.loads(
            self.lab.on("n3", "quickmig", "events", "--json"))["events"]
        nodes = self.subjects("node-failed", "node-fenced")
        vms = self.subjects(*LOSSES)
        missed = (fenced - nodes) | (booted - vms)
        invented = (nodes - lost) | (vms - booted)
        self.lab.state = f"outages missed: {missed}, invented: {invented}"
        if missed or invented:
            return False
        self.judged |= {e["id"] for e in self.events}
        return True

    def are_delivered(self):
        messages = self.file.read_text()
        outages = [e for e in self.events if e["severity"] == "error"]
        times = collections.Counter((e["subject"], e["vm"] or e["type"])
                                    for e in outages)
        unsent = [e["text"] for e in outages if e["id"] not in messages and
                  times[e["subject"], e["vm"] or e["type"]] <= FLAPS and
                  (messages.count("\n") < BURST or e["type"] == "node-failed")]
        self.lab.state = f"no message says: {unsent}"
        return not unsent
