#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 900
# all: it builds everything once more
#
# dpkg-buildpackage makes packages from a clean checkout, and lintian accepts them.
# rpm can read its spec.

# shellcheck source=tests/functional/functions.sh
. "${QM_SRC:?the source directory}/tests/functional/functions.sh" || exit 1
requires dpkg-buildpackage lintian rpmspec

has() { # PACKAGE FILE...
    local file
    # Before Debian 13 units are in /lib.
    dpkg-deb --contents "$PACKAGES/$1"_*.deb |
        awk '{ sub("^./lib/", "./usr/lib/", $6); print $6 }' >files
    for file in "${@:2}"; do
        grep -qxF -- "./$file" files || fail "$1 has no $file: $(<files)"
    done
}

cd "$TMPDIR" || exit 1
PACKAGES=$QM_BUILD/packages
"$QM_SRC/tests/host/packages" "$PACKAGES" || fail "no packages"
lintian --fail-on error,warning "$PACKAGES"/*.changes || fail "lintian"
has quickmig usr/sbin/quickmig usr/sbin/quickmigd \
    usr/libexec/quickmig/quickmig-gate \
    usr/lib/ocf/resource.d/quickmig/VirtualMachine \
    usr/lib/systemd/system/resource-agents-deps.target.d/quickmig.conf \
    etc/apparmor.d/abstractions/libvirt-qemu.d/quickmig \
    usr/share/bash-completion/completions/quickmig
has libquickmig-dev usr/include/quickmig/vault.h
! command -v npm >/dev/null ||
    has cockpit-quickmig usr/share/cockpit/quickmig/{manifest.json,index.html,index.js.gz,index.css.gz}
has quickmig-ansible usr/share/ansible/collections/ansible_collections/quickmig/cluster/playbooks/setup.yml
has quickmig-doc usr/share/doc/quickmig/guides/tutorial.md
rpmspec --parse "$QM_SRC/contrib/quickmig.spec" >/dev/null || fail "the spec"
echo "ok"
