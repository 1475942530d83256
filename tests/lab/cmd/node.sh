# shellcheck shell=bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# Life and death of the switch and of nodes.

# The switch is PID 1 of the whole lab: see src/labns.c.
sw_start() {
    local pid
    mkdir -p "$LAB_DIR/sw"
    rm -f "$LAB_DIR/sw/booted"
    pid=$("$LABNS" spawn "$LAB_DIR/sw/lock" "$LAB_SRC/sw-boot" "$LAB_DIR" \
        2>>"$LAB_DIR/sw/boot.log")
    record_pid "$LAB_DIR/sw/pid" "$pid"
    wait_until 10 "the switch, see $LAB_DIR/sw/boot.log" \
        test -e "$LAB_DIR/sw/booted" || return 1
    log "sw: up, PID $pid"
}

# Sets OVERLAY and RELEASE as NODE has them, if not as all others.
node_software() { # NODE
    # shellcheck source=/dev/null
    [[ ! -e $(node_dir "$1")/software.conf ]] ||
        . "$(node_dir "$1")/software.conf"
}

node_set_software() { # NODE
    printf 'OVERLAY=%q\nRELEASE=%q\n' "$OVERLAY" "$RELEASE" \
        >"$(node_dir "$1")/software.conf"
}

# Powers a node on: returns when its daemons but pacemaker were started.
node_boot() {
    local node=$1 dir pid sw OVERLAY=$OVERLAY RELEASE=$RELEASE with=()
    dir=$(node_dir "$node")
    mkdir -p "$dir"
    sw=$(need_node sw)
    if pid=$(node_pid "$node"); then
        die "$node is running already"
    fi
    cat /proc/sys/kernel/random/uuid >"$dir/boot_id.new"
    mv "$dir/boot_id.new" "$dir/boot_id"
    rm -f "$dir/booted"
    node_software "$node"
    [[ -z $RELEASE ]] || with=("$LAB_SRC/release" "$RELEASE")
    pid=$("${with[@]}" "$LABNS" spawn --into "$sw" "$dir/lock" \
        "$LAB_SRC/node-boot" "$LAB_DIR" "$node" "$OVERLAY" 2>>"$dir/boot.log")
    record_pid "$dir/pid" "$pid"
    net_plug "$node" "$pid"
    log "$node: powered on, PID $pid, boot $(<"$dir/boot_id")"
}

# Called with the node's daemons on their way.  Fails at once when the node is
# off again.
node_wait_booted() {
    local dir
    dir=$(node_dir "$1")
    wait_until 60 "boot of $1, see $dir/boot.log" node_booted_or_off "$1" &&
        node_booted "$1"
}

node_booted_or_off() {
    node_booted "$1" || ! node_pid "$1"
}

node_booted() {
    local dir
    dir=$(node_dir "$1")
    [[ -e $dir/booted && $(<"$dir/booted") == "$(<"$dir/boot_id")" ]]
}

# Have all others noticed that it was gone?
node_is_missed() { # NODE
    local node id
    id=$(node_number "$1")
    for node in $(node_names); do
        [[ $node == "$1" ]] || ! node_pid "$node" >/dev/null ||
            ! in_node "$node" timeout 2 corosync-cmapctl -b \
                "runtime.members.$id.status" 2>/dev/null | grep -q joined || return 1
    done
}

node_member_or_off() {
    node_is_member "$1" || ! node_pid "$1"
}

# The fencing for a node's last failure may come after it has been powered on again.
node_is_fenced_late() { # NODE
    [[ $AUTO_REBOOT == no ]] || return 1
    wait_until 90 "$1 as a member of the cluster" node_member_or_off "$1" || exit 1
    ! node_pid "$1" >/dev/null
}

