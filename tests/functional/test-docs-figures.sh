#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# quick
#
# Each figure under "## Figures" in the README equals its source in
# doc/reference/performance.md.
set -eu -o pipefail
cd "${QM_SRC:?the source directory}"

# README row; README column; first cells of the row in performance.md; its column,
# or a sum of columns.  There, an empty first cell repeats the one above it.
sources() {
    cat <<'TABLE'
live migration downtime, idle guest; VirtualDomain; 700 MB | VirtualDomain, parallel; downtime
live migration downtime, idle guest; quickmig; 700 MB | vault; downtime
downtime of a direct migration; VirtualDomain; 700 MB | VirtualDomain, parallel; downtime
downtime of a direct migration; quickmig; 700 MB | direct; downtime
total migration time, idle guest; VirtualDomain; 700 MB | VirtualDomain, parallel; total
total migration time, idle guest; quickmig; 700 MB | vault; total
total time of a direct migration; VirtualDomain; 700 MB | VirtualDomain, parallel; total
total time of a direct migration; quickmig; 700 MB | direct; total
total time, guest dirties memory faster than the link; VirtualDomain; busy | VirtualDomain, auto-converge; total
total time, guest dirties memory faster than the link; quickmig; busy | vault; total
failover, from fencing to the guest's first reply; VirtualDomain; VirtualDomain; QEMU starts + guest answers
failover, from fencing to the guest's first reply; quickmig;      quickmig;      QEMU starts + guest answers
TABLE
}

python3 - <(sources) <<'PYTHON'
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


def read(path):
    with open(path, encoding="utf-8") as file:
        return file.read()


section = read("README.md").partition("\n## Figures\n")[2].split("\n## ")[0]
measured = list(rows(read(PAGE)))
sources = {}
for line in read(sys.argv[1]).splitlines():
    label, column, start, columns = (part.strip() for part in line.split(";"))
    sources[label, column] = start, columns.split(" + ")

errors = []
checked = 0
for header, (label, *figures) in rows(section):
    for column, figure in zip(header[1:], figures):
        where = f'README.md, "{label}", column {column}'
        if (label, column) not in sources:
            errors.append(f"{where}: this test lists no source for it")
            continue
        start, columns = sources.pop((label, column))
        key = start.split(" | ")
        found = [dict(zip(names, row)) for names, row in measured
                 if row[:len(key)] == key and set(columns) <= set(names)]
        if len(found) != 1:
            errors.append(f'{PAGE} has {len(found)} rows "{start}" with {columns}')
            continue
        cells = [found[0][name] for name in columns]
        if milliseconds(figure) != sum(map(milliseconds, cells)):
            errors.append(f"{where}: {figure}, but {PAGE} has {' + '.join(cells)}")
        checked += 1
errors += [f'README.md lacks "{label}", column {n}' for label, n in sources]

if errors:
    sys.exit("\n".join(f"FAIL: {error}" for error in errors))
print(f"PASS: {checked} figures")
PYTHON
