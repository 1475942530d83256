# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""Debian guests leave a host over limited links.

The same running guests are first VirtualDomain's, and then quickmig's, with
its defaults and its vaults on LUNs.  Times are by QEMU's events, from the
command to the last resume.
"""
import statistics
import time

import gluster
from benchlab import SHARED, BenchError, Lab, say
from full import PRIMITIVE
from guests import MAC, FullCache, Incompressible, Postgres
from meter import CpuTime
from move import limit
from peers import Peer, QuickmigDirect
from report import table

# They have one address, so only the last one stays on the network.
LOADS = {"idle": [FullCache] * 4,
         "mixed": [FullCache, FullCache, Incompressible, Postgres]}
SLOW, FAST = "400mbit", "1gbit"
SLOWEST = "200mbit"  # two shared CPUs matter least there
ZSTD = "--unsafe --parallel --compressed --comp-methods zstd"
COLUMNS = ("seconds", "downtime_ms", "worst_ms", "mib", "cpu")


class Host:
    """Its guests go back and forth between n1 and n2."""

    def __init__(self, lab, guests):
        self.lab, self.node, self.other = lab, "n1", "n2"
        self.vms = [f"vm{i}" for i in range(len(guests))]
        lab.on("n1", "crm_attribute", "-n", "load-threshold", "-v", "10000%")
        text = ""
        for vm, kind in zip(self.vms, guests):
            self.guest = kind()
            xml = Peer(lab, self.guest, vm).file_xml()
            lab.on("n1", "virsh", "-q", "create", xml)
            self.guest.wait_ready(lab, vm)
            if vm != self.vms[-1]:
                lab.on("n1", "virsh", "-q", "domif-setlink", vm, MAC, "down")
                lab.on("sw", "ip", "neigh", "flush", "all")
            text += PRIMITIVE.format(vm=vm, xml=xml).replace(
                "force_stop=true ", "") + f"location not-{vm} {vm} -inf: n3\n"
        self.boot = self.guest.boot(lab, self.vms[-1])
        (lab.dir / "shared/all.crm").write_text(text)
        self.run("crm", "-F", "configure", "load", "update",
                 f"{SHARED}/all.crm")

    def run(self, *command):
        began = time.time()
        self.lab.on("n3", *command, timeout=900)
        self.lab.await_idle(began)

    def set(self, name, value):
        """A parameter of VirtualDomain, without a restart."""
        self.run("crm_attribute", "-n", "maintenance-mode", "-v", "true")
        for vm in self.vms:
            self.lab.on("n3", "crm_resource", "-r", vm, *(
                ("-p", name, "-v", value) if value else ("-d", name)))
        self.run("crm_resource", "--refresh")
        self.run("crm_attribute", "-n", "maintenance-mode", "-D")

    def protect(self):
        self.set("migration_transport", None)
        for vm in self.vms:
            vault = self.lab.lab("lun", "create", f"{vm}-vault", "1536M")
            self.lab.on(self.node, "quickmig", "protect", vm, "--force",
                        "--yes", "--vault", vault, timeout=900)
        self.lab.on("n3", "quickmig", "verify", check=False, timeout=900)

    def pauses(self, since):
        """Each guest's last STOP and RESUME."""
        last = [{name: when for when, _, name in self.lab.events(vm, since)}
                for vm in self.vms]
        return sorted((seen["STOP"], seen["RESUME"]) for seen in last)

    def sent(self):
        """MiB that the nodes have sent."""
        return sum(self.lab.port_bytes(net)["in"]
                   for net in ("cluster", "storage")) / 2**20

    def check(self):
        if self.guest.boot(self.lab, self.vms[-1]) != self.boot:
            raise BenchError(f"{self.vms[-1]} was rebooted")

    def evacuate(self, how):
        before, cpu, began = self.sent(), CpuTime(), time.time()
        if how == "drain":
            self.run("quickmig", "drain", self.node, "--yes")
        else:
            self.run("crm_standby", "-N", self.node, "-v", "on")
        pauses = self.pauses(began)
        downtimes = [(end - start) * 1000 for start, end in pauses]
        figures = {"seconds": max(end for _, end in pauses) - began,
                   "downtime_ms": statistics.median(downtimes),
                   "worst_ms": max(downtimes), "cpu": cpu.seconds_since(),
                   "mib": self.sent() - before,
                   "overlaps": sum(one[1] > after[0] for one, after
                                   in zip(pauses, pauses[1:]))}
        if self.lab.on(self.node, "virsh", "-q", "list", "--name").count("vm"):
            raise BenchError(f"{self.node} is not empty")
        if how == "drain":
            self.run("quickmig", "undrain", self.node, "--stay")
        else:
            self.run("crm_standby", "-N", self.node, "-D")
        self.node, self.other = self.other, self.node
        self.check()
        return figures

    def restart(self, how):
        """All VMs are saved, and then resumed on their node."""
        self.run("crm_standby", "-N", self.other, "-v", "on")
        before, cpu, began = self.sent(), CpuTime(), time.time()
        for step, value in ("stop --yes", "true"), ("start", "false"):
            self.run(*(("quickmig", "cluster", *step.split())
                       if how == "quickmig" else
                       ("crm_attribute", "-n", "stop-all-resources", "-v",
                        value)))
        resumed = max(end for _, end in self.pauses(began))
        figures = {"seconds": resumed - began,
                   "cpu": cpu.seconds_since(), "mib": self.sent() - before}
        self.run("crm_standby", "-N", self.other, "-D")
        self.check()
        return figures


