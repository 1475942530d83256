#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 2400
# all: it boots two emulated hosts, three times
#
# Two Debian hosts as doc/guides/moving-storage.md sets them up, by the commands of that
# page: a VM on DRBD, and one in a volume group on a disk that both have.  Planned
# moves keep the guests' memory; a node's death and a power cut do not hurt them.

# shellcheck source=tests/host/pair-vm.sh
. "${QM_SRC:?the source directory}/tests/host/pair-vm.sh" || exit 1
isolate "$@"

PAGE=guides/moving-storage.md
VMS=(web db)
# What is smaller here than on the page.
SMALL='s/--size 30G/--size 500M/; s/ 20G$/ 64M/; s|/dev/disk/by-id/[^ ]*|/dev/vdd|'

# shellcheck disable=SC2034 # for vm.sh
VM_DISK='file'

vm_source() {
    echo "<source file='/srv/$VM/$VM.img'/>"
}

says() { # TEXT, in what a command has said
    grep -q -- "$1" "$TMPDIR/said" || fail "no \"$1\": $(<"$TMPDIR/said")"
}

# As step 3 says: its file system is there, and what it needs is put into it; then it
# runs under plain libvirt, and is protected.
vm() { # VM
    local step='3. The VM'
    HERE=$(node_of "fs_$1")
    follow $PAGE "$step" "/quickmig/d; s/web/$1/g; $SMALL"
    VM=$1 at "$HERE" vm_define
    on "$HERE" virsh start "$1" || fail "$1 does not start"
    VM=$1 remember "$HERE"
    follow $PAGE "$step" "/quickmig/!d; s/web/$1/g"
    says "$1 is protected; it runs on $HERE"
    VM=$1 same_boot "$HERE"
    settled
}

look_around() { # VM NODE RESOURCE...
    on "$2" quickmig status --wide "$1" >"$TMPDIR/said" || fail "no status of $1"
    says RUNNING
    on "$(other_of "$2")" quickmig status --wide "$1" >"$TMPDIR/said"
    says AWAY
    on "$2" quickmig hosts "$1" >"$TMPDIR/said" || fail "no hosts for $1"
    says "$(other_of "$2") .* yes"
    on "$2" quickmig plan "$1" >"$TMPDIR/said" || fail "no plan: $(<"$TMPDIR/said")"
    says "no live migration"
    for resource in "${@:3}"; do says "pause: .*$resource"; done
    cat "$TMPDIR/said"
}

doctor() {
    on n1 quickmig doctor >"$TMPDIR/said"
    cat "$TMPDIR/said"
    says ' 0 errors'
}

move() { # VM FROM
    local to
    to=$(other_of "$2")
    on "$2" quickmig move "$1" "$to" >"$TMPDIR/said" || fail "$1 does not move"
    says "$1 runs on $to"
    cat "$TMPDIR/said"
    VM=$1 same_boot "$to"
    on "$to" crm resource move "$1" "$2" || fail "crm does not move $1"
    settled
    on "$to" crm resource clear "$1"
    VM=$1 same_boot "$2"
    on "$2" quickmig history "$1"
}

# DRBD's handler has taken back what kept the other side from being used.
in_sync() {
    at "$1" host_waits 600 '! cibadmin --query | grep -q drbd-fence-by-handler &&
        grep -q "ds:UpToDate/UpToDate" /proc/drbd' ||
        fail "DRBD is not in sync: $(on "$1" cat /proc/drbd)"
}

gather() { # NODE
    local vm
    for vm in "${VMS[@]}"; do
        [[ $(node_of "$vm") == "$1" ]] || on "$(other_of "$1")" quickmig move "$vm" "$1" ||
            fail "$vm does not move to $1"
        VM=$vm same_boot "$1"
    done
}

node_dies() {
    local vm
    pair_off n1
    for vm in "${VMS[@]}"; do VM=$vm other_boot n2; done
    grep -q 'n1 is off' "$TMPDIR/board.log" || fail "n1 was not fenced"
}

# One was saved before, one ran.
power_cut() {
    local vm
    on n2 quickmig stop web || fail "web is not stopped"
    pair_off n1 n2
    pair_on n1 n2
    settled
    VM=db other_boot "$(node_of db)"
    in_sync n1
    on "$(node_of fs_web)" quickmig start web || fail "web does not start"
    settled
    VM=web same_boot "$(node_of web)"
}

# By itself DRBD copies at a few MB/s as long as anybody else uses the device.
copy_fast() { # NODE
    on "$1" sed -i '/^[[:space:]]*disk {/a c-plan-ahead 0; resync-rate 200M;' \
        /etc/drbd.d/global_common.conf
}

disk_is_whole() { # VM
    local node
    node=$(node_of "$1")
    at "$node" host_put "$QM_SRC/tests/lab/disklog" /root/
    on "$node" /root/disklog "/srv/$1/$1.img" || fail "the disk log of $1 is broken"
}

pair_ready

step "DRBD"
for node in n1 n2; do copy_fast "$node" || fail "no settings for DRBD on $node"; done
page_file $PAGE 'resource web {' /etc/drbd.d/web.res
follow $PAGE '1. DRBD' "$SMALL"
page_file $PAGE 'primitive drbd_web ' /root/web.crm
follow $PAGE '2. Pacemaker' "$SMALL"
settled
vm web
look_around web "$HERE" fs_web drbd_web
doctor
move web "$HERE"

step "a volume group"
page_file $PAGE 'primitive lvm_db ' /root/db.crm
HERE=n1
follow $PAGE '6. LVM instead of DRBD' "$SMALL"
settled
vm db
look_around db "$HERE" fs_db lvm_db
doctor
move db "$HERE"

step "a node dies"
gather n1
node_dies
pair_on n1
in_sync n2
step "the power fails"
power_cut
for vm in "${VMS[@]}"; do disk_is_whole "$vm"; done
echo "shown: DRBD and LVM: moved with their memory both ways; booted after a node's death"
