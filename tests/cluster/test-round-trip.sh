#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: sim/scenarios has the logic, but no VirtualDomain that runs a guest
# timeout: 1500
#
# A site with a template, a group, a tag, utilization, and config= both in
# /etc/libvirt/qemu and on the share.  One protect --all converts it.  After
# doctor's advice and new hardware it goes back, and VirtualDomain migrates,
# restarts and recovers its VMs without quickmig's daemon.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/direct.sh
. "$(dirname "$0")/direct.sh"

ETC=/etc/libvirt/qemu

says() { # TEXT...
    local text
    for text; do
        grep -q -- "$text" <<<"$OUT" || die "expected \"$text\": $OUT"
    done
}

run() { # NODE COMMAND...
    OUT=$(on "$@" 2>&1) || die "$*: $OUT"
    echo "$OUT"
}

domain() { # NAME
    local disk
    read -ra disk <<<"$(vm_disk_create "$1" file)"
    lab vm-xml "$1" "${disk[@]}" --live-safe >"$QM_LAB_DIR/shared/$1.xml"
}

# Each word with its element.  VirtualDomain's monitor updates the sizes.
site() {
    on n1 crm configure show type:primitive type:rsc_template type:group \
        type:location type:order type:tag | sed -z 's/ *\\\n\s*/ /g' |
        awk '$2 != "quickmigd" { for (i = 3; i <= NF; i++) print $2, $i }' |
        grep -Ev ' (utilization$|meta$|cpu=|(hv_|host_)?memory=)' | sort
}

build_site() {
    local node
    for node in web db old; do domain $node; done
    for node in $NODES; do on "$node" virsh -q define "$SHARED/web.xml"; done
    on n2 virsh -q define "$SHARED/old.xml"
    cat >"$QM_LAB_DIR/shared/site" <<SITE
rsc_template vd ocf:heartbeat:VirtualDomain \
    params hypervisor="qemu:///system" remoteuri="$MIGRATION_URI" \
    migrate_options=--unsafe \
    meta allow-migrate=true resource-stickiness=70 \
    op start timeout=600s interval=0 op stop timeout=900s interval=0 \
    op migrate_to timeout=1200s interval=0 op migrate_from timeout=600s interval=0 \
    op monitor timeout=200s interval=30s
primitive vm-web @vd params config=$ETC/web.xml utilization slots=2
primitive vm-old @vd params config=$ETC/old.xml meta target-role=Stopped
primitive address ocf:pacemaker:Dummy op monitor interval=60s timeout=200s \
    op start timeout=200s interval=0 op stop timeout=200s interval=0
primitive db ocf:heartbeat:VirtualDomain \
    params config=$SHARED/db.xml hypervisor="qemu:///system" \
    meta allow-migrate=false \
    op start timeout=500s interval=0 op stop timeout=700s interval=0 \
    op monitor timeout=200s interval=20s on-fail=restart utilization slots=1
group shop address db
tag machines: vm-web vm-old
order db-first Optional: shop machines
location templates-on-n1 vd 20: n1
location shop-on-n2 shop 20: n2
SITE
    for node in $NODES; do
        for name in slots=4 cpu=8 host_memory=8000 hv_memory=8000; do
            on n1 crm_attribute --node "$node" --utilization --name "${name%=*}" \
                --update "${name#*=}"
        done
    done
    on n1 crm_attribute --name placement-strategy --update utilization
    on n1 crm --force configure load update "$SHARED/site"
    guest_wait_ticks web 5 120 || die "web does not tick"
    guest_wait_ticks db 5 120 || die "db does not tick"
    cluster_idle
    SITE=$(site)
    vm_remember web
    vm_remember db
}

has() { # RESOURCE TEXT...
    OUT=$(on n1 cibadmin --query --xpath "//primitive[@id='$1']")
    says "${@:2}"
}

