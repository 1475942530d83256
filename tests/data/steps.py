# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""The steps of the data test.  Each updates what the oracle expects."""
import collections
import json
import os
import shutil
import time

import benchlab
from adminlab import run
from machine import BLOCK, BLOCKS, Machine
from watch import Violation

Step = collections.namedtuple("Step", "function weight states needs")
STEPS = {}
ANY, LIVE = "running off saved", "running off"
SKEWED = f"{benchlab.BUILD}/tests/cluster/.libs/skewed-clock.so"
# In place of qemu-img: kills quickmig before it reverts the second image.
KILLER = """#!/bin/sh
[ "$1 $2" = "snapshot -a" ] && ! mkdir "$0.once" && kill -9 $PPID && exit
exec /usr/bin/qemu-img "$@"
"""


def step(weight, states, needs=lambda vm: True):
    def register(function):
        STEPS[function.__name__.replace("_", "-")] = Step(
            function, weight, states.split(), needs)
        return function
    return register


def require(condition, complaint):
    if not condition:
        raise Violation(complaint)


def other_node(vm, node):
    return next(other for other in vm.lab.nodes if other != node)


def all_qcow2(vm):
    return all(layers[0][1] == "qcow2" for layers in vm.chains().values())


def own_layers(vm):
    return {target: [path for path, _ in layers if "template" not in path]
            for target, layers in vm.chains().items()}


def has_overlay(vm):
    return any(len(layers) > 1 for layers in own_layers(vm).values())


def lose_memory(vm):
    vm.boot = None
    vm.state = vm.state.replace("saved", "off")


# --- the cluster

@step(10, "off saved")
def start(vm):
    vm.quickmig("start", vm.name)
    vm.state = "running"


@step(6, "running saved")
def poweroff(vm):
    vm.quickmig("poweroff", vm.name)
    vm.state, vm.boot = "off", None


@step(1, "running")
def stop(vm):
    vm.quickmig("stop", vm.name)
    vm.state = "saved"


@step(4, "running")
def migrate(vm):
    vm.quickmig("move", vm.name, other_node(vm, vm.node()))


@step(1, LIVE)
def failover(vm):
    """Of the running guest, or of the working copy."""
    lab, node = vm.lab, vm.node()
    survivor = other_node(vm, node)
    lab.lab("kill", node)
    vm.boot = None
    require(lab.becomes(120, lambda: vm.definers() == [survivor]),
            f"{survivor} does not take it over")
    lab.power_on(node)
    vm.wait_for_daemons()


@step(1, LIVE, lambda vm: len(vm.disks) < 3)
def attach(vm):
    path = f"{vm.dir}/{vm.new_name('d')}.qcow2"
    disk = vm.quickmig("attach", vm.name, "--disk", path, "--size", "1M")
    vm.disks[disk["disk"]] = (0,) * BLOCKS


@step(3, LIVE)
def move_disk(vm, target=None):
    target = target or vm.dice.choice(sorted(vm.disks))
    vm.quickmig("move-disk", vm.name, target,
                f"{vm.dir}/fast/{vm.new_name('m')}.qcow2",
                unless="lack its snapshots|has changed its source")


# --- the four operations

def remember_snapshot(vm, name):
    vm.snapshots[name] = vm.moment(vm.listed()[name]["memory"])


@step(6, LIVE, lambda vm: len(vm.snapshots) < 4)
def snapshot(vm, kind=None):
    name = vm.new_name("s")
    brief = kind == "disks" if kind else vm.dice.random() < 0.3
    vm.quickmig("snapshot", "create", vm.name, name, *["--no-memory"] * brief)
    remember_snapshot(vm, name)


def some_snapshot(vm, index=None):
    names = list(vm.snapshots)
    return names[int(index)] if index else vm.dice.choice(names)


@step(6, ANY, lambda vm: vm.snapshots)
def revert(vm, index=None):
    name = some_snapshot(vm, index)
    command = ("snapshot", "revert", vm.name, name)
    done = vm.quickmig(*command, unless="deletes the later snapshots")
    if not done:
        vm.check()
        done = vm.quickmig(*command, "--force")
        vm.forget_unlisted()
    vm.disks = vm.after_return(vm.snapshots[name])
    lose_memory(vm)
    if done["guest"] == "resumed":
        vm.boot = vm.snapshots[name].boot


