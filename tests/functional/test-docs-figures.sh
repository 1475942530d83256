#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# quick
#
# Each ratio under "## Figures" in the README follows from the measurements in
# doc/reference/performance.md.
set -eu -o pipefail
cd "${QM_SRC:?the source directory}"

python3 - <<'PYTHON'
import re
import sys
from decimal import Decimal

PAGE = "doc/reference/performance.md"


def split(line):
    return [cell.strip().replace("`", "") for cell in line.split("|")[1:-1]]


def rows(text):
    """The header and the cells of each row of each table."""
    for table in re.findall(r"(?:^\|.*\n)+", text, re.M):
        header, _, *body = map(split, table.splitlines())
        first = ""
        for cells in body:
            first = cells[0] or first
            yield header, [first] + cells[1:]


def milliseconds(cell):
    match = re.fullmatch(r"(\d+(?:\.\d+)?) (ms|s)", cell)
    if not match:
        sys.exit(f'FAIL: "{cell}" is not a time in ms or s')
    return Decimal(match[1]) * (1000 if match[2] == "s" else 1)


def section(path, heading):
    with open(path, encoding="utf-8") as file:
        text = file.read().partition(f"\n## {heading}\n")[2]
    return [dict(zip(*row)) for row in rows(text.split("\n#")[0])]


def host_ratio(figure, peer):
    measured = {row["method"]: milliseconds(row[figure])
                for row in section(PAGE, "Emptying a host")
                if row.get("link") == "400 Mbit/s"}
    return f"{measured['standby'] / measured[peer]:.1f}"


def pair_ratio(heading, case, digits):
    row, = (row for row in section(PAGE, heading) if row.get("case") == case)
    ours, peer = (milliseconds(row[agent].partition(" (")[0])
                  for agent in ("quickmig", "VirtualDomain"))
    return f"{ours / peer:.{digits}f}"


expected = [host_ratio("time", "VirtualDomain"),
            host_ratio("time", "VirtualDomain, zstd"),
            host_ratio("downtime", "VirtualDomain"),
            pair_ratio("Emptying a host", "cluster stop and start", 1),
            pair_ratio("On NFS", "failover", 2)]
claims = [row["quickmig ÷ VirtualDomain"] for row in section("README.md", "Figures")]
if claims != expected:
    sys.exit(f"FAIL: README.md has {claims}, and {PAGE} gives {expected}")
print(f"PASS: {len(claims)} figures")
PYTHON
