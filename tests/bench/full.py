# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""Three full hosts, under quickmig's defaults and under VirtualDomain.

Most guests halt in their boot sector, so this times the cluster's work and not
emulation.  Each step empties the fullest node.
"""
import re
import statistics
import subprocess
import time

from benchlab import SHARED, BenchError, Lab, TickWatch, say, wait_until
from meter import CpuTime, Meter
from report import ratio, table

IDLE = 30                       # seconds: the longest period of any check
REAL = ("--memory", "96", "--fill", "8", "--dirty", "0", "--tick", "200",
        "--verify", "1", "--live-safe")
# Stops the timer, and halts.  Without interrupts, that would count as a crash.
BOOT_SECTOR = bytes.fromhex("fb b030 e643 e640 e640 f4 ebfd").ljust(
    510, b"\0") + b"\x55\xaa"
DOMAIN = """<domain type='qemu'
xmlns:qemu='http://libvirt.org/schemas/domain/qemu/1.0'>
<name>{vm}</name>
<uuid>00000000-0000-4000-8000-{number:012x}</uuid><memory>32768</memory>
<os><type arch='x86_64' machine='pc'>hvm</type></os><devices>
<emulator>/usr/bin/qemu-system-x86_64</emulator>
<controller type='usb' model='none'/><disk type='file' device='disk'>
<driver name='qemu' type='qcow2' cache='none'/><source file='{disk}'/>
<target dev='vda' bus='virtio'/></disk></devices>{live_safe}</domain>"""
PRIMITIVE = (
    "primitive {vm} ocf:heartbeat:VirtualDomain params config={xml} "
    "hypervisor=qemu:///system migration_transport=tcp force_stop=true "
    "migrate_options=--unsafe autoset_utilization_cpu=false "
    "autoset_utilization_host_memory=false "
    "autoset_utilization_hv_memory=false "
    "meta allow-migrate=true resource-stickiness=200 "
    "op start timeout=180s op stop timeout=300s "
    "op monitor interval=30s timeout=60s "
    "op migrate_to timeout=300s op migrate_from timeout=180s\n")
COLUMNS = ("seconds", "per_vm", "downtime_ms", "silence_ms", "cpu",
           "cpu_per_vm", "scheduler_runs", "cib_reads", "cib_writes",
           "processes")


class VirtualDomain:
    """A cluster.  Each step gets the time when it began."""
    create = "create {xml}"

    def __init__(self, lab, homes, real=0):
        """homes: the first node of each VM."""
        self.lab, self.meter = lab, Meter(lab)
        self.homes = {f"vm{i}": node for i, node in enumerate(homes)}
        self.idle_load = 0              # CPUs in use without a command
        self.real = list(self.homes)[:real]
        lab.lab("share", "mount")
        lab.on("n1", "crm_attribute", "-n", "load-threshold", "-v", "10000%")
        self.write_files()
        for node in set(homes):
            lab.on(node, "virsh", "-q", ";".join(
                self.create.format(vm=vm, xml=f"{SHARED}/{vm}.xml")
                for vm, home in self.homes.items() if home == node))
        for vm in self.real:
            lab.wait_ticks(vm, 3, 120)

    def write_files(self):
        live_safe = re.search("(?s)<qemu:commandline.*commandline>|$", (
            self.lab.lab("vm-xml", "x", "--memory", "32", "--live-safe")))[0]
        sector = self.lab.dir / "boot-sector"
        sector.write_bytes(BOOT_SECTOR)
        for number, vm in enumerate(self.homes, 1):
            path, disk = self.lab.dir / "shared" / vm, f"{SHARED}/{vm}"
            subprocess.run(["qemu-img", "create", "-qf", "raw" if vm in
                            self.real else "qcow2", path, "64M"], check=True)
            if vm not in self.real:
                subprocess.run(["qemu-img", "convert", "-nO", "qcow2", sector,
                                path], check=True)
            path.with_suffix(".xml").write_text(
                self.lab.lab("vm-xml", vm, "--disk-file", disk, *REAL)
                if vm in self.real else DOMAIN.format(
                    vm=vm, number=number, disk=disk, live_safe=live_safe))

    def choose(self):
        """The fullest node, its VMs, and the emptiest node."""
        self.meter.await_idle(0)
        running = {node: [vm for vm in self.lab.on(
            node, "virsh", "list", "--name", "--state-running").split()
            if vm in self.homes] for node in self.lab.nodes}
        if sorted(sum(running.values(), [])) != sorted(self.homes):
            raise BenchError(f"not each VM runs once: {running}")
        self.node, _, self.other = sorted(
            running, key=lambda node: -len(running[node]))
        self.vms = running[self.node]

    def run(self, *command):
        self.lab.on(self.other, *command, timeout=900)

    def await_results(self, action, count, since):
        def times():
            return [when for when, name in self.meter.logged("result", since)
                    if name == action]
        wait_until(600, f"{count} times {action}",
                   lambda: len(times()) >= count, 0.1)
        return times()[-1]

    def protect(self, began):
        (self.lab.dir / "shared/all.crm").write_text("".join(
            PRIMITIVE.format(vm=vm, xml=f"{SHARED}/{vm}.xml")
            for vm in self.homes))
        self.run("crm", "-F", "configure", "load", "update",
                 f"{SHARED}/all.crm")
        self.await_results("monitor", len(self.homes), began)
        return {"seconds": time.time() - self.meter.logged("run", began)[0][0]}

    def await_background_work(self):
        pass

    def idle(self, began, seconds=IDLE):
        before = CpuTime()
        time.sleep(seconds)             # this is the measurement
        self.idle_load = before.seconds_since() / seconds
        return {"cpu": self.idle_load * IDLE}

    def status(self, began, command="crm_mon -1"):
        return {"seconds": float(self.lab.on(
            self.other, "bash", "-ec", "TIMEFORMAT=%R; exec 2>&1; "
            f"time {command} >/dev/null").split()[-1])}

    def crm_move(self, began):
        vm = self.vms[-1]
        self.run("crm_resource", "-r", vm, "--move", "-N", self.other)
        ended = self.await_results("stop", 1, began)
        self.run("crm_resource", "-r", vm, "--clear")
        return {"seconds": ended - began}

    def standby(self, began):
        self.run("crm_standby", "-N", self.node, "-v", "on")
        self.await_results("stop", len(self.vms), began)

    move, drain = crm_move, standby

    def failover(self, began):
        self.lab.lab("kill", self.node)
        self.await_results("start", len(self.vms), began)
        resumed = max(when for vm in self.vms for when, _, name
                      in self.lab.events(vm, began) if name == "RESUME")
        fenced = self.lab.fencing(self.node, "done", began)
        return {"seconds": resumed - fenced, "vms": len(self.vms)}

    def downtime(self, vm, since):
        last = {name: when for when, _, name in self.lab.events(vm, since)}
        return (last["RESUME"] - last["STOP"]) * 1000

    def evacuate(self, step):
        """Downtime by QEMU's events, and as the silence of a console."""
        ticks = [TickWatch(self.lab.console(vm), 0.025) for vm in self.real
                 if vm in self.vms]
        began = time.time()
        figures = self.meter.measure(step)
        figures["vms"] = len(self.vms)
        figures["downtime_ms"] = statistics.median(
            self.downtime(vm, began) for vm in self.vms)
        for watch in ticks:
            figures["silence_ms"] = max(figures.get("silence_ms", 0), 1000 *
                                        watch.longest(began, time.time()))
            watch.end()
        return figures

    def measure(self, name):
        self.choose()
        step = getattr(self, name)
        figures = (self.evacuate(step) if name in ("drain", "standby")
                   else self.meter.measure(step))
        if name == "protect":
            figures["vms"] = len(self.homes)
        if "vms" in figures:            # the sides may place them differently
            figures["per_vm"] = figures["seconds"] / figures["vms"]
            figures["cpu_per_vm"] = (figures["cpu"] - self.idle_load *
                                     figures["elapsed"]) / figures["vms"]
        say(f"{type(self).__name__}, {name}: " + ", ".join(
            f"{key} {value:.2f}" for key, value in figures.items()))
        if timeouts := self.meter.logged("timeout"):
            raise BenchError(f"timed out: {timeouts}")
        return figures

    def bring_back(self, name):
        if name == "failover":
            self.lab.lab("start", self.node)
            self.lab.prepare(self.node)
        elif name in ("drain", "standby"):
            self.run("crm_standby", "-N", self.node, "-D")
        self.meter.await_idle(time.time(), 4 if name == "failover" else 1)


