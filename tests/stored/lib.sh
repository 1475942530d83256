# shellcheck shell=bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# What make-fixture and test-releases.sh share, sourced.

# shellcheck source=tests/cluster/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../cluster/lib.sh"
# shellcheck source=tests/cluster/ceph.sh
. "$QM_SRC/tests/cluster/ceph.sh"
SECRET=5ca1ab1e-0000-4000-8000-00000000beef

define_secret() {
    local node
    for node in $NODES; do
        echo "<secret><uuid>$SECRET</uuid></secret>" | on "$node" virsh -q secret-define /dev/stdin
        printf %s "the secret of the stored images, which is none" |
            on "$node" virsh -q secret-set-value "$SECRET" --file /dev/stdin --plain
    done >/dev/null
}

# The same serial number in every lab.
fixed_lun() { # NAME SIZE
    lab lun create "$1" "$2" --scsi-id "qm-$(sha1sum <<<"$1" | cut -c 1-16)"
}

vault_objects() { # export|import FILE
    on sw rados -c "$CEPH/ceph.conf" -p vms -N quickmig "$@" >/dev/null
}

digest() {
    sha256sum | cut -d' ' -f1
}

# Of all its memory.
memory_digest() { # NODE VM
    local file=/var/lib/libvirt/qemu/dump/$2
    on "$1" virsh -q qemu-monitor-command "$2" --hmp "pmemsave 0 0x1000000 \"$file\"" >&2
    on "$1" test -s "$file" || die "cannot read the memory of $2"
    on "$1" cat "$file" | digest
}

firmware_digests() { # NODE VM
    on "$1" cat "/var/lib/libvirt/qemu/nvram/$2.fd" | digest
    on "$1" cat "/var/lib/libvirt/swtpm/$(on "$1" virsh -q domuuid "$2")/tpm2/tpm2-00.permall" | digest
}
