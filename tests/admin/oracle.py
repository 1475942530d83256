# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""Checks the invariants (doc/internals/admin-test.md) after every action.

The evidence is the guests' consoles, their disks, the QEMU processes and the
fence device's log. No message of quickmig is read. Actions only declare what
the administrator gave up: a guest's memory, or the end of its disk log.
"""
import json
import subprocess
import time

import benchlab
import sequence
import watch
from watch import Violation

# With one of these tags quickmig may refuse to start the VM.
OBSTACLES = {"no-disk", "io-error", "no-vault", "old-vault", "changed-disk",
             "unmanaged"}


class SlowWatch(watch.Watch):
    PERIOD = 0.1
    SCAN = 0.9


def read_disk_log(path, synced=0):
    done = subprocess.run(
        [benchlab.SRC / "tests/lab/disklog", path, "--min-seq", str(synced)],
        capture_output=True, text=True, check=False)
    return json.loads(done.stdout)


class Oracle:
    def __init__(self, lab, vm):
        self.lab, self.vm = lab, vm
        self.vms = (vm, lab.bystander)
        self.watch = SlowWatch(lab, [vm.name for vm in self.vms])
        self.boot = {}         # Vm -> the boot id that it has to keep
        self.given_up = set()  # boot ids whose memory may be lost
        self.stale = None      # (boot id, ticks) when its disk was changed
        self.fencing_excused = time.time()

    def __enter__(self):
        self.watch.start()
        return self

    def __exit__(self, *_):
        self.watch.end()

    def console(self, vm=None):
        return self.watch.consoles[(vm or self.vm).name]

    # --- what actions declare

    def give_up_memory(self, vm=None):
        """Holds until the guest is next seen running."""
        self.given_up.add(self.console(vm).boot)

    def memory_is_given_up(self):
        return self.console().boot in self.given_up

    def disk_was_written(self):
        """The administrator wrote to the disk of the stopped VM."""
        console, last = self.console(), self.disk_log(self.vm, 0)["last"]
        self.give_up_memory()
        self.vm.tags.add("changed-disk")
        if last < console.synced[0]:
            self.stale = (console.boot, console.ticks)
            console.synced = [last]

    # --- checks

    def wait(self, seconds, complaint, condition):
        end = time.monotonic() + benchlab.patient(seconds)
        while True:
            self.check_consoles()
            if condition():
                return
            if time.monotonic() > end:
                raise Violation(complaint)
            time.sleep(0.3)

    def check_consoles(self):
        console = self.console()
        if self.stale and console.boot == self.stale[0] and \
                console.ticks > self.stale[1]:
            raise Violation(f"invariant 2: {self.vm.name} resumed its old "
                            "memory over a changed disk")
        for vm in self.vms:
            if self.console(vm).repeats:
                raise Violation(f"invariant 2: {vm.name} went back in time")
        self.watch.raise_violation()

    def check(self):
        self.lab.wait_idle()
        for _, node in self.lab.fenced(self.fencing_excused, time.time()):
            raise Violation(f"invariant 9: {node} was fenced")
        for vm in self.vms:
            self.wait_for_guest(vm)
            self.check_memory(vm)
        self.check_disk(self.vm)
        self.check_consoles()

    def observe(self, vm):
        """Updates the VM's node and state. False: they are changing."""
        copies, state = self.lab.copies(vm), "off"
        if copies:
            vm.node = copies[0]
            state = self.lab.on(vm.node, "virsh", "-q", "domstate", vm.name,
                                check=False)
        if len(copies) > 1 or state not in {"off", *sequence.STATES}:
            return False
        sequence.set_state(vm.tags, state)
        return True

    def problem(self, vm, ticks):
        """Why the VM is not as the administrator left it, or None."""
        if not self.observe(vm):
            return f"invariant 1: {vm.name} has QEMUs on {self.lab.copies(vm)}"
        if "up" not in vm.tags:
            if "wanted" in vm.tags and not vm.tags & OBSTACLES:
                return f"invariant 5: {vm.name} should run, but is down"
        elif "running" in vm.tags:
            if self.console(vm).ticks < ticks and "io-error" not in vm.tags:
                return f"invariant 5: the guest of {vm.name} hangs"
        elif not vm.tags & {"halted", "io-error"}:
            return f"invariant 6: {vm.name} was left paused"
        return None

    def wait_for_guest(self, vm):
        console = self.console(vm)
        ticks = console.ticks + (3 if vm is self.vm else 1)
        end = time.monotonic() + benchlab.patient(45)
        while problem := self.problem(vm, ticks):
            self.check_consoles()
            if time.monotonic() > end:
                raise Violation(problem)
            time.sleep(0.8)
        if "running" in vm.tags:
            vm.tags -= {"halted", "changed-disk"}

    def check_memory(self, vm):
        boot = self.console(vm).boot
        before = self.boot.get(vm, boot)
        self.boot[vm] = boot
        if boot != before:
            vm.tags -= {"hung-agent", "busy", "slept"}
        lost = boot != before or "up" not in vm.tags and not self.is_saved(vm)
        if lost and before not in self.given_up:
            which = "invariants 4, 6, 8" if vm is self.vm else "invariant 9"
            raise Violation(f"{which}: {vm.name} lost its memory, and nobody "
                            "asked for that")
        if "running" in vm.tags and "io-error" not in vm.tags:
            self.given_up.discard(boot)

    def is_saved(self, vm):
        """Names the guilty action early; the next start is the real proof."""
        status = self.lab.ask("quickmig", "status", "--json", "--timeout",
                              "60", "--vault", vm.vault.address)
        return json.loads(status)["vms"][0].get("state") == "SAVED"

    def disk_log(self, vm, synced):
        copy = self.lab.dir / "exported.img"
        vm.export_disk(copy)
        return read_disk_log(copy, synced)

    def check_disk(self, vm):
        if "no-disk" in vm.tags:
            return
        synced = self.console(vm).synced[0]
        for _ in range(3):  # the guest may write during the copy
            log = self.disk_log(vm, synced)
            if log["ok"]:
                return
        raise Violation(f"invariants 3, 7: disk of {vm.name}: {log['error']}")

    def check_end(self):
        """The guest verifies all of its memory and still writes."""
        console = self.console()
        passes, synced = console.passes + 2, console.synced[0]
        self.wait(45, f"invariant 5: {self.vm.name} makes no progress", lambda:
                  console.passes >= passes and console.synced[0] > synced)
        for vm in self.vms:
            self.check_disk(vm)
