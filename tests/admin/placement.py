# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""Invariant 9: move, drain, undrain, balance and set among random constraints.

A round places VMs (a, b, ...) and Dummy resources (x, y, ...), adds rules that
this placement satisfies, and runs commands. The test does not predict whether
a command is possible. It compares the cluster before and after each, and with
the command's own preview.
"""
import collections
import json
import random
import re

import benchlab
import previews
import tinylab
from tinylab import NODES, dummy, location, nvpairs
from watch import Violation, say

VMS, DUMMIES = "abcd", "xy"
RESOURCE, NODE = f"[{VMS}{DUMMIES}]", "n[123]"
STRATEGIES = ("utilization", "balanced")
PLACE = re.compile(f"{RESOURCE}@{NODE}")
RULE = re.compile(
    f"(ban|pin|prefer):{RESOURCE}:{NODE}|priority:{RESOURCE}|"
    f"(saves|reboots):[{VMS}]|"
    f"(apart|with|near|after):{RESOURCE}:{RESOURCE}|"
    f"({'|'.join(STRATEGIES)})(:[0-9]){{3}}")  # slots of n1, n2, n3
COMMAND = re.compile(f"(move:[{VMS}](:{NODE})?|(un)?drain:{NODE}|balance|"
                     f"home:[{VMS}]:{NODE})" r"(\+force)?")
LOCATIONS = {"ban": "-INFINITY", "pin": "INFINITY", "prefer": 50}
COLOCATIONS = {"apart": "-INFINITY", "with": "INFINITY", "near": 500}
# VMs that Pacemaker does not migrate. The tiny guest cannot shut down.
STOP_ACTIONS = {"saves": "save", "reboots": "poweroff"}
ASKING = ("move", "drain", "balance")
PARTLY_DONE = 4  # undrain's exit code if a VM could not return

State = collections.namedtuple("State", "where starts boots configuration")


class Round(collections.namedtuple("Round", "number places rules commands")):
    def __str__(self):
        return " ".join(["placement", *map("@".join, self.places.items()),
                         *self.rules, *self.commands])


def parse_round(number, text):
    """The reverse of str(Round)."""
    words = text.split()[1:]
    places, rules, commands = (list(filter(kind.fullmatch, words))
                               for kind in (PLACE, RULE, COMMAND))
    if unknown := set(words) - {*places, *rules, *commands}:
        raise ValueError(f"unknown word: {min(unknown)}")
    return Round(number, dict(word.split("@") for word in places), rules,
                 commands)


def make_rule(rng, places, rank):
    """Dependencies follow the rank, so they form no loop."""
    first, second = sorted(rng.sample(list(places), 2), key=rank.index)
    here = places[first]
    elsewhere = rng.choice([node for node in NODES if node != here])
    relations = ["with", "with", "near"] if here == places[second] else \
        ["apart"] * 3
    return rng.choice([
        *(f"{kind}:{first}:{second}" for kind in [*relations, "after"]),
        f"ban:{first}:{elsewhere}", f"ban:{first}:{elsewhere}",
        f"{rng.choice(('pin', 'prefer'))}:{first}:{here}",
        f"priority:{first}"])


def make_round(seed, number):
    rng = random.Random(f"placement/{seed}/{number}")
    weights = rng.sample((1, 2, 4), 3)  # uneven, so that balance has work
    places = {name: rng.choices(NODES, weights)[0] for name in VMS + DUMMIES}
    rank = rng.sample(list(places), len(places))
    rules = list(dict.fromkeys(make_rule(rng, places, rank)
                               for _ in range(rng.randint(3, 7))))
    if rng.random() < 0.5:
        rules.append(rng.choice(STRATEGIES) + "".join(
            f":{list(places.values()).count(node) + rng.choice((0, 0, 1, 2))}"
            for node in NODES))
    rules += [f"{rng.choice(list(STOP_ACTIONS))}:{vm}" for vm in VMS
              if rng.random() < 0.25]
    commands = []
    while len(commands) < 5:
        vm, node = rng.choice(VMS), rng.choice(list(places.values()))
        force = "+force" * (rng.random() < 0.15)
        commands += rng.choice((
            [f"move:{vm}{force}"], [f"move:{vm}:{rng.choice(NODES)}{force}"],
            [f"drain:{node}{force}", f"undrain:{node}"],
            [f"drain:{node}", f"move:{vm}", f"undrain:{node}"], ["balance"],
            [f"home:{vm}:{rng.choice(NODES)}{force}"]))
    return Round(number, places, rules, commands)


def rebooted(before, after):
    return {vm for vm, boots in before.boots.items()
            if vm in before.where and boots != after.boots[vm]}


class Tally:
    def __init__(self):
        self.rounds = 0
        self.commands = collections.Counter()  # by (name, was refused)
        self.previews = collections.Counter()  # by whether it was compared

    def report(self):
        print(f"shown: admin: {self.rounds} rounds of constraints: " +
              ", ".join(f"{name} {self.commands[name, False]} done and "
                        f"{self.commands[name, True]} refused" for name in
                        sorted({name for name, _ in self.commands})) +
              f"; {self.previews[True]} previews were right, and "
              f"{self.previews[False]} had chosen other destinations")


class Play:
    def __init__(self, lab, round_, tally):
        self.lab, self.round, self.tally = lab, round_, tally
        self.ids = {key: f"p{round_.number}{key}" for key in round_.places}
        self.vms = {name: tinylab.TinyVm(lab, name)
                    for key, name in self.ids.items() if key in VMS}

    def primitive(self, name, content):
        return self.vms[name].primitive(content) if name in self.vms else \
            dummy(name, content)

    def start(self):
        self.lab.protect(list(self.vms.values()), self.lab.dc)
        self.lab.wait_for_members()
        for kind, key, *_ in (rule.split(":") for rule in self.round.rules):
            if kind in STOP_ACTIONS:
                self.lab.add(resources=self.primitive(self.ids[key], nvpairs(
                    "instance_attributes", self.ids[key],
                    {"stop_action": STOP_ACTIONS[kind]})))
        self.lab.add(resources="".join(self.primitive(name, nvpairs(
            "meta_attributes", name,
            {"target-role": "Started", "resource-stickiness": 200}))
            for name in self.ids.values()), constraints="".join(
                location(self.ids[key], node, 1000, "first")
                for key, node in self.round.places.items()))
        self.lab.wait_for_guests()
        self.lab.wait_idle()
        # The lab's nodes have fewer CPUs than a round has VMs.
        self.lab.delete("//rsc_location[contains(@id, '-first-')]", *(
            ["//primitive/utilization/nvpair[@name='cpu']"] *
            any(rule.startswith(STRATEGIES) for rule in self.round.rules)))

    def rule_xml(self, kind, *args):
        """{section of the CIB: XML}"""
        first, second = (self.ids.get(arg, arg) for arg in (args * 2)[:2])
        head = f"id='{first}-{kind}-{second}'"
        if kind in LOCATIONS:
            return {"constraints": location(first, second, LOCATIONS[kind],
                                            kind)}
        if kind in COLOCATIONS:
            return {"constraints": f"<rsc_colocation {head} rsc='{first}' "
                    f"with-rsc='{second}' score='{COLOCATIONS[kind]}'/>"}
        if kind == "after":
            return {"constraints": f"<rsc_order {head} first='{second}' "
                    f"then='{first}'/>"}
        if kind in STOP_ACTIONS:
            return {"resources": self.primitive(first, nvpairs(
                "meta_attributes", first, {"allow-migrate": "false"}))}
        if kind == "priority":
            return {"resources": self.primitive(first, nvpairs(
                "meta_attributes", first, {"priority": 10}))}
        return {
            "crm_config": nvpairs("cluster_property_set", "round",
                                  {"placement-strategy": kind}),
            "nodes": "".join(f"<node id='{node[1:]}'>" + nvpairs(
                "utilization", f"slots-{node}", {"slots": slots}) + "</node>"
                for node, slots in zip(NODES, args)),
            "resources": "".join(self.primitive(name, nvpairs(
                "utilization", name, {"slots": 1}))
                for name in self.ids.values())}

    def add_rules(self):
        sections = collections.defaultdict(str)
        for rule in self.round.rules:
            for section, xml in self.rule_xml(*rule.split(":")).items():
                sections[section] += xml
        self.lab.add(**sections)

    def observe(self):
        self.lab.wait_idle()
        where = {name: node for name, node in self.lab.active().items()
                 if name in self.ids.values()}
        for name, vm in self.vms.items():
            if name in where and not (vm.is_ticking() and
                                      self.lab.copies(vm) == [where[name]]):
                raise Violation(f"invariants 1, 5: {name} should run on "
                                f"{where[name]} and nowhere else")
        configuration = self.lab.configuration()
        return State(
            where,
            {name: len(self.lab.starts(vm)) for name, vm in self.vms.items()},
            {name: vm.boots() for name, vm in self.vms.items()},
            # Not the nodes' capacity, which quickmigd maintains.
            [e.attrib for path in ("constraints//*", "resources//*",
                                   "nodes/node/instance_attributes/*")
             for e in configuration.iterfind(path)])

    def victims(self, before, after, name, subject):
        """A VM that was asked to move may be saved and restored on its way,
        or rebooted if it is configured so."""
        for resource, node in before.where.items():
            asked = subject == (node if name == "drain" else resource) or \
                name in ("undrain", "balance") and \
                after.where.get(resource) != node
            if resource not in after.where:
                yield resource, "stopped"
            elif resource in rebooted(before, after) and not (asked and any(
                    rule.startswith("reboots:") and
                    self.ids[rule[-1]] == resource
                    for rule in self.round.rules)):
                yield resource, "rebooted"
            elif not asked and \
                    before.starts.get(resource) != after.starts.get(resource):
                yield resource, "restarted"

    def preview(self, words, force, before):
        """The Outcome that the command's preview predicts."""
        done = self.lab.quickmig(self.lab.dc, *(
            ["plan", *words[1:]] if words[0] == "move" else
            [*words, "--dry-run", *["--force"] * force]), "--json")
        if self.observe() != before:
            raise Violation(f"the preview of {words[0]} changed the cluster")
        outcome = previews.predict(json.loads(done.stdout), done.returncode,
                                   before.where, force)
        return outcome._replace(where={
            name: node for name, node in outcome.where.items()
            if name in self.ids.values()})

    def check_preview(self, command, words, predicted, before, real):
        """A command that chooses destinations goes by the nodes' load, which
        may have changed since its preview."""
        chosen = {"balance": self.vms,
                  "move": words[1:] * (len(words) == 2),
                  "drain": [vm for vm in self.vms
                            if before.where.get(vm) == words[-1]]}
        comparable = not (predicted.succeeds and real.succeeds) or all(
            predicted.where.get(vm) == real.where.get(vm)
            for vm in chosen.get(words[0], ()))
        self.tally.previews[comparable] += 1
        if comparable:
            previews.compare(command, predicted, real)

    def check(self, command, before):
        """Returns the state after the command."""
        text, _, force = command.partition("+")
        name, *args = (self.ids.get(word, word) for word in text.split(":"))
        words = ["set", args[0], "--home", args[1]] if name == "home" else \
            [name, *args]
        predicted = self.preview(words, bool(force), before)
        done = self.lab.quickmig(self.lab.dc, *words,
                                 "--timeout", str(benchlab.patient(45)),
                                 *["--yes"] * (name in ASKING),
                                 *["--force"] * bool(force))
        after, code = self.observe(), done.returncode
        say(f"    {command}: {after.where}")
        self.tally.commands[name, code != 0] += 1
        self.check_preview(command, words, predicted, before, previews.Outcome(
            code == 0, after.where, rebooted(before, after)))
        for vm in rebooted(before, after):
            if not re.search(f"{vm} will .*reboots the guest", done.stderr):
                raise Violation(f"{command} rebooted {vm} without saying so")
        for victim, how in self.victims(before, after, name, *args[:1] or [0]):
            if not force or victim not in done.stdout + done.stderr:
                raise Violation(f"invariant 9: {command} {how} {victim}")
        if code != 0 and after != before and not force and \
                (name, code) != ("undrain", PARTLY_DONE):
            raise Violation(f"invariant 9: {command} failed, but changed the "
                            "placement or the configuration")
        if code == 0 and name == "drain" and args[0] in after.where.values():
            raise Violation(f"invariant 9: {args[0]} is not safe to switch "
                            "off")
        if code == 0 and name == "move" and after.where.get(args[0]) not in (
                args[1:] or set(NODES) - {before.where.get(args[0])}):
            raise Violation(f"quickmig reported {command}, but {args[0]} is "
                            f"on {after.where.get(args[0])}")
        return after

    def run(self):
        """Returns the violations after which the cluster is still usable."""
        self.start()
        self.add_rules()
        state = self.observe()
        self.tally.rounds += 1
        try:
            for command in self.round.commands:
                state = self.check(command, state)
        except Violation as e:
            return [str(e)]
        return []

    def clean_up(self):
        self.lab.remove_all()
