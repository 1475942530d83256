# shellcheck shell=bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# For the tests of vault pools, sourced after lib.sh.
#
#   ends NODE CODE COMMAND...      must exit with CODE; OUT is what it printed on
#                                  standard output, ERR on standard error
#   says TEXT                      one of the two matches this
#   guide NODE PAGE COMMAND        runs the command of doc/guides/PAGE.md that
#                                  begins so, with the sed script GUIDE_SED
#   guide_shows NODE PAGE COMMAND  and it prints the last line shown there
#   plain_vm NODE NAME OPTION...   defines and starts a guest under plain libvirt
#   vault_of NAME                  its resource's vault
#   other_node NAME                a node that does not run it

ends() {
    local node=$1 want=$2 code=0
    shift 2
    OUT=$(on "$node" "$@" 2>"$QM_LAB_DIR/err") || code=$?
    ERR=$(<"$QM_LAB_DIR/err")
    [[ $code -eq $want ]] ||
        die "$* on $node ended with $code, not $want: $OUT $ERR"
}

says() {
    grep -q -- "$1" <<<"$OUT $ERR" || die "expected \"$1\": $OUT $ERR"
}

# The command with its continuation lines, an empty line, and its output.
_guide_entry() { # PAGE COMMAND
    awk -v start="# $2" '
        found && (/^# / || /^```/) { exit }
        !found && index($0, start) == 1 { found = 1; sub(/^# /, "") }
        found { print }
        found == 1 && !/\\$/ { found = 2; print "" }' \
        "$QM_SRC/doc/guides/$1.md" | sed "${GUIDE_SED:-}"
}

guide() {
    local command
    command=$(_guide_entry "$2" "$3" | sed '/^$/,$d')
    [[ -n $command ]] || die "$2.md has no command \"$3\""
    ends "$1" 0 sh -c "cd $QM_LAB_DIR && $command"
}

# The lab has no NFS; host/nfs-tutorial checks the line about leases.
guide_shows() {
    guide "$@"
    [[ ${OUT##*$'\n'} == "$(_guide_entry "$2" "$3" | sed '/NFS lease/d' | tail -n 1)" ]] ||
        die "$2.md shows something else for \"$3\": $OUT"
}

plain_vm() {
    local node=$1 name=$2
    shift 2
    lab vm-xml "$name" "$@" >"$QM_LAB_DIR/$name.xml"
    on "$node" virsh -q define "$QM_LAB_DIR/$name.xml" >/dev/null
    on "$node" virsh -q start "$name" >/dev/null || die "virsh start $name"
    guest_wait_ticks "$name" 5 60 || die "$name does not tick"
}

vault_of() {
    on "$(any_node)" crm_resource -r "$1" --get-parameter vault 2>/dev/null ||
        on "$(any_node)" crm_resource -r "$1" --meta --get-parameter quickmig-vault
}

other_node() {
    local here
    here=$(vm_node "$1")
    xargs -n 1 <<<"$NODES" | grep -vx "$here" | sed -n 1p
}
