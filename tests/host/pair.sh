# shellcheck shell=bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# Two hosts that are a cluster, n1 and n2, sourced after host.sh.  Each has a disk of
# its own for data, /dev/vdc with the volume group vg0, and both have /dev/vdd.  They
# see each other as 10.0.0.1 and 10.0.0.2, and fence each other.
#
#   pair_boot                 boots them, and makes them a cluster
#   at NODE FUNCTION...       a function of host.sh or vm.sh, for this one
#   on NODE COMMAND...        runs a command there, as root
#   pair_off NODE...          cuts their power
#   pair_on NODE...           boots them again, until Pacemaker is up
#   follow PAGE HEADING [SED] types the commands below this heading of a page, on the
#                             node $HERE, or on both where the page says so; "said" in
#                             TMPDIR is what the last one said
#   page_file PAGE START FILE the page's text that begins so, as a file of both
#
# A test whose hosts need more than that defines, before pair_boot:
#   pair_devices NODE         prints further arguments of this one's QEMU, one a line
#
# trio.sh makes them three.

declare -A PAIR_PID=() PAIR_MONITOR=()
PAIR_DISK=640M # of each host's own disk
PAIR_SHARED=640M
PAIR_CACHE='' # of hosts with these devices
PAIR_NETWORKS=1 # further ones are 10.1.0.N and so on
NODES=(n1 n2)
HERE=n1

