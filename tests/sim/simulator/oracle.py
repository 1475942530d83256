# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""Compares what quickmig reports with what the guests do.

guest.py checks the invariants that concern a guest alone.
"""
import signal
import uuid

from .kernel import Failure


def restores_later(node, name):
    """Does the process of a start in the background hold the VM's lock?"""
    vm = node.directory / "run/quickmig/vm" / str(
        uuid.uuid5(uuid.NAMESPACE_DNS, name))
    record = (vm / "worker").read_text() if (vm / "worker").exists() else ""
    queued = ":start " in record or (vm / "later").exists()   # up to 0.4.0
    return queued and record != "" and (
        f"pid {record.split()[0]}\n" in (vm / "lock").read_text())


def check_action(world, node, action, code, ran_in):
    """ran_in: where the guest ran when the action began."""
    what = f"{action.name} of {action.resource} on {node.name}"
    if code is None:
        raise Failure(f"{what} exceeds its timeout")
    if -code in (signal.SIGSEGV, signal.SIGABRT):
        raise Failure(f"{what} crashes")
    if not action.is_vm:
        return
    qemu = world.qemu(action.resource, node.name)
    runs = qemu is not None and qemu.runs()
    if code == 7 and runs and qemu is ran_in:
        raise Failure(f"{what} says 'not running' of a running guest")
    if code != 0:
        return
    continues = restores_later(node, action.resource)
    if action.name in ("start", "migrate_from") and not (runs or continues):
        raise Failure(f"{what} succeeds, but the guest does not run")
    deleted = not world.cib.root.xpath("//primitive[@id=$id]",
                                       id=action.resource)
    if (action.name == "stop" and qemu and not deleted or
            action.name == "migrate_to" and runs):
        raise Failure(f"{what} succeeds, but the guest is still there")


def outcome(world):
    """For each VM: where it runs, and whether Pacemaker manages it."""
    def managed(name):
        return bool(world.cib.root.xpath(
            "//primitive[@id=$id][not(meta_attributes/nvpair["
            "@name='is-managed' and @value='false' or "
            "@name='maintenance' and @value='true'])]", id=name))
    return {name: [world.guest(name).place(), managed(name)]
            for name in world.vms}


def paused_domains(world):
    return [(name, node) for name in world.vms for node in world.nodes
            if (qemu := world.qemu(name, node)) and not qemu.runs()]


def check_no_leftovers(world):
    for name, node in paused_domains(world):
        raise Failure(f"a paused {name} is left on {node}")
