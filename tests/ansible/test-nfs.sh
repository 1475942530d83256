#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 1500
# all: it needs an emulated host, whose kernel has NFS
#
# The set-up playbook's tasks for the NFS mount.
# shellcheck source=tests/functional/functions.sh
. "${QM_SRC:?the source directory}/tests/functional/functions.sh" || exit 1
# shellcheck source=tests/host/host.sh
. "$QM_SRC/tests/host/host.sh"
# shellcheck source=tests/ansible/collection.sh
. "$QM_SRC/tests/ansible/collection.sh"

mounts() { # DIRECTORY
    ANSIBLE_PIPELINING=true ansible-playbook -i 127.0.0.1, -u root \
        -e "ansible_port=$HOST_PORT" --ssh-common-args="${HOST_SSH[*]}" \
        -e quickmig_nfs=127.0.0.1:/export -e "quickmig_directory=$1" nfs.yml \
        </dev/null >play.log 2>&1
}

requires ansible-playbook
requires_root
host_build
isolate "$@"
cd "$TMPDIR" || exit 1
collection_install
host_boot
on_host sh -es <<'SH' || fail "no NFS server"
mkdir /export
echo '/export 127.0.0.1(rw,sync,no_root_squash,no_subtree_check)' >/etc/exports
systemctl start nfs-server
SH
cat >nfs.yml <<'YAML'
- hosts: all
  gather_facts: false
  tasks:
    - import_role: {name: quickmig.cluster.quickmig, tasks_from: nfs}
YAML

step "a directory with files is refused"
expect_exit 2 mounts /var/log
grep "contains files" play.log || fail "$(<play.log)"

step "the export is mounted"
mounts /srv/quickmig || fail "$(<play.log)"
on_host findmnt -t nfs4 -O hard /srv/quickmig || fail "it is not mounted"

step "systemd mounts it from /etc/fstab, and a second run changes nothing"
on_host systemctl restart srv-quickmig.mount || fail "systemd cannot mount it"
on_host systemctl show -p Requires remote-fs.target | grep srv-quickmig.mount ||
    fail "it would not be mounted at boot"
mounts /srv/quickmig || fail "$(<play.log)"
grep changed=0 play.log || fail "$(<play.log)"
echo "ok"