@step(5, LIVE, lambda vm: vm.snapshots)
def delete(vm, index=None):
    name = some_snapshot(vm, index)
    if vm.quickmig("snapshot", "delete", vm.name, name,
                   unless="is in the base image|depends on the images"):
        del vm.snapshots[name]


def run_backup(vm, to, *options):
    """Once days have passed, on the VM's node and with that day's clock."""
    command = ("backup", vm.name, to, *options)
    if vm.days and vm.state != "saved":
        out = json.loads(vm.must(
            vm.node(), f"LD_PRELOAD={SKEWED}", f"QM_SKEW_S={vm.days * 86400}",
            "quickmig", *command, "--json"))
    else:
        out = vm.quickmig(*command)
    done, = out["backups"]
    moment = vm.moment(point=(to, "--point", done["point"]))
    if done.get("unchanged"):
        require(moment in vm.backups or "--dry-run" in options or
                moment.point not in [m.point for m in vm.backups + vm.damaged],
                f"{done['point']} does not have the current data")
    if "--dry-run" not in options and moment not in vm.backups:
        vm.backups.append(moment)
    return done


@step(8, ANY)
def backup(vm, level=None):
    """Sometimes to a second directory, with the same checkpoint names."""
    second = not level and vm.dice.random() < 0.2
    done = run_backup(vm, f"{vm.dir}/backup" if second else vm.store)
    require(level in (None, "any", done["level"]), f"a {done['level']} backup")


def listed_backups(vm):
    return {b["point"]: b for b in vm.quickmig(
        "restore", vm.name, vm.store, "--list")["backups"]}


def some_backup(vm, index=None):
    return vm.backups[int(index)] if index else vm.dice.choice(
        vm.backups + vm.backups[-1:] * len(vm.backups))


@step(4, ANY, lambda vm: vm.backups)
def restore(vm, index=None):
    moment = some_backup(vm, index)
    command = ("restore", vm.name, *moment.point, "--yes")
    if set(moment.disks) != set(vm.disks):
        require(not vm.quickmig(*command, unless="only the .* has disk"),
                "it has skipped a disk")
        command += ("--force",)
    kept = vm.quickmig(*command)["kept"]
    require(bool(kept) == vm.keeps_old_data and all(map(vm.has_file, kept)),
            f"it claims to keep {kept}")
    if kept:
        vm.follow("has kept its old files")
    require(not any(map(vm.has_file, kept)), "old files are left")
    vm.disks = vm.after_return(moment)
    vm.snapshots = vm.snapshots if vm.keeps_snapshots else {}
    lose_memory(vm)


def check_new_vm(vm, name, disks):
    new = type(vm)(vm.lab, name, vm.dice)
    xml = new.xml()
    new.expect(disks, xml)
    original = vm.lab.on("n1", "quickmig", "vault", "show", vm.name, "--xml")
    for value in (xml.findtext("uuid"), xml.find(".//mac").get("address"),
                  xml.findtext("os/nvram") or name):
        require(value not in original, f"both VMs have {value}")
    vm.quickmig("remove", name, "--yes")
    require(not new.definers(), f"{name} is still defined")


@step(2, ANY)
def clone(vm):
    name = vm.new_name(f"{vm.name}c")
    vm.quickmig("clone", vm.name, name, *vm.new_storage())
    check_new_vm(vm, name, vm.disks)


@step(1, ANY, lambda vm: vm.backups)
def restore_as(vm, index=None):
    name, moment = vm.new_name(f"{vm.name}r"), some_backup(vm, index)
    vm.quickmig("restore", vm.name, *moment.point, "--as", name,
                *vm.new_storage())
    check_new_vm(vm, name, moment.disks)


# --- the plain tools

@step(2, LIVE, lambda vm: len(vm.snapshots) < 4)
def virsh_overlay(vm):
    name = vm.new_name("x")
    vm.virsh("snapshot-create-as", name, "--disk-only", *(
        f"--diskspec={target},file={vm.dir}/{name}-{target}"
        for target in vm.disks))
    vm.snapshots[name] = vm.moment()


@step(2, LIVE, lambda vm: len(vm.snapshots) < 4 and vm.kind != "uefi" and
      all_qcow2(vm))
