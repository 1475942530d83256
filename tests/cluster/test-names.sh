#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# shares: a cluster of three nodes
# all: no promise of safety
# timeout: 600
#
# VMs as people name them, and their XML as people save it: umlauts and wide
# letters, a new name for an old VM, a file that is not in UTF-8, an address in
# capitals.  And one whose memory cannot be saved: that is told at once, and it
# is booted where it goes.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"

# ends CODE COMMAND...: on n1; OUT is what it printed.
ends() {
    local want=$1 code=0
    shift
    OUT=$(on n1 "$@" 2>&1) || code=$?
    [[ $code -eq $want ]] || die "$* ended with $code, not $want: $OUT"
}

says() {
    grep -q -- "$1" <<<"$OUT" || die "expected \"$1\": $OUT"
}

# The domain XML of a VM called NAME; the lab's own name for it is ID.
xml_of() { # ID NAME [OPTION...]
    local id=$1 name=$2
    shift 2
    VM_VAULT[$id]=$(lab lun create "$id-vault" 256M)
    lab vm-xml "$id" --disk-url "$(lab lun create "$id-disk" 64M)" "$@" |
        sed "s,<name>$id</name>,<name>$name</name>," >"$QM_LAB_DIR/$id.xml"
}

define() {
    xml_of "$@"
    ends 0 virsh -q define "$QM_LAB_DIR/$1.xml"
}

is_libvirts() { # NAME
    grep -qx -- "$1" <<<"$(on n1 virsh -q list --all --name --persistent)" ||
        die "libvirt does not have $1: $(on n1 virsh -q list --all)"
}

ticks() { # ID
    guest_wait_ticks "$1" 5 60 || die "$1 does not tick"
}

# Both would be called M__ller.
umlauts() {
    local old
    say "--- Müller and Möller"
    define mueller Müller --ip 10.77.0.101
    define moeller Möller
    ends 0 virsh -q start Müller
    ticks mueller
    old=$(guest_boot_id mueller)
    ends 0 quickmig protect Müller --vault "${VM_VAULT[mueller]}"
    ends 0 quickmig protect Möller --vault "${VM_VAULT[moeller]}" --stopped
    ends 0 quickmig move Müller n2 --yes
    says 'Müller runs on n2'
    ticks mueller
    [[ $(guest_boot_id mueller) == "$old" ]] || die "Müller was rebooted"
    [[ $(vm_copies Müller) == 1 ]] || die "$(vm_copies Müller) copies"
    not_while_it_runs
}

# libvirt and QEMU go on with the name that it was started with.
not_while_it_runs() {
    local code=0
    sed 's,Müller,Miller,' "$QM_LAB_DIR/mueller.xml" >"$QM_LAB_DIR/miller.xml"
    OUT=$(on n2 quickmig vault edit Müller --xml "$QM_LAB_DIR/miller.xml" 2>&1) ||
        code=$?
    [[ $code -eq 4 ]] || die "vault edit ended with $code: $OUT"
    says 'the VM runs as Müller'
}

# A terminal shows such a letter two columns wide.
wide_letters() {
    say "--- 東京"
    define tokyo 東京
    ends 0 quickmig protect 東京 --vault "${VM_VAULT[tokyo]}" --stopped
    ends 0 quickmig status
    python3 -c '
import sys, unicodedata
def width(text):
    return sum(1 + (unicodedata.east_asian_width(c) in "WF") for c in text)
lines = sys.stdin.buffer.read().decode().splitlines()
starts = [width(line[:line.index(word)]) for line in lines
          for word in ("STATE", " OFF", " RUNNING") if word in line]
starts = [starts[0]] + [at + 1 for at in starts[1:]]
sys.exit(len(starts) < 4 or len(set(starts)) != 1)' <<<"$OUT" ||
        die "its columns shift: $OUT"
    echo "$OUT"
}

known_as() { # NAME BEFORE
    ends 0 quickmig status
    says "^$1 "
    ! grep -q "^$2 " <<<"$OUT" || die "it is still called $2: $OUT"
    ends 0 quickmig vault show "${VM_VAULT[moeller]}"
    says "^VM  *$1\$"
}

