# shellcheck shell=bash disable=SC2034 # set by lun_load
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# The lab guest: its domain XML and its serial console.

vm_usage() {
    cat <<'USAGE'
usage: lab vm-xml NAME [OPTION...]
  --memory MIB       RAM (default 160)
  --vcpus N          (default 1)
  --fill MIB         memory with a checkable pattern (default 16)
  --dirty MIB/S      rate at which it is rewritten (default 0)
  --verify MIB/S     rate at which it is checked (default 30)
  --disk-url URL     iscsi://PORTAL/IQN/LUN; gets <auth> if made with --chap
  --disk-file PATH   raw file (both may be repeated: vda, vdb, ...)
  --pauses           its disks have an error policy, so protect keeps its QEMU
  --disk MS          period of the disk log (default 100, 0: none)
  --tick MS          period of the console's ticks (default 100)
  --other MS         a second process that wakes so often (default 0: none)
  --ip ADDRESS       in 10.77.0.0/24; without: no network interface
  --mac MAC          (default: from NAME)
  --bridge NAME      (default br0)
  --cpu-model MODEL  <cpu> with this exact model (default: libvirt's choice)
  --live-safe        a RAM size that quickmig copies live with this QEMU
  --shared           that memory, with --live-safe, as others may share it
  --agent            a channel for the guest's agent
  --tpm              a TPM of swtpm
  --drive            an empty CD drive, sda
  --port             free slots for devices that are plugged later
  --vnc ADDRESS      a display that listens there
  --spare            a second vCPU and a balloon, not used yet
  --pin CPUS         its vCPU 0 runs on these of the host's processors
  --nvram PATH       UEFI variables in this file of its node; the firmware is
                     SeaBIOS all the same, which leaves them alone
  --on-crash ACTION  destroy (default), restart, preserve
USAGE
}

vm_disk_source() {
    local url=$1 rest portal portals iqn lun
    if [[ $url != iscsi://* ]]; then
        echo "<source file='$url'/>"
        return
    fi
    rest=${url#iscsi://}
    IFS=, read -ra portals <<<"${rest%%/*}"
    rest=${rest#*/}
    iqn=${rest%/*} lun=${rest##*/}
    echo "<source protocol='iscsi' name='$iqn/$lun'>"
    for portal in "${portals[@]}"; do
        echo "<host name='${portal%:*}' port='${portal##*:}'/>"
    done
    vm_disk_auth "$iqn"
    echo "</source>"
}

vm_disk_auth() {
    local name=${1#"$IQN_PREFIX:"} TID BLOCKSIZE CHAP='' SCSI_ID
    [[ -e $LAB_DIR/luns/$name.conf ]] || return 0
    lun_load "$name"
    [[ -n $CHAP ]] || return 0
    echo "<auth username='${CHAP%%:*}'>"
    echo "<secret type='iscsi' uuid='$(lun_secret_uuid "$name")'/></auth>"
}

# Disk number $1 (0: vda) from $2.
vm_disk() {
    local letters=abcdefgh type=file
    [[ $2 != iscsi://* ]] || type=network
    echo "<disk type='$type' device='disk'>"
    echo "<driver name='qemu' type='raw' cache='none'$POLICY/>"
    vm_disk_source "$2"
    echo "<target dev='vd${letters:$1:1}' bus='virtio'/></disk>"
}

vm_agent() {
    [[ $AGENT == yes ]] || return 0
    echo "<channel type='unix'>"
    echo "<target type='virtio' name='org.qemu.guest_agent.0'/></channel>"
}

vm_tpm() {
    [[ $TPM == yes ]] || return 0
    echo "<tpm model='tpm-crb'><backend type='emulator' version='2.0'/></tpm>"
}

vm_drive() {
    [[ $DRIVE == yes ]] || return 0
    echo "<disk type='file' device='cdrom'><target dev='sda' bus='sata'/>"
    echo "<readonly/></disk>"
}

# libvirt makes as many as there are devices.
vm_port() {
    local i
    [[ $PORT == yes ]] || return 0
    echo "<controller type='pci' index='0' model='pcie-root'/>"
    for i in 1 2 3 4 5 6; do
        echo "<controller type='pci' index='$i' model='pcie-root-port'/>"
    done
}

vm_display() {
    [[ -n $VNC ]] || return 0
    echo "<graphics type='vnc' autoport='yes' listen='$VNC'/>"
    echo "<video><model type='none'/></video>"
}

vm_pins() {
    [[ -n $PIN ]] || return 0
    echo "<cputune><vcpupin vcpu='0' cpuset='$PIN'/></cputune>"
}

# QEMU wants flash in whole blocks, and libvirt a template for a new one.
vm_nvram() {
    local template=nvram-template.fd
    [[ -n $NVRAM ]] || return 0
    head -c 131072 /dev/zero | tr '\0' '\377' >"$LAB_DIR/shared/$template"
    echo "<loader readonly='yes' type='pflash'>/usr/share/seabios/bios-256k.bin</loader>"
    echo "<nvram template='$(cmd_shared)/$template'>$NVRAM</nvram>"
}

vm_interface() {
    [[ -n $IP ]] || return 0
    echo "<interface type='bridge'><mac address='$MAC'/>"
    echo "<source bridge='$BRIDGE'/><model type='virtio'/>"
    # No boot ROM: faster.
    echo "<rom enabled='no'/></interface>"
}

vm_commandline() {
    local backend=memory-backend-ram kib
    [[ $SHARED == no ]] || backend=memory-backend-memfd,share=on
    [[ $LIVE_SAFE == yes ]] || return 0
    kib=$("$LAB_SRC/live-safe-kib")
    [[ $kib -gt 0 ]] || return 0 # a second backend would not be copied live
    kib=$((MEMORY * 1024 + kib))
    cat <<XML
<qemu:commandline>
<qemu:arg value='-object'/>
<qemu:arg value='$backend,id=qmram,size=$((kib * 1024))'/>
<qemu:arg value='-machine'/><qemu:arg value='memory-backend=qmram'/>
<qemu:arg value='-m'/><qemu:arg value='size=${kib}k'/>
</qemu:commandline>
XML
}

vm_print() {
    local name=$1 i=0 disk cmdline
    cmdline="$("$LAB_SRC/kernel-options" ext4_init_fs) tick=$TICK fill=$FILL dirty=$DIRTY"
    cmdline+=" verify=$VERIFY disk=$DISK other=$OTHER ${IP:+ip=$IP/24}"
    # A kernel that is started without firmware does not find a TPM's tables
    # where they are, and newer ones look for them for ever.
    [[ $TPM != yes ]] || cmdline+=" acpi=off"
    cat <<XML
<domain type='qemu' xmlns:qemu='http://libvirt.org/schemas/domain/qemu/1.0'>
<name>$name</name>
<uuid>$(stable_uuid vm "$name")</uuid>
<memory unit='MiB'>$MEMORY</memory>
<vcpu${SPARE:+ current=\"$VCPUS\"}>$((VCPUS + ${SPARE:-0}))</vcpu>
$(vm_pins)
<os><type arch='x86_64' machine='q35'>hvm</type>$(vm_nvram)
<kernel>$LAB_DIR/guest/vmlinux</kernel>
<initrd>$LAB_DIR/guest/initrd</initrd>
<cmdline>$cmdline</cmdline></os>
<features><acpi/></features>
${CPU_MODEL:+<cpu mode='custom' match='exact'><model>$CPU_MODEL</model></cpu>}
<on_poweroff>destroy</on_poweroff>
<on_reboot>restart</on_reboot>
<on_crash>${ON_CRASH}</on_crash>
<devices><emulator>/usr/bin/qemu-system-x86_64</emulator>
XML
    for disk in "${DISKS[@]}"; do
        vm_disk "$i" "$disk"
        i=$((i + 1))
    done
    vm_interface
    vm_agent
    vm_tpm
    vm_drive
    vm_port
    vm_display
    cat <<XML
<serial type='file'><source path='$LAB_DIR/console/$name.log' append='on'/>
<target port='0'/></serial>
<controller type='usb' model='none'/>
<memballoon model='$([[ -n $SPARE ]] && echo virtio || echo none)'/>
</devices>
$(vm_commandline)
</domain>
XML
}

cmd_vm_xml() {
    local name=${1:-} MEMORY=160 VCPUS=1 FILL=16 DIRTY=0 VERIFY=30 DISK=100 \
        TICK=100 OTHER=0 IP='' MAC='' BRIDGE=br0 CPU_MODEL='' ON_CRASH=destroy \
        POLICY='' LIVE_SAFE=no SHARED=no AGENT=no TPM=no DRIVE=no PORT=no SPARE='' VNC='' PIN='' NVRAM='' \
        DISKS=() hash var
    if [[ $name == --help ]]; then
        vm_usage
        return
    fi
    [[ $name =~ ^[A-Za-z0-9][A-Za-z0-9._-]*$ ]] || die_usage "vm-xml needs a name"
    hash=$(sha1sum <<<"$name")
    MAC=52:54:00:${hash:0:2}:${hash:2:2}:${hash:4:2}
    shift
    while [[ $# -gt 0 ]]; do
        case $1 in
        --live-safe) LIVE_SAFE=yes
            shift
            continue ;;
        --shared) SHARED=yes
            shift
            continue ;;
        --agent) AGENT=yes
            shift
            continue ;;
        --pauses) POLICY=" error_policy='stop' rerror_policy='stop'"
            shift
            continue ;;
        --tpm) TPM=yes
            shift
            continue ;;
        --drive) DRIVE=yes
            shift
            continue ;;
        --spare) SPARE=1
            shift
            continue ;;
        --port) PORT=yes
            shift
            continue ;;
        --disk-url | --disk-file) DISKS+=("${2:-}") ;;
        --memory | --vcpus | --fill | --dirty | --verify | --disk | --tick | \
            --other)
            [[ ${2:-} =~ ^[0-9]+$ ]] || die_usage "$1 needs a number"
            var=${1#--}
            printf -v "${var^^}" %s "$2" ;;
        --ip | --mac | --bridge | --cpu-model | --on-crash | --vnc | \
            --pin | --nvram)
            var=${1#--} var=${var^^}
            printf -v "${var//-/_}" %s "${2:-}" ;;
        *) die_usage "vm-xml: unknown option '$1'" ;;
        esac
        [[ $# -ge 2 ]] || die_usage "$1 needs a value"
        shift 2
    done
    # QEMU's user must be able to open it, whoever creates it.
    install -m 666 /dev/null "$LAB_DIR/console/.$name.new"
    ln "$LAB_DIR/console/.$name.new" "$LAB_DIR/console/$name.log" 2>/dev/null ||
        true
    rm -f "$LAB_DIR/console/.$name.new"
    vm_print "$name"
}

console_last_tick() {
    grep -a '^TICK .*disk=' "$1" | tail -n 1
}

console_wait() {
    [[ $# -eq 3 ]] || die_usage "console wait needs REGEX and SECONDS"
    wait_until "$3" "'$2' on the console $1" grep -aEq "$2" "$1"
}

cmd_console() {
    [[ $# -ge 1 ]] || die_usage "console needs a name"
    local file=$LAB_DIR/console/$1.log what=${2:-tail}
    [[ -e $file ]] || die "no console of $1 at $file"
    case $what in
    path) echo "$file" ;;
    tail) tail -n 20 "$file" ;;
    boot-id) grep -ao 'BOOT boot=[0-9a-f-]*' "$file" | tail -n 1 | cut -d= -f2 ;;
    last-tick) console_last_tick "$file" ;;
    ticks) grep -ac '^TICK .*disk=' "$file" ;;
    wait) console_wait "$file" "${@:3}" ;;
    *) die_usage "console: unknown '$what'" ;;
    esac
}
