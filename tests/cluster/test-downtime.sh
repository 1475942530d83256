#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: the reported downtime with clocks that differ
# timeout: 400
#
# n1's clock is ten minutes ahead.  The downtime of each migration must lie between
# half the source's share of it and the duration of the whole migration.  The agent is
# called by hand, because Pacemaker orders its history by the nodes' clocks.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/direct.sh
. "$(dirname "$0")/direct.sh"

SKEW=("LD_PRELOAD=$QM_BUILD/tests/cluster/.libs/skewed-clock.so" QM_SKEW_S=600)

act() { # NODE ACTION [VARIABLE=VALUE...]
    [[ $1 != n1 ]] || set -- "$@" "${SKEW[@]}"
    agent "$1" web "${@:2}" || die "$2 has failed on $1"
}

migrate() { # FROM TO MODE
    local began figures
    began=$(now_wall_ms)
    if [[ $3 == stop ]]; then
        act "$1" stop
        act "$2" start
    else
        act "$1" migrate_to "OCF_RESKEY_CRM_meta_migrate_target=$2" "OCF_RESKEY_mode=$3" \
            "OCF_RESKEY_migration_uri=$MIGRATION_URI"
        act "$2" migrate_from
        act "$1" stop
    fi
    figures=$(on n2 quickmig history web --json |
        jq -c --argjson all $(($(now_wall_ms) - began)) '
            .entries | map(select(.pause_us > 0))[-2:] |
            {source: (.[0].pause_us / 1000), reported: (.[1].pause_us / 1000), all: $all,
             skew: ((.[1].time_us - .[0].time_us) / 1e6 | fabs | round)}')
    say "$3, $1 to $2: $figures"
    jq -e '.skew > 500 and .reported > .source / 2 and .reported < .all' \
        <<<"$figures" >/dev/null || die "the downtime is wrong"
}

cluster_up 2
direct_up
lab pacemaker n1 stop
QM_LAB_ENVIRONMENT="${SKEW[*]}" lab pacemaker n1 start
cluster_idle
node_daemons_up
vm_create web lun -- --memory 96 --fill 8 --live-safe
cluster_idle
on n2 crm_resource -r web --meta -p maintenance -v true
cluster_idle
act n1 start
guest_wait_ticks web 5 60 || die "web does not tick"
vm_remember web
for mode in live direct stop; do
    migrate n1 n2 $mode
    migrate n2 n1 $mode
done
vm_same_boot web
say ok
