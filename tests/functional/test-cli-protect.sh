#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# quickmig protect without a cluster: what it refuses, and what a dry run
# prints, with a CIB in a file, libvirt's test driver, and a real target.  The
# guides show the output as it is.

# shellcheck source-path=SCRIPTDIR source=cli-functions.sh
. "${QM_SRC:?the source directory}/tests/functional/cli-functions.sh" || exit 1
requires cibadmin
begin "$@"

TARGET=iqn.2026-01.org.example:web
VAULT=iscsi://127.0.0.1/$TARGET/2
tgt_start
tgt_target 1 "$TARGET"
tgt_lun 1 1 /run/disk.img 64M
tgt_lun 1 2 /run/vault.img 5G
tgt_lun 1 3 /run/small.img 100M

TEST_NS="xmlns:test='http://libvirt.org/schemas/domain/test/1.0'"
# domain NAME UUID STATE DISK: for the test driver; state 5 is off, 1 running.
domain() {
    domain_xml "$1" "$2" 4096 "$4" |
        sed -e "s|<domain type='qemu'>|<domain type='test' $TEST_NS>&|" \
            -e "s|<domain type='qemu'>|<test:runstate>$3</test:runstate>|" \
            -e "s|<vcpu>1|<vcpu>2|"
}

disk=$(iscsi_disk vda 1)
disk=${disk/$IQN/$TARGET}
file="<disk type='file'><source file='/run/disk.img'/><target dev='vda'/></disk>"
hostdev="$disk<hostdev mode='subsystem' type='pci'><source>
    <address domain='0' bus='0' slot='1' function='0'/></source></hostdev>"
