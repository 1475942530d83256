# shellcheck shell=bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# A real Ceph in the lab's switch, sourced after lib.sh and pools.sh: one monitor,
# OSDs in memory, cephx, and the pool "vms" for the user "vm".
#
#   ceph_up [OSDS]                 after cluster_up
#   ceph COMMAND..., rbd COMMAND...  as the administrator
#   ceph_signal mon|osdN SIGNAL
#   ceph_restart                   all daemons
#   ceph_secret USER KEY           defines it in libvirt on every node
#   rbd_vm NODE NAME OPTION...     a guest on a new image, under plain libvirt
#   rbd_clients NAME               the addresses that its image has recorded
#   blocklist                      the long-lived entries

CEPH_MON=10.78.0.254

ceph() {
    on sw env CEPH_CONF="$CEPH/ceph.conf" ceph "$@"
}

rbd() {
    on sw env CEPH_CONF="$CEPH/ceph.conf" rbd "$@"
}

ceph_signal() {
    on sw kill "-$2" "$(<"$CEPH/$1.pid")"
}

_ceph_conf() { # FSID
    cat <<CONF
[global]
fsid = $1
mon host = [v2:$CEPH_MON:3300,v1:$CEPH_MON:6789]
public network = 10.78.0.0/24
keyring = $CEPH/keyring
run dir = $CEPH
crash dir = $CEPH
log file = $CEPH/\$type\$id.log
osd pool default size = 1
osd pool default pg autoscale mode = off
osd crush chooseleaf type = 0
auth allow insecure global id reclaim = false
mon data avail crit = 0
[mon]
mon data = $CEPH/mon
keyring = $CEPH/mon/keyring
mon cluster log file = $CEPH/cluster.log
pid file = $CEPH/mon.pid
[mgr]
mgr data = $CEPH
[osd]
osd data = $CEPH/osd\$id
pid file = $CEPH/osd\$id.pid
osd class dir = /usr/lib/$(gcc -print-multiarch)/rados-classes
osd objectstore = memstore
memstore device bytes = 4G
osd fast shutdown = false
osd heartbeat grace = 600
osd op thread suicide timeout = 600
[client]
log file = /dev/null
CONF
}

_ceph_daemon() { # PROGRAM ARGUMENT...
    on sw "$@" -c "$CEPH/ceph.conf" </dev/null >>"$CEPH/out" 2>&1 ||
        die "$*: $(tail -n 5 "$CEPH/out")"
}

_ceph_key() { # NAME CAP...
    ceph-authtool "$CEPH/keyring" -g -n "$@" >/dev/null
}

ceph_up() {
    local fsid uuid i
    command -v ceph-osd >/dev/null || { echo "SKIP: no ceph-osd" && exit 77; }
    CEPH=$QM_LAB_DIR/ceph fsid=$(</proc/sys/kernel/random/uuid)
    mkdir -p "$CEPH/mon"
    _ceph_conf "$fsid" >"$CEPH/ceph.conf"
    _ceph_key mon. -C --cap mon 'allow *'
    _ceph_key client.admin --cap mon 'allow *' --cap osd 'allow *' --cap mgr 'allow *'
    _ceph_key client.vm --cap mon 'profile rbd' --cap osd 'profile rbd pool=vms'
    for ((i = 0; i < ${1:-1}; i++)); do
        _ceph_key "osd.$i" --cap mon 'allow profile osd' --cap osd 'allow *'
    done
    monmaptool --create --addv a "[v2:$CEPH_MON:3300,v1:$CEPH_MON:6789]" \
        --fsid "$fsid" "$CEPH/monmap" >/dev/null
    _ceph_daemon ceph-mon -i a --mkfs --monmap "$CEPH/monmap" --keyring "$CEPH/keyring"
    _ceph_daemon ceph-mon -i a
    for ((i = 0; i < ${1:-1}; i++)); do
        uuid=$(</proc/sys/kernel/random/uuid)
        mkdir "$CEPH/osd$i"
        ceph osd new "$uuid" "$i" >/dev/null
        _ceph_daemon ceph-osd -i "$i" --mkfs --osd-uuid "$uuid"
        _ceph_daemon ceph-osd -i "$i"
    done
    ceph osd pool create vms 8 2>/dev/null
    ceph_secret vm "$(ceph-authtool "$CEPH/keyring" -p -n client.vm)"
    say "Ceph is up"
}

# An OSD in memory writes its data to a file when it is told to end.
ceph_restart() {
    local file daemon pid
    for file in "$CEPH"/osd*.pid "$CEPH/mon.pid"; do
        daemon=$(basename "$file" .pid) pid=$(<"$file")
        ceph_signal "$daemon" TERM
        lab_wait_until 60 is_false on sw test -e "/proc/$pid/cwd" || die "$daemon does not end"
        if [[ $daemon == mon ]]; then
            _ceph_daemon ceph-mon -i a
        else
            _ceph_daemon ceph-osd -i "${daemon#osd}"
        fi
    done
}

ceph_secret() {
    local node uuid
    uuid=$(md5sum <<<"$1" | sed -E 's/(.{8})(.{4})(.{4})(.{4})(.{12}).*/\1-\2-\3-\4-\5/')
    echo "<secret ephemeral='no' private='no'><uuid>$uuid</uuid><usage type='ceph'>
        <name>client.$1 secret</name></usage></secret>" >"$CEPH/secret.xml"
    printf %s "$2" >"$CEPH/key"
    for node in $NODES; do
        on "$node" virsh -q "secret-define $CEPH/secret.xml;
            secret-set-value $uuid --file $CEPH/key" >/dev/null
    done
}

rbd_disk() { # IMAGE TARGET
    echo "<disk type='network' device='disk'>" \
        "<driver name='qemu' type='raw' cache='none'/>" \
        "<source protocol='rbd' name='vms/$1'><host name='$CEPH_MON'/>" \
        "<auth username='vm'><secret type='ceph' usage='client.vm secret'/></auth>" \
        "</source><target dev='$2' bus='virtio'/></disk>"
}

rbd_xml() { # NAME OPTION...: also creates the image
    rbd create "vms/$1" --size 32M
    lab vm-xml "$1" --disk-file /rbd "${@:2}" | tr '\n' ' ' |
        sed "s|<disk type='file' device='disk'>.*</disk>|$(rbd_disk "$1" vda)|" \
            >"$QM_LAB_DIR/$1.xml"
}

rbd_vm() {
    local node=$1 name=$2
    rbd_xml "${@:2}"
    on "$node" virsh -q "define $QM_LAB_DIR/$name.xml; start $name" >/dev/null ||
        die "virsh start $name"
    guest_wait_ticks "$name" 5 60 || die "$name does not tick"
}

_rbd_id() {
    [[ -e $CEPH/$1.id ]] || rbd info "vms/$1" --format json | jq -r .id >"$CEPH/$1.id"
    cat "$CEPH/$1.id"
}

# For the checks of lib.sh.
vm_disk_path() {
    rm -f "$CEPH/$1.img"
    rbd export --no-progress "vms/$1" "$CEPH/$1.img"
    echo "$CEPH/$1.img"
}

rados() {
    on sw env CEPH_CONF="$CEPH/ceph.conf" rados "$@"
}

rbd_clients() {
    rados -p vms getxattr "rbd_header.$(_rbd_id "$1")" quickmig.clients |
        awk 'NR > 1 { print $3 }'
}

blocklist() {
    ceph osd blocklist ls 2>/dev/null |
        awk -v year="$(date +%Y)" '$2 + 0 > year + 1 { print $1 }'
}
