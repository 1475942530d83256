# shellcheck shell=bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# LUNs that a kernel has attached, sourced before `isolate`.  This machine's kernel
# may know no SCSI; so they are in the machine that is LIO, too, which has this one's
# programs and files (virtiofs, only for reading; /run and /tmp are its own).
#
#   attached_start            the machine
#   attached_lun FILE SIZE    a LUN, to be attached
#   attach NODE [PATHS]       as the kernel of that node sees it: /dev/mapper/nodeN
#                             by several paths; DEVICE[N]; PATHS[N]: its paths
#                             ("sdb sdd"); VAULT[N]: a second LUN, by one path
#   attached_target           in place of attached_lun: with an ACL for each of two
#                             nodes, as doc/guides/iscsi.md has it, so that the target can …
#   target_off                … be taken away, as by a reboot, …
#   target_on NODE...         … and come back for these nodes, with the reservations
#                             that it has written down
#   attached_daemon           sessions log in again by themselves from now on
#   inside COMMAND            there, by a shell
#   attached NODE STEP...     attached-tool there, as that node

export QM_TARGET=lio
# shellcheck source-path=SCRIPTDIR source=storage-functions.sh
. "${QM_SRC:?the source directory}/tests/functional/storage-functions.sh" || exit 1

LIO_IMAGE=attached
INITIATOR=$LIO_CACHE/guest/open-iscsi${QM_RELEASE:+-$QM_RELEASE}
SESSIONS='/sys/class/iscsi_session/*/device/target*/*/block/*'
ATTACHED_MEMORY=512 ATTACHED_ARGUMENTS=() # MiB; more of QEMU's
declare -A DEVICE=() PATHS=() VAULT=()
PATH_GROUP=() # for attach: the portal group of each path, if it is not 1

attached_start() {
    local server=/usr/lib/qemu/virtiofsd socket=$TMPDIR/host.sock
    [[ -x $server ]] || skip "no virtiofsd"
    $server --socket-path="$socket" -o source=/ -o sandbox=chroot -o cache=always \
        >"$TMPDIR/virtiofsd.log" 2>&1 &
    disown
    wait_until 10 test -S "$socket" || fail "virtiofsd: $(<"$TMPDIR/virtiofsd.log")"
    LIO_ARGUMENTS=(-m "$ATTACHED_MEMORY"
        -object "memory-backend-memfd,id=ram,size=${ATTACHED_MEMORY}M,share=on"
        -machine memory-backend=ram -chardev "socket,id=host,path=$socket"
        -device "vhost-user-fs-pci,chardev=host,tag=host" "${ATTACHED_ARGUMENTS[@]}")
    tgt_start
    # Where LIO writes down reservations.
    lio "mkdir /var" "mkdir /var/target" "mkdir /var/target/pr" ||
        fail "no directory"
    inside "ip link set lo up"
    uncover "$QM_SRC" "$QM_BUILD" "$LIO_CACHE"
}

# The machine's own /tmp, /run and /dev hide a checkout that is below them.
uncover() { # DIRECTORY...
    local dir
    for dir; do
        dir=$(realpath "$dir")
        [[ $dir =~ ^/(tmp|run|dev)/ ]] || continue
        inside "mkdir -p /run/host ${dir@Q} && mount --bind / /run/host &&
            mount --bind /run/host${dir@Q} ${dir@Q} && umount /run/host" ||
            fail "the machine cannot see $dir"
    done
}

attached_lun() {
    tgt_target 1 "$IQN"
    tgt_lun 1 1 "$1" "$2"
}

