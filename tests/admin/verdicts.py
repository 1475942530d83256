# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""Invariant 10: damage, ask for the verdict, kill the owner, and compare.

A round runs several VMs on one node. Each has its own damages, and a
destination that Pacemaker prefers for it. The evidence is the result of each
start in Pacemaker's log, the QEMU processes and the guests' consoles.
"""
import collections
import random
import re
import time

import benchlab
import tinylab
from damages import DAMAGES, PACEMAKER, WHOLE_NODE
from tinylab import NODES, in_parallel, location, nvpairs
from watch import Violation, say

MODES = ("verify", "unattended")
VMS = 3              # in a round; twice as many in an unattended one
SWEEP_VMS = 10
UNATTENDED_EVERY = 16
VERIFY_INTERVAL = 45  # seconds instead of a day, in an unattended round
SURVEY_INTERVAL = 30
START_TIMEOUT = 15   # seconds; a start waits for unreachable storage
LAB_FINDINGS = ("timeouts",)  # doctor objects to START_TIMEOUT
STORAGE = [(d, v) for d in tinylab.DISKS for v in tinylab.VAULTS]
# Failures that a rehearsal is not meant to find.
REFUSED, NO_UPLINK = "Pacemaker refuses", "it runs without its uplink"
UNVERIFIED = "not verified"

Harm = collections.namedtuple("Harm", "name variant nodes")
Case = collections.namedtuple("Case", "disk vault destination harms")


class Round(collections.namedtuple("Round", "number mode owner cases")):
    def __str__(self):
        return f"failover {self.mode} {self.owner} " + " ".join(
            ",".join([f"{c.disk}/{c.vault}@{c.destination}", *(
                f"{h.name}:{h.variant}@{'+'.join(h.nodes)}" for h in c.harms)])
            for c in self.cases)


def fits(name, disk, vault):
    row = DAMAGES[name]
    return disk in (row.disks.split() or tinylab.DISKS) and \
        vault in (row.vaults.split() or tinylab.VAULTS)


def parse_case(word, survivors):
    storage, *rest = word.split(",")
    disk, vault, destination = re.split("[/@]", storage)
    harms = [Harm(name, variant, nodes.split("+")) for name, variant, nodes
             in (re.split("[:@]", text) for text in rest)]
    if disk not in tinylab.DISKS or vault not in tinylab.VAULTS or \
            destination not in survivors or not all(
                h.name in DAMAGES and h.variant in DAMAGES[h.name].variants and
                fits(h.name, disk, vault) and set(h.nodes) <= survivors
                for h in harms):
        raise ValueError(f"impossible VM: {word}")
    return Case(disk, vault, destination, harms)


def parse_round(number, text):
    """The reverse of str(Round)."""
    _, mode, owner, *words = text.split()
    if mode not in MODES or owner not in NODES:
        raise ValueError(f"unknown mode or node: {mode} {owner}")
    return Round(number, mode, owner,
                 [parse_case(word, set(NODES) - {owner}) for word in words])


def make_case(rng, survivors):
    destination, other = rng.sample(survivors, 2)
    storage, harms = STORAGE, {}
    for name in rng.choices(list(DAMAGES),
                            [row.weight for row in DAMAGES.values()],
                            k=rng.choices((0, 1, 2), (1, 12, 4))[0]):
        possible = [pair for pair in storage if fits(name, *pair)]
        nodes = rng.choices(([destination], survivors, [other]), (6, 2, 1))[0]
        if possible:
            storage = possible
            harms[name] = Harm(name, rng.choice(list(DAMAGES[name].variants)),
                               survivors if name == "edit" else nodes)
    return Case(*rng.choice(storage), destination, list(harms.values()))


def roles(number):
    """The owner is never the node that the round before has killed. It is
    seldom n1, which is mostly the DC: an election takes time."""
    owner = "n1" if number % 10 == 0 else NODES[1 + number % 2]
    return owner, [node for node in NODES if node != owner]


def sweep(mode):
    """Rounds that have every variant of every damage once."""
    pairs = [(name, variant) for name, row in DAMAGES.items()
             for variant in row.variants]
    single = [pair for pair in pairs if pair[0] not in WHOLE_NODE]
    whole = [pair for pair in pairs if pair[0] in WHOLE_NODE]
    groups = [single[i:i + SWEEP_VMS]
              for i in range(0, len(single), SWEEP_VMS)]
    for number, group in enumerate(groups + [[pair] for pair in whole], 1):
        owner, survivors = roles(number)
        cases = []
        for name, variant in group:
            disk, vault = ("lun", "lun") if name in WHOLE_NODE else next(
                pair for pair in STORAGE if fits(name, *pair))
            node = survivors[len(cases) % 2]
            cases.append(Case(disk, vault, node, [Harm(
                name, variant, survivors if name == "edit" else [node])]))
        yield Round(f"s{number}", mode, owner, cases)


def make_round(seed, number):
    rng = random.Random(f"failover/{seed}/{number}")
    owner, survivors = roles(number)
    unattended = number % UNATTENDED_EVERY == 0
    return Round(number, MODES[unattended], owner, [
        make_case(rng, survivors) for _ in range(VMS * (1 + unattended))])


class Tally:
    """One verdict is one VM on one node, compared with a real start there."""

    def __init__(self):
        self.rounds = collections.Counter()    # by mode
        self.verdicts = collections.Counter()  # by (is green, has started)
        self.false_reds = []

    def report(self):
        count = self.verdicts
        print("", *(f"false red: {text}" for text in self.false_reds),
              sep="\n")
        print(f"shown: admin: {self.rounds.total()} failovers "
              f"({self.rounds['unattended']} unattended), {count.total()} "
              f"verdicts: {count[True, True]} true and {count[True, False]} "
              f"false greens, {count[False, False]} true and "
              f"{count[False, True]} false reds")


class Play:
    def __init__(self, lab, round_, tally):
        self.lab, self.round, self.tally = lab, round_, tally
        self.owner = round_.owner
        self.survivors = [node for node in NODES if node != self.owner]
        self.vms = [self.create(f"vm{round_.number}{letter}", case)
                    for letter, case in zip("abcdefghijkl", round_.cases)]
        self.complaints = []
        self.hosts = {}     # (VM, node) -> why it is red, or None
        self.verified = {}  # (VM, node) -> state of the rehearsal
        self.rehearsed = {}  # (VM, node) -> time of the last rehearsal
        self.doctor = []    # its warnings and errors

    def create(self, name, case):
        vm = tinylab.TinyVm(self.lab, name, case.disk, case.vault)
        vm.owner, vm.case = self.owner, case
        vm.parameters["stop_action"] = "poweroff"  # a stop shows as a new boot
        for harm in case.harms:
            row = DAMAGES[harm.name]
            for old, new in row.xml:
                vm.xml = vm.xml.replace(old, new)
            if callable(row.setup):
                row.setup(vm)
            elif row.setup:
                vm.setup.append(row.setup)
            if row.cleanup:
                vm.cleanup.append(row.cleanup)
        return vm

    def start(self):
        """A VM prefers the owner, then its destination, and never returns."""
        self.lab.protect(self.vms, self.owner)
        if self.round.mode == "unattended":
            self.lab.add(resources="<clone id='quickmigd-clone'><primitive "
                         "id='quickmigd'>" + nvpairs(
                             "instance_attributes", "round",
                             {"verify_interval": f"{VERIFY_INTERVAL}s"}) +
                         "</primitive></clone>")
            self.lab.wait_idle()
        self.lab.add(resources="".join(vm.primitive(
            nvpairs("instance_attributes", vm.name, vm.parameters) +
            nvpairs("meta_attributes", vm.name, {
                "target-role": "Started", "resource-stickiness": 5000}))
            for vm in self.vms), constraints="".join(
                location(vm.name, self.owner, 3000) +
                location(vm.name, vm.case.destination, 2000)
                for vm in self.vms))
        self.lab.wait_for_guests()
        self.lab.wait_for_members()

    def damage(self):
        """Whole nodes come last: the others need their libvirtd."""
        order = list(DAMAGES)
        for vm, harm in sorted(
                ((vm, harm) for vm in self.vms for harm in vm.case.harms),
                key=lambda pair: order.index(pair[1].name)):
            how = DAMAGES[harm.name].variants[harm.variant]
            if callable(how):
                how(vm, harm.nodes)
                continue
            for node in harm.nodes:
                self.lab.shell(node, vm.expand(how))
        self.lab.add(resources="".join(vm.primitive(
            f"<operations><op id='{vm.name}-start-0' timeout="
            f"'{benchlab.patient(START_TIMEOUT)}s'/></operations>")
            for vm in self.vms))
        self.lab.wait_idle()

    def repair(self):
        for vm in self.vms:
            for harm in vm.case.harms:
                for node in harm.nodes * bool(DAMAGES[harm.name].repair):
                    self.lab.shell(node, vm.expand(DAMAGES[harm.name].repair),
                                   check=False)

    # --- the verdict

    def verify(self):
        return {(vm["resource"], node["node"]): node["state"]
                for vm in self.lab.query(self.owner, "verify").get("vms", ())
                for node in vm["nodes"]}

    def ask_hosts(self, vm):
        for host in self.lab.query(self.owner, "hosts", vm.name)["hosts"]:
            self.hosts[vm.name, host["node"]] = (
                host["reason"] if not host["eligible"] else
                None if host["known"] and host.get("verified", True) else
                UNVERIFIED)
            self.rehearsed[vm.name, host["node"]] = \
                (host.get("rehearsal") or {}).get("time_us", 0) / 1e6

    def is_up_to_date(self, vm, since):
        self.ask_hosts(vm)
        return all(self.rehearsed[vm.name, node] > since or
                   self.hosts[vm.name, node] not in (None, UNVERIFIED)
                   for node in self.survivors)

    def wait_for_daemons(self):
        """Until each node objects to a VM or has rehearsed it again. One
        whose quickmigd cannot do so must not stay green."""
        since, waiting = time.time(), self.vms
        time.sleep(SURVEY_INTERVAL)  # mostly nothing changes, so no polling
        while waiting and time.time() < since + 3 * VERIFY_INTERVAL:
            time.sleep(5)
            waiting = [vm for vm in waiting
                       if not self.is_up_to_date(vm, since)]
        for vm in waiting:
            if any(self.rehearsed[vm.name, node] < since and
                   not self.hosts[vm.name, node] for node in self.survivors):
                self.complain(vm, "it is green without a new rehearsal")

    def judge(self):
        if self.round.mode == "verify":
            self.damage()
            self.verified = self.verify()
        else:
            self.verify()  # a green result that the damage makes obsolete
            self.damage()
            self.wait_for_daemons()
        in_parallel(self.ask_hosts, self.vms)
        self.doctor = [
            finding for finding in self.lab.query(self.owner, "doctor").get(
                "findings", ()) if finding["severity"] in ("warning", "error")]
        for finding in self.doctor:
            say("      doctor: {check}: {subject}: {text}".format(**finding))
        for vm in self.vms:
            if not vm.is_ticking() or vm.boots() != 1 or \
                    self.lab.starts(vm) != [(self.owner, None)]:
                raise Violation(f"invariant 9: {vm.name} was stopped, though "
                                "only other nodes were damaged")

    # --- the truth

    def is_allowed(self, vm, node):
        """Certainly not excluded by the administrator's configuration."""
        return not any(
            harm.name in PACEMAKER and (other is vm or harm.name == "standby")
            and (node in harm.nodes or harm.variant in ("order", "unmanaged"))
            for other in self.vms for harm in other.case.harms)

    def lacks_attempt(self, vm):
        return any(self.is_allowed(vm, node) for node in self.survivors) and \
            all(node == self.owner for node, _ in self.lab.starts(vm))

    def outcomes(self, vm):
        """{node: why the VM did not run there, or None}"""
        tried = dict(self.lab.starts(vm))
        del tried[self.owner]
        for node in self.lab.copies(vm):
            if not vm.is_ticking():
                tried[node] = "it was started, but the guest does not run"
        for harm in vm.case.harms:
            for node in harm.nodes * (harm.name == "uplink"):
                if node in tried:
                    tried[node] = tried[node] or NO_UPLINK
        return tried

    def fail_over(self):
        since = time.time()
        self.lab.lab("kill", self.owner)
        benchlab.wait_until(90, f"{self.owner} to be fenced",
                            lambda: self.lab.fenced(since, time.time()), 0.2)
        self.lab.wait_idle()
        # A node withdraws its ban when it sees that no other one is left.
        self.lab.becomes(45, lambda: not any(map(self.lacks_attempt,
                                                 self.vms)))
        self.lab.wait_idle()
        for _, node in self.lab.fenced(since, time.time()):
            if node != self.owner:
                raise Violation(f"invariant 9: {node} was fenced")
        for vm in self.vms:
            vm.tried = self.outcomes(vm)
            vm.is_down = not self.lab.copies(vm)
            if self.lacks_attempt(vm):
                self.complain(vm, "the last possible start was not attempted")

    def force(self, vms):
        """Boots the VMs on their destinations in spite of quickmig's ban."""
        self.lab.add(resources="".join(vm.primitive(nvpairs(
            "meta_attributes", vm.name,
            {"allow-migrate": "false", "quickmig-complete": "false"}))
            for vm in vms), constraints="".join(
                location(vm.name, node, "-INFINITY", "not") for vm in vms
                for node in NODES if node != vm.case.destination))
        self.lab.delete(*(f"//rsc_location[@id='quickmig-{vm.name}-never']"
                          for vm in vms))
        self.lab.wait_idle()
        for vm in vms:
            node = vm.case.destination
            vm.tried[node] = self.outcomes(vm).get(node, REFUSED)
            if vm.is_down and vm.tried[node] is None:
                self.complain(vm, f"it stayed down, but can start on {node}")

    # --- the comparison

    def complain(self, vm, text):
        alone = self.round._replace(cases=[vm.case])
        self.complaints.append(f"{vm.name}: {text}\n    alone: --do '{alone}'")

    def compare(self, vm, node, failure):
        red = self.hosts[vm.name, node]
        state = self.verified.get((vm.name, node))
        self.tally.verdicts[not red, not failure] += 1
        say(f"    {vm.name} on {node}: verify: {state}; hosts: {red or 'yes'}"
            f"; start: {failure or 'ok'}")
        if failure and not red:
            self.complain(vm, f"invariant 10: false green of hosts for {node}"
                          f": {failure}")
        elif state == "passed" and failure not in (None, REFUSED, NO_UPLINK):
            self.complain(vm, f"invariant 10: false green of verify for {node}"
                          f": {failure}")
        elif red and not failure:
            self.tally.false_reds.append(
                f"{vm.name} on {node}: {red}\n    --do "
                f"'{self.round._replace(cases=[vm.case])}'")

    def check_doctor(self, vm):
        """It has to warn of a VM that is known to fail over nowhere."""
        known = all(self.hosts[vm.name, node] != UNVERIFIED
                    for node in self.survivors)
        if vm.is_down and known and not any(
                finding["check"] not in LAB_FINDINGS and (
                    vm.name in str(finding) or not any(
                        other.name in str(finding) for other in self.vms))
                for finding in self.doctor):
            self.complain(vm, "invariant 10: it stayed down, and doctor had "
                          "not warned")

    def run(self):
        """Returns the violations after which the cluster is still usable."""
        self.start()
        self.judge()
        self.fail_over()
        untried = [vm for vm in self.vms
                   if vm.case.destination not in vm.tried]
        banned = [vm for vm in untried
                  if self.hosts[vm.name, vm.case.destination]]
        if banned:
            self.force(banned)
        for vm in self.vms:
            vm.tried.setdefault(vm.case.destination, REFUSED)
            for node, failure in vm.tried.items():
                self.compare(vm, node, failure)
            self.check_doctor(vm)
        self.tally.rounds[self.round.mode] += 1
        return self.complaints

    def clean_up(self):
        self.repair()
        self.lab.remove_all()
