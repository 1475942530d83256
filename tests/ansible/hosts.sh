# shellcheck shell=bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# Plain Debian hosts for the playbooks, sourced after functions.sh.  They are
# systemd-nspawn containers on a private network.  Host nN is 192.0.2.N, and has an
# IPMI BMC at 192.0.2.10N, an unused eth1, and the shared directory /srv/quickmig.
#
#   hosts_prepare "$@"        builds what is needed, and isolates the test
#   host_add NAME [OPTION...] boots a new host, with more options for nspawn
#   on NAME COMMAND...        runs a command there
#   plays BOOK [OPTION...]    the playbook succeeds; its output is in $LOG
#   stops TEXT BOOK [OPTION...]   it fails with this message
#   guest_create NODE NAME [OPTION...]   starts a VM with virt-install
#   guest_survived NAME       it still runs, and has booted only once
#
# QM_PACKAGES names a directory with packages that are already built.

HOST_CACHE=${QM_LAB_CACHE:-$QM_SRC/tests/lab/.cache}/ansible${QM_RELEASE:+-$QM_RELEASE}
PACKAGES=${QM_PACKAGES:-$QM_BUILD/packages}
POWER=$QM_SRC/tests/ansible/power
BMC_PASSWORD="it's\$3cr3tw0rd"
LOG=$TMPDIR/play.log
# shellcheck source=tests/host/vm.sh
. "$QM_SRC/tests/host/vm.sh"
# shellcheck source=tests/ansible/collection.sh
. "$QM_SRC/tests/ansible/collection.sh"
VM_GUEST=small
export ANSIBLE_SSH_COMMON_ARGS="-F $TMPDIR/ssh_config"

