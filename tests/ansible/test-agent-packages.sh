#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 60
#
# On Debian 13, the playbook installs a fence agent's alias from that agent's package.
# shellcheck source=tests/functional/functions.sh
. "${QM_SRC:?the source directory}/tests/functional/functions.sh" || exit 1
requires ansible

cd "$TMPDIR" || exit 1
echo 'quickmig_nodes: {hosts: {' >inventory.yml
for agent in ipmilan idrac ilo5 ilo ilo4_ssh redfish; do
    echo "  $agent: {quickmig_fencing: {agent: fence_$agent}},"
done >>inventory.yml
echo '}}' >>inventory.yml
found=$(HOME=$TMPDIR LC_ALL=C.UTF-8 ansible -i inventory.yml redfish -m debug \
    -e "@$QM_SRC/contrib/ansible/roles/quickmig/vars/main.yml" -a var=quickmig_agent_packages \
    </dev/null 2>&1 | sed -n 's/.*"fence-agents-\(.*\)".*/\1/p' | LC_ALL=C sort | xargs)
[[ $found == 'ilo-ssh ilo2 ipmilan redfish sbd' ]] || fail "the packages: $found"