renamed() {
    say "--- another name for an old VM"
    ends 0 quickmig unprotect Möller
    is_libvirts Möller
    ends 0 virsh -q domrename Möller Meier
    ends 0 quickmig protect Meier --vault "${VM_VAULT[moeller]}" --stopped
    known_as Meier Möller
    sed 's,<name>.*</name>,<name>Maier</name>,' "$QM_LAB_DIR/moeller.xml" \
        >"$QM_LAB_DIR/maier.xml"
    ends 0 quickmig vault edit Meier --xml "$QM_LAB_DIR/maier.xml"
    known_as Maier Meier
}

# What editors, Windows and storage vendors' pages make of it.
as_saved() {
    local file=$QM_LAB_DIR/file.xml address
    say "--- a file in ISO-8859-1, a UUID without dashes, an address in capitals"
    xml_of schroeder Schröder
    {
        echo "<?xml version='1.0' encoding='ISO-8859-1'?>"
        sed '/<uuid>/s/-//g' "$QM_LAB_DIR/schroeder.xml"
    } | iconv -t ISO-8859-1 >"$file"
    address=${VM_VAULT[schroeder]^^}
    ends 0 quickmig protect Schröder --xml "$file" --vault " $address/ " --stopped
    ends 0 quickmig status Schröder
    says "^Schröder "
    say "--- and then in UTF-16"
    sed 's,</name>,&<title>Straße</title>,' "$QM_LAB_DIR/schroeder.xml" |
        iconv -t UTF-16 >"$file"
    ends 0 quickmig vault edit Schröder --xml "$file"
    ends 0 quickmig unprotect Schröder
    is_libvirts Schröder
    ends 0 virsh dumpxml Schröder
    says '<title>Straße</title>'
}

# Its vault is made all the same.
told_at_once() { # ELEMENT WHAT-IS-IN-IT [OPTION]
    on n1 mkdir -p "$SHARED/bound"
    sed "s,</$1>,${2//$'\n'/ }&,
        s,<os>,<memoryBacking><access mode='shared'/></memoryBacking>&," \
        "$QM_LAB_DIR/box.xml" >"$QM_LAB_DIR/bound.xml"
    ends 0 quickmig vault create "$SHARED/bound" --force "${@:3}" \
        --xml "$QM_LAB_DIR/bound.xml"
    says 'PROTECTED BY RESTARTS ONLY'
    says 'stop_action=shutdown'
    says 'allow-migrate=false'
}

cannot_be_saved() {
    local node shared
    say "--- VMs whose memory cannot be saved"
    on n1 install -d -m 777 "$SHARED/box"
    shared="<filesystem type='mount' accessmode='mapped'>"
    shared+="<source dir='$SHARED/box'/><target dir='box'/></filesystem>"
    xml_of box box --ip 10.77.0.102
    told_at_once devices "<disk type='nvme' device='disk'><source type='pci'
        managed='yes' namespace='1'><address domain='0' bus='1' slot='0'
        function='0'/></source><target dev='vdb' bus='virtio'/></disk>"
    told_at_once devices "<disk type='vhostuser' device='disk'><source type='unix'
        path='/run/disk'/><target dev='vdb' bus='virtio'/></disk>"
    told_at_once domain "<launchSecurity type='sev'><cbitpos>47</cbitpos>
        <reducedPhysBits>1</reducedPhysBits><policy>3</policy>
        </launchSecurity>" --no-check # libvirt rejects it without an AMD CPU
    sed -i "s,</devices>,$shared&," "$QM_LAB_DIR/box.xml"
    ends 0 virsh -q define "$QM_LAB_DIR/box.xml"
    ends 0 virsh -q start box
    ticks box
    ends 4 quickmig protect box --vault "${VM_VAULT[box]}"
    says 'has to be restarted once: --restart'
    vm_remember box
    ends 0 quickmig protect box --vault "${VM_VAULT[box]}" --restart
    says 'PROTECTED BY RESTARTS ONLY'
    vm_other_boot box
    cluster_idle
    node=$(vm_node box)
    vm_remember box
    ends 0 crm_standby -N "$node" -v on
    cluster_idle
    vm_other_boot box
    [[ $(vm_node box) != "$node" ]] || die "it is still on $node"
    [[ $(grep -ac '^SHUTDOWN' "$(guest_console box)") -ge 2 ]] ||
        die "it was not shut down"
    ends 0 crm_standby -N "$node" -D
    cluster_idle
}

cluster_up 3
node_daemons_up
if [[ $# -gt 0 ]]; then # some of them, by hand
    for step; do $step; done
    exit
fi
umlauts
wide_letters
renamed
as_saved
cannot_be_saved
on n1 virsh -q undefine Schröder
say "ok"
