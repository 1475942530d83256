# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""Runs a node's resource actions and records them, as Pacemaker does."""
import copy
import functools
import hashlib
import itertools
import re
import subprocess

from lxml import etree

from . import oracle
from .cib import child, parse, text_of
from .kernel import DIR
from .node import BUILD, PROGRAMS

OK, ERROR, NOT_RUNNING, UNKNOWN = 0, 1, 7, 193
PENDING, DONE = -1, 0
DC = "00000000-0000-4000-8000-000000000000"


@functools.cache
def reloadable(agent):
    text = subprocess.check_output(
        [BUILD / PROGRAMS[agent], "meta-data"], text=True,
        env={"QM_LOG_FILE": "/dev/null"})
    return {p.get("name"): p.get("reloadable") == "1"
            for p in parse(text).iter("parameter")}


def digest(parameters):
    element = etree.Element("parameters", dict(sorted(parameters.items())))
    return hashlib.md5(f" {text_of(element)}\n".encode()).hexdigest()


class Action:
    """An <rsc_op> of a transition graph."""

    def __init__(self, element, transition):
        self.transition = transition
        self.name = element.get("operation")
        self.primitive = dict(element.find("primitive").attrib)
        self.primitive.pop("long-id", None)
        self.resource = self.primitive["id"]
        self.given = dict(element.find("attributes").attrib)
        self.interval = int(self.meta("interval", 0))
        self.expected = int(self.meta("op_target_rc", 0))
        self.is_vm = self.primitive["type"] == "VirtualMachine"

    def meta(self, name, default=None):
        return self.given.get(f"CRM_meta_{name}", default)

    def parameters(self):
        return {k: v for k, v in self.given.items()
                if not k.startswith("CRM_meta_") and k != "crm_feature_set"}

    def replace_parameters(self, parameters):
        for name in self.parameters():
            del self.given[name]
        self.given.update(parameters)

    def digests(self):
        own, agent = self.parameters(), self.primitive["type"]
        if self.interval:
            own["CRM_meta_timeout"] = self.meta("timeout")
        result = {"op-digest": digest(own)}
        if agent in PROGRAMS and not self.interval:
            fixed = [p for p, can in reloadable(agent).items() if not can]
            result["op-force-restart"] = f" {' '.join(fixed)} "
            result["op-restart-digest"] = digest(
                {k: v for k, v in own.items() if k in fixed})
        return result


