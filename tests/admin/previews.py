# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""Compares what plan and --dry-run predict with what the command then does."""
import collections

from watch import Violation

# where: {resource: node} of all that run; rebooted: names of VMs
Outcome = collections.namedtuple("Outcome", "succeeds where rebooted")


def predict(report, code, where, force):
    """From the JSON and the exit code of a preview; `where` as it was then."""
    accepted = code == 0 or force and report.get("can_force", False)
    where, rebooted = dict(where), set()
    if not accepted:  # plan also fails for a VM that is there already
        return Outcome("to" in report and report["from"] == report["to"],
                       where, rebooted)
    for effect in report["effects"]:
        resource = effect["resource"]
        if effect["action"] == "stop":
            where.pop(resource, None)
        elif effect["action"] in ("start", "move", "migrate"):
            where[resource] = effect["to"]
        if effect["reboot"]:
            rebooted.add(resource)
    stranded = any(move["to"] is None and move["resource"] in where and
                   where[move["resource"]] != report["node"]
                   for move in report.get("moves", ()))
    return Outcome(not stranded, where, rebooted)


def compare(command, predicted, real):
    for field, expected, seen in zip(Outcome._fields, predicted, real):
        if expected != seen:
            raise Violation(f"the preview of {command} was wrong: '{field}' "
                            f"is {seen}, not {expected}")
