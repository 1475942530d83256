# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""A VM of the data test, and the oracle that knows what its disks contain.

The test writes through QEMU's own block device, as the guest would, and reads
the very chain of images that libvirt has opened or defined.
"""
import collections
import json
import os
import re
import shutil
import subprocess
import uuid
import xml.etree.ElementTree as ET

import benchlab
import tinylab
from adminlab import run
from watch import Violation, say

BLOCK = 65536
BLOCKS = 16  # of a new disk; the guest itself uses the first one
KINDS = ("qcow2", "uefi", "chain", "raw", "volume")
STORE = "/run/backup"  # the mount point of a second share
# SeaBIOS in flash: to libvirt this is UEFI, and it boots at once.
FLASH = ("<loader readonly='yes' type='pflash'>/usr/share/seabios/bios.bin"
         "</loader><nvram template='{}'/>")
DOMAIN = """\
<domain type='qemu'><name>{name}</name><uuid>{uuid}</uuid>
<memory unit='MiB'>16</memory><vcpu>1</vcpu>
<os><type arch='x86_64' machine='pc'>hvm</type>{flash}</os>
<features><acpi/></features>
<devices><emulator>/usr/bin/qemu-system-x86_64</emulator>{disks}
<interface type='bridge'><source bridge='br0'/><model type='virtio'/>
<rom enabled='no'/></interface>
<serial type='file'><source path='{console}' append='on'/></serial>
<controller type='usb' model='none'/><memballoon model='none'/>
</devices></domain>"""
DISK = ("<disk type='{}' device='disk'><driver name='qemu' type='{}' "
        "cache='none' discard='unmap'/><source {}/>"
        "<target dev='{}' bus='virtio'/></disk>")

# `boot` is the guest's boot id if it has memory; `point` restores a backup.
Moment = collections.namedtuple("Moment", "disks boot point")


class DataLab(tinylab.TinyLab):
    def __init__(self, keep):
        super().__init__(keep)
        self.nodes = self.nodes[:2]
        self.devices = []  # loop devices, which end with their last close

    def set_up(self):
        super().set_up()
        os.chmod(self.dir / "shared", 0o777)
        self.lab("share", "mount")
        self.on("n1", "quickmig", "pool", "add", "vms",
                f"{benchlab.SHARED}/vaults", "--force")
        for name in ("store", "store-state"):
            (self.dir / name).mkdir()
        for node in self.nodes:
            self.mount_store(node)

    def mount_store(self, node, source="store"):
        self.on(node, "mkdir", "-p", STORE)
        self.on(node, "env", "-C", str(self.dir / "store-state"),
                str(self.dir / "sharefs"), str(self.dir / source), STORE)

    def power_on(self, node):
        self.lab("start", node)
        self.mount_store(node)

    def real(self, path):
        """Where the test finds a file of a share."""
        if path.startswith(STORE):
            return self.dir / "store" / os.path.relpath(path, STORE)
        return self.dir / "shared" / os.path.relpath(path, benchlab.SHARED)

    def attempt(self, node, *command):
        done = subprocess.run(
            [benchlab.LAB, "exec", node, "env", "XDG_CACHE_HOME=/var/cache",
             *command], env=self.env, stdin=subprocess.DEVNULL,
            capture_output=True, text=True, timeout=benchlab.patient(600),
            check=False)
        say(f"      {node}# {' '.join(command)[:200]}" + (
            f"  -> {done.returncode}: {done.stderr.strip()[-500:]}"
            if done.returncode else ""))
        return done


def blocks_of(data):
    return (0, *(
        data[at] if data.count(data[at], at, at + BLOCK) == BLOCK else -1
        for at in range(BLOCK, len(data), BLOCK)))


class Machine:
    keeps_old_data = True  # in a restore
    keeps_snapshots = False

    def __init__(self, lab, name, dice):
        self.lab, self.name, self.dice = lab, name, dice
        self.dir = f"{benchlab.SHARED}/{name}"
        self.tags = set()     # for the lab
        self.kind = None
        self.state = "off"    # or "running", "saved"
        self.disks = {}       # target: the byte that fills each block
        self.boot = None      # None: any new one
        self.snapshots = {}   # name: Moment
        self.backups = []     # Moment: those that must be restorable
        self.store = f"{STORE}/{name}-backups"
        self.damaged = []     # Moment: those that the test has damaged
        self.restored = set()  # by the oracle; with the state of their files
        self.days = 0         # that have passed, for the backups
        self.serial = 0

    def create_disks(self):
        """Returns their XML."""
        lab, kind, real = self.lab, self.kind, self.lab.real(self.dir)
        second = "raw" if kind == "raw" else "qcow2"
        if kind == "chain":
            shutil.copy(lab.image, real / "template")
            run("qemu-img", "create", "-f", "qcow2", "-F", "raw", "-b",
                "template", real / "a.qcow2")
        else:
            run("qemu-img", "convert", "-O", "qcow2", lab.image,
                real / "a.qcow2")
        run("qemu-img", "create", "-f", second, real / f"b.{second}", "1M")
        first = ("file", "qcow2", f"file='{self.dir}/a.qcow2'")
        if kind == "volume":
            first = ("volume", "qcow2", f"pool='{self.name}' volume='a.qcow2'")
            for node in lab.nodes:
                lab.on(node, "virsh", "pool-define-as {0} dir --target {1}; "
                       "pool-autostart {0}; pool-start {0}".format(
                           self.name, self.dir))
        return DISK.format(*first, "vda") + DISK.format(
            "file", second, f"file='{self.dir}/b.{second}'", "vdb")

    def create(self, kind):
        lab, self.kind = self.lab, kind
        real = lab.real(self.dir)
        for path in (real, real / "fast"):
            path.mkdir()
            path.chmod(0o777)
        (real / "vars").write_bytes(bytes(BLOCK))
        lab.console(self.name).touch()
        lab.console(self.name).chmod(0o666)
        lab.on("n1", "virsh", "define", lab.write("new.xml", DOMAIN.format(
            name=self.name, uuid=uuid.uuid4(), console=lab.console(self.name),
            flash=FLASH.format(real / "vars") * (kind in ("uefi", "block")),
            disks=self.create_disks())))
        self.disks = dict.fromkeys(("vda", "vdb"), (0,) * BLOCKS)
        lab.on("n1", "quickmig", "protect", self.name, "--force",
               "--stop-action", "save")
        self.state = "running"
        self.wait_for_daemons()

    def wait_for_daemons(self):
        benchlab.wait_until(120, "quickmigd on all nodes", lambda: self.lab.on(
            "n1", "attrd_updater", "--query", "--all", "--name",
            "quickmig-facts", check=False).count('value="{') == 2, 0.5)
        self.lab.wait_idle()

    def new_name(self, prefix):
        self.serial += 1
        return f"{prefix}{self.serial}"

    def allows(self, step):
        return True

    def new_storage(self):
        """The options of a command that makes a new VM."""
        return self.dice.choice(((), ("--to", f"{self.dir}/fast")))

    def has_file(self, path):
        return self.lab.real(path).exists()

    # --- commands

    def must(self, node, *command, unless=None):
        """Its output; None if it was refused for the reason `unless`."""
        done = self.lab.attempt(node, *command)
        if done.returncode == 0:
            return done.stdout
        if unless and re.search(unless, done.stderr):
            return None
        raise Violation(f"{' '.join(command)}: {done.stderr[-800:]}")

    def quickmig(self, *args, unless=None):
        out = self.must(self.dice.choice(self.lab.nodes), "quickmig", *args,
                        "--json", unless=unless)
        return out and json.loads(out)

    def follow(self, text, answer=""):
        """Pastes the fix of doctor's finding with that text."""
        def fixes():
            report = json.loads(self.lab.attempt(
                "n1", "quickmig", "doctor", "--json").stdout)
            return [found["fix"] for found in report["findings"]
                    if found["subject"] == self.name and text in found["text"]]
        fix, = fixes()
        self.must("n1", "sh", "-c", f"{fix} {answer}")
        if fixes():
            raise Violation(f"the finding stays after: {fix}")

    def node(self):
        """The one whose libvirt has it."""
        return (self.lab.copies(self) or [json.loads(self.lab.on(
            "n1", "quickmig", "uri", self.name, "--json"))["node"]])[0]

    def virsh(self, command, *args, unless=None):
        return self.must(self.node(), "virsh", "-q", command, self.name, *args,
                         unless=unless)

    def xml(self):
        return ET.fromstring(self.lab.on(self.node(), "virsh", "dumpxml",
                                         self.name))

    # --- its data

    def chain(self, disk):
        """[(path, format)] from the top.  Headers count where the XML ends."""
        layers, layer = [], disk
        while layer is not None and (s := layer.find("source")) is not None:
            layers.append((s.get("file") or f"{self.dir}/{s.get('volume')}",
                           layer.find("format" if layers else "driver")
                           .get("type")))
            layer = layer.find("backingStore")
        while layer is None:
            path, form = layers[-1]
            info = json.loads(run("qemu-img", "info", "-U", "--output=json",
                                  "-f", form, self.lab.real(path)))
            if "backing-filename" not in info:
                break
            layers.append((os.path.join(os.path.dirname(path),
                                        info["backing-filename"]),
                           info["backing-filename-format"]))
        return layers

    def chains(self, xml=None):
        return {disk.find("target").get("dev"): self.chain(disk) for disk in
                (self.xml() if xml is None else xml).iter("disk")}

    def read(self, xml=None):
        disks, out = {}, self.lab.dir / "content"
        for target, layers in self.chains(xml).items():
            image = None
            for path, form in reversed(layers):
                image = {"driver": form, "file": {
                    "driver": "file", "filename": str(self.lab.real(path)),
                    "locking": "off"}, **({} if form == "raw" else
                                          {"backing": image})}
            run("qemu-img", "convert", f"json:{json.dumps(image)}", out)
            disks[target] = blocks_of(out.read_bytes())
        return disks

    def write(self, xml, zero=False):
        """A block of every disk, sometimes with zeros."""
        script = []
        for disk in xml.iter("disk"):
            target = disk.find("target").get("dev")
            blocks = list(self.disks[target])
            at, byte = (self.dice.randrange(1, len(blocks)),
                        self.dice.randrange(-40, 256))
            if any(blocks) and (zero or byte <= 0):
                at, byte = blocks.index(max(blocks)), 0
            blocks[at] = max(byte, 0)
            self.disks[target] = tuple(blocks)
            pattern = f"-P {byte}" if byte > 0 else "-z -u"
            script += [
                f"qemu-monitor-command --hmp {self.name} 'qemu-io -d "
                f"{disk.find('alias').get('name')}/virtio-backend \"{io}\"'"
                for io in (f"write -q {pattern} {at * BLOCK} {BLOCK}",
                           "flush")]
        self.lab.on(self.node(), "virsh", ";".join(script))

    def moment(self, memory=False, point=None):
        return Moment(dict(self.disks), self.boot if memory else None, point)

    def after_return(self, moment):
        """The disks that the VM would have."""
        return {target: moment.disks.get(target, blocks)
                for target, blocks in self.disks.items()}

    # --- the oracle

    def ticks(self):
        return re.findall(r"([a-p]{8})\n", self.lab.console(
            self.name).read_text(errors="replace"))

    def check_guest(self):
        seen = len(self.ticks())
        if not self.lab.becomes(60, lambda: len(self.ticks()) > seen):
            raise Violation("the guest does not run")
        if self.boot not in (None, self.ticks()[-1]):
            raise Violation("the guest has lost its memory")
        self.boot = self.ticks()[-1]

    def expect(self, expected, xml=None):
        if (found := self.read(xml)) != expected:
            raise Violation(f"wrong data: {found}, expected {expected}")

    def definers(self):
        return [node for node in self.lab.nodes if os.path.exists(
            f"/proc/{self.lab.init_of(node)}/root/etc/libvirt/qemu/"
            f"{self.name}.xml")]

    def listed(self):
        return {s["name"]: s for s in json.loads(self.lab.on(
            self.dice.choice(self.lab.nodes), "quickmig", "snapshot", "list",
            self.name, "--json"))["snapshots"]
            if not s["name"].startswith("quickmig-replaced-")}

    def forget_unlisted(self):
        """After a step that is meant to destroy snapshots."""
        listed = self.listed()
        self.snapshots = {name: moment for name, moment in
                          self.snapshots.items() if name in listed}

    def check(self, released=False):
        """`released`: only what release 0.2.0 offers."""
        running = self.state == "running"
        if running:
            self.check_guest()
        if len(self.lab.copies(self)) != running:
            raise Violation(f"{self.state}, on {self.lab.copies(self)}")
        if running or (self.state == "off" and not released):
            xml = self.xml()
            self.expect(self.disks, xml)
        if running:
            self.write(xml)
        if released:
            return
        if not self.lab.becomes(30, lambda: len(self.definers()) ==
                                (self.state != "saved")):
            raise Violation(f"{self.state}, defined on {self.definers()}")
        if (listed := set(self.listed())) != set(self.snapshots):
            raise Violation(f"snapshots {listed}, not {set(self.snapshots)}")
