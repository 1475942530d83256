#!/usr/bin/env python3
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""How long it takes to plan the drain of one node, on a CIB file.

usage: drain-plan.py [--vms N] [--nodes N...] [--repeat N]

It times tests/functional/planner-tool in $QM_BUILD, which makes the same plan
as "quickmig drain --dry-run" without reading the VMs' vaults.  The figures
are medians; CPU time includes the scheduler's.
"""
import argparse
import json
import os
import statistics
import subprocess
import time

import scheduler


def constrained(cib, constraints):
    return cib.replace("</constraints>", "".join(constraints)
                       + "</constraints>")


def colocation(a, b, score):
    return (f'<rsc_colocation id="c{a}-{b}" rsc="vm{a}" with-rsc="vm{b}" '
            f'score="{score}"/>')


def balanced(cib, vms_per_node):
    return cib.replace(
        "</cluster_property_set>", '<nvpair id="strategy" value="balanced" '
        'name="placement-strategy"/></cluster_property_set>').replace(
            'value="64"', 'value="1024"').replace(
            'value="262144"', f'value="{vms_per_node * 1024}"')


def situations(vms, nodes):
    """VM i runs on node i % nodes.  Node 0 is drained."""
    plain = scheduler.cluster(vms, nodes, True, False)
    firsts = range(0, vms - 3 * nodes, 3 * nodes)
    pairs = constrained(plain, [
        colocation(i, i + 1, "-INFINITY")
        + colocation(i + nodes, i + 2 * nodes, "INFINITY") for i in firsts])
    needed = vms / (nodes - 1)
    return {
        "no other constraints": plain,
        "colocations": pairs,
        "utilization, 96 % full": balanced(plain, round(needed / 0.96)),
        "both, 80 % full": balanced(pairs, round(needed / 0.8)),
        "both, 96 % full": balanced(pairs, round(needed / 0.96)),
        "refused: no capacity": balanced(plain, vms // nodes + 2),
        "refused: colocations": constrained(plain, [
            colocation(i, k, "-INFINITY")
            for i in range(nodes) for k in range(i)]),
    }


def timed(tool, cib):
    began, before = time.monotonic(), sum(os.times()[2:4])
    plan = subprocess.check_output([tool, "drain", "n1"], input=cib.encode())
    return (time.monotonic() - began, sum(os.times()[2:4]) - before,
            json.loads(plan))


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=(
        argparse.RawDescriptionHelpFormatter))
    parser.add_argument("--vms", type=int, default=200)
    parser.add_argument("--nodes", type=int, nargs="+", default=[3, 8])
    parser.add_argument("--repeat", type=int, default=3)
    options = parser.parse_args()
    tool = os.environ["QM_BUILD"] + "/tests/functional/planner-tool"
    scheduler.read_digests()
    print("nodes  situation              elapsed     CPU  moves  harmful  why")
    for nodes in options.nodes:
        for name, cib in situations(options.vms, nodes).items():
            runs = [timed(tool, cib) for _ in range(options.repeat)]
            elapsed, cpu = (statistics.median(run[i] for run in runs)
                            for i in (0, 1))
            plan = runs[0][2]
            harm = [e["cause"] for e in plan["effects"] if e["harmful"]]
            print(f"{nodes:5}  {name:22} {elapsed:5.2f} s {cpu:5.2f} s"
                  f"  {len(plan['moves']):5}  {len(harm):7}  "
                  f"{harm[0] if harm else '-'}", flush=True)


if __name__ == "__main__":
    main()
