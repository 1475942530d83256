# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""The ways to have a VM in the cluster that are compared: each defines the
same guest as a resource, and says where its bytes go.
"""
import os
import shutil
import subprocess

import gluster
from benchlab import SHARED, BenchError

OPERATIONS = ["op", "start", "timeout=180s", "interval=0",
              "op", "stop", "timeout=300s", "interval=0",
              "op", "monitor", "timeout=60s", "interval=10s",
              "op", "migrate_to", "timeout=300s", "interval=0",
              "op", "migrate_from", "timeout=180s", "interval=0"]


def remove(lab, peers):
    """Off, at once, and forgotten."""
    lab.crm("configure", "property", "maintenance-mode=true")
    for peer in peers:
        node = peer.node()
        lab.on(node, "virsh", "-q", "destroy", peer.name)
        # crmsh 5 would ask systemd whether Pacemaker runs.
        for xpath in (f"//constraints/*[@rsc='{peer.name}']",
                      f"//primitive[@id='{peer.name}']"):
            lab.on(node, "cibadmin", "--delete-all", "--force",
                   "--xpath", xpath, check="primitive" in xpath)
        peer.clean(node)
    for node in lab.nodes:
        lab.on(node, "crm_resource", "--refresh", check=False)
    lab.crm("configure", "property", "maintenance-mode=false")
    lab.settle()


class Peer:
    """One VM, called like its peer."""
    key = label = ""
    net = "storage"  # the network that its bytes go through

    def __init__(self, lab, guest, name=None):
        self.lab, self.guest = lab, guest
        self.name = name or self.key.replace("_", "-")

    def xml(self, *disk):
        path = self.lab.dir / f"shared/{self.name}.xml"
        path.write_text(self.guest.xml(self.lab, self.name, *disk))
        return f"{SHARED}/{self.name}.xml"

    def file_xml(self):
        """With a new disk file, self.disk."""
        self.disk = self.lab.dir / f"shared/{self.name}.img"
        subprocess.run(["truncate", "-s", self.guest.disk_size, self.disk],
                       check=True)
        self.guest.fill_disk(self.disk)
        os.chmod(self.disk, 0o666)
        os.chmod(self.disk.parent, 0o777)
        return self.xml("--disk-file", f"{SHARED}/{self.name}.img")

    def primitive(self, agent, params, meta):
        self.lab.crm("configure", "primitive", self.name, agent,
                     "params", *params, *OPERATIONS,
                     "meta", "target-role=Stopped", *meta)

    def start(self, node=None):
        """Up, with its memory filled, ticking."""
        if node:
            self.lab.crm("configure", "location", f"at-{self.name}",
                         self.name, "50:", node)
        self.lab.crm("resource", "start", self.name)
        self.wait_ready()

    def wait_ready(self):
        self.guest.wait_ready(self.lab, self.name)
        self.lab.settle()

    def boot(self):
        return self.guest.boot(self.lab, self.name)

    def check_intact(self, boot):
        self.guest.wait_running(self.lab, self.name)
        if self.boot() != boot:
            panic = b"Kernel panic" in self.lab.console(self.name).read_bytes()
            raise BenchError(f"{self.name} was rebooted"
                             + (" by a panic of its kernel" if panic else ""))

    def node(self):
        where = self.lab.locate(self.name)
        if len(where) != 1:
            raise BenchError(f"{self.name} runs on {where}")
        return where[0]

    def remove(self):
        remove(self.lab, [self])

    def clean(self, node):
        pass


class VirtualDomain(Peer):
    agent = "ocf:heartbeat:VirtualDomain"
    params = []
    meta = ["allow-migrate=true"]

    def define(self):
        config = self.file_xml()
        self.primitive(self.agent, [f"config={config}",
                                    "hypervisor=qemu:///system",
                                    *self.params], self.meta)

    def clean(self, node):
        self.disk.unlink(missing_ok=True)


class VirtualDomainSnapshot(VirtualDomain):
    key = "virtualdomain_snapshot"
    label = "VirtualDomain snapshot"
    params = [f"snapshot={gluster.MOUNT}"]
    meta = []


class VirtualDomainLive(VirtualDomain):
    key = "virtualdomain_live"
    label = "VirtualDomain live"
    net = "cluster"
    # libvirt does not know that the directory is shared: --unsafe.
    params = ["migration_transport=tcp", "migrate_options=--unsafe"]


class VirtualDomainParallel(VirtualDomainLive):
    key = "virtualdomain_parallel"
    label = "VirtualDomain parallel"
    params = ["migration_transport=tcp",
              "migrate_options=--unsafe --parallel"]


class VirtualDomainBrief(VirtualDomainParallel):
    """Its agent sets the limit two seconds into the migration."""
    key = "virtualdomain_brief"
    label = "VirtualDomain parallel, 20 ms"
    params = [*VirtualDomainParallel.params, "migration_downtime=20"]


class VirtualDomainTuned(VirtualDomainLive):
    """For an administrator who knows beforehand that the guest is busy."""
    key = "virtualdomain_tuned"
    label = "VirtualDomain auto-converge, tuned"
    params = ["migration_transport=tcp",
              "migrate_options=--unsafe --auto-converge "
              "--auto-converge-initial 95"]


class Quickmig(Peer):
    agent = "ocf:quickmig:VirtualMachine"
    params = []

    def make_vault(self):
        return self.lab.lab("lun", "create", f"{self.name}-vault",
                            f"{3 * self.guest.memory + 256}M")

    def remove_vault(self):
        self.lab.lab("lun", "delete", f"{self.name}-vault")

    def make_disk(self):
        disk = self.lab.lab("lun", "create", f"{self.name}-disk",
                            self.guest.disk_size)
        self.guest.fill_disk(self.lab.lab("lun", "path", f"{self.name}-disk"))
        return self.xml("--disk-url", disk)

    def define(self):
        config = self.make_disk()
        self.vault = self.make_vault()
        self.lab.on("n1", "quickmig", "vault", "create", self.vault,
                    "--xml", config)
        self.primitive(self.agent, [f"vault={self.vault}", *self.params],
                       ["allow-migrate=true", "quickmig-complete=false"])

    def clean(self, node):
        # Its gates end with their QEMU; the LUNs must not be in use.
        self.lab.lab("lun", "delete", f"{self.name}-disk")
        self.remove_vault()


class QuickmigQuick(Quickmig):
    key = "quick"
    label = "quickmig quick"
    params = ["mode=quick"]


class QuickmigLive(Quickmig):
    key = "live"
    label = "quickmig live"
    params = ["mode=live"]


class QuickmigDirectory(QuickmigLive):
    """The lab's shared directory is in memory, and no network leads to it."""
    key = "directory"
    label = "quickmig live, directory vault"

    def make_vault(self):
        (self.lab.dir / f"shared/{self.name}").mkdir()
        return f"{SHARED}/{self.name}"

    def remove_vault(self):
        shutil.rmtree(self.lab.dir / f"shared/{self.name}")


