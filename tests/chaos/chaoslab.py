# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""The lab with its VMs, as a chaos run needs it: what runs where, whether the
cluster is at rest, who was fenced."""
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "bench"))
import benchlab  # noqa: E402

# Kinds of VMs, in turn: where the vault is, the mode, options of vm-xml.
KINDS = (
    ("live", "lun", "live", ["--live-safe", "--dirty", "4"]),
    ("quick", "lun", "quick", []),
    ("dir", "dir", "auto", []),
)
# As doc/guides/policies.md advises, but for the failure-timeout: a run has no ten
# minutes to wait.
META = ("allow-migrate=true", "migration-threshold=3", "failure-timeout=30s",
        "target-role=Stopped")
LEFTOVER = re.compile(r'id="[^"]*(-stop-postponed-|quickmig-hold-)[^"]*"|'
                      r'name="(terminate|quickmig-moving-[^"]*)" value="[^"]')
SKEWED = benchlab.BUILD / "tests/cluster/.libs/skewed-clock.so"
LEADING = ("S_IDLE", "S_POLICY_ENGINE", "S_TRANSITION_ENGINE")


def operation(name, timeout, interval=0):
    """For crm configure."""
    return (f" op {name} timeout={benchlab.patient(timeout)}s"
            f" interval={interval}s")


class Machine:
    def __init__(self, number, share=False):
        kind, self.vault_kind, self.mode, self.options = \
            KINDS[number % len(KINDS)]
        self.name = f"{kind}{number // len(KINDS) + 1}"
        self.ip = f"10.77.0.{101 + number}"
        self.has_file = share and kind == "dir"  # instead of a LUN and a gate
        self.disk = None     # where the test finds its content
        self.started = True  # what it was told to be
        self.where = None    # the node, when it was last at rest


class ChaosLab(benchlab.Lab):
    def __init__(self, vms, keep, parent=None, direct=False, share=False,
                 old=None, local=False):
        self.local, self.mounts = local, []
        self.share, self.old = share, old
        self.direct = direct
        self.nodes = ["n1", "n2", "n3"]
        self.keep = keep or bool(os.environ.get("QM_LAB_KEEP"))
        self.dir = pathlib.Path(tempfile.mkdtemp(prefix="quickmig-lab.",
                                                 dir=parent))
        self.dir.chmod(0o755)
        self.env = dict(os.environ, QM_LAB_DIR=str(self.dir))
        self.machines = [Machine(i, share) for i in range(vms)]
        self.state = ""  # why the cluster is not at rest
        self.strategy = "default"

    def __enter__(self):
        try:
            self.set_up()
        except BaseException:
            self.__exit__(None, None, None)
            raise
        return self

    def __exit__(self, kind, value, trace):
        if self.keep:
            benchlab.say(f"lab kept: {self.dir}")
            return
        if self.mounts:
            subprocess.run(["umount", "--lazy", *self.mounts], check=False)
        subprocess.run([benchlab.LAB, "down", "--purge"], env=self.env,
                       check=False, capture_output=True)

    def mount_disks(self):
        """So that each node's /var and /var/log can be filled."""
        for node in self.nodes:
            for name in "var", "log":
                path = self.dir / "nodes" / node / name
                path.mkdir(parents=True)
                subprocess.run(["mount", "-t", "tmpfs", "-o", "mode=755",
                                "tmpfs", path], check=True)
                self.mounts.append(path)

    def bring_up(self, *options, auto_reboot=True):
        if not benchlab.DEST.is_dir():
            subprocess.run(["make", "-C", str(benchlab.BUILD), "-s", "install",
                            f"DESTDIR={benchlab.DEST}"], check=True,
                           stdout=subprocess.DEVNULL)
        self.lab("up", "--nodes", str(len(self.nodes)), "--overlay",
                 str(benchlab.DEST), *["--auto-reboot"] * auto_reboot,
                 *options)

    def set_up(self):
        if self.local:
            self.mount_disks()
        self.bring_up()
        if self.old:
            self.lab("install", "n2", self.old)
        if self.share:
            self.lab("share", "mount")
        self.start_ssh()
        self.configure("rsc_defaults resource-stickiness=100\n"
                       "primitive node ocf:quickmig:Node" +
                       operation("start", 20) + operation("stop", 20) +
                       operation("monitor", 20, 10) + "\n"
                       "clone node-clone node meta interleave=true")
        self.configure("\n".join(self.create(vm) for vm in self.machines))
        for vm in self.machines:
            self.set_role(vm, True)
        for vm in self.machines:
            self.wait_ticks(vm.name, 5)

    def apply(self, setting):
        """Of plan.Setting.  Returns whether it has changed anything."""
        changed = setting.strategy != self.strategy
        if changed:
            self.set_strategy(setting.strategy)
        # Releases before 0.5.0 hang or loop if the clocks differ.
        skewed = None if self.old else setting.node
        for node in self.nodes:
            offset = setting.offset if node == skewed else 0
            if offset != self.clock_offset(node):
                self.set_clock(node, offset)
                changed = True
        return changed

    def set_strategy(self, strategy):
        """All VMs fit on two nodes."""
        slots = str((len(self.machines) + 1) // 2)
        for node in self.nodes:
            self.on("n1", "crm_attribute", "--node", node, "--utilization",
                    "--name", "slots", "--update", slots)
        for vm in self.machines:
            self.on("n1", "crm_resource", "--utilization", "-r", vm.name,
                    "-p", "slots", "-v", "1")
        self.on("n1", "crm_attribute", "--name", "placement-strategy",
                "--update", strategy)
        self.strategy = strategy

    def clock_offset(self, node):
        for pid in self.processes(node, rb"^\S*pacemakerd"):
            found = re.search(rb"QM_SKEW_S=(-?\d+)", pathlib.Path(
                f"/proc/{pid}/environ").read_bytes())
            return int(found[1]) if found else 0
        return 0

    def set_clock(self, node, offset):
        """For Pacemaker and all that it starts, until its next start."""
        if not SKEWED.exists():
            raise benchlab.BenchError(f"not built: {SKEWED}")
        self.lab("pacemaker", node, "stop", timeout=380)
        if offset:
            self.env["QM_LAB_ENVIRONMENT"] = \
                f"LD_PRELOAD={SKEWED} QM_SKEW_S={offset}"
        try:
            self.lab("pacemaker", node, "start")
        finally:
            self.env.pop("QM_LAB_ENVIRONMENT", None)

    def start_ssh(self):
        """For direct migration. A node that reboots has no sshd until the
        next call, so migrations to it use the vault."""
        for node in self.nodes:
            if self.direct and not self.processes(node, rb"^sshd: /usr"):
                self.ssh_up(node)

    def transport(self, vm):
        """The parameters that choose it."""
        if not self.direct:
            return f"mode={vm.mode}"
        return f'migration_uri="{self.ssh_uri()}"'

    def direct_migrations(self):
        return sum(
            path.read_text(errors="replace").count(": sent: ")
            for path in self.dir.glob("nodes/*/log/quickmig/quickmig.log"))

    def configure(self, text):
        path = self.dir / "configure"
        path.write_text(text + "\n")
        self.on("n1", "crm", "configure", "load", "update", str(path))

    def create_disk(self, vm):
        """Returns the option for vm-xml."""
        name = f"{vm.name}-disk"
        if vm.has_file:
            self.on("n1", "truncate", "-s", "64M", f"{benchlab.SHARED}/{name}")
            vm.disk = self.dir / "shared" / name
            return "--disk-file", f"{benchlab.SHARED}/{name}"
        url = self.lab("lun", "create", name, "64M")
        vm.disk = self.lab("lun", "path", name)
        return "--disk-url", url

    def create(self, vm):
        """Disk and vault; the configuration of the resource."""
        disk = self.create_disk(vm)
        xml = self.dir / f"{vm.name}.xml"
        xml.write_text(self.lab(
            "vm-xml", vm.name, *disk, "--ip", vm.ip, "--memory",
            "96", "--verify", "20", *vm.options))
        if vm.vault_kind == "dir":
            vault = f"{benchlab.SHARED}/{vm.name}"
            self.on("n1", "mkdir", "-p", vault)
        else:
            vault = self.lab("lun", "create", f"{vm.name}-vault", "384M")
        self.on("n1", "quickmig", "vault", "create", vault, "--xml", str(xml))
        return (f"primitive {vm.name} ocf:quickmig:VirtualMachine"
                f" params vault={vault} {self.transport(vm)}"
                " stop_action=save on_storage_loss=failover" +
                operation("start", 180) + operation("stop", 300) +
                operation("monitor", 30, 5) + operation("migrate_to", 300) +
                operation("migrate_from", 180) +
                f" meta {' '.join(META)} quickmig-complete=false\n"
                f"order {vm.name}-before-node Mandatory: {vm.name}:stop"
                " node-clone:stop symmetrical=false")

    # --- processes, seen from outside of the nodes

    def init_of(self, node):
        """The node's first process; None: it is off."""
        try:
            pid, start = (self.dir / f"nodes/{node}/pid").read_text().split()
            stat = pathlib.Path(f"/proc/{pid}/stat").read_text()
        except (OSError, ValueError):
            return None
        fields = stat.rpartition(") ")[2].split()
        return int(pid) if fields[19] == start and fields[0] != "Z" else None

    def node_of(self, pid):
        try:
            space = os.readlink(f"/proc/{pid}/ns/net")
            for node in self.nodes:
                init = self.init_of(node)
                if init and os.readlink(f"/proc/{init}/ns/net") == space:
                    return node
        except OSError:
            pass
        return None

    def processes(self, node, pattern):
        """Host's process ids of that node's processes, by a regular
        expression for the command line."""
        init, found = self.init_of(node), []
        if init is None:
            return found
        try:
            space = os.readlink(f"/proc/{init}/ns/net")
        except OSError:
            return found
        for pid in os.listdir("/proc"):
            if not pid.isdigit() or int(pid) == init:
                continue
            try:
                with open(f"/proc/{pid}/cmdline", "rb") as f:
                    line = f.read().replace(b"\0", b" ")
                if line and re.search(pattern, line) and \
                        os.readlink(f"/proc/{pid}/ns/net") == space:
                    found.append(int(pid))
            except OSError:
                continue
        return sorted(found)

    def boot_of(self, node):
        try:
            return (self.dir / f"nodes/{node}/boot_id").read_text().strip()
        except OSError:
            return ""

    # --- the cluster

    def ask(self, *command, timeout=60):
        """Of any node that answers."""
        for node in self.nodes:
            if self.init_of(node) is None:
                continue
            try:
                out = self.on(node, *command, check=False, timeout=timeout)
            except subprocess.TimeoutExpired:
                continue
            if out:
                return out
        return ""

    def says(self, node):
        """What its controller does; crmadmin spins when its node dies."""
        return self.on(node, "timeout", "5", "crmadmin", "-qS", node,
                       check=False)

    def leader(self):
        """The coordinator of the part with quorum: what a node that is about
        to join is told may be forgotten when it has joined."""
        for node in self.nodes:
            if self.init_of(node) and self.says(node) in LEADING \
                    and self.on(node, "crm_node", "-q", check=False) == "1":
                return node
        return None

    def order(self, *command):
        """False: nobody is there to do it."""
        node = self.leader()
        try:
            if node:
                self.on(node, *command, timeout=60)
            return node is not None
        except benchlab.BROKEN:
            return False

    def locate_now(self, vm):
        return re.findall(r"is running on: *(\S+)", self.ask(
            "crm_resource", "-r", vm.name, "--locate"))

    def set_role(self, vm, started):
        vm.started = started
        benchlab.wait_until(90, f"target-role of {vm.name}", lambda:
                            self.order("crm_resource", "-r", vm.name, "--meta",
                                       "-p", "target-role", "-v",
                                       "Started" if started else "Stopped"))

    def fenced(self, since, until, by_others=False):
        """(time, node) of fencings that said that they had been done.  A node
        fences itself only if it is alone."""
        found = []
        for line in (self.dir / "fence.log").read_text().splitlines():
            match = re.search(r" ms=(\d+) event=done .*node=(\S+) "
                              r"by=(\S+) .*verdict=ok", line)
            if (match and since <= int(match[1]) / 1000 <= until and
                    not (by_others and match[2] == match[3])):
                found.append((int(match[1]) / 1000, match[2]))
        return found

    def is_complete(self):
        for node in self.nodes:
            if self.init_of(node) is None:
                self.state = f"{node} is off"
                return False
            members = self.on(node, "crm_node", "-p", check=False).split()
            if len(members) != len(self.nodes):
                self.state = f"{node} does not see all nodes"
                return False
        return True

    def is_idle(self):
        """Pacemaker has nothing to do, three times in a row."""
        for _ in range(3):
            if not any(self.says(node) == "S_IDLE" for node in self.nodes):
                self.state = "Pacemaker has something to do"
                return False
            time.sleep(0.05)  # what follows may be about to begin
        return True

    def copies(self, vm):
        return [node for node in self.nodes for _ in self.processes(
            node, rb"qemu-system.*guest=" + vm.name.encode() + b",")]

    def is_well(self, vm):
        """It is what it was told to be."""
        copies = self.copies(vm)
        if not vm.started:
            self.state = f"{vm.name} is stopped, but for {copies}"
            return not copies
        if len(copies) != 1:
            self.state = f"copies of {vm.name}: {copies}"
            return False
        vm.where = copies[0]
        status = self.on(vm.where, "quickmig", "status", "--json", vm.name,
                         check=False)
        try:
            record = json.loads(status)["vms"][0]
            text = f"{record['state']} {record['owner']}"
        except (ValueError, KeyError, IndexError):
            text = status
        self.state = f"record of {vm.name}: {text}"
        return text == f"RUNNING {vm.where}"

    def gates_are_right(self):
        for node in self.nodes:
            wanted = sum(vm.where == node and vm.started and not vm.has_file
                         for vm in self.machines)
            found = len(self.processes(node, rb"^\S*quickmig-gate"))
            if found != wanted:
                self.state = f"{found} gates on {node} instead of {wanted}"
                return False
        return True

    def is_reunited(self):
        """Every node has joined, so all have the same configuration."""
        return self.is_complete() and self.is_idle() and all(
            self.says(node) in ("S_IDLE", "S_NOT_DC") for node in self.nodes)

    def is_tidy(self):
        found = LEFTOVER.search(self.ask("cibadmin", "--query"))
        self.state = f"left in the CIB: {found and found[0]}"
        return not found

    def is_at_rest(self):
        return self.is_complete() and self.is_idle() and \
            all(self.is_well(vm) for vm in self.machines) and \
            self.gates_are_right()

    def disk_log(self, vm, synced):
        """What is wrong with the disk log; the guest may be writing it."""
        for _ in range(3):
            done = subprocess.run(
                [benchlab.SRC / "tests/lab/disklog", vm.disk, "--min-seq",
                 str(synced)], capture_output=True, text=True, check=False)
            if done.returncode == 0:
                return None
            time.sleep(0.2)  # read while it was written?
        return done.stdout.strip() or done.stderr.strip()

    def keep_logs(self, directory):
        to = benchlab.BUILD / directory
        shutil.rmtree(to, ignore_errors=True)
        to.mkdir(parents=True)
        for node in self.nodes:
            shutil.copytree(self.dir / f"nodes/{node}/log", to / node,
                            ignore_dangling_symlinks=True, dirs_exist_ok=True)
        shutil.copytree(self.dir / "console", to / "console")
        for name in ("lab.log", "fence.log"):
            shutil.copy(self.dir / name, to / name)
        for name, command in (("crm_mon", ("crm_mon", "-1rfA")),
                              ("cib.xml", ("cibadmin", "--query")),
                              ("events", ("quickmig", "events"))):
            (to / name).write_text(self.ask(*command))
        for vm in self.machines:
            (to / f"{vm.name}.history").write_text(
                self.ask("quickmig", "history", vm.name))
        return to