inside() {
    local text
    text=$(lio "run / export PATH=$PATH QM_BUILD=$QM_BUILD; ${*//$'\n'/ }") || return 1
    [[ -z ${text:4} ]] || tr '\037' '\n' <<<"${text:4}"
    return $((10#${text:0:3}))
}

# The kernel's names of the disks of the newest session, by LUN.  iscsistart takes one
# session to a portal for enough: each gets its own.
add_path() { # NODE PATH
    local group=${PATH_GROUP[$2]:-1}
    lio "mkdir $LIO_FABRIC/$IQN/tpgt_$group/np/10.99.$2.2:$((3260 + $1))" ||
        fail "no portal"
    inside "export LD_LIBRARY_PATH=$INITIATOR/usr/lib/x86_64-linux-gnu;
        ls -d $SESSIONS >/run/before 2>/dev/null;
        $INITIATOR/sbin/iscsistart -i iqn.2026-01.org.example:node$1 -t $IQN -g $group \
            -a 10.99.$2.2 -p $((3260 + $1)) >/run/iscsistart 2>&1 || { cat /run/iscsistart; exit 1; };
        for i in {1..100}; do
            disks=(\$(ls -d $SESSIONS 2>/dev/null | grep -vxFf /run/before));
            [[ \${#disks[@]} -lt $LIO_DISKS ]] || break;
            sleep 0.1;
        done;
        echo \${disks[*]##*/}"
}

attach() {
    local n=$1 paths=${2:-1} i disk size table='' luns
    PATHS[$n]=''
    for ((i = 0; i < paths; i++)); do
        luns=$(add_path "$n" $i) || fail "node $n: no path $i: $luns"
        disk=${luns%% *}
        [[ $i -gt 0 ]] || VAULT[$n]=/dev/${luns##* }
        PATHS[$n]+="${PATHS[$n]:+ }$disk"
        table+=" /dev/$disk 1"
    done
    size=$(lio "read /sys/class/block/$disk/size")
    DEVICE[$n]=/dev/mapper/node$n
    if [[ $paths -eq 1 ]]; then
        DEVICE[$n]=/dev/$disk
        return
    fi
    inside "dmsetup create node$n --noudevrules --noudevsync --uuid mpath-node$n --table \
        '0 $size multipath 0 0 1 1 round-robin 0 $paths 1$table' &&
        ln -s ../dm-\$(dmsetup info -c --noheadings -o minor node$n) ${DEVICE[$n]}" ||
        fail "node $n: no multipath device"
}

attached() {
    inside "QM_RUN_DIR=/run/node$1 $QM_BUILD/tests/functional/attached-tool \
        ${DEVICE[$1]} $*"
}

# --- a target that restarts

attached_target() { # FILE SIZE
    LIO_IQN[1]=$IQN
    lio_disk "$@"
    target_on 1 2
}

# Sessions that iscsistart has made: iscsid takes them over.  Their kernel waits for the
# target as long as a slow machine needs to bring it back.
attached_daemon() {
    inside "mkdir -p /run/lock && mount -t tmpfs own /etc/iscsi &&
        echo InitiatorName=iqn.2026-01.org.example:none >/etc/iscsi/initiatorname.iscsi &&
        echo node.session.timeo.replacement_timeout = 900 >/etc/iscsi/iscsid.conf || exit 1;
        export LD_LIBRARY_PATH=$INITIATOR/usr/lib/x86_64-linux-gnu;
        ($INITIATOR/sbin/iscsid -f >/run/iscsid.log 2>&1 </dev/null &)" ||
        fail "no iscsid"
}

target_off() {
    inside "cd $LIO_FABRIC/$IQN/tpgt_1 && echo 0 >enable &&
        find acls -type l -delete && find lun -type l -delete && rmdir np/* acls/*/lun_* acls/* lun/lun_* &&
        cd $LIO_FABRIC && rmdir $IQN/tpgt_1 $IQN &&
        cd $LIO_CORE && rmdir iblock_1/lun iblock_1" || fail "the target stays"
}

# In the order in which targetcli restores it: reservations before anybody can log in.
target_on() { # NODE...
    inside "set -e; lun=$LIO_CORE/iblock_1/lun;
        if [ ! -d \$lun ]; then
            mkdir -p \$lun; cd \$lun;
            echo udev_path=/dev/$LIO_DISK >control;
            echo attached >wwn/vpd_unit_serial;
            echo 1 >enable;
            record=;
            cat /proc/1/root/var/target/pr/aptpl_attached 2>/dev/null | tr -d '\\0' |
            while read -r line; do
                case \$line in
                PR_REG_START*) record= ;;
                PR_REG_END*) echo \${record#,} >pr/res_aptpl_metadata ;;
                *) record+=,\$line ;;
                esac;
            done;
            mkdir -p $LIO_FABRIC/$IQN/tpgt_1; cd $LIO_FABRIC/$IQN/tpgt_1;
            echo 0 >attrib/authentication;
            mkdir lun/lun_1; ln -s \$lun lun/lun_1/disk;
            for node in 1 2; do
                acl=acls/iqn.2026-01.org.example:node\$node;
                mkdir \$acl; mkdir \$acl/lun_1; ln -s \$PWD/lun/lun_1 \$acl/lun_1/disk;
            done;
            echo 1 >enable;
        fi;
        cd $LIO_FABRIC/$IQN/tpgt_1/np;
        for node in $*; do mkdir -p 10.99.0.2:\$((3260 + node)) 10.99.1.2:\$((3260 + node)); done" ||
        fail "no target"
}