# Only one start of a node at a time (fence device, user): a fence device that
# starts a node again, which it has killed while it booted, waits for us.
cmd_start() {
    local node=${1:-} wait=yes fd OVERLAY=$OVERLAY RELEASE=$RELEASE
    [[ -n $node ]] || die_usage "start needs NODE"
    node_number "$node" >/dev/null
    mkdir -p "$(node_dir "$node")"
    exec {fd}>"$(node_dir "$node")/start.lock"
    flock "$fd"
    node_software "$node"
    while [[ $# -gt 1 ]]; do
        shift
        case $1 in
        --no-wait) wait=no
            continue ;;
        --overlay) OVERLAY=$(destdir "${2:-}") ;;
        --release) RELEASE=${2:-} ;;
        *) die_usage "start: unknown option '$1'" ;;
        esac
        [[ $# -gt 1 ]] || die_usage "$1 needs a value"
        shift
        node_set_software "$node"
    done
    if node_pid "$node" >/dev/null; then
        [[ $wait == yes ]] || return 0
        [[ $AUTO_REBOOT == yes ]] || die "$node is running already"
        exec {fd}>&-
        cluster_wait_member "$node" # fencing was faster
        return
    fi
    ( # none of the daemons may hold the lock
        exec {fd}>&-
        # No machine boots faster than that.  One that is back already when the others
        # are told that it was fenced hears it, too, and its Pacemaker ends for good.
        [[ $PACEMAKER == no ]] ||
            wait_until 10 "the others to miss $node" node_is_missed "$node" || true
        node_boot "$node"
        node_wait_booted "$node"
        [[ $PACEMAKER == no ]] || pacemaker_start "$node"
    ) & # in the foreground bash would ignore what fails in it
    if ! wait $!; then
        ! node_pid "$node" >/dev/null || die "$node: does not boot"
        say "$node: off again before it had booted, see $LAB_DIR/fence.log"
    fi
    exec {fd}>&-
    [[ $PACEMAKER == yes ]] || wait=no
    if [[ $wait == yes ]] && node_is_fenced_late "$node"; then
        cmd_start "$node" --no-wait
    elif node_booted "$node"; then
        say "$node: started"
    fi
    [[ $wait == no ]] || cluster_wait_member "$node"
}

# As a package manager does: in the place of those that are there, under running
# programs.  Also from the next boots on.
cmd_install() {
    local old OVERLAY=$OVERLAY RELEASE=$RELEASE
    [[ $# -eq 2 ]] || die_usage "install needs NODE and a directory"
    need_node "$1" >/dev/null
    node_software "$1"
    old=$OVERLAY
    OVERLAY=$(destdir "$2")
    in_node "$1" "$LAB_SRC/node-install" "$old" "$OVERLAY" || die "$1: install"
    node_set_software "$1"
    log "$1: installed $OVERLAY"
}

# Power loss. Returns when nothing of the node runs any more.
node_kill() {
    local pid
    pid=$(node_pid "$1") || return 0
    "$LABNS" kill "$pid" 20000
}

cmd_kill() {
    [[ $# -eq 1 ]] || die_usage "kill needs NODE"
    node_number "$1" >/dev/null
    log "$1: power loss"
    node_kill "$1"
}

# kill(-1) spares PID 1 and itself, and is atomic against forks.
cmd_freeze() {
    local pid
    [[ $# -eq 1 ]] || die_usage "freeze needs NODE"
    pid=$(need_node "$1")
    log "$1: frozen"
    "$LABNS" exec "$pid" bash -c 'kill -STOP -1'
    kill -STOP "$pid"
}

cmd_thaw() {
    local pid
    [[ $# -eq 1 ]] || die_usage "thaw needs NODE"
    pid=$(need_node "$1")
    kill -CONT "$pid"
    "$LABNS" exec "$pid" bash -c 'kill -CONT -1'
    log "$1: thawed"
}

cmd_exec() {
    local pid
    [[ $# -ge 2 ]] || die_usage "exec needs NODE and a command"
    pid=$(need_node "$1")
    shift
    exec "$LABNS" exec "$pid" "$@"
}

cmd_shared() {
    mkdir -p "$LAB_DIR/shared"
    echo /srv/quickmig
}

# libvirtd's PID inside the node.
libvirtd_pid() {
    # shellcheck disable=SC2016
    in_node "$1" bash -c 'p=$(</run/libvirtd.pid) && kill -0 $p && echo $p' \
        2>/dev/null
}

libvirtd_gone() {
    ! libvirtd_pid "$1"
}

libvirtd_signal() {
    local pid
    pid=$(libvirtd_pid "$1") || die "libvirtd is not running on $1"
    in_node "$1" kill "-$2" "$pid"
}

cmd_libvirtd() {
    [[ $# -eq 2 ]] || die_usage "libvirtd needs NODE and what to do"
    local node=$1
    need_node "$node" >/dev/null
    log "$node: libvirtd $2"
    case $2 in
    pid) libvirtd_pid "$node" ;;
    start) in_node "$node" libvirtd -d -p /run/libvirtd.pid ;;
    stop) libvirtd_signal "$node" TERM
        wait_until 20 "end of libvirtd on $node" libvirtd_gone "$node" ;;
    kill) libvirtd_signal "$node" KILL
        wait_until 5 "end of libvirtd on $node" libvirtd_gone "$node" ;;
    restart) cmd_libvirtd "$node" stop
        cmd_libvirtd "$node" start ;;
    freeze) libvirtd_signal "$node" STOP ;;
    thaw) libvirtd_signal "$node" CONT ;;
    *) die_usage "libvirtd: unknown '$2'" ;;
    esac
}

cmd_slow_qemu() {
    [[ $# -eq 2 && $2 =~ ^[0-9]+$ ]] || die_usage "slow-qemu needs NODE and SECONDS"
    need_node "$1" >/dev/null
    log "$1: QEMU starts $2 s late"
    if [[ $2 -eq 0 ]]; then
        in_node "$1" rm -f /etc/ld.so.preload /etc/slow-qemu
        return
    fi
    [[ -e $LAB_DIR/slow-qemu ]] || build_helper slow-qemu -shared -fPIC
    in_node "$1" sh -c "umask 022; echo $2 >/etc/slow-qemu &&
        echo '$LAB_DIR/slow-qemu' >/etc/ld.so.preload"
}
