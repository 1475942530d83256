#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 1800
# all: it boots an emulated host twice
#
# SBD as doc/guides/sbd.md sets it up, on a Debian host with the kernel's softdog.  A node
# that is gone together with its management board is fenced by the second level; one
# that hangs, or is told so through the disk, resets itself; doctor's fixes
# for SBD work.

# shellcheck source=tests/functional/functions.sh
. "${QM_SRC:?the source directory}/tests/functional/functions.sh" || exit 1
requires_root
requires mmdebstrap dpkg-buildpackage qemu-system-x86_64 ssh jq
# shellcheck source=tests/host/host.sh
. "$QM_SRC/tests/host/host.sh"
host_build
isolate "$@"

# What a board without power has to say.
board() {
    cat <<'AGENT'
#!/bin/sh
case "$* $(cat)" in
*metadata*) cat <<'XML'
<?xml version="1.0"?>
<resource-agent name="fence_board" shortdesc="A management board">
<parameters><parameter name="plug"><content type="string"/></parameter></parameters>
<actions><action name="off"/><action name="reboot"/><action name="monitor"/>
<action name="metadata"/></actions></resource-agent>
XML
;;
*monitor*) ;;
*) echo "the board does not answer" >&2
    exit 1 ;;
esac
AGENT
}

set_up() {
    on_host sh -ec 'echo softdog >/etc/modules-load.d/watchdog.conf
        systemctl restart systemd-modules-load
        [ -e /dev/watchdog ]
        sbd -d /dev/vdb -1 10 -4 20 create
        echo SBD_DEVICE=/dev/vdb >>/etc/default/sbd
        systemctl enable sbd
        systemctl stop pacemaker corosync
        systemctl start pacemaker' >"$TMPDIR/sbd.log" 2>&1 ||
        fail "SBD is not set up: $(<"$TMPDIR/sbd.log")"
    host_up
}

# It was never seen: Pacemaker has to make sure that it does not run.
fence_node2() {
    board >"$TMPDIR/fence_board"
    host_put "$TMPDIR/fence_board" /usr/sbin/
    on_host chmod 755 /usr/sbin/fence_board
    on_host sbd -d /dev/vdb allocate node2 || fail "no slot for node2"
    on_host cibadmin --create --scope nodes \
        --xml-text '<node id="2" uname="node2"/>' || fail "no node2"
    on_host crm --force configure load update - >"$TMPDIR/crm.log" 2>&1 <<'CRM' ||
primitive board stonith:fence_board params pcmk_host_list=node2
primitive sbd stonith:fence_sbd params devices=/dev/vdb
fencing_topology node2: board sbd
property stonith-enabled=true stonith-timeout=60s no-quorum-policy=ignore
CRM
        fail "fencing is not set up: $(<"$TMPDIR/crm.log")"
    host_waits 400 "stonith_admin --history node2 --output-as=xml |
        grep -q 'status=\"success\"'" || fail "node2 is not fenced: $(
        on_host stonith_admin --history node2 --verbose 2>&1)"
    host_waits 60 "crm_mon --one-shot --output-as=xml |
        grep 'name=\"node2\"' | grep -q 'unclean=\"false\"'" ||
        fail "node2 stays unclean: $(on_host crm_mon --one-shot)"
}

host_package
step "boot the host"
host_boot
step "set up SBD"
set_up

step "a node is gone with its board"
fence_node2
host_install
host_doctor
! host_finds sbd || fail "the doctor finds: $(<"$TMPDIR/doctor")"

step "a node hangs"
before=$(host_boot_id)
on_host pkill -STOP -x sbd
host_back "$before"

step "a node is told to end"
before=$(host_boot_id)
on_host sbd -d /dev/vdb message node1 reset
host_back "$before"

host_up
# Pacemaker would not stop before it has fenced node2 again.
on_host sh -ec "cibadmin --delete --xml-text '<node id=\"2\"/>'
    stonith_admin --confirm node2" || fail "node2 is not removed"
STOP='systemctl stop pacemaker corosync; while pgrep -x sbd; do sleep 1; done'
START='systemctl start pacemaker
    timeout 400 sh -c "until crm_mon -1 | grep -q DC:.node1; do sleep 1; done"'
host_damage sbd 'crm_attribute --name stonith-timeout --update 20s'
host_damage sbd 'crm_attribute --name stonith-timeout --update 60s
    crm_attribute --name stonith-watchdog-timeout --update 30s'
host_damage sbd "$STOP; sbd -d /dev/vdb -1 10 -4 15 create; $START" "$STOP\n%s\n$START"
host_damage sbd "systemctl disable sbd; $STOP; $START" "%s\n$STOP; $START"
host_damage sbd "cibadmin --delete --xml-text '<fencing-topology/>'
    crm_resource --delete --resource sbd --resource-type primitive
    $STOP; sed -i /^SBD_DEVICE/d /etc/default/sbd; $START
    crm_attribute --name stonith-watchdog-timeout --update 6s"
echo "shown: SBD: fences a node that is gone with its board, ends one that hangs"
