#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# What some targets demand: digests of headers and data, a login in which they
# prove themselves, too; and LUNs with large numbers.
# shellcheck source-path=SCRIPTDIR source=storage-functions.sh
. "${QM_SRC:?the source directory}/tests/functional/storage-functions.sh"
begin "$@"

URL=iscsi://127.0.0.1/$IQN/1
tgt_start
target "$TMPDIR/lun1" 64M

demand() { # PARAMETER VALUE
    tgtadm --lld iscsi --op update --mode target --tid 1 --name "$1" \
        --value "$2" || fail "cannot set $1"
}

transfers() { # WHAT INITIATOR: the one that is chosen
    uses "$2" acquire write A 0 8391168 flush check A 0 8391168 release
    QM_ISCSI_INITIATOR=builtin node 1 acquire write B 512 8391168 flush \
        check B 512 8391168 check A 0 512 release || fail "$1: the built-in initiator"
}

step "digests"
demand HeaderDigest CRC32C
transfers "headers" libiscsi
demand DataDigest CRC32C
transfers "headers and data" builtin
demand HeaderDigest None
transfers "data" builtin
grep -q digests=1 "$TMPDIR/uses" || fail "no data digests: $(<"$TMPDIR/uses")"
demand DataDigest None

step "LUN 300"
tgt_lun 1 300 "$TMPDIR/lun300" 16M
URL=iscsi://127.0.0.1/$IQN/300
transfers "LUN 300" libiscsi
[[ $(head -c 1 "$TMPDIR/lun300") == A ]] || fail "another LUN was written"

step "a target that proves itself"
tgtadm --lld iscsi --op new --mode account --user joe --password open-sesame-12
tgtadm --lld iscsi --op new --mode account --user me --password it-is-me-1234
tgtadm --lld iscsi --op bind --mode account --tid 1 --user joe
tgtadm --lld iscsi --op bind --mode account --tid 1 --user me --outgoing
URL=iscsi://joe@127.0.0.1/$IQN/1
printf 'open-sesame-12\nit-is-me-1234\n' >"$TMPDIR/both"
printf 'open-sesame-12\nsomebody-else\n' >"$TMPDIR/other"
LUN_TOOL_SECRET=$TMPDIR/both transfers "mutual CHAP" builtin
out=$(LUN_TOOL_SECRET=$TMPDIR/other node 0 login auth) ||
    fail "another target: $out"
grep -q "mutual CHAP failed" <<<"$out" || fail "$out"

step "a target that skips authentication"
tgtadm --lld iscsi --op unbind --mode account --tid 1 --user joe
tgtadm --lld iscsi --op unbind --mode account --tid 1 --user me --outgoing
out=$(LUN_TOOL_SECRET=$TMPDIR/both node 0 login auth) || fail "accepted: $out"
grep -q "skips authentication" <<<"$out" || fail "$out"
echo open-sesame-12 >"$TMPDIR/ours"
LUN_TOOL_SECRET=$TMPDIR/ours transfers "CHAP is not asked for" libiscsi
step "ok"
