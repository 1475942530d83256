#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: cluster/admin has a rehearsal, and unit/scratch_test the XML
# timeout: 600
#
# What a rehearsal never does, observed while a libvirt hook holds its domain;
# that a kill leaves nothing; and that quickmigd rehearses by itself.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/readiness.sh
. "$(dirname "$0")/readiness.sh"

LUN_TOOL=$QM_BUILD/tests/functional/lun-tool
MEMORY_MIB=1024

install_hook() {
    # shellcheck disable=SC2016 # for the node's shell
    on n2 sh -c 'mkdir -p "${0%/*}" && cat >"$0" && chmod +x "$0"' \
        /etc/libvirt/hooks/qemu <<EOF
#!/bin/sh
[ "\$1" = quickmig-rehearsal ] && [ -e "$CONTROL/hold-\$2" ] || exit 0
cat >"$CONTROL/xml" && touch "$CONTROL/held"
while [ -e "$CONTROL/hold-\$2" ]; do sleep 0.1; done
EOF
    lab libvirtd n2 restart
}

hold() { # PHASE VM
    rm -f "$CONTROL/held"
    touch "$CONTROL/hold-$1"
    result n2 "$2" >"$CONTROL/result" &
    VERIFY=$!
    lab_wait_until 60 test -e "$CONTROL/held" || die "no rehearsal reached $1"
}

release() { # PATTERN
    rm -f "$CONTROL"/hold-*
    wait "$VERIFY" || die "quickmig verify"
    say "n2: $(<"$CONTROL/result")"
    [[ $(<"$CONTROL/result") =~ $1 ]] || die "expected \"$1\""
    lab_wait_until 20 is_clean n2 || die "the rehearsal has left something"
}

# A change of owner or label shows in the ctime.
everything() {
    local lun
    find "$QM_LAB_DIR"/{shared,guest/} "$QM_LAB_DIR"/{console/vm2.log,luns/vm2-*.img} \
        -printf '%p %u:%g %m %s %T@ %C@\n' | sort
    on n2 find /var/lib/libvirt/swtpm /var/lib/libvirt/qemu/nvram -type f \
        ! -path "*/$SCRATCH_UUID*" -printf '%p %u %T@ %C@\n' 2>/dev/null || true
    for lun in vm2-disk vm2-vault; do
        on n1 "$LUN_TOOL" "$(lab lun url "$lun")" 0 state
    done
}

unchanged() { # WHEN
    diff "$CONTROL/before" <(everything) || die "changed $1"
}

in_proc() { # FILE-PATTERN: of the scratch domain's QEMU
    on n2 sh -c "cat /proc/$QEMU/$1"
}

