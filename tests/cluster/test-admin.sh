#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: it takes six minutes; cluster/chaos and the tests of each command are shorter
# timeout: 1200
#
# A short form of tests/admin/run (doc/internals/admin-test.md): two written rounds,
# one of them with file server faults, then seeded rounds on three types of disk.
# With --all, every pair of disk and vault, and seeded rounds of the other kinds.
set -euo pipefail
run=$(dirname "$0")/../admin/run
rounds=1-3
# shellcheck source=tests/lab/checks.sh
. "$(dirname "$0")/../lab/checks.sh"
if wants_all "fixed sequences" "more rounds"; then
    rounds=1-14
    "$run" --do "qcow2/dir resize console remove:unconfirmed remove:confirmed show:history" \
        --do "chain/lun share-fault:cut-off" --do "volume/dir share-fault:cut-off" \
        --do "lun/dir share-fault:hang snapshot share-fault:cut-off" \
        --do "volume/lun snapshot standby:pcs" --do "lun/lun snapshot standby:crm" \
        --do "lun/lun attach edit-with-libvirt move-disk:qcow2 remove:confirmed move:live"
    "$run" --kind failover --only 12-16
    "$run" --kind placement --only 1-3 \
        --do "placement a@n1 b@n1 c@n2 reboots:a saves:b drain:n1 undrain:n1 move:a:n2 home:c:n3"
fi
exec "$run" --seed 14 --steps 6 --only "$rounds" \
    --do "qcow2/dir move:slow-qemu share-fault:full share-fault:cut-off" \
    --do "lun/lun clone:alias hang-agent stop:quickmig restore-disk:overwrite"
