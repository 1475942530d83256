# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""The CIB and the node attributes, and Pacemaker's real tools on a copy."""
import functools
import os
import re
import subprocess
from pathlib import Path

from lxml import etree

from .kernel import DIR
from .node import BUILD

EMPTY = """<cib validate-with="pacemaker-3.7" crm_feature_set="3.10.2"
admin_epoch="0" epoch="1" num_updates="0" have-quorum="1" dc-uuid="1">
<configuration><crm_config><cluster_property_set id="cib-bootstrap-options">
<nvpair id="name" name="cluster-name" value="sim"/>
</cluster_property_set></crm_config><nodes/>
<resources><primitive id="fence" class="stonith" type="fence_sim"/></resources>
<constraints/><rsc_defaults><meta_attributes id="defaults">
<nvpair id="sticky" name="resource-stickiness" value="100"/>
</meta_attributes></rsc_defaults></configuration><status/></cib>"""
FILE = Path(DIR, "cib.xml")
PARSER = etree.XMLParser(remove_blank_text=True)


def parse(text):
    return etree.fromstring(text.encode(), PARSER)


def text_of(element):
    return etree.tostring(element, encoding="unicode")


def child(parent, tag, **attributes):
    """Finds or adds it."""
    for element in parent.iterchildren(tag):
        if all(element.get(k) == v for k, v in attributes.items()):
            return element
    return etree.SubElement(parent, tag, attributes)


@functools.lru_cache(maxsize=4096)
def run_tool(argv, text, cib, _time):
    """Returns the exit code, the errors, the output and the new CIB."""
    FILE.write_text(cib)
    with open(os.memfd_create("input"), "w+") as source:
        source.write(text)
        source.seek(0)
        done = subprocess.run(
            argv, stdin=source, capture_output=True, text=True, env={
                "PATH": f"{BUILD}/src/pacemaker:/usr/sbin:/usr/bin",
                "LD_PRELOAD": f"{BUILD}/tests/sim/.libs/clock.so",
                "CIB_file": FILE, "CIB_shadow_dir": DIR, "TZ": "UTC0"})
    return done.returncode, done.stderr, done.stdout, FILE.read_text()


class Cib:
    def __init__(self, kernel):
        self.kernel = kernel
        self.root = parse(EMPTY)
        self.attributes = {}            # (node, name): value
        self.changed = True             # since the scheduler's last run

    def text(self):
        return text_of(self.root)

    def run(self, argv, text, cib):
        timed = re.search("date_expression|last-failure-", text + cib)
        return run_tool(tuple(argv), text, cib, timed and int(self.kernel.now))

    def read_with(self, argv, text=""):
        """Validation takes most of a tool's time, and edit_with() does it."""
        cib = re.sub('validate-with="[^"]*"', 'validate-with="none"',
                     text or self.text())
        return self.run(argv, cib, cib)[:3]

    def edit_with(self, argv, text=""):
        """The tool sees the status only if it needs it, for the cache."""
        status = self.root.find("status")
        if "--move" not in argv:
            self.root.replace(status, etree.Element("status"))
        before = text_of(self.root[0])
        *result, new = self.run(argv, text, self.text())
        self.root = parse(new)
        self.root.attrib.pop("cib-last-written", None)
        self.root.replace(child(self.root, "status"), status)
        self.changed |= text_of(self.root[0]) != before
        return result

    def add(self, section, xml):
        self.root[0].find(section).append(parse(xml))
        self.changed = True

    def remove(self, elements):
        for element in list(elements):
            element.getparent().remove(element)
            self.changed = True

    def state(self, node):
        return child(self.root.find("status"), "node_state", id=str(node.id),
                     uname=node.name)

    def histories(self, node):
        return child(child(self.state(node), "lrm", id=str(node.id)),
                     "lrm_resources")

    def set_attribute(self, node, name, value, private=False):
        """A value of None deletes it."""
        old = self.attributes.pop((node.name, name), None)
        if value is not None:
            self.attributes[node.name, name] = value
        if private or old == value:
            return
        pairs = child(
            child(self.state(node), "transient_attributes", id=str(node.id)),
            "instance_attributes", id=f"status-{node.id}")
        pair = child(pairs, "nvpair", name=name,
                     id=f"status-{node.id}-{name.replace('#', '.')}")
        if value is None:
            pairs.remove(pair)
        else:
            pair.set("value", value)
        pairs[:] = sorted(pairs, key=lambda p: p.get("name"))
        self.changed = True

    def set_matching(self, node, pattern, value):
        for host, name in list(self.attributes):
            if host == node.name and re.search(pattern, name):
                self.set_attribute(node, name, value)
