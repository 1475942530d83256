#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""Checks rules of architecture.md: XML, parameters, link cycles and folders.

structure.py BUILD FILE... prints the violations.
"""
import re
import subprocess
import sys
from pathlib import Path

XML_LAYERS = ("src/base/", "src/domain/", "src/pacemaker/", "src/virt/")
XML = re.compile(r"\b_?xml[A-Z]\w*|<libxml/|xml-walk\.h|\bqm__walk_\w+")
# Elsewhere, a qm_params is a copy of one that src/config has made.
PARAMS = (r"\(qm_params\)|\bqm_params\s+\w+\s*=\s*\{|_new0?\(qm_params\b"
          r'|"OCF_RESKEY_({})\b')
CYCLE_MAX = 5


def check_text(files):
    table = Path("src/config/param-table.c").read_text()
    names = re.findall(r'\{\s*(?:\.name = )?"(\w+)",', table)
    assert "stop_action" in names, "cannot read the parameter table"
    params = re.compile(PARAMS.replace("{}", "|".join(names)))
    for file in files:
        code = re.sub(r"/\*.*?\*/", "", Path(file).read_text(), flags=re.S)
        if not file.startswith(XML_LAYERS) and (found := XML.search(code)):
            yield f"{file}: {found[0]}: use a typed model instead of XML"
        if "/config/" not in file and (found := params.search(code)):
            yield f"{file}: {found[0]}: only src/config builds parameters"


def call_graph(build, files):
    """Maps each source to those whose functions, not tables, it uses."""
    objects = {}
    for file in map(Path, files):
        # Automake prefixes the objects of a program that has its own flags.
        for pattern in ".libs/{}.o", "{}.o", "quickmig*-{}.o", "*[A-Z]*-{}.o":
            found = (build / file.parent).glob(pattern.format(file.stem))
            if path := min(found, key=lambda p: len(p.name), default=None):
                objects[f"{path}:"] = str(file)
                break
    assert len(objects) > 0.98 * len(files), "the build is incomplete"
    listing = subprocess.check_output(
        ["nm", "-AgP", *(name[:-1] for name in objects)], text=True)
    symbols = [line.rsplit(": ", 1) for line in listing.splitlines()]
    symbols = [(objects[f"{o}:"], *rest.split()[:2]) for o, rest in symbols]
    homes = {name: file for file, name, kind in symbols if kind == "T"}
    graph = {file: set() for file in objects.values()}
    for file, name, kind in symbols:
        if kind == "U" and name in homes:
            graph[file].add(homes[name])
    return graph


def reachable(graph, start):
    seen, pending = {start}, [start]
    while pending:
        new = graph[pending.pop()] - seen
        seen |= new
        pending += new
    return seen


def check_cycles(graph):
    reach = {file: reachable(graph, file) for file in graph}
    cycles = {frozenset(b for b in reach[a] if a in reach[b]) for a in graph}
    for cycle in cycles:
        if len(cycle) > CYCLE_MAX:
            yield f"{min(cycle)}: link cycle of {' '.join(sorted(cycle))}"


def folder_ranks():
    """By the rows "| ops | ... | `folder` ..." of architecture.md."""
    page = Path(__file__).parents[2] / "doc/internals/architecture.md"
    rows = re.findall(r"(?m)^\| `(ops|engine)` \|.*\|(.*)\|$",
                      page.read_text())
    folders = [(layer, folder) for layer, cell in rows
               for folder in re.findall(r"`(\w+)`", cell)]
    return {folder: rank for rank, folder in enumerate(folders, 1)}


def includes(files):
    """Maps each file to the headers that it names by their folders."""
    return {file: {f"src/{name}" for name in re.findall(
        r'(?m)^#include "(.*/.*)"', Path(file).read_text())} for file in files}


def check_order(graph, verb):
    ranks = folder_ranks()

    def rank(file):
        _, layer, folder, *rest = file.split("/")
        return ranks.get((layer, folder)) if rest else 0

    for layer in "src/ops/", "src/engine/":
        own = {file for file in graph if file.startswith(layer)}
        for file in sorted(own):
            if rank(file) is None:
                yield f"{file}: architecture.md does not list its folder"
            elif later := [other for other in graph[file] & own
                           if (rank(other) or 0) > rank(file)]:
                yield f"{file}: it {verb} a later folder: {' '.join(later)}"


def main(build, *files):
    graph = call_graph(Path(build), [f for f in files if f.endswith(".c")])
    for violation in (*check_text(files), *check_cycles(graph),
                      *check_order(graph, "calls"),
                      *check_order(includes(files), "includes")):
        print(violation)


main(*sys.argv[1:])
