#!/usr/bin/python3 -B
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""Limits the scheduler runs that batches cause, with what follows them."""
import sys
import time

from benchlab import Lab
from full import IDLE, Quickmig

failures = []
with Lab(daemons=False) as lab:
    cluster = Quickmig(lab, ["n1"] * 10)
    cluster.add_pool()
    for step, limit in ("protect", 10), ("idle", 0), ("drain", 15):
        began = time.time()
        cluster.measure(step)
        if step != "idle":
            cluster.meter.await_idle(time.time(),
                                     IDLE if step == "drain" else 8)
        runs = len(cluster.meter.logged("run", began))
        print(f"shown: ten VMs: {step}: {runs} scheduler runs", flush=True)
        if runs > limit:
            failures.append(f"FAIL: {step}: the limit is {limit}")
sys.exit("\n".join(failures) or None)
