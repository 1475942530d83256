#!/usr/bin/python3 -B
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""Limits what the copies of idle Debian guests cost, in counts."""
import re
import sys
import threading
import time

from benchlab import SHARED, Lab
from guests import FullCache
from hosts import Host
from move import limit

PAGE, MEMORY = 4096, 512 << 20
failures = []


def check(what, count, most):
    print(f"shown: copies: {what}: {count:.3g}", flush=True)
    if count > most:
        failures.append(f"FAIL: {what}: the limit is {most}")


def nonzero_mib(host, vm):
    host.lab.qemu(host.node, vm, "pmemsave", val=0, size=MEMORY,
                  filename=f"{SHARED}/memory")
    path = host.lab.dir / "shared/memory"
    with open(path, "rb") as dump:
        pages = sum(page != bytes(PAGE)
                    for page in iter(lambda: dump.read(PAGE), b""))
    path.unlink()
    return pages * PAGE / 2**20


class Totals(threading.Thread):
    """Samples all of the nodes' Corosync messages and libvirt calls."""

    def __init__(self, lab):
        super().__init__(daemon=True)
        self.lab, self.samples, self.ending = lab, [], threading.Event()
        for node in lab.nodes:
            lab.on(node, "virt-admin", "-c", "libvirtd:///system",
                   "daemon-log-filters '1:rpc.netserverprogram 4:*'; "
                   "daemon-log-outputs 1:file:/var/log/libvirt/calls.log")
        self.start()

    def messages(self):
        return sum(int(self.lab.on(
            node, "corosync-cmapctl", "-m", "stats", "-g",
            "stats.srp.mcast_tx").split()[-1]) for node in self.lab.nodes)

    def calls(self):
        return sum(len(re.findall(rb"ProgramDispatch:\d+ : prog=",
                                  path.read_bytes()))
                   for path in self.lab.dir.glob("nodes/*/log/*/calls.log"))

    def run(self):
        while not self.ending.wait(0.5):
            self.samples.append((time.time(), self.lab.port_bytes("storage")[
                "in"], self.messages(), self.calls(), time.time()))

    def rates(self, until):
        """Per second, from the first MiBs of memory."""
        self.ending.set()
        self.join()
        first, *_, last = (s for s in self.samples if s[-1] < until and
                           s[1] > self.samples[0][1] + (4 << 20))
        return [(last[i] - first[i]) / (last[0] - first[0]) for i in (2, 3)]


def one_copy(host):
    vm, began = host.vms[0], time.time()
    memory, before = nonzero_mib(host, vm), host.sent()
    totals = Totals(host.lab)
    host.run("quickmig", "move", vm, host.other, "--yes")
    check("bytes sent for each that is not zero",
          (host.sent() - before) / memory, 0.33)
    messages, calls = totals.rates(max(
        when for when, _, name in host.lab.events(vm, began)
        if name == "STOP") - 1)
    check("cluster messages a second", messages, 10)
    check("libvirt calls a second", calls, 10)
    if not (messages and calls):
        failures.append("FAIL: nothing was counted")
    limit(host.lab, "none")
    host.run("quickmig", "move", vm, host.node, "--yes")


with Lab(daemons=False) as cluster:
    guests = Host(cluster, [FullCache] * 3)
    guests.protect()
    limit(cluster, "100mbit")
    one_copy(guests)
    limit(cluster, "1gbit")
    for how in "standby", "drain":
        check(f"{how}: switchovers that overlap",
              guests.evacuate(how)["overlaps"], 0)
sys.exit("\n".join(failures) or None)
