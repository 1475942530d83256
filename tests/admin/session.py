# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""What the functions in actions.py work with: one round's VM, a shell on its
node, and the oracle."""
import subprocess
import time

import adminlab
import benchlab
from sequence import DISKS
from watch import Violation, say

# With one of these tags a stop cannot save the guest.
UNSAVABLE = {"no-vault", "old-vault", "io-error", "crashed"}


class Session:
    def __init__(self, lab, vm, oracle):
        self.lab, self.vm, self.oracle = lab, vm, oracle
        self.name = vm.name
        self.step = 0     # counts actions; makes names unique
        self.output = ""  # of the last command
        self.standby_node = None
        self.disk_backup = lab.dir / f"shared/{vm.name}-disk-backup"
        self.vault_backup = lab.dir / f"shared/{vm.name}-vault-backup"
        self.first_cib = self.save_cib("first.cib")

    @property
    def scratch(self):
        """A prefix for the files of this action, as nodes see it."""
        return f"{benchlab.SHARED}/{self.name}-scratch{self.step}"

    def run(self, *command, node=None):
        """True if it succeeds. Any command may fail, but quickmig may not
        crash or hang."""
        node = node or self.vm.node
        return self._run(node, (benchlab.LAB, "exec", node), command)

    def run_outside(self, *command):
        return self._run("outside", (), command)

    def _run(self, node, prefix, command):
        done = subprocess.run(
            [*prefix, *command], env=self.lab.env,
            stdin=subprocess.DEVNULL, capture_output=True, text=True,
            timeout=benchlab.patient(100), check=False)
        self.output, code = done.stdout, done.returncode
        say(f"      {node}# {' '.join(command)}" +
            (f"  -> {code}: {done.stderr.strip()[-600:]}" if code else ""))
        if command[0] == "quickmig" and not 0 <= code < 126:
            raise Violation(f"quickmig crashed with status {code}")
        return code == 0

    def quickmig(self, command, *args):
        return self.run("quickmig", *command.split(), self.name, *args)

    def quickmig_elsewhere(self, command, *args):
        return self.run("quickmig", command, self.name, *args,
                        node=self.other_node())

    def vm_is_on(self, volume, kind):
        self.vm.layers = [volume]
        self.vm.tags.difference_update(*DISKS.values())
        self.vm.tags.add(kind)

    def virsh(self, command, *args):
        return self.run("virsh", "-q", command, self.name, *args)

    def crm_resource(self, *args):
        return self.run("crm_resource", "-r", self.name, *args)

    def other_node(self):
        others = [node for node in self.lab.nodes if node != self.vm.node]
        return others[self.step % len(others)]

    def save_cib(self, name):
        return self.lab.write(name, self.lab.ask("cibadmin", "-Q", "-o",
                                                 "configuration"))

    def load_cib(self, path):
        return self.run("cibadmin", "--replace", "-o", "configuration",
                        "--xml-file", path)

    def may_stop(self):
        """Call before anything that lets Pacemaker stop the VM."""
        if self.vm.tags & UNSAVABLE or "up" in self.vm.tags and \
                self.vm.setting("stop_action") in ("shutdown", None):
            self.oracle.give_up_memory()

    def read_target_role(self):
        """After a power command that may have got only half-way."""
        self.vm.tags.discard("wanted")
        if self.vm.setting("target-role") != "Stopped":
            self.vm.tags.add("wanted")

    def claims(self, what, condition):
        """A command succeeded: condition(nodes with a QEMU) has to hold."""
        self.oracle.wait(5, f"quickmig reported that {self.name} is {what}, "
                         "but it is not",
                         lambda: condition(self.lab.copies(self.vm)))

    def let_monitor_run(self):
        """The right reaction is often none, so there is nothing to poll."""
        time.sleep(adminlab.MONITOR_INTERVAL + 1)
