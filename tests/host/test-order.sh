#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 60
#
# At a shutdown systemd stops Pacemaker, which saves the VMs, before anything that
# these need; at boot it starts it after that.  A real systemd does both, in
# namespaces, with Pacemaker's own unit files and quickmig's drop-in; the programs
# are stand-ins, which write down when they begin and end.  Without the drop-in the
# VM dies in the middle of its save: so the test can see it.

# shellcheck source=tests/functional/functions.sh
. "${QM_SRC:?the source directory}/tests/functional/functions.sh" || exit 1
requires systemctl systemd-run
SYSTEMD=/lib/systemd/systemd
UNITS=/lib/systemd/system
DROP_IN=$QM_SRC/contrib/resource-agents-deps.target.d/quickmig.conf
[[ -x $SYSTEMD ]] || skip "systemd is missing"
[[ -e $UNITS/pacemaker.service && -e $UNITS/resource-agents-deps.target ]] ||
    skip "Pacemaker or resource-agents is missing"
isolate "$@"
groups=$(findmnt --noheadings --output TARGET --types cgroup2 | head -n 1)
[[ -n $groups ]] || skip "no control groups (version 2)"
groups+=/quickmig-order-$(</proc/sys/kernel/random/uuid)

# A daemon in whose place somebody writes into the story.
daemon() { # NAME [LINE...]
    {
        printf '[Unit]\n'
        printf '%s\n' "${@:2}"
        printf '[Service]\nType=exec\nExecStartPre=/bin/sh -c "echo +%s >>%s"\n' \
            "$1" "$dir/story"
        printf 'ExecStart=/bin/sleep infinity\n'
        printf 'ExecStopPost=/bin/sh -c "echo -%s >>%s"\n' "$1" "$dir/story"
    } >"$dir/units/$1.service"
}

# What Pacemaker does while it stops: it saves the VM, and needs it for that.
write_save() {
    cat >"$dir/save" <<SAVE
#!/bin/sh
i=0
while [ \$i -lt 20 ]; do
    kill -0 \$(cat $dir/guest.pid) || { echo lost >>$dir/story; exit; }
    sleep 0.05
    i=\$((i + 1))
done
echo saved >>$dir/story
SAVE
    chmod 755 "$dir/save"
}

units() { # LIBVIRT'S-DAEMON
    local name
    mkdir -p "$dir/units/pacemaker.service.d"
    cp $UNITS/{pacemaker.service,resource-agents-deps.target} \
        $UNITS/{network,network-online,remote-fs}.target "$dir/units/"
    cat >"$dir/units/pacemaker.service.d/stand-in.conf" <<UNIT
[Service]
EnvironmentFile=
ExecStartPre=/bin/sh -c "echo +pacemaker >>$dir/story"
ExecStart=
ExecStart=/bin/sleep infinity
ExecStop=$dir/save
KillMode=control-group
UNIT
    for name in sysinit basic shutdown; do
        printf '[Unit]\nDefaultDependencies=no\n' >"$dir/units/$name.target"
    done
    # As libvirt has them.
    printf '[Unit]\n' >"$dir/units/virt-guest-shutdown.target"
    daemon libvirt-guests Requires=virt-guest-shutdown.target \
        After=virt-guest-shutdown.target "After=$1.service"
    daemon virtlogd "Before=$1.service"
    daemon "$1" Requires=virtlogd.service
    daemon corosync
    daemon storage Before=remote-fs.target
    cat >"$dir/units/boot.target" <<UNIT
[Unit]
Wants=pacemaker.service $1.service libvirt-guests.service storage.service
Wants=remote-fs.target
UNIT
}