def virsh_snapshot(vm):
    name = vm.new_name("i")
    vm.virsh("snapshot-create-as", name)
    vm.snapshots[name] = vm.moment(vm.state == "running")


def resumable(vm):
    return [name for name, moment in vm.snapshots.items()
            if moment.boot and set(moment.disks) == set(vm.disks)]


@step(4, "running", lambda vm: resumable(vm) and not has_overlay(vm))
def virsh_revert(vm):
    name = vm.dice.choice(resumable(vm))
    vm.virsh("snapshot-revert", name)
    vm.disks, vm.boot = dict(vm.snapshots[name].disks), vm.snapshots[name].boot


@step(2, "running", has_overlay)
def virsh_commit(vm):
    for target, layers in own_layers(vm).items():
        if len(layers) > 1:
            vm.virsh("blockcommit", target, "--active", "--shallow", "--pivot")
            vm.lab.real(layers[0]).unlink()
    vm.forget_unlisted()


@step(2, "running", all_qcow2)
def virtnbdbackup(vm):
    to = f"{vm.dir}/{vm.new_name('plain')}"
    vm.must(vm.node(), "virtnbdbackup", "-n", "-d", vm.name, "-l", "full",
            "-o", to)
    vm.backups.append(vm.moment(point=(to,)))


@step(2, "off")
def virt_xml(vm):
    """quickmigd stores the edit by itself, and a start by hand is refused."""
    title, node = vm.new_name("title"), vm.node()
    vm.must(node, "virt-xml", vm.name, "--edit", "--metadata",
            f"title={title}")
    require(vm.lab.becomes(30, lambda: title in vm.lab.on(
        node, "quickmig", "vault", "show", vm.name, "--xml")), "not stored")
    require(vm.virsh("start", unless=f"quickmig start {vm.name}") is None,
            "virsh has started it")


def check_plain_clone(vm, node, script):
    name = vm.new_name(f"{vm.name}v")
    vm.must(node, "bash", "-ec", f"{script} -q --name {name} --auto-clone")
    new = Machine(vm.lab, name, vm.dice)
    new.node, new.dir = lambda: node, vm.dir
    xml = new.xml()
    for disk in xml.iter("disk"):  # as guides/other-tools.md advises
        for stale in disk.findall("backingStore"):
            disk.remove(stale)
    new.expect(vm.disks, xml)
    new.virsh("undefine", "--nvram")


@step(1, "off", lambda vm: vm.kind != "volume")
def virt_clone(vm):
    check_plain_clone(vm, vm.node(), f"virt-clone -o {vm.name}")


@step(3, "off", has_overlay)
def overwrite_base(vm):
    """Nothing may use the chain until the base is put back."""
    base = vm.lab.real(max(own_layers(vm).values(), key=len)[1])
    shutil.copy2(base, vm.lab.dir / "base")
    run("qemu-img", "create", "-f", "qcow2", base, "1M")
    for command in (("backup", vm.name, vm.store),
                    ("start", vm.name)):
        require(not vm.quickmig(*command, unless="base image .* has changed"),
                "the overlay was used on another base")
    poweroff(vm)
    shutil.copyfile(vm.lab.dir / "base", base)
    vm.quickmig("vault", "edit", vm.name, "--noted-disks")


# --- interruptions

def interrupt(vm, length, *args):
    """Kills the command, which takes about `length` times as long as a list of
    snapshots, at a random time.  Afterwards the guest runs."""
    node, began = vm.node(), time.monotonic()
    vm.listed()
    delay = vm.dice.uniform(0.7, length) * (time.monotonic() - began)
    vm.lab.attempt(node, "timeout", "--foreground", "-s", "KILL",
                   f"{delay:.2f}", "quickmig", *args)
    vm.lab.wait_idle()
    if not vm.lab.copies(vm) or args[1] == "revert" or args[0] == "restore":
        start(vm)
        vm.boot = None
    vm.check_guest()


def old_or_new(vm, moment):
    if vm.read() != vm.disks:
        vm.disks = vm.after_return(moment)
    vm.forget_unlisted()


@step(1, LIVE, lambda vm: len(vm.snapshots) < 4)
def kill_snapshot(vm):
    name = vm.new_name("k")
    interrupt(vm, 3, "snapshot", "create", vm.name, name, "--no-memory")
    if name in vm.listed():
        vm.snapshots[name] = vm.moment()


