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
PRECOMPILING=() # gcc's flag by which objects depend on precompiled headers
[[ -n ${CC:-} ]] || PRECOMPILING=(CPPFLAGS="${CPPFLAGS:-} -fpch-deps")
LINKER=() # for the tests' 200 programs
# shellcheck disable=SC2016 # for make
! command -v mold >/dev/null || LINKER=(CCLD='$(CC) -fuse-ld=mold')
export CONFIG_SHELL=/bin/sh # faster than bash, for each file

make() {
    command make LIBTOOL="$QM_SRC/tests/runner/fast-libtool" "$@"
}

configure_in() { # DIR OPTION...
    local dir=$1
    shift
    mkdir -p "$dir"
    cd "$dir"
    # Without a working compiler it exits with 77, which would count as a skip.
    [[ -e config.status ]] || "$QM_SRC/configure" --prefix=/usr \
        --libdir="/usr/lib/$(gcc -print-multiarch)" --sysconfdir=/etc \
        --localstatedir=/var --runstatedir=/run --enable-gcc-warnings "$@" ||
        exit 1
}

# Back traces need only -g1.
configure_plain() {
    configure_in "$QM_BUILD" CFLAGS="${CFLAGS:--g1 -O2}" "${PRECOMPILING[@]}"
    precompile_glib
}

# Each needs its own sources alone: no tests, no manual pages.
install_programs() { # DESTDIR
    make -j"$JOBS" DESTDIR="$1" install-agentPROGRAMS \
        install-helperPROGRAMS install-sbinPROGRAMS install-binPROGRAMS
}

# Every source includes config.h first, and gcc takes config.h.gch instead.  With
# GLib precompiled in it, a first build takes a fifth less time.  It is removed
# afterwards, because make would not keep it up to date.
precompile_glib() {
    [[ ! -e src/libqmcore.la ]] && grep -q -- -fpch-deps Makefile || return 0
    # shellcheck disable=SC2064 # this very directory
    trap "rm -rf ${PWD@Q}/config.h.gch" EXIT
    printf '#include <%s.h>\n' config glib >common.h
    rm -rf config.h.gch
    mkdir -p precompiled
    # -MD stores its dependencies in it, for -fpch-deps.
    # shellcheck disable=SC2016 # for make
    make -s -j"$JOBS" precompiled/{pic,pie} --eval='precompiled/pic: PIC = -fPIC -DPIC' \
        --eval='precompiled/%: ; $(COMPILE) $(PIC) -MD -MF common.d -c -o $@ common.h'
    mv precompiled config.h.gch
}

# Copies the objects of these sources from the plain build, if they are newer.
borrow_objects() { # <SOURCES
    local source object here=$PWD
    # Objects depend on these stamps, so they must not be newer.
    (cd "$QM_BUILD" && find src -name .dirstamp \
        -exec cp --update --preserve=timestamps --parents -t "$here" {} +)
    while read -r source; do
        object=${source%.c}
        [[ ! -e $QM_BUILD/$object.lo ]] || printf '%s\n' "$object.lo" \
            "${object%/*}/.libs/${object##*/}.o"
    done | (cd "$QM_BUILD" && xargs -r cp --update --parents -t "$here")
}

# Only a tenth of the sources mention crash points.  The others compile to the
# same code with and without them.
borrow_for_crash_points() {
    make -C "$QM_BUILD" -j"$JOBS" src/libqmcore.la src/cli/libqmcli.la \
        src/gate/libqmgate.la
    (cd "$QM_SRC" && grep -rL --include='*.c' QM_CRASH_POINT src) | borrow_objects
}

# So that they are compiled here.
return_objects() { # <SOURCES
    sed 's/\.c$/.lo/' | xargs -r rm -f
}

# Those of the borrowed sources that the programs contain.
borrowed_in() { # PROGRAM...
    readelf --syms --wide "$@" | awk '
        NR == FNR { if ($4 == "FILE") linked[$8] = 1; next }
        { name = $0; sub(".*/", "", name) } name in linked' - borrowed
}

# These need only a third of the libraries' objects.  The linker shows which: it
# first gets the plain ones, and each that it takes is then compiled here.
sanitize_only() { # PROGRAM...
    local used
    if [[ ! -e src/libqmcore.la ]]; then
        (cd "$QM_SRC" && find src -name '*.c') >borrowed
        borrow_objects <borrowed
    fi
    touch borrowed
    while :; do
        make -j"$JOBS" CFLAGS='-g1 -O0' "${LINKER[@]}" "$@"
        used=$(borrowed_in "$@")
        [[ -n $used ]] || break
        return_objects <<<"$used"
        grep -vxF "$used" borrowed >borrowed.new
        mv borrowed.new borrowed
    done
}

sanitize_all() {
    [[ ! -e borrowed ]] || return_objects <borrowed
    rm -f borrowed
    make -j"$JOBS" "${LINKER[@]}" check TESTS=
}

[[ -x $QM_SRC/configure && $QM_SRC/configure -nt $QM_SRC/configure.ac ]] ||
    "$QM_SRC/autogen.sh"
if [[ ${1:-} == sanitizers ]]; then
    # One made without fuzzers is of no use any more.
    ! grep -qs with-sanitizers "$QM_BUILD/asan/config.status" ||
        grep -q fuzzer-no-link "$QM_BUILD/asan/config.status" ||
        rm -rf "$QM_BUILD/asan"
    # Tests are written with gcc: what clang warns of does not end its build.
    configure_in "$QM_BUILD/asan" CC=clang-22 CFLAGS='-g -O1' \
        --disable-gcc-warnings \
        --with-sanitizers=address,undefined,fuzzer-no-link
    if [[ $# -gt 1 ]]; then sanitize_only "${@:2}"; else sanitize_all; fi
elif [[ ${1:-} == crash ]]; then
    # Several tests ask for it, and others are running its programs meanwhile.
    exec 9>"$QM_BUILD/crash.lock"
    flock 9
    [[ ! $QM_BUILD/crash/installed -nt $QM_DEST/usr/sbin/quickmigd ]] || exit 0
    configure_in "$QM_BUILD/crash" --enable-crash-points \
        --disable-gcc-warnings CFLAGS=-O1 "${PRECOMPILING[@]}"
    precompile_glib
    borrow_for_crash_points
    rm -rf dest
    cp -a "$QM_DEST" dest
    install_programs "$PWD/dest"
    touch installed
elif [[ ${1:-} == programs ]]; then
    configure_plain
    install_programs "$QM_DEST"
    make DESTDIR="$QM_DEST" install-data-hook # the libvirt hook
else
    configure_plain
    make -j"$JOBS" all
    make -j"$JOBS" "${LINKER[@]}" check TESTS=
    rm -rf "$QM_DEST"
    make install DESTDIR="$QM_DEST"
fi
