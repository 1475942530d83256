#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: who may pass a command to another node
# timeout: 900
#
# A node runs commands only for a key in the CIB's configuration.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/tools.sh
. "$(dirname "$0")/tools.sh"

retitle() { # NODE TITLE COMMAND...
    on "$1" env EDITOR="sed -i '/<title>/d; s,</uuid>,&\n<title>$2</title>,'" "${@:3}" edit web
}

key_of() { # NODE
    on n1 crm_attribute --node "$1" --name quickmig-node-key --query --quiet
}

read_only_user() {
    # With that user's ACLs, and a key of its own.
    local viewer=(env CIB_user=viewer QM_RUN_DIR=/run/viewer QM_STATE_DIR=/run/viewer)
    say "--- a read-only user"
    on n1 cibadmin --create --scope configuration --xml-text '<acls><acl_role id="read">
        <acl_permission id="all" kind="read" xpath="/cib"/></acl_role>
        <acl_target id="viewer"><role id="read"/></acl_target></acls>'
    on n1 crm_attribute --name enable-acl --update true
    refuses 4 'permission denied' retitle n2 viewer "${viewer[@]}" quickmig
    stored web '<title>root' || die "the definition has changed"
    vm_same_boot web
}

lost_key() {
    local before
    say "--- a node has lost its key"
    before=$(key_of n2)
    on n2 rm /var/lib/quickmig/node.key
    retitle n2 again quickmig
    stored web '<title>again' || die "the edit is not stored"
    [[ $(key_of n2) != "$before" ]] || die "the key is the same"
}

cluster_up 2
node_daemons_up
vm_create web file -- --memory 96
on n1 crm_resource --move --resource web --node n1
vm_start web
vm_remember web
retitle n2 root quickmig
read_only_user
lost_key
say "ok"