class QuickmigDirect(Quickmig):
    key = "direct"
    label = "quickmig direct"
    net = "cluster"
    params = ["mode=direct", "migration_uri=qemu+tcp://%n/system",
              "migration_channels=2"]  # as many as --parallel


class QuickmigFiles(QuickmigDirectory):
    key = "files"
    label = "quickmig live, files"

    def make_disk(self):
        return self.file_xml()

    def clean(self, node):
        self.disk.unlink(missing_ok=True)
        self.remove_vault()


class QuickmigFilesDirect(QuickmigFiles):
    key = "files_direct"
    label = "quickmig direct, files"
    net = "cluster"
    params = QuickmigDirect.params


class QuickmigFilesDefaults(QuickmigFiles):
    """Direct migration as its guide sets it up."""
    key = "files_defaults"
    label = "quickmig direct, defaults"
    net = "cluster"

    def define(self):
        self.lab.ssh_up(*self.lab.nodes)
        self.params = [f'migration_uri="{self.lab.ssh_uri()}"']
        super().define()


ALL = {peer.key: peer for peer in (
    VirtualDomainSnapshot, VirtualDomainLive, VirtualDomainParallel,
    VirtualDomainTuned, QuickmigQuick, QuickmigLive,
    QuickmigDirectory, QuickmigDirect, VirtualDomainBrief, QuickmigFiles,
    QuickmigFilesDirect, QuickmigFilesDefaults)}
