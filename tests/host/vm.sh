# shellcheck shell=bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# A VM on the host of these tests, sourced after host.sh: $VM, whose guest says on
# its console what it writes to its disk.
#
#   vm_build                  makes the guest; comes before isolate
#   vm_storage                a target with LUNs for its disk and its vault, $VAULT
#   vm_define                 libvirt there knows it, and it is off
#   vm_goes_on                waits until the guest has written something more
#   vm_boots                  how often the guest has booted
#   vm_boot                   the id of its boot
#
# A test whose disk is something else sets VM_DISK, libvirt's type of it, and defines:
#   vm_source                 prints the disk's <source>

IQN=iqn.2026-11.org.example
# shellcheck disable=SC2034 # for tests
VAULT=iscsi://10.0.2.2/$IQN:web-vault/1
VM=web
VM_TYPE=kvm    # emulated, it often makes a Linux hang; or qemu
VM_GUEST=linux # or small: guest.c, which starts at once; or its variants busy, pulse, working
VM_DISK=network VM_DRIVER="type='raw' cache='none'"
VM_DEVICES='' # more of them, as XML
VM_CACHE=${HOST_CACHE%/*}/guest

vm_build() {
    [[ ${QM_ISOLATED:-} != "$0" ]] || return 0
    [[ $VM_GUEST == linux ]] || {
        vm_build_small || fail "no guest"
        return
    }
    "$QM_SRC/tests/lab/guest/build" "$VM_CACHE" || fail "no guest"
}

vm_build_small() {
    mkdir -p "$VM_CACHE" && gcc -m32 -std=gnu23 -O1 -Wall -Wextra -Werror -ffreestanding \
        -fno-pie -fno-stack-protector -fno-asynchronous-unwind-tables \
        -mgeneral-regs-only -nostdlib -static -no-pie \
        -Wl,--build-id=none,-Ttext-segment=0x100000,-z,noexecstack \
        "-D${VM_GUEST^^}" -o "$VM_CACHE/$VM_GUEST" "$QM_SRC/tests/host/guest.c"
}

vm_storage() {
    tgt_start
    tgt_target 1 $IQN:web
    tgt_lun 1 1 "$TMPDIR/web.img" 64M
    tgt_target 2 $IQN:web-vault
    tgt_lun 2 1 "$TMPDIR/vault.img" 1G
}

vm_console() {
    echo "/var/log/libvirt/qemu/$VM-console.log"
}

vm_source() {
    echo "<source protocol='iscsi' name='$IQN:web/1'><host name='10.0.2.2' port='3260'/></source>"
}

vm_disk() {
    local target="dev='vda' bus='virtio'"
    [[ $VM_GUEST == linux ]] || target="dev='hda' bus='ide'"
    cat <<XML
<disk type='$VM_DISK' device='disk'><driver name='qemu' $VM_DRIVER/>
$(vm_source)<target $target/></disk>
XML
}

vm_os() {
    [[ $VM_GUEST == linux ]] || {
        echo "<os><type arch='x86_64' machine='pc'>hvm</type>" \
            "<kernel>/var/lib/libvirt/images/$VM_GUEST</kernel></os>"
        return
    }
    cat <<XML
<os><type arch='x86_64' machine='q35'>hvm</type>
<kernel>/var/lib/libvirt/images/vmlinux</kernel>
<initrd>/var/lib/libvirt/images/initrd</initrd>
<cmdline>console=ttyS0 quiet panic=-1 tick=1000 fill=4 verify=1 disk=1000</cmdline>
</os>
XML
}

vm_xml() {
    cat <<XML
<domain type='$VM_TYPE'><name>$VM</name><memory unit='MiB'>128</memory><vcpu>1</vcpu>
$(vm_os)<features><acpi/></features>
<devices>$(vm_disk)
<serial type='file'><source path='$(vm_console)' append='on'/></serial>$VM_DEVICES
<controller type='usb' model='none'/><memballoon model='none'/></devices></domain>
XML
}

vm_files() {
    local files=("$VM_CACHE"/{initrd,vmlinux})
    [[ $VM_GUEST == linux ]] || files=("$VM_CACHE/$VM_GUEST")
    on_host test -e "/var/lib/libvirt/images/${files[0]##*/}" ||
        host_put "${files[@]}" /var/lib/libvirt/images/
}

vm_define() {
    vm_xml >"$TMPDIR/$VM.xml"
    vm_files
    host_put "$TMPDIR/$VM.xml" /root/
    on_host virsh define "/root/$VM.xml" || fail "libvirt does not take the VM"
}

vm_ticks() {
    echo "grep -acs '^TICK .*disk=[1-9]' $(vm_console)"
}

vm_goes_on() {
    local ticks
    ticks=$(on_host sh -c "$(vm_ticks)")
    host_waits 600 "[ \$($(vm_ticks)) -gt ${ticks:-0} ]" ||
        fail "the guest does not go on: $(on_host tail -n 3 "$(vm_console)")"
}

vm_boots() {
    on_host grep -ac '^BOOT' "$(vm_console)"
}

vm_boot() {
    on_host sh -c "grep -a '^TICK' $(vm_console) | tail -n 1" |
        sed 's/.* boot=\([^ ]*\).*/\1/'
}
