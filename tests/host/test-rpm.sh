#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 900
# all: it builds everything once more
#
# rpmbuild makes the packages from the last commit, with Fedora's conditions and
# compiler flags, and the programs in them run.  The compiler and the libraries are
# this machine's.
#
# With QM_LIBISCSI set to the spec's Source1, it uses RHEL's conditions instead.

# shellcheck source=tests/functional/functions.sh
. "${QM_SRC:?the source directory}/tests/functional/functions.sh" || exit 1
requires rpmbuild rpm2archive git

SPEC=$QM_SRC/contrib/quickmig.spec
# Debian's rpm has neither these flags nor systemd's macros.
FLAGS='-O2 -flto=auto -ffat-lto-objects -fexceptions -Wall -Werror=format-security'
FLAGS+=' -Wp,-U_FORTIFY_SOURCE,-D_FORTIFY_SOURCE=3 -fstack-protector-strong'
MACROS=("optflags $FLAGS" '_rundir /run' '_unitdir /usr/lib/systemd/system'
    '_sysusersdir /usr/lib/sysusers.d' '_tmpfilesdir /usr/lib/tmpfiles.d'
    "_topdir $TMPDIR" "_sourcedir $TMPDIR")

build() { # SYSTEM
    local version macro defines=()
    version=$(sed -n 's/^Version: *//p' "$SPEC")
    git -C "$QM_SRC" -c safe.directory='*' archive --prefix="quickmig-$version/" \
        -o "$TMPDIR/quickmig-$version.tar.gz" HEAD || fail "no archive"
    for macro in "$1" "${MACROS[@]}"; do defines+=(--define "$macro"); done
    rpmbuild -ba --nodeps "${defines[@]}" "$SPEC" || fail "rpmbuild fails for $1"
}

unpack() {
    local package
    mkdir root
    for package in RPMS/*/*.rpm; do
        rpm2archive - <"$package" | tar -C root -xz || fail "cannot unpack $package"
    done
}

cd "$TMPDIR" || exit 1
if [[ -n ${QM_LIBISCSI:-} ]]; then
    cp "$QM_LIBISCSI" . || fail "no source of libiscsi"
    build 'rhel 9'
else
    build 'fedora 42'
fi
unpack
root/usr/sbin/quickmig --version || fail "quickmig does not run"
[[ -x root/usr/lib/ocf/resource.d/quickmig/VirtualMachine ]] || fail "no agent"
root/usr/libexec/quickmig/VirtualMachine meta-data | grep '<resource-agent' ||
    fail "the agent does not run"
rpm --query --requires --package RPMS/*/*.rpm >requires || fail "rpm cannot read them"
grep -q '^libvirt\.so' requires || fail "no libraries are required: $(<requires)"
if [[ -n ${QM_LIBISCSI:-} ]]; then
    is_false grep '^libiscsi' requires || fail "RHEL has no libiscsi"
else
    grep -q '^libiscsi' requires || fail "libiscsi is not required"
fi
echo "ok"
