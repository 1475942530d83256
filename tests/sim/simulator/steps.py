# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""What the lines of a scenario do."""
import json
import os
import re
import uuid
from pathlib import Path

from . import promises
from .kernel import DIR, SHARED, Failure, mount_tmpfs
from .libvirt import MACHINE
from .local import MS_REMOUNT
from .node import BUILD, SOURCE, install_release

COMMAND_LIMIT, IDLE_LIMIT = 2000, 600   # seconds
QUIET = 1                               # for quickmigd to react
DOMAIN = """<domain type='kvm'><name>{name}</name><uuid>{uuid}</uuid>
<memory unit='KiB'>{memory}</memory><vcpu>1</vcpu>
<os><type arch='x86_64' machine='{machine}'>hvm</type></os>
<features><acpi/></features><devices>
<disk type='file' device='disk'><driver name='qemu' type='raw' cache='none'/>
<source file='{disk}'/><target dev='vda' bus='virtio'/></disk>
</devices></domain>"""
ERROR_POLICY = "error_policy='stop' rerror_policy='stop'"


def pairs(owner, kind, settings):
    return f"<{kind} id='{owner}-{kind}'>" + "".join(
        f"<nvpair id='{owner}-{kind}-{name}' name='{name}' value='{value}'/>"
        for name, value in (s.split("=", 1) for s in settings)) + f"</{kind}>"


def primitive(name, agent, parameters, meta, intervals):
    return (f"<primitive id='{name}' class='ocf' provider='quickmig' "
            f"type='{agent}'>{pairs(name, 'instance_attributes', parameters)}"
            f"{pairs(name, 'meta_attributes', meta)}<operations>" + "".join(
                f"<op id='{name}-{op}' name='{op}' interval='{seconds}s' "
                "timeout='60s'/>" for op, seconds in intervals.items()) +
            "</operations></primitive>")


def constraints(name):
    """Those of quickmig protect."""
    return (
        f"<rsc_location id='quickmig-{name}-never' rsc='{name}'>"
        f"<rule id='quickmig-{name}-eligible' score='-INFINITY'><expression "
        f"id='quickmig-{name}-eligible-is' operation='eq' value='no' "
        f"attribute='quickmig-eligible-{name}'/></rule></rsc_location>",
        f"<rsc_location id='quickmig-{name}' rsc='{name}'><rule "
        f"id='quickmig-{name}-rating' score-attribute='quickmig-rating-{name}'"
        f"><expression id='quickmig-{name}-rating-is' operation='defined' "
        f"attribute='quickmig-rating-{name}'/></rule></rsc_location>",
        f"<rsc_order id='quickmigd-after-{name}' first='{name}' "
        "first-action='stop' then='node-clone' then-action='stop' "
        "kind='Mandatory' symmetrical='false'/>")


def unordered_between_vms(events, vms):
    return sorted(events, key=lambda e: [vm in e.split() for vm in vms])