def sample(host, rate, step, how, rounds):
    limit(host.lab, rate)
    samples = [step(how) for _ in range(rounds)]
    limit(host.lab, "none")
    say(f"{rate}, {how}: " + "; ".join(
        " ".join(f"{value:.1f}" for value in s.values()) for s in samples))
    return samples


def measure_peer(host, rates, rounds):
    host.evacuate("standby")
    found = {(SLOW, "VirtualDomain"): sample(
        host, SLOW, host.evacuate, "standby", rounds)}
    host.set("migrate_options", ZSTD)
    for rate in rates:
        found[rate, "VirtualDomain, zstd"] = sample(
            host, rate, host.evacuate, "standby", rounds)
    host.set("migrate_options", "--unsafe")
    return found


def measure_snapshot(host, rounds):
    host.set("snapshot", gluster.MOUNT)
    samples = sample(host, FAST, host.restart, "snapshot", rounds)
    host.set("snapshot", None)
    return samples


def measure_load(load, rounds):
    rates = (SLOWEST, SLOW, FAST) if load == "idle" else (SLOW,)
    with Lab(daemons=False) as lab:
        if load == "idle":  # first, in case it is not installed
            gluster.start(lab)
        host = Host(lab, LOADS[load])
        found = measure_peer(host, rates, rounds)
        if load == "idle":
            found["restart", "VirtualDomain"] = measure_snapshot(host, rounds)
        host.protect()
        host.evacuate("standby")
        for rate in rates:
            for how in ("standby", "drain")[:1 if rate == SLOWEST else 2]:
                found[rate, how] = sample(host, rate, host.evacuate, how,
                                          rounds)
        if load == "idle":
            found["restart", "quickmig"] = sample(host, FAST, host.restart,
                                                  "quickmig", rounds)
            for vm in host.vms:
                host.run("quickmig", "set", vm, *QuickmigDirect.params)
            found[SLOW, "standby, direct with zstd"] = sample(
                host, SLOW, host.evacuate, "standby", rounds)
    return {": ".join(key): samples for key, samples in found.items()}


def measure(loads, rounds):
    return {load: measure_load(load, rounds) for load in loads}


def summary(samples, column):
    values = [s[column] for s in samples if column in s]
    pick = max if column == "worst_ms" else statistics.median
    return f"{pick(values):.1f}" if values else "-"


def text(result):
    return "\n\n".join(table([(load, *COLUMNS)] + [
        (method, *(summary(samples, column) for column in COLUMNS))
        for method, samples in sorted(methods.items())])
        for load, methods in result.items())
