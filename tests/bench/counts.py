#!/usr/bin/python3 -B
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""Limits what batches and an idle minute cost, in counts."""
import collections
import sys
import time

from benchlab import Lab
from full import IDLE, Quickmig
from meter import READS

failures = []


def check(what, count, limit, starts=()):
    print(f"shown: {what}: {count}", flush=True)
    if count > limit:
        failures.append(f"FAIL: {what}: the limit is {limit}")
        print(*(s.argv.replace(b"\0", b" ") for s in starts), sep="\n")


def started(cluster, kind, since):
    return [s for s in cluster.meter.programs.log
            if s.kind == kind and s.time >= since]


def check_programs(what, programs, limit, reads_limit):
    reads = [s for s in programs if READS.search(s.argv)]
    check(f"{what}: programs", len(programs), limit, programs)
    check(f"{what}: reads of the whole CIB", len(reads), reads_limit, reads)


def check_drain(cluster, began):
    """Periodic checks may fall into it; they get an idle minute's limit."""
    programs = started(cluster, "own_programs", began)
    own = [s for s in programs if not s.periodic]
    check("ten VMs: drain: programs", len(own), 50, own)
    check_programs("ten VMs: drain with periodic checks", programs,
                   len(own) + 5 * len(cluster.lab.nodes), 10)
    check("ten VMs: drain: I/O helpers",
          len(started(cluster, "io_helpers", began)), 100)


def batches(lab):
    cluster = Quickmig(lab, ["n1"] * 10)
    cluster.add_pool(rehearsals=False)
    for step, limit in ("protect", 10), ("idle", 0), ("drain", 15):
        began = time.time()
        cluster.measure(step)
        if step == "drain":
            check_drain(cluster, began)
        if step != "idle":
            cluster.meter.await_idle(time.time(),
                                     IDLE if step == "drain" else 8)
        check(f"ten VMs: {step}: scheduler runs",
              len(cluster.meter.logged("run", began)), limit)


def idle_minute(lab):
    cluster = Quickmig(lab, sorted(lab.nodes * 10))
    cluster.add_pool(rehearsals=False)
    cluster.measure("protect")
    cluster.meter.await_idle(time.time(), IDLE + 5)
    began = time.time()
    cluster.idle(began, 60)
    by_node = collections.defaultdict(list)
    for start in started(cluster, "own_programs", began):
        by_node[start.node].append(start)
    if not started(cluster, "io_helpers", 0):
        failures.append("FAIL: no process of quickmig's was observed")
    for programs in by_node.values():
        check_programs("30 VMs: a node's idle minute", programs, 5, 1)


for part in batches, idle_minute:
    with Lab(daemons=False) as cluster_lab:
        part(cluster_lab)
sys.exit("\n".join(failures) or None)
