# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""Standby of a node with many small VMs."""
import time
from xml.etree import ElementTree

from benchlab import BenchError, say, wait_until
from guests import LabGuest
from move import pause_of
from peers import ALL, remove

COUNT = 10
GUEST = LabGuest(memory=96, fill=8, ip=None)
PEERS = ("virtualdomain_live", "direct")


def count_on(lab, peers, node):
    """How many are started there, and nowhere else."""
    status = ElementTree.fromstring(lab.on("n3", "crm_mon", "--output-as=xml"))
    names = {peer.name for peer in peers}
    return sum(resource.get("id") in names
               and [n.get("name") for n in resource.iter("node")] == [node]
               for resource in status.iter("resource"))


def pause(lab, peer, began):
    events = lab.events(peer.name, began)
    for node in lab.nodes[1:]:
        stopped, resumed = pause_of(events, "n1", node)
        if stopped:
            return round((resumed - stopped) * 1000, 1)
    raise BenchError(f"no STOP and RESUME of {peer.name}: {events}")


def one_drain(lab, peers):
    boots = {}
    for peer in peers:
        boots[peer.name] = peer.boot()
        if peer.node() != "n1":
            raise BenchError(f"{peer.name} is not on n1")
    began = time.time()
    lab.crm("node", "standby", "n1")
    wait_until(300, "an empty n1", lambda: lab.idle_times(began), 0.5)
    lab.settle(300)
    ended = lab.idle_times(began)[-1]
    if count_on(lab, peers, "n1") > 0:
        raise BenchError("n1 is not empty")
    for peer in peers:
        peer.check_intact(boots[peer.name])
    return {"total_ms": round((ended - began) * 1000, 1),
            "pause_ms": sorted(pause(lab, peer, began) for peer in peers)}


def back(lab, peers):
    """They prefer n1, but less than to stay."""
    lab.crm("node", "online", "n1")
    lab.settle(300)
    lab.crm("configure", "rsc_defaults", "resource-stickiness=0")
    wait_until(300, "all on n1",
               lambda: count_on(lab, peers, "n1") == len(peers), 1)
    lab.settle(300)
    lab.crm("configure", "rsc_defaults", "resource-stickiness=100")
    lab.settle(300)


def measure_peer(lab, kind, rounds):
    samples = []
    peers = [kind(lab, GUEST, f"{kind.key}{i}".replace("_", "-"))
             for i in range(COUNT)]
    for peer in peers:
        peer.define()
        lab.crm("configure", "location", f"at-{peer.name}", peer.name,
                "50:", "n1")
    for peer in peers:
        lab.crm("resource", "start", peer.name)
    for peer in peers:
        peer.wait_ready()
    for i in range(rounds):
        if i > 0:
            back(lab, peers)
        samples.append(one_drain(lab, peers))
        say(f"drain, {kind.label}: {samples[-1]}")
    lab.crm("node", "online", "n1")
    remove(lab, peers)
    return samples


def measure(lab, rounds, keys):
    """The load of all nodes together must not throttle each of them."""
    lab.crm("configure", "property", "load-threshold=1000%")
    return {key: measure_peer(lab, ALL[key], rounds) for key in PEERS
            if keys is None or key in keys}
