#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# A KVM guest on qcow2, on two emulated hosts with Linux's NFS server and a lease of
# 90 s, under quickmig and under ocf:heartbeat:VirtualDomain.  Prints a JSON object, in
# ms: the downtime of live migrations, or the time from fencing to the guest's first
# write.  Both are measured outside the hosts.  A round has two migrations of each kind.
#
#   nfs.sh [ROUNDS [CASE]]    CASE: idle (the default), working, failover, first or drbd
#
# "first" has only quickmig, with AppArmor enforcing.  It compares the first migration after
# protect (to n2) and after a snapshot (to n1) with a later one in the same direction.
# "drbd" is "working" on DRBD with two primaries instead of NFS.
export QM_SRC=${QM_SRC:-$(cd "$(dirname "$0")/../.." && pwd)}
PAIR_VM_TYPE=kvm PAIR_VM_GUEST=pulse CASE=${2:-idle}
case $CASE in
idle | failover | first) ;;
working | drbd) PAIR_VM_GUEST=working ;;
*) echo "usage: nfs.sh [ROUNDS [idle|working|failover|first|drbd]]" >&2
    exit 2 ;;
esac
[[ -n ${QM_ISOLATED:-} ]] || TMPDIR=$(mktemp -d)
# shellcheck source=tests/host/pair-drbd.sh
. "$QM_SRC/tests/host/pair-drbd.sh" || exit 1
# shellcheck source=tests/host/apparmor.sh
. "$QM_SRC/tests/host/apparmor.sh"
isolate "$@"
cleanup_fn rm -rf "$TMPDIR"
ROUNDS=${1:-3}

create() { # VM PORT
    VM=$1
    VM_DEVICES="<serial type='udp'><source mode='connect' host='10.0.2.2' service='$2'/></serial>"
    "$QM_SRC/tests/bench/pulses.py" "$2" >"$TMPDIR/$VM.pulses" &
    nfs_vm n1 none
}

last() { # gap|write
    sed -n "s/^$1 //p" "$TMPDIR/$VM.pulses" | tail -n 1
}

record() { # NAME MS
    step "$1: $2 ms"
    echo "{\"name\": \"$1\", \"ms\": $2}" >>"$TMPDIR/figures"
}

move_to() { # NODE METHOD
    if [[ $2 == virtualdomain ]]; then
        works n1 crm_resource --resource "$VM" --move --node "$1"
        settled
        works n1 crm_resource --resource "$VM" --clear
    else
        works n1 quickmig move "$VM" "$1" --mode "$2"
        echo "$OUT"
    fi
    same_boot "$1"
}

# The direction matters, because n1 is also the NFS server.
there_and_back() { # METHOD NAME
    local node began
    for node in n2 n1; do
        began=$(date +%s%3N)
        move_to $node "$1"
        record "$2_$1" "$(last gap)"
        record "$2_$1_until_first_write" $(($(last write) - began))
    done
}

# Only the migrating guest runs: each host has one CPU.
migrations() { # NAME
    works n1 virsh 'suspend web; resume peer'
    VM=peer there_and_back virtualdomain "$1"
    works n1 virsh 'suspend peer; resume web'
    VM=web there_and_back live "$1"
    VM=web there_and_back direct "$1"
}

timed_move() { # NODE NAME
    move_to "$1" live
    record "$2" "$(last gap)"
}

first_migrations() {
    apparmor_offload
    create web 7102
    works n1 quickmig pool add vms $MOUNT/vaults
    works n1 quickmig protect web
    # An emulated host cannot keep up with the default interval.
    works n2 cibadmin --modify --xml-text '<op id="quickmigd-monitor-15s" interval="120s"/>'
    there_and_back live warmup
    for ((round = 0; round < ROUNDS; round++)); do
        works n1 sh -ec 'quickmig poweroff web; quickmig unprotect web; virsh start web'
        remember n1
        works n1 quickmig protect web
        timed_move n2 to_n2_after_protect
        timed_move n1 to_n1_later
        timed_move n2 to_n2_later
        works n2 quickmig snapshot create web s --no-memory
        timed_move n1 to_n1_after_snapshot
        works n1 quickmig snapshot delete web s
    done
}

