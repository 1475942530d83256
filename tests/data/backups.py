# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""Steps that disturb the backups' destination, and the oracle for backups."""
import os
import re
import time

from machine import KINDS, STORE
from steps import (ANY, LIVE, check_new_vm, listed_backups, require,
                   run_backup, step)

PERIODS = {"--keep": None, "--keep-daily": "%F", "--keep-weekly": "%G-%V",
           "--keep-monthly": "%Y-%m"}


def stored(vm):
    return {m.point[2]: m for m in vm.backups if m.point[0] == vm.store}


def number_of(path):
    found = re.search(r"(?:virtnbdbackup|image)\.(\d+)", path.name)
    return int(found[1]) if found else 0


def files_of(vm, point):
    """Those without which it cannot be restored."""
    chain, number = point.split("/")
    return sorted(
        path for path in (vm.lab.real(vm.store) / vm.name / chain).iterdir()
        if (number_of(path) <= int(number)
            if path.suffix in (".data", ".qcow2") else
            number_of(path) == int(number) and
            path.suffix in (".label", ".xml", ".nvram")))


def tree(vm):
    return {path: path.is_file() and path.read_bytes()
            for path in vm.lab.real(vm.store).rglob("*")
            if path.suffix != ".log"}


def is_good(entry):
    return entry.get("state") != "damaged"


@step(0, ANY)
def audit(vm):
    """Restores each backup that is listed as good, unless it has done so with
    the same files.  Exactly the undamaged ones must be listed so."""
    moments = {m.point[2]: m for m in vm.damaged} | stored(vm)
    good = [point for point, entry in (
        listed_backups(vm) if moments else {}).items() if is_good(entry)]
    for point in reversed(good):
        require(point in moments, f"{point} was never reported as made")
        state = (point, *(path.read_bytes() for path in files_of(vm, point)))
        if state not in vm.restored:
            name = vm.new_name(f"{vm.name}r")
            require(vm.quickmig("restore", vm.name, *moments[point].point,
                                "--as", name, *vm.new_storage(), unless="."),
                    f"a good backup cannot be restored: {point}")
            check_new_vm(vm, name, moments[point].disks)
            vm.restored.add(state)
    require(set(good) == set(stored(vm)),
            f"good backups: {good}, expected {list(stored(vm))}")


