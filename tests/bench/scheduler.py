#!/usr/bin/env python3
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""How long Pacemaker's scheduler thinks about a large cluster, on paper:
without quickmig's constraints and what its nodes tell, and with them.

usage: scheduler.py [--vms N...] [--nodes N...] [--repeat N] [--json FILE]

Each cluster is taken in three situations: nothing has happened (as after each
change of an attribute), a node has died, and its VMs run nowhere yet.
"""
import argparse
import json
import os
import re
import subprocess
import sys
import tempfile

FEATURES = "3.16.1"
# Of an operation's parameters, which are the same for all VMs: without them the
# scheduler believes that these have changed.
DIGESTS = {}
MAGIC = "00000000-0000-4000-8000-000000000000"


def pairs(owner, kind, values):
    inner = "".join(f'<nvpair id="{owner}-{kind}-{k}" name="{k}" value="{v}"/>'
                    for k, v in values.items())
    return f'<{kind} id="{owner}-{kind}">{inner}</{kind}>'


def operation(rsc, name, interval, timeout):
    return (f'<op id="{rsc}-{name}-{interval}" name="{name}" '
            f'interval="{interval}" timeout="{timeout}"/>')


def machine(vm, agent):
    return (
        f'<primitive id="{vm}" class="ocf" {agent}>'
        + pairs(vm, "instance_attributes", {"vault": "/vault"})
        + pairs(vm, "meta_attributes", {"allow-migrate": "true",
                                        "resource-stickiness": "200"})
        + pairs(vm, "utilization", {"cpu": 1, "memory": 1024})
        + "<operations>" + operation(vm, "start", "0", "180s")
        + operation(vm, "stop", "0", "300s")
        + operation(vm, "monitor", "10s", "30s")
        + operation(vm, "migrate_to", "0", "300s")
        + operation(vm, "migrate_from", "0", "180s")
        + "</operations></primitive>")


def constraints(vm):
    """As "quickmig protect" makes them."""
    return (
        f'<rsc_location id="quickmig-{vm}-never" rsc="{vm}">'
        f'<rule id="quickmig-{vm}-eligible" score="-INFINITY"><expression '
        f'id="quickmig-{vm}-eligible-is" attribute="quickmig-eligible-{vm}" '
        'operation="eq" value="no"/></rule></rsc_location>'
        f'<rsc_location id="quickmig-{vm}" rsc="{vm}"><rule '
        f'id="quickmig-{vm}-rating" score-attribute="quickmig-rating-{vm}">'
        f'<expression id="quickmig-{vm}-rating-is" '
        f'attribute="quickmig-rating-{vm}" operation="defined"/></rule>'
        '</rsc_location>'
        f'<rsc_order id="quickmigd-after-{vm}" kind="Mandatory" first="{vm}" '
        'first-action="stop" then="quickmigd-clone" then-action="stop" '
        'symmetrical="false"/>')


DAEMON = ('<clone id="quickmigd-clone">'
          + pairs("quickmigd-clone", "meta_attributes", {"interleave": "true"})
          + '<primitive id="quickmigd" class="ocf" provider="quickmig" '
          'type="Node"><operations>' + operation("quickmigd", "monitor", "15s",
                                                 "20s")
          + "</operations></primitive></clone>")
OURS = 'provider="quickmig" type="VirtualMachine"'
THEIRS = 'provider="heartbeat" type="VirtualDomain"'


def done(rsc, node, call, name, interval, code):
    digest = DIGESTS.get((re.sub("[0-9]+$", "", rsc), name), "")
    return (
        f'<lrm_rsc_op id="{rsc}_last_{interval}" '
        f'operation_key="{rsc}_{name}_{interval}" operation="{name}" '
        f'crm_feature_set="{FEATURES}" transition-key="1:1:{code}:{MAGIC}" '
        f'transition-magic="0:{code};1:1:{code}:{MAGIC}" exit-reason="" '
        f'on_node="{node}" call-id="{call}" rc-code="{code}" op-status="0" '
        f'interval="{interval}" last-rc-change="1700000000" exec-time="20" '
        'queue-time="0"' + (f' op-digest="{digest}"' if digest else "") + "/>")


def history(rsc, node, agent, runs, interval, call):
    what = (done(rsc, node, call, "start", 0, 0)
            + done(rsc, node, call + 1, "monitor", interval, 0)
            if runs else done(rsc, node, call, "monitor", 0, 7))
    return f'<lrm_resource id="{rsc}" class="ocf" {agent}>{what}</lrm_resource>'


def told(vm, place, node, nodes):
    """What quickmigd of @node tells of a VM that runs at @place."""
    values = {f"quickmig-eligible-{vm}": "here"} if place == node else {}
    if node in (place, (place + 1 + int(vm[2:]) % (nodes - 1)) % nodes):
        values[f"quickmig-rating-{vm}"] = 1
    return values


def state(node, vms, nodes, with_ours, dead):
    """Node number @node, with a share of the VMs."""
    name = f"n{node + 1}"
    up = not dead or node > 0
    agent = OURS if with_ours else THEIRS
    lines = [f'<node_state id="{node + 1}" uname="{name}" '
             + ('in_ccm="true" crmd="online" join="member" expected="member">'
                if up else
                'in_ccm="false" crmd="offline" join="down" expected="down">')]
    if up:
        lines.append(f'<lrm id="{node + 1}"><lrm_resources>')
        if with_ours:
            lines.append(history("quickmigd", name, 'provider="quickmig" '
                                 'type="Node"', True, 15000, 1))
        attributes = {}
        for i in range(vms):
            place = i % nodes
            lines.append(history(f"vm{i}", name, agent, place == node, 10000,
                                 2 * i + 3))
            if with_ours:
                attributes.update(told(f"vm{i}", place, node, nodes))
        lines.append("</lrm_resources></lrm>")
        lines.append(f'<transient_attributes id="{node + 1}">'
                     + pairs(f"status-{node + 1}", "instance_attributes",
                             attributes) + "</transient_attributes>")
    return "".join(lines) + "</node_state>"


def cluster(vms, nodes, with_ours, dead):
    names = [f"vm{i}" for i in range(vms)]
    agent = OURS if with_ours else THEIRS
    empty = subprocess.run(["cibadmin", "--empty"], check=True, text=True,
                           stdout=subprocess.PIPE).stdout
    head = re.sub(r"<cib ", '<cib have-quorum="1" dc-uuid="2" ',
                  empty[:empty.index("<crm_config")], count=1)
    options = pairs("o", "cluster_property_set", {"stonith-enabled": "false"})
    return "".join([
        head, "<crm_config>", options, "</crm_config><nodes>",
        *(f'<node id="{i + 1}" uname="n{i + 1}">'
          + pairs(f"n{i + 1}", "utilization", {"cpu": 64, "memory": 262144})
          + "</node>" for i in range(nodes)),
        "</nodes><resources>", DAEMON if with_ours else "",
        *(machine(vm, agent) for vm in names), "</resources><constraints>",
        *(constraints(vm) for vm in names if with_ours),
        "</constraints></configuration><status>",
        *(state(i, vms, nodes, with_ours, dead) for i in range(nodes)),
        "</status></cib>"])


def read_digests():
    """As the simulated start of a first VM notes them."""
    with tempfile.TemporaryDirectory() as where:
        before, after = (os.path.join(where, name) for name in ("in", "out"))
        with open(before, "w", encoding="ascii") as out:
            out.write(re.sub("<lrm_resources>.*?</lrm_resources>",
                             "<lrm_resources/>", cluster(1, 2, True, False)))
        subprocess.run(["crm_simulate", "-x", before, "-S", "-O", after],
                       check=True, stdout=subprocess.DEVNULL)
        with open(after, encoding="ascii") as text:
            for rsc, name, digest in re.findall(
                    r' operation_key="([a-z]+)[0-9]*_([a-z]+)_[0-9]+".*'
                    r' op-digest="([0-9a-f]+)"', text.read()):
                DIGESTS[rsc, name] = digest


def think(text, repeat):
    """Seconds that the scheduler takes, and what it would do."""
    with tempfile.TemporaryDirectory() as where:
        path = os.path.join(where, "cib.xml")
        with open(path, "w", encoding="ascii") as out:
            out.write(text)
        run = subprocess.run(
            ["crm_simulate", "--profile", where, "--repeat", str(repeat)],
            check=True, text=True, stdout=subprocess.PIPE).stdout
        found = re.search(r"([0-9.]+) secs", run)
        if not found:
            sys.exit(f"crm_simulate: {run[-1000:]}")
        plan = subprocess.run(["crm_simulate", "-x", path, "-R"], check=True,
                              text=True, stdout=subprocess.PIPE).stdout
    return float(found[1]) / repeat, len(re.findall(
        r"^ *\* [A-Z][a-z]+ +vm[0-9]+ ", plan, re.M))


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=(
        argparse.RawDescriptionHelpFormatter))
    parser.add_argument("--vms", type=int, nargs="+", default=[250, 500, 1000])
    parser.add_argument("--nodes", type=int, nargs="+", default=[32])
    parser.add_argument("--repeat", type=int, default=3)
    parser.add_argument("--json", metavar="FILE")
    options = parser.parse_args()
    rows = []
    read_digests()
    print("nodes  VMs   what              without   with    CIB, MB")
    for nodes in options.nodes:
        for vms in options.vms:
            for dead in (False, True):
                row = {"nodes": nodes, "vms": vms, "dead": dead}
                for key, with_ours in (("without", False), ("with", True)):
                    text = cluster(vms, nodes, with_ours, dead)
                    seconds, actions = think(text, options.repeat)
                    row[key] = {"s": round(seconds, 3), "actions": actions,
                                "cib_mb": round(len(text) / 1e6, 1)}
                rows.append(row)
                print(f"{nodes:5}  {vms:4}  "
                      f"{'a node has died' if dead else 'nothing to do':16}"
                      f"{row['without']['s']:6.2f} s  {row['with']['s']:5.2f} s"
                      f"  {row['without']['cib_mb']}, {row['with']['cib_mb']}"
                      f"   ({row['without']['actions']}, "
                      f"{row['with']['actions']} actions)", flush=True)
    if options.json:
        with open(options.json, "w", encoding="ascii") as out:
            json.dump(rows, out, indent=1)


if __name__ == "__main__":
    main()
