# shellcheck shell=bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# For cluster tests and the demo, sourced: a real cluster in the lab with the
# installed quickmig, and VMs on it.
#
#   cluster_up [NODES]             a lab of our own; torn down at exit, or left
#                                  to the next test ("# shares: " in the head)
#   node_daemons_up                quickmigd on every node, as a clone
#   share_up                       each node gets its own mount of $SHARED; for
#                                  its faults see "lab share"
#   share_cut_off [NODE...]        it hangs and their locks are lost, as after an
#                                  NFS lease; until "lab share resume"
#   paused_by_disk NODE NAME       an I/O error has paused the guest
#   daemon_runs NODE               quickmigd, there
#   vm_create NAME lun|dir|file [PARAM=VALUE...] -- [vm-xml OPTION...]
#                                  disk, vault, resource; not started.  lun:
#                                  both LUNs; dir: the vault is a directory;
#                                  file: the disk is a file, too.  With
#                                  QM_DISK_PROTOCOL=vhost-user in the environment
#                                  its gates serve the guest's own queues.
#                                  Every stop saves it, unless a PARAM sets
#                                  stop_action; "stop_action=" leaves that unset
#   vm_start NAME                  enables it and waits for ticks
#   vm_node NAME                   where Pacemaker says it runs
#   vm_wait_node NAME NODE [S]     runs there, cluster settled
#   vm_move NAME NODE [S]          crm resource move, waits, clears
#   vm_record NAME FIELD           of "quickmig status --json"
#   vm_remember NAME / vm_same_boot NAME / vm_other_boot NAME
#                                  boot id before; memory and disk after
#   vm_disk_ok NAME [MIN_SEQ]      disk log unbroken
#   vm_copies NAME / vm_is_gone NAME
#                                  how many QEMUs it has on all nodes / none
#   old_nexus_refused NODE NAME    no session of NODE can write to the disk
#   slow_storage NODE              a save or restore there takes long enough to be
#                                  seen; until "lab limit NODE none storage"
#   cluster_idle [S]               no transition, no pending action
#   on NODE COMMAND...             lab exec
#   log_of NODE                    the path of its quickmig.log
#   log_count NODE PATTERN         how many lines of it match
#   agent NODE NAME ACTION [VAR=VALUE...]   by hand, as Pacemaker would
#   with_all COMMAND...            a step that is run only by tests/run --all

QM_SRC=${QM_SRC:-$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)}
QM_BUILD=${QM_BUILD:-$QM_SRC/build}
QM_DEST=${QM_DEST:-$QM_BUILD/dest}
AGENT=/usr/lib/ocf/resource.d/quickmig/VirtualMachine
SHARED=/srv/quickmig
LAB_UP_OPTIONS=()
declare -A VM_BOOT VM_VAULT VM_SEQ

# shellcheck source=tests/lab/lib.sh
. "$QM_SRC/tests/lab/lib.sh"
# shellcheck source=tests/lab/crash-points.sh
. "$QM_SRC/tests/lab/crash-points.sh"

say() {
    printf '%s %s\n' "$(date +%H:%M:%S.%3N)" "$*"
}

die() {
    say "FAIL: $*" >&2
    record_failure "$*"
    exit 1
}

on() {
    lab exec "$@"
}

log_of() { # NODE
    echo "$QM_LAB_DIR/nodes/$1/log/quickmig/quickmig.log"
}

log_count() { # NODE PATTERN
    grep -c "$2" "$(log_of "$1")" || true
}

# COMMAND succeeds, and does not print that.
omits() { # PATTERN COMMAND...
    local out
    out=$("${@:2}" 2>&1) || die "${*:2}: $out"
    is_false grep -Eq -- "$1" <<<"$out"
}

log_count_exceeds() { # NODE PATTERN N
    [[ $(log_count "$1" "$2") -gt $3 ]]
}

# A node that is up, to ask the cluster from.
any_node() {
    local n
    for n in $NODES; do
        if on "$n" timeout $((20 * LAB_PATIENCE)) crm_mon -1 >/dev/null 2>&1; then
            echo "$n"
            return
        fi
    done
    die "no node answers"
}

_anywhere() { # COMMAND...
    local n
    for n in $NODES; do
        ! on "$n" "$@" || return 0
    done
    return 1
}

