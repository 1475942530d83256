# shellcheck shell=bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# pair-nfs.sh with three hosts, for fencing by watchdog.  Each has a watchdog card, whose
# reset ends its QEMU.  NFS has a network of its own, so a node that loses both of
# Corosync's links keeps writing.  $VM runs on n2, and fails over to n1.
#
#   trio_ready                the cluster runs, fenced by the board
#   trio_protect              creates $VM on n2, and protects it
#   cable cut|plug NODE LINK...
#   fails_over NAME FAULT...  after FAULT, n2 ends before n1 takes over; shows the times
#   n2_returns                it boots, and gets $VM back
#   disk_is_intact

# shellcheck source=tests/host/pair-nfs.sh
. "${QM_SRC:?the source directory}/tests/host/pair-nfs.sh" || exit 1

# shellcheck disable=SC2034 # for pair.sh
NODES=(n1 n2 n3) PAIR_NETWORKS=3
PAGE=guides/sbd.md
LOG=/var/log/quickmig/quickmig.log
FAILOVERS=0

pair_devices() {
    printf '%s\n' -device i6300esb,addr=0x18 -no-reboot
}

_pair_cables() { # NUMBER
    local net
    for net in 0 1 2; do
        printf '%s\n' -netdev "tap,id=net$net,ifname=n$1-$net,script=no,downscript=no" \
            -device "virtio-net-pci,netdev=net$net,mac=52:54:00:00:7$net:0$1,romfile=,addr=0x$((net ? 12 + net : 10))"
    done
}

# These hosts stall for seconds, so the token timeout is longer than Corosync's default.
_pair_conf() {
    local i
    printf 'totem {\n version: 2\n cluster_name: trio\n token: 7000\n}\nnodelist {\n'
    for i in 1 2 3; do
        printf ' node {\n  name: n%s\n  nodeid: %s\n  ring0_addr: 10.1.0.%s\n' $i $i $i
        printf '  ring1_addr: 10.2.0.%s\n }\n' $i
    done
    printf '}\nquorum {\n provider: corosync_votequorum\n}\nlogging {\n to_syslog: yes\n}\n'
}

cable() {
    local link
    for link in "${@:3}"; do
        if [[ $1 == cut ]]; then
            ip link set "$2-$((link + 1))" nomaster
        else
            ip link set "$2-$((link + 1))" master "net$((link + 1))"
        fi
    done
}

trio_ready() {
    local net node
    for net in 0 1 2; do
        ip link add "net$net" up type bridge
        for node in "${NODES[@]}"; do
            ip tuntap add "$node-$net" mode tap || skip "no tap device"
            ip link set "$node-$net" up master "net$net"
        done
    done
    nfs_ready
}

trio_protect() {
    nfs_vm n2
    works n2 mkdir -m 700 "$MOUNT/vault"
    works n2 quickmig protect "$VM" --vault "$MOUNT/vault"
    [[ -n ${PAIR_MEMBERS:-} ]] || works n1 crm configure location not-n3 "$VM" -inf: n3
    settled
    same_boot n2
}

n1_clock() {
    on n1 cut -d. -f1 /proc/uptime
}

n2_has_ended() {
    ! grep -qs '^State:[^Z]*$' "/proc/${PAIR_PID[n2]}/status"
}

leases_ended() {
    on n1 grep -c 'ended the lease of fenced node n2' $LOG
}

has_not_taken_over() {
    [[ $(leases_ended) -eq $FAILOVERS ]] && is_false on n1 pgrep -f "[g]uest=$VM,"
}

fails_over() {
    local name=$1 began ticks reset took
    step "$name"
    ticks=$(on n1 sh -c "$(vm_ticks)")
    works n2 sync
    began=$(n1_clock)
    "${@:2}"
    wait_until 100 n2_has_ended || fail "n2 was not reset"
    has_not_taken_over || fail "n1 took over while n2 ran: $(on n1 tail $LOG)"
    reset=$(($(n1_clock) - began))
    at n1 host_waits 200 "[ \$($(vm_ticks)) -gt ${ticks:-0} ]" ||
        fail "no failover: $(on n1 crm_mon --one-shot --failcounts)"
    took=$(($(n1_clock) - began))
    # A node that is cut off may save so small a guest before its reset.
    if [[ $2 == cable ]]; then remember n1; else other_boot n1; fi
    on n1 journalctl --output short-monotonic --lines 12 --grep 'self-fenc|Self-fenc|TOTEM|Operation .* targeting'
    works n1 tail -n 12 $LOG
    echo "$OUT"
    [[ $(leases_ended) -eq $((++FAILOVERS)) ]] || fail "the lease was not ended"
    echo "shown: watchdog: $name: the host was down after $reset s, the VM ran after $took s"
}

n2_returns() {
    step "n2 returns"
    cable plug n2 0 1
    pair_on n2
    settled
    works n1 quickmig move "$VM" n2
    same_boot n2
}

doctor_accepts_fencing() {
    local check
    at n1 host_doctor
    for check in sbd stonith-devices stonith-nodes links; do
        is_false host_finds $check || fail "the doctor finds: $(<"$TMPDIR/doctor")"
    done
    is_false grep 'has no quorum' "$TMPDIR/doctor" || fail "a vote is missing"
}

turn_watchdog_on() {
    local omit='crm_attribute'
    [[ -n ${PAIR_MEMBERS:-} ]] || omit+='\|qdevice'
    follow $PAGE "Turn it on" "/$omit/d; s/\$/ # on every node/"
    at n1 _pair_is_one || fail "no cluster: $(on n1 crm_mon --one-shot 2>&1)"
    follow $PAGE "Turn it on" '/crm_attribute/!d'
    settled # a fence device that is changed during its monitor never answers
}

remove_board() {
    works n1 crm --force configure delete board
    settled
}

disk_is_intact() {
    works n1 quickmig poweroff "$VM"
    at n1 host_put "$QM_SRC/tests/lab/disklog" /root/
    works n1 sh -c "qemu-img check $MOUNT/$VM.img &&
        qemu-img convert $MOUNT/$VM.img /root/raw && /root/disklog /root/raw"
}
