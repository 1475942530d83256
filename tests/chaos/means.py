# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""Faults of a node's own means: helpers, local file systems and descriptors.
They excuse no fencing and no boot."""
import contextlib
import os
import resource
import signal
import subprocess
import time

HELPERS = {"io": rb"^quickmig-io",
           "any": rb"^\S*quickmig(d|-io|-pcmk|-reporter|-handover)\b|^ssh "}
OURS = rb"^\S*quickmig"
BUSY = (rb"quickmig/VirtualMachine (start|stop|migrate_to|migrate_from)|"
        rb"quickmigd --(send|receive)")
# Pacemaker's own directories stay writable.
DIRECTORIES = {"run": ("/run/quickmig", "/run/libvirt"),
               "var": ("/var/lib/quickmig", "/var/lib/libvirt"),
               "log": ("/var/log/quickmig", "/var/log/libvirt")}
NOFILE = resource.RLIMIT_NOFILE
FEW = 256   # a limit below this is ours


class Means:
    """A part of Events."""

    def kill_helper(self, node, what, pick, after):
        self.wait_for(node, BUSY)
        time.sleep(after / 1000)
        pids = self.lab.processes(node, HELPERS[what])
        return self.signal(pids and [pids[pick % len(pids)]], signal.SIGKILL)

    def fill(self, node, what, for_):
        """Shrinks the file system to its contents, and again whenever
        something is deleted, as a process that keeps appending would."""
        path = seen = self.lab.dir / "nodes" / node / what
        enter = []
        if what == "run":
            init = str(self.lab.init_of(node))
            path, seen = "/run", f"/proc/{init}/root/run"
            enter = ["nsenter", "--mount", "--target", init]

        def resize(size):
            return subprocess.run(
                [*enter, "mount", "-o", f"remount,size={size}", path],
                capture_output=True, check=False).returncode == 0

        end, filled = time.time() + for_ / 1000, False
        with contextlib.suppress(FileNotFoundError):    # the node is off
            while time.time() < end:
                space = os.statvfs(seen)
                if space.f_bfree:
                    filled |= resize((space.f_blocks - space.f_bfree) *
                                     space.f_frsize)
                time.sleep(0.05)
        resize("50%")
        return filled

    def write_protect(self, node, what, for_):
        """Files that are open stay writable."""
        paths = DIRECTORIES[what]
        try:
            self.lab.on(node, "sh", "-ec", 'for d; do mkdir -p "$d"; '
                        'mount --bind -o ro "$d" "$d"; done', "-", *paths)
            time.sleep(for_ / 1000)
        finally:
            self.on(node, "umount", "--lazy", *paths)

    def exhaust(self, node, spare, for_):
        """Each process may open only so many more than when it was found.
        Without CAP_SYS_RESOURCE, this spares other users' (the gates)."""
        end, normal = time.time() + for_ / 1000, {}
        while time.time() < end:
            for pid in set(self.lab.processes(node, OURS)) - set(normal):
                with contextlib.suppress(ProcessLookupError, PermissionError,
                                         FileNotFoundError):
                    soft, hard = resource.prlimit(pid, NOFILE)
                    count = len(os.listdir(f"/proc/{pid}/fd")) + spare
                    resource.prlimit(pid, NOFILE,
                                     (min(max(count, 4), soft), hard))
                    normal[pid] = soft
            time.sleep(0.05)
        for _ in range(2):              # also what was forked meanwhile
            for pid in self.lab.processes(node, rb"."):
                with contextlib.suppress(ProcessLookupError, PermissionError):
                    soft, hard = resource.prlimit(pid, NOFILE)
                    if soft < FEW:
                        resource.prlimit(pid, NOFILE, (min(max(
                            normal.get(pid, 0), 1024), hard), hard))
        return bool(normal)
