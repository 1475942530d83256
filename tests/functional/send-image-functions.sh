# shellcheck shell=bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# For tests of what quickmig send does with disk images, sourced.  The VM has no
# operating system: QEMU's monitor reads and writes its disks, which is cheap.

# shellcheck source=send-functions.sh
. "$(dirname "${BASH_SOURCE[0]}")/send-functions.sh"

# run_cases CASE...: each function on empty hosts; QM_CASES names others.
run_cases() {
    local name node failed=
    lab_new
    cleanup_fn lab down --purge
    send_lab
    for name in ${QM_CASES:-$@}; do
        step "$name"
        "$name" & # with errexit, which a condition would switch off
        wait $! || failed+=" $name"
        for node in n1 n2; do
            # shellcheck disable=SC2016 # for the node's shell
            on $node sh -c 'for vm in $(virsh list --all --name); do
                virsh -q "destroy $vm; undefine $vm --checkpoints-metadata"
            done 2>/dev/null; pkill -F /run/strace.pid -x strace 2>/dev/null
            rm -rf "$0"/* /var/lib/quickmig/send' $IMAGES
        done
    done
    [[ -z $failed ]] || fail "cases:$failed"
    echo PASS
}

images() { # NODE SCRIPT: runs it in the directory of images
    on "$1" sh -ec "cd $IMAGES; $2"
}

disk() { # TARGET FILE FORMAT [XML-IN-SOURCE [XML-IN-DISK]]
    echo "<disk type='file'><driver name='qemu' type='$3'/>
        <source file='$IMAGES/$2'>${4:-}</source>${5:-}
        <target dev='$1' bus='virtio'/><alias name='ua-$1'/></disk>"
}

# define NAME DISK...: on n1.  The odd memory size is that of --live-safe.
define() {
    cat >"$QM_LAB_DIR/$1.xml" <<XML
<domain type='qemu' xmlns:qemu='http://libvirt.org/schemas/domain/qemu/1.0'>
<name>$1</name><uuid>$(md5sum <<<"$1" | cut -c -32)</uuid>
<memory unit='MiB'>16</memory>
<os><type arch='x86_64' machine='pc'>hvm</type></os>${CPU:-}
<devices>${*:2}<controller type='usb' model='none'/>
<memballoon model='none'/></devices>
<qemu:commandline><qemu:arg value='-object'/>
<qemu:arg value='memory-backend-ram,id=qmram,size=$((16392 * 1024))'/>
<qemu:arg value='-machine'/><qemu:arg value='memory-backend=qmram'/>
<qemu:arg value='-m'/><qemu:arg value='size=16392k'/></qemu:commandline>
</domain>
XML
    virsh_on n1 define "$QM_LAB_DIR/$1.xml"
}

guest_io() { # NODE TARGET COMMAND: as vm1's guest would
    virsh_on "$1" qemu-monitor-command vm1 --hmp \
        "qemu-io -d /machine/peripheral/ua-$2/virtio-backend \"$3\""
}

# holds NODE FILE BYTE OFFSET: 64 KiB of that byte, by the image's own headers
holds() {
    images "$1" "qemu-io -r -U -c 'read -q -P $3 $4 64k' $2" ||
        fail "$2 on $1 lacks the data at $4"
}

said() {
    grep -q -- "$1" "$QM_LAB_DIR/said" || fail "it does not say: $1"
}

refused() { # TEXT OPTION...: and nothing has changed
    local before
    before=$(on n1 ls $IMAGES)
    ! send n1 n2 --delete-disks "${@:2}" || fail "sent in spite of: $1"
    said "$1"
    # shellcheck disable=SC2086 # names without spaces
    nothing_left n1 $before
    nothing_left n2
}