# Asks the cluster for something, from a node that lives to the end of it: one
# that answers may be fenced in the next moment.
ask_cluster() { # COMMAND...
    lab_wait_until 30 _anywhere "$@" || die "$*"
}

cluster_down() {
    local code=$?
    trap - EXIT
    no_failure_recorded || code=1
    if [[ $code -ne 0 && -n ${QM_LAB_DIR:-} ]]; then
        passes cluster_diagnose || true
    fi
    # In a shell of its own: where it gives up, the test has passed all the same.
    if [[ $code -eq 0 && -n ${QM_LAB_SHARED:-} ]] && passes cluster_empty; then
        say "the cluster is left to the next test"
    elif [[ -n ${QM_LAB_KEEP:-} ]]; then
        say "lab kept: $QM_LAB_DIR"
    else
        lab down --purge >/dev/null 2>&1 || say "lab down failed"
    fi
    exit "$code"
}

# For the next test, as if it had just come up: Pacemaker stops what is not in
# its configuration any more, but only where it knows that it runs: a cleanup
# asks the nodes that anew.
cluster_empty() {
    local node lun
    on n1 crm_resource --cleanup >/dev/null 2>&1 &&
        cluster_idle &&
        on n1 cibadmin --delete-all --force \
            --xpath "//constraints/* | //resources/*[@id != 'fence_lab']" &&
        cluster_idle && all_online && _clear_fail_counts || return 1
    for node in $NODES; do
        on "$node" pkill -x quickmigd
        lab_wait_until 20 eval "! daemon_runs $node" || return 1
        _forget_told "$node"
        _node_empty "$node" || return 1
    done
    lab share off || return 1
    for lun in "$QM_LAB_DIR"/luns/*.conf; do
        [[ ! -e $lun ]] || lab lun delete "$(basename "$lun" .conf)" || return 1
    done
    rm -rf "$QM_LAB_DIR"/{shared,console}/*
    : >"$QM_LAB_DIR/fence.log"
}

# They outlive their resource, and would ban the next test's VM of that name.
_clear_fail_counts() {
    _no_fail_counts && return
    on n1 crm_resource --cleanup >/dev/null &&
        wait_for_cluster 5 _no_fail_counts && cluster_idle
}

_no_fail_counts() {
    local status
    status=$(on n1 cibadmin --query --scope status) &&
        [[ $status != *'name="fail-count-'* ]]
}

# One that was killed may be on its way back.
all_online() {
    [[ $(on n1 crm_mon -1) == *"Online: [$NODES ]"* ]]
}

# What its quickmigd has told the others stays there.
_forget_told() { # NODE
    local name
    on "$1" cibadmin --query --local \
        --xpath "//node_state[@uname='$1']/transient_attributes" |
        grep -oE 'name="quickmig-[^"]*"' | cut -d'"' -f2 |
        while read -r name; do
            on "$1" attrd_updater --name "$name" --delete </dev/null
        done
}

_node_empty() { # NODE
    # shellcheck disable=SC2016 # for the node's shell
    on "$1" sh -c 'test -z "$(virsh -q list --all --name)" &&
        ! pgrep -f "[q]emu-system|[q]uickmig-gate" &&
        rm -rf /run/quickmig /etc/slow-qemu &&
        : >/var/log/quickmig/quickmig.log'
}

cluster_diagnose() {
    local f
    {
        echo "--- cluster"
        on "$(any_node)" timeout 60 crm_mon -1rf
        for f in "$QM_LAB_DIR"/nodes/*/log/quickmig/quickmig.log; do
            echo "--- $f"
            tail -n 60 "$f"
        done
        for f in "$QM_LAB_DIR"/nodes/*/log/pacemaker/pacemaker.log; do
            echo "--- $f"
            grep -E '(error|crit|emerg): |pacemakerd .* notice: ' "$f" | tail -n 15 || true
        done
        for f in "$QM_LAB_DIR"/{console,nodes/*/log/libvirt/qemu}/*.log; do
            echo "--- $f"
            tail -n 5 "$f"
        done
    } 2>&1 | cut -c1-400
}

cluster_up() {
    local n=${1:-3} i
    [[ -d $QM_DEST ]] || make -C "$QM_BUILD" -s install DESTDIR="$QM_DEST" \
        >/dev/null || die "not built: $QM_BUILD"
    NODES=
    for ((i = 1; i <= n; i++)); do NODES+=" n$i"; done
    if [[ -n ${QM_LAB_SHARED:-} ]]; then
        export QM_LAB_DIR=$QM_LAB_SHARED
        LAB_UP_OPTIONS+=(--auto-reboot)
    else
        lab_new
    fi
    trap cluster_down EXIT
    trap 'exit 130' INT TERM
    if [[ -n ${QM_LAB_SHARED:-} ]] && lab status >/dev/null 2>&1; then
        say "the cluster of the last test: $QM_LAB_DIR"
        return
    fi
    lab up --nodes "$n" --overlay "$QM_DEST" "${LAB_UP_OPTIONS[@]}"
    # A VM stays where it is when the constraint of its move goes.
    on n1 crm_attribute -t rsc_defaults -n resource-stickiness -v 100
    say "cluster of $n nodes is up: $QM_LAB_DIR"
}

# The coordinator says so by itself, the others that they are not it.  crmadmin
# spins when its node dies.
dc_idle() {
    local node state
    for node in ${DC_LAST:-} $NODES; do
        state=$(on "$node" timeout 5 crmadmin -qS "$node" 2>/dev/null) || state=
        case $state in
        '' | S_NOT_DC) ;;
        S_IDLE) DC_LAST=$node
            return 0 ;;
        *) return 1 ;;
        esac
    done
    return 1
}

# For what Pacemaker does: each look costs it, and the processors are few.
wait_for_cluster() { # SECONDS COMMAND...
    LAB_POLL=0.$((LAB_PATIENCE < 9 ? LAB_PATIENCE : 9)) lab_wait_until "$@"
}

# Nothing left to do for Pacemaker.  crm_resource --wait knows what is to be done,
# but looks only every two seconds, and takes a probe that has begun for done: so
# the coordinator is asked before and after.  It is the coordinator's node that knows
# of every change first, whoever made it; it may die meanwhile.
cluster_idle() { # [SECONDS]
    local end=$((SECONDS + ${1:-90} * LAB_PATIENCE))
    until wait_for_cluster "${1:-90}" dc_idle &&
        on "$DC_LAST" crm_resource --wait --timeout=$((end - SECONDS)) &&
        dc_idle; do
        [[ $SECONDS -lt $end ]] || die "the cluster does not come to rest"
        sleep 0.1
    done
}

# primitive ID AGENT PARAM=VALUE... -- META=VALUE... -- OPERATION=TIMEOUT...
# As "crm configure primitive" would, ids and all, for a tenth of its processor
# time.
primitive() {
    local id=$1 agent=$2 what word interval timeout
    shift 2
    [[ $agent != VirtualMachine || " $*" == *" stop_action="* ]] ||
        set -- stop_action=save "$@"
    echo "<primitive id='$id' class='ocf' provider='quickmig' type='$agent'>"
    for what in instance meta; do
        echo "<${what}_attributes id='$id-${what}_attributes'>"
        for word; do
            shift
            [[ $word != -- ]] || break
            [[ $word != stop_action= ]] || continue
            echo "<nvpair id='$id-${what}_attributes-${word%%=*}'" \
                "name='${word%%=*}' value='${word#*=}'/>"
        done
        [[ $what$agent != metaVirtualMachine ]] || # it stays as it is written
            echo "<nvpair id='$id-as-written' name='quickmig-complete' value='false'/>"
        echo "</${what}_attributes>"
    done
    echo "<operations>"
    for word; do
        interval=0
        [[ $word != monitor=* ]] || interval=${MONITOR_INTERVAL:-10s}
        timeout=${word#*=}
        echo "<op id='$id-${word%%=*}-$interval' name='${word%%=*}'" \
            "timeout='$(patient "${timeout%s}")s' interval='$interval'/>"
    done
    echo "</operations></primitive>"
}

configure() { # XML of a resource
    on n1 cibadmin --create --scope resources --xml-text "$1" ||
        die "not configured: $1"
}

# All at once, through a file: it may be longer than an argument can be.
configure_all() { # XML of resources, XML of constraints
    echo "<configuration><resources>$1</resources><constraints>$2</constraints>
        </configuration>" >"$QM_LAB_DIR/shared/all.xml"
    on n1 cibadmin --modify --allow-create --scope configuration \
        --xml-file "$SHARED/all.xml" || die "not configured: all.xml"
}

# As the examples have it: VMs start after it where it starts, and it stops
# after them, but its failures do not touch them.
node_daemons_up() {
    local node
    node=$(MONITOR_INTERVAL=${NODE_INTERVAL:-15s} primitive node Node -- -- \
        start=20s stop=20s monitor=20s)
    configure "<clone id='node-clone'>
        <meta_attributes id='node-clone-meta_attributes'>
        <nvpair id='node-clone-interleave' name='interleave' value='true'/>
        </meta_attributes>$node</clone>"
    cluster_idle
}

share_up() {
    lab share mount || die "cannot mount the share"
}

share_cut_off() { # [NODE...]
    lab share hang "$@" || die "cannot hang the share"
    lab share expire "$@" || die "cannot expire the locks"
}

paused_by_disk() { # NODE NAME
    [[ $(on "$1" virsh -q domstate --reason "$2") == 'paused (I/O error)' ]]
}

daemon_runs() { # NODE
    on "$1" pgrep -x quickmigd >/dev/null
}

# A LUN; with CHAP=USER:SECRET it wants that, and every node's libvirt has it.
vm_lun() { # NAME SIZE
    local url
    url=$(lab lun create "$1" "$2" ${CHAP:+--chap "$CHAP"}) || return 1
    if [[ -n ${CHAP:-} ]]; then
        url="iscsi://${CHAP%%:*}@${url#iscsi://}?secret=$(lab lun secret "$1")"
    fi
    echo "$url"
}

vm_vault_create() {
    local name=$1 kind=$2
    if [[ $kind != lun ]]; then
        VM_VAULT[$name]=$SHARED/$name
        on n1 mkdir -p "$SHARED/$name"
    else
        VM_VAULT[$name]=$(vm_lun "$name-vault" "${VAULT_SIZE:-512M}")
    fi
    on n1 quickmig vault create "${VM_VAULT[$name]}" \
        --xml "$QM_LAB_DIR/$name.xml" >"$QM_LAB_DIR/$name.create" ||
        die "vault create failed"
}

# The disk, as an option of vm-xml.
vm_disk_create() {
    if [[ $2 == file ]]; then
        install -m 666 /dev/null "$QM_LAB_DIR/shared/$1.img"
        truncate -s "${DISK_SIZE:-64M}" "$QM_LAB_DIR/shared/$1.img"
        echo "--disk-file $SHARED/$1.img"
    else
        vm_lun "$1-disk" "${DISK_SIZE:-64M}" >/dev/null
        echo "--disk-url $(lab lun url "$1-disk")"
    fi
}

vm_disk_path() {
    if [[ -e $QM_LAB_DIR/shared/$1.img ]]; then
        echo "$QM_LAB_DIR/shared/$1.img"
    else
        lab lun path "$1-disk"
    fi
}

vm_create() {
    local name=$1 kind=$2 params=() disk
    shift 2
    while [[ $# -gt 0 && $1 != -- ]]; do
        params+=("$1")
        shift
    done
    shift || true
    if [[ -n ${QM_DISK_PROTOCOL:-} ]]; then
        params+=("disk_protocol=$QM_DISK_PROTOCOL")
        set -- "$@" --shared
    fi
    read -ra disk <<<"$(vm_disk_create "$name" "$kind")"
    lab vm-xml "$name" "${disk[@]}" "$@" >"$QM_LAB_DIR/$name.xml"
    vm_vault_create "$name" "$kind"
    configure "$(primitive "$name" VirtualMachine \
        vault="${VM_VAULT[$name]//&/&amp;}" "${params[@]}" -- \
        allow-migrate=true target-role=Stopped -- \
        start=180s stop="${STOP_TIMEOUT:-300s}" monitor=30s \
        migrate_to=300s migrate_from=180s)"
}

vm_start() {
    ask_cluster crm_resource -r "$1" --meta -p target-role -v Started
    cluster_idle
    guest_wait_ticks "$1" 5 60 || die "guest $1 does not tick"
}

# "n2"; empty: nowhere.  More than one node is a failure of everything.
vm_node() {
    local where
    where=$(_anywhere crm_resource -r "$1" --locate 2>/dev/null) ||
        die "no node knows of $1"
    where=$(sed -n 's/.*is running on: *\([^ ]*\).*/\1/p' <<<"$where")
    [[ $(wc -w <<<"$where") -le 1 ]] || die "$1 runs on: $where"
    echo "$where"
}

