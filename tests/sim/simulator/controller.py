# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""Pacemaker's controller and fencer.  The real scheduler makes each decision;
this executes its transition graphs."""
import itertools

from .cib import parse
from .executor import Action, Executor
from .kernel import Failure

SCHEDULER = ("crm_simulate --run --quiet --output-to=/dev/null --xml-pipe "
             "--save-graph=/dev/stdout").split()
INFINITY = 1000000
JOBS = 48                       # actions at a time
DELAY, FENCE_TIME, NEVER = 0.05, 6, 1e9


class Controller:
    def __init__(self, world):
        self.world, self.cib, self.kernel = world, world.cib, world.kernel
        self.executors = {}
        self.fenced_at = {}
        self.earlier_fencings = []      # (node, date)
        self.fencing = set()
        self.active = False
        self.transitions = self.recorded_at = 0
        self.recheck = NEVER            # seconds until a time rule changes
        self.kernel.start(self.run())

    def idle(self):
        return not (self.active or self.cib.changed or
                    any(e.busy for e in self.executors.values()))

    def set_membership(self, node, **state):
        corosync = self.world.corosync
        self.cib.state(node).attrib.update(state)
        self.cib.root.set("have-quorum", str(int(corosync.quorate())))
        self.cib.root.set("dc-uuid", str(min(corosync.members(), default=1)))
        self.cib.changed = True

    def joined(self, node):
        self.executors[node.name] = Executor(self.world, node)
        self.cib.remove(self.cib.state(node))
        self.set_membership(node, in_ccm="true", crmd="online", join="member",
                            expected="member")

    def lost(self, node):
        self.executors[node.name].monitors.clear()
        self.cib.set_matching(node, "", None)
        self.set_membership(node, in_ccm="false", crmd="offline", join="down")

    def fence(self, node):
        """Only a node that lives through it learns the result."""
        boots = {other: other.init for other in self.world.nodes.values()
                 if other.up and other is not node}
        self.world.excuses.fencing(node)
        self.world.power_off(node)
        self.fencing.add(node)
        yield FENCE_TIME
        self.fencing.remove(node)
        if boots and all(n.init is not init for n, init in boots.items()):
            return False
        if node.name in self.fenced_at:
            self.earlier_fencings.append(
                (node.name, self.fenced_at[node.name]))
        self.fenced_at[node.name] = self.kernel.wall
        self.cib.remove(self.cib.state(node))
        self.set_membership(node, expected="down")
        self.world.event(f"{node.name} is fenced")
        return True

    def shut_down(self, node):
        """The controller waits for the actions in progress, such as probes."""
        executor = self.executors[node.name]
        executor.monitors.clear()
        yield 0
        yield lambda: not executor.busy
        if not node.up:
            return
        self.world.excuses.shutting_down(node)
        self.world.power_off(node)
        self.set_membership(node, expected="down")
        self.world.event(f"{node.name} leaves")

    def run(self):
        while True:
            yield lambda: self.cib.changed, self.recheck
            # The scheduler orders the actions of different nodes by seconds.
            yield max(DELAY, self.recorded_at + 1 + DELAY - self.kernel.wall)
            self.transitions += 1
            self.cib.changed, self.active = False, True
            self.world.counts["runs"] += 1
            self.world.excuses.scheduling()
            code, errors, graph = self.cib.read_with(SCHEDULER)
            if code != 0:
                raise Failure(f"crm_simulate: {errors}")
            graph = parse(graph)
            yield from self.transition(list(graph))
            due = graph.get("recheck-by")
            self.recheck = (max(int(due) - self.kernel.wall, 0) + 1 if due
                            else NEVER)
            self.active = False

    def transition(self, synapses):
        """A change of the CIB aborts it, but running actions end first."""
        done, running = set(), set()

        def may_fire(synapse):
            return (done.issuperset(synapse.xpath("inputs/trigger/*/@id")) and
                    (not self.cib.changed or
                     int(synapse.get("priority", 0)) >= INFINITY))

        def fire(element):
            running.add(element)
            if (yield from self.perform(element)):
                done.add(element.get("id"))
            running.remove(element)

        while (ready := list(itertools.islice(
                filter(may_fire, synapses), JOBS - len(running)))) or running:
            for synapse in ready:
                synapses.remove(synapse)
                self.kernel.start(fire(synapse.find("action_set")[0]))
            if not ready:
                count = len(running)
                yield lambda: len(running) != count
        # With a placement-strategy, a graph has a pseudo-action for each node,
        # even if that waits for a stop that cannot run.
        keys = [s.find("action_set")[0].get("operation_key") for s in synapses]
        left = [key for key in keys if not key.startswith("load_stopped_")]
        if left and not self.cib.changed:
            raise Failure(f"the transition stalls at {' '.join(left)}")

    def perform(self, element):
        if element.tag == "pseudo_event":
            return True
        executor = self.executors[element.get("on_node")]
        operation = element.get("operation")
        if operation == "stonith":
            return (yield from self.fence(executor.node))
        if operation == "do_shutdown":
            yield from self.shut_down(executor.node)
        elif operation == "clear_failcount":
            executor.clear_failures(element.find("primitive").get("id"))
        else:
            return (yield from executor.execute(
                Action(element, self.transitions)))
        return True