@step(1, LIVE, lambda vm: vm.snapshots)
def kill_delete(vm):
    name = some_snapshot(vm)
    interrupt(vm, 3, "snapshot", "delete", vm.name, name)
    if vm.listed().get(name, {}).get("deleting"):
        vm.follow("is partly deleted")
    if name not in vm.listed():
        del vm.snapshots[name]


@step(1, LIVE, lambda vm: vm.snapshots)
def kill_revert(vm):
    name = some_snapshot(vm)
    interrupt(vm, 5, "snapshot", "revert", vm.name, name, "--force")
    old_or_new(vm, vm.snapshots[name])


@step(1, LIVE)
def kill_backup(vm):
    interrupt(vm, 4, "backup", vm.name, vm.store)
    known = {m.point for m in vm.backups + vm.damaged}
    backup(vm, "any")
    for point in listed_backups(vm):  # the first one may have completed
        moment = vm.moment(point=(vm.store, "--point", point))
        if moment.point not in known and moment not in vm.backups:
            vm.backups.append(moment)


@step(1, LIVE, lambda vm: vm.backups)
def kill_restore(vm):
    moment = some_backup(vm)
    interrupt(vm, 14, "restore", vm.name, *moment.point, "--yes", "--force")
    old_or_new(vm, moment)


# --- only in written rounds

@step(0, "off")
def half_revert(vm):
    """One disk is reverted; the start must revert the other."""
    name, tools = some_snapshot(vm, "0"), vm.lab.dir / vm.new_name("tools")
    tools.mkdir()
    os.chmod(vm.lab.write(f"{tools.name}/qemu-img", KILLER), 0o755)
    require(vm.lab.attempt(
        vm.node(), f"PATH={tools}:/usr/sbin:/usr/bin", "quickmig", "snapshot",
        "revert", vm.name, name).returncode in (137, -9), "it was not killed")
    vm.disks = vm.after_return(vm.snapshots[name])
    start(vm)


@step(0, "off")
def lose_disk(vm):
    """libvirt forgets a volume whose file is missing."""
    vm.lab.real(vm.chains()["vda"][0][0]).unlink()
    for node in vm.lab.nodes * (vm.kind == "volume"):
        vm.must(node, "virsh", "pool-refresh", vm.name)
    restore(vm, "-1")


@step(0, "running")
def zero(vm):
    """An increment must also have the blocks that became holes."""
    for _ in range(3):
        vm.write(vm.xml(), zero=True)


@step(0, "running")
def replace_base(vm):
    """The guest still has the old one open; no other QEMU may get the new."""
    base = vm.lab.real(own_layers(vm)["vdb"][1])
    base.rename(f"{base}.old")
    run("qemu-img", "create", "-f", "qcow2", base, "1M")
    for command in (("snapshot", "delete", vm.name, some_snapshot(vm)),
                    ("move", vm.name, other_node(vm, vm.node()))):
        require(not vm.quickmig(*command, unless="base image .* has changed"),
                "the overlay was used on another base")
    os.replace(f"{base}.old", base)


@step(0, "running")
def restore_firmware(vm):
    def variables():
        return (f"/proc/{vm.lab.init_of(vm.node())}/root" +
                vm.xml().findtext("os/nvram"))

    for text in (b"b", b"l"):
        with open(variables(), "r+b") as file:
            file.write(text * BLOCK)
        if text == b"b":
            backup(vm)
    restore(vm, "-1")
    for then in (failover, lambda _: None):
        with open(variables(), "rb") as file:
            require(file.read() == b"b" * BLOCK, "other UEFI variables")
        then(vm)


# The recipes of release 0.2.0, which had none of the four operations.

@step(0, "off")
def old_clone(vm):
    check_plain_clone(vm, "n1", f"quickmig vault show {vm.name} --xml | "
                      "virt-clone --original-xml /dev/stdin")


@step(0, "off")
def old_restore(vm):
    moment = vm.backups[-1]
    vm.must("n1", "sh", "-ec", f"cd {vm.dir}; virtnbdrestore -n --logfile log "
            f"-i {moment.point[0]} -o restored; mv restored/*.qcow2 .")
    vm.disks, vm.snapshots = vm.after_return(moment), {}
