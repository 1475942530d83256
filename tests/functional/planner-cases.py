#!/usr/bin/env python3
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""The planner's verdict and its cause, for one small cluster of each kind."""
import json
import sys
import time

from paper_cluster import Cluster, Config, DUMMY, FENCE, add

CASES = []


def case(function):
    CASES.append(function)
    return function


def running(config, **homes):
    """Starts each resource on its node; no constraint keeps it there."""
    cluster = Cluster(config)
    cluster.edit(lambda c: [
        c.constraint("location", f"home-{name}", rsc=name, node=node,
                     score=5000) for name, node in homes.items()])
    cluster.settle()
    assert all(cluster.node(name) == node for name, node in homes.items())
    cluster.edit(lambda c: [
        c.section("constraints").remove(
            c.root.find(f".//*[@id='home-{name}']"))
        for name in homes])
    return cluster


def vms(nodes, *names, **options):
    config = Config(nodes, **options)
    for name in names:
        config.primitive(name, memory=4)
    return config


def refuses(plan, resource, action, cause):
    harm = [e for e in plan["effects"] if e["harmful"]]
    assert any(e["resource"] == resource and e["action"] == action
               and cause in (e["cause"] or "") for e in harm), plan


def accepts(plan):
    assert not any(e["harmful"] for e in plan["effects"]), plan
    return {m["resource"]: m for m in plan.get("moves", [])}


def apart(nodes):
    c = vms(nodes, "a", "b")
    c.constraint("colocation", "apart", rsc="a", with_rsc="b",
                 score="-INFINITY")
    return running(c, a="n1", b="n2")


@case
def anti_colocation():
    cluster = apart(2)
    plan = cluster.plan("drain", "n2")
    refuses(plan, "a", "stop", "constraint apart")
    assert [e["node"] for e in plan["effects"] if e["resource"] == "a"] == [
        "n1"], plan
    refuses(cluster.plan("drain", "n1"), "a", "stop", "constraint apart")
    refuses(cluster.plan("failure", "n2"), "a", "stop", "constraint apart")
    refuses(cluster.plan("move", "a", "n2"), "a", "stay", "constraint apart")
    assert "apart" in cluster.plan("failover", "a")["why_not"]
    cluster = apart(3)
    assert accepts(cluster.plan("drain", "n2"))["b"]["to"] == "n3"
    assert cluster.plan("move", "b")["node"] == "n3"


@case
def capacity():
    c = vms(2, "a", "b", placement_strategy="balanced")
    c.primitive("vip", memory=4, priority=10)
    cluster = running(c, a="n1", b="n1", vip="n2")
    for plan in (cluster.plan("drain", "n2"), cluster.plan("failure", "n2")):
        refuses(plan, "b", "stop", "capacity")


def ordered():
    """Only a live migration of db would leave web alone."""
    c = vms(2, "web")
    c.primitive("db", allow_migrate="false")
    c.constraint("order", "db-first", first="db", then="web")
    return c


@case
def order():
    c = ordered()
    refuses(running(c, db="n1", web="n2").plan("move", "db", "n2"),
            "web", "restart", "order constraint db-first")
    moves = accepts(running(c, db="n1", web="n1").plan("drain", "n1"))
    assert moves["db"]["pinned"] and moves["web"]["pinned"]


@case
def the_last_capacity_goes_to_the_vm_that_needs_it():
    for free, bound in (("a", "b"), ("b", "a")):
        c = vms(3, "a", "b", "x", "y", placement_strategy="utilization")
        c.constraint("colocation", "apart", rsc=bound, with_rsc="x",
                     score="-INFINITY")
        c.constraint("location", "likes", rsc=free, node="n3", score=20)
        moves = accepts(running(c, a="n1", b="n1", x="n2", y="n3").plan(
            "drain", "n1"))
        assert (moves[free]["to"], moves[bound]["to"]) == ("n2", "n3")


@case
def start_and_stop():
    cluster = running(ordered(), db="n1", web="n2")
    for command in ("stop", "reboot"):
        refuses(cluster.plan(command, "db"), "web", "stop", "db-first")
        accepts(cluster.plan(command, "web"))
    c = vms(1, "a", "b", placement_strategy="utilization")
    c.primitive("vip", memory=4, priority=10, target_role="Stopped")
    refuses(running(c).plan("start", "vip"), "b", "stop", "capacity")


@case
def what_belongs_to_the_node():
    c = vms(2, "a")
    c.primitive("ip", DUMMY)
    c.primitive("fence-n2", FENCE)
    c.constraint("location", "not-itself", rsc="fence-n2", node="n2",
                 score="-INFINITY")
    c.primitive("daemon", DUMMY, c.parent("clone", "daemons"))
    cluster = running(c, a="n1", ip="n1")
    assert accepts(cluster.plan("drain", "n1"))["a"]["alone"]
    cluster.edit(lambda e: e.constraint("location", "only-n1", rsc="ip",
                                        node="n2", score="-INFINITY"))
    refuses(cluster.plan("drain", "n1"), "ip", "stop", "constraint only-n1")