class Quickmig(VirtualDomain):
    create = "define {xml}; start {vm}"

    def add_pool(self, rehearsals=True):
        self.lab.on("n1", "quickmig", "pool", "add", "vms", f"{SHARED}/vaults")
        if not rehearsals:
            self.lab.on("n1", "crm_resource", "-r", "quickmigd",
                        "-p", "verify_interval", "-v", "0")
        self.meter.await_idle(time.time(), 3)

    def protect(self, began):
        for node in sorted(set(self.homes.values())):
            self.lab.on(node, "quickmig", "protect", "--all", timeout=900)

    def await_background_work(self):
        """The first surveys.  The first rehearsals would begin minutes later;
        those that a move makes due run during the measurements."""
        self.meter.await_idle(time.time(), 10)
        self.lab.on("n1", "quickmig", "verify", timeout=900)
        self.meter.await_idle(time.time(), 3)

    def status(self, began):
        return super().status(began, "quickmig status")

    def move(self, began):
        self.run("quickmig", "move", self.vms[-1], self.other, "--yes")

    def drain(self, began):
        self.run("quickmig", "drain", self.node, "--yes")


def measure_side(kind, count, rounds):
    with Lab(daemons=False) as lab:
        cluster = kind(lab, sorted(lab.nodes * (count // 3)), real=2)
        cluster.idle(0, IDLE / 6)       # the load to subtract from protect
        if kind is Quickmig:
            cluster.add_pool()
        samples = {"protect": [cluster.measure("protect")]}
        cluster.await_background_work()
        samples["idle"] = [cluster.measure("idle") for _ in range(rounds)]
        last = None
        for name in ("status", "crm_move", "move", "drain", "standby",
                     "failover") * rounds:
            cluster.bring_back(last)
            samples.setdefault(name, []).append(cluster.measure(name))
            last = name
    return samples


def measure(counts, rounds, keys):
    sides = {"files": Quickmig, "virtualdomain_live": VirtualDomain}
    return {count: {kind.__name__: measure_side(kind, count, rounds)
                    for key, kind in sides.items() if not keys or key in keys}
            for count in counts}


def cell(sides, step, column):
    """quickmig's median, the peer's, and their ratio."""
    medians = [statistics.median(values) for samples in sides.values() if (
        values := [s[column] for s in samples[step] if column in s])]
    return " : ".join(f"{round(value, 2):g}" for value in medians) + (
        f" = {ratio(*medians):.1f}" if any(medians[1:]) else "")


def text(result):
    return "\n\n".join(table([(f"{count} VMs", *COLUMNS)] + [
        (step, *(cell(sides, step, column) for column in COLUMNS))
        for step in next(iter(sides.values()))])
        for count, sides in result.items())
