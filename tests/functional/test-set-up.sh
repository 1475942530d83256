#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# What an installation does besides copying files: a host without an initiator name
# gets one, and keeps whatever it has, also when it is done again.

# shellcheck source-path=SCRIPTDIR source=functions.sh
. "${QM_SRC:?the source directory}/tests/functional/functions.sh" || exit 1
isolate "$@"
requires_built contrib/set-up
mount -t tmpfs tmpfs /var/log
NAME=/etc/iscsi/initiatorname.iscsi
mode() {
    stat -c %a "$1"
}

set_up() {
    "$QM_BUILD/contrib/set-up" || fail "set-up: exit $?"
}

step "a new host"
rm -f $NAME
sed -i '/^quickmig:/d' /etc/passwd /etc/group /etc/shadow /etc/gshadow
set_up
name=$(<$NAME)
[[ $name =~ ^InitiatorName=iqn\.[0-9]{4}-[0-9]{2}\.[a-z.]+:.{8,}$ ]] ||
    fail "initiator name: $name"
[[ $(mode $NAME) == 600 ]] || fail "mode of $NAME"
grep -q '^quickmig:.*nologin$' /etc/passwd || fail "no user"
[[ $(mode /run/quickmig) == 711 ]] || fail "QEMU cannot pass /run/quickmig"
[[ $(mode /var/log/quickmig) == 700 ]] || fail "others can read the log"

step "again"
set_up
[[ $(<$NAME) == "$name" ]] || fail "another name: $(<$NAME)"

step "one that open-iscsi has yet to make, and two hosts"
echo 'GenerateName=yes' >$NAME
set_up
[[ $(<$NAME) == InitiatorName=* && $(<$NAME) != "$name" ]] || fail "$(<$NAME)"

step "an administrator's"
printf '# ours\n InitiatorName=iqn.2026-01.org.example:n1\n' >$NAME
set_up
grep -q example:n1 $NAME || fail "it was replaced: $(<$NAME)"

step "libvirt's AppArmor abstraction includes only the administrator's file"
rules=/etc/apparmor.d/local/abstractions/libvirt-qemu
rm -rf /etc/apparmor.d
mkdir -p "${rules%/*}"
printf '/theirs r,' >$rules
set_up
set_up
[[ $(<$rules) == $'/theirs r,\ninclude if exists <abstractions/libvirt-qemu.d>' ]] ||
    fail "the rules: $(<$rules)"
echo "ok"
