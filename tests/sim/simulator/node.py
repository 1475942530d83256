# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""A node: PID and mount namespaces, its own files, and its processes."""
import contextlib
import os
import shutil
import signal
import subprocess
from pathlib import Path

from .kernel import DIR, SHARED

SOURCE = Path(__file__).resolve().parents[3]
BUILD = Path(os.environ.get("QM_BUILD", SOURCE / "build")).resolve()
OWN = "/run/node"               # where a node sees its directory
UNNOTICED = 5                   # seconds with storage, between two checks
TOOLS = ("quickmig-pcmk attrd_updater cibadmin crm_attribute crm_diff crm_mon "
         "crm_resource crm_simulate corosync-quorumtool sendmail").split()
PROGRAMS = {
    "quickmig": "src/cli/quickmig",
    "quickmigd": "src/node/quickmigd",
    "quickmig-handover": "resource-agents/quickmig-handover",
    "VirtualMachine": "resource-agents/VirtualMachine",
    "ocf/VirtualMachine": "resource-agents/front/VirtualMachine",
    "ocf/Node": "resource-agents/Node",
    "Recorder": SOURCE / "tests/sim/recorder",
    "ocf/Recorder": SOURCE / "tests/sim/recorder",
    **{name: "tests/sim/stand-in" for name in ["init", "qemu", *TOOLS]},
}
INSTALLED = {
    "quickmig": "*bin/quickmig",
    "quickmigd": "sbin/quickmigd",
    "quickmig-handover": "libexec/quickmig/quickmig-handover",
    "VirtualMachine": "libexec/quickmig/VirtualMachine",
    "ocf/VirtualMachine": "lib/ocf/resource.d/quickmig/VirtualMachine",
    "ocf/Node": "lib/ocf/resource.d/quickmig/Node",
}
ENVIRONMENT = {
    "PATH": f"{DIR}/bin:/usr/bin:/bin",
    "LD_PRELOAD": f"{BUILD}/tests/sim/.libs/shim.so",
    "LD_LIBRARY_PATH": f"{BUILD}/tests/sim/stubs",
    "QM_RUN_DIR": f"{OWN}/run/quickmig",
    "QM_STATE_DIR": f"{OWN}/lib/quickmig",
    "QM_LOG_FILE": f"{DIR}/log",
    "QM_TLS_LIMIT": str(4 << 20),
    "TMPDIR": DIR,
    "TZ": "UTC0",
    **{k: v for k, v in os.environ.items() if k.startswith("GCOV_")},
}


def install_release(node, root):
    """Replaces the node's programs with those installed below root."""
    shutil.copytree(f"{DIR}/bin", node.directory / "bin", symlinks=True)
    for name, path in INSTALLED.items():
        (node.directory / "bin" / name).unlink()
        (node.directory / "bin" / name).symlink_to(
            next(Path(root, "usr").glob(path)))


def install():
    os.makedirs(f"{DIR}/bin/ocf")
    os.mkdir(OWN)
    for name, path in PROGRAMS.items():
        os.symlink(BUILD / path, f"{DIR}/bin/{name}")
    hook = (SOURCE / "contrib/libvirt-hook.in").read_text()
    Path(f"{DIR}/hook").write_text(hook.replace(
        "@runstatedir@", f"{OWN}/run").replace("@localstatedir@", OWN))


class Job:
    """A process that the simulator has started."""

    def __init__(self, path, command, text):
        self.command = command
        self.files = Path(f"{path}.in"), Path(f"{path}.out")
        self.files[0].write_text(text)
        self.files[1].touch()
        self.pid = self.local_pid = self.code = None

    def ended(self):
        return self.code is not None

    def output(self):
        return self.files[1].read_text(errors="replace")

    def kill(self):
        self.command = ["false"]        # if it has not begun
        if self.pid and not self.ended():
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self.pid, signal.SIGKILL)
                os.kill(self.pid, signal.SIGKILL)


