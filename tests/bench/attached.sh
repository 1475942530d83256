#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# How fast a disk that the host has attached is for a guest: under quickmig, which
# reserves it, and under ocf:heartbeat:VirtualDomain, by turns, on one host.  Prints one
# JSON object: for each case and direction the medians of both in requests a second, and
# their ratio; and whether QEMU was told the same of the disk.
#
#   attached.sh [ROUNDS [SECONDS [ROWS]]]      as guest.sh has them
#
# The host is emulated, since this machine's kernel may know no SCSI: the figures are good
# for nothing but the ratio.

export QM_TARGET=lio QM_SRC=${QM_SRC:-$(cd "$(dirname "$0")/../.." && pwd)}
[[ -n ${QM_ISOLATED:-} ]] || TMPDIR=$(mktemp -d) || exit 1
export TMPDIR
# shellcheck source=tests/functional/functions.sh
. "$QM_SRC/tests/functional/functions.sh" || exit 1
# shellcheck source=tests/functional/guest-functions.sh
. "$QM_SRC/tests/functional/guest-functions.sh"
for part in host vm pair luns; do
    # shellcheck source=/dev/null
    . "$QM_SRC/tests/host/$part.sh"
done
# shellcheck disable=SC2034 # for vm.sh
VM_TYPE=qemu # emulated, KVM makes a busy Linux hang, and its host, too
ROUNDS=${1:-3}
if [[ -z ${QM_ISOLATED:-} ]]; then
    guest_build >&2
    (cd "$TMPDIR" && guest_initrd "$QM_SRC/tests/functional/disk-init.c") || fail "no guest"
fi
host_build >&2
isolate "$@"
cleanup_fn rm -rf "$TMPDIR"

prepare() { # ROUNDS SECONDS ROWS
    vm_xml | sed "s|<name>.*</name>|\n&\n<uuid>$(uuidgen)</uuid>|; s|images/initrd<|images/bench<|
        s|<cmdline>.*|<cmdline>console=ttyS0 quiet panic=-1 mode=bench seconds=${2:-2}${3:+ rows=$3}</cmdline>|" \
        >"$TMPDIR/web.xml"
    mv "$TMPDIR/initrd" "$TMPDIR/bench"
    at n1 vm_files
    at n1 host_put "$TMPDIR/bench" /var/lib/libvirt/images/
    at n1 host_put "$TMPDIR/web.xml" /root/
    on n1 quickmig vault create "$VAULT" --xml /root/web.xml || fail "no vault"
}

# Of two resources for one VM each would stop the other's.
primitive() { # VirtualDomain|quickmig
    echo "primitive $1 \\"
    if [[ $1 == quickmig ]]; then
        echo "ocf:quickmig:VirtualMachine params vault=$VAULT reserve_disks=true \\"
        echo "meta quickmig-complete=false \\"
    else
        echo "ocf:heartbeat:VirtualDomain params config=/root/web.xml hypervisor=qemu:///system \\"
    fi
    echo "op start timeout=600s interval=0 op stop timeout=600s interval=0"
}

crm() {
    on n1 sh -c "crm --force $* && crm_resource --wait --timeout 600" >&2 || fail "crm $*"
}

# What QEMU was told of the disk.
arguments() {
    on n1 sh -c "tr '\\0' '\\n' <\"/proc/\$(pgrep -f '^[^ ]*qemu-system[^ ]* .*guest=web,')/cmdline\" |
        grep -E '$DISK|virtio-blk|libvirt-1-format'"
}

# The guest boots again when it is done: it is ended behind Pacemaker's back.
measure() { # RESOURCE
    on n1 rm -f "$(vm_console)"
    primitive "$1" >"$TMPDIR/web.crm"
    at n1 host_put "$TMPDIR/web.crm" /root/
    crm configure load update /root/web.crm
    at n1 host_waits 900 "grep -aq ^DONE $(vm_console)" ||
        fail "$1: $(on n1 tail -n 5 "$(vm_console)")"
    arguments >"$TMPDIR/$1.arguments"
    [[ $1 != quickmig ]] || is_reserved || fail "the disk is not reserved"
    on n1 sed -n "s/\r//; /^DONE/q; s/^BENCH \([^ ]*\) \([^ ]*\) \([0-9]*\) vd.\$/{\"way\":\"$1\",\"case\":\"\1\",\"direction\":\"\2\",\"n\":\3}/p" \
        "$(vm_console)"
    on n1 virsh destroy web >&2
    crm resource stop "$1"
    crm configure delete "$1"
}

{
    host_package
    luns_start
    pair_boot
    on n2 systemctl stop pacemaker corosync || fail "n2 does not leave"
    pair_off n2
    host_packaged
    at n1 luns_seen
    at n1 host_install
    prepare "$@"
} >&2
for ((round = 0; round < ROUNDS; round++)); do
    measure VirtualDomain
    measure quickmig
done >"$TMPDIR/samples"
same=false
! cmp -s "$TMPDIR"/{VirtualDomain,quickmig}.arguments || same=true
jq -s --argjson same $same 'def median: sort | .[length / 2 | floor];
    group_by(.case + .direction) | map(. as $all
        | (["VirtualDomain", "quickmig"] | map({(.): (. as $way
            | $all | map(select(.way == $way).n) | median)}) | add)
        + {case: .[0].case, direction: .[0].direction}
        | . + {ratio: ((.quickmig / .VirtualDomain * 100 | round) / 100)})
    | {what: "requests a second of a guest to a LUN that its host has attached",
       same_arguments: $same, results: .}' "$TMPDIR/samples"