@case
def pending_transition():
    cluster = running(vms(2, "a", "b"), a="n1", b="n2")
    cluster.tool("crm_resource", "-r", "b", "--meta", "-p", "target-role",
                 "-v", "Stopped")
    assert [e["resource"] for e in cluster.plan("move", "a", "n2")["effects"]
            if not e["resource"] == "fence"] == ["a"]


@case
def obvious_moves():
    assert not apart(2).plan("obvious", "b", "n1")["obvious"]
    c = vms(2, "x", placement_strategy="utilization")
    c.primitive("a", memory=4, priority=10)
    c.primitive("b", memory=4, target_role="Stopped")
    c.constraint("location", "only-n2", rsc="b", node="n1", score="-INFINITY")
    c.constraint("location", "x-n2", rsc="x", node="n1", score="-INFINITY")
    cluster = running(c, a="n1", x="n2")
    assert cluster.plan("obvious", "a", "n2")["obvious"]
    # b is about to start in the capacity that the move would take.
    cluster.tool("crm_resource", "-r", "b", "--meta", "-p", "target-role",
                 "-v", "Started")
    assert not cluster.plan("obvious", "a", "n2")["obvious"]
    refuses(cluster.plan("move", "a", "n2"), "b", "stop", "capacity")


@case
def unmanaged():
    cluster = running(vms(2, "a"), a="n1")
    cluster.edit(lambda c: c.attributes("n1", maintenance="true"))
    refuses(cluster.plan("drain", "n1"), "a", "stay", "maintenance")
    assert cluster.plan("failover", "a")["node"] is None


@case
def failed_start():
    cluster = running(vms(2, "a"), a="n1")
    cluster.edit(lambda c: c.transient(
        "n2", **{"fail-count-a#start_0": "INFINITY"}))
    refuses(cluster.plan("move", "a", "n2"), "a", "stay", "earlier failures")


@case
def group():
    c = Config(2)
    members = c.parent("group", "pair")
    c.primitive("a", parent=members)
    c.primitive("b", parent=members, allow_migrate="false")
    refuses(running(c, a="n1").plan("move", "a", "n2"), "b", "move",
            "group pair")


@case
def guest_node_is_no_substitute():
    c = vms(3, "a")
    c.primitive("host", remote_node="guest")
    c.constraint("location", "inside", rsc="a", node="guest", score=50)
    c.constraint("location", "never", rsc="a", node="n3", score="-INFINITY")
    cluster = running(c, a="n1", host="n2")
    # The controller sets this, but crm_simulate does not.
    cluster.edit(lambda e: e.root.find(
        ".//node_state[@uname='guest']").set("remote_node", "true"))
    assert cluster.plan("failover", "a", "n2")["node"] == "n2"
    assert "never" in cluster.plan("failover", "a", "n3")["why_not"]


@case
def guest_node():
    c = Config(2)
    c.primitive("a", remote_node="guest")
    c.primitive("app", DUMMY)
    c.constraint("location", "inside", rsc="app", node="guest",
                 score="INFINITY")
    cluster = running(c, a="n1").settle()
    assert cluster.node("app") == "guest"
    accepts(cluster.plan("drain", "n1"))
    cluster.tool("crm_resource", "-r", "a", "--meta", "-p", "allow-migrate",
                 "-v", "false")
    refuses(cluster.plan("move", "a", "n2"), "app", "restart", "")


@case
def undrain():
    c = ordered()
    cluster = running(c, db="n2", web="n2")
    cluster.standby("n1")
    refuses(cluster.plan("undrain", "n1", "db"), "web", "restart", "db-first")
    accepts(cluster.plan("undrain", "n1", "db", "web"))


@case
def balance():
    c = vms(2, "a", "b", "c", memory=16)
    rule = add(c.constraint("location", "rack", rsc="a"), "rule", id="r",
               score="-INFINITY")
    add(rule, "expression", id="e", attribute="rack", operation="defined")
    c.attributes("n2", rack="b")
    c.primitive("app", DUMMY)
    c.constraint("colocation", "with-b", rsc="app", with_rsc="b",
                 score="INFINITY")
    cluster = running(c, a="n1", b="n1", c="n1")
    assert list(accepts(cluster.plan("balance"))) == ["c"]


@case
def failed_rehearsal():
    cluster = running(vms(3, "a"), a="n1")
    result = {"interval": 0, "vms": {"a": {
        "state": "failed", "ms": int(time.time() * 1000),
        "reason": "no secret"}}}
    for node, other in (("n2", "n3"), ("n3", None)):
        cluster.edit(lambda c, n=node: c.transient(
            n, quickmig_rehearsals=json.dumps(result)))
        assert cluster.plan("move", "a")["node"] == other
        plan = cluster.plan("drain", "n1")
        if other:
            assert accepts(plan)["a"]["to"] == other
    refuses(plan, "a", "migrate", "no secret")


def main():
    failed = 0
    for function in CASES:
        try:
            function()
        except AssertionError as error:
            print(f"{function.__name__}: {error!r}")
            failed += 1
    sys.exit(failed > 0)


if __name__ == "__main__":
    main()