hosts_prepare() {
    requires ansible-playbook systemd-nspawn ipmi_sim mmdebstrap ssh
    requires_root
    if [[ ${QM_ISOLATED:-} != "$0" ]]; then
        "$QM_SRC/tests/ansible/build" "$HOST_CACHE" || fail "cannot build the host"
        [[ -n ${QM_PACKAGES:-} ]] || "$QM_SRC/tests/host/packages" "$PACKAGES" ||
            fail "cannot build the packages"
        vm_build
    fi
    isolate "$@"
    cd "$TMPDIR" || exit 1
    collection_install
    [[ -e /sys/fs/cgroup/cgroup.controllers ]] ||
        mount -t cgroup2 cgroup2 /sys/fs/cgroup || skip "no cgroup2"
    CGROUP=$(mktemp -d "/sys/fs/cgroup$(sed -n 's/^0:://p' /proc/self/cgroup)/quickmig.XXXXXX") ||
        skip "cannot create a cgroup"
    cleanup_fn find "$CGROUP" -depth -type d -delete
    ip link add switch address 02:00:00:00:00:fe up type bridge
    ip link add guests up type bridge
    ip address add 192.0.2.254/24 dev switch
    mkdir -m 755 shared packages archive
    cp "$PACKAGES"/*quickmig_*.deb packages/
    cp "$VM_CACHE/small" shared/
    (umask 077 && echo "$BMC_PASSWORD" >bmc-password)
    ssh-keygen -q -t ed25519 -N '' -f key
    printf '%s\n' 'User root' "IdentityFile $TMPDIR/key" 'StrictHostKeyChecking no' \
        'UserKnownHostsFile /dev/null' 'LogLevel ERROR' 'ConnectTimeout 30' >ssh_config
    # The containers share this machine's kernel, which may have no NFS.
    grep -v quickmig_nfs "$QM_SRC/contrib/ansible/inventory.yml" >inventory.yml
    # ipmitool would wait 10 s for ipmi_sim to list its ciphers.
    echo '    quickmig_bmc_options: {lanplus: 1, cipher: 3}' >>inventory.yml
    printf '[defaults]\ninternal_poll_interval = 0.02\n' >ansible.cfg
}

bmc_start() { # NAME
    local dir=$TMPDIR/$1 address=192.0.2.10${1#n}
    ip address add "$address/24" dev switch
    install -m 600 /dev/stdin "$dir/lan.conf" <<CONF
name "$1"
set_working_mc 0x20
startlan 1
addr $address 623
priv_limit admin
allowed_auths_admin md5
guid 0000000000000000000000000000000${1#n}
endlan
chassis_control "$POWER $dir"
user 2 true "admin" "$BMC_PASSWORD" admin 10 md5
CONF
    printf '%s\n' 'mc_setbmc 0x20' 'mc_add 0x20 0 no-device-sdrs 1 1 1 0x9f 1 1' \
        'mc_enable 0x20' >"$dir/bmc.emu"
    ipmi_sim -n -c "$dir/lan.conf" -f "$dir/bmc.emu" -s "$dir" >"$dir/bmc.log" 2>&1 &
}

host_configure() { # NAME ROOT
    echo "$1" >"$2/etc/hostname"
    printf '127.0.0.1 localhost\n127.0.1.1 %s\n' "$1" >"$2/etc/hosts"
    systemd-id128 new >"$2/etc/machine-id"
    ssh-keygen -q -t ed25519 -N '' -f "$2/etc/ssh/ssh_host_ed25519_key"
    install -D -m 600 key.pub "$2/root/.ssh/authorized_keys"
    # What libvirt cannot have in a container.
    mkdir -p "$2/etc/libvirt"
    printf '%s\n' 'security_driver = "none"' 'cgroup_controllers = []' 'namespaces = []' \
        >"$2/etc/libvirt/qemu.conf"
    echo 'host_uuid_source = "machine-id"' >"$2/etc/libvirt/libvirtd.conf"
}

host_add() {
    local name=$1 dir=$TMPDIR/$1
    mkdir -p "$dir"/{root,upper,work}
    mount -t overlay overlay "$dir/root" \
        -o "volatile,lowerdir=$HOST_CACHE/root,upperdir=$dir/upper,workdir=$dir/work" ||
        fail "no root directory for $name"
    host_configure "$name" "$dir/root"
    ip netns add "$name"
    ip link add "$name" up master switch type veth peer eth0 netns "$name"
    ip link add "$name-guests" up master guests type veth peer eth1 netns "$name"
    ip -n "$name" address add "192.0.2.${name#n}/24" dev eth0
    ip -n "$name" link set eth0 up
    echo "$CGROUP/$name" >"$dir/cgroup"
    printf '%s\n' --capability=CAP_IPC_LOCK,CAP_NET_ADMIN --rlimit="NOFILE=1024:$(ulimit -Hn)" \
        --bind-ro="$HOST_CACHE/archive:/srv/archive" --bind-ro="$TMPDIR/archive:/srv/updates" \
        --bind="$TMPDIR/shared:/srv/quickmig" "${@:2}" >"$dir/options"
    cleanup_fn "$POWER" "$dir" set power 0
    "$POWER" "$dir" set power 1
    bmc_start "$name"
    wait_until 30 on "$name" true || fail "$name does not boot: $(tail "$dir/console")"
    # A node that fences itself must not reach this machine's kernel.
    on "$name" test ! -w /proc/sysrq-trigger -a ! -w /proc/sys/kernel/sysrq \
        -a ! -e /dev/watchdog || fail "$name is not contained"
}

fake_watchdog() { # NAME
    gcc -shared -fPIC -o "$1/root/usr/lib/fake-watchdog.so" \
        "$QM_SRC/tests/ansible/fake-watchdog.c" || fail "cannot build the watchdog"
    printf '[Service]\nEnvironment=LD_PRELOAD=/usr/lib/fake-watchdog.so\n' |
        install -D -m 644 /dev/stdin "$1/root/etc/systemd/system/sbd.service.d/watchdog.conf"
}

# Its eth1 is 198.51.100.N, for a second link.
watchdog_host_add() { # NAME
    host_add "$1"
    fake_watchdog "$1"
    ip -n "$1" address add "198.51.100.${1#n}/24" dev eth1
    ip -n "$1" link set eth1 up
}

on() {
    ssh -F "$TMPDIR/ssh_config" "192.0.2.${1#n}" "$(printf '%q ' "${@:2}")"
}

boot_ids() { # NAME...
    local name
    for name in "$@"; do
        on "$name" cat /proc/sys/kernel/random/boot_id || fail "$name is down"
    done
}

play() {
    local code=0
    ansible-playbook -vvv --diff -i inventory.yml "quickmig.cluster.$1" "${@:2}" \
        </dev/null >"$LOG" 2>&1 || code=$?
    cat "$LOG" >>"$TMPDIR/all.log"
    grep ' : ok=' "$LOG"
    return $code
}

play_failure() {
    grep -A 45 -E '^(fatal|failed|ERROR)' "$LOG" | grep -E '^(fatal|failed|ERROR| *"(msg|stderr|stdout)":)'
}

plays() {
    play "$@" || fail "$1 failed: $(play_failure)"
}

stops() {
    expect_exit 2 play "${@:2}"
    grep -E '^ *"(msg|stderr)": ' "$LOG" | grep -qF -- "$1" ||
        fail "$2 did not report \"$1\": $(play_failure)"
}

changed_nothing() {
    is_false grep ' : ok=.* changed=[1-9]' "$LOG" || fail "the playbook changed something"
}

is_secret() { # TEXT NODE
    on "$2" sh -c 'journalctl && cibadmin --query && grep -rah "" /var/log/p[ac]*' >node.log ||
        fail "cannot read the logs of $2"
    is_false grep -lFf <(echo "$1") all.log node.log || fail "a secret was logged"
}

guest_create() {
    on "$1" virt-install --name "$2" --memory 64 --osinfo generic --import \
        --disk size=0.1,bus=ide --graphics vnc --noautoconsole \
        --boot kernel=/srv/quickmig/small \
        --serial "file,path=/srv/quickmig/$2.log" \
        --xml ./devices/serial/source/@append=on "${@:3}" || fail "cannot create $2"
    wait_until 30 grep -q ^TICK "shared/$2.log" || fail "$2 does not boot"
}

guest_ticked() { # NAME COUNT
    [[ $(grep -ac '^TICK.* bad=0' "shared/$1.log") -gt $2 ]]
}

guest_survived() {
    wait_until 20 guest_ticked "$1" "$(grep -ac '^TICK.* bad=0' "shared/$1.log")" ||
        fail "$1 does not run"
    [[ $(grep -ac ^BOOT "shared/$1.log") == 1 ]] || fail "$1 was rebooted"
    tail -n 2 "shared/$1.log" | grep -qF "$(grep -aom 1 'boot=[[:alnum:]]*' "shared/$1.log")" ||
        fail "$1 has another boot ID"
}
