# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""The cluster of the administration test, and its VMs with their storage."""
import json
import os
import pathlib
import re
import shutil
import stat
import subprocess
import xml.etree.ElementTree as ET

import benchlab
import chaoslab
import sequence

CACHE = pathlib.Path(os.environ.get("QM_LAB_CACHE",
                                    benchlab.SRC / "tests/lab/.cache"))
DISK_SIZE = "64M"
VAULT_SIZE = "256M"
POOL = "shared"  # libvirt's name for the shared directory
BRIDGE = "br-guests"
CEPH_MON = "10.78.0.254"  # as in tests/cluster/ceph.sh
MONITOR_INTERVAL = 3  # seconds


def run(*command):
    """Runs a tool outside the nodes, as on a storage or backup server."""
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise benchlab.BenchError(f"{command}: {done.stderr} {done.stdout}")
    return done.stdout


class Volume:
    """A LUN, block device, file or directory that all nodes have. `address` is
    its name on the nodes, `path` is where the test finds its content."""

    def __init__(self, lab, name, kind, size=DISK_SIZE):
        self.lab, self.name, self.kind = lab, name, kind
        self.format = "qcow2" if "qcow2" in sequence.DISKS.get(kind, ()) \
            else "raw"
        if kind == "lun":
            self.address = lab.lab("lun", "create", name, size)
            self.path = pathlib.Path(lab.lab("lun", "path", name))
        elif kind == "rbd":
            self.address = f"vms/{name}"
        elif kind == "ceph":
            self.address = f"ceph://vm@{CEPH_MON}/vms/{name}"
        else:
            self.address = f"{benchlab.SHARED}/{name}"
            self.path = lab.dir / "shared" / name
        if kind == "dir":
            self.path.mkdir()

    def create_image(self, *options):
        if self.kind == "rbd":
            self.lab.ceph("rbd", "create", self.address, "--size", DISK_SIZE)
        elif self.kind != "lun":
            run("qemu-img", "create", "-f", self.format, *options, self.path,
                DISK_SIZE)
            self.path.chmod(0o666)
        if self.kind == "block":
            self.attach_loop_device()
        return self

    def attach_loop_device(self):
        """The kernel frees it at the last close, however the test ends.
        Unlike real hosts, all nodes have one inode for it, so QEMU's access
        must not depend on its owner."""
        loop = run("losetup", "--find", "--show", self.path).strip()
        self.device = open(loop, "rb")
        run("losetup", "--detach", loop)
        os.mknod(f"{self.path}.dev", stat.S_IFBLK, os.stat(loop).st_rdev)
        os.chmod(f"{self.path}.dev", 0o666)
        self.address += ".dev"

    def protocol(self):
        """QEMU's options to read it."""
        if self.kind == "rbd":
            return {"driver": "rbd", "pool": "vms", "image": self.name,
                    "conf": str(self.lab.dir / "ceph/ceph.conf")}
        return {"driver": "file", "filename": str(self.path), "locking": "off"}

    def objects(self, namespace):
        """Those of a vault in Ceph."""
        return [name for name in self.lab.rados(namespace, "ls").split()
                if name.partition(".")[2].partition("/")[0] == self.name]

    def delete_objects(self, namespace):
        for name in self.objects(namespace):
            self.lab.rados(namespace, "rm", name)

    def copy_objects(self, source, target):
        self.delete_objects(target)
        for name in self.objects(source):
            self.lab.rados(source, "cp", name, name, "--target-nspace", target)

    def retype(self, xml):
        """Corrects a domain XML that names this Volume as a file."""
        if self.kind == "rbd":
            return re.sub(
                r"<disk type='file'(.*?)<source file='([^']*)'/>",
                r"<disk type='network'\1<source protocol='rbd' "
                rf"name='{self.address}'><host name='{CEPH_MON}'" +
                " port='3300'" * (f"'{self.address}'" not in xml) +
                "/><auth username='vm'><secret type='ceph' "
                "usage='client.vm secret'/></auth></source>", xml, count=1,
                flags=re.S)
        source = {"block": f"dev='{self.address}'",
                  "volume": f"pool='{POOL}' volume='{self.name}'"}
        if self.kind not in source or f"'{self.address}'" not in xml:
            return xml
        return re.sub(
            r"<disk type='file'(.*?)<source file='[^']*'",
            rf"<disk type='{self.kind}'\1<source {source[self.kind]}", xml,
            count=1, flags=re.S)


