# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""The guests that are migrated: the lab's, which rewrites memory at a set
rate, and Debian with PostgreSQL under pgbench.
"""
import glob
import subprocess
from xml.etree import ElementTree

from benchlab import SRC, BenchError, patient, wait_until

IP = "10.77.0.101"
MAC = "52:54:00:be:00:01"
TICK_MS = 20
DATABASE = f"host={IP} user=postgres dbname=postgres connect_timeout=5"
ElementTree.register_namespace(
    "qemu", "http://libvirt.org/schemas/domain/qemu/1.0")


class LabGuest:
    """ip=None: no network interface."""
    disk_size = "64M"
    ticks = True

    def __init__(self, memory=1024, fill=16, dirty=0, ip=IP):
        self.memory = memory  # MiB
        self.options = ["--memory", str(memory), "--fill", str(fill),
                        "--dirty", str(dirty), "--verify", "30",
                        "--tick", str(TICK_MS), "--other", "10", "--live-safe",
                        *(["--ip", ip, "--mac", MAC] if ip else [])]

    def fill_disk(self, path):
        pass

    def xml(self, lab, name, *disk):
        return lab.lab("vm-xml", name, *disk, *self.options)

    def wait_ready(self, lab, name):
        def ready():
            console = lab.console(name)
            return console.exists() and b"READY boot=" in console.read_bytes()
        wait_until(120, f"{name} to be ready", ready)
        self.wait_running(lab, name)

    def wait_running(self, lab, name):
        lab.wait_ticks(name, 20)

    def boot(self, lab, name):
        """The ID of its boot, if its memory is intact."""
        tick = lab.last_tick(name)
        if tick["bad"] != "0":
            raise BenchError(f"memory of {name} is damaged: {tick}")
        return tick["boot"]


class Postgres(LabGuest):
    """pgbench runs on the switch until the guest is gone."""
    disk_size = "1G"
    ticks = False

    def __init__(self):
        super().__init__(memory=512)

    def fill_disk(self, path):
        image = subprocess.run([SRC / "tests/lab/debian-guest/build"],
                               check=True, stdout=subprocess.PIPE, text=True)
        subprocess.run(["cp", "--sparse=always", image.stdout.strip(), path],
                       check=True)

    def xml(self, lab, name, *disk):
        """The lab's machine, booted from its disk."""
        root = ElementTree.fromstring(super().xml(lab, name, *disk))
        system = root.find("os")
        for tag in ("kernel", "initrd", "cmdline"):
            system.remove(system.find(tag))
        return ElementTree.tostring(root, encoding="unicode")

    def sql(self, lab, query):
        """A login may time out while the guest boots, or is very busy."""
        return wait_until(180, "PostgreSQL", lambda: lab.on(
            "sw", "timeout", str(patient(30)), "psql", "-XqAt", "-d", DATABASE,
            "-c", query, check=False), 1)

    def wait_ready(self, lab, name):
        pgbench = max(glob.glob("/usr/lib/postgresql/*/bin/pgbench"))
        self.sql(lab, "SELECT 1")
        lab.on("sw", pgbench, "--initialize", "--quiet", DATABASE)
        lab.spawn("sw", lab.dir / "pgbench.log", pgbench, "--no-vacuum",
                  "--client=4", "--time=3600", DATABASE)
        self.wait_running(lab, name)

    def wait_running(self, lab, name):
        def commits():
            return int(self.sql(lab, "SELECT count(*) FROM pgbench_history"))
        goal = commits() + 20
        wait_until(60, "pgbench's commits", lambda: commits() >= goal, 0.3)

    def boot(self, lab, name):
        return self.sql(
            lab, "SELECT pg_read_file('/proc/sys/kernel/random/boot_id')")


class FullCache(Postgres):
    """Idle, after its programs and libraries have filled the page cache."""
    fill = "find /usr -type f -readable -exec cat {} + >/dev/null; true"

    def wait_ready(self, lab, name):
        self.sql(lab, "SELECT 1")
        lab.on("sw", "psql", "-Xq", "-d", DATABASE, "-c",
               f"COPY (SELECT WHERE false) TO PROGRAM '{self.fill}'")

    def wait_running(self, lab, name):
        self.sql(lab, "SELECT 1")


class Incompressible(FullCache):
    """Idle, with random bytes in 200 of its 512 MiB."""
    fill = "head -c 200M /dev/urandom >/dev/shm/random; " + FullCache.fill
