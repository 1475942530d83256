#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# The benchmark's arithmetic: medians and ratios.
set -euo pipefail
QM_SRC=${QM_SRC:-$(cd "$(dirname "$0")/../.." && pwd)}

PYTHONDONTWRITEBYTECODE=1 PYTHONPATH=$QM_SRC/tests/bench python3 - <<'PY'
import report

samples = {"m700_d0": {
    "virtualdomain_snapshot": [{"pause_ms": p, "ping_gap_ms": p + 10}
                               for p in (4000, 2000, 3000)],
    "virtualdomain_live": [{"pause_ms": 30, "ping_gap_ms": 100}],
    "quick": [{"pause_ms": 1500, "ping_gap_ms": 1510}],
    "live": [{"pause_ms": p, "ping_gap_ms": 90} for p in (40, 60)],
}, "m700_d0_1gbit": {
    "quick": [{"pause_ms": 6000, "image_bytes": 750e6, "ping_gap_ms": None}],
}}
moves = report.summarize_moves(samples)
assert moves["m700_d0"]["virtualdomain_snapshot"]["pause_ms"] == 3000
assert moves["m700_d0"]["live"]["pause_ms"] == 50
assert "ping_gap_ms" not in moves["m700_d0_1gbit"]["quick"]

result = {
    "move": moves,
    "monitor": {"quickmig": {"cpu_ms": 22}, "virtualdomain": {"cpu_ms": 200}},
    "failover": {"quickmig": {"start_ms": 400},
                 "virtualdomain": {"start_ms": 500}},
    "gate": {"4k:1": {"read": {"ratio": 0.9}, "write": {"ratio": 0.8}}},
    "guest": {"4k:1": {"read": {"ratio": 1.2}, "write": {"ratio": 0.99}}},
    "stream": {"save_ratio": 0.7, "load_ratio": 0.69},
    "initiators": [{"group": "vault", "ratio": 1.05}],
}
assert report.ratios(result) == [
    ("monitor's CPU time, to VirtualDomain's", 0.11),
    ("gate 4k:1 read, to QEMU's driver", 0.9),
    ("gate 4k:1 write, to QEMU's driver", 0.8),
    ("a guest's disk 4k:1 read, to QEMU's driver", 1.2),
    ("a guest's disk 4k:1 write, to QEMU's driver", 0.99),
    ("save, to raw SCSI", 0.7),
    ("load, to raw SCSI", 0.69),
    ("vault: built-in initiator, to libiscsi", 1.05),
], report.ratios(result)
# What was not measured has no ratio.
assert report.ratios({}) == []
rows = [line.split() for line in report.text(result).splitlines()]
# Median and worst; downtime and silence are compared with VirtualDomain's best.
assert "m700_d0 live 50 (60) 90 (90) - - 1.667 0.9 - -".split() in rows, rows
assert ["quickmig", "-", "-", "400", "-", "-"] in rows, rows
assert ["load,", "to", "raw", "SCSI", "0.69"] in rows, rows
PY
echo "ok"