_vm_is_on() {
    [[ $(vm_node "$1") == "$2" ]]
}

vm_wait_node() {
    wait_for_cluster "${3:-90}" _vm_is_on "$1" "$2" || die "$1 is not on $2"
    cluster_idle "${3:-90}"
}

vm_move() {
    ask_cluster crm_resource --move -r "$1" -N "$2" --force
    vm_wait_node "$1" "$2" "${3:-90}"
    ask_cluster crm_resource --clear -r "$1"
    cluster_idle
}

vm_record() {
    on "$(any_node)" quickmig status --json "$1" | jq -r ".vms[0].$2"
}

# Processes are counted, because a QEMU outlives its libvirtd.  A domain that
# libvirt is still starting or cleaning up counts, too.
_copies_on() { # NODE NAME
    local arguments count code=0
    # shellcheck disable=SC2016 # for the node's shell
    arguments=$(on "$1" sh -c 'pids=$(pgrep qemu-system) || [ $? = 1 ] || exit 2
        for pid in $pids; do tr "\0" "\n" <"/proc/$pid/cmdline"; done
        exit 0' 2>/dev/null) || code=$?
    case $code in
    0) count=$(grep -cF -- "guest=${2//,/,,}," <<<"$arguments") ||
        count=$(on "$1" timeout 10 virsh -q list --name 2>/dev/null |
            grep -cxF -- "$2") || true ;;
    125 | 137) count=0 ;; # the node is off, or has just lost its power
    *) die "cannot list the processes of $1: exit code $code" ;;
    esac
    echo "$count"
}

