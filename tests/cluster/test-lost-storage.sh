#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: it waits for several timeouts of the storage
# timeout: 500
#
# One survey tells a node that has lost a storage server to decline all VMs on it,
# although there is no time to try each vault.  A failover then avoids the node.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/rating.sh
. "$(dirname "$0")/rating.sh"

VMS=8 # of each kind; a survey reads five

published() {
    on n2 cibadmin --query --xpath "//node_state[@uname='n3']/transient_attributes"
}

declines() { # KIND COUNT
    local status
    status=$(published) || die "no CIB"
    [[ $(grep -cE "name=\"quickmig-eligible-$1.\" value=\"(last|no)\"" <<<"$status") == "$2" ]]
}

expect() { # KIND COUNT
    wait_for_cluster 5 declines "$@" ||
        die "n3 does not decline exactly $2 VMs of kind $1: $(published)"
}

# Only this vault is due.
survey_of() { # VM
    on n3 sh -c "cd /run/quickmig/survey && touch ./*.xml && touch -d -5min $1.xml"
    on n3 quickmigd --survey
}

one_vault() {
    say "--- one vault is missing"
    on n3 mv "$SHARED"/file1{,.away}
    survey_of file1
    expect file 1
    on n3 mv "$SHARED"/file1{.away,}
    soon declines file 0 || die "n3 keeps declining file1"
}

file_server() {
    say "--- the file server hangs for n3"
    lab share hang n3
    survey_of file1
    expect file $VMS
    expect lun 0
    lab share resume n3
    soon declines file 0 || die "n3 keeps declining the VMs on files"
    lab share off
}

iscsi_target() {
    say "--- n3 loses the iSCSI target, and n1 fails"
    on n1 crm_resource --move -r lun8 -N n1 --quiet
    vm_start lun8
    vm_remember lun8
    on n1 crm_resource --clear -r lun8
    rules lun8
    on n1 crm configure location prefers-n3 lun8 10: n3
    surveyed
    lab cut n3 storage
    survey_of lun1
    expect lun $VMS
    expect file 0
    survey_of lun1
    cluster_idle
    lab kill n1
    vm_other_boot lun8
    [[ $(log_count n3 'lun8: notice: start\|start of lun8') == 0 ]] || die "the failover tried n3"
    lab heal n3 storage
    on n3 quickmigd --survey
    expect lun 0
}

cluster_up 3
share_up
for ((i = 1; i <= VMS; i++)); do
    vm_create "lun$i" lun -- --memory 96 --fill 8
    vm_create "file$i" file -- --memory 96
done
surveyed
[[ $# -gt 0 ]] || set -- one_vault file_server iscsi_target
for step; do $step; done
say "ok"
