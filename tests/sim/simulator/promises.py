# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""Compares what the commands say about a node's failure with what follows."""
import json

from .kernel import Failure

FAILOVER_TIME = 180             # seconds


def by(key, items):
    return {item[key]: item for item in items}


class Answers:
    """Each question's method says whether a VM of the victim fails over."""
    QUESTIONS = "verify", "status", "hosts", "capacity", "doctor"

    def __init__(self, steps, victim, vms):
        self.steps, self.victim, self.vms = steps, victim, vms
        self.replies = {}

    def gather(self):
        """verify comes first, because it updates the rehearsals."""
        for command in ("verify", "status", "capacity", "doctor",
                        *(f"hosts {vm}" for vm in self.vms)):
            yield from self.steps.command(
                self.victim, "quickmig", *command.split(), "--json")
            output = self.steps.output
            self.replies[command], _ = json.JSONDecoder().raw_decode(
                output, output.index("{\n"))

    def verify(self, vm):
        vms = by("resource", self.replies["verify"]["vms"])
        return bool(vms[vm]["can_fail_over_to"])

    def state(self, vm):
        vms = by("resource", self.replies["status"]["vms"])
        return vms[vm]["failover"]["state"]

    def status(self, vm):
        return self.state(vm) == "ready"

    def hosts(self, vm):
        return self.replies[f"hosts {vm}"]["failover_node"] is not None

    def capacity(self, vm):
        node = by("name", self.replies["capacity"]["nodes"])[self.victim]
        return vm not in {*node["without_room"],
                          *by("resource", node["stopped"])}

    def doctor(self, vm):
        return any(f["check"] == "failover" and f["subject"] == vm and
                   f["text"].startswith("can fail over")
                   for f in self.replies["doctor"]["findings"])

    def about(self, vm):
        return {name: getattr(self, name)(vm) for name in self.QUESTIONS}


def check(steps, victim):
    world = steps.world
    vms = [vm for vm in world.vms if world.guest(vm).place() == victim]
    answers = Answers(steps, victim, vms)
    yield from answers.gather()
    steps.do_kill(victim)
    yield (lambda: all(world.guest(vm).place() for vm in vms)), FAILOVER_TIME
    for vm in vms:
        said, runs = answers.about(vm), bool(world.guest(vm).place())
        outcome = "fails over" if runs else "stays down"
        if answers.state(vm) == "unverified":
            outcome, wrong = "is unverified", said["verify"] or said["doctor"]
        else:
            wrong = len(set(said.values())) > 1 or said["status"] > runs
            outcome += " unexpectedly" * (runs > said["status"])
        if wrong:
            raise Failure(f"{vm} {outcome}, but the answers were {said}")
        world.log(f"foretell: {vm} {outcome}")
