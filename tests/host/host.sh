# shellcheck shell=bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# For tests of a whole host, sourced after functions.sh: a Debian with its own
# kernel, systemd and AppArmor, emulated by QEMU.  It reaches the target of the
# test's network as 10.0.2.2, and has a second disk, /dev/vdb, for SBD.
#
#   host_build                makes its disk; comes before isolate
#   host_boot                 a host that has booted, with Pacemaker up
#   on_host COMMAND...        runs a command there, as root
#   host_waits SECONDS LINE   until its shell has succeeded with this line
#   host_up                   until Pacemaker is up
#   host_reboot               "systemctl reboot", and waits until it is back
#   host_back BOOT-ID         waits until it has booted anew
#   host_put FILE... DIR      copies files there
#   host_package              builds quickmig's package while the host is busy
#   host_packaged             waits for that
#   host_install              installs it; again: as an upgrade does
#   host_doctor               asks quickmig's doctor
#   host_finds CHECK          has it found something to mend by this check?
#   host_follow CHECK [FORMAT] runs the fixes of that check, and sees its findings go away;
#                             FORMAT puts them (%s) among the steps that their comment names
#   host_damage CHECK LINE [FORMAT]  runs that line first
#   host_fix CHECK            prints its fixes; fails without any
#
# Booting takes minutes, so it is done once: the booted machine is kept beside its
# disk, and each test goes on from there with disks of its own.
#
# With QM_HOLD=1 the host of a test that fails stays until somebody has removed the
# file "held" in the test's TMPDIR.
#
# QM_PACKAGES names a directory with packages that are already built.
#
# A test that sets HOST_SELINUX=1 first gets a host with SELinux, permissive, instead
# of AppArmor.
#
# pair.sh has two of them.

HOST_CACHE=${QM_LAB_CACHE:-$QM_SRC/tests/lab/.cache}/host${QM_RELEASE:+-$QM_RELEASE}
HOST_CACHE+=${HOST_SELINUX:+-selinux}
HOST_DIR=$TMPDIR # its logs
HOST_PORT=2222
HOST_NET='' # more of its first network, as -netdev user has it
HOST_PID='' HOST_MONITOR='' HOST_PACKAGE=''
# A host that is reset does not say so: the next one answers for it.
HOST_SSH=(-q -i "$HOST_CACHE/key" -o StrictHostKeyChecking=no
    -o UserKnownHostsFile=/dev/null -o ConnectTimeout=60
    -o ServerAliveInterval=15 -o ServerAliveCountMax=40
    -o ControlMaster=auto -o "ControlPath=$TMPDIR/ssh-%p" -o ControlPersist=yes)

# systemd's services fail with -cpu max under TCG.  This one shows SVM: a guest in
# it runs under KVM, and is emulated once only.
# Its time is that of its instructions (icount): however busy this machine is, the
# host's own limits of Pacemaker and others do not run out sooner.
# With random addresses, QEMU would translate the libraries again for each process.
host_start() { # DISK [ARGUMENT...]
    local disk=$1 security='apparmor=1 security=apparmor'
    shift
    [[ -z ${HOST_SELINUX:-} ]] || security='security=selinux enforcing=0'
    truncate -s 16M "$HOST_DIR/sbd.img"
    rm -f "$HOST_DIR/monitor"
    mkfifo -m 600 "$HOST_DIR/monitor"
    exec {HOST_MONITOR}<>"$HOST_DIR/monitor"
    qemu-system-x86_64 -name host -machine q35 \
        -accel tcg,thread=single,tb-size=1024 -icount shift=1,sleep=on \
        -rtc clock=vm -cpu Opteron_G3,+npt -smp 1 -m 2048 \
        -kernel "$HOST_CACHE/vmlinuz" -initrd "$HOST_CACHE/initrd" \
        -append "root=/dev/vda rw console=ttyS0 quiet mitigations=off \
            $security net.ifnames=0 tsc=reliable clocksource=tsc \
            modprobe.blacklist=iTCO_wdt norandmaps init_on_alloc=0" \
        -drive "file=$disk,format=qcow2,if=virtio,cache=unsafe" \
        -drive "file=$HOST_DIR/sbd.img,format=raw,if=virtio" \
        -netdev "user,id=n0,hostfwd=tcp:127.0.0.1:$HOST_PORT-:22$HOST_NET" \
        -device virtio-net-pci,netdev=n0,romfile= -device virtio-rng-pci \
        -display none -monitor stdio -serial "file:$HOST_DIR/host.log" "$@" \
        <"$HOST_DIR/monitor" >"$HOST_DIR/qemu.log" 2>&1 &
    HOST_PID=$!
    cleanup_fn host_end
}