class Node:
    def __init__(self, kernel, number):
        self.kernel, self.id, self.name = kernel, number, f"n{number}"
        self.directory = Path(DIR, self.name)
        self.init = self.namespace = None
        self.jobs = []
        self.alarms = {}
        self.cut = False                # off the shared storage
        self.cut_at = self.reconnected_at = 0
        self.troubled_since = 0         # the first of cuts in quick succession
        self.has_locks = True           # its mount of that
        self.queued = {}                # writes meanwhile; Guest: its Qemu

    @property
    def up(self):
        return self.init is not None

    @property
    def wall(self):
        return self.kernel.wall + self.kernel.page.skew[self.id]

    def path(self, seen_there):
        return seen_there.replace(OWN, str(self.directory), 1)

    def set_proc(self, name, text):
        path = self.directory / "proc" / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)

    def set_start_time(self, pid):
        self.set_proc(f"{pid}/stat", f"{pid} (sim) S{' 0' * 18} "
                      f"{int(self.kernel.now * 100)} 0\n")

    def boot(self):
        for name in "run", "proc":
            shutil.rmtree(self.directory / name, ignore_errors=True)
        for name in "run/quickmig", "lib/quickmig":
            os.makedirs(self.directory / name, exist_ok=True)
        self.set_start_time(1)
        self.set_proc("sys/kernel/random/boot_id", self.name)
        self.set_proc("meminfo", "MemTotal: 67108864 kB\n"
                      "MemFree: 50331648 kB\nMemAvailable: 50331648 kB\n")
        self.set_proc("self/mountinfo",
                      f"2 1 0:2 / {SHARED} rw - nfs4 server:/vms rw\n")
        self.set_proc("self/mountstats", "")
        subprocess.run([f"{DIR}/bin/init", self.name, self.directory], cwd="/",
                       env={**ENVIRONMENT, "SIM_NODE_ID": str(self.id)},
                       check=True, stdin=subprocess.DEVNULL,
                       stdout=subprocess.DEVNULL)
        yield lambda: self.up

    def power_off(self):
        if self.up:
            os.kill(self.init.pid, signal.SIGKILL)
            os.waitpid(self.init.pid, 0)
        self.init = self.namespace = None
        self.queued.clear()
        for job in self.jobs:
            if not job.ended():
                job.code = -signal.SIGKILL

    def set_cut(self, cut):
        """The file makes shim/files.c report this node's calls."""
        if cut and not self.cut:
            self.cut_at = self.kernel.now
            if self.cut_at - self.reconnected_at > UNNOTICED:
                self.troubled_since = self.cut_at
        if self.cut and not cut:
            self.reconnected_at = self.kernel.now
        self.cut = cut
        (self.directory / "cut").touch()
        if not cut:
            (self.directory / "cut").unlink()
            while self.queued:
                guest, qemu = self.queued.popitem()
                guest.deliver(qemu)

    def spawn(self, command, text=""):
        """The command may begin with NAME=VALUE."""
        job = Job(self.directory / f"job{len(self.jobs)}", command, text)
        if self.up:
            self.init.send(len(self.jobs))
        else:
            job.code = -signal.SIGKILL
        self.jobs.append(job)
        return job

    def on_init(self, call, name):
        self.init = call
        self.namespace = os.readlink(f"/proc/{call.pid}/ns/pid")

    def on_exec(self, call, number, local_pid):
        job = self.jobs[int(number)]
        job.pid, job.local_pid = call.pid, local_pid
        return [*job.files, *job.command]

    def on_exited(self, call, number, status):
        self.jobs[int(number)].code = os.waitstatus_to_exitcode(int(status))

    def on_alarm(self, call, seconds):
        def ring():
            yield int(seconds)
            if int(seconds) and self.alarms[call.pid] is call:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(call.pid, signal.SIGALRM)
        self.alarms[call.pid] = call
        self.kernel.start(ring())
