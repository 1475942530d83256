# shellcheck shell=bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# For the tests of an unreachable file server, sourced after lib.sh and pools.sh.

# shellcheck disable=SC2034 # for the tests
HUNG="the server of $SHARED (sw:/share) does not respond"
MONITOR_TIMEOUT=20

set_timeout() { # OPERATION_ID SECONDS
    on n1 cibadmin --modify --xml-text "<op id='$1' timeout='$2s'/>"
}

# Starts a VM of vm_create on n1, with timeouts that a short outage exceeds.
start_impatient() { # NAME
    set_timeout "$1-monitor-$MONITOR_INTERVAL" "$MONITOR_TIMEOUT"
    set_timeout "$1-stop-0" 60
    set_timeout "$1-migrate_to-0" 60
    set_timeout "$1-migrate_from-0" 60
    on n1 crm_resource --move -r "$1" -N n1 --quiet
    vm_start "$1"
    on n1 crm_resource --clear -r "$1"
    cluster_idle
    vm_remember "$1"
}

# Its vault is a LUN.
create_with_disk_only() { # NAME
    local disk
    read -ra disk <<<"$(vm_disk_create "$1" file)"
    lab vm-xml "$1" "${disk[@]}" --agent >"$QM_LAB_DIR/$1.xml"
    vm_vault_create "$1" lun
    configure "$(primitive "$1" VirtualMachine vault="${VM_VAULT[$1]}" \
        health_check=restart -- allow-migrate=true target-role=Stopped -- \
        start=180s stop=300s monitor=30s migrate_to=300s migrate_from=180s)"
}

shared_cluster_up() {
    MONITOR_INTERVAL=5s
    cluster_up 3
    share_up
    node_daemons_up
    ends n1 0 quickmig pool add main "$SHARED/pool"
}

# The command and its output pipe end within 10 s on a typical machine, plus the WAITS
# seconds for which it waits for the server.
answers() { # NODE TEXT ARGUMENT...
    local node=$1 text=$2 began=$SECONDS file=$QM_LAB_DIR/answer
    local limit=$((LAB_PATIENCE > 3 ? 20 : 10))
    limit=$((limit + ${WAITS:-0}))
    shift 2
    timeout "$limit" cat <(on "$node" quickmig "$@" 2>&1) >"$file" ||
        die "quickmig $* hangs on $node"
    grep -qF -- "$text" "$file" || die "quickmig $* lacks \"$text\": $(<"$file")"
    say "quickmig $* on $node: $((SECONDS - began)) s"
}

health_is() { # NAME HEALTH
    [[ $(on n3 quickmig status --json "$1" | jq -r '.vms[0].health') == "$2" ]]
}

await_health() { # NAME HEALTH
    LAB_POLL=1 lab_wait_until 30 health_is "$@" || die "the health of $1 is not $2"
}

cib_has() { # XPATH
    local code=0
    on n2 cibadmin --query --xpath "$1" >/dev/null 2>&1 || code=$?
    return $((code == 105 ? 1 : code))
}

nobody_is_fenced() {
    is_false grep -E 'reboot|off' "$QM_LAB_DIR/fence.log" || die "a node was fenced"
}

has_not_failed() { # NAME
    is_false cib_has "//nvpair[starts-with(@name, 'fail-count-$1')]" ||
        die "an action of $1 has failed"
}

# The passing of time is what is tested.
stays_until() { # VALUE_OF_SECONDS NAME...
    local name
    while ((SECONDS <= $1)); do
        sleep 2
        nobody_is_fenced
    done
    for name in "${@:2}"; do has_not_failed "$name"; done
}

await_postponed() { # NAME
    LAB_POLL=1 lab_wait_until 60 cib_has \
        "//lrm_rsc_op[@id='$1_last_0'][contains(@exit-reason,'postponed')]" ||
        die "the stop of $1 is not postponed"
}

await_no_hold() {
    LAB_POLL=1 lab_wait_until 60 is_false cib_has "//nvpair[@name='on-fail']" ||
        die "on-fail=block stays"
    cluster_idle
    nobody_is_fenced
}

helpers_on() { # NODE
    on "$1" pgrep -c -r D,S -x quickmig-io
}