class Steps:
    def __init__(self, world):
        self.world, self.cib = world, world.cib
        self.code, self.output, self.previous = 0, "", ""

    def perform(self, words):
        self.world.log(" ".join(words))
        self.previous = self.output or self.previous
        self.code, self.output = 0, ""
        if words[-1] == "&":
            self.world.kernel.start(Steps(self.world).perform(words[:-1]))
        elif words[0].endswith(":"):
            yield from self.command(words[0][:-1], *words[1:])
        else:
            yield from getattr(self, f"do_{words[0]}")(*words[1:]) or ()

    def settle(self):
        idle, kernel = self.world.controller.idle, self.world.kernel
        limit = kernel.now + IDLE_LIMIT
        while kernel.now < limit:
            yield idle, limit - kernel.now
            yield lambda: not idle(), QUIET
            if idle():
                return
        raise Failure("the cluster does not become idle")

    def check_output(self, step):
        if self.code != step.code:
            raise Failure(f"exit code {self.code}, not {step.code}: "
                          f"{self.output}")
        for pattern in step.patterns:
            if not re.search(pattern, self.output, re.S):
                raise Failure(f"no '{pattern}' in: {self.output}")

    def check(self, step):
        events, vms = self.world.events, self.world.vms
        self.check_output(step)
        if (unordered_between_vms(events, vms) !=
                unordered_between_vms(step.events, vms)):
            raise Failure(f"the events are {events}, not {step.events}")

    def command(self, node, *argv):
        job = self.world.nodes[node].spawn(
            [word.replace("$SRC", str(SOURCE)) for word in argv])
        with (self.world.excuses.command(argv, job),
              self.world.availability.command(argv, job)):
            yield job.ended, COMMAND_LIMIT
        self.code, self.output = job.code, job.output()
        self.world.log(f"it exits with {job.code}: "
                       f"{' '.join(self.output.split())}")
        if not job.ended():
            raise Failure(f"{' '.join(argv)} does not end")

    def do_paste(self, node):
        fix = re.search(r"\b[Ff]ix: (.*)", self.previous)
        if not fix:
            raise Failure(f"no fix in: {self.previous}")
        yield from self.command(node, "sh", "-c", fix[1])

    def problems(self, node, check):
        yield from self.command(node, "quickmig", "doctor", "--json")
        reply, _ = json.JSONDecoder().raw_decode(self.output,
                                                 self.output.index("{\n"))
        return [f for f in reply["findings"] if f["check"] == check and
                (f["severity"] in ("warning", "error") or f["fix"])]

    def do_follow(self, node, check):
        found = yield from self.problems(node, check)
        if not found:
            raise Failure(f"doctor finds nothing in {check}: {self.output}")
        for finding in found:
            yield from self.command(node, "sh", "-c", re.sub(
                r"\bMIB$", "1024", finding["fix"]).replace("ADDRESS", "root"))
            if self.code != 0:
                raise Failure(f"{finding['fix']} fails: {self.output}")
        yield from self.settle()
        if left := (yield from self.problems(node, check)):
            raise Failure(f"the fixes of {found} leave {left}")
        self.code = 0               # doctor may have other findings

    def do_cluster(self, count, daemon=None, release=None):
        for node in [self.world.add_node() for _ in range(int(count))]:
            if release and node.id == 2:
                install_release(node, release)
                self.world.availability.mixed = True
            yield from self.world.boot(node)
        if daemon:
            self.cib.add("resources", "<clone id='node-clone'>" + pairs(
                "node-clone", "meta_attributes", ["interleave=true"]
            ) + primitive(
                "node", "Node", ["verify_interval=0"], [], {"monitor": 600}
            ) + "</clone>")

    memory_kib = 65536

    def do_memory(self, gib):
        self.memory_kib = int(gib) << 20

    def do_files(self, name):
        disk = Path(SHARED, f"{name}.img")
        # Equal disks would look like each other's block copies.
        disk.write_bytes((bytes(64) + name.encode()).ljust(1 << 16, b"\0"))
        os.utime(disk, (self.world.kernel.wall,) * 2)
        Path(SHARED, f"{name}.xml").write_text(DOMAIN.format(
            name=name, uuid=uuid.uuid5(uuid.NAMESPACE_DNS, name),
            machine=MACHINE, disk=disk, memory=self.memory_kib))
        os.mkdir(f"{SHARED}/{name}", 0o700)
        self.world.vms.append(name)

    def do_domain(self, name, node, bare=None):
        if not self.world.nodes[node].up or self.world.nodes[node].cut:
            return
        self.do_files(name)
        host = self.world.libvirt[node]
        xml = Path(SHARED, f"{name}.xml").read_text()
        if not bare:
            xml = xml.replace("cache=", f"{ERROR_POLICY} cache=")
        host.virDomainDefineXML(None, xml)
        yield from host.virDomainCreateXML(None, xml, 0)
        self.world.events.clear()

    def do_domains(self, count, node):
        for _ in range(int(count)):
            yield from self.do_domain(f"vm{len(self.world.vms) + 1}", node)

    def do_counts(self, *limits):
        counts, page = self.world.counts, self.world.kernel.page
        counts["io_helpers"], page.io_helpers = page.io_helpers, 0
        self.world.log(f"counted: {dict(counts)}")
        for name, limit in (word.split("<=") for word in limits):
            if counts[name] > int(limit):
                raise Failure(f"more than {limit} {name}: {dict(counts)}")
        counts.clear()

    def do_vm(self, name, place, *parameters):
        self.do_files(name)
        vault, node = f"{SHARED}/{name}", "n1" if place == "off" else place
        yield from self.command(node, "quickmig", "vault", "create", vault,
                                "--xml", f"{vault}.xml", "--json")
        self.cib.add("resources", primitive(
            name, "VirtualMachine", [f"vault={vault}", *parameters],
            ["allow-migrate=true", "resource-stickiness=200",
             "quickmig-complete=false"] +
            ["target-role=Stopped"] * (place == "off"),
            dict(start=0, stop=0, migrate_to=0, migrate_from=0, monitor=30)))
        if self.cib.root.xpath("//clone[@id='node-clone']"):
            self.do_configure("constraints", *constraints(name))
        if place == "off":
            return
        self.cib.add("constraints", f"<rsc_location id='first' rsc='{name}' "
                     f"node='{node}' score='INFINITY'/>")
        yield self.world.controller.idle, IDLE_LIMIT
        self.cib.remove(self.cib.root.xpath("//rsc_location[@id='first']"))
        if self.world.events != [f"{name} boots on {node}"]:
            raise Failure(f"{name} does not boot: {self.world.events}")
        self.world.events.clear()

    def do_configure(self, section, *xml):
        for element in xml:
            self.cib.add(section, element)

    def do_write(self, name, *settings):
        """As crm configure load update: a primitive without operations."""
        meta = [s[5:] for s in settings if s.startswith("meta:")]
        self.cib.remove(self.cib.root.xpath("//primitive[@id=$id]", id=name))
        self.cib.add("resources", (
            f"<primitive id='{name}' class='ocf' provider='quickmig' "
            "type='VirtualMachine'>" + pairs(name, "instance_attributes", [
                s for s in settings if not s.startswith("meta:")]) +
            pairs(name, "meta_attributes", meta) + "</primitive>"))

    def do_unrecorded(self, node, name):
        self.world.controller.executors[node].unrecorded.add(name)

    def do_agent(self, node, action, name, *parameters):
        yield from self.command(
            node, *self.world.agent_environment,
            f"OCF_RESOURCE_INSTANCE={name}", *(f"OCF_RESKEY_{p}" for p in (
                f"vault={SHARED}/{name}", *parameters)),
            f"{DIR}/bin/ocf/VirtualMachine", action)

    def do_wait(self, seconds):
        yield float(seconds)

    def do_kill(self, name):
        if name in self.world.nodes:
            self.world.excuses.losing(self.world.nodes[name])
            self.world.power_off(self.world.nodes[name])
        elif qemu := self.world.guest(name).runs_in:
            self.world.excuses.killing(qemu)
            qemu.guest.killed.append(qemu)
            qemu.process.kill()

    def do_foretell(self, name):
        yield from promises.check(self, name)

    def do_crash(self, name, times):
        guest = self.world.guest(name)
        for _ in range(int(times)):
            self.do_kill(name)
            yield QUIET
            yield from self.settle()
            if not guest.runs_in:
                raise Failure(f"{name} is not restarted")
        self.world.events.clear()

    def do_boot(self, name):
        if not self.world.nodes[name].up:
            yield from self.world.boot(self.world.nodes[name])

    def do_leave(self, name):
        if self.world.nodes[name].up:
            self.cib.set_attribute(self.world.nodes[name], "shutdown",
                                   str(int(self.world.kernel.wall)))

    def do_cut(self, *names):
        for name in names:
            self.world.nodes[name].set_cut(True)

    def do_daemon(self, name, state):
        libvirt = self.world.libvirt[name]
        if libvirt.state == "start":
            libvirt.changed_at = self.world.kernel.now
        libvirt.state = state

    def do_clock(self, name, seconds):
        node = self.world.nodes[name]
        self.world.kernel.page.skew[node.id] = int(seconds)

    def do_redate(self, name, seconds):
        self.world.controller.fenced_at[name] += int(seconds)

    def do_nolock(self, name):
        node = self.world.nodes[name]
        node.has_locks = False
        node.set_proc("self/mounts", f"server:/vms {SHARED} nfs nolock 0 0\n")

    def do_reconnect(self, *names):
        for name in names:
            self.world.nodes[name].set_cut(False)

    def do_break(self, name, *nodes):
        self.world.guest(name).broken_on = nodes or tuple(self.world.nodes)

    def do_repair(self, name):
        self.world.guest(name).broken_on = ()

    def do_await(self, seconds, event):
        def happened():
            return any(re.match(event, e) for e in self.world.events)
        yield happened, float(seconds)
        if not happened():
            raise Failure(f"no '{event}' within {seconds} s")

    def do_unattended(self, untimed=None):
        self.world.availability.begin(timed=not untimed)

    def do_recover(self):
        world = self.world
        yield world.faults.local_have_ended
        yield from world.availability.await_starts()
        self.do_reconnect(*world.nodes)
        for name in world.nodes:
            self.do_daemon(name, "start")
        for name in world.vms:
            self.do_repair(name)
        yield from world.availability.await_starts()
        if world.availability.mixed:    # it does not retry every failure
            yield from world.availability.restore_nodes()
            yield from self.command("n1", "crm_resource", "--cleanup")
        yield from world.availability.recover()
        if world.inbox.subscribed and not world.availability.mixed:
            yield from world.inbox.verify()

    def do_subscribe(self):
        yield from self.command("n1", "quickmig", "notify", "add", "mailto:a")
        self.world.inbox.subscribed = self.code == 0

    def do_mail(self, count, seconds=0):
        unread = self.world.inbox.unread
        yield lambda: len(unread) >= max(int(count), 1), float(seconds)
        self.output = "\n".join(unread)
        if len(unread) != int(count):
            raise Failure(f"{len(unread)} mails, not {count}: {self.output}")
        unread.clear()

    def do_halt(self, name):
        yield from self.world.guest(name).runs_in.shut_down()

    def do_grow(self, name, factor):
        self.world.guest(name).pieces *= int(factor)

    def do_block(self, name, reason):
        self.world.guest(name).blockers.append(reason)

    def do_linger(self, name, seconds):
        self.world.guest(name).exit_time = int(seconds)

    def do_deaf(self, name):
        self.world.guest(name).deaf = True

    def do_slow(self, name, factor):
        self.world.guest(name).slowness = int(factor)

    def do_fill(self, left_mib=0):
        mount_tmpfs(SHARED, "size=64m", MS_REMOUNT)
        with open(f"{SHARED}/filler", "wb") as filler:
            space = os.statvfs(SHARED)
            size = space.f_bavail * space.f_frsize - (int(left_mib) << 20)
            os.posix_fallocate(filler.fileno(), 0, size)

    def do_fault(self, mode, pattern):
        self.world.faults.add(mode, pattern)

    def do_harm(self, faults, seconds, calls=None, number=1):
        if calls:
            self.world.faults.ambush(faults, float(seconds), calls,
                                     int(number))
        else:
            self.world.local.inject(faults, float(seconds))

    def do_heal(self):
        if not self.world.faults.injected:
            raise Failure("no call has matched the fault")
        self.world.faults.heal()

    def do_when(self, event, *words):
        def task():
            yield lambda: (event in self.world.events or
                           event in self.world.faults.hit)
            yield from Steps(self.world).perform(words)
        self.world.kernel.start(task())

    def do_later(self, seconds, *words):
        def task():
            yield float(seconds)
            yield from Steps(self.world).perform(words)
        self.world.kernel.start(task())

    def do_without(self, protection):
        os.unlink(f"{DIR}/bin/VirtualMachine")
        os.symlink(BUILD / "tests/sim/unsafe-agent",
                   f"{DIR}/bin/VirtualMachine")
        self.world.agent_environment = [f"SIM_WITHOUT={protection}"]