# With a /sys and a /proc in which it can change nothing but its own control groups.
boot() {
    # shellcheck disable=SC2016 # the inner shell's
    mkdir "$groups" || skip "no control groups can be made here"
    container=quickmig-test SYSTEMD_UNIT_PATH=$dir/units \
        SYSTEMD_GENERATOR_PATH=$dir/none SYSTEMD_LOG_TARGET=console \
        sh -ec 'echo 0 >"$0/cgroup.procs"; exec unshare "$@"' "$groups" \
        --cgroup --mount --pid --fork --kill-child --mount-proc sh -ec '
            mount --bind /proc/sys /proc/sys
            mount -o remount,bind,ro /proc/sys
            mount -t tmpfs -o mode=755 tmpfs /run
            mount -t sysfs -o ro sysfs /sys
            mount -t cgroup2 cgroup2 /sys/fs/cgroup
            exec "$@"' - $SYSTEMD --system --unit=boot.target --show-status=no \
        </dev/null >"$dir/systemd.log" 2>&1 &
    unshare=$!
    cleanup_fn end_boot
    wait_until 10 inside systemctl is-active --quiet boot.target ||
        fail "systemd does not boot: $(tail -n 20 "$dir/systemd.log")"
}

end_boot() {
    [[ -n $unshare ]] || return 0
    kill -KILL "$unshare"
    wait "$unshare" 2>/dev/null
    unshare=
    wait_until 10 find "$groups" -depth -type d -exec rmdir '{}' +
}

inside() {
    nsenter --target "$(pgrep -P $unshare)" --all "$@"
}

# As libvirt has them made.
start_vm() { # LIBVIRT'S-DAEMON
    # In a file, because newer releases of systemd-run expand dollar signs.
    echo "echo \$\$ >$dir/guest.pid; exec sleep infinity" >"$dir/guest"
    inside systemd-run --quiet --scope --slice=machine.slice \
        --unit='machine-qemu\x2d1\x2dvm1' --property=After="$1.service" \
        --property=Before=virt-guest-shutdown.target \
        sh "$dir/guest" 2>/dev/null &
    disown
    wait_until 10 test -s "$dir/guest.pid" || fail "no VM: $(
        tail -n 20 "$dir/systemd.log")"
}

story() { # DAEMON [DROP-IN]
    dir=$TMPDIR/$1${2:+-ordered}
    mkdir "$dir"
    write_save
    units "$1"
    [[ -z ${2:-} ]] || install -D -t \
        "$dir/units/resource-agents-deps.target.d" "$2"
    boot
    start_vm "$1"
    inside systemctl start shutdown.target ||
        fail "no shutdown: $(tail -n 20 "$dir/systemd.log")"
    end_boot
    sed 's/^/    /' "$dir/story"
}

comes_before() { # LINE LINE: of the story
    local first second
    first=$(grep -nxF -- "$1" "$dir/story" | cut -d: -f1)
    second=$(grep -nxF -- "$2" "$dir/story" | cut -d: -f1)
    [[ -n $first && -n $second && $first -lt $second ]] ||
        fail "$1 does not come before $2"
}

for libvirt in libvirtd virtqemud; do
    step "a host with $libvirt"
    story $libvirt "$DROP_IN"
    for needed in $libvirt virtlogd storage; do
        comes_before "+$needed" +pacemaker
        comes_before saved "-$needed"
    done
done
step "no timeout of systemd's ends a shutdown before Pacemaker's own"
cp -r $UNITS/{reboot,poweroff}.target \
    "$QM_DEST"/usr/lib/systemd/system/{pacemaker.service,{reboot,poweroff}.target}.d \
    "$dir/units/"
boot
[[ $(inside systemctl show --value -p TimeoutStopUSec pacemaker.service) == infinity ]] ||
    fail "Pacemaker's stop has a timeout"
for target in reboot poweroff; do
    [[ $(inside systemctl show --value -p JobTimeoutUSec $target.target) == infinity ]] ||
        fail "$target.target has a timeout"
done
end_boot
step "a host without the drop-in"
story libvirtd
grep -qx lost "$dir/story" || fail "the VM lives: this test sees nothing"
echo "shown: shutdown: systemd ends VMs after Pacemaker has saved them"
