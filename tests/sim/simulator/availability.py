# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""What must happen without an administrator: invariants 13 and 14.

They are checked from the step "unattended" on.
"""
import contextlib
import math

from .kernel import Failure

# Seconds.
FENCING_BEGINS = 15
STORAGE_FAILOVER = 180
LAST_STOP_WAITS = 100           # for storage: a third of its timeout
LAST_STOP_YIELDS = 30           # the same, if a failover waits for it
RECOVERY = 1000                 # the longest back-off, and one start
TIDY = 120

COLD_COMMANDS = "poweroff", "shutdown", "reboot"
LEFTOVERS = ("//meta_attributes[contains(@id, '-stop-postponed-')] | "
             "//rsc_location[contains(@id, '-reboot-here') or "
             "starts-with(@id, 'cli-')] | "
             "//nvpair[@name='terminate' or @name='is-managed' or "
             "@name='maintenance' or @name='quickmig-vault-mover']")
UNMANAGED = ("//primitive[@id=$id]//nvpair["
             "@name='is-managed' or @name='maintenance']")
# It keeps no VM down, and expires if its command was killed or timed out.
STOP_ACTION = "//*[contains(@id, '-reboot-shutdown')]"
STOP_ACTION_LASTS = 900


class Availability:
    def __init__(self, world):
        self.world, self.kernel, self.cib = world, world.kernel, world.cib
        self.active = False
        self.mixed = False              # an older release keeps no time limits
        self.may_boot = set()           # VMs
        self.asked_off = set()          # VMs, since their last boot
        self.have_defaults = set()      # VMs from quickmig protect
        self.commands = []              # their arguments, while they run
        self.all_succeeded = True

    def begin(self):
        self.active = True
        for node in () if self.mixed else self.world.nodes.values():
            self.kernel.start(self.limit(
                self.awaits_fencing, node, FENCING_BEGINS, "is not fenced"))
            self.kernel.start(self.limit(
                self.strands_a_guest, node, STORAGE_FAILOVER,
                "keeps a guest without storage"))

    def limit(self, is_bad, node, seconds, text):
        since = self.kernel.now
        while self.kernel.now - since <= seconds:
            yield 1
            if not is_bad(node):
                since = self.kernel.now
        raise Failure(f"{node.name} {text} for {seconds} s")

    # --- the state of the cluster ---

    def is_protected(self, vm):
        return self.cib.root.xpath("//primitive[@id=$id]", id=vm)

    def fails_over(self, vm):
        return vm in self.have_defaults or self.cib.root.xpath(
            "//primitive[@id=$id]//nvpair[@name='on_storage_loss' and "
            "@value='failover']", id=vm)

    def is_wanted(self, vm):
        return self.is_protected(vm) and not self.cib.root.xpath(
            "//primitive[@id=$id]/meta_attributes[not(rule)]/"
            "nvpair[@name='target-role' and @value='Stopped']", id=vm)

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
                not any(map(self.is_leaving, self.world.nodes.values())))

    def strands_a_guest(self, node):
        guests = [q.guest for q in
                  self.world.libvirt[node.name].active.values()]
        return (node.cut and guests and self.survives_loss(node) and
                all(self.is_wanted(g.name) and self.fails_over(g.name) and
                    not g.broken_on for g in guests) and
                sum(n.cut and n.up for n in self.world.nodes.values()) == 1 and
                any(n.up and not n.cut and not self.standby(n)
                    for n in self.world.nodes.values()))

    # --- what happens ---

    def killing(self, name):
        host = self.world.libvirt.get(name)
        vms = {q.name for q in host.active.values()} if host else {name}
        self.may_boot |= vms
        self.world.inbox.killed.update(vms | {name})

    def fencing(self, node):
        if self.active and node.up and not node.cut:
            raise Failure(f"{node.name} is fenced without a cause")
        if self.active and node.up and not (self.survives_loss(node) or
                                            self.is_leaving(node)):
            raise Failure(f"fencing {node.name} ends the quorum")
        self.killing(node.name)

    def leaving(self, node):
        """Pacemaker does not stop what is unmanaged at that moment."""
        for qemu in self.world.libvirt[node.name].active.values():
            if not self.is_protected(qemu.name) or self.cib.root.xpath(
                    UNMANAGED, id=qemu.name):
                self.killing(qemu.name)

    def stopping(self, vm, node, job):
        """A node that shuts down without storage cannot save its guests."""
        def holds_up_failover():
            return (self.kernel.now - node.cut_at >= LAST_STOP_YIELDS and
                    any(map(self.is_unclean, self.world.nodes.values())))
        yield job.ended, LAST_STOP_WAITS
        if node.cut and self.is_leaving(node) and (not job.ended() or
                                                   holds_up_failover()):
            self.killing(vm)

    def booting(self, guest):
        if self.active and guest.boots and guest.name not in self.may_boot:
            raise Failure(f"{guest.name} loses its memory without a cause")
        if guest.boots and guest.name not in self.asked_off:
            self.world.inbox.unplanned[guest.name] += 1
        if not any(argv[1] in COLD_COMMANDS and guest.name in argv
                   for argv in self.commands):
            self.may_boot.discard(guest.name)
            self.asked_off.discard(guest.name)

    @contextlib.contextmanager
    def command(self, argv, job):
        verb, subject = (*argv, "", "")[1:3]
        if verb in COLD_COMMANDS:
            self.may_boot.add(subject)
            self.asked_off.add(subject)
        if verb == "poweroff" and (guest := self.world.guests.get(subject)):
            guest.killed.append(guest.latest)
        if verb == "protect":
            self.have_defaults.add(subject)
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

    def down(self):
        return [vm for vm in self.world.vms
                if self.is_wanted(vm) and not self.world.guest(vm).place()]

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
            elif (self.down() or not self.world.controller.idle() or
                  not all(node.up for node in self.world.nodes.values())):
                running = now
            elif not self.leftovers():
                return
            if running - began > RECOVERY:
                raise Failure(f"no recovery of {self.down()}")
            if left := self.leftovers(now - running):
                raise Failure(f"left in the CIB: {left}")
