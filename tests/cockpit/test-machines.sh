#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: it downloads cockpit-machines
# timeout: 600
#
# One click on the page protects a VM.  Its link leads to the real cockpit-machines, where
# its memory is changed.  The change is still there after a failover.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../cluster/lib.sh"
# shellcheck source=tests/cluster/tools.sh
. "$(dirname "$0")/../cluster/tools.sh"
# shellcheck source=tests/cockpit/browser.sh
. "$(dirname "$0")/browser.sh"

# Only unpacked: installing it would also set up libvirt's services on this machine.
machines_unpacked() {
    local package
    mkdir "$QM_LAB_DIR/debs"
    (cd "$QM_LAB_DIR/debs" && apt-get download -qq cockpit-machines libvirt-dbus \
        libvirt-glib-1.0-0) 2>"$QM_LAB_DIR/apt.log" || die "$(<"$QM_LAB_DIR/apt.log")"
    for package in "$QM_LAB_DIR"/debs/*.deb; do dpkg -x "$package" "$QM_LAB_DIR/page"; done
}

# cockpit-machines reaches libvirt through the system bus.
libvirt_dbus_up() { # NODE
    local root=$QM_LAB_DIR/page
    cat >"$QM_LAB_DIR/bus.conf" <<'XML'
<busconfig>
<type>system</type><listen>unix:path=/run/dbus/system_bus_socket</listen>
<policy user="root"><allow own="*"/><allow send_destination="*"/><allow receive_sender="*"/></policy>
</busconfig>
XML
    on "$1" mkdir -p /run/dbus
    on "$1" dbus-daemon --fork --config-file="$QM_LAB_DIR/bus.conf"
    on "$1" env LD_LIBRARY_PATH="$root/usr/lib/$(gcc -print-multiarch)" \
        XDG_DATA_DIRS="$root/usr/share" VIRT_DBUS_INTERFACES_DIR="$root/usr/share/dbus-1/interfaces" \
        setsid --fork "$root/usr/sbin/libvirt-dbus" --system \
        </dev/null >"$QM_LAB_DIR/console/libvirt-dbus.log" 2>&1
    eventually "libvirt-dbus does not answer" on "$1" dbus-send --system --print-reply \
        --dest=org.libvirt /org/libvirt/QEMU org.libvirt.Connect.GetCapabilities >/dev/null
}

cluster_up 3
page_built
machines_unpacked
on n1 quickmig pool add vms "$SHARED/vaults"
qcow2_define n1 web --live-safe --memory 192
sed -i "s/<memballoon model='none'/<memballoon model='virtio'/" "$QM_LAB_DIR/web.xml"
on n1 virsh -q "define $QM_LAB_DIR/web.xml; start web"
guest_wait_ticks web 5 60
vm_remember web
page oneClick web
says "web is protected, and runs on n1"
[[ $(guest_boot_id web) == "${VM_BOOT[web]}" ]] || die "web was rebooted"
libvirt_dbus_up n1
page machines web 160
eventually "the vault lacks the change" stored web '>163840</currentMemory>'
fail_over web
prints '>163840</currentMemory>' at web virsh dumpxml --inactive web ||
    die "the change is lost: $(at web virsh dumpxml --inactive web)"
say "ok"
