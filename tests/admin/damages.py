# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""What the failover rounds do to a VM's definition and to the other nodes.

Some variants are harmless. The table does not say which: the failover does.

Texts may use the $words of TinyVm and the shell functions of tinylab.py.
"""
import collections

from tinylab import NODES, dummy, location, nvpairs

# variants: {name: shell commands for a damaged node, or function(vm, nodes)}
# xml:      (old, new) replacements that make the VM depend on something
# setup:    shell commands that provide it on every node, or function(vm)
# cleanup:  shell commands for every node, before the next round
# repair:   shell commands for a damaged node, at the end of the round
# disks, vaults: the kinds that it needs
Damage = collections.namedtuple(
    "Damage", "weight variants xml setup cleanup repair disks vaults",
    defaults=((), "", "", "", "", ""))


def device(xml):
    return ("</devices>", f"{xml}</devices>")


def element(xml):
    return ("</devices>", f"</devices>{xml}")


def boot(xml):
    return ("</os>", f"{xml}</os>")


def nic(kind, content):
    return device(f"<interface type='{kind}'>{content}<model type='virtio'/>"
                  "<rom enabled='no'/></interface>")


def qemu_arguments(*words):
    return element("<qemu:commandline>" + "".join(
        f"<qemu:arg value='{word}'/>" for word in words) +
        "</qemu:commandline>")


def local_file(name, source, *xml):
    """A file of which each node has its own copy."""
    path = f"$local/{name}/file"
    return Damage(3, {
        "missing": f"rm {path}",
        "dangling": f"ln -sf nowhere {path}",
        "directory": f"rm {path}; mkdir {path}",
        "empty": f": >{path}",
        "unreadable": f"chmod 0 {path}",
        "closed": f"chmod 700 $local/{name}",
        "root-only": f"chmod 600 {path}",  # libvirt changes the owner
        "read-only": f"read_only $local/{name}",
    }, xml, f"mkdir -p $local/{name}; cp {source} {path}; chmod 644 {path}",
        f"umount $local/{name}; rm -rf $local/{name}")


def local_directory(name, *xml):
    """A directory in which libvirt or QEMU creates something."""
    path = f"$local/{name}"
    return Damage(2, {
        "missing": f"rm -r {path}",
        "closed": f"chmod 700 {path}",  # libvirt mostly opens the file
        "read-only": f"read_only {path}",
    }, xml, f"mkdir -p {path}; chmod 777 {path}",
        f"umount {path}; rm -rf {path}")


def secret(key, **row):
    return Damage(4, {
        "missing": f"virsh -q secret-undefine ${key}",
        "wrong": f"set_secret ${key} another-password-of-32-bytes-or-more",
        "no-value": f"xml=$(virsh secret-dumpxml ${key}); "
        f'virsh -q secret-undefine ${key}; define secret-define "$xml"',
    }, **row)


def port(offset, xml):
    """$port is the VM's own; each kind of listener adds its offset."""
    pid = f"/run/$vm-{offset}.pid"
    listen = ("import os, signal, socket; "
              f"s = socket.create_server(('127.0.0.1', {offset}$port)); "
              f"p = os.fork(); p and print(p, file=open('{pid}', 'w')); "
              "p or signal.pause()")
    return Damage(2, {"in-use": f'python3 -c "{listen}" >/dev/null 2>&1'},
                  [device(xml)], repair=f"kill $(cat {pid})")


def encrypt_saved_state(vm):
    vm.needs_secret("image_secret", "", "0123456789" * 4)
    vm.parameters["image_secret"] = vm.words["image_secret"]


def deny(role):
    def change_acl(vm, nodes):
        conf = (vm.lab.dir / f"luns/{vm.name}-{role}.conf").read_text()
        acl = (f"tgtadm --lld iscsi --mode target --tid {conf.split()[0][4:]} "
               "--initiator-address")
        vm.lab.shell("sw", "".join(
            f"{acl} 10.78.0.{node[1:]} --op bind\n"
            for node in NODES if node not in nodes) + f"{acl} ALL --op unbind")
    return change_acl


def leftover(name, uuid):
    return (f"define define \"<domain type='qemu'><name>{name}</name><uuid>"
            f"{uuid}</uuid><memory>16384</memory><os><type>hvm</type></os>"
            '</domain>"')


# --- Pacemaker

def constrain(make):
    return lambda vm, nodes: vm.lab.add(constraints="".join(
        make(vm.name, node) for node in nodes))


def rule(resource, node):
    return (f"<rsc_location id='{resource}-{node}' rsc='{resource}'>"
            f"<rule id='{resource}-{node}-rule' score='-INFINITY'>"
            f"<expression id='{resource}-{node}-is' attribute='#uname' "
            f"operation='eq' value='{node}'/></rule></rsc_location>")