vm_copies() {
    local n count copies=0
    for n in $NODES; do
        count=$(_copies_on "$n" "$1") || return 1
        copies=$((copies + count))
    done
    echo "$copies"
}

vm_is_gone() {
    [[ $(vm_copies "$1") == 0 ]]
}

vm_remember() {
    VM_BOOT[$1]=$(guest_boot_id "$1")
    VM_SEQ[$1]=$(guest_synced "$1")
    [[ -n ${VM_BOOT[$1]} ]] || die "$1 has not booted"
}

vm_disk_ok() {
    local result
    result=$(disk_log_check "$(vm_disk_path "$1")" --min-seq "${2:-1}") ||
        die "disk log of $1 is broken: $result"
}

vm_same_boot() {
    guest_wait_ticks "$1" 3 60 || die "guest $1 is silent"
    [[ $(guest_boot_id "$1") == "${VM_BOOT[$1]}" ]] || die "$1 was rebooted"
    guest_wait_full_check "$1" 90 || die "memory of $1 is damaged"
    vm_disk_ok "$1" "${VM_SEQ[$1]}"
    [[ $(vm_copies "$1") == 1 ]] || die "$(vm_copies "$1") copies of $1"
}

vm_other_boot() {
    guest_wait_boot "$1" "${VM_BOOT[$1]}" 90 || die "$1 was not booted anew"
    vm_disk_ok "$1" "${VM_SEQ[$1]}"
    [[ $(vm_copies "$1") == 1 ]] || die "$(vm_copies "$1") copies of $1"
}

# The disk is reserved, and NODE has no registration left: see may-write.c.
old_nexus_refused() {
    local tool=$QM_LAB_DIR/may-write
    [[ -x $tool ]] || gcc -Wall -Wextra -Werror -o "$tool" \
        "$LAB_LIB_DIR/src/may-write.c" -liscsi || die "cannot build $tool"
    is_false on sw "$tool" "$(lab lun url "$2-disk")" \
        "iqn.2026-11.org.quickmig.lab:$1" "${1#n}"
}

# 80 Mbit/s, some seconds for a guest; less where those who look need more time.
slow_storage() {
    local rate=$((240 / LAB_PATIENCE))
    lab limit "$1" $((rate > 20 ? rate : 20))mbit storage
}

agent() {
    local node=$1 name=$2 action=$3
    shift 3
    on "$node" env OCF_ROOT=/usr/lib/ocf OCF_RESOURCE_INSTANCE="$name" \
        OCF_RESKEY_vault="${VM_VAULT[$name]}" OCF_RESKEY_stop_action=save \
        OCF_RESKEY_CRM_meta_timeout="$(patient 60000)" "$@" "$AGENT" "$action"
}
