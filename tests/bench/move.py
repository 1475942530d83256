# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""Planned moves: "crm resource move", and what the guest and the networks saw.
"""
import json
import time

import gluster
from benchlab import (BROKEN, BenchError, PingWatch, TickWatch, say,
                      wait_until)
from guests import IP, LabGuest, Postgres
from peers import ALL, Quickmig, VirtualDomainSnapshot

LUNS = ("live", "direct")
# Not for limited links: no network leads to the lab's shared directory.
FILES = ("files", "files_direct")
# A single connection leaves more CPU time to a guest that works.
SHORT = ("virtualdomain_live", "virtualdomain_parallel")
# migration_downtime acts only on migrations of more than two seconds.
LONG = ("virtualdomain_brief",)
# name: (guest, rate of every link, peers)
CASES = {
    "m300_d0": (LabGuest(fill=300), None,
                (*SHORT, *LUNS, *FILES, "files_defaults")),
    "m300_d50": (LabGuest(fill=300, dirty=50), None, (*SHORT, *LUNS)),
    "m3500_d0": (LabGuest(memory=4096, fill=3500), None,
                 (*LONG, "live", *FILES)),
    "busy": (LabGuest(fill=500, dirty=120), "500mbit",
             ("virtualdomain_tuned", *LUNS)),
    "pgbench": (Postgres(), None, (*SHORT, *LUNS)),
    "m700_d0": (LabGuest(fill=700), None,
                (*LONG, *LUNS, "directory", "quick",
                 "virtualdomain_snapshot")),
    "m700_d50": (LabGuest(fill=700, dirty=50), None, (*SHORT, *LONG, *LUNS)),
    "m700_d0_1gbit": (LabGuest(fill=700), "1gbit", (*LONG, *LUNS)),
}
# Those of performance.md.
DEFAULT_CASES = [name for name in CASES if not name.startswith("m700")]
QUICK_CASES = ["m300_d50", "m700_d0", "m700_d0_1gbit"]
OTHER = {"n1": "n2", "n2": "n1", "n3": "n1"}


class Traffic:
    """Bytes that one move puts through storage or network."""

    def __init__(self, peer):
        self.peer, self.lab = peer, peer.lab
        self.before = self.lab.port_bytes(peer.net)

    def end(self):
        after = self.lab.port_bytes(self.peer.net)
        grown = {way: after[way] - self.before[way] for way in after}
        # The target is at the switch itself; what goes from node to node
        # passes two ports.
        return grown["in"] + (grown["out"] if self.peer.net == "storage"
                              else 0)


def pause_of(events, source, target):
    """Last STOP on the source to the RESUME on the target, seconds."""
    resumed = next((t for t, node, name in events
                    if node == target and name == "RESUME"), None)
    stops = [t for t, node, name in events
             if node == source and name == "STOP" and resumed and t < resumed]
    if not stops:
        return None, None
    return stops[-1], resumed


def wait_moved(lab, name, target, began):
    def moved():
        lab.await_idle(began)
        return lab.locate(name) == [target]
    wait_until(300, f"{name} on {target}", moved, pause=0.5)
    return lab.await_idle(began)


def one_move(peer, ping, options):
    lab, name = peer.lab, peer.name
    source = peer.node()
    target = OTHER[source]
    if not options.with_stall:
        lab.clean_pages(source, name)
    peer.guest.wait_running(lab, name)
    boot = peer.boot()
    ticks, traffic = TickWatch(lab.console(name)), Traffic(peer)
    try:
        began = time.time()
        lab.crm("resource", "move", name, target, "force")
        ended = wait_moved(lab, name, target, began)
        peer.check_intact(boot)
        until = time.time()
    finally:
        count = traffic.end()
        ticks.end()
    stopped, resumed = pause_of(lab.events(name, began), source, target)
    if stopped is None:
        raise BenchError(f"no STOP and RESUME of {name}: "
                         f"{lab.events(name, began)}")
    silence = ping.report(began, until)
    cleared = time.time()
    lab.on("n3", "crm_resource", "--clear", "-r", name)
    lab.await_idle(cleared)
    figures = {
        "pause_ms": (resumed - stopped) * 1000,
        "ping_gap_ms": silence["longest_silence_ms"],
        # Where it began, after the guest's pause: negative: before.
        "ping_gap_at_ms": silence["since_ms"] - stopped * 1000,
        "tick_gap_ms": (ticks.longest(began, until) * 1000
                        if peer.guest.ticks else None),
        "total_ms": (ended - began) * 1000,
        "bytes": count,
        "ping_stall_ms": silence["own_stall_ms"],
    }
    if isinstance(peer, Quickmig):
        figures["image_bytes"] = image_bytes(lab, name)
    return {key: round(value, 1) for key, value in figures.items()
            if value is not None}


def image_bytes(lab, name):
    """Of the last saved state, from the vault's history."""
    history = json.loads(lab.on("n3", "quickmig", "history", "--json", name))
    sizes = [entry["bytes"] for entry in history["entries"]
             if entry.get("bytes")]
    return sizes[-1] if sizes else None


def limit(lab, rate):
    for node in lab.nodes:
        lab.lab("limit", node, rate, "all")


def rounds_of(peer, case, rounds, options, samples):
    rate = CASES[case][1]
    ping = PingWatch(peer.lab, IP)
    if rate:
        limit(peer.lab, rate)
    try:
        for _ in range(rounds):
            figures = one_move(peer, ping, options)
            say(f"{case} {peer.label}: {figures}")
            samples.setdefault(case, {}).setdefault(
                peer.key, []).append(figures)
    finally:
        if rate:
            limit(peer.lab, "none")
        ping.end()


def measure_case(lab, case, peers, rounds, options, samples, broken):
    """One that breaks takes nothing with it but the rest of its rounds."""
    guest, _, keys = CASES[case]
    for kind in (ALL[key] for key in keys if key in peers):
        name = f"{kind.key}-{case}".replace("_", "-")
        peer = kind(lab, guest, name)
        try:
            peer.define()
            peer.start()
            rounds_of(peer, case, rounds, options, samples)
        except BROKEN as error:
            broken.append(f"{case} {peer.label}: {error}")
            say(f"broken: {broken[-1]}")
        peer.remove()


def measure(lab, cases, rounds, options, broken):
    samples = {}
    peers = {key for case in cases for key in CASES[case][2]
             if options.peers is None or key in options.peers}
    try:
        if VirtualDomainSnapshot.key in peers:
            gluster.start(lab)
        if not options.with_stall:
            lab.open_sink()
        for case in cases:
            measure_case(lab, case, peers, rounds, options, samples, broken)
    except BROKEN as error:  # the lab is not as it was: no more
        broken.append(f"move: {error}")
    return samples