host_build() {
    [[ ${QM_ISOLATED:-} != "$0" ]] || return 0
    "$QM_SRC/tests/host/build" ${HOST_SELINUX:+--selinux} "$HOST_CACHE" || fail "no host"
    # This fills npm's cache: the package is built where there is no network.
    [[ -n ${QM_PACKAGES:-} ]] || ! command -v npm >/dev/null ||
        "$QM_SRC/src/cockpit/build-page" "$HOST_CACHE/page" >&2 || fail "no Cockpit page"
}

host_hold() {
    [[ ${code:-0} -ne 0 && -n ${QM_HOLD:-} ]] || return 0 # run_cleanup's
    QM_HOLD=
    : >"$TMPDIR/held"
    echo "held: $TMPDIR/held"
    while [[ -e $TMPDIR/held ]]; do sleep 1; done
}

host_end() {
    host_hold
    [[ -z $HOST_PID ]] || kill -KILL "$HOST_PID" 2>/dev/null
    HOST_PID=
}

host_says() { # COMMAND... of QEMU's monitor
    printf '%s\n' "$@" >&"$HOST_MONITOR"
}

host_disk() { # BASE FORMAT FILE
    qemu-img create -q -f qcow2 -b "$1" -F "$2" "$3" || fail "no disk $3"
}

# Its memory is saved while its processors stand still: QEMU 7.2 would lose pages.
host_keep() {
    step "boot the host for the first time"
    rm -f "$HOST_CACHE"/booted.*
    host_disk "$HOST_CACHE/disk.img" raw "$HOST_CACHE/booted.qcow2"
    host_start "$HOST_CACHE/booted.qcow2"
    host_wait
    host_up
    on_host virsh domcapabilities --virttype kvm >"$TMPDIR/capabilities" ||
        fail "libvirt does not know QEMU"
    on_host sync
    ssh "${HOST_SSH[@]}" -O exit -p $HOST_PORT root@127.0.0.1
    host_says stop "migrate \"exec:lz4 -qc >'$HOST_CACHE/booted.state'\"" quit
    wait "$HOST_PID" || fail "the booted host is not kept: $(
        tail -n 5 "$HOST_DIR/qemu.log")"
    HOST_PID=
    echo "$sum" >"$HOST_CACHE/booted.sum"
}

host_runs() {
    host_says cont "info status"
    grep -q 'VM status: running' "$HOST_DIR/qemu.log"
}

host_boot() {
    local sum
    requires qemu-system-x86_64 qemu-img ssh scp lz4
    exec 9>"$HOST_CACHE/lock"
    flock 9
    sum=$({
        cat "$HOST_CACHE/sum"
        declare -f host_start host_keep
    } | sha1sum)
    [[ -e $HOST_CACHE/booted.sum && $(<"$HOST_CACHE/booted.sum") == "$sum" ]] ||
        host_keep 9>&-
    exec 9>&-
    host_disk "$HOST_CACHE/booted.qcow2" qcow2 "$TMPDIR/host.qcow2"
    host_start "$TMPDIR/host.qcow2" \
        -incoming "exec:lz4 -dcq '$HOST_CACHE/booted.state'"
    wait_until 60 host_runs || fail "it does not go on: $(
        tail -n 5 "$HOST_DIR/qemu.log")"
    host_wait
    on_host sh -c "date --set=@$(date +%s) && hwclock --systohc" >/dev/null ||
        fail "the host's clock is not set"
}

on_host() {
    ssh "${HOST_SSH[@]}" -p $HOST_PORT root@127.0.0.1 "$(printf '%q ' "$@")"
}

