#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# The builds that tests need.
#
#   build.sh               everything in $QM_BUILD, installed below $QM_DEST
#   build.sh programs      only what a cluster runs
#   build.sh crash         the programs with crash points in $QM_BUILD/crash,
#                          installed over a copy of $QM_DEST
#   build.sh sanitizers    everything with ASan and UBSan, and the fuzzer, in
#                          $QM_BUILD/asan
#   build.sh sanitizers TARGET...
#                          only these, unoptimized, which compiles twice as fast
set -euo pipefail
: "${QM_SRC:?the source directory}" "${QM_BUILD:?}" "${QM_DEST:?}"
QM_BUILD=$(realpath -m "$QM_BUILD") QM_DEST=$(realpath -m "$QM_DEST")
JOBS=${QM_JOBS:-$(nproc)}

configure_in() { # DIR OPTION...
    local dir=$1
    shift
    mkdir -p "$dir"
    cd "$dir"
    [[ -e config.status ]] || "$QM_SRC/configure" --prefix=/usr \
        --libdir="/usr/lib/$(gcc -print-multiarch)" --sysconfdir=/etc \
        --localstatedir=/var --runstatedir=/run --enable-gcc-warnings "$@"
}

# Each needs its own sources alone: no tests, no manual pages.
install_programs() { # DESTDIR
    make -j"$JOBS" DESTDIR="$1" install-agentPROGRAMS \
        install-helperPROGRAMS install-sbinPROGRAMS install-binPROGRAMS
}

# Only a tenth of the sources mention crash points.  The others compile to the
# same code with and without them, so their objects come from the plain build.
reuse_plain_objects() {
    local source object
    make -C "$QM_BUILD" -j"$JOBS" src/libqmcore.la src/cli/libqmcli.la \
        src/gate/libqmgate.la
    # Objects depend on these stamps, so they must not be newer.
    (cd "$QM_BUILD" && find src -name .dirstamp \
        -exec cp --update --preserve=timestamps --parents -t crash {} +)
    (cd "$QM_SRC" && grep -rL --include='*.c' QM_CRASH_POINT src) |
        while read -r source; do
            object=${source%.c}
            [[ ! -e $QM_BUILD/$object.lo ]] || printf '%s\n' "$object.lo" \
                "${object%/*}/.libs/${object##*/}.o"
        done | (cd "$QM_BUILD" && xargs cp --update --parents -t crash)
}

[[ -x $QM_SRC/configure && $QM_SRC/configure -nt $QM_SRC/configure.ac ]] ||
    "$QM_SRC/autogen.sh"
if [[ ${1:-} == sanitizers ]]; then
    # One made without fuzzers is of no use any more.
    ! grep -qs with-sanitizers "$QM_BUILD/asan/config.status" ||
        grep -q fuzzer-no-link "$QM_BUILD/asan/config.status" ||
        rm -rf "$QM_BUILD/asan"
    # Tests are written with gcc: what clang warns of does not end its build.
    configure_in "$QM_BUILD/asan" CC=clang CFLAGS='-g -O1' \
        --disable-gcc-warnings \
        --with-sanitizers=address,undefined,fuzzer-no-link
    if [[ $# -gt 1 ]]; then
        make -j"$JOBS" CFLAGS='-g1 -O0' "${@:2}"
    else
        make -j"$JOBS" check TESTS=
    fi
elif [[ ${1:-} == crash ]]; then
    # Several tests ask for it, and others are running its programs meanwhile.
    exec 9>"$QM_BUILD/crash.lock"
    flock 9
    [[ ! $QM_BUILD/crash/installed -nt $QM_DEST/usr/sbin/quickmigd ]] || exit 0
    configure_in "$QM_BUILD/crash" --enable-crash-points \
        --disable-gcc-warnings CFLAGS=-O1
    reuse_plain_objects
    rm -rf dest
    cp -a "$QM_DEST" dest
    install_programs "$PWD/dest"
    touch installed
elif [[ ${1:-} == programs ]]; then
    configure_in "$QM_BUILD"
    install_programs "$QM_DEST"
    make DESTDIR="$QM_DEST" install-data-hook # the libvirt hook
else
    configure_in "$QM_BUILD"
    make -j"$JOBS" all
    make -j"$JOBS" check TESTS=
    rm -rf "$QM_DEST"
    make install DESTDIR="$QM_DEST"
fi