def only_on(resource, nodes):
    return "".join(location(resource, node, "-INFINITY")
                   for node in NODES if node not in nodes)


def avoid(score):
    def add_enemies(vm, nodes):
        names = {node: f"{vm.name}-enemy-{node}" for node in nodes}
        vm.lab.add(resources="".join(map(dummy, names.values())),
                   constraints="".join(
            only_on(name, [node]) + f"<rsc_colocation id='{name}-apart' "
            f"rsc='{vm.name}' with-rsc='{name}' score='{score}'/>"
            for node, name in names.items()))
    return add_enemies


def depend(vm, nodes):
    """On a resource that cannot run on these nodes."""
    name = f"{vm.name}-friend"
    vm.lab.add(resources=dummy(name), constraints=only_on(
        name, set(NODES) - set(nodes)) + location(name, vm.owner, 9000) +
        f"<rsc_colocation id='{name}-together' rsc='{vm.name}' "
        f"with-rsc='{name}' score='INFINITY'/>")


def start_after_owner(vm, _):
    """After a resource that is lost with the owner. It runs first, or the
    new constraint would restart the VM."""
    name = f"{vm.name}-first"
    vm.lab.add(resources=dummy(name), constraints=only_on(name, [vm.owner]))
    vm.lab.wait_idle()
    vm.lab.add(constraints=f"<rsc_order id='{name}-order' first='{name}' "
               f"then='{vm.name}'/>")


def capacity(slots):
    def limit(vm, nodes):
        key = f"slots-{vm.name}"
        # The lab's nodes have fewer CPUs than a round has VMs.
        vm.lab.delete("//primitive/utilization/nvpair[@name='cpu']")
        vm.lab.add(
            crm_config=nvpairs("cluster_property_set", "round",
                               {"placement-strategy": "utilization"}),
            nodes="".join(f"<node id='{node[1:]}'>" + nvpairs(
                "utilization", f"{key}-{node}",
                {key: slots if node in nodes else 2}) + "</node>"
                for node in NODES),
            resources=vm.primitive(nvpairs("utilization", vm.name, {key: 2})))
    return limit


def set_meta(name, value):
    return lambda vm, _: vm.lab.add(resources=vm.primitive(
        nvpairs("meta_attributes", vm.name, {name: value})))


def ban_daemon(vm, nodes):
    constrain(lambda _, node: location("quickmigd-clone", node, "-INFINITY"))(
        vm, nodes)


def libvirtd(signal):
    def stop(vm, nodes):
        for node in nodes:
            if vm.lab.lab("libvirtd", node, "pid", check=False):
                vm.lab.lab("libvirtd", node, signal)
    return stop


# --- the definition

def edit(*replacements, options=()):
    def store(vm, _):
        before = vm.xml
        for old, new in replacements:
            vm.xml = vm.xml.replace(old, new)
        if vm.lab.quickmig(vm.owner, "vault", "edit", vm.name, "--xml",
                           vm.write_xml(), *options).returncode != 0:
            vm.xml = before
    return store


def cpu(check, content):
    return element(f"<cpu mode='custom' check='{check}'>{content}</cpu>")


EDITS = {
    "cache": edit(("cache='none'", "cache='non'")),
    "bus": edit(("bus='virtio'", "bus='virtoi'")),
    "machine": edit(("machine='pc'", "machine='pc-i440fx-99.0'")),
    "emulator": edit(("x86_64</emulator>", "none</emulator>")),
    "kvm": edit(("<domain type='qemu'", "<domain type='kvm'")),
    "nic-model": edit(device("<interface type='user'><model type='e9000'/>"
                             "</interface>")),
    "qemu-option": edit(qemu_arguments("-no-such-option")),
    "qemu-device": edit(qemu_arguments("-device", "no-such-device")),
    "cpu-model": edit(cpu("none", "<model fallback='forbid'>i9000</model>")),
    "cpu-feature": edit(cpu("full", "<model>qemu64</model>"
                            "<feature policy='require' name='avx512f'/>")),
    "huge-pages": edit(element("<memoryBacking><hugepages/></memoryBacking>")),
    "memory": edit((">16</memory>", ">900000</memory>"),
                   options=["--no-check"]),
    "vcpus": edit(("<vcpu>1<", "<vcpu>300<")),
    "cpuset": edit(("<vcpu>", "<vcpu cpuset='900'>")),
    "vcpupin": edit(element("<cputune><vcpupin vcpu='0' cpuset='900'/>"
                            "</cputune>")),
    "numa": edit(element("<numatune><memory mode='strict' nodeset='60'/>"
                         "</numatune>")),
    "cpu-quota": edit(element("<cputune><quota>50000</quota></cputune>")),
    "no-network": edit(nic("network", "<source network='none'/>")),
    "vlan": edit(nic("bridge", "<source bridge='br0'/>"
                     "<virtualport type='openvswitch'/>")),
    "pci": edit(device("<hostdev mode='subsystem' type='pci'><source><address "
                       "domain='0xfe' bus='9' slot='9'/></source></hostdev>")),
    "tpm": edit(device("<tpm><backend type='passthrough'><device "
                       "path='/dev/tpm9'/></backend></tpm>")),
    "rng": edit(device("<rng model='virtio'><backend model='random'>/dev/none"
                       "</backend></rng>")),
    "serial-device": edit(device("<serial type='dev'><source "
                                 "path='/dev/ttyS99'/></serial>")),
    "serial-server": edit(device("<serial type='tcp'><source mode='connect' "
                                 "host='127.0.0.1' service='9'/></serial>")),
    "user": edit(element("<seclabel type='static' model='dac'><label>nemo:nemo"
                         "</label></seclabel>")),
    "title": edit(element("<title>a &lt;title&gt;</title>")),
    "q35": edit(("machine='pc'", "machine='q35'")),
    "more-memory": edit((">16</memory>", ">24</memory>")),
    "watchdog": edit(device("<watchdog model='i6300esb'/>")),
    "user-network": edit(nic("user", "")),
    "qemu-harmless": edit(qemu_arguments("-global", "PIIX4_PM.disable_s3=1")),
}

