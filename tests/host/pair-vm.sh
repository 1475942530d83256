# shellcheck shell=bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# For tests of a VM, $VM, on a cluster of two hosts: with this come functions.sh, host.sh,
# vm.sh and pair.sh, and host and guest are made.  "isolate" comes next.
# PAIR_VM_TYPE and PAIR_VM_GUEST choose another VM_TYPE and VM_GUEST.
#
#   pair_ready                both hosts run, with quickmig and the guest's files
#   works NODE COMMAND...     it succeeds there; OUT is what it said
#   answers FILTER            jq finds this true of OUT
#   settled                   until the cluster has nothing left to do
#   node_of RESOURCE          where it runs
#   is_well NODE              the guest runs there, and has lost no memory
#   remember NODE             which boot of it this is
#   same_boot NODE            still that one
#   other_boot NODE           another one, which is remembered
#   host_dies NODE            it is booted on the other one, before this one is back
#   allow_ssh                 root logs in from each host to the other

# shellcheck source=tests/functional/functions.sh
. "${QM_SRC:?the source directory}/tests/functional/functions.sh" || exit 1
requires_root
requires mmdebstrap dpkg-buildpackage qemu-system-x86_64 qemu-img ssh scp jq
# shellcheck source=tests/host/host.sh
. "$QM_SRC/tests/host/host.sh"
# shellcheck source=tests/host/vm.sh
. "$QM_SRC/tests/host/vm.sh"
# shellcheck source=tests/host/pair.sh
. "$QM_SRC/tests/host/pair.sh"

# shellcheck disable=SC2034 # for vm.sh
VM_TYPE=${PAIR_VM_TYPE:-qemu} VM_GUEST=${PAIR_VM_GUEST:-small}
host_build
vm_build
declare -A BOOT=()
OUT=''

pair_ready() {
    host_package
    step "boot two hosts"
    pair_boot
    host_packaged
    on_both host_install || fail "the package is not installed"
    on_both vm_files || fail "no guest"
}

works() {
    OUT=$(on "$@") || fail "\"${*:2}\" fails on $1: $OUT"
}

answers() {
    jq -e "$1" <<<"$OUT" >/dev/null || fail "not $1: $OUT"
}

settled() {
    on n2 crm_resource --wait --timeout 600 || fail "the cluster does not rest: $(
        on n2 crm_mon --one-shot)"
}

node_of() {
    on n2 crm_resource --resource "$1" --locate 2>/dev/null |
        sed -n 's/.* is running on: \([^ ]*\).*/\1/p'
}

is_well() {
    at "$1" vm_goes_on
    ! on "$1" grep -aE 'CORRUPT|bad=[1-9]' "$(vm_console)" || fail "$VM has lost memory"
}

remember() {
    is_well "$1"
    BOOT[$VM]=$(at "$1" vm_boot)
    [[ -n ${BOOT[$VM]} ]] || fail "$VM does not say which boot it is"
}

same_boot() {
    is_well "$1"
    [[ $(at "$1" vm_boot) == "${BOOT[$VM]}" ]] || fail "$VM has lost its memory: $(
        on "$1" quickmig history "$VM")"
}

other_boot() {
    local before=${BOOT[$VM]}
    remember "$1"
    [[ ${BOOT[$VM]} != "$before" ]] || fail "$VM was not booted"
}

host_dies() {
    pair_off "$1"
    other_boot "$(other_of "$1")"
    grep -q "$1 is off" "$TMPDIR/board.log" || fail "$1 was not fenced"
    pair_on "$1"
    settled
}

# As doc/guides/migration.md says.
allow_ssh() {
    local node
    ssh-keygen -q -t ed25519 -N '' -f "$TMPDIR/id_ed25519"
    on_both host_put "$TMPDIR"/id_ed25519{,.pub} /root/.ssh/
    for node in n1 n2; do
        works $node sh -c 'cat /root/.ssh/id_ed25519.pub >>/root/.ssh/authorized_keys &&
            ssh-keyscan -T 60 -t ed25519 n1 n2 >>/root/.ssh/known_hosts'
    done
}
