# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""Read the state on which the playbooks' guards depend.

A failed query is an error: it must never look like "no VMs" or "no cluster".
"""

from __future__ import annotations

import hashlib
import re
import socket
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

from ansible.module_utils.basic import AnsibleModule

DOCUMENTATION = """
module: node_facts
short_description: Read a host's cluster configuration and running VMs
description: Sets the fact C(quickmig_node). It also works on a bare host.
author: the quickmig authors
"""

STATE = Path("/var/lib/quickmig-ansible")
COROSYNC_CONF = Path("/etc/corosync/corosync.conf")
# quickmigd's scratch domains have no guest.
SCRATCH_DOMAINS = ("quickmig-migration-test", "quickmig-probe",
                   "quickmig-rehearsal")


def read(path: Path | str) -> bytes:
    try:
        return Path(path).read_bytes()
    except FileNotFoundError:
        return b""


def output(module: AnsibleModule, *argv: str) -> str:
    return module.run_command(["timeout", "120", *argv], check_rc=True)[1]


def is_packaged_default(module: AnsibleModule, conf: bytes) -> bool:
    """Debian's packages start a one-node cluster, which may be replaced."""
    query = ["dpkg-query", "-W", "-f=${Conffiles}", "corosync"]
    digest = hashlib.md5(conf, usedforsecurity=False).hexdigest()
    return f"{COROSYNC_CONF} {digest}" in module.run_command(query)[1]


def configuration(module: AnsibleModule) -> dict[str, Any]:
    conf = read(COROSYNC_CONF)
    if conf and is_packaged_default(module, conf):
        conf = b""

    def values(key: str) -> list[str]:
        return re.findall(rf"^\s*{key}:\s*(\S+)", conf.decode(), re.MULTILINE)

    name = "".join(values("cluster_name"))
    has_resources = b"<primitive" in read("/var/lib/pacemaker/cib/cib.xml")
    return {
        "configured": bool(conf) or has_resources,
        "ours": bool(name) and read(STATE / "cluster").decode() == name,
        "cluster_name": name,
        "cluster_uuid": "".join(values("cluster_uuid")),
        "members": values("name"),
        "links": len(set(re.findall(rb"(?m)^\s*ring(\d)_addr:", conf))),
        "quorum_sync_timeout": "".join(values("sync_timeout")),
        "quorum_device": "".join(values("host")),
        "has_resources": has_resources,
        "sbd": bool(
            re.search(rb'(?m)^SBD_DEVICE="?/', read("/etc/default/sbd"))
        ),
    }


def is_active(module: AnsibleModule, unit: str) -> bool:
    return module.run_command(["systemctl", "is-active", unit])[0] == 0


def pacemaker(module: AnsibleModule) -> dict[str, Any]:
    running = is_active(module, "pacemaker")
    status = cib = ElementTree.Element("none")
    if running:
        status = ElementTree.fromstring(
            output(module, "crm_mon", "--output-as=xml")
        )
        cib = ElementTree.fromstring(output(module, "cibadmin", "--query"))

    def nodes(flag: str) -> list[str]:
        return [
            n.attrib["name"]
            for n in status.findall(f"nodes/node[@{flag}='true']")
        ]

    return {
        "running": running,
        "online": sorted(set(nodes("online")) - set(nodes("pending"))),
        "standby": nodes("standby"),
        "sbd_runs": is_active(module, "sbd"),
        "watchdog_wait": "".join(
            pair.attrib["value"]
            for pair in cib.iterfind(
                ".//crm_config//nvpair[@name='stonith-watchdog-timeout']"
            )
        ),
        "fence_levels": [n.get("id") for n in cib.iter("fencing-level")],
        "fence_devices": {
            device.get("id"): [
                f"{pair.get('name')}={pair.get('value')}"
                for pair in device.findall("instance_attributes/nvpair")
            ]
            for device in cib.findall(".//primitive[@class='stonith']")
        },
    }


def running_vms() -> list[str]:
    """Read the process list, which is right even while libvirt is down."""
    names = []
    for process in Path("/proc").glob("[0-9]*"):
        try:
            line = (process / "cmdline").read_bytes().decode(errors="replace")
        except (FileNotFoundError, ProcessLookupError):
            continue
        if not re.match(r"([^\0]*/)?(qemu-system-\w+|qemu-kvm|kvm)\0", line):
            continue
        if "\0-machine\0none," in line:  # libvirt's capability probe
            continue
        name = re.search(r"\0-name\0(?:guest=)?([^,\0]+)", line)
        names.append(name[1] if name else f"process {process.name}")
    return sorted(name for name in names if name not in SCRATCH_DOMAINS)


def idle_watchdogs(root: Path = Path("/sys/class/watchdog")) -> list[str]:
    """The hardware watchdogs that no program uses.  Opening one arms it."""
    names = [
        device.name
        for device in sorted(root.glob("watchdog*"))
        if read(device / "state") == b"inactive\n"
        and read(device / "identity") != b"Software Watchdog\n"
    ]
    if "watchdog0" in names:
        names.append("watchdog")
    return [f"/dev/{name}" for name in names]


def main() -> None:
    module = AnsibleModule(argument_spec={}, supports_check_mode=True)
    if not module.get_bin_path("dpkg-query"):
        module.fail_json(msg="These playbooks support only Debian.")
    query = [
        "dpkg-query",
        "-W",
        "-f=${db:Status-Status} ${Package}\n",
        "*quickmig",
    ]
    facts = {
        **configuration(module),
        **pacemaker(module),
        "vms": running_vms(),
        "idle_watchdogs": idle_watchdogs(),
        "packages": re.findall(
            r"(?m)^installed (\S+)", module.run_command(query)[1]
        ),
        "hostname": socket.gethostname(),
        "boot_id": read("/proc/sys/kernel/random/boot_id").decode().strip(),
        "tested_fencing": read(STATE / "tested-fencing").decode(),
        "updating": (STATE / "updating").exists(),
        "reboot_required": Path("/run/reboot-required").exists(),
    }
    module.exit_json(changed=False, ansible_facts={"quickmig_node": facts})


if __name__ == "__main__":
    main()
