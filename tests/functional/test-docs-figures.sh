#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# quick
#
# Each range under "## Figures" in the README covers all cases of the table of migrations
# in doc/reference/performance.md, against VirtualDomain's best result in that case.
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


def ratios(measured, method, figure):
    for row in measured:
        if row["method"].startswith(method):
            yield milliseconds(row[figure]) / min(
                milliseconds(peer[figure]) for peer in measured
                if peer["case"] == row["case"]
                and peer["method"].startswith("VirtualDomain"))


measured = [row for row in section(PAGE, "Migration") if "downtime" in row]
claims = {row["quickmig ÷ VirtualDomain"]: row
          for row in section("README.md", "Figures")}
errors = []
for figure in ("downtime", "network outage", "total time"):
    for column, method in (("through the vault", "vault"), ("direct", "direct")):
        found = list(ratios(measured, method, figure))
        expected = f"{min(found):.1f} to {max(found):.1f}"
        if claims[figure][column] != expected:
            errors.append(f"FAIL: README.md, {figure}, {column}: not {expected}")
if errors:
    sys.exit("\n".join(errors))
print(f"PASS: {len(measured)} measurements")
PYTHON
