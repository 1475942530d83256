# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""Reads a VM's record from the shared file system, without quickmig."""
import collections
import struct
import uuid
from pathlib import Path

from .kernel import SHARED

# Of src/vault/record.c.
OFF, RUNNING, SAVING, SAVED, RESTORING = range(5)
RECORD = struct.Struct("<16x16sQ24xI20xI")
Record = collections.namedtuple("Record", "uuid sequence state owner")


def read_record(vm):
    """The latest one, in whichever vault it is."""
    wanted = uuid.uuid5(uuid.NAMESPACE_DNS, vm).bytes
    records = [Record(*RECORD.unpack_from(data))
               for path in Path(SHARED).glob("*/record.[01]")
               if len(data := path.read_bytes()) >= RECORD.size]
    return max((r for r in records if r.uuid == wanted),
               default=Record(wanted, 0, OFF, 0))


def owner_of(vm):
    """The number of its node, or None."""
    record = read_record(vm)
    return None if record.state in (OFF, SAVED) else record.owner
