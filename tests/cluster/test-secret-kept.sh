#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# extended
# timeout: 300
#
# A VM keeps its image_secret when its resource is recreated or copied.  Its
# removal deletes its UEFI variables and TPM state on every node, also on one
# that is offline then.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/tools.sh
. "$(dirname "$0")/tools.sh"
SECRET=5ca1ab1e-0000-4000-8000-00000000beef
NVRAM=/var/lib/libvirt/qemu/vm1.vars

define_secret() { # NODE
    on "$1" virsh -q secret-define /dev/stdin \
        <<<"<secret><uuid>$SECRET</uuid></secret>"
    printf %032d 1 |
        on "$1" virsh -q secret-set-value $SECRET --file /dev/stdin --plain
}

has_secret() { # VM
    [[ $(on n1 crm_resource -r "$1" -g image_secret) == "$SECRET" ]] ||
        die "$1 has lost its image_secret"
}

recovered() {
    say "--- pool recover, without an old CIB"
    on n1 quickmig stop vm1
    on n1 cibadmin --delete-all --force --xpath '//constraints/*'
    on n1 cibadmin --delete --xpath "//primitive[@id='vm1']"
    cluster_idle
    on n1 sh -c 'rm /var/lib/pacemaker/cib/cib-*.raw'
    on n1 quickmig pool recover
    has_secret vm1
    on n1 quickmig start vm1
}

copied() {
    say "--- clone, and restore --as"
    on n1 quickmig backup vm1 "$SHARED/backup"
    on n1 quickmig restore vm1 "$SHARED/backup" --as restored
    has_secret restored
    on n1 quickmig clone vm1 cloned
    has_secret cloned
}

has_files() { # NODE
    on "$1" test -e "$NVRAM" || on "$1" test -e "$TPM"
}

lacks_files() { # NODE
    is_false has_files "$1"
}

no_request_is_left() {
    omits quickmig-erase- on n1 cibadmin --query --scope nodes
}

removed() {
    local node
    say "--- remove, while n3 is offline"
    TPM=/var/lib/libvirt/swtpm/$(vm_record vm1 uuid)/tpm2/tpm2-00.permall
    for node in n3 n2 n1; do
        [[ $(vm_node vm1) == "$node" ]] || on n1 quickmig move vm1 "$node" --yes
        on "$node" test -s "$NVRAM" -a -s "$TPM" || die "no files on $node"
    done
    lab pacemaker n3 stop
    cluster_idle
    on n1 quickmig remove vm1 --yes --force
    lacks_files n1 || die "files are left on n1"
    lacks_files n2 || die "files are left on n2"
    has_files n3 || die "n3 was not offline"
    lab pacemaker n3 start
    lab_wait_until 90 lacks_files n3 || die "files are left on n3"
    lab_wait_until 20 no_request_is_left || die "a request is left"
}

cluster_up 3
for node in $NODES; do define_secret "$node"; done
on n1 quickmig pool add vms "$SHARED/vaults"
on n1 sh -c "yes variables | head -c 64k >$NVRAM"
tiny_define n1 vm1 \
    "<tpm model='tpm-tis'><backend type='emulator' version='2.0'/></tpm>" \
    "<loader readonly='yes' type='pflash'>/usr/share/seabios/bios.bin</loader>
    <nvram>$NVRAM</nvram>"
on n1 quickmig protect vm1 --force
on n1 quickmig set vm1 image_secret=$SECRET
cluster_idle
recovered
copied
removed
say "ok"
