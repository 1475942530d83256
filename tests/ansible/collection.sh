# shellcheck shell=bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# Sourced: keeps Ansible's files in TMPDIR, and installs the collection as the guide does.
export ANSIBLE_HOME=$TMPDIR/ansible ANSIBLE_SSH_CONTROL_PATH_DIR=/run/ansible
export ANSIBLE_PYTHON_INTERPRETER=/usr/bin/python3 ANSIBLE_TIMEOUT=60 LC_ALL=C.UTF-8

collection_install() {
    ansible-galaxy collection install --offline --force "$QM_SRC/contrib/ansible" \
        </dev/null >"$TMPDIR/galaxy.log" 2>&1 || fail "$(<"$TMPDIR/galaxy.log")"
}
