#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: who may pass a command to another node; it builds an earlier release
# timeout: 900
#
# A node runs commands only for a key in the CIB's configuration.  The client of
# release ef9036d offers its key as a transient attribute, which a read-only user
# can overwrite.  QM_OLD_DEST may name an installation of that release.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/tools.sh
. "$(dirname "$0")/tools.sh"

OLD=${QM_OLD_DEST:-$("$QM_SRC/tests/cluster/old-version" ef9036d)}

retitle() { # NODE TITLE COMMAND...
    on "$1" env EDITOR="sed -i '/<title>/d; s,</uuid>,&\n<title>$2</title>,'" "${@:3}" edit web
}

key_of() { # NODE
    on n1 crm_attribute --node "$1" --name quickmig-node-key --query --quiet
}

read_only_user() {
    # With that user's ACLs, and a key of its own.
    local viewer=(env CIB_user=viewer QM_RUN_DIR=/run/viewer QM_STATE_DIR=/run/viewer)
    local old=("${viewer[@]}" "$OLD/usr/sbin/quickmig")
    say "--- a read-only user"
    on n1 cibadmin --create --scope configuration --xml-text '<acls><acl_role id="read">
        <acl_permission id="all" kind="read" xpath="/cib"/></acl_role>
        <acl_target id="viewer"><role id="read"/></acl_target></acls>'
    on n1 crm_attribute --name enable-acl --update true
    on n2 attrd_updater --name quickmig-request-key --update created-by-root
    refuses 4 'cannot authenticate' retitle n2 viewer "${old[@]}"
    refuses 4 'cannot authenticate' on n2 "${old[@]}" console web </dev/null
    refuses 4 'cannot authenticate' on n2 "${old[@]}" unprotect web
    is_refused on n2 "${old[@]}" remove web --yes || die "removed"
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

older_node() {
    say "--- the VM's node is downgraded"
    lab install n1 "$OLD"
    on n1 crm_resource --restart --resource node-clone --node n1
    cluster_idle
    refuses 4 'delete that attribute' retitle n2 mixed quickmig
    on n1 crm_attribute --node n1 --name quickmig-node-key --delete
    retitle n2 mixed quickmig
    stored web '<title>mixed' || die "the edit is not stored"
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
older_node
say "ok"