class Vm:
    def __init__(self, lab, name, period):
        self.lab, self.name = lab, name
        self.period = period  # ms between the guest's ticks and disk writes
        self.layers = []      # Volumes of vda, the base first
        self.vault = None
        self.can_sleep = False
        self.has_network = False
        self.has_terminal = False  # on its serial port
        self.shares_memory = False  # vhost-user needs that
        self.tags = set()     # see sequence.py
        self.node = lab.nodes[0]  # where it runs, or ran last

    def volume(self, suffix, kind, size=DISK_SIZE):
        return Volume(self.lab, f"{self.name}-{suffix}", kind, size)

    def create_storage(self, disk, vault):
        options = ()
        self.tags |= sequence.DISKS[disk]
        self.shares_memory = disk == "vhost"
        if disk == "vhost":
            disk = "lun"
        if disk == "chain":
            self.layers.append(self.volume("base", "raw").create_image())
            disk, options = "qcow2", ("-F", "raw", "-b", self.layers[0].name)
        self.layers.append(self.volume("disk", disk).create_image(*options))
        if self.layers[-1].format == "qcow2":
            run("qemu-img", "snapshot", "-c", "empty", self.layers[-1].path)
        if disk == "volume":
            self.lab.on(self.node, "virsh", "pool-refresh", POOL)
        self.vault = self.volume("vault", vault, VAULT_SIZE)

    def write_xml(self, disk=None, address=None):
        """Returns the path of a domain XML with this Volume as vda."""
        disk = disk or self.layers[-1]
        text = self.lab.lab(
            "vm-xml", self.name, "--disk-url" if disk.kind == "lun" else
            "--disk-file", address or disk.address, "--memory", "96",
            "--fill", "1", "--verify", "2", "--tick", str(self.period),
            "--disk", str(self.period), "--agent", "--live-safe",
            "--on-crash", "preserve", *["--shared"] * self.shares_memory,
            *["--ip", "10.77.0.101", "--bridge", BRIDGE] * self.has_network)
        text = disk.retype(text)
        text = text.replace("type='raw'",
                            f"type='{disk.format}' error_policy='stop'")
        text = text.replace("</devices>", "<panic model='isa'/></devices>")
        if self.has_terminal:
            text = re.sub(r"<serial type='file'><source path=",
                          "<serial type='pty'><log file=", text)
        if self.can_sleep:
            # Boots more slowly, but at a wake-up QEMU would load the unpacked
            # kernel again, over the running one.
            text = text.replace("/vmlinux", "/vmlinuz")
        return self.lab.write(f"{self.name}.xml", text)

    def export_disk(self, path):
        """Copies what the guest sees on vda into a raw file."""
        image = None
        for layer in self.layers:
            below = {"backing": image} if image else {}
            image = {"driver": layer.format, **below, "file": layer.protocol()}
        self.lab.on("sw", "qemu-img", "convert", f"json:{json.dumps(image)}",
                    str(path))

    def protect(self):
        vhost = "vhost" in self.tags
        self.lab.on(self.node, "quickmig", "protect", self.name, "--vault",
                    self.vault.address, "--xml", self.write_xml(), "--force",
                    "--stop-action", "save", *["--stopped"] * vhost)
        if vhost:
            self.lab.on(self.node, "crm_resource", "-r", self.name, "-p",
                        "disk_protocol", "-v", "vhost-user")
            self.lab.on(self.node, "quickmig", "start", self.name)
        self.tags.add("wanted")

    def resource(self):
        """Its element in the CIB, or None."""
        return self.lab.configuration().find(
            f".//primitive[@id='{self.name}']")

    def setting(self, name):
        """A parameter or meta attribute of its resource, or None."""
        pair = self.lab.configuration().find(
            f".//primitive[@id='{self.name}']//nvpair[@name='{name}']")
        return None if pair is None else pair.get("value")

    def shorten_waits(self):
        monitor = self.resource().find(".//op[@name='monitor']")
        monitor.set("interval", f"{MONITOR_INTERVAL}s")
        monitor.set("timeout", f"{benchlab.patient(30)}s")
        self.lab.on(self.node, "cibadmin", "--modify", "--xml-text",
                    ET.tostring(monitor, encoding="unicode"))
        if self.can_sleep:  # after a wake-up this guest cannot power off
            self.lab.on(self.node, "crm_resource", "-r", self.name, "-p",
                        "shutdown_timeout", "-v", "20")

    def delete_resource(self):
        mine = " or ".join(f"@{key}='{self.name}'"
                           for key in ("rsc", "first", "then"))
        for xpath in (f"//constraints/*[{mine}]",
                      f"//primitive[@id='{self.name}']"):
            self.lab.on(self.node, "cibadmin", "--delete-all", "--force",
                        "--xpath", xpath)

    def remove(self):
        self.delete_resource()
        self.lab.wait_idle()
        for node in self.lab.copies(self):
            self.lab.on(node, "virsh", "destroy", self.name, check=False)
        self.lab.on(self.node, "crm_resource", "--cleanup")
        self.lab.wait_idle()
        for path in self.lab.dir.glob(f"luns/{self.name}-*.conf"):
            self.lab.lab("lun", "delete", path.stem)
        run("rm", "-rf", *self.lab.dir.glob(f"shared/{self.name}-*"))


