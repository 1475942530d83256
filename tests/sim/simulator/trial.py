# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""One run of a scenario on a new cluster, with at most one swept fault."""
import dataclasses
import re
import time
import traceback

from . import oracle
from .kernel import Failure
from .local import is_local
from .steps import Steps
from .world import World

WORKER_GIVES_UP = 30            # seconds for which it waits for its source
DAEMON_RETRIES = 20             # a stop or start, within so many seconds


@dataclasses.dataclass
class Result:
    error: str = None
    log: str = ""
    seconds: float = 0
    calls: list = ()            # of the swept step
    local: dict = None          # call: the local faults that are possible
    outcome: dict = None        # after it
    injected: bool = False


class Trial:
    def __init__(self, scenario, fault=None, goal=None):
        """goal: the swept step's outcome without a fault."""
        self.scenario, self.fault, self.goal = scenario, fault, goal
        self.result = Result()
        self.world = World()
        self.steps = Steps(self.world)
        self.where = ""

    def run(self):
        result, began = self.result, time.monotonic()
        try:
            self.world.kernel.run(self.play())
        except Failure as failure:
            result.error = f"{self.where}: {failure}"
        except Exception:
            result.error = f"{self.where}: {traceback.format_exc()}"
        result.injected = self.world.faults.injected > 0
        result.log = self.world.close()
        result.seconds = time.monotonic() - began
        if wanted := self.scenario.violation:
            result.error = (None if re.search(wanted, result.error or "") else
                            f"'{wanted}' is not detected: {result.error}")
        return result

    def play(self):
        world = self.world
        for step in self.scenario.steps:
            self.where = step.where
            if world.availability.active:
                yield from self.steps.perform(step.words)
                self.steps.check_output(step)
                continue
            world.events.clear()
            if step.sweep is not None:
                if self.fault:
                    yield from self.disturb(step)
                    return
                world.faults.background = "background" in step.sweep
                if "local" in step.sweep:
                    self.result.local = world.faults.possible = {}
                world.faults.watch()
            yield from self.steps.perform(step.words)
            yield from self.steps.settle()
            self.steps.check(step)
            if step.sweep is not None:
                self.result.calls = world.faults.seen
                self.result.outcome = oracle.outcome(world)
                world.faults.heal()
        if world.availability.active and oracle.paused_domains(world):
            yield from self.steps.settle()      # a start may be under way
        oracle.check_no_leftovers(world)

    def disturb(self, step):
        world, steps = self.world, self.steps
        is_command = step.words[0].endswith(":")
        world.faults.add(*self.fault)
        yield from steps.perform(step.words)
        succeeded = steps.code == 0
        if is_command and succeeded:
            self.check_goal(step, "it reports success")
        yield from steps.settle()
        world.faults.heal()
        yield world.faults.local_have_ended
        yield from steps.settle()
        if "-stop-postponed-" in world.cib.text() or (
                (self.fault[0] == "outage" or is_local(self.fault[0])) and
                any(event.startswith("start of") for event in world.events)):
            yield from self.after_outage()
        self.check_promises(step)
        if not succeeded or oracle.outcome(world) != self.goal:
            yield from self.retry(step.words if is_command else None)
        self.check_goal(step, "after the retry")
        self.check_promises(step)
        oracle.check_no_leftovers(world)

    def crm_resource(self, option):
        node = next(n.name for n in self.world.nodes.values() if n.up)
        yield from self.steps.perform([f"{node}:", "crm_resource", option])
        yield from self.steps.settle()

    def after_outage(self):
        """As doc/guides/storage-loss.md describes it."""
        if self.world.cib.root.xpath("//primitive[@type='Node']"):
            yield DAEMON_RETRIES
            yield from self.steps.settle()
        else:
            yield from self.crm_resource("--refresh")

    def retry(self, command):
        steps = self.steps
        yield from self.crm_resource("--cleanup")
        if command:
            yield from steps.perform(command)
            if steps.code != 0:
                yield WORKER_GIVES_UP
                yield from steps.perform(command)
            yield from steps.settle()

    def check_goal(self, step, when):
        def view(outcome):
            return {name: [bool(node) if "anywhere" in step.sweep else node,
                           managed]
                    for name, (node, managed) in outcome.items()}
        outcome = oracle.outcome(self.world)
        if view(outcome) != view(self.goal):
            raise Failure(f"{when}: the VMs are {outcome}, not {self.goal}"
                          f"; {' '.join(self.steps.output.split())}")

    def check_promises(self, step):
        """A local fault costs nothing that the step itself does not."""
        events, promises = self.world.events, step.sweep
        harms = [word for word in ("boots", "loses", "shuts")
                 if "memory" in promises or (
                     is_local(self.fault[0]) and
                     word not in " ".join(step.events))]
        for event in events:
            if is_local(self.fault[0]) and not step.events and (
                    "saved" in event):
                raise Failure(f"the guest is stopped: {events}")
            if set(harms) & set(event.split()):
                raise Failure(f"the guest's memory is lost: {events}")
            if "fenced" in event and event not in step.events and (
                    "fencing" not in promises or is_local(self.fault[0])):
                raise Failure(f"a node is fenced: {events}")
        for name in self.world.vms:
            if "running" in promises and not self.world.guest(name).place():
                raise Failure(f"{name} does not run: {events}")
