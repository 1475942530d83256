# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""What must happen without an administrator: invariants 13 and 14.

They are checked from the step "unattended" on.  doc/internals/excuses.md lists
when a VM may stay down.
"""
import collections
import contextlib
import math

from .kernel import Failure
from .record import owner_of

# Seconds.
FENCING_BEGINS = 15
STORAGE_FAILOVER = 180
FAILOVER_BEGINS = 60            # from the failure to a QEMU on another node
RECOVERY = 1000                 # the longest back-off, and one start
TIDY = 120

# A move gives its constraint the score INFINITY if the VM needs it to stay.
LEFTOVERS = ("//meta_attributes[contains(@id, '-stop-postponed-')] | "
             "//rsc_location[contains(@id, '-reboot-here') or "
             "starts-with(@id, 'cli-') and not(@score='INFINITY')] | "
             "//rsc_order[starts-with(@id, 'quickmig-hold-')] | "
             "//nvpair[@name='terminate' or @name='is-managed' or "
             "@name='maintenance' or @name='quickmig-vault-mover']")
# It keeps no VM down, and expires if its command was killed or timed out.
STOP_ACTION = "//*[contains(@id, '-reboot-shutdown')]"
STOP_ACTION_LASTS = 900


class Availability:
    def __init__(self, world):
        self.world, self.kernel, self.cib = world, world.kernel, world.cib
        self.active = False
        self.timed = False              # the time limits are checked
        self.mixed = False              # an older release keeps no time limits
        self.commands = []              # their arguments, while they run
        self.all_succeeded = True

    def begin(self, timed):
        self.active, self.timed = True, timed and not self.mixed
        for node in self.world.nodes.values() if self.timed else ():
            self.kernel.start(self.limit(
                self.awaits_fencing, node, FENCING_BEGINS, "is not fenced"))
            self.kernel.start(self.limit(
                self.strands_a_guest, node, STORAGE_FAILOVER,
                "keeps a guest without storage"))
        if self.timed:
            self.kernel.start(self.limit_outages())

    def limit(self, is_bad, node, seconds, text):
        since = self.kernel.now
        while self.kernel.now - since <= seconds:
            yield 1
            if not is_bad(node):
                since = self.kernel.now
        raise Failure(f"{node.name} {text} for {seconds} s")

    def limit_outages(self):
        since = {}
        while True:
            since = {vm: since.get(vm, self.kernel.now) for vm in self.due()}
            for vm, time in since.items():
                if self.kernel.now - time > RECOVERY:
                    raise Failure(f"{vm} could run, but is down for "
                                  f"{RECOVERY} s")
            yield 2

    def expect_failover(self, vm):
        def is_undisturbed():
            return not self.is_retried(vm) and not any(
                node.up and (not self.works(node) or self.is_leaving(node))
                for node in self.world.nodes.values())

        def task():
            since = self.kernel.now
            while self.kernel.now - since <= FAILOVER_BEGINS:
                yield 1
                if self.copies(vm):
                    return
                if (not (self.could_run(vm) and is_undisturbed()) or
                        self.awaits_capacity()):
                    since = self.kernel.now
            raise Failure(f"{vm} does not fail over for {FAILOVER_BEGINS} s")
        if self.timed:
            self.kernel.start(task())

    # --- the state of the cluster ---

    def is_protected(self, vm):
        return self.cib.root.xpath("//primitive[@id=$id]", id=vm)

    def fails_over(self, vm):
        return not self.cib.root.xpath(
            "//primitive[@id=$id]//nvpair[@name='on_storage_loss' and "
            "@value!='failover']", id=vm)

    def is_wanted(self, vm):
        return self.is_protected(vm) and not self.cib.root.xpath(
            "//primitive[@id=$id]/meta_attributes[not(rule)]/"
            "nvpair[@name='target-role' and @value='Stopped']", id=vm)

    def is_retried(self, vm):
        """Its start has failed, so it is tried again with a back-off."""
        return any(name.startswith(f"fail-count-{vm}#start")
                   for _, name in self.cib.attributes)

    def copies(self, vm):
        return [qemu for node in self.world.nodes
                if (qemu := self.world.qemu(vm, node))]

    def works(self, node):
        return (node.up and not node.cut and
                self.world.libvirt[node.name].state == "start")

    def counts_capacity(self):
        return self.cib.root.xpath(
            "//nvpair[@name='placement-strategy' and @value!='default']")

    def has_capacity(self, node, *vms):
        def use(owner):
            return collections.Counter({
                pair.get("name"): int(pair.get("value"))
                for pair in self.cib.root.xpath(f"//{owner}/utilization/*")})
        if not self.counts_capacity():
            return True
        guests = {*vms, *(qemu.name for qemu in
                          self.world.libvirt[node.name].active.values())}
        return sum((use(f"primitive[@id='{name}']") for name in guests),
                   collections.Counter()) <= use(f"node[@id='{node.id}']")

    def could_host(self, node, vm):
        return (self.works(node) and not self.standby(node) and
                not self.is_leaving(node) and self.has_capacity(node, vm) and
                node.name not in self.world.guest(vm).broken_on and
                not self.cib.root.xpath(
                    "//rsc_location[@rsc=$vm and @node=$node and "
                    "@score='-INFINITY']", vm=vm, node=node.name))

    def could_run(self, vm):
        """A live node that cannot tell what became of the guest keeps it."""
        nodes = self.world.nodes.values()
        return (self.is_wanted(vm) and self.world.corosync.quorate() and
                any(self.could_host(node, vm) for node in nodes) and
                not any(node.up and not self.works(node) and (
                    self.world.qemu(vm, node.name) or
                    owner_of(vm) == node.id) for node in nodes))

    def standby(self, node):
        return self.cib.root.xpath(
            "//node[@uname=$name]//nvpair[@name='standby' and @value!='off']",
            name=node.name)

    def is_leaving(self, node):
        return (node.name, "shutdown") in self.cib.attributes

    def survives_loss(self, node):
        corosync = self.world.corosync
        return (len(set(corosync.members()) - {node.id}) >=
                corosync.votes_needed())

    def others_depend_on(self, node):
        return (set(self.world.corosync.members()) - {node.id} and
                not self.survives_loss(node))

    def is_unclean(self, node):
        return (not node.up and self.world.corosync.quorate() and
                self.cib.state(node).get("expected") == "member")

    def awaits_fencing(self, node):
        """The stops of a node that shuts down cannot be postponed."""
        return (self.is_unclean(node) and not self.world.controller.fencing and
                not any(map(self.is_leaving, self.world.nodes.values())) and
                not self.awaits_capacity())

    def awaits_capacity(self):
        """The VMs that are down fit only when a running one has left."""
        live = [node for node in self.world.nodes.values() if self.works(node)]
        executors = self.world.controller.executors
        down = [vm for vm in self.world.vms
                if self.is_wanted(vm) and not self.copies(vm)]
        return (self.counts_capacity() and
                any(executors[node.name].busy & {*self.world.vms}
                    for node in live) and
                not self.fit_together(down, live))

    def strands_a_guest(self, node):
        guests = [q.guest for q in
                  self.world.libvirt[node.name].active.values()]
        others = [n for n in self.world.nodes.values() if n is not node]
        return (node.cut and guests and self.survives_loss(node) and
                all(self.is_wanted(g.name) and self.fails_over(g.name) and
                    not g.broken_on for g in guests) and
                all(self.works(n) for n in others if n.up) and
                self.fit_together([g.name for g in guests], others))

    def fit_together(self, vms, nodes):
        arrivals = {node: [] for node in nodes}
        for vm in vms:
            node = next((n for n in nodes if self.could_host(n, vm) and
                         self.has_capacity(n, vm, *arrivals[n])), None)
            if node is None:
                return False
            arrivals[node].append(vm)
        return True

    # --- commands ---

    @contextlib.contextmanager
    def command(self, argv, job):
        verb, subject = (*argv, "", "")[1:3]
        self.commands.append(argv)
        yield
        self.commands.remove(argv)
        self.all_succeeded &= job.code == 0
        if (self.active and verb == "drain" and job.code == 0 and
                self.world.corosync.quorate() and not self.mixed and
                self.others_depend_on(self.world.nodes[subject])):
            raise Failure(f"drain calls {subject} safe, but the quorum "
                          "depends on it")

    # --- after the last fault ---

    def due(self):
        return [vm for vm in self.world.vms
                if not self.world.guest(vm).place() and self.could_run(vm)]

    def await_starts(self):
        """With the faults that are left.  limit_outages() is the deadline."""
        while not self.mixed and self.due():
            yield 2

    def leftovers(self, age=math.inf):
        """Those that must be gone, so long after the recovery."""
        limits = {LEFTOVERS: TIDY, STOP_ACTION: TIDY + (
            0 if self.all_succeeded else STOP_ACTION_LASTS)}
        return [element.get("id") for path, limit in limits.items()
                if age > limit for element in self.cib.root.xpath(path)]

    def restore_nodes(self):
        for node in self.world.nodes.values():
            if not node.up:
                yield from self.world.boot(node)
            if not self.commands:
                self.cib.remove(self.standby(node))

    def recover(self):
        began = running = self.kernel.now
        while True:
            yield from self.restore_nodes()
            yield 2
            now = self.kernel.now
            if self.commands:
                began = running = now
            elif (self.due() or not self.world.controller.idle() or
                  not all(node.up for node in self.world.nodes.values())):
                running = now
            elif not self.leftovers():
                return
            if running - began > RECOVERY:
                raise Failure(f"no recovery of {self.due()}")
            if left := self.leftovers(now - running):
                raise Failure(f"left in the CIB: {left}")