at() {
    # shellcheck disable=SC2034 # host.sh's
    local node=$1 code=0 HOST_DIR=$TMPDIR/$1 HOST_PORT=222${1#n}
    local HOST_PID=${PAIR_PID[$1]:-} HOST_MONITOR=${PAIR_MONITOR[$1]:-}
    # shellcheck disable=SC2034 # host_start's
    local HOST_NET=",guestfwd=tcp:10.0.2.100:7-cmd:$QM_SRC/tests/host/board $TMPDIR"
    shift
    "$@" || code=$?
    PAIR_PID[$node]=$HOST_PID
    PAIR_MONITOR[$node]=$HOST_MONITOR
    return $code
}

on() {
    at "$1" on_host "${@:2}"
}

# At the same time; fails if one of them does.
on_both() { # FUNCTION...
    local node pid others=() code=0
    for node in "${NODES[@]}"; do
        [[ $node != n2 ]] || continue
        at "$node" "$@" &
        others+=($!)
    done
    at n2 "$@" || return
    for pid in "${others[@]}"; do wait "$pid" || code=$?; done
    return $code
}

other_of() {
    [[ $1 == n1 ]] && echo n2 || echo n1
}

_pair_devices() { # NODE
    ! declare -F pair_devices >/dev/null || pair_devices "$1"
}

# The cable between them is a pair of UDP ports, which does not mind who is there.
_pair_cables() { # NUMBER
    printf '%s\n' \
        -netdev "socket,id=pair,localaddr=127.0.0.1:700$1,udp=127.0.0.1:700$((3 - $1))" \
        -device "virtio-net-pci,netdev=pair,mac=52:54:00:00:77:0$1,romfile=,addr=0x10"
}

# Devices with an address of their own come behind host_start's.
_pair_start() { # NODE [ARGUMENT...]
    local i=${1#n} dir=$TMPDIR/$1 devices=() cables=()
    mapfile -t devices < <(_pair_devices "$1")
    mapfile -t cables < <(_pair_cables "$i")
    at "$1" host_start "$dir/host.qcow2" -uuid "00000000-0000-4000-8000-00000000000$i" \
        "${cables[@]}" \
        -drive "file=$dir/data.qcow2,format=qcow2,if=none,id=data,cache=unsafe" \
        -device virtio-blk-pci,drive=data,addr=0x11 \
        -drive "file=$TMPDIR/shared.img,format=raw,if=none,id=shared,cache=unsafe,file.locking=off" \
        -device virtio-blk-pci,drive=shared,serial=shared,addr=0x12,share-rw=on \
        "${devices[@]}" "${@:2}"
    echo "${PAIR_PID[$1]}" >"$dir/pid"
}

_pair_end() {
    host_hold
    local node
    for node in "${NODES[@]}"; do at "$node" host_end; done
}

_pair_conf() {
    cat <<'CONF'
totem {
    version: 2
    cluster_name: pair
    token: 20000
}
nodelist {
    node {
        name: n1
        nodeid: 1
        ring0_addr: 10.0.0.1
    }
    node {
        name: n2
        nodeid: 2
        ring0_addr: 10.0.0.2
    }
}
quorum {
    provider: corosync_votequorum
    two_node: 1
}
logging {
    to_syslog: yes
}
CONF
}

# As an administrator does it after the installation.
_pair_settle() { # NODE
    at "$1" host_put "$TMPDIR/corosync.conf" "$QM_SRC/tests/host/clock" /root/
    on "$1" sh -es "$1" "${1#n}" "$PAIR_NETWORKS" "${NODES[*]}" <<'SH'
systemctl stop pacemaker corosync
rm -f /var/lib/pacemaker/cib/*
echo "$1" >/etc/hostname
hostname "$1"
echo 127.0.0.1 localhost >/etc/hosts
for node in $4; do echo "10.0.0.${node#n} $node"; done >>/etc/hosts
for i in $(seq "$3"); do
    printf 'auto eth%s\niface eth%s inet static\n    address 10.%s.0.%s/24\n' \
        "$i" "$i" $((i - 1)) "$2" >>/etc/network/interfaces
    ifup "eth$i"
done
mv /root/corosync.conf /etc/corosync/
mv /root/clock /usr/sbin/
cat >/etc/systemd/system/clock.service <<UNIT
[Unit]
After=network.target
[Service]
ExecStart=/usr/sbin/clock
Restart=always
[Install]
WantedBy=multi-user.target
UNIT
systemctl enable clock
vgcreate vg0 /dev/vdc
SH
}

_pair_is_one() {
    host_waits 400 "crm_mon --one-shot | grep -qF 'Online: [ ${PAIR_MEMBERS:-${NODES[*]}} ]'"
}

# Both are kept as host_keep does it, before their cluster runs.
_pair_keep() {
    local node
    step "boot both hosts for the first time"
    rm -f "$PAIR_CACHE/sum"
    for node in "${NODES[@]}"; do
        mkdir -p "$PAIR_CACHE/$node"
        host_disk "$HOST_CACHE/disk.img" raw "$PAIR_CACHE/$node/host.qcow2"
        qemu-img create -q -f qcow2 "$PAIR_CACHE/$node/data.qcow2" $PAIR_DISK
        ln -sf "$PAIR_CACHE/$node"/*.qcow2 "$TMPDIR/$node/"
        _pair_start "$node"
    done
    for node in "${NODES[@]}"; do
        at "$node" host_wait
        _pair_settle "$node" >"$TMPDIR/$node/settle.log" 2>&1 ||
            fail "$node is not set up: $(<"$TMPDIR/$node/settle.log")"
        ssh "${HOST_SSH[@]}" -O exit -p "222${node#n}" root@127.0.0.1
        at "$node" host_says stop \
            "migrate \"exec:lz4 -qc >'$PAIR_CACHE/$node/state'\"" quit
    done
    for node in "${NODES[@]}"; do
        wait "${PAIR_PID[$node]}" || fail "$node is not kept: $(
            tail -n 5 "$TMPDIR/$node/qemu.log")"
        PAIR_PID[$node]=''
        rm "$TMPDIR/$node"/*.qcow2
    done
    echo "$1" >"$PAIR_CACHE/sum"
}

_pair_resume() { # NODE
    local disk
    for disk in host data; do
        host_disk "$PAIR_CACHE/$1/$disk.qcow2" qcow2 "$TMPDIR/$1/$disk.qcow2"
    done
    _pair_start "$1" -incoming "exec:lz4 -dcq '$PAIR_CACHE/$1/state'"
}

_pair_fencing() {
    on n1 crm configure load update - >"$TMPDIR/crm.log" 2>&1 <<'CRM' ||
primitive board stonith:fence_board params pcmk_host_list="n1 n2" op monitor interval=600s
property stonith-enabled=true stonith-action=off
CRM
        fail "no fencing: $(<"$TMPDIR/crm.log")"
}

pair_boot() {
    local sum node
    PAIR_CACHE=$HOST_CACHE/pair/$PAIR_DISK-$(_pair_devices n1 | sed "s|$TMPDIR|.|g" | sha1sum |
        cut -c 1-12)
    mkdir -p "${NODES[@]/#/$TMPDIR/}" "$PAIR_CACHE"
    truncate -s $PAIR_SHARED "$TMPDIR/shared.img"
    _pair_conf >"$TMPDIR/corosync.conf"
    cleanup_fn _pair_end
    exec 9>"$PAIR_CACHE/lock"
    flock 9
    sum=$({
        cat "$HOST_CACHE/sum" "$TMPDIR/corosync.conf" "$QM_SRC/tests/host/clock"
        declare -f host_start _pair_cables _pair_start _pair_settle _pair_keep
        echo "$PAIR_DISK $PAIR_SHARED"
    } | sha1sum)
    [[ -e $PAIR_CACHE/sum && $(<"$PAIR_CACHE/sum") == "$sum" ]] || _pair_keep "$sum" 9>&-
    exec 9>&-
    for node in "${NODES[@]}"; do _pair_resume "$node"; done
    for node in "${NODES[@]}"; do
        at "$node" wait_until 60 host_runs || fail "$node does not go on: $(
            tail -n 5 "$TMPDIR/$node/qemu.log")"
        at "$node" host_wait
        on "$node" sh -c "date --set=@$(date +%s) && systemctl start clock" >/dev/null ||
            fail "$node has no clock"
    done
    on_both host_put "$QM_SRC/tests/host/fence_board" /usr/sbin/ || fail "no fence agent"
    on_both on_host systemctl start pacemaker || fail "Pacemaker does not start"
    on_both _pair_is_one || fail "no cluster: $(on n1 crm_mon --one-shot 2>&1)"
    _pair_fencing
}

pair_off() {
    local node
    for node in "$@"; do kill -KILL "${PAIR_PID[$node]}"; done
    for node in "$@"; do wait "${PAIR_PID[$node]}" 2>/dev/null; done
}

pair_on() {
    local node
    for node in "$@"; do
        wait "${PAIR_PID[$node]}" 2>/dev/null # the board may have ended it
        _pair_start "$node"
    done
    for node in "$@"; do at "$node" host_wait; done
    for node in "$@"; do
        at "$node" _pair_is_one || fail "no cluster: $(on "$node" crm_mon --one-shot 2>&1)"
    done
}

# --- what a page says

# One command a line.
_page_commands() { # PAGE HEADING
    awk -v head="## $2" '
        /^## / { here = ($0 == head) }
        /^```/ { code = !code; more = 0; next }
        here && code && (more || sub(/^# /, "")) {
            more = sub(/ *\\$/, "")
            sub(/^ +/, "")
            printf "%s%s", $0, more ? " " : "\n"
        }' "$QM_SRC/doc/$1"
}

_follow_one() { # COMMAND
    local function=(on "$HERE")
    [[ $1 != *'# on both nodes'* && $1 != *'# on every node'* ]] || function=(on_both on_host)
    step "# $1"
    "${function[@]}" sh -c "$1" </dev/null >"$TMPDIR/said" ||
        fail "the page's command fails: $1"
    cat "$TMPDIR/said"
}

follow() {
    local commands=() command
    mapfile -t commands < <(_page_commands "$1" "$2" | sed "${3:-}")
    [[ ${#commands[@]} -gt 0 ]] || fail "$1 has no commands below $2"
    for command in "${commands[@]}"; do _follow_one "$command"; done
}

page_file() { # PAGE START FILE
    awk -v first="$2" '
        /^```/ { on = 0 }
        index($0, first) == 1 { on = 1 }
        on' "$QM_SRC/doc/$1" >"$TMPDIR/${3##*/}"
    [[ -s $TMPDIR/${3##*/} ]] || fail "$1 has no \"$2\""
    on_both host_put "$TMPDIR/${3##*/}" "$3" || fail "no $3"
}