pooled="<interface type='network'><source network='vfs'/></interface>"
teamed="<interface type='bridge'><source bridge='br0'/><model type='virtio'/>
    <teaming type='persistent'/><alias name='ua-net'/></interface>
    ${pooled/<source/<teaming type=\'transient\' persistent=\'ua-net\'/><source}"
cat >node.xml <<XML
<node>
  <cpu><nodes>1</nodes><sockets>1</sockets><cores>4</cores><threads>1</threads>
    <active>4</active><mhz>1000</mhz><model>x86_64</model></cpu>
  <memory>8388608</memory>
$(domain web "$UUID_A" 5 "$disk")
$(domain busy "$UUID_B" 1 "$disk")
$(domain local 33333333-3333-4333-8333-333333333333 5 "$file")
$(domain bound 44444444-4444-4444-8444-444444444444 5 "$hostdev")
$(domain pooled 55555555-5555-4555-8555-555555555555 5 "$disk$pooled")
$(domain teamed 66666666-6666-4666-8666-666666666666 5 "$disk$teamed")
  <network><name>vfs</name><forward mode='hostdev'><pf dev='eth9'/></forward></network>
</node>
XML
URI=test:///run/node.xml

cibadmin --empty >cib.xml
export CIB_file=/run/cib.xml

protect() {
    local vm=$1
    shift
    "$QUICKMIG" protect "$vm" --connect "$URI" "$@"
}

# What must not change: the CIB, and what was written to the LUNs.
state() {
    sha256sum cib.xml
    stat -c '%n %Y %b' ./*.img
}

before=$(state)

step "refused"
refuse 2 "--vault VAULT is missing" protect web
refuse 2 "expected" protect web --vault nonsense
refuse 3 "no domain called nobody" protect nobody --vault "$VAULT"
refuse 4 "own file system|cannot determine from here" protect local --vault "$VAULT"
refuse 1 "make the LUN larger" protect web \
    --vault "iscsi://127.0.0.1/$TARGET/3"
refuse 1 "is the vault's LUN" protect web \
    --vault "iscsi://127.0.0.1/$TARGET/1" --no-check
refuse 3 "" protect web --vault "iscsi://127.0.0.1/$TARGET/9"

step "a dry run"
expect 0 protect web --vault "$VAULT" --dry-run --json
json '.resource == "web" and .dry_run and .vault_there == false and
    .node_daemon_added and .rate == 0 and .node == null and
    .start_timeout == 180 and .stop_timeout == 300 and .vcpus == 2'
expect 0 protect local --vault "$VAULT" --dry-run --force
expect 0 protect busy --vault "$VAULT" --dry-run
grep -q "pause the guest for about .* s, to save it" out || fail "$(cat out)"
expect 0 protect busy --vault "$VAULT" --dry-run --restart
grep -q "shut the guest down" out || fail "$(cat out)"

step "one that cannot be saved"
expect 0 protect bound --vault "$VAULT" --dry-run
grep -q "RESTARTS ONLY.*hostdev type='pci'" err || fail "$(cat err)"
grep -q "stop_action=shutdown" out || fail "$(cat out)"
grep -q "allow-migrate=false" out || fail "$(cat out)"
expect 0 protect pooled --vault "$VAULT" --dry-run
grep -q "RESTARTS ONLY.*network vfs.*SR-IOV" err || fail "$(cat err)"
grep -q "allow-migrate=false" out || fail "$(cat out)"
expect 0 protect teamed --vault "$VAULT" --dry-run
grep -q "stop_action=shutdown" out || fail "$(cat out)"
grep -q "allow-migrate=true" out || fail "$(cat out)"
[[ $(state) == "$before" ]] ||
    fail "something has changed"

step "what is there already"
cibadmin --create -o resources -X "<primitive id='web' class='ocf'
    provider='pacemaker' type='Dummy'/>" || fail "cibadmin"
refuse 4 "something called web" protect web --vault "$VAULT" --dry-run
cibadmin --modify -X "<primitive id='web' provider='quickmig' type='VirtualMachine'/>" ||
    fail "cibadmin"
refuse 4 "if that VM was renamed" protect web --vault "$VAULT" --dry-run
cibadmin --empty >cib.xml
cibadmin --create -o resources -X "<primitive id='x' class='ocf'
    provider='quickmig' type='VirtualMachine'><instance_attributes id='i'>
    <nvpair id='v' name='vault' value='$VAULT'/></instance_attributes>
    </primitive>" || fail "cibadmin"
refuse 4 "resource x has this vault" protect web --vault "$VAULT" --dry-run
cibadmin --empty >cib.xml
cibadmin --create -o resources -X "<clone id='mine'><primitive id='d'
    class='ocf' provider='quickmig' type='Node'/></clone>" || fail "cibadmin"
cibadmin --modify --allow-create -o configuration -X "<configuration>
    <rsc_defaults><meta_attributes id='d-o'><nvpair id='s'
    name='resource-stickiness' value='1000'/></meta_attributes></rsc_defaults>
    </configuration>" || fail "cibadmin"
expect 0 protect web --vault "$VAULT" --dry-run --json
json '.node_daemon_added == false and (.crm | test("mine:stop")) and
    (.crm | test("resource-stickiness") | not)'

step "storage that Pacemaker moves"
file_system() { # DIRECTORY
    cibadmin --empty >cib.xml
    cibadmin --create -o resources -X "<primitive id='fs_vm' class='ocf'
        provider='heartbeat' type='Filesystem'><instance_attributes id='i'>
        <nvpair id='d' name='directory' value='$1'/></instance_attributes>
        </primitive>" || fail "cibadmin"
}
file_system /run
expect 0 protect local --vault /run/dir --dry-run
says "colocate it with fs_vm, which provides the file system /run"
says "crm configure colocation quickmig-local-with-fs_vm inf: local fs_vm"
says "pcs constraint order start fs_vm then start local"
says "meta allow-migrate=false"
file_system /run/dir
mkdir /run/dir/vault
refuse 4 "/run/dir, which is not mounted here" protect local \
    --vault /run/dir/vault --dry-run --force
domain_xml local 33333333-3333-4333-8333-333333333333 64 "$file" >local.xml
refuse 4 "/run/dir, which is not mounted here" "$QUICKMIG" vault create /run/dir/vault \
    --xml local.xml
[[ -z $(ls -A /run/dir/vault) ]] || fail "something is in the mount point"

step "Pacemaker 3.0.2 has another name for it"
cibadmin --empty >cib.xml
fencing() { # NAME VALUE RESULT
    crm_attribute --type crm_config --name "$1" --update "$2" ||
        fail "crm_attribute"
    "$QUICKMIG" doctor --json >out 2>/dev/null || :
    OUT=$(<out)
    json "any(.checks[]; .name == \"stonith-enabled\" and .result == \"$3\")"
}
fencing fencing-enabled true fine
fencing fencing-enabled false error
says "--name fencing-enabled --update true"

step "doctor's commands delete the orders after quickmigd, and no other"
cibadmin --empty >cib.xml
cibadmin --modify --allow-create -o configuration -X "<configuration><resources>
    <clone id='c'><primitive id='d' class='ocf' provider='quickmig' type='Node'/></clone>
    <primitive id='x' class='ocf' provider='pacemaker' type='Dummy'/>
    </resources><constraints>
    <rsc_order id='first' first='c' then='x' kind='Optional'/>
    <rsc_order id='second' first='c' then='x' kind='Optional'/>
    <rsc_order id='mandatory' first='c' then='x'/>
    <rsc_order id='kept' first='x' first-action='stop' then='c' symmetrical='false'/>
    </constraints></configuration>" || fail "cibadmin"
"$QUICKMIG" doctor --json >out 2>/dev/null || :
jq -r '.findings[] | select(.check == "ordering").fix' out | sh -e || fail "$(<out)"
[[ $(grep -o '<rsc_order[^>]*' cib.xml | grep -o ' id="[a-z]*"') == ' id="kept"' ]] ||
    fail "$(<cib.xml)"

step "the guides"
cibadmin --empty >cib.xml
expect 0 protect web --vault "$VAULT" --dry-run
sed -e "s,iscsi://127.0.0.1/$TARGET/2,iscsi://web-vault@192.0.2.10/$TARGET-vault/1,
    s, hypervisor=$URI,," \
    out >real
sed -n '/^# quickmig protect web .*--dry-run$/,/^```/p' \
    "$QM_SRC/doc/guides/protect.md" | sed '1d;$d' >shown
diff shown real || fail "protect.md shows something else"
"$QUICKMIG" doctor >out 2>/dev/null || :
checks=$(grep -o '^[0-9]* checks:' out)
grep -q "^$checks 0 errors" "$QM_SRC/doc/guides/tutorial.md" ||
    fail "the doctor makes $checks, not as many as the tutorial says"

echo "PASS"
