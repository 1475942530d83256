#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# The Ansible collection passes ansible-lint, all its files are installed, and the
# guide describes every variable.
# shellcheck source=tests/style/files.sh
. "$(dirname "$0")/files.sh"
need ansible-lint
set -e

diff <(files '^contrib/ansible/[^.]' | sort) <(grep -o 'contrib/ansible/[^ ]*' contrib/local.mk | sort)
grep -o '^quickmig_[a-z_]*' contrib/ansible/roles/quickmig/defaults/main.yml | while read -r name; do
    grep -qw "$name" doc/guides/ansible.md || { echo "the guide lacks $name" && exit 1; }
done

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$work/ansible_collections/quickmig"
cp -r contrib/ansible "$work/ansible_collections/quickmig/cluster"
cd "$work/ansible_collections/quickmig/cluster"
HOME=$work ANSIBLE_COLLECTIONS_PATH=$work LC_ALL=C.UTF-8 \
    ansible-lint --offline --strict --nocolor playbooks/*.yml roles/* inventory.yml </dev/null