never() {
    local ticks rss tap files
    everything >"$CONTROL/before"
    hold started vm2
    QEMU=$(on n2 pgrep -f '^/usr/bin/qemu-system.*guest=quickmig-rehearsal')
    guest_wait_ticks vm1 10 60 || die "vm1 is silent" # a CPU would run meanwhile
    ticks=$(in_proc 'task/*/stat' | awk '/\(CPU / { n++; sum += $15 + $16 }
        END { print n ? sum : "none" }')
    [[ $ticks == [01] ]] || die "its vCPU has used $ticks clock ticks"
    rss=$(in_proc status | awk '/^Rss(Anon|Shmem):/ { sum += $2 }
        END { print int(sum / 1024) }')
    ((rss < MEMORY_MIB / 4)) || die "it has $rss MiB"
    tap=$(grep -o 'vnet[0-9]*' "$CONTROL/xml")
    [[ $(on n2 ip -s -j link show "$tap" | jq '.[0].stats64.rx.packets') == 0 ]] ||
        die "it has sent packets"
    is_false grep -F "$(grep -o "52:54:00[0-9a-f:]*" "$QM_LAB_DIR/vm2.xml")" \
        "$CONTROL/xml" || die "it has the guest's MAC address"
    files=$(on n2 ls -l "/proc/$QEMU/fd/")
    [[ $files == *socket:* ]] || die "its descriptors are not listed: $files"
    is_false grep -F "$QM_LAB_DIR" <<<"$files" || die "it has the VM's files open"
    is_false grep -F "$SHARED" <<<"$files" || die "it has the VM's disks open"
    is_false grep -E ":($(stat -c %i "$QM_LAB_DIR"/shared/*.* | paste -sd'|')) " \
        /proc/locks || die "a file of the VM is locked"
    unchanged "during the rehearsal"
    echo "shown: rehearsal: $ticks vCPU ticks, $rss of $MEMORY_MIB MiB, no packet"
    release '^passed'
    unchanged "by the rehearsal"
}

# The hook keeps libvirt from listing the held domain, so this one is a copy.
is_no_vm() {
    local uuid
    uuid=$(grep -o '<uuid>.*</uuid>' "$CONTROL/xml")
    lab vm-xml quickmig-rehearsal | sed "s|<uuid>.*</uuid>|$uuid|" |
        on n2 virsh -q create --paused /dev/stdin
    on n2 quickmig discover --json >"$CONTROL/found"
    is_false grep quickmig-rehearsal "$CONTROL/found" || die "it is discovered"
    is_refused on n2 quickmig protect quickmig-rehearsal --dry-run \
        --vault "$SHARED/none" 2>"$CONTROL/refusal" || die "it can be protected"
    grep -q 'scratch domain' "$CONTROL/refusal" || die "$(<"$CONTROL/refusal")"
    expect n2 '^passed' vm2
    is_clean n2 || die "the leftover was not swept"
}

kill_on_n2() { # PATTERN
    local pid
    pid=$(on n2 pgrep -f "$1") || die "no process matches $1"
    on n2 kill -9 "$pid"
}

kills() {
    local phase
    everything >"$CONTROL/before"
    for phase in prepare started; do
        hold "$phase" vm2
        kill_on_n2 '/exe --task$'
        release '^unverified .*killed'
    done
    hold started vm2
    kill_on_n2 '^quickmigd --rehearsals$'
    release '^passed' # the request is repeated
    hold started vm2
    lab libvirtd n2 kill
    rm "$CONTROL"/hold-*
    lab libvirtd n2 start
    release '^unverified'
    hold started vm2
    kill_on_n2 '/quickmigd$'
    rm "$CONTROL"/hold-*
    wait "$VERIFY" || die "quickmig verify"
    lab_wait_until 90 is_clean n2 || die "a killed quickmigd has left something"
    cluster_idle
    unchanged "by a killed rehearsal"
}

# With the same fixed port, console log, disks and TPM.
real_start_meanwhile() {
    hold started vm2
    on n1 crm_resource --move -r vm2 -N n2
    on n1 crm_resource -r vm2 --meta -p target-role -v Started
    lab_wait_until 60 on n2 pgrep -f '^/usr/bin/qemu-system.*guest=vm2,' ||
        die "vm2 does not start beside its rehearsal"
    guest_wait_ticks vm2 5 60 || die "vm2 does not tick"
    rm "$CONTROL"/hold-*
    wait "$VERIFY" || die "quickmig verify"
    vm_wait_node vm2 n2
    on n1 quickmig poweroff vm2
}

is_published() { # STATE
    [[ $(published n2) == "$1" ]]
}

_survey_and() {
    on n2 quickmigd --survey
    "$@"
}

becomes() { # STATE
    LAB_POLL=2 lab_wait_until 60 _survey_and is_published "$1" ||
        die "n2 is $(published n2), not $1"
}

by_itself() {
    expect n2 '^passed'
    sed 's|<os>|<title>changed</title>&|' "$QM_LAB_DIR/vm1.xml" | store vm1
    becomes 'passed outdated'
    on n1 crm_resource -r node -p verify_interval -v 8s
    becomes passed
    on n2 mount --bind /dev/null /usr/libexec/quickmig/quickmig-gate
    becomes failed
    on n2 umount /usr/libexec/quickmig/quickmig-gate
    becomes passed
    on n1 crm_resource -r node-clone --meta -p target-role -v Stopped
    lab_wait_until 60 is_published none || die "a result outlives its daemon"
}

cluster_up 2
CONTROL=$QM_LAB_DIR/control
mkdir "$CONTROL"
install_hook
configure "<clone id='node-clone'>$(MONITOR_INTERVAL=5s primitive node Node \
    verify_interval=0 -- -- start=20s stop=20s monitor=20s)</clone>"
vm_create vm1 lun
VAULT_SIZE=3G vm_create vm2 lun -- --ip 10.77.0.102 --memory "$MEMORY_MIB" --tpm --agent \
    --nvram "$SHARED/vm2.nvram"
for node in $NODES; do luks_secret "$node"; done
install -m 600 "$QM_LAB_DIR/shared/nvram-template.fd" "$QM_LAB_DIR/shared/vm2.iso"
install -m 600 "$QM_LAB_DIR/shared/nvram-template.fd" "$QM_LAB_DIR/shared/vm2.nvram"
encrypted=$(luks_disk vm2-data)
with_devices vm2 "$encrypted<graphics type='vnc' port='5977'/>
    <disk type='file' device='cdrom'><source file='$SHARED/vm2.iso'/>
    <target dev='sda' bus='sata'/></disk>" |
    sed "s|<os>|<memoryBacking><allocation mode='immediate'/></memoryBacking>&|" |
    store vm2
on n1 crm_resource --move -r vm1 -N n1
vm_start vm1
vm_remember vm1
never
is_no_vm
kills
real_start_meanwhile
by_itself
vm_same_boot vm1
say "ok"