class AdminLab(chaoslab.ChaosLab):
    """Has one VM of its own, the bystander, which no action may harm."""

    def __init__(self, nodes, keep, parent=None, ceph=False):
        super().__init__(0, keep, parent)
        self.has_ceph = ceph
        self.nodes = self.nodes[:nodes]
        self.env.pop("TMPDIR", None)  # closed to the users of the nodes
        self.bystander = Vm(self, "bystander", 1000)
        self.machines = [self.bystander]
        self.dc = self.nodes[0]

    def set_up(self):
        # A long token timeout: a busy machine must not look like a dead node.
        self.bring_up("--token", str(min(benchlab.patient(3000), 10000)))
        os.chmod(self.dir / "shared", 0o777)
        self.lab("share", "mount")
        shutil.copy(max(CACHE.glob("guest/kernel/boot/vmlinuz-*")),
                    self.dir / "guest/vmlinuz")
        for node in self.nodes:
            self.on(node, "virsh", f"pool-define-as {POOL} dir --target "
                    f"{benchlab.SHARED}; pool-autostart {POOL}; "
                    f"pool-start {POOL}")
            self.add_guest_network(node)
        if self.has_ceph:
            run("env", f"QM_LAB_DIR={self.dir}",
                f"NODES={' '.join(self.nodes)}", "bash", "-ec",
                '. "$0/lib.sh"; . "$0/ceph.sh"; ceph_up',
                benchlab.SRC / "tests/cluster")
        self.bystander.create_storage("lun", "lun")
        self.bystander.protect()

    def ceph(self, program, *args):
        return self.on("sw", program, "-c", f"{self.dir}/ceph/ceph.conf",
                       *args)

    def rados(self, namespace, *args):
        return self.ceph("rados", "-p", "vms", "-N", namespace, *args)

    def add_guest_network(self, node):
        """Its uplink eth2 has carrier while the other end, "port", is up."""
        self.on(node, "sh", "-ec", f"ip link add {BRIDGE} up type bridge; "
                f"ip link add eth2 up master {BRIDGE} type veth peer port")
        self.set_uplink(node, "up")

    def set_uplink(self, node, state):
        self.on(node, "ip", "link", "set", "port", state)

    def write(self, name, text):
        (self.dir / name).write_text(text)
        return str(self.dir / name)

    def libvirt_uri(self, node):
        return (f"qemu+unix:///system?socket=/proc/{self.init_of(node)}"
                "/root/run/libvirt/libvirt-sock")

    def configuration(self):
        return ET.fromstring(self.ask("cibadmin", "-Q", "-o", "configuration"))

    def is_idle(self):
        for node in sorted(self.nodes, key=lambda node: node != self.dc):
            if (state := self.says(node)) in chaoslab.LEADING:
                self.dc = node
                return state == "S_IDLE"
        return False

    def wait_idle(self):
        """Two polls in a row: a transition may be about to start."""
        polls = []

        def idle_twice():
            polls.append(self.is_idle())
            return polls[-2:] == [True, True]

        # Each node in turn waits a minute for a LUN that is offline.
        offline = any("no-disk" in vm.tags for vm in self.machines)
        benchlab.wait_until(100 * (len(self.nodes) if offline else 1),
                            "an idle cluster", idle_twice, 0.4)

    def set_lun(self, volume, parameter):
        settings = dict(line.split("=", 1) for line in volume.path.with_suffix(
            ".conf").read_text().splitlines())
        self.on("sw", "tgtadm", "--lld", "iscsi", "--op", "update", "--mode",
                "logicalunit", "--tid", settings["TID"], "--lun", "1",
                "--params", parameter)
