# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""The cluster of the failover and placement rounds, and their VMs.

These rounds start hundreds of VMs, so the guest is tiny-guest.s. One cluster
serves all rounds: a killed node returns while the next round is prepared.
"""
import concurrent.futures
import json
import os
import re
import shutil
import string
import subprocess
import uuid
import xml.etree.ElementTree as ET

import adminlab
import benchlab
import chaoslab
from adminlab import run
from watch import Violation, say

NODES = ("n1", "n2", "n3")
PASSWORD = "lab-password-1234"
START = re.compile(r"Result of start operation for (\S+) on (\S+): (\w+)(.*)")
DOMAIN = """\
<domain type='qemu' xmlns:qemu='http://libvirt.org/schemas/domain/qemu/1.0'>
<name>$vm</name><uuid>$uuid</uuid>
<memory unit='MiB'>16</memory><vcpu>1</vcpu>
<os><type arch='x86_64' machine='pc'>hvm</type></os>
<features><acpi/></features>
<devices><emulator>/usr/bin/qemu-system-x86_64</emulator>
$disk
<serial type='file'><source path='$console' append='on'/></serial>
<controller type='usb' model='none'/><memballoon model='none'/>
</devices></domain>
"""
DISK = """\
<disk type='{}' device='disk'><driver name='qemu' type='{}' cache='none'/>
{}<target dev='vda' bus='virtio'/></disk>"""
FILE = "<source file='$shared/disk'/>"
AUTH = "<auth username='lab'><secret type='iscsi' uuid='$disk_secret'/></auth>"
LUN = ("<source protocol='iscsi' name='$iqn-disk/1'>"
       "<host name='10.78.0.254' port='3260'/>{}</source>")
DISKS = {
    "raw": DISK.format("file", "raw", FILE),
    "chain": DISK.format("file", "qcow2", FILE),
    "luks": DISK.format("file", "raw", FILE + "<encryption format='luks'>"
                        "<secret type='passphrase' uuid='$disk_secret'/>"
                        "</encryption>"),
    "volume": DISK.format("volume", "raw",
                          "<source pool='$vm' volume='disk'/>"),
    "lun": DISK.format("network", "raw", LUN.format("")),
    "chap": DISK.format("network", "raw", LUN.format(AUTH)),
}
VAULTS = ("dir", "lun", "chap")
# Shell functions for the scripts that run on the nodes.
FUNCTIONS = f"""
define() {{ echo "$2" | virsh -q "$1" /dev/stdin; }}
set_secret() {{
    printf %s "$2" | virsh -q secret-set-value "$1" --file /dev/stdin --plain
}}
new_secret() {{
    define secret-define "<secret><uuid>$1</uuid>$2</secret>"
    set_secret "$1" "${{3:-{PASSWORD}}}"
}}
hide() {{ mount -t tmpfs -o "mode=${{2:-755}}" tmpfs "$1"; }}
read_only() {{ mount --bind "$1" "$1"; mount -o remount,bind,ro "$1"; }}
"""


def in_parallel(function, items):
    with concurrent.futures.ThreadPoolExecutor() as pool:
        return list(pool.map(function, items))


def nvpairs(tag, owner, values):
    """Has the ids that quickmig and crmsh choose, so it updates their sets."""
    return f"<{tag} id='{owner}-{tag}'>" + "".join(
        f"<nvpair id='{owner}-{tag}-{name}' name='{name}' value='{value}'/>"
        for name, value in values.items()) + f"</{tag}>"


def dummy(name, content=""):
    return (f"<primitive id='{name}' class='ocf' provider='pacemaker' "
            f"type='Dummy'>{content}</primitive>")


def location(resource, node, score, label="on"):
    return (f"<rsc_location id='{resource}-{label}-{node}' rsc='{resource}' "
            f"node='{node}' score='{score}'/>")


class TinyVm:
    def __init__(self, lab, name, disk="raw", vault="dir"):
        self.lab, self.name = lab, name
        self.disk, self.vault = disk, vault
        self.serial = lab.vms_created = lab.vms_created + 1
        self.xml = DOMAIN.replace("$disk", DISKS[disk])
        self.setup = []    # shell commands for every node
        self.cleanup = ["rm -rf $local"]
        self.parameters = {}
        self.tags = set()  # for AdminLab
        self.words = {
            "vm": name, "console": lab.console(name), "guest": lab.guest,
            "shared": f"{benchlab.SHARED}/{name}",
            "real": lab.dir / "shared" / name,  # $shared, whatever is mounted
            "local": f"/var/lib/libvirt/images/{name}",
            "iqn": f"iqn.2026-11.org.quickmig.lab:{name}",
            "link": f"l{self.serial}", "port": 6000 + self.serial,
            **{key: uuid.uuid4() for key in (
                "uuid", "other_uuid", "disk_secret", "vault_secret",
                "image_secret")}}

    def expand(self, text):
        return string.Template(text).safe_substitute(self.words)

    def needs_secret(self, key, usage, value=""):
        self.setup.append(f'new_secret ${key} "{usage}" {value}')
        self.cleanup.append(f"virsh -q secret-undefine ${key}")

    def create_lun(self, role, chap):
        address = self.lab.lab("lun", "create", f"{self.name}-{role}", "128M",
                               *["--chap", f"lab:{PASSWORD}"] * chap)
        if not chap:
            return address
        self.needs_secret(f"{role}_secret", "<usage type='iscsi'>"
                          f"<target>$iqn-{role}</target></usage>")
        return address.replace("//", "//lab@")

    def create_storage(self):
        directory = self.words["real"]
        directory.mkdir()
        path = directory / "disk"
        if self.disk in ("lun", "chap"):
            self.create_lun("disk", self.disk == "chap")
            with open(self.lab.dir / f"luns/{self.name}-disk.img", "r+b") as f:
                f.write(self.lab.guest.read_bytes())
        elif self.disk == "luks":
            shutil.copy(self.lab.encrypted_image(), path)
            self.needs_secret("disk_secret", "")
        elif self.disk == "chain":
            (directory / "base").mkdir()
            shutil.copy(self.lab.image, directory / "base/disk")
            run("qemu-img", "create", "-f", "qcow2", "-F", "raw", "-b",
                "base/disk", path)
        else:
            shutil.copy(self.lab.image, path)
        if self.disk == "volume":
            self.setup.append("virsh -q 'pool-define-as $vm dir --target "
                              "$shared; pool-start $vm'")
            self.cleanup.append("virsh 'pool-destroy $vm; pool-undefine $vm'")
        if self.vault == "dir":
            self.address = self.expand("$shared-vault")
            os.mkdir(f"{directory}-vault", 0o700)
        else:
            self.address = self.create_lun("vault", self.vault == "chap")
        self.lab.console(self.name).touch()
        self.lab.console(self.name).chmod(0o666)

    def write_xml(self):
        return self.lab.write(f"{self.name}.xml", self.expand(self.xml))

    def primitive(self, content):
        """For TinyLab.add(): updates the VM's resource."""
        return f"<primitive id='{self.name}'>{content}</primitive>"

    def ticks(self):
        """The boot id of each."""
        return re.findall(r"([a-p]{8})\n", self.lab.console(
            self.name).read_text(errors="replace"))

    def boots(self):
        return len(set(self.ticks()))

    def is_ticking(self, seconds=15):
        goal = len(self.ticks()) + 1
        return self.lab.becomes(seconds, lambda: len(self.ticks()) >= goal)


