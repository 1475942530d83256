# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""Clusters as CIB files, changed and run by Pacemaker's own tools."""
import json
import os
import shutil
import subprocess
import tempfile
import xml.etree.ElementTree as ET

VM = "ocf:quickmig:VirtualMachine"
DUMMY = "ocf:pacemaker:Dummy"
FENCE = "stonith:fence_lab"


class Restless(Exception):
    """The scheduler never becomes idle, or its transition is invalid."""


def add(parent, tag, **attributes):
    return ET.SubElement(parent, tag, {
        name.rstrip("_").replace("_", "-"): str(value)
        for name, value in attributes.items()})


def pairs(parent, tag, **values):
    name = f"of-{parent.get('id', 'cluster')}-{tag}-{len(parent)}"
    holder = add(parent, tag, id=name)
    for key, value in values.items():
        add(holder, "nvpair", id=f"{name}-{len(holder)}", value=value,
            name=key if "-" in key else key.replace("_", "-"))


class Config:
    """The XML of a cluster whose nodes n1, n2 ... are online."""

    def __init__(self, nodes, memory=8, **properties):
        self.root = ET.fromstring(subprocess.check_output(
            ["cibadmin", "--empty"]))
        self.root.set("have-quorum", "1")
        self.nodes = [f"n{i + 1}" for i in range(nodes)]
        pairs(self.section("crm_config"), "cluster_property_set", **properties)
        for i, name in enumerate(self.nodes, 1):
            pairs(add(self.section("nodes"), "node", id=i, uname=name),
                  "utilization", memory=memory)
            add(self.root.find("status"), "node_state", id=i, uname=name,
                crmd="online", join="member",
                expected="member").set("in_ccm", "true")
        self.primitive("fence", FENCE)

    def section(self, name):
        found = self.root.find(f"configuration/{name}")
        return found if found is not None else add(self.root[0], name)

    def parent(self, tag, name, **meta):
        element = add(self.section("resources"), tag, id=name)
        pairs(element, "meta_attributes", **meta)
        return element

    def primitive(self, name, agent=VM, parent=None, memory=0, **meta):
        kind = dict(zip(("class_", "provider", "type") if agent != FENCE else
                        ("class_", "type"), agent.split(":")))
        element = add(self.section("resources") if parent is None else parent,
                      "primitive", id=name, **kind)
        meta.setdefault("resource_stickiness", 100)
        meta.setdefault("allow_migrate", str(agent == VM).lower())
        pairs(element, "meta_attributes", **meta)
        pairs(element, "instance_attributes", name=name)
        pairs(element, "utilization", memory=memory)
        add(add(element, "operations"), "op", id=f"{name}-monitor",
            name="monitor", interval="10s")

    def constraint(self, kind, name, **attributes):
        return add(self.section("constraints"), f"rsc_{kind}", id=name,
                   **attributes)

    def attributes(self, node, **values):
        pairs(self.root.find(f".//node[@uname='{node}']"),
              "instance_attributes", **values)

    def transient(self, node, **values):
        state = self.root.find(f".//node_state[@uname='{node}']")
        holder = state.find("transient_attributes")
        if holder is None:
            holder = add(state, "transient_attributes", id=f"status-{node}")
        pairs(holder, "instance_attributes", **values)


class Cluster:
    """A CIB file.  It records what its transitions do to the resources."""

    def __init__(self, source):
        fd, self.path = tempfile.mkstemp(suffix=".xml")
        os.close(fd)
        if isinstance(source, Cluster):
            shutil.copy(source.path, self.path)
        else:
            ET.ElementTree(source.root).write(self.path)
        self.places = {}  # resource: nodes
        self.stops = set()  # resource and node; migrations do not count
        self.migrated = set()

    def __del__(self):
        os.unlink(self.path)

    def tool(self, *argv):
        return subprocess.check_output(
            argv, env={**os.environ, "CIB_file": self.path}, timeout=120)

    def edit(self, function):
        """Calls it with the Config."""
        config = Config.__new__(Config)
        config.root = ET.parse(self.path).getroot()
        function(config)
        ET.ElementTree(config.root).write(self.path)

    def transition(self):
        """True if it did anything."""
        try:
            result = ET.fromstring(self.tool(
                "crm_simulate", "--simulate", "--in-place", "--output-as=xml",
                "--xml-file", self.path))
        except subprocess.CalledProcessError as error:
            if b"<revised_cluster_status>" in error.output:
                raise Restless from error
            raise
        done = [(a.get("resource").split(":")[0], a.get("op"), a.get("node"))
                for a in result.iterfind("transition/rsc_action")]
        migrated = {(r, node) for r, op, node in done if op == "migrate_to"}
        self.migrated |= {r for r, _ in migrated}
        self.stops |= {(r, node) for r, op, node in done
                       if op == "stop"} - migrated
        self.places = {}
        for r in result.find("revised_cluster_status").iter("resource"):
            self.places.setdefault(r.get("id").split(":")[0], set()).update(
                node.get("name") for node in r.iter("node"))
        return any(op != "monitor" for _, op, _ in done)

    def settle(self):
        if all(self.transition() for _ in range(5)):
            raise Restless
        return self

    def fail(self, node):
        self.tool("crm_simulate", "--in-place", "--quiet", "--node-fail", node,
                  "--xml-file", self.path)
        self.transition()  # it may do nothing but fence
        return self.settle()

    def idle(self):
        """A copy after the pending transition, with nothing recorded."""
        copy = Cluster(self).settle()
        copy.stops, copy.migrated = set(), set()
        return copy

    def node(self, resource):
        return min(self.places[resource], default=None)

    def move(self, resource, node):
        self.tool("crm_resource", "--move", "-r", resource, "-N", node, "-Q")

    def clear(self, resource):
        self.tool("crm_resource", "--clear", "-r", resource, "-Q")

    def standby(self, node, value="on"):
        self.tool("crm_attribute", "--type", "nodes", "--node", node, "--name",
                  "standby", "--update", value)

    def plan(self, *args):
        with open(self.path, "rb") as cib:
            return json.loads(subprocess.check_output(
                [os.environ["QM_BUILD"] + "/tests/functional/planner-tool",
                 *args], stdin=cib, timeout=300))
