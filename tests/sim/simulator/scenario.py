# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""Reads scenarios; doc/internals/simulated-cluster.md has the syntax."""
import dataclasses
import shlex


@dataclasses.dataclass
class Step:
    where: str
    words: list
    sweep: list = None          # its promises, if faults are injected here
    code: int = 0
    events: list = dataclasses.field(default_factory=list)
    patterns: list = dataclasses.field(default_factory=list)


@dataclasses.dataclass
class Scenario:
    name: str
    violation: str = None       # with which it must fail
    steps: list = dataclasses.field(default_factory=list)
    long: bool = False          # tests/run needs --all for it


def read(path):
    scenarios = []
    for number, line in enumerate(path.read_text().splitlines(), 1):
        mark, _, rest = line.strip().partition(" ")
        if mark in ("", "#"):
            continue
        if mark == "scenario":
            scenarios.append(Scenario(f"{path.stem}/{rest}"))
            continue
        steps = scenarios[-1].steps
        if mark == ">":
            steps[-1].events.append(rest)
        elif mark == "~":
            steps[-1].patterns.append(rest)
        elif mark == "exit":
            steps[-1].code = int(rest)
        elif mark == "sweep":
            steps[-1].sweep = rest.split()
        elif mark == "long":
            scenarios[-1].long = True
        elif mark == "violates":
            scenarios[-1].violation = rest
        else:
            steps.append(Step(f"{path.name}:{number}", shlex.split(line)))
    return scenarios


def text(scenario):
    """Only its steps, without expectations."""
    return "\n".join([f"scenario {scenario.name.rpartition('/')[2]}", *(
        shlex.join(s.words).replace("'&'", "&") for s in scenario.steps)])
