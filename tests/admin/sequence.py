# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""The table of actions, and the rounds that a seed makes from it.

A round is one new VM and a sequence of actions on it. It depends only on the
seed and its number, so it can be repeated without the rounds before it.

A VM's situation is a set of tags. The table predicts them only to choose
useful actions: the oracle never compares the product with a prediction.
"""
import collections
import random

# Kinds of disk, and their tags.
DISKS = {"lun": {"lun"}, "raw": {"raw"}, "qcow2": {"qcow2"},
         "chain": {"chain"}, "vhost": {"lun", "vhost"},
         "volume": {"qcow2", "volume"}, "block": {"block"},
         "rbd": {"rbd"}}
VAULTS = ("lun", "dir", "ceph")
CEPH = ("rbd", "ceph")  # these need a lab with Ceph
# Observed after every action. "up": the VM has a QEMU.
STATES = {"up", "running", "paused", "crashed", "pmsuspended"}
MISTAKE = 0.05  # relative weight of an action that makes no sense now

# needs:    "tag" or "!tag"; with "?" the action is sometimes tried regardless
# effects:  "+tag" or "-tag"; "=state" is the expected state of the guest
# variants: one is chosen, and passed to the function in actions.py
Action = collections.namedtuple("Action", "weight needs effects variants",
                                defaults=("", "", ""))
MANAGED = "!plain !unmanaged"
# Block devices and RBD images are only sampled, which misses most changes of
# the disk log.
OFFLINE = "!up !wanted !snapshot !no-disk !block !rbd"
TOOLS = "quickmig quickmig crm pcs"

ACTIONS = {
    # Power and placement
    "start": Action(24, f"!up? {MANAGED}", "=running +wanted", TOOLS),
    "stop": Action(20, f"up? {MANAGED}", "=off -wanted", TOOLS),
    "shutdown": Action(3, "up? !plain? !unmanaged?", "=off -wanted"),
    "poweroff": Action(2, "up? !plain? !unmanaged?", "=off -wanted"),
    "reboot": Action(2, "up? !plain? !unmanaged?", "=running"),
    "discard": Action(2, "!up?"),
    "move": Action(10, f"up? {MANAGED} !standby?", "",
                   "live quick force crm pcs slow-qemu"),
    "checked-move": Action(3, f"running {MANAGED} !standby !busy"),
    "review": Action(1, "", ""),
    "verify": Action(5, "!plain?", "", "whole interrupted"),
    "lose-uplink": Action(2, f"running {MANAGED} !standby !busy"),
    "interrupt": Action(3, f"up {MANAGED}", "", "move stop"),
    "standby": Action(5, "up !standby", "+standby", f"{TOOLS} force"),
    "online": Action(12, "standby", "-standby", TOOLS),
    "node-failure": Action(2, f"up {MANAGED} !standby", "=running"),
    # Cluster configuration
    "reprobe": Action(3, "!plain", "", "cleanup refresh"),
    "set-parameter": Action(3, "!plain", "", "mode=quick mode=live threads=1 "
                            "stop_action=shutdown on_restore_failure=block "
                            "downtime_limit=500ms compress=gzip"),
    "tune": Action(3, "!plain", "", "downtime_limit=0.5s max_throttle=80% "
                   "threads= compress=lz4 stop_action=shutdwn"),
    "unmanage": Action(2, MANAGED, "+unmanaged", "is-managed maintenance"),
    "manage": Action(16, "unmanaged", "-unmanaged"),
    "unprotect": Action(3, f"up {MANAGED} !standby", "+plain"),
    "protect": Action(20, "plain?", "-plain"),
    "old-cib": Action(3, "!standby !unmanaged", "-plain =running +wanted"),
    "recreate-resource": Action(1, MANAGED),
    "restart": Action(3, "up", "", "libvirtd quickmigd"),
    # Guest states
    "suspend": Action(4, "running", "=paused +halted"),
    "resume": Action(8, "paused !io-error", "=running"),
    "sleep": Action(3, "running !hung-agent !busy !slept",
                    "=pmsuspended +halted +slept"),
    "wake": Action(4, "pmsuspended", "=running"),
    "panic": Action(3, f"running {MANAGED}", "", "restart preserve"),
    "hang-agent": Action(6, "running !hung-agent", "+hung-agent"),
    "freeze": Action(2, "running !hung-agent", "+busy"),
    "end-guest": Action(4, f"running {MANAGED}", "",
                        "destroy shutdown reset save"),
    # libvirt
    "virsh": Action(3, "up !plain", "", "managedsave undefine define dump"),
    "virsh-migrate": Action(3, f"up {MANAGED} !standby !vhost"),
    "virsh-create": Action(8, "!up !wanted !snapshot !no-disk !no-vault "
                           f"{MANAGED}", "=running +wanted"),
    # Without a vault nobody records that a disk has changed.
    # Over a block device, a cold boot needs "vault edit --noted-disks".
    "snapshot": Action(4, "up !snapshot !plain !no-vault !block", "+snapshot"),
    "blockcommit": Action(8, "up snapshot !no-vault", "-snapshot"),
    "blockcopy": Action(3, "up !snapshot !plain !io-error !no-vault", "",
                        "lun raw"),
    "backup-job": Action(2, "running", "+busy"),
    # Definitions
    "edit": Action(3, "!plain", "", "title from-running truncated"),
    "edit-with-libvirt": Action(3, "running !plain !no-vault"),
    "show": Action(2, "!plain?", "", "show uri history"),
    "console": Action(2, "running? !plain"),
    "resize": Action(2, "!plain !snapshot !no-disk !lun !block"),
    "remove": Action(2, f"running {MANAGED} !standby !snapshot !no-vault "
                     "!old-vault !vhost", "", "unconfirmed confirmed"),
    "set-priority": Action(2, "!plain?"),
    "release": Action(2, "!up? !plain"),
    "move-disk": Action(5, "running? !snapshot? !plain !io-error !no-vault",
                        "", "lun raw qcow2"),
    "attach": Action(2, "!plain !attached", "+attached"),
    "detach": Action(4, "!plain attached", "-attached"),
    "steal": Action(3, "!plain", "", "attach-disk attach-vault edit vault"),
    "clone": Action(4, "!plain !no-vault !no-disk", "",
                    "protect alias resource"),
    # Disks
    "back-up-disk": Action(3, "!no-disk"),
    "restore-disk": Action(20, OFFLINE, "", "overwrite rename"),
    "edit-disk": Action(5, OFFLINE),
    "revert-image": Action(10, f"{OFFLINE} qcow2"),
    "commit-image": Action(10, f"{OFFLINE} chain"),
    "grow-image": Action(3, f"{OFFLINE} !lun"),
    "hide-disk": Action(4, OFFLINE, "+no-disk"),
    "return-disk": Action(16, "no-disk", "-no-disk"),
    "write-protect": Action(3, f"running lun !vhost !snapshot {MANAGED}",
                            "+io-error =paused"),
    "write-enable": Action(30, "io-error", "-io-error =running"),
    "restart-target": Action(1, "!io-error !no-disk !plain"),
    "share-fault": Action(4, f"running {MANAGED} !no-vault !old-vault", "",
                          "hang full cut-off"),
    # Vaults
    "back-up-vault": Action(6, "!no-vault !vault-copy", "+vault-copy"),
    "restore-vault": Action(6, "vault-copy !plain", "+old-vault -no-vault"),
    "delete-vault": Action(3, "!no-vault !plain", "+no-vault"),
    "create-vault": Action(6, "no-vault? up !plain", "+old-vault -no-vault"),
    "rebuild-vault": Action(30, "no-vault? !plain", "-no-vault"),
}

# The end of a round removes these obstacles, in this order.
REPAIRS = {
    "no-disk": "return-disk",
    "io-error": "write-enable",
    "no-vault": "rebuild-vault",
    "standby": "online:quickmig",
    "unmanaged": "manage",
    "paused": "resume",
    "pmsuspended": "wake",
}


class Round(collections.namedtuple("Round", "number disk vault steps")):
    """steps: "action" or "action:variant"."""

    def __str__(self):
        return f"{self.disk}/{self.vault} {' '.join(self.steps)}"


def parse_round(number, text):
    """The reverse of str(Round)."""
    storage, *steps = text.split()
    disk, _, vault = storage.partition("/")
    if disk not in DISKS or vault not in VAULTS:
        raise ValueError(f"unknown DISK/VAULT: {storage}")
    for step in steps:
        name, _, variant = step.partition(":")
        if name not in ACTIONS or \
                variant not in (ACTIONS[name].variants.split() or [""]):
            raise ValueError(f"unknown ACTION:VARIANT: {step}")
    return Round(number, disk, vault, steps)


def weight(name, tags):
    """0: the action is impossible."""
    result = ACTIONS[name].weight
    for need in ACTIONS[name].needs.split():
        if (need.strip("!?") in tags) == need.startswith("!"):
            result *= MISTAKE if need.endswith("?") else 0
    return result


def set_state(tags, state):
    tags -= STATES
    if state != "off":
        tags |= {"up", state}


def apply_effects(name, tags):
    for effect in ACTIONS[name].effects.split():
        change = {"+": set.add, "-": set.discard, "=": set_state}[effect[0]]
        change(tags, effect[1:])


def make_round(seed, number, length, ceph=False):
    """Any 14 consecutive rounds have every pair of disk and vault, except
    those of Ceph."""
    rng = random.Random(f"{seed}/{number}")
    choices = ([kind for kind in kinds if (kind in CEPH) == ceph]
               for kinds in (DISKS, VAULTS))
    disk, vault = (kinds[(seed + number) % len(kinds)] for kinds in choices)
    tags, steps, name = DISKS[disk] | {"up", "running", "wanted"}, [], None
    for _ in range(length):
        names = [other for other in ACTIONS if other != name]
        name = rng.choices(names, [weight(n, tags) for n in names])[0]
        variants = ACTIONS[name].variants.split()
        steps.append(f"{name}:{rng.choice(variants)}" if variants else name)
        if weight(name, tags) == ACTIONS[name].weight:
            apply_effects(name, tags)
    return Round(number, disk, vault, steps)
