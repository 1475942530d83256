# shellcheck shell=bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# The tour runs every command on two hosts as Debian installs them: the package, systemd,
# AppArmor enforcing, Linux's NFS, and a KVM guest from virt-install with UEFI and a TPM.
# Its parts are test-tour-*.sh.
#
#   tour STEP...              protects the VM web on n1, and runs these functions
#   qm NODE ARGUMENT...       quickmig succeeds; OUT is its JSON.  style/tour reads these lines
#   runs_on NODE              the same boot of $VM runs there, confined, and writes
#   boots_on NODE             a new one does
#   mark NODE BYTE [DISK]     fills a block of its disk, through its QEMU
#   has_mark NODE BYTE [DISK] the image that libvirt uses has it

# shellcheck source=tests/host/pair-nfs.sh
. "${QM_SRC:?the source directory}/tests/host/pair-nfs.sh" || exit 1
# shellcheck source=tests/host/apparmor.sh
. "$QM_SRC/tests/host/apparmor.sh"

# What libvirt and QEMU are denied without quickmig, too.
STOCK_DENIALS='name="/etc/ssl/openssl.cnf" comm="swtpm"'

qm() {
    step "$1# quickmig ${*:2}"
    works "$1" quickmig "${@:2}" --json
}

is_confined() { # NODE
    works "$1" sh -c "cat /proc/\$(cat /run/libvirt/qemu/$VM.pid)/attr/current"
    [[ $OUT == libvirt-*' (enforce)' ]] || fail "QEMU is $OUT"
    is_false on "$1" grep -a DISKERR "$(vm_console)" || fail "the guest saw an I/O error"
    is_false on "$(other_of "$1")" test -e "/run/libvirt/qemu/$VM.pid" || fail "$VM runs twice"
}

runs_on() {
    same_boot "$1"
    is_confined "$1"
}

boots_on() {
    other_boot "$1"
    is_confined "$1"
}

# The guest counts its boots in a UEFI variable.
count_boots() { # NODE
    on "$1" grep -a '^TICK .* disk=' "$(vm_console)" | sed -n '$s/.* boots=\([0-9]*\).*/\1/p'
}

mark() {
    local io
    io="qemu-monitor-command --hmp $VM qemu-io -d"
    io+=" virtio-disk$(tr a-j 0-9 <<<"${3:-vda}" | cut -c 3)/virtio-backend"
    works "$1" virsh "$io '\"write -q -P $2 8M 64k\"'; $io flush"
}

image_of() { # NODE DISK
    on "$1" virsh domblklist "$VM" | awk -v disk="$2" '$1 == disk { print $2 }'
}

has_mark() {
    works "$1" qemu-io -rUn -c "read -P $2 8M 64k" "$(image_of "$1" "${3:-vda}")"
}

_tour_disk() {
    mkdir -p "$TMPDIR/esp/efi/boot"
    gcc -std=gnu23 -O1 -Wall -Wextra -Werror -ffreestanding -fpie -fno-stack-protector \
        -fno-asynchronous-unwind-tables -fno-ident -mno-red-zone -mgeneral-regs-only \
        -c -o "$TMPDIR/guest.o" "$QM_SRC/tests/host/uefi-guest.c" &&
        ld -m i386pep --subsystem 10 -s -e run -o "$TMPDIR/esp/efi/boot/bootx64.efi" \
            "$TMPDIR/guest.o" &&
        qemu-img convert -f raw -O qcow2 "fat:$TMPDIR/esp" "$TMPDIR/web.qcow2"
}

_tour_hosts() {
    EXPORT_SIZE=3900M nfs_ready
    set_token 60000 # a busy host's time passes more slowly than an idle one's
    # libvirt gives swtpm one second of the wall clock, which this service steps.
    on_both on_host systemctl stop clock
    apparmor_offload
    on_both on_host ip link add br0 up type bridge || fail "no bridge"
}

# OVMF writes to CR8 in each interrupt.  The QEMU that emulates the host aborts on that now
# and then, unless KVM intercepts it, as it does without its own interrupt controller.
# Later versions of QEMU need that controller.
_tour_vm() {
    local no_irqchip=()
    [[ $(qemu-system-x86_64 --version) != *'version 7.'* ]] ||
        no_irqchip=(--features kvm.hidden.state=on '--qemu-commandline=-machine kernel-irqchip=off')
    _tour_disk || fail "cannot build the guest"
    at n1 host_put "$TMPDIR/web.qcow2" "$MOUNT/"
    works n1 chmod 600 "$MOUNT/web.qcow2"
    step "virt-install"
    on n2 virsh domcapabilities >/dev/null & # libvirt probes QEMU meanwhile
    works n1 virt-install --name web --memory 160 --vcpus 1 --osinfo debian11 --import \
        --disk "$MOUNT/web.qcow2,cache=none" --network bridge=br0 --graphics vnc --tpm default \
        --boot uefi,firmware.feature0.name=secure-boot,firmware.feature0.enabled=no \
        --serial "pty,log.file=$(vm_console),log.append=on" --noautoconsole "${no_irqchip[@]}"
    remember n1
}

# Periodic work would take half of an emulated CPU.  quickmig verify still rehearses.
_tour_protect() {
    qm n1 pool add vms "$MOUNT/vaults"
    answers '.added and (.checked | length) == 2'
    works n2 cibadmin --modify --xml-text '<op id="quickmigd-monitor-15s" interval="120s"/>'
    works n2 crm_resource --resource quickmigd --set-parameter verify_interval --parameter-value 0
    settled
    qm n1 protect web
    answers '.node == "n1" and (.in_place | not)'
    works n2 cibadmin --modify --xml-text '<op id="web-monitor-10s" interval="60s"/>'
    runs_on n1
}

_tour_denials() {
    local node
    for node in n1 n2; do
        at $node apparmor_denials >"$TMPDIR/denials"
        is_false grep -vE "$STOCK_DENIALS" "$TMPDIR/denials" ||
            fail "AppArmor has denied this on $node"
    done
}

tour() {
    local name
    for name in _tour_hosts _tour_vm _tour_protect "$@" _tour_denials; do "$name"; done
    echo "shown: tour: $*"
}
