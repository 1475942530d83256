# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""When a guest may lose its memory, and a live node may be fenced.

doc/internals/excuses.md lists every cause that is accepted here.  They are
checked from the step "unattended" on.
"""
import contextlib
import re

from .kernel import Failure
from .record import OFF, RESTORING, SAVED, read_record

# Seconds.
LAST_STOP_YIELDS = 30           # to a failover that waits for it
RECONNECT_LIMIT = 120           # the parameter's default

COLD_COMMANDS = "poweroff", "shutdown", "reboot"
DISABLES = ["-p", "target-role", "-v", "Stopped"]
UNMANAGES = ("nvpair[@name='is-managed' and @value='false' or "
             "@name='maintenance' and @value='true' or "
             "@name='maintenance-mode' and @value='true']")


def has_only_copy(qemu):
    """Of its guest's memory, as far as any other node may rely on one."""
    record, latest = read_record(qemu.name), qemu.guest.latest
    if record.state in (SAVED, RESTORING):
        return False
    if not qemu.has_run and qemu.memory is None:
        return False
    if latest is None or not latest.exists():
        return True
    return (qemu is latest if record.state == OFF
            else record.owner == qemu.node.id)


class Excuses:
    def __init__(self, world):
        self.world, self.cib = world, world.cib
        self.cluster = world.availability
        self.destroyed = set()          # VMs whose memory a fault has taken
        self.asked_off = set()          # VMs
        self.disabled = set()           # VMs, by crm_resource
        self.protected = set()          # VMs whose protect has succeeded
        self.named = set()              # all words of commands
        self.all_named = False

    def fail(self, text):
        if self.cluster.active:
            raise Failure(text)

    # --- faults ---

    def qemus(self, node):
        return list(self.world.libvirt[node.name].active.values())

    def killing(self, qemu):
        self.world.inbox.killed[qemu.name] += 1
        if has_only_copy(qemu):
            self.destroyed.add(qemu.name)

    def losing(self, node):
        self.world.inbox.killed[node.name] += 1
        for qemu in self.qemus(node):
            self.killing(qemu)
            self.cluster.expect_failover(qemu.name)

    def reconnect_limit(self, vm):
        return min(map(int, self.cib.root.xpath(
            "//primitive[@id=$id]//nvpair[@name='reconnect_limit']/@value",
            id=vm)), default=RECONNECT_LIMIT)

    def asks_for_fencing(self, node):
        """By on_storage_loss=failover."""
        outage = self.world.kernel.now - node.troubled_since
        return all(self.cluster.fails_over(qemu.name) and
                   outage >= self.reconnect_limit(qemu.name)
                   for qemu in self.qemus(node) if has_only_copy(qemu))

    def fencing(self, node):
        if node.up and not node.cut:
            self.fail(f"{node.name} is fenced without a cause")
        if node.up and not self.cluster.is_leaving(node):
            if not self.cluster.survives_loss(node):
                self.fail(f"fencing {node.name} ends the quorum")
            if not self.asks_for_fencing(node):
                self.fail(f"{node.name} is fenced although a guest should "
                          "wait for its storage")
        self.losing(node)

    def shutting_down(self, node):
        """quickmig protect unmanages a new resource until it has ended."""
        for qemu in self.qemus(node):
            if qemu.name not in self.protected and not self.cib.root.xpath(
                    "//primitive[@id=$id][not(.//nvpair[@name='is-managed'])]",
                    id=qemu.name):
                self.killing(qemu)

    def stopping(self, vm, node, job, timeout):
        """A node that shuts down without storage or libvirtd cannot save its
        guests."""
        def holds_up_failover():
            since = (node.cut_at if node.cut
                     else self.world.libvirt[node.name].changed_at)
            return (self.world.kernel.now - since >= LAST_STOP_YIELDS and
                    any(map(self.cluster.is_unclean,
                            self.world.nodes.values())))
        latest = self.world.guest(vm).latest
        yield job.ended, timeout / 3
        if (not self.cluster.works(node) and self.cluster.is_leaving(node) and
                (not job.ended() or holds_up_failover())):
            self.world.inbox.killed[vm] += 1
            if (latest and latest.node is node and
                    read_record(vm).state not in (SAVED, RESTORING)):
                self.destroyed.add(vm)

    # --- commands ---

    def is_being_shut_down(self, vm):
        return any(argv[1] in COLD_COMMANDS and vm in argv
                   for argv in self.cluster.commands)

    @contextlib.contextmanager
    def command(self, argv, job):
        verb, vm = (*argv, "", "")[1:3]
        if list(argv[-4:]) == DISABLES:
            self.disabled.add(argv[-5])
        guest = self.world.guests.get(vm)
        boots = guest and guest.boots
        self.named.update(re.findall(r"[\w.-]+", " ".join(argv)))
        self.all_named |= "protect --all" in " ".join(argv)
        if "maintenance-mode" in argv:
            self.named.add(None)
        if verb in COLD_COMMANDS:
            self.asked_off.add(vm)
        if verb == "poweroff" and guest:
            guest.killed.append(guest.latest)
        yield
        if verb == "protect" and job.code == 0:
            self.protected.add(vm)
        if verb in COLD_COMMANDS and guest and guest.runs_in:
            is_pending = guest.boots == boots and (
                not self.cluster.is_wanted(vm) or self.cib.root.xpath(
                    "//*[starts-with(@id, $id)]", id=f"{vm}-reboot-"))
            if not is_pending and not self.is_being_shut_down(vm):
                self.asked_off.discard(vm)

    def scheduling(self):
        """Pacemaker neither migrates, saves nor recovers what is unmanaged."""
        if self.cluster.mixed:
            return
        for pair in self.cib.root[0].xpath(f".//{UNMANAGES}"):
            owner = pair.getparent().getparent()
            if (owner.get("id") not in self.named and
                    not (self.all_named and owner.tag == "primitive")):
                self.fail(f"{owner.get('id') or 'every VM'} is unmanaged, but "
                          "no command has named it")

    # --- guests ---

    def powering_down(self, guest):
        if guest.name in self.disabled:
            self.asked_off.add(guest.name)

    def resuming(self, guest):
        self.destroyed.discard(guest.name)
        if self.cluster.is_wanted(guest.name):
            self.disabled.discard(guest.name)

    def booting(self, guest):
        vm = guest.name
        if guest.boots and vm not in self.asked_off:
            if vm not in self.destroyed:
                self.fail(f"{vm} loses its memory without a cause")
            self.world.inbox.unplanned[vm] += 1
        self.destroyed.discard(vm)
        if self.cluster.is_wanted(vm):
            self.disabled.discard(vm)
        if not self.is_being_shut_down(vm):
            self.asked_off.discard(vm)
