# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""VMs of the data test that are not on files, and the steps only they have."""
import os
import shlex
import xml.etree.ElementTree as ET

import benchlab
from adminlab import run
from machine import BLOCK, BLOCKS, Machine, blocks_of
from steps import require, restore, some_backup, step
from tinylab import PASSWORD

# In place of qemu-img: kills quickmig before it writes the second disk.
KILLER = """#!/bin/sh
[ "$1" = convert ] && ! mkdir "$0.once" && kill -9 $PPID && exit
exec /usr/bin/qemu-img "$@"
"""
DISK = ("<disk type='{}' device='disk'><driver name='qemu' type='raw' "
        "cache='none' discard='unmap'/>{}<target dev='{}' bus='virtio'/>"
        "</disk>")


class RawMachine(Machine):
    steps = """start poweroff stop migrate failover backup restore clone
        restore-as kill-backup half-restore damage uncompressed unmount fill
        nights dry-run"""
    keeps_old_data = False

    def create_disks(self):
        return "".join(
            DISK.format(*self.create_disk(data)[1:], target) for target, data
            in (("vda", self.lab.image.read_bytes()),
                ("vdb", bytes(BLOCKS * BLOCK))))

    def allows(self, step):
        return step in self.steps.split()

    def new_storage(self):
        if self.dice.random() < 0.3:
            return "--to", f"{self.dir}/fast"
        return self.own_storage()

    def own_storage(self):
        """Full of old data, which must not show through."""
        junk = b"j" * BLOCKS * BLOCK
        return "--force", *(f"--disk={target}={self.create_disk(junk)[0]}"
                            for target in self.disks)

    def read(self, xml=None):
        """A running domain names only its gates."""
        xml = ET.fromstring(self.lab.on("n1", "quickmig", "vault", "show",
                                        self.name, "--xml"))
        if xml.find(".//disk").get("type") == "file":
            return super().read(xml)
        return {disk.find("target").get("dev"): blocks_of(
            self.read_disk(disk.find("source"))) for disk in xml.iter("disk")}


class LunMachine(RawMachine):
    def open(self, name):
        return open(self.lab.lab("lun", "path", name).strip(), "r+b")

    def create_disk(self, data):
        """Returns its address, and the type and source for its XML."""
        name = self.new_name(f"{self.name}-")
        url = self.lab.lab("lun", "create", name, "1M", "--chap",
                           f"lab:{PASSWORD}").strip().removeprefix("iscsi://")
        secret = self.lab.lab("lun", "secret", name).strip()
        with self.open(name) as file:
            file.write(data)
        return (f"iscsi://lab@{url}?secret={secret}", "network",
                f"<source protocol='iscsi' name='{url.split('/', 1)[1]}'>"
                f"<host name='{url.split(':')[0]}'/><auth username='lab'>"
                f"<secret type='iscsi' uuid='{secret}'/></auth></source>")

    def read_disk(self, source):
        with self.open(source.get("name").split(":")[1][:-2]) as file:
            return file.read()


class BlockMachine(RawMachine):
    """Loop devices stand for logical volumes."""

    def create_disk(self, data):
        path = self.lab.dir / self.new_name(f"{self.name}-volume")
        path.write_bytes(data)
        loop = run("losetup", "--find", "--show", path).strip()
        self.lab.devices.append(open(loop, "rb"))
        run("losetup", "--detach", loop)
        return loop, "block", f"<source dev='{loop}'/>"

    def read_disk(self, source):
        out = self.lab.dir / "content"
        run("dd", "iflag=direct", "bs=1M", f"if={source.get('dev')}",
            f"of={out}")
        return out.read_bytes()


class CephMachine(RawMachine):
    steps = RawMachine.steps + " snapshot revert delete kill-revert"
    keeps_old_data = keeps_snapshots = True

    def rbd(self, *args):
        return self.lab.on("sw", "rbd", "-c", f"{self.lab.dir}/ceph/ceph.conf",
                           *map(str, args))

    def create_disk(self, data):
        lab, name = self.lab, self.new_name(f"vms/{self.name}-")
        if not (lab.dir / "ceph").exists():
            tests = shlex.quote(f"{benchlab.SRC}/tests/cluster")
            run("env", f"QM_LAB_DIR={lab.dir}", "NODES=n1 n2", "bash", "-ec",
                f". {tests}/lib.sh; . {tests}/ceph.sh; ceph_up")
        (lab.dir / "content").write_bytes(data)
        self.rbd("import", "--object-size=256K", lab.dir / "content", name)
        return (name, "network", f"<source protocol='rbd' name='{name}'>"
                "<host name='10.78.0.254'/><auth username='vm'><secret "
                "type='ceph' usage='client.vm secret'/></auth></source>")

    def own_storage(self):
        return self.dice.choice(((), ("--to", "ceph://vm@10.78.0.254/vms")))

    def read_disk(self, source):
        out = self.lab.dir / "content"
        out.unlink(missing_ok=True)
        self.rbd("export", source.get("name"), out)
        return out.read_bytes()

    def has_file(self, path):
        image, snapshot = path.split("@")
        return snapshot in self.rbd("snap", "ls", image)


KINDS = {"lun": LunMachine, "block": BlockMachine, "ceph": CephMachine}


@step(1, "running off", lambda vm: vm.backups and vm.kind in KINDS)
def half_restore(vm):
    """One disk is overwritten; nothing may use the VM until both are."""
    tools = vm.lab.dir / vm.new_name("tools")
    tools.mkdir()
    os.chmod(vm.lab.write(f"{tools.name}/qemu-img", KILLER), 0o755)
    require(vm.lab.attempt(
        vm.node(), f"PATH={tools}:/usr/sbin:/usr/bin", "quickmig", "restore",
        vm.name, *some_backup(vm).point, "--yes").returncode in (137, -9),
        "it was not killed")
    for command in (("backup", vm.name, vm.store), ("start", vm.name)):
        require(not vm.quickmig(*command, unless="only partly restored"),
                f"{command[0]} has used a half-restored VM")
    vm.lab.wait_idle()
    vm.state = "off"
    vm.follow("its disks are only partly restored", "--yes")
    restore(vm)


@step(0, "off")
def rbd_rollback(vm):
    """Behind quickmig's back.  The next increment must have it."""
    name, moment = next(iter(vm.snapshots.items()))
    for source in vm.xml().findall(".//disk/source"):
        vm.rbd("snap", "rollback", f"{source.get('name')}@{name}")
    vm.disks = vm.after_return(moment)


@step(0, "off")
def rbd_remove(vm):
    image = vm.xml().find(".//disk/source").get("name")
    vm.rbd("snap", "purge", image)
    vm.rbd("remove", image)
    restore(vm, "-1")
