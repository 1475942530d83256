# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""Generates random histories as scenarios, and shortens those that fail.

Every step is valid in every state, so any of them can be left out.
"""
import dataclasses
import math
import random
import re

from .local import RESOURCES
from .scenario import Scenario, Step

ACTIONS = 30
PAUSES = 0, 0.1, 0.5, 1, 2, 3, 5, 8, 10, 25
# Weight, steps, and the step that ends them.
KINDS = (
    (3, "kill {node}", "boot {node}"),
    (2, "{at}: quickmig stop {slow} &; wait 2; kill {node}",
     "boot {node}; {at}: quickmig start {slow} &"),
    (1, "kill {node}; wait 10; {at}: quickmig drain {other} --yes &",
     "boot {node}; {at}: quickmig undrain {other} --yes &"),
    (1, "leave {node}", "boot {node}"),
    (1, "leave {node}; wait 20; boot {node}; leave {other}", "boot {other}"),
    (2, "cut {node}", "reconnect {node}"),
    (1, "cut {nodes}", "reconnect {nodes}"),
    (2, "daemon {node} stop", "daemon {node} start"),
    (1, "daemon {node} freeze", "daemon {node} start"),
    (2, "clock {node} {offset}", "clock {node} 0"),
    (2, "kill {vm}", None),
    (1, "break {vm}; kill {vm}", "repair {vm}"),
    (1, "break {vm} {node}", "repair {vm}"),
    (7, "{at}: quickmig move {vm} {node} --yes &", None),
    (4, "{at}: quickmig stop {vm} &", "{at}: quickmig start {vm} &"),
    (2, "{at}: crm_resource --meta -r {vm} -p target-role -v Stopped &",
     "{at}: quickmig start {vm} &"),
    (1, "{at}: quickmig shutdown {vm} &", "{at}: quickmig start {vm} &"),
    (1, "{at}: quickmig poweroff {vm} &", "{at}: quickmig start {vm} &"),
    (1, "{at}: quickmig reboot {vm} &", None),
    (2, "{at}: quickmig drain {node} --yes &",
     "{at}: quickmig undrain {node} --yes &"),
    (1, "{at}: crm_attribute --node {node} --name standby --update on &",
     "{at}: crm_attribute --node {node} --name standby --update off &"),
    (1, "{at}: mkdir -m 700 /run/shared/{new} &; wait 0.1; "
     "{at}: quickmig vault move {vm} --vault /run/shared/{new} &", None),
    (1, "domain {new} {node}; "
     "{node}: quickmig protect {new} --vault /run/shared/{new} &", None),
)
LONG_OUTAGE = 200               # seconds: enough for a failover
OFFSETS = -7200, -90, -3, 3, 90, 7200   # of a clock, seconds
STRATEGIES = None, None, "utilization", "balanced", "minimal"
# Local faults, which come on top of these.
HARMS = (*RESOURCES, *["kill-*"] * 3, *["kill-io"] * 3, "kill-tool",
         "kill-daemon", "kill-launcher", "kill-send", "kill-receive")
HARM_LASTS = 0.1, 1, 3, 10, 10, 40      # seconds; a stop has 300
HARM_CHANCE = 0.5
# A step, and the programs in whose calls a local fault strikes after it.
VICTIMS = (
    ("quickmig (move|drain)|standby", (
        "migrate_to", "migrate_from", "quickmigd-send", "quickmigd-receive",
        "stop", "quickmig")),
    ("quickmig (stop|shutdown|reboot)|Stopped|leave", ("stop",)),
    ("quickmig (start|undrain)|kill|boot|repair", ("start",)),
    ("", ("monitor", "*")),
)


def set_up(rng, nodes, vms, release):
    yield f"cluster {len(nodes)} quickmigd {release}"
    for vm in vms:
        node = rng.choice(nodes)
        yield f"domain {vm} {node}"
        yield f"{node}: quickmig protect {vm} --vault /run/shared/{vm}"
        if vm == vms[0] or rng.random() < 0.1:
            yield f"grow {vm} 4"
            yield f"slow {vm} 50"


def limit_capacity(rng, nodes, vms):
    """Each VM has one CPU.  All of them fit, but maybe not after a failure."""
    if strategy := rng.choice(STRATEGIES):
        cpus = math.ceil(len(vms) / len(nodes)) + rng.choice((0, 1, len(vms)))
        for node in nodes:
            yield (f"n1: crm_attribute --node {node} --utilization --name cpu "
                   f"--update {cpus}")
        yield ("n1: crm_attribute --name placement-strategy --update " +
               strategy)


def actions(rng, nodes, vms):
    """Commands prefer the nodes that are up, and the VM of the last step."""
    endings, vm = [], vms[0]
    for i in range(ACTIONS):
        up = [n for n in nodes
              if f"boot {n}" not in " ".join(endings)] or nodes
        if rng.random() < 0.15 * len(endings):
            step = endings.pop(rng.randrange(len(endings)))
        else:
            _, step, ending = rng.choices(KINDS, [k[0] for k in KINDS])[0]
            vm = rng.choice([vm, *vms])
            names = dict(at="{at}", node=rng.choice(up), vm=vm,
                         other=rng.choice(up), slow=vms[0],
                         nodes=" ".join(nodes), new=f"new{i}",
                         offset=rng.choice(OFFSETS))
            step = step.format(**names)
            endings += [ending.format(**names)] if ending else []
        yield from step.format(at=rng.choice(up)).split("; ")
        if re.match(r"cut|daemon \S+ (stop|freeze)", step) and (
                rng.random() < 0.25):
            yield f"wait {LONG_OUTAGE}"
        elif pause := rng.choice(PAUSES):
            yield f"wait {pause}"


def with_harms(rng, steps, nodes):
    """Adds local faults, alone and in pairs: now, or at some call to come."""
    def harm(place):
        fault = rng.choice(HARMS)
        return fault + f".{rng.randrange(12)}" * ("kill" in fault) + place
    for step in steps:
        if not step.startswith("wait") and rng.random() < HARM_CHANCE:
            programs = next(p for key, p in VICTIMS if re.search(key, step))
            calls = f"*/{rng.choice(programs)}/*"
            for _ in range(rng.choice((1, 1, 2))):
                seconds, node = rng.choice(HARM_LASTS), rng.choice(nodes)
                if rng.random() < 0.2:
                    yield f"harm {harm(f'@{node}')} {seconds}"
                else:
                    yield (f"harm {harm('')} {seconds} {calls} "
                           f"{int(120 ** rng.random())}")
        yield step


def suits(step, release):
    """Before 0.5.0, a stop without libvirtd gets its node fenced.  0.5.0 does
    not survive local faults."""
    return not (release and step.startswith(("daemon n2", "harm")))


def generate(seed, release=""):
    rng = random.Random(seed)
    nodes = [f"n{i + 1}" for i in range(rng.choice((2, 2, 3, 3, 3, 4, 5)))]
    vms = [f"vm{i + 1}" for i in range(rng.choice((3, 3, 3, 4, 4, 6, 12)))]
    lines = [*set_up(rng, nodes, vms, release), "subscribe", "unattended",
             *limit_capacity(rng, nodes, vms),
             *(s for s in with_harms(random.Random(f"{seed}/local"),
                                     actions(rng, nodes, vms), nodes)
               if suits(s, release)),
             "recover"]
    return Scenario(f"random/seed-{seed}", steps=[
        Step(f"step {i + 1}", line.split()) for i, line in enumerate(lines)])


def first_action(history):
    return [s.words for s in history.steps].index(["unattended"]) + 1


def count_actions(history):
    return sum(step.words[0] != "wait"
               for step in history.steps[first_action(history):-1])


def kind_of(error):
    return error and re.sub(r"\d+|\[.*", "", error)


def shrink(history, error, workers):
    """Leaves out ever smaller runs of steps while it fails the same way."""
    first = first_action(history)
    if failed := re.match(r"step (\d+)", error):
        history = dataclasses.replace(history, steps=[
            *history.steps[:-1][:int(failed[1])], history.steps[-1]])
    size = len(history.steps) - first
    while size := size // 2:
        end = len(history.steps) - 1
        while end > first:
            start = max(end - size, first)
            shorter = dataclasses.replace(
                history, steps=history.steps[:start] + history.steps[end:])
            if kind_of(workers.run((shorter,)).error) == kind_of(error):
                history = shorter
            end = start
    return history
