#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""On a node with quickmigd: its copy of the CIB has each change at once, takes
it from the diff, and ignores changes that Pacemaker has rejected."""
import os
import socket
import subprocess
import sys
from xml.etree import ElementTree


def ask(*words):
    """The answer, and whether the copy was patched since it was read."""
    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as connection:
        connection.connect("/run/quickmig/cib.sock")
        connection.send("\n".join(words).encode())
        patched, (file,), _, _ = socket.recv_fds(connection, 1, 1)
    text = os.pread(file, os.fstat(file).st_size, 0)
    os.close(file)
    return ElementTree.fromstring(text), patched == b"\1"


def run(*command, check=True):
    return subprocess.run(command, check=check, capture_output=True)


def content(cib):
    return [ElementTree.canonicalize(ElementTree.tostring(section),
                                     strip_text=True) for section in cib]


def version(cib):
    return cib.get("epoch"), cib.get("num_updates")


def compare(after):
    """With Pacemaker's own, at a moment when that does not change."""
    for _ in range(50):
        copy, _ = ask("query")
        real = ElementTree.fromstring(run("cibadmin", "--query").stdout)
        if version(copy) == version(real):
            break
    if content(copy) != content(real):
        sys.exit(f"the copy differs from the CIB after {after}")


def check_changes(count):
    from_diffs = 0
    for i in range(count):
        run("crm_attribute", "--name", "copy-test", "--update", str(i))
        part, patched = ask("select", "//nvpair[@name='copy-test']", "/cib")
        if part[0].get("value") != str(i) or len(part[1]) != 0:
            sys.exit(f"change {i}: {ElementTree.tostring(part)}")
        from_diffs += patched
    if from_diffs < count / 2:
        sys.exit(f"only {from_diffs} of {count} changes came from diffs")
    print(f"{from_diffs} of {count} changes came from diffs")


compare("the test so far")
check_changes(10)
if run("cibadmin", "--create", "--scope", "resources", "--xml-text",
       "<nonsense id='x'/>", check=False).returncode == 0:
    sys.exit("Pacemaker accepts an invalid resource")
compare("a rejected change")
run("cibadmin", "--replace", "--scope", "constraints", "--xml-text",
    run("cibadmin", "--query", "--scope", "constraints").stdout)
run("crm_attribute", "--name", "copy-test", "--delete")
compare("a replacement")
