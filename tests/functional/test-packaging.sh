#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# The RPM spec requires what configure needs, on every distribution, and
# quickmigd's unit hides nothing that its workers need.
# shellcheck source-path=SCRIPTDIR source=functions.sh
. "${QM_SRC:?the source directory}/tests/functional/functions.sh"
requires rpmspec

# The first module of each check; the others are in the same package.
mapfile -t needed < <(tr -d '\n' <"$QM_SRC/configure.ac" |
    grep -oP 'PKG_CHECK_MODULES\(\[\w+\], *\[\K[^] ]+' | sed 's/.*/pkgconfig(&)/')
[[ ${#needed[@]} -gt 10 ]] || fail "configure.ac checks only ${needed[*]}"

for system in "rhel 9" "rhel 10" "fedora 42" "suse_version 1600"; do
    rpmspec --query --buildrequires --define "$system" "$QM_SRC/contrib/quickmig.spec" |
        cut -d' ' -f1 >"$TMPDIR/required" || fail "$system: the spec is invalid"
    for package in "${needed[@]}" librados-devel librbd-devel rpcgen; do
        if [[ $system == rhel* && $package == *libiscsi* ]]; then
            is_false grep -Fx "$package" "$TMPDIR/required" || fail "$system has no $package"
        else
            grep -qFx "$package" "$TMPDIR/required" || fail "$system: $package is not required"
        fi
    done
done

# "NAME VERSION" of each minimum, as configure.ac has it.
minimums() {
    sed -nE 's/^AC_PREREQ\(\[([0-9.]+).*/autoconf \1/p
        s/^AM_INIT_AUTOMAKE\(\[([0-9.]+).*/automake \1/p
        s/.*(glibc) ([0-9.]+) or later.*/\1-devel \2/p
        s/^PKG_CHECK_MODULES.*\[([^] ]+) >= ([0-9.]+).*/pkgconfig(\1) \2/p' "$QM_SRC/configure.ac"
}

minimums | grep -q ^glibc || fail "configure does not check glibc"
rpmspec --query --buildrequires --define "suse_version 1600" "$QM_SRC/contrib/quickmig.spec" \
    >"$TMPDIR/required"
while read -r package version; do
    grep -qFx "$package >= $version" "$TMPDIR/required" ||
        fail "the spec does not require $package $version"
done < <(minimums)

is_false grep -E '^(ProtectHome|ProtectSystem|PrivateTmp|PrivateDevices)=' \
    "$QM_SRC/src/node/quickmigd.service.in" || fail "the unit hides files that the agent sees"
