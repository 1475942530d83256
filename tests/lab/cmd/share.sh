# shellcheck shell=bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# Each node's own mount of the shared directory (src/sharefs.c).  Its state and
# faults are files in nodes/NODE/share, so they survive a power cycle.

share_build() {
    local flags
    read -ra flags < <(pkg-config --cflags --libs fuse3 glib-2.0) ||
        die "libfuse3-dev is missing: run tests/lab/deps"
    build_helper sharefs -Wno-unused-parameter "${flags[@]}"
}

# Lazily: open files keep working.
share_unmount() { # NODE
    ! in_node "$1" grep -q " /srv/quickmig " /proc/mounts ||
        in_node "$1" umount --lazy --no-canonicalize --internal-only /srv/quickmig
}

share_mount() { # NODE STATE_DIRECTORY
    [[ -e $LAB_DIR/sharefs ]] || share_build
    touch "$2/enabled"
    node_pid "$1" >/dev/null || return 0
    ! in_node "$1" grep -q "^sw:/share " /proc/mounts || return 0
    share_unmount "$1"
    in_node "$1" env -C "$2" "$LAB_DIR/sharefs" "$LAB_DIR/shared" /srv/quickmig
}

# Back to the plain directory.
share_off() { # NODE STATE_DIRECTORY
    [[ -e $2/enabled ]] || return 0
    rm -f "$2"/{enabled,hung,unkillable,full}
    node_pid "$1" >/dev/null || return 0
    share_unmount "$1"
    in_node "$1" mount --bind "$LAB_DIR/shared" /srv/quickmig
}

share_expire() { # NODE STATE_DIRECTORY
    node_pid "$1" >/dev/null || return 0
    touch "$2/expire"
    wait_until 10 "$1 to lose its locks" test ! -e "$2/expire"
}

# The share hangs while the node's storage cable is cut.
share_follow_cable() { # NODE IN OUT
    local state
    state=$(node_dir "$1")/share
    mkdir -p "$state"
    if [[ $2$3 == okok ]]; then
        rm -f "$state/unplugged"
    else
        touch "$state/unplugged"
    fi
}

cmd_share() {
    [[ $# -ge 1 ]] || die_usage "share needs an action"
    local action=$1 nodes=("${@:2}") node state
    [[ $# -gt 1 ]] || mapfile -t nodes < <(node_names)
    for node in "${nodes[@]}"; do
        node_number "$node" >/dev/null
        state=$(node_dir "$node")/share
        [[ $action == mount || $action == off || -e $state/enabled ]] ||
            die "$node has no mount of its own: run 'lab share mount' first"
        case $action in
        mount | unmount | off | expire) "share_$action" "$node" "$state" ;;
        hang) touch "$state/hung" ;;
        wedge) touch "$state"/{unkillable,hung} ;;
        resume) rm -f "$state"/{hung,unkillable} ;;
        fill) touch "$state/full" ;;
        free) rm -f "$state/full" ;;
        *) die_usage "share: unknown action '$action'" ;;
        esac
        log "$node: share $action"
    done
}
