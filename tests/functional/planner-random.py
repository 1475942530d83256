#!/usr/bin/env python3
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""Checks the planner on clusters with random constraints.

usage: planner-random.py FIRST_SEED COUNT

Each plan is carried out on a CIB file with crm_resource, crm_attribute and
crm_simulate --simulate, one migration at a time in random order.  Only the
operations that crm_simulate executes count as evidence.
"""
import collections
import random
import sys

from paper_cluster import Cluster, Config, DUMMY, Restless, add

SEEN = collections.Counter()


def add_resources(r, c):
    """Returns the VMs, and all that constraints may name."""
    vms = [f"vm{i}" for i in range(r.randint(3, 6))]
    names = vms + ["ip"]
    group = c.parent("group", "group") if r.random() < 0.3 else None
    c.primitive("ip", DUMMY, group)
    for vm in vms:
        meta = {key: value for key, value, chance in (
            ("resource_stickiness", r.choice([0, "INFINITY"]), 0.2),
            ("allow_migrate", "false", 0.1),
            ("priority", 5, 0.2), ("is_managed", "false", 0.02),
            ("target_role", "Stopped", 0.05)) if r.random() < chance}
        if vm == "vm1" and r.random() < 0.2:
            meta["remote_node"] = "guest"
        c.primitive(vm, parent=group if vm == "vm0" else None,
                    memory=r.randint(1, 4), **meta)
    c.primitive("daemon", DUMMY, c.parent("clone", "daemons", interleave=1))
    for node in c.nodes:
        c.constraint("location", f"daemons-{node}", rsc="daemons", node=node,
                     score=0)
    if r.random() < 0.3:
        c.primitive("drbd", "ocf:pacemaker:Stateful",
                    c.parent("clone", "drbds", promotable="true"))
        for node in c.nodes:
            c.transient(node, master_drbd=10)
        c.constraint("colocation", "on-drbd", rsc=vms[-1], with_rsc="drbds",
                     with_rsc_role="Promoted", score="INFINITY")
        c.constraint("order", "after-drbd", first="drbds", then=vms[-1],
                     first_action="promote", then_action="start")
    tag = add(c.section("tags"), "tag", id="tag")
    for vm in vms[1:3]:
        add(tag, "obj_ref", id=vm)
    return vms, names


def add_constraint(r, c, name, names, nodes):
    a, b, third = r.sample(names, 3)
    score = r.choice(["INFINITY", "-INFINITY", "-INFINITY", 50, -50, 500])
    kind = r.choice(["colocation"] * 3 + ["order", "location", "rule", "set",
                                          "tag", "clone"])
    if kind == "colocation":
        c.constraint(kind, name, rsc=a, with_rsc=b, score=score)
    elif kind == "order":  # in one direction: a cycle is an invalid transition
        c.constraint(kind, name, first=min(a, b), then=max(a, b),
                     kind_=r.choice(["Mandatory", "Optional"]))
    elif kind in ("location", "tag"):
        c.constraint("location", name, rsc=a if kind != "tag" else kind,
                     node=r.choice(nodes), score=score)
    elif kind == "rule":
        rule = add(c.constraint("location", name, rsc_pattern=f"^{a}$"),
                   "rule", id=f"{name}-rule", score=score)
        add(rule, "expression", id=f"{name}-is", attribute="rack",
            operation=r.choice(["eq", "ne"]), value="a")
    elif kind == "set":
        members = add(c.constraint("colocation", name, score="-INFINITY"),
                      "resource_set", id=f"{name}-set")
        for member in (a, b, third)[:r.randint(2, 3)]:
            add(members, "resource_ref", id=member)
    else:
        c.constraint("order", name, first="daemons", then=a)


def random_cluster(r):
    symmetric = r.random() < 0.85
    c = Config(r.randint(2, 4), memory=r.randint(5, 10),
               symmetric_cluster=str(symmetric).lower(),
               placement_strategy=r.choice(
                   ["default", "default", "balanced", "utilization",
                    "minimal"]))
    vms, names = add_resources(r, c)
    for node in c.nodes:
        c.attributes(node, rack=r.choice("ab"))
        for name in names + ["fence"]:
            if not symmetric and (name == "fence" or r.random() < 0.8):
                c.constraint("location", f"{name}-{node}", rsc=name, node=node,
                             score=0)
    for i in range(r.randint(1, 4)):
        add_constraint(r, c, f"c{i}", names, c.nodes)
    cluster = Cluster(c).settle()
    if r.random() < 0.1:
        cluster.edit(lambda e: e.attributes(c.nodes[-1], maintenance="true"))
    if r.random() < 0.3:  # its transition is still pending
        cluster.edit(lambda e: add_constraint(r, e, "late", names, c.nodes))
    return cluster, c.nodes, vms


def harm(plan):
    return [e for e in plan["effects"] if e["harmful"]]


def expect(condition, what, plan):
    if not condition:
        raise AssertionError(
            f"{what}\nplan: {plan.get('moves', '')}\n" + "\n".join(
                f"  {'!' if e['harmful'] else ' '} {e['text']}"
                for e in plan["effects"] or []))


def interrupted(before, after, excused):
    """Resources that ran, and that a transition has stopped."""
    return {name for name, node in after.stops
            if name not in ("fence", "guest") and before.places[name]
            and (name not in ("daemon", "drbd") or node in before.places[name])
            and not excused(name, node)}


def migrate(cluster, vm, node):
    """As quickmig move.  True: its constraint has to stay."""
    cluster.move(vm, node)
    cluster.settle()
    trial = Cluster(cluster)
    trial.clear(vm)
    trial.settle()
    keep = cluster.node(vm) == node and (
        trial.node(vm) != node or any(r != "fence" for r, _ in trial.stops))
    if not keep:
        cluster.clear(vm)
        cluster.settle()
    return keep


def check_move(cluster, before, vm, node):
    plan = cluster.plan("move", vm, node)
    after = before.idle()
    source = before.node(vm)
    migrate(after, vm, node)
    hurt = interrupted(before, after, lambda name, at: at == source and (
        name == vm or name == "ip") and after.node(name) == node)
    named = {e["resource"] for e in harm(plan)}
    expect(bool(named) == (bool(hurt) or after.node(vm) != node),
           f"move {vm} {node}: interrupted {hurt}, on {after.node(vm)}", plan)
    expect(after.node(vm) != node or hurt <= named,
           f"move {vm} {node}: {hurt} are not all named", plan)
    count("moves", plan)


def count(what, plan):
    SEEN[what] += 1
    SEEN[what + " refused"] += bool(harm(plan))
    SEEN["refusals without a cause"] += bool(harm(plan)) and not any(
        e["cause"] and not e["cause"].startswith("due to") for e in harm(plan))


def drain_harm(before, after, node):
    def is_local(name, at):
        host = before.node("vm1") if at == "guest" else at
        return host == node if name in ("daemon", "drbd") else \
            before.node(name) == node and after.places[name] and (
                name == "ip" or at == node and (name, after.node(name))
                not in after.stops)
    return interrupted(before, after, is_local) | {
        name for name, nodes in after.places.items()
        if node in nodes and name != "fence"}


def carry_out(r, cluster, moves, standby):
    kept = [m["resource"] for m in r.sample(moves, len(moves))
            if m["alone"] and cluster.node(m["resource"]) != m["to"]
            and migrate(cluster, m["resource"], m["to"])]
    stayed = [m for m in moves
              if m["alone"] and cluster.node(m["resource"]) == standby]
    assert not standby or not stayed, f"cannot move on their own: {stayed}"
    for m in moves:
        if m["pinned"] and cluster.node(m["resource"]) != m["to"]:
            cluster.move(m["resource"], m["to"])
            kept.append(m["resource"])
    if standby:
        cluster.standby(standby)
    cluster.settle()
    if standby and kept:
        for vm in kept:
            cluster.clear(vm)
        cluster.settle()


def check_drain(r, cluster, before, node):
    plan = cluster.plan("drain", node)
    after = before.idle()
    count("drains", plan)
    if harm(plan):
        after.standby(node)
        expect(drain_harm(before, after.settle(), node),
               f"drain {node}: refused, but standby is harmless", plan)
        return
    carry_out(r, after, plan["moves"], node)
    hurt = drain_harm(before, after, node)
    expect(not hurt, f"drain {node}: accepted, but {hurt}", plan)
    check_undrain(r, after.idle(), node,
                  [m["resource"] for m in plan["moves"]])


def check_undrain(r, before, node, vms):
    plan = before.plan("undrain", node, *vms)
    count("undrains", plan)
    if harm(plan):
        return
    after = before.idle()
    after.standby(node, "off")
    carry_out(r, after.settle(), plan["moves"], None)
    hurt = interrupted(before, after, lambda name, at: after.places[name] and (
        name in vms or name == "ip" and after.node(name) == node))
    expect(not hurt, f"undrain {node}: accepted, but {hurt}", plan)


def check_balance(r, cluster, before):
    plan = cluster.plan("balance")
    after = before.idle()
    carry_out(r, after, plan["moves"], None)
    SEEN["balancing moves"] += len(plan["moves"])
    hurt = interrupted(before, after, lambda name, at: False)
    expect(not hurt and all(after.node(m["resource"]) == m["to"]
                            for m in plan["moves"]),
           f"balance: interrupted {hurt}, now {after.places}", plan)


def check_failure(r, cluster, before, vm, nodes):
    owner = before.node(vm)
    plan = cluster.plan("failure", owner)
    after = before.idle().fail(owner)
    down = {name for name, at in after.places.items()
            if before.places[name] and at <= {owner}
            and name not in ("fence", "daemon", "drbd")}
    expect(down == {e["resource"] for e in plan["effects"]},
           f"failure of {owner}: {down} are down", plan)
    count("failures", plan)
    node = r.choice([n for n in nodes if n != owner])
    plan = cluster.plan("failover", vm, node)
    after = before.idle()
    for other in {*nodes, "guest"} - {node}:
        after.edit(lambda e, n=other: e.constraint(
            "location", f"not-{n}", rsc=vm, node=n, score="-INFINITY"))
    after.fail(owner)
    expect((plan["node"] == node) == (after.node(vm) == node),
           f"failover of {vm} to {node}: {plan}, on {after.node(vm)}", plan)


def check(seed):
    r = random.Random(seed)
    cluster, nodes, vms = random_cluster(r)
    before = cluster.idle()
    running = [vm for vm in vms if before.node(vm) in nodes]
    if not running:
        return
    vm = r.choice(running)
    check_move(cluster, before, vm,
               r.choice([n for n in nodes if n != before.node(vm)]))
    check_drain(r, cluster, before, before.node(r.choice(running)))
    check_balance(r, cluster, before)
    check_failure(r, cluster, before, r.choice(running), nodes)


def main():
    first, seeds = map(int, sys.argv[1:])
    failed = 0
    for seed in range(first, first + seeds):
        try:
            check(seed)
        except Restless:
            SEEN["restless clusters"] += 1
        except AssertionError as error:
            print(f"seed {seed}: {error}", flush=True)
            failed += 1
    print(f"shown: planner: {seeds} random clusters: " + ", ".join(
        f"{n} {what}" for what, n in sorted(SEEN.items())))
    sys.exit(1 if failed or not SEEN["drains"] else 0)


if __name__ == "__main__":
    main()
