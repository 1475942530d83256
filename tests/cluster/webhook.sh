# shellcheck shell=bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# A receiver of notifications on the lab's switch, sourced after lib.sh.
#
#   webhook_up                 it listens at $HOOK, until the lab ends
#   requests PATH              prints those that it has received, one a line
#   notified PATH PATTERN      waits for a message with this text

HOOK=http://10.78.0.254:8099

webhook_up() {
    touch "$QM_LAB_DIR/webhook.log"
    on sw setsid --fork "$QM_SRC/tests/lab/webhook" 10.78.0.254 8099 "$QM_LAB_DIR/webhook.log"
    lab_wait_until 20 on n1 curl --silent "$HOOK/ready" || die "the webhook does not listen"
}

requests() {
    jq --compact-output --arg path "$1" 'select(.path == $path)' "$QM_LAB_DIR/webhook.log"
}

has_message() {
    requests "$1" | jq --raw-output .text | grep -E "$2"
}

notified() {
    LAB_POLL=1 lab_wait_until 60 has_message "$@" || die "no message says \"$2\": $(requests "$1")"
}