has_written_since() { # TIME
    [[ $(last write) -gt $1 ]]
}

failover() { # METHOD NAME
    local failed fenced
    [[ ! -e $TMPDIR/board.log ]] || { pair_on n2 && settled; }
    move_to n2 "$1"
    settled
    works n2 sync
    failed=$(date +%s%3N)
    pair_off n2
    wait_until 200 has_written_since "$failed" || fail "$VM does not fail over"
    fenced=$(date +%s%3N -d "$(tail -n 1 "$TMPDIR/board.log" | cut -d ' ' -f 1)")
    record "failover_$2" $(($(last write) - fenced))
    other_boot n1
}

# An emulated CPU compiles a VM's AppArmor profile for half a minute.
tune_host() {
    on_host sh -ec "echo 'security_driver = \"none\"' >>/etc/libvirt/qemu.conf
        systemctl restart libvirtd"
}

# VirtualDomain's start fails while the disk is locked.  This hook gives it the earliest
# start that any number of retries could.
let_peer_wait() {
    local hook=/etc/libvirt/hooks/qemu.d/wait
    works n1 sh -c "cat >$hook && chmod +x $hook" <<HOOK
#!/bin/sh
cat >/dev/null
[ "\$1 \$2" = "peer prepare" ] || exit 0
exec python3 -Sc '
import fcntl, time
disk = open("$MOUNT/peer.img", "r+")
while True:
    try:
        fcntl.lockf(disk, fcntl.LOCK_EX | fcntl.LOCK_NB)
        break
    except OSError:
        time.sleep(0.5)'
HOOK
}

set_up() {
    on_both tune_host
    [[ $CASE == drbd ]] || set_token 4000 # a long one would hide part of the lease
    allow_ssh
    create peer 7101
    works n1 sh -c "virsh dumpxml --inactive peer >$MOUNT/peer.xml && virsh undefine peer"
    works n1 crm configure load update - <<CRM
primitive peer ocf:heartbeat:VirtualDomain params config=$MOUNT/peer.xml \
hypervisor=qemu:///system migration_transport=ssh \
meta allow-migrate=true resource-stickiness=100 op monitor interval=300s timeout=120s \
op start timeout=180s op stop timeout=180s op migrate_to timeout=300s op migrate_from timeout=300s
CRM
    create web 7102
    [[ $CASE == drbd ]] || works n1 quickmig pool add vms $MOUNT/vaults
    works n1 quickmig protect web --migration-uri 'qemu+ssh://%n/system'
    settled
}

exec 3>&1 >&2
if [[ $CASE == drbd ]]; then drbd_ready; else nfs_ready; fi
[[ $CASE == first ]] || set_up
if [[ $CASE == first ]]; then
    first_migrations
elif [[ $CASE == failover ]]; then
    let_peer_wait
    for ((round = 0; round < ROUNDS; round++)); do
        VM=web failover live quickmig
        VM=peer failover virtualdomain virtualdomain
    done
    on n1 grep -E ' (nfs|owner|disks|boot): ' /var/log/quickmig/quickmig.log
else
    works n1 virsh suspend peer
    migrations warmup # the emulator translates all of the code
    for ((round = 0; round < ROUNDS; round++)); do migrations downtime; done
    for node in n1 n2; do on $node tail -n 40 /var/log/quickmig/quickmig.log; done
fi
jq -sc 'group_by(.name) | map({key: .[0].name, value: (map(.ms) | sort |
    {median: ((.[(length - 1) / 2 | floor] + .[length / 2 | floor]) / 2), all: .})}) |
    from_entries' "$TMPDIR/figures" >&3
