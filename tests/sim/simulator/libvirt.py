# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""A node's libvirtd.  functional/virt-contract compares it with the real one.

Each method has the name of the C function, and the fields that shim/virt-*.c
sends.  It returns the reply's fields.
"""
import copy
import inspect
import json
import os
import uuid as uuids

from lxml import etree

from . import qemu as q
from .kernel import CallError, Failure

ERR_NO_DOMAIN, ERR_NO_SECRET, ERR_UNSUPPORTED, ERR_NO_METADATA = 42, 66, 74, 80
SHUT_OFF = 5, 0
START_PAUSED = LIST_ACTIVE = STATS_COMPLETED = 1
INACTIVE = 2                    # of XML, metadata and lists
RESTORE_PAUSED, MIGRATE_PAUSED = 4, 32
MACHINE = "pc-q35-7.2"
CAPABILITIES = f"""<capabilities><host>
<cpu><arch>x86_64</arch><model>qemu64</model><vendor>Intel</vendor></cpu>
<secmodel><model>dac</model><baselabel type='kvm'>+0:+0</baselabel></secmodel>
</host><guest><os_type>hvm</os_type><arch name='x86_64'>
<emulator>/run/sim/bin/qemu</emulator><machine>{MACHINE}</machine>
<domain type='kvm'/></arch></guest></capabilities>"""


class Libvirt:
    def __init__(self, world, node):
        self.world, self.node = world, node
        self.active = {}                # UUID: Qemu
        self.defined = {}               # UUID: XML tree
        self.listeners = []
        self.state = "start"            # or "stop", "freeze"
        self.changed_at = 0             # when it stopped working

    def serve(self, call, *args):
        if self.state == "freeze":
            yield lambda: self.state != "freeze"
        if self.state == "stop":
            raise CallError(q.ERR_SYSTEM, "Failed to connect socket")
        reply = getattr(self, call.name)(call, *args)
        return (yield from reply) if inspect.isgenerator(reply) else reply

    def notify(self, qemu, event):
        for call, uuid in self.listeners:
            if uuid in ("", qemu.uuid) and self.state == "start":
                call.send(qemu.uuid, qemu.name, *event)

    def tree(self, uuid, flags=0):
        if uuid in self.defined and (int(flags) & INACTIVE or
                                     uuid not in self.active):
            return self.defined[uuid]
        if uuid not in self.active:
            raise CallError(ERR_NO_DOMAIN, "Domain not found")
        return self.active[uuid].tree

    def qemu(self, uuid):
        self.tree(uuid)
        if uuid not in self.active:
            raise CallError(q.ERR_INVALID, "domain is not running")
        return self.active[uuid]

    def handle(self, uuid):
        return [uuid, self.tree(uuid).findtext("name")]

    # --- the host ---

    def succeed(self, call):
        pass

    virConnectGetLibVersion = virConnectGetVersion = succeed
    virConnectListAllNetworks = virNodeGetInfo = succeed

    def virConnectOpen(self, call):
        return [self.node.name]

    def virConnectGetCapabilities(self, call):
        return [CAPABILITIES]

    def virConnectGetDomainCapabilities(self, call):
        return [f"<domainCapabilities><machine>{MACHINE}</machine>"
                "</domainCapabilities>"]

    def virConnectDomainEventRegisterAny(self, call, uuid):
        self.listeners.append((call, uuid))

    def virConnectListAllDomains(self, call, flags):
        wanted = int(flags) & (LIST_ACTIVE | INACTIVE) or ~0
        return [field for uuid in {**self.active, **self.defined}
                if wanted & (LIST_ACTIVE if uuid in self.active else INACTIVE)
                for field in self.handle(uuid)]

    def virNetworkLookupByName(self, call, name):
        mode = "nat" if name == "default" else "bridge"
        return [f"<network><forward mode='{mode}'/></network>"]

    def virSecretLookupByUUID(self, call):
        raise CallError(ERR_NO_SECRET, "Secret not found")

    # --- definitions ---

    def virDomainLookupByUUIDString(self, call, uuid):
        return self.handle(uuid)

    def virDomainLookupByName(self, call, name):
        return self.handle(next((uuid for uuid in [*self.active, *self.defined]
                                 if self.handle(uuid)[1] == name), None))

    def virDomainDefineXML(self, call, xml):
        tree = q.parse(xml)
        uuid = tree.findtext("uuid") or str(uuids.uuid4())
        self.defined[uuid] = tree
        return self.handle(uuid)

    def virDomainUndefineFlags(self, call, uuid):
        self.tree(uuid)
        if self.defined.pop(uuid, None) is None:
            raise CallError(q.ERR_INVALID, "cannot undefine transient domain")

    def virDomainGetXMLDesc(self, call, uuid, flags):
        return [q.text_of(self.tree(uuid, flags))]

    def virDomainGetMetadata(self, call, uuid, uri, flags):
        for element in self.tree(uuid, flags).iterfind(f"metadata/{{{uri}}}*"):
            return [q.text_of(element)]
        raise CallError(ERR_NO_METADATA, "metadata not found")

    def virDomainSetMetadata(self, call, uuid, xml, key, uri, flags):
        tree = self.tree(uuid, flags)
        if tree.find("metadata") is None:
            tree.find("uuid").addnext(etree.Element("metadata"))
        etree.strip_elements(tree.find("metadata"), f"{{{uri}}}*")
        if xml:
            new = q.parse(xml)
            etree.SubElement(tree.find("metadata"), f"{{{uri}}}{new.tag}",
                             new.attrib, {key: uri})

    # --- queries ---

    def has_none(self, call, uuid):
        self.tree(uuid)

    virDomainHasManagedSaveImage = virDomainGetAutostart = has_none
    virDomainSnapshotNum = virDomainHasCurrentSnapshot = has_none
    virDomainListAllSnapshots = virDomainListAllCheckpoints = has_none

    def needs_qemu(self, call, uuid):
        self.qemu(uuid)

    virDomainGetBlockJobInfo = virDomainGetDiskErrors = needs_qemu
    virDomainGetControlInfo = virDomainMemoryStats = needs_qemu
    virDomainMigrateSetMaxDowntime = virDomainMigrateSetMaxSpeed = needs_qemu
    virDomainMigrateGetMaxDowntime = needs_qemu

    def virDomainGetInfo(self, call, uuid):
        memory = self.tree(uuid).find("memory")
        shift = {"KiB": 0, "MiB": 10, "GiB": 20}[memory.get("unit", "KiB")]
        return [int(memory.text) << shift]

    def virDomainIsActive(self, call, uuid):
        self.tree(uuid)
        return [int(uuid in self.active)]

    def virDomainIsPersistent(self, call, uuid):
        self.tree(uuid)
        return [int(uuid in self.defined)]

    def virDomainGetState(self, call, uuid):
        self.tree(uuid)
        return self.active[uuid].state if uuid in self.active else SHUT_OFF

    def virDomainGetJobStats(self, call, uuid, flags):
        if int(flags) & STATS_COMPLETED or not self.qemu(uuid).job:
            return [0]
        qemu = self.qemu(uuid)
        elapsed = self.world.kernel.now - qemu.job_began
        return [2, "operation", qemu.job, "time_elapsed", int(elapsed * 1000),
                "memory_total", qemu.size(), "memory_processed", qemu.sent,
                "memory_remaining", qemu.size() - qemu.sent,
                "memory_iteration", 1,
                "memory_bps", int(len(q.PIECE) / qemu.piece_time())]

    def virDomainQemuAgentCommand(self, call, uuid):
        raise CallError(ERR_UNSUPPORTED, "QEMU guest agent is not configured")

    def virDomainQemuMonitorCommand(self, call, uuid, command):
        status = "running" if self.qemu(uuid).runs() else "paused"
        blockers = self.qemu(uuid).guest.blockers
        answers = {"query-status": {"status": status}, "query-yank": [],
                   "query-named-block-nodes": [],
                   "query-migrate": {"blocked-reasons": blockers}}
        name = command.startswith("{") and json.loads(command)["execute"]
        return [json.dumps({"return": answers[name]} if name in answers else
                           {"error": {"class": "CommandNotFound"}})]

    # --- running ---

    def virDomainCreateXML(self, call, xml, flags):
        if "<name>quickmig-migration-test<" in xml:
            raise CallError(ERR_UNSUPPORTED, "only VMs are simulated")
        qemu = q.Qemu(self, q.parse(xml))
        yield from qemu.launch()
        qemu.state = q.PAUSED
        if not int(flags) & START_PAUSED:
            qemu.resume(q.BOOTED)
        return self.handle(qemu.uuid)

    def virDomainCreate(self, call, uuid):
        yield from self.virDomainCreateXML(call, q.text_of(self.tree(uuid)), 0)

    def virDomainSuspend(self, call, uuid):
        qemu = self.qemu(uuid)
        yield from qemu.await_turn(during_job=True)
        qemu.pause(q.PAUSED)

    def virDomainResume(self, call, uuid):
        qemu = self.qemu(uuid)
        yield from qemu.await_turn()
        if qemu.runs():
            raise CallError(q.ERR_INVALID, "domain is already running")
        qemu.resume(q.UNPAUSED)

    def virDomainShutdownFlags(self, call, uuid):
        if not self.qemu(uuid).runs():
            raise CallError(q.ERR_INVALID, "domain is not running")
        self.world.kernel.start(self.qemu(uuid).shut_down())

    def virDomainDestroy(self, call, uuid):
        qemu = self.qemu(uuid)
        yield from qemu.linger()
        qemu.end(q.DESTROYED)
        yield qemu.process.ended

    # --- jobs ---

    def virDomainAbortJob(self, call, uuid):
        if not self.qemu(uuid).job:
            raise CallError(q.ERR_INVALID, "no job is active on the domain")
        self.qemu(uuid).aborted = True

    def virDomainSnapshotCreateXML(self, call, uuid, xml, flags):
        qemu, request = self.qemu(uuid), q.parse(xml)
        if "manual" not in request.xpath("disks/disk/@snapshot"):
            raise Failure("not simulated: a snapshot without a manual disk")
        yield from qemu.await_turn()
        yield from qemu.save(self.node.path(request.xpath("memory/@file")[0]))

    def virDomainRestoreFlags(self, call, path, xml, flags):
        with q.opened(self.node.path(path), os.O_RDONLY) as fd:
            saved = yield from q.read_head(fd)
            qemu = q.Qemu(self, q.parse(xml or saved))
            yield from qemu.load(fd)
        if not int(flags) & RESTORE_PAUSED:
            qemu.resume(q.UNPAUSED)

    def virDomainMigrate3(self, call, uuid, node, xml, flags):
        qemu = self.qemu(uuid)
        there = q.Qemu(self.world.libvirt[node],
                       q.parse(xml) if xml else copy.deepcopy(qemu.tree))
        yield from qemu.await_turn()
        yield from qemu.migrate(there, call)
        if not int(flags) & MIGRATE_PAUSED:
            there.resume(q.UNPAUSED)
        return [uuid, qemu.name]
