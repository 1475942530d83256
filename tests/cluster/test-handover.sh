#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# extended
# shares: a cluster of three nodes
# timeout: 300
#
# A live migration with a directory vault: the source unlocks the vault before it
# cleans up, so the destination does not wait for that.  The guest keeps its VM
# generation ID through migration, save and restore.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
GENID=43dc0cf8-809b-4adb-9bea-a9abb5f3d90e
HOOK=/etc/libvirt/hooks/qemu.d/vault-locks

reload_hooks() { # NODE
    # shellcheck disable=SC2016 # for the node's shell
    on "$1" sh -c 'kill -HUP "$(cat /run/libvirtd.pid)"'
}

# Lists the vault's files that are open on NODE while libvirt destroys the domain.
install_hook() { # NODE
    cat >"$QM_LAB_DIR/hook" <<EOF
#!/bin/sh
[ "\$2" != stopped ] ||
    find /proc/[0-9]*/fd -lname '${VM_VAULT[vm1]}/*' -printf '%l\n' >$SHARED/open
exit 0
EOF
    on "$1" install -D "$QM_LAB_DIR/hook" $HOOK
    reload_hooks "$1"
}

same_genid() { # WHEN
    local id
    id=$(on "$(vm_node vm1)" virsh qemu-monitor-command vm1 \
        '{"execute":"query-vm-generation-id"}' | jq -r .return.guid)
    [[ $id == "$GENID" ]] || die "the VM generation ID is $id $1"
}

cluster_up 3
node_daemons_up
vm_create vm1 file mode=live -- --live-safe
on n1 env EDITOR="sed -i 's|</uuid>|&<genid>$GENID</genid>|'" \
    quickmig vault edit vm1
vm_start vm1
vm_remember vm1
same_genid "after the boot"

from=$(vm_node vm1) to=n1
[[ $from != n1 ]] || to=n2
install_hook "$from"
vm_move vm1 $to
on "$from" rm $HOOK
reload_hooks "$from"
grep 'receive: resume' "$QM_LAB_DIR/nodes/$to/log/quickmig/quickmig.log" ||
    die "the destination's worker did not resume the guest"
open=$(<"$QM_LAB_DIR/shared/open")
[[ $open == */image.* ]] || die "the hook did not see the source's agent: $open"
[[ $open != */lock* ]] || die "the source held the vault's lock during its cleanup"
same_genid "after a migration"

on n1 quickmig stop vm1
on n1 quickmig start vm1
cluster_idle
same_genid "after a second restore"
vm_same_boot vm1
say "ok"
