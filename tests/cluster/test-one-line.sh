#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 600
# all: sim/scenarios has its variations; this adds crmsh, pcs and real guests
#
# One line of crmsh or pcs defines a protected VM, and loading that line again
# disturbs nothing.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/pools.sh
. "$(dirname "$0")/pools.sh"

GUEST=(--tick 1000 --disk 1000 --live-safe)

write_xml() { # NAME lun|file
    local disk
    read -ra disk <<<"$(vm_disk_create "$1" "$2")"
    lab vm-xml "$1" "${disk[@]}" "${GUEST[@]}" >"$QM_LAB_DIR/shared/$1.xml"
}

# Pacemaker takes no line breaks in an XPath.
cib_has() { # XPATH
    on n1 cibadmin --query --xpath "/cib[${1//$'\n'/ }]" --no-children >/dev/null 2>&1 || return 1
}

is_complete() { # NAME
    cib_has "//primitive[@id='$1'][.//op[@name='migrate_to'] and
        .//nvpair[@name='allow-migrate' and @value='true']] and
        //expression[@attribute='quickmig-eligible-$1'] and //clone and
        //lrm_resource[@id='$1']/lrm_rsc_op[@interval > 0 and @rc-code = 0]"
}

await_complete() { # NAME
    wait_for_cluster 60 is_complete "$1" ||
        die "$1 is not complete: $(on n1 crm configure show)"
    cluster_idle
}

shows() { # PATTERN
    grep -q "$1" <<<"$(on n1 crm_mon -1)"
}

is_running() { # NAME
    [[ $(vm_record "$1" state) == RUNNING ]]
}

qemu_of() { # NAME
    on "$(vm_node "$1")" cat "/run/libvirt/qemu/$1.pid"
}

without_a_pool() {
    say "--- without a pool, web does not start, and db keeps running"
    ends n1 0 crm configure primitive web ocf:quickmig:VirtualMachine \
        config="$SHARED/web.xml"
    ends n1 0 pcs resource create db ocf:quickmig:VirtualMachine \
        config="$SHARED/db.xml"
    wait_for_cluster 30 shows 'web.*no vault pool; run quickmig pool add' ||
        die "no reason for web"
    cluster_idle
    shows 'db.*no vault pool; run quickmig pool add' || die "no reason for db"
    [[ $(vm_node db) == n2 ]] || die "db is not on n2"
    is_false cib_has "//constraints/* | //nvpair[@name='allow-migrate']" ||
        die "something was added"
}

with_a_pool() {
    say "--- with one, web starts and db is adopted"
    ends n1 0 quickmig pool add vms "$SHARED/vaults"
    wait_for_cluster 60 is_running db || die "db is not adopted"
    await_complete db
    ends n1 0 crm resource cleanup web
    guest_wait_ticks web 5 60 || die "web does not boot"
    await_complete web
    vm_remember web
    vm_same_boot db
    ends n1 0 quickmig events
    says "web was configured.*added vault=$SHARED/vaults/web-"
    says "db was configured.*adopted"
    omits 'Failed Resource' on n1 crm_mon -1
}

moves() { # NAME
    local to
    to=$(other_node "$1")
    ends n1 0 crm resource move "$1" "$to"
    vm_wait_node "$1" "$to"
    ends n1 0 crm resource clear "$1"
    cib_has "//lrm_resource[@id='$1']/*[@operation='migrate_from' and @rc-code=0]" ||
        die "$1 did not migrate"
    vm_same_boot "$1"
}

loaded_again() { # update|replace FILE
    local before
    say "--- crm configure load $1"
    cluster_idle
    before="$(qemu_of web) $(qemu_of db)"
    ends n1 0 crm --force configure load "$1" "$2"
    await_complete web
    await_complete db
    [[ "$(qemu_of web) $(qemu_of db)" == "$before" ]] || die "a VM was disturbed"
}

from_a_template() {
    say "--- vault= alone, from a template, in a group, with op_defaults"
    write_xml app lun
    ends n1 0 quickmig vault create "$(lab lun create app-vault 512M)" \
        --xml "$SHARED/app.xml"
    cat >"$QM_LAB_DIR/app.crm" <<CRM
op_defaults timeout=$(patient 200)s
rsc_template vm ocf:quickmig:VirtualMachine op monitor interval=7s
primitive first ocf:heartbeat:Dummy
primitive app @vm params vault=$(lab lun url app-vault)
group apps first app
CRM
    ends n1 0 crm --force configure load update "$QM_LAB_DIR/app.crm"
    guest_wait_ticks app 5 60 || die "app does not boot"
    wait_for_cluster 60 cib_has "//rsc_location[@id='quickmig-app']" ||
        die "app is not complete"
    is_false cib_has "//primitive[@id='app']//op" ||
        die "its operations were overridden"
    cluster_idle
    vm_remember app
    on "$(vm_node app)" kill -KILL "$(qemu_of app)"
    vm_other_boot app
}

edited() {
    say "--- an edit applies at the next boot"
    sed -i 's,</name>,&<title>edited</title>,' "$QM_LAB_DIR/shared/web.xml"
    ends n1 0 quickmig poweroff web
    ends n1 0 quickmig start web
    vm_other_boot web
    ends "$(vm_node web)" 0 virsh desc --title web
    says edited
    vm_remember web
}

cluster_up 2
on n1 crm_attribute -t rsc_defaults -n resource-stickiness --delete
write_xml web file
write_xml db lun
on n2 virsh -q create "$SHARED/db.xml"
guest_wait_ticks db 5 60 || die "db does not boot"
vm_remember db
on n1 crm configure show >"$QM_LAB_DIR/site.crm"
sed "s,/srv/vms,$SHARED," "$QM_SRC/examples/one-line.crm" >"$QM_LAB_DIR/web.crm"
{
    cat "$QM_LAB_DIR/web.crm"
    sed s/web/db/g "$QM_LAB_DIR/web.crm"
} >>"$QM_LAB_DIR/site.crm"

without_a_pool
with_a_pool
moves web
moves db
loaded_again update "$QM_LAB_DIR/web.crm"
loaded_again replace "$QM_LAB_DIR/site.crm"
on n1 mkdir "$SHARED/backup"
ends n1 0 quickmig backup db "$SHARED/backup"
edited
from_a_template
say "--- the node of web fails"
lab kill "$(vm_node web)"
vm_other_boot web
say ok