BRIDGE = "ip link add {0} up type bridge"
FILES = "raw chain luks"
# Damages that change where Pacemaker may start a VM.
PACEMAKER = ("constraint", "resource", "standby")
# Damages that hit all VMs of the round.
WHOLE_NODE = ("standby", "libvirtd", "quickmigd", "host")

DAMAGES = {
    "edit": Damage(24, EDITS),
    # Secrets
    "disk-secret": secret("disk_secret", disks="luks chap")._replace(weight=8),
    "vault-secret": secret("vault_secret", vaults="chap"),
    "image-secret": secret("image_secret", setup=encrypt_saved_state),
    # Networks
    "bridge": Damage(4, {
        "missing": "ip link del b$link",
        "no-bridge": "ip link del b$link; ip link add b$link up type veth",
        "mtu": "ip link set b$link mtu 1400",
    }, [nic("bridge", "<source bridge='b$link'/>")], BRIDGE.format("b$link"),
        "ip link del b$link"),
    "uplink": Damage(3, {
        "no-carrier": "ip link set p$link down",
        "down": "ip link set e$link down",
        "bridge-down": "ip link set u$link down",
    }, [nic("bridge", "<source bridge='u$link'/>")], BRIDGE.format("u$link") +
        "; ip link add e$link up master u$link type veth peer p$link; "
        "ip link set p$link up", "ip link del u$link; ip link del e$link"),
    "network": Damage(4, {
        "missing": "virsh -q 'net-destroy $vm; net-undefine $vm'",
        "inactive": "virsh -q net-destroy $vm",
        "no-bridge": "ip link del n$link",
        "transient": "virsh -q net-undefine $vm",
    }, [nic("network", "<source network='$vm'/>")], BRIDGE.format("n$link") +
        "; define net-define \"<network><name>$vm</name><forward mode='bridge'"
        "/><bridge name='n$link'/></network>\"; virsh -q net-start $vm",
        "virsh 'net-destroy $vm; net-undefine $vm'; ip link del n$link"),
    "nwfilter": Damage(3, {
        "missing": "virsh -q nwfilter-undefine $vm",
        "incomplete": "virsh -q nwfilter-undefine $vm-part",
    }, [nic("bridge", "<source bridge='br0'/><filterref filter='$vm'/>")],
        "define nwfilter-define \"<filter name='$vm-part'/>\"; "
        "define nwfilter-define \"<filter name='$vm'>"
        "<filterref filter='$vm-part'/></filter>\"",
        "virsh 'nwfilter-undefine $vm; nwfilter-undefine $vm-part'"),
    "tap": Damage(
        1, {"in-use": BRIDGE.format("t$link")},
        [nic("bridge", "<source bridge='br0'/><target dev='t$link'/>")],
        repair="ip link del t$link"),
    "vnc-port": port(1, "<graphics type='vnc' port='1$port' autoport='no' "
                     "listen='127.0.0.1'/><video><model type='none'/>"
                     "</video>"),
    "serial-port": port(2, "<serial type='tcp'><source mode='bind' "
                        "host='127.0.0.1' service='2$port'/></serial>"),
    # Storage
    "pool": Damage(7, {
        "missing": "virsh -q 'pool-destroy $vm; pool-undefine $vm'",
        "inactive": "virsh -q pool-destroy $vm",
        "stale": "hide $shared; virsh -q pool-refresh $vm; umount $shared",
        "unmounted": "hide $shared",
    }, repair="umount $shared", disks="volume"),
    "disk": Damage(7, {
        "unmounted": "hide $shared",
        "read-only": "read_only $shared",
        "closed": "hide $shared 700; mkdir $shared/base; : >$shared/disk; "
        "mount --bind $real/disk $shared/disk",
    }, repair="umount -R $shared", disks=FILES),
    "backing-file": Damage(3, {
        "missing": "hide $shared/base",
        "closed": "hide $shared/base 700; cp $real/base/disk $shared/base",
        "read-only": "read_only $shared/base",
    }, repair="umount $shared/base", disks="chain"),
    "vault": Damage(4, {
        "unmounted": "hide $shared-vault",
        "read-only": "read_only $shared-vault",
    }, repair="umount $shared-vault", vaults="dir"),
    "disk-lun": Damage(3, {"denied": deny("disk")}, disks="lun chap"),
    "vault-lun": Damage(3, {"denied": deny("vault")}, vaults="lun chap"),
    # Files
    "kernel": local_file("kernel", "$guest",
                         boot("<kernel>$local/kernel/file</kernel>")),
    "loader": local_file("loader", "/usr/share/seabios/bios-256k.bin",
                         boot("<loader>$local/loader/file</loader>")),
    "iso": local_file("iso", "$guest", device(
        "<disk type='file' device='cdrom'><source file='$local/iso/file'/>"
        "<target dev='hdc' bus='ide'/></disk>")),
    "second-disk": local_file("vdb", "$guest", device(
        "<disk type='file'><source file='$local/vdb/file'/><readonly/>"
        "<target dev='vdb' bus='virtio'/></disk>")),
    "fw-cfg": local_file("fw-cfg", "$guest", element(
        "<sysinfo type='fwcfg'><entry name='opt/lab' "
        "file='$local/fw-cfg/file'/></sysinfo>")),
    "serial-log": local_directory("log", device(
        "<serial type='file'><source path='$local/log/serial'/></serial>")),
    "channel": local_directory("channel", device(
        "<channel type='unix'><source mode='bind' path='$local/channel/s'/>"
        "<target type='virtio' name='lab'/></channel>")),
    "share": local_directory("share", device(
        "<filesystem><source dir='$local/share'/><target dir='lab'/>"
        "</filesystem>")),
    # One path for all rounds: libvirt needs seconds to probe a new one.
    "emulator": Damage(
        1, {"missing": "rm /var/lib/qemu-lab"},
        [("/usr/bin/qemu-system-x86_64", "/var/lib/qemu-lab")],
        "[ -e /var/lib/qemu-lab ] || "
        "ln -s /usr/bin/qemu-system-x86_64 /var/lib/qemu-lab"),
    "leftover": Damage(3, {
        "name": leftover("$vm", "$other_uuid"),
        "uuid": leftover("$vm-old", "$uuid"),
        "same": leftover("$vm", "$uuid"),
    }, repair="virsh 'undefine $vm; undefine $vm-old'"),
    # Pacemaker
    "constraint": Damage(9, {
        "ban": constrain(lambda vm, node: location(vm, node, "-INFINITY",
                                                   "never")),
        "rule": constrain(rule),
        "anti-colocation": avoid("-INFINITY"),
        "colocation": depend,
        "order": start_after_owner,
        "full": capacity(1),
        "fits": capacity(2),
        "dislike": avoid(-100),
    }),
    "resource": Damage(2, {
        "fail-count": "attrd_updater -n 'fail-count-$vm#start_0' -U INFINITY",
        "unmanaged": set_meta("is-managed", "false"),
    }, repair="attrd_updater -n 'fail-count-$vm#start_0' -D"),
    # Whole nodes
    "standby": Damage(0.5, {"on": "crm_standby -v on"}),
    "libvirtd": Damage(
        1, {"killed": libvirtd("kill"), "stopped": libvirtd("stop")},
        repair="virsh version || libvirtd -d -p /run/libvirtd.pid"),
    "quickmigd": Damage(1.5, {
        "killed": "kill -KILL $(pidof quickmigd) || true",
        "banned": ban_daemon,
    }),
    "host": Damage(2.5, {
        "no-bios": "hide /usr/share/seabios",
        "no-tun": "hide /dev/net",
        "no-gate": "mount --bind /dev/null "
        "/usr/libexec/quickmig/quickmig-gate",
        "no-initiator": "hide /etc/iscsi",
        "no-route": "ip route replace unreachable 10.78.0.254",
        "logs-read-only": "read_only /var/log/libvirt/qemu",
    }, repair="umount -l /usr/share/seabios /dev/net /etc/iscsi "
        "/usr/libexec/quickmig/quickmig-gate /var/log/libvirt/qemu; "
        "ip route del unreachable 10.78.0.254"),
}
