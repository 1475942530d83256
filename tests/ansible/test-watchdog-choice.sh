#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# extended
#
# The set-up turns watchdog fencing on by itself exactly where that is safe.  The hosts
# are only their facts; test-watchdog.sh has the set-up that follows.
# shellcheck source=tests/functional/functions.sh
. "${QM_SRC:?the source directory}/tests/functional/functions.sh" || exit 1
# shellcheck source=tests/ansible/collection.sh
. "$QM_SRC/tests/ansible/collection.sh"
requires ansible-playbook
cd "$TMPDIR" || exit 1

finds() { # IDENTITY STATE DEVICES
    local found
    mkdir -p sysfs/watchdog0
    echo "$1" >sysfs/watchdog0/identity
    echo "$2" >sysfs/watchdog0/state
    found=$(PYTHONPATH=$QM_SRC/contrib/ansible/plugins/modules python3 -B -c \
        'from node_facts import *; print(*idle_watchdogs(Path("sysfs")))') || fail "no facts"
    [[ $found == "$3" ]] || fail "$1, $2: $found"
}

# A cluster of its own in the inventory.  JSON overrides facts of its last node, and VARIABLES
# those of all.
cluster() { # NAME EXPECTED NODES VARIABLES [JSON]
    jq -n --arg name "$1" --argjson expected "$2" --argjson count "$3" --argjson vars "$4" \
        --argjson last "${5:-null}" '
        [range($count) | "\($name)\(.)"] as $names |
        {($name): {hosts: ($names | map({(.): (if . == $names[-1] then $last else null end)}) | add),
            vars: ({expected: $expected, names: $names, quickmig_ip2: "198.51.100.1",
                quickmig_has_watchdog: true, quickmig_fencing: {sbd: ""}, quickmig_new: $names,
                quickmig_existing: {configured: false, watchdog_wait: ""}} + $vars)}}'
}

existing() { # WATCHDOG-WAIT NEW-NODES
    echo "{\"quickmig_existing\": {\"configured\": true, \"watchdog_wait\": \"$1\"}, \"quickmig_new\": $2}"
}

finds iTCO_wdt inactive "/dev/watchdog0 /dev/watchdog"
finds iTCO_wdt active ""
finds "Software Watchdog" inactive ""

{
    cluster three true 3 '{}'
    cluster two false 2 '{}'
    cluster four false 4 '{}'
    cluster arbiter true 2 '{"arbiters": ["q1"]}'
    cluster one_link false 3 '{"quickmig_ip2": ""}'
    cluster no_device false 3 '{}' '{"quickmig_has_watchdog": false}'
    cluster sbd_disk false 3 '{"quickmig_fencing": {"sbd": "/dev/sbd"}}'
    cluster running true 3 "$(existing '' '[]')"
    cluster growing false 3 "$(existing 0 '["n3"]')"
    cluster stays_on true 4 "$(existing 20s '["n4"]')"
    cluster never false 3 '{"quickmig_watchdog_fencing": false}'
    cluster forced true 3 '{"quickmig_watchdog_fencing": "true", "quickmig_ip2": ""}'
} | jq -s add >inventory.json
cat >play.yml <<'YAML'
- hosts: all
  connection: local
  gather_facts: false
  tasks:
    - set_fact: {quickmig_names: "{{ names }}", quickmig_arbiters: "{{ arbiters | default([]) }}"}
    - import_role: {name: quickmig.cluster.quickmig, tasks_from: watchdog-choice}
    - assert: {that: quickmig_uses_watchdog is sameas expected, quiet: true}
YAML
collection_install
ansible-playbook -i inventory.json play.yml </dev/null >play.log 2>&1 || fail "$(<play.log)"
[[ $(grep -c 'ok=3 ' play.log) == 36 ]] || fail "not all hosts were checked: $(<play.log)"
echo ok