# It looks once a second by itself: a command from here costs an emulated processor
# more than what is waited for.
host_waits() { # SECONDS LINE
    on_host timeout "$1" sh -c "until $2; do sleep 1; done" >/dev/null 2>&1
}

host_up() {
    host_waits 400 'crm_mon --one-shot | grep -q "Current DC: node1"' ||
        fail "no Pacemaker: $(on_host crm_mon --one-shot 2>&1)"
}

host_answers() {
    kill -0 "$HOST_PID" && on_host true
}

host_wait() {
    wait_until 400 host_answers || fail "the host does not answer: $(
        tail -n 20 "$HOST_DIR/host.log" "$HOST_DIR/qemu.log")"
}

host_boot_id() {
    on_host cat /proc/sys/kernel/random/boot_id
}

host_is_new() { # BOOT-ID
    local now
    now=$(host_boot_id) && [[ -n $now && $now != "$1" ]]
}

host_back() { # BOOT-ID
    # The old connection would be waited for.
    wait_until 400 host_hung_up || fail "the host does not shut down"
    wait_until 400 host_is_new "$1" || fail "the host does not come back: $(
        tail -n 20 "$HOST_DIR/host.log")"
}

host_reboot() {
    local before
    before=$(host_boot_id)
    on_host systemctl reboot
    host_back "$before"
}

host_hung_up() {
    [[ ! -e $TMPDIR/ssh-$HOST_PORT ]]
}

host_put() {
    scp "${HOST_SSH[@]}" -P $HOST_PORT "${@:1:$#-1}" "root@127.0.0.1:${!#}"
}

host_package() {
    [[ -z ${QM_PACKAGES:-} ]] || return 0
    "$QM_SRC/tests/host/packages" "$QM_BUILD/packages" \
        >"$TMPDIR/package.log" 2>&1 &
    HOST_PACKAGE=$!
}

host_packaged() {
    [[ -z $HOST_PACKAGE ]] || wait "$HOST_PACKAGE" ||
        fail "no package: $(tail -n 20 "$TMPDIR/package.log")"
    HOST_PACKAGE=
}

host_install() {
    host_packaged
    host_put "${QM_PACKAGES:-$QM_BUILD/packages}"/quickmig_*.deb /root/
    on_host sh -c 'dpkg -i /root/quickmig_*.deb' >"$TMPDIR/dpkg.log" 2>&1 ||
        fail "the package is not installed: $(<"$TMPDIR/dpkg.log")"
}

host_doctor() {
    on_host quickmig doctor --json >"$TMPDIR/doctor" 2>"$TMPDIR/doctor.log"
    jq -e .findings "$TMPDIR/doctor" >/dev/null ||
        fail "no word from the doctor: $(<"$TMPDIR/doctor.log")"
}

host_finds() { # CHECK
    jq -e --arg check "$1" '.findings | any(.check == $check and
        (.severity == "warning" or .severity == "error"))' \
        "$TMPDIR/doctor" >/dev/null
}

# Without libvirt, most checks do not run.
host_is_cured() { # CHECK
    host_doctor
    ! host_finds "$1" && ! host_finds libvirt
}

host_fix() { # CHECK [FILTER]: without a filter, also of what is only information
    host_doctor
    jq -re --arg check "$1" ".findings[] | select(.check == \$check and ${2:-true}).fix" \
        "$TMPDIR/doctor"
}

host_damage() { # CHECK LINE [FORMAT]
    step "$2"
    on_host bash -ec "$2" || fail "the damage was not done"
    host_follow "$1" "${@:3}"
}

host_follow() { # CHECK [FORMAT]
    local fixes
    fixes=$(host_fix "$1" '.severity != "info"') ||
        fail "doctor does not find $1: $(<"$TMPDIR/doctor")"
    # shellcheck disable=SC2059 # the caller's format
    printf -v fixes "${2:-%s}" "$fixes"
    echo "$fixes"
    on_host bash -ec "$fixes" || fail "the fix for $1 fails"
    wait_until 200 host_is_cured "$1" || fail "the fix leaves $1: $(<"$TMPDIR/doctor")"
}
