# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""Generates clusters with random constraints and capacities."""
import shlex

from .scenario import Scenario, Step


def constraint(r, name, names, nodes):
    a, b = r.sample(names, 2)
    score = r.choice(["INFINITY", "INFINITY", "-INFINITY", 50, 500, -500])
    kind = r.choice(["colocation", "colocation", "location", "location",
                     "order", "stickiness", "cold"])
    if kind == "stickiness":
        return (f"n1: crm_resource -r {a} --meta -p resource-stickiness "
                f"-v {r.choice([0, 'INFINITY'])}")
    if kind == "cold":
        return f"n1: crm_resource -r {a} --meta -p allow-migrate -v false"
    attributes = {
        "colocation": f"rsc='{a}' with-rsc='{b}' score='{score}'",
        "location": f"rsc='{a}' node='{r.choice(['n1', *nodes])}' "
                    f"score='{score}'",
        "order": f"first='{min(a, b)}' then='{max(a, b)}'"}[kind]
    return f"configure constraints \"<rsc_{kind} id='{name}' {attributes}/>\""


def capacity(r, vms, nodes):
    """Just enough, or too little.  n1 has room for all."""
    return [*(f"n1: crm_attribute -z -N {node} -n slots "
              f"-v {9 if node == 'n1' else r.randint(2, 5)}"
              for node in nodes),
            *(f"n1: crm_resource -z -r {vm} -p slots -v {r.randint(1, 2)}"
              for vm in vms),
            "n1: crm_attribute -n placement-strategy -v " +
            r.choice(["utilization", "balanced", "minimal"])]


def build(r, daemon_chance):
    """Returns its nodes, VMs and steps.  Two VMs start on n1."""
    nodes = ["n1", "n2", "n3"][:r.choice([2, 3, 3])]
    vms = [f"vm{i}" for i in range(r.randint(2, 4))]
    return nodes, vms, [
        f"cluster {len(nodes)}" + " quickmigd" * (r.random() < daemon_chance),
        *(f"vm {vm} {'n1' if i < 2 else r.choice(nodes)}"
          for i, vm in enumerate(vms)),
        "unattended untimed",
        "configure resources \"<primitive id='ip' class='ocf' "
        "provider='pacemaker' type='Dummy'/>\"",
        *(capacity(r, vms, nodes) if r.random() < 0.4 else []),
        *(constraint(r, f"c{i}", [*vms, "ip"], nodes)
          for i in range(r.randint(1, 4))),
        "wait 10"]


def as_scenario(name, lines):
    return Scenario(name, steps=[
        Step(line, shlex.split(line)) for line in lines])