def spoil(path, how):
    data, times = bytearray(path.read_bytes()), path.stat()
    if how == "remove":
        return path.unlink()
    if how in ("truncate", "empty"):
        del data[len(data) // 2 if how == "truncate" else 0:]
    elif block := re.search(rb"([^\0])\1{4095}", data):
        data[block.start():block.end()] = bytes(4096)
    else:
        data[len(data) // 2] ^= 1
    path.write_bytes(data)
    if how == "rot":
        os.utime(path, ns=(times.st_atime_ns, times.st_mtime_ns))


@step(4, ANY, stored)
def damage(vm, how=None, pattern="*"):
    """One file.  The next backup must not depend on it."""
    points = list(stored(vm))
    point = points[-1] if how else vm.dice.choice(points + points[-1:] * 2)
    path = vm.dice.choice([p for p in files_of(vm, point) if p.match(pattern)])
    how = how or vm.dice.choice(("truncate", "empty", "zero", "rot") +
                                ("remove",) * (path.suffix != ".label"))
    lost = [stored(vm)[p] for p in points if path in files_of(vm, p)]
    spoil(path, how)
    vm.backups = [m for m in vm.backups if m not in lost]
    vm.damaged += lost
    if how == "rot":
        require(not vm.quickmig("restore", vm.name, vm.store, "--verify",
                                unless="are damaged"), "it passes --verify")
    run_backup(vm, vm.store)
    audit(vm)
    order = list(listed_backups(vm))
    sound = [p for p in order[:order.index(point)] if p in stored(vm)]
    require(not vm.quickmig(
        "restore", vm.name, vm.store, "--point", point, "--yes", "--force",
        unless=f"--point {sound[-1]}$" if sound else "no earlier one"),
        "a damaged backup was restored")


@step(2, ANY)
def uncompressed(vm):
    run_backup(vm, vm.store, "--full", "--no-compress")


def must_fail(vm, reason, *options):
    before = tree(vm)
    require(not vm.quickmig("backup", vm.name, vm.store, *options,
                            unless=reason), "a backup without a destination")
    status, = vm.quickmig("status", vm.name)["vms"]
    require(re.search(reason, status["backup"]["error"] or ""),
            f"the failure is not recorded: {status['backup']}")
    require(tree(vm) == before, "a failed backup has left changes")


@step(2, ANY, stored)
def unmount(vm, how=None):
    """Or mounts another share in its place."""
    lab, other = vm.lab, vm.new_name(f"{vm.name}-store")
    replace = (how or vm.dice.choice(("empty", "replace"))) == "replace"
    (lab.dir / other).mkdir()
    for node in lab.nodes:
        if replace:
            lab.mount_store(node, other)
        else:
            lab.on(node, "umount", STORE)
    try:
        must_fail(vm, "not the expected backup destination")
        for node in lab.nodes:
            require(not lab.on(node, "ls", "-A", STORE), "files are left")
    finally:
        for node in lab.nodes:
            if replace:
                lab.on(node, "umount", STORE)
            else:
                lab.mount_store(node)


@step(2, ANY, stored)
def fill(vm):
    full = vm.lab.dir / "store-state" / "full"
    full.touch()
    try:
        must_fail(vm, "nearly full|No space", "--keep", "1",
                  *["--full"] * (vm.state != "running"))
    finally:
        full.unlink()
    audit(vm)


@step(0, "running")
def hang(vm):
    """The destination's server stops responding when the tool starts."""
    lab, tools = vm.lab, vm.new_name(f"{vm.name}-tools")
    hung = lab.dir / "store-state" / "hung"
    (lab.dir / tools).mkdir()
    os.chmod(lab.write(f"{tools}/virtnbdbackup", f"""#!/bin/sh
        touch {hung}; exec /usr/bin/virtnbdbackup "$@"
        """), 0o755)
    try:
        require(vm.must(vm.node(), f"PATH={lab.dir / tools}:/usr/sbin:/bin",
                        "quickmig", "backup", vm.name, vm.store,
                        unless="does not respond") is None, "it succeeded")
    finally:
        hung.unlink()


def to_keep(entries, rules):
    """The last of each period, and the earlier ones of its chain."""
    kept = set()
    for option, count in rules.items():
        last = {}
        for entry in reversed(entries):
            chain, number = entry["point"].split("/")
            last.setdefault(time.strftime(PERIODS[option], time.localtime(
                entry["time_us"] // 10**6)) if PERIODS[option] else chain,
                (chain, int(number)))
        kept |= {f"{chain}/{n}" for chain, number in
                 list(last.values())[:count] for n in range(number + 1)}
    return kept


def night(vm, rules, *options):
    options += tuple(f"{option}={count}" for option, count in rules.items())
    before = listed_backups(vm)
    done = run_backup(vm, vm.store, *options)
    after = listed_backups(vm)
    entries = list((before | after).values())
    needed = to_keep(list(filter(is_good, entries)), rules)
    require(needed <= set(after), f"pruned: {needed - set(after)}")
    spare = set(stored(vm)) & set(after) - needed - to_keep(entries, rules)
    require(not spare or vm.damaged, f"not pruned: {spare}")
    vm.backups = [m for m in vm.backups
                  if m.point[0] != vm.store or m.point[2] in after]
    return done


@step(3, LIVE, stored)
def nights(vm, chains=None):
    """Backups with retention, days or weeks apart."""
    rules = {"--keep": int(chains)} if chains else {
        option: vm.dice.randint(1, 3)
        for option in vm.dice.sample(list(PERIODS), vm.dice.randint(1, 3))}
    points = set()
    for _ in range(3):
        vm.days += vm.dice.choice((0, 1, 1, 7, 31))
        new_chain = vm.state == "running" and vm.dice.random() < 0.4
        points.add(night(vm, rules, *["--full"] * new_chain)["point"])
        if vm.state == "running":
            vm.write(vm.xml())
    require(vm.state == "running" or len(points) == 1 or
            vm.kind not in KINDS,
            f"equal copies displace the history: {sorted(points)}")
    audit(vm)


@step(1, LIVE, stored)
def dry_run(vm):
    before = tree(vm)
    plan = run_backup(vm, vm.store, "--keep-daily=2", "--dry-run")
    require(tree(vm) == before, "a dry run has changed files")
    done = night(vm, {"--keep-daily": 2})
    require(plan["level"] != done["level"] or
            plan["deleted"] == done["deleted"], f"{plan} became {done}")