convert() {
    say "--- one command, on a node without VMs"
    run n3 quickmig pool add vms "$SHARED/vaults"
    run n3 quickmig discover
    says 'vm-web  *web  *running  *n1' 'db  *db  *running  *n2' 'vm-old  *old  *off'
    run n3 quickmig protect --all --dry-run
    says {web,db,old}" would be protected" "new tag resources-of-vd" \
        "add the operation migrate_to"
    diff <(echo "$SITE") <(site) || die "the preview has changed something"
    run n3 quickmig protect --all
    says "web is protected; it runs on n1" "db is protected; it runs on n2" \
        "old is protected; it is off"
    cluster_idle
    vm_same_boot web
    vm_same_boot db
    vm_is_gone old || die "old was started"
    has vm-web 'provider="quickmig"' 'timeout="'{600,900,1200,200}s 'value="70"'
    has db 'provider="quickmig"' 'timeout="'{500,700}s on-fail \
        'name="allow-migrate" value="false"'
    run n1 crm_verify --live-check -V
}

# What is left is about the lab, such as its clock or its single link.
follow_doctor() {
    local node report fix fixes followed=
    say "--- doctor's advice"
    for node in $NODES; do
        report=$(on "$node" quickmig doctor --json 2>/dev/null) || :
        jq -r '.findings[] | "\(.severity) \(.subject): \(.text) -> \(.fix)"' <<<"$report"
        mapfile -t fixes < <(jq -r '.findings[].fix // "" | sub("MIB$"; "256") |
            select(test("^(virsh|crm_resource|cibadmin|quickmig (protect|pool|set))"))' \
            <<<"$report")
        for fix in "${fixes[@]}"; do
            run "$node" sh -c "$fix"
            followed+=" $fix"
        done
        cluster_idle
    done
    [[ $followed == *"virsh undefine"* ]] || die "no old definition was found"
    is_false on n3 test -e $ETC/web.xml
}

change_hardware() {
    say "--- new hardware"
    run n3 quickmig attach vm-web --disk "$SHARED/web-data.qcow2" --size 8M
    run n3 quickmig attach db --disk "$SHARED/db-data.qcow2" --size 8M
    run n3 quickmig attach vm-old --disk "$SHARED/old-data.qcow2" --size 8M
    run n3 quickmig move vm-web n2 --yes --force
}

go_back() {
    local line node
    say "--- back"
    on n1 crm_attribute --node n3 --name standby --update on
    cluster_idle
    is_refused on n1 quickmig unprotect vm-web
    has vm-web 'provider="quickmig"'
    on n1 crm_attribute --node n3 --name standby --delete
    cluster_idle
    run n3 quickmig unprotect vm-web
    run n3 quickmig unprotect vm-old
    is_false grep -q "last protected VM" <<<"$OUT"
    run n3 quickmig unprotect db
    says "last protected VM"
    while read -r line; do
        run n1 sh -c "$line" </dev/null
        is_false grep -q '\.img' <<<"$OUT" # the disks are in use
    done < <(sed -n '/last protected VM/,$s/^  //p' <<<"$OUT")
    cluster_idle
    for node in $NODES; do
        is_false daemon_runs "$node"
        on "$node" grep -q web-data $ETC/web.xml || die "$node lacks web's new disk"
        on "$node" grep -q old-data $ETC/old.xml || die "$node lacks old's new disk"
    done
    OUT=$(on n1 cibadmin --query --scope configuration)
    is_false grep -E '"quickmig|before-|inherited|resources-of' <<<"$OUT"
    diff <(echo "$SITE") <(site) || die "the site's configuration has changed"
    vm_same_boot web
    vm_same_boot db
}

has_new_disk() { # RESOURCE NAME
    run "$(vm_node "$1")" virsh domblklist "$2"
    says "$2-data.qcow2"
}

under_virtualdomain() {
    say "--- VirtualDomain migrates"
    vm_move vm-web n3
    vm_same_boot web
    vm_move vm-web n1
    vm_same_boot web
    say "--- restarts"
    run n1 crm_resource --restart --resource db
    vm_other_boot db
    has_new_disk db db
    vm_start_old
    say "--- and fails over"
    vm_remember web
    lab kill n1
    vm_other_boot web
    cluster_idle
    has_new_disk vm-web web
    has_new_disk vm-old old
}

vm_start_old() {
    on n1 crm_resource -r vm-old --meta -d target-role
    guest_wait_ticks old 3 120 || die "old does not tick"
    cluster_idle
}

cluster_up 3
direct_up
on n1 crm_attribute -t op_defaults -n timeout -v 400s
build_site
convert
follow_doctor
change_hardware
go_back
under_virtualdomain
say "ok"
