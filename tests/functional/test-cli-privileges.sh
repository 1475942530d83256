#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# extended
#
# For a plain user and for a member of haclient, every command either works or says
# that it needs root.

# shellcheck source-path=SCRIPTDIR source=cli-functions.sh
. "${QM_SRC:?the source directory}/tests/functional/cli-functions.sh" || exit 1
requires setpriv getent
getent group haclient >/dev/null || skip "no group haclient"
begin "$@"

# The build directory may be closed to other users.
mkdir /run/bin
for program in "$QUICKMIG" "$QM_PCMK_PROGRAM"; do
    cp "$program" /run/bin
done
export QM_PCMK_PROGRAM=/run/bin/quickmig-pcmk

user() {
    setpriv --reuid 12345 --regid 12345 --clear-groups /run/bin/quickmig "$@"
}

operator() {
    setpriv --reuid 12345 --regid 12345 --groups haclient /run/bin/quickmig "$@"
}

# With as many arguments as the command takes.
needs_root() { # WHO COMMAND
    local words arguments=() code=2
    read -ra words <<<"$2"
    while [[ $code -eq 2 && ${#arguments[@]} -lt 4 ]]; do
        code=0
        "$1" "${words[@]}" "${arguments[@]}" >out 2>err </dev/null || code=$?
        arguments+=(web)
    done
    [[ $code -eq 1 && ! -s out &&
        $(<err) == "quickmig: $2 needs root privileges: run it as root or with sudo" ]] ||
        fail "$1, $2: exit code $code: $(cat out err)"
}

step "every command"
expect 0 user --help
mapfile -t commands < <(sed -nE 's/^  ([a-z]+( [a-z][a-z-]*)?) .*/\1/p' out)
[[ ${#commands[@]} -ge 29 ]] || fail "only ${#commands[@]} commands in: $OUT"
for command in "${commands[@]}"; do
    needs_root user "$command"
    [[ $command == capacity ]] || needs_root operator "$command"
done
expect 0 user drain --help
expect 1 operator doctor --json
json '.error.code == "auth"'

step "a vault in the user's own directory"
install -d -o 12345 /run/dir/own
domain_xml web "$UUID_A" 64 >web.xml
chmod 644 web.xml
expect 0 user vault create /run/dir/own --xml web.xml
expect 0 user vault show /run/dir/own
expect 0 user history /run/dir/own
expect 0 user status --vault /run/dir/own --json
json '.vms[0].state == "OFF"'
refuse 1 "needs root" user vault show /run/dir
refuse 1 "needs root" user status /run/dir/own web

QM_RUN_DIR=/run/dir/own/run expect 0 user vault edit /run/dir/own --xml web.xml

step "another hypervisor"
expect 0 user discover test:///default
refuse 1 "needs root" user discover qemu:///system
echo PASS