class TinyLab(adminlab.AdminLab):
    def __init__(self, keep):
        super().__init__(len(NODES), keep, parent="/dev/shm")
        self.machines = []
        self.vms_created = 0
        self.guest, self.image = self.dir / "tiny", self.dir / "tiny.img"
        self.leftovers = []     # shell commands for every node
        self.returning = None   # the process that boots the killed node

    def set_up(self):
        self.bring_up(auto_reboot=False)
        run("as", "--32", "-o", f"{self.guest}.o",
            benchlab.SRC / "tests/admin/tiny-guest.s")
        run("objcopy", "-O", "binary", f"{self.guest}.o", self.guest)
        self.image.write_bytes(self.guest.read_bytes().ljust(1 << 20, b"\0"))

    def encrypted_image(self):
        path = self.dir / "tiny.luks"
        command = ["qemu-img", "convert", "--object",
                   f"secret,id=key,file={self.write('key', PASSWORD)}", "-O",
                   "luks", "-o", "key-secret=key,iter-time=1,hash-alg=sha512",
                   self.image, path]
        if not path.exists():
            # It fails if its benchmark of the hash takes less than a tick.
            benchlab.wait_until(60, "a LUKS image", lambda: subprocess.run(
                command, check=False).returncode == 0)
        return path

    @staticmethod
    def becomes(seconds, condition):
        try:
            return benchlab.wait_until(seconds, "", condition, 0.2)
        except benchlab.BenchError:
            return False

    def shell(self, node, script, check=True):
        self.on(node, "sh", "-ec" if check else "-c", FUNCTIONS + script,
                check=check)

    def quickmig(self, node, *args):
        """It may fail, but not crash or hang."""
        done = subprocess.run(
            [benchlab.LAB, "exec", node, "quickmig", *args], env=self.env,
            stdin=subprocess.DEVNULL, capture_output=True, text=True,
            timeout=benchlab.patient(150), check=False)
        code = done.returncode
        say(f"      {node}# quickmig {' '.join(args)}" +
            (f"  -> {code}: {done.stderr.strip()[-600:]}" if code else ""))
        if not 0 <= code < 126:
            raise Violation(f"quickmig crashed with status {code}")
        return done

    def query(self, node, *args):
        """The JSON that quickmig prints; {} if there is none."""
        return json.loads(self.quickmig(node, *args, "--json").stdout or "{}")

    # --- the cluster

    def cibadmin(self, *args):
        """On the DC if possible, which then cannot seem idle too early."""
        node = self.dc if self.init_of(self.dc) else \
            next(filter(self.init_of, self.nodes))
        return self.on(node, "cibadmin", *args)

    def add(self, **sections):
        """Adds to or updates sections of the CIB, in one step."""
        self.cibadmin("--modify", "--allow-create", "--scope", "configuration",
                      "--xml-text", "<configuration>" + "".join(
                          f"<{tag}>{xml}</{tag}>"
                          for tag, xml in sections.items()) +
                      "</configuration>")

    def delete(self, *xpaths):
        self.cibadmin("--delete-all", "--force", "--xpath", "|".join(xpaths))

    def active(self):
        """{resource: node}, as Pacemaker sees it."""
        status = ET.fromstring(self.on(self.dc, "crm_mon", "--output-as=xml"))
        return {r.get("id"): r.find("node").get("name")
                for r in status.iterfind("resources/resource[node]")}

    def starts(self, vm):
        """[(node, error or None)] since the logs were last emptied."""
        return [(m[2], None if m[3].lower() == "ok" else m[3] + m[4])
                for path in self.dir.glob("nodes/*/log/pacemaker/*.log")
                for line in path.read_text(errors="replace").splitlines()
                if "pacemaker-controld" in line and
                (m := START.search(line.split(" | ")[0])) and m[1] == vm.name]

    def wait_for_members(self):
        """Until every node has joined, and its quickmigd has published."""
        def complete():
            return self.on(self.dc, "attrd_updater", "--query", "--all",
                           "--name", "quickmig-facts",
                           check=False).count('value="{') == len(NODES)

        benchlab.wait_until(90, "quickmigd on all nodes", complete, 0.5)

    # --- a round's VMs

    def protect(self, vms, node):
        """Creates the VMs, stopped."""
        self.machines = vms
        for vm in vms:
            vm.create_storage()
        if self.returning:
            self.returning.wait(benchlab.patient(90))
        for path in self.dir.glob("nodes/*/log/*/*.log"):
            os.truncate(path, 0)
        script = "\n".join([*self.leftovers, "set -e", *(
            vm.expand(line) for vm in vms for line in vm.setup)])
        in_parallel(lambda node: self.shell(node, f"set +e\n{script}"), NODES)
        self.leftovers = [vm.expand(f"{{ {line}; }} >/dev/null 2>&1")
                          for vm in vms for line in vm.cleanup]
        benchlab.wait_until(90, f"{node} to join", lambda: self.says(node) in (
            "S_NOT_DC", *chaoslab.LEADING), 0.5)

        def protect(vm):
            self.on(node, "quickmig", "protect", vm.name, "--vault",
                    vm.address, "--xml", vm.write_xml(), "--force",
                    "--stopped")

        first = self.vms_created == len(vms)  # it also configures quickmigd
        in_parallel(protect, vms[:first])
        in_parallel(protect, vms[first:])

    def wait_for_guests(self):
        for vm in self.machines:
            if not self.becomes(45, vm.ticks):
                raise benchlab.BenchError(f"{vm.name} does not start: "
                                          f"{self.starts(vm)}")

    def remove_all(self):
        """Pacemaker stops what is no longer configured, but a node that
        joins just then makes it forget what runs."""
        self.delete("//constraints/*",
                    "//resources/primitive[@class='ocf']",
                    "//nodes/node/instance_attributes/"
                    "nvpair[@name!='quickmig-node-key']"
                    "[@name!='quickmig-watchdog']",
                    "//nodes//nvpair[starts-with(@name, 'slots')]",
                    "//*[starts-with(@id, 'round-') and nvpair]")
        for node in self.nodes:
            if not self.init_of(node):
                self.returning = subprocess.Popen(
                    [benchlab.LAB, "start", node, "--no-wait"], env=self.env,
                    stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.wait_idle()
        for vm in self.machines:
            for node in self.copies(vm):
                self.on(node, "virsh", "destroy", vm.name, check=False)
        for path in self.dir.glob("luns/*.conf"):
            self.lab("lun", "delete", path.stem)
        run("rm", "-rf", *self.dir.glob("shared/*"),
            *self.dir.glob("console/*"))
