#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# extended
# timeout: 400
#
# A VM fails while Pacemaker is busy for longer than the VM's failure-timeout, as
# in a long migration of another VM. The VM must still be recovered.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"

FAILURE_TIMEOUT=5

block_transition() {
    on n1 crm configure primitive busy ocf:heartbeat:Delay \
        startdelay=3600 stopdelay=0 mondelay=0 op start timeout=4000s interval=0
    lab_wait_until 30 _signal_delay 0 || die "Pacemaker does not start it"
}

_signal_delay() { # SIGNAL
    on n1 pkill "-$1" -xf 'sleep 3600' || on n2 pkill "-$1" -xf 'sleep 3600'
}

failed_at() {
    on n1 cibadmin --query |
        xmllint --xpath "string(//lrm_rsc_op[@id='vm1_last_failure_0']/@last-rc-change)" -
}

_has_no_failure() {
    [[ -z $(failed_at) ]]
}

# A monitor may fail some seconds after quickmigd has reported the same.
_failure_has_expired() {
    local when
    when=$(failed_at)
    [[ -n $when && $(date +%s) -gt $((when + FAILURE_TIMEOUT + 10)) ]]
}

fails_meanwhile() { # WHAT COMMAND...
    say "--- $1"
    lab_wait_until 60 _has_no_failure || die "the last failure does not expire"
    vm_remember vm1
    block_transition
    on "$(vm_node vm1)" "${@:2}"
    lab_wait_until 60 _failure_has_expired || die "no monitor has failed"
    _signal_delay TERM
    vm_other_boot vm1
    on n1 cibadmin --delete --xml-text '<primitive id="busy"/>'
    cluster_idle
}

qemu_dies() { # WHAT
    fails_meanwhile "QEMU dies, $1" pkill -KILL -f 'qemu-system.*guest=vm1,'
}

# Its monitor first waits for quickmigd, which is not there.
may_stay_off() {
    on n1 crm_resource --resource vm1 -p on_guest_shutdown -v stop
    cluster_idle
    qemu_dies "with on_guest_shutdown=stop"
}

health_check_fails() {
    on n1 cibadmin --modify --allow-create --xml-text '<primitive id="vm1"><operations>
        <op id="health" name="monitor" interval="4s" timeout="60s">
        <instance_attributes id="health-attributes">
        <nvpair id="health-level" name="OCF_CHECK_LEVEL" value="10"/>
        </instance_attributes></op></operations></primitive>'
    cluster_idle
    fails_meanwhile "the health check fails" virsh -q qemu-agent-command vm1 \
        '{"execute":"lab-silent","arguments":{"ms":100000000}}'
}

cluster_up 2
MONITOR_INTERVAL=3s vm_create vm1 lun health_timeout=2 shutdown_timeout=5 -- \
    --agent --ip 10.77.0.101
on n1 crm_resource --resource vm1 --meta -p failure-timeout -v ${FAILURE_TIMEOUT}s
vm_start vm1
qemu_dies "without quickmigd"
with_all may_stay_off
with_all node_daemons_up
with_all qemu_dies "with quickmigd"
with_all health_check_fails
say ok