class Executor:
    def __init__(self, world, node):
        self.world, self.node, self.cib = world, node, world.cib
        self.calls = itertools.count(1)
        self.busy = set()               # resources
        self.monitors = {}              # resource: its recurring Action
        self.latest = {}                # resource: Action
        self.stop_parameters = {}       # resource: what its stop gets
        self.forgotten = set()          # once their action has ended
        self.unrecorded = set()         # their next result is lost
        self.started = set()            # of other providers

    def record(self, action, code, status=DONE, reason=""):
        name = action.name
        if name == "reload-agent":
            name = "start" if status == DONE else "monitor"
        key = f"{action.resource}_{name}_{action.interval}"
        transition = f"1:{action.transition}:{action.expected}:{DC}"
        ids = [key if action.interval else f"{action.resource}_last_0"]
        if name.startswith("migrate_"):
            ids = [key]
        elif name == "asyncmon":        # it also replaces the probe
            ids.append(f"{action.resource}_last_failure_0")
        elif status == DONE and code != action.expected:
            ids[bool(not action.interval):] = [
                f"{action.resource}_last_failure_0"]
        self.world.controller.recorded_at = int(self.world.kernel.wall)
        entry = {
            "operation_key": key, "operation": name, "on_node": self.node.name,
            "crm_feature_set": "3.10.2", "transition-key": transition,
            "transition-magic": f"{status}:{code};{transition}",
            "call-id": -1 if status == PENDING else next(self.calls),
            "rc-code": code, "op-status": status, "interval": action.interval,
            "last-rc-change": int(self.node.wall),
            "exit-reason": reason, **action.digests()}
        if name.startswith("migrate_"):
            for end in "migrate_source", "migrate_target":
                entry[end] = action.meta(end)
        history = child(self.cib.histories(self.node), "lrm_resource",
                        **action.primitive)
        for id_ in ids:
            child(history, "lrm_rsc_op", id=id_).attrib.update(
                {k: str(v) for k, v in entry.items()})

    def finish(self, action, code, reason):
        self.record(action, code, reason=reason)
        if code == action.expected:
            if not action.interval and action.name in (
                    "start", "reload-agent", "monitor"):
                self.stop_parameters[action.resource] = action.parameters()
            return
        self.cib.changed = True
        if action.interval or action.name in ("start", "stop", "asyncmon"):
            key = f"{action.resource}#{action.name}_{action.interval}"
            old = self.cib.attributes.get(
                (self.node.name, f"fail-count-{key}"), 0)
            self.cib.set_attribute(
                self.node, f"fail-count-{key}", "INFINITY"
                if action.name in ("start", "stop") else str(int(old) + 1))
            self.cib.set_attribute(self.node, f"last-failure-{key}",
                                   str(int(self.world.kernel.wall)))

    def pretend(self, action):
        if action.name in ("start", "stop"):
            self.world.log(f"{action.name} of {action.resource} on "
                           f"{self.node.name} returns {OK}")
        if action.name == "start":
            self.started.add(action.resource)
        if action.name == "stop":
            self.started.discard(action.resource)
            return OK
        return OK if action.resource in self.started else NOT_RUNNING

    def call_agent(self, action):
        """Returns its exit code and reason."""
        if action.primitive.get("provider") != "quickmig":
            return self.pretend(action), ""
        self.busy.add(action.resource)
        before = self.world.guest(action.resource).runs_in
        job = self.node.spawn([
            *self.world.agent_environment,
            *(f"OCF_RESKEY_{k}={v}" for k, v in action.given.items()),
            f"OCF_RESOURCE_INSTANCE={action.resource}",
            f"{DIR}/bin/ocf/{action.primitive['type']}", action.name])
        timeout = int(action.meta("timeout")) / 1000
        if action.is_vm and action.name == "stop":
            self.world.kernel.start(self.world.excuses.stopping(
                action.resource, self.node, job, timeout))
        yield job.ended, timeout
        self.busy.discard(action.resource)
        what = f"{action.name} of {action.resource}"
        self.world.log(f"{what} on {self.node.name} returns {job.code}")
        if self.node.up:
            oracle.check_action(self.world, self.node, action, job.code,
                                before)
            if job.code not in (OK, NOT_RUNNING):
                self.world.event(f"{what} fails on {self.node.name}")
        reasons = re.findall("^ocf-exit-reason:(.*)", job.output(), re.M)
        return job.code, "".join(reasons[-1:])

    def execute(self, action):
        """Returns whether the result is the expected one."""
        resource = action.resource
        if action.name in ("stop", "migrate_to", "cancel"):
            self.monitors.pop(resource, None)
        if action.name == "cancel":
            for entry in self.cib.histories(self.node).xpath(
                    f"*/*[@id='{resource}_monitor_{action.interval}']"):
                entry.getparent().remove(entry)
            return True
        if action.name in ("delete", "lrm_delete"):
            self.forget(resource)
            return True
        if resource in self.busy:
            yield lambda: resource not in self.busy
        if action.name == "stop" and resource in self.stop_parameters:
            action.replace_parameters(self.stop_parameters[resource])
        self.latest[resource] = action
        self.record(action, UNKNOWN, PENDING)
        code, reason = yield from self.call_agent(action)
        if not self.node.up:
            return False
        if resource in self.forgotten:
            self.forget(resource)
            return False
        if resource in self.unrecorded:
            self.unrecorded.remove(resource)
            changed = self.cib.changed
            self.forget(resource)
            self.cib.changed = changed
            return True
        self.finish(action, code, reason)
        if action.interval:
            self.monitors[resource] = action
            self.world.kernel.start(self.repeat(action, code))
        return code == action.expected

    def repeat(self, action, last):
        def wanted():
            return self.monitors.get(action.resource) is action
        while wanted():
            yield action.interval / 1000
            if not wanted() or action.resource in self.busy:
                continue
            code, reason = yield from self.call_agent(action)
            if action.resource in self.forgotten:
                self.forget(action.resource)
            if wanted() and code != last:
                self.finish(action, code, reason)
            last = code

    def forget(self, resource):
        if resource in self.busy:
            self.forgotten.add(resource)
            return
        self.forgotten.discard(resource)
        self.stop_parameters.pop(resource, None)
        self.monitors.pop(resource, None)
        self.cib.remove(self.cib.histories(self.node).xpath(
            "*[@id=$id]", id=resource))

    def clear_failures(self, resource, operation=""):
        self.cib.set_matching(
            self.node, f"^(fail-count|last-failure)-{resource}#{operation}",
            None)

    def fail(self, resource):
        action = copy.copy(self.latest[resource])
        action.name, action.interval, action.expected = "asyncmon", 0, OK
        self.finish(action, ERROR, "Simulated failure")
