# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""Pacemaker's tools and quickmig-pcmk.  The real ones run on a CIB file; only
what they would ask a daemon is answered here.

Each method returns the exit code, the errors and the output.
"""
import contextlib
import re
from datetime import UTC, datetime
from pathlib import Path

from lxml import etree

from .cib import parse, run_tool, text_of
from .kernel import SECOND

NO_SUCH = 105, "No such device or address", ""


def success(output=""):
    return 0, "", output


def option(argv, name, default=None):
    return argv[argv.index(name) + 1] if name in argv else default


def parent_kib(pid):
    """The private memory of the process that has started this one."""
    with contextlib.suppress(OSError, TypeError):       # it has ended
        parent = re.search(r"PPid:\s*(\d+)",
                           Path(f"/proc/{pid}/status").read_text())[1]
        return int(re.search(r"RssAnon:\s*(\d+)",
                             Path(f"/proc/{parent}/status").read_text())[1])
    return 0


class Tools:
    def __init__(self, world):
        self.world, self.cib = world, world.cib
        self.controller = world.controller

    def run(self, call):
        cib, argv = self.cib, call.args
        pending, cib.changed = cib.changed, False
        result = getattr(self, argv[0].replace("-", "_"))(call, argv)
        self.world.counts.update(
            tools=1, writes=int(cib.changed),
            reads=int(argv[0] == "crm_mon" or argv[1:] == ["query"]),
            simulations=int(argv[0] == "crm_simulate"))
        if call.program.startswith(("quickmigd", "quickmig-reporter")):
            self.world.counts |= {"daemon_kib": parent_kib(call.pid)}
        cib.changed |= pending
        return result

    def node(self, call):
        return self.world.nodes[option(call.args, "--node", call.node.name)]

    def await_quiet(self, milliseconds):
        yield 0.3
        yield self.controller.idle, max(int(milliseconds) / 1000 - 0.3, 0)

    def fence_history(self):
        history = etree.Element("fence_history")
        for name, wall in self.controller.fenced_at.items():
            etree.SubElement(
                history, "fence_event", target=name, status="success",
                completed=f"{datetime.fromtimestamp(wall, UTC):%F %TZ}")
        return text_of(history)

    def crm_mon(self, call, argv):
        code, errors, output = self.cib.read_with(argv)
        if not any(word.startswith("--include") for word in argv):
            output = output.replace("<status code",
                                    self.fence_history() + "<status code")
        return code, errors, output

    def crm_simulate(self, call, argv):
        return self.cib.read_with(argv, call.input)

    def crm_diff(self, call, argv):
        argv = [f"/proc/{call.pid}/fd/3" if arg == "/dev/fd/3" else arg
                for arg in argv]
        return run_tool.__wrapped__(argv, call.input, "", None)[:3]

    def cibadmin(self, call, argv):
        if "--query" not in argv:
            return self.cib.edit_with(argv, call.input)
        found = self.cib.root.xpath(option(argv, "--xpath", "/cib"))
        return success("".join(map(text_of, found))) if found else NO_SUCH

    def crm_attribute(self, call, argv):
        if option(argv, "--lifetime") == "reboot" and "--name" in argv:
            return self.attrd_updater(call, argv)
        if "--pattern" not in argv:
            return self.cib.edit_with(argv)
        self.cib.set_matching(self.node(call), option(argv, "--pattern"),
                              option(argv, "--update"))
        return success()

    def crm_resource(self, call, argv):
        if "--refresh" not in argv and "--cleanup" not in argv:
            return self.cib.edit_with(argv)
        operation = option(argv, "--operation", "")
        for name, executor in self.controller.executors.items():
            for history in self.cib.state(executor.node).findall("lrm/*/*"):
                resource = history.get("id")
                failed = history.xpath(
                    "*[contains(@id, '_last_failure_') and @rc-code != 0 and "
                    "starts-with(@operation, $name)]", name=operation)
                if (option(argv, "--node", name) == name and
                        option(argv, "--resource", resource) == resource):
                    executor.clear_failures(resource, operation)
                    if failed or "--refresh" in argv:
                        executor.forget(resource)
        return success()

    def attrd_updater(self, call, argv):
        node, name = self.node(call), option(argv, "--name")
        if "--query" not in argv:
            self.cib.set_attribute(node, name, option(argv, "--update"),
                                   "--private" in argv)
            return success()
        result = etree.Element("pacemaker-result")
        for (host, key), value in self.cib.attributes.items():
            if key == name and ("--all" in argv or host == node.name):
                etree.SubElement(result, "attribute", name=name, host=host,
                                 value=value)
        return success(text_of(result)) if len(result) else NO_SUCH

    def corosync_quorumtool(self, call, argv):
        members = self.world.corosync.members()
        return success(f"\nExpected votes: {len(self.world.nodes)}\n"
                       f"Total votes: {len(members)}\n"
                       f"Quorum: {self.world.corosync.votes_needed()}\n" +
                       "".join(f"{member} 1\n" for member in members))

    def sendmail(self, call, argv):
        self.world.inbox.receive(call.input)
        return success()

    def quickmig_pcmk(self, call, argv):
        match argv[1:]:
            case ["query"]:
                return success(self.cib.text())
            case ["query", section]:
                return success(text_of(self.cib.root.find(f".//{section}")))
            case ["select", whole, shallow]:
                found = self.cib.root.xpath(whole) + [
                    etree.Element(e.tag, e.attrib)
                    for e in self.cib.root.xpath(shallow)]
                return success(f"<cib>{''.join(map(text_of, found))}</cib>")
            case ["modify", "status"]:
                for pair in parse(call.input).iter("nvpair"):
                    self.cib.set_attribute(call.node, pair.get("name"),
                                           pair.get("value"))
            case ["delete-all", xpath] if "/transient_" in xpath:
                for name in self.cib.root.xpath(xpath + "/@name"):
                    self.cib.set_attribute(call.node, str(name), None)
            case ["delete-all", xpath] if xpath.startswith("/cib/status"):
                status, _, rest = xpath.partition(" | ")
                self.cib.remove(self.cib.root.xpath(status))
                if rest:
                    return self.cib.edit_with([*argv[:2], rest], call.input)
            case ["serve", _]:
                pass    # quickmigd has ended, and so has its input
            case ["dc-state"]:
                return success("S_IDLE\n" if self.controller.idle()
                               else "S_TRANSITION_ENGINE\n")
            case ["fencings"]:
                return success("".join(
                    f"d {int(wall * SECOND)} {name}\n" for name, wall in (
                        *self.controller.earlier_fencings,
                        *self.controller.fenced_at.items())) + "end\n")
            case ["fence-history", node]:       # 0.5.0
                time = self.controller.fenced_at.get(node, 0)
                end = int(time * SECOND)
                return success(f"{end} 0 {end}\n")
            case ["fence-devices", _]:
                return success("fence\n")
            case ["fail", node, resource]:
                self.controller.executors[node].fail(resource)
            case ["refresh", node, resource]:
                self.controller.executors[node].forget(resource)
            case ["delete", xpath] if xpath.startswith("/cib/status"):
                self.cib.remove(self.cib.root.xpath(xpath)[:1])
            case _:
                return self.cib.edit_with(argv, call.input)
        return success()
