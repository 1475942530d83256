#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 400
#
# A node failure and the loss of the quorum reach a webhook, beside one that hangs.  A backup
# is listed and cancelled from another node.  sim/scenarios/events.sim has the variations.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/tools.sh
. "$(dirname "$0")/tools.sh"
# shellcheck source=tests/cluster/webhook.sh
. "$(dirname "$0")/webhook.sh"

BACKUP=$SHARED/backup
TOKEN=/s3cr3t

step_https() {
    local pem=$QM_LAB_DIR/webhook.pem url=https://10.78.0.254:8443/tls
    openssl req -x509 -newkey ed25519 -nodes -subj /CN=webhook -keyout - \
        -addext subjectAltName=IP:10.78.0.254 >"$pem"
    on sw setsid --fork "$QM_SRC/tests/lab/webhook" 10.78.0.254 8443 "$QM_LAB_DIR/webhook.log" "$pem"
    eventually "it does not listen" on n1 curl --silent --cacert "$pem" "$url-ready"
    on n1 quickmig notify add $url
    refuses 1 certificate on n1 env "CURL_CA_BUNDLE=$pem" quickmig notify test
    for node in $NODES; do
        on "$node" sh -c "mkdir -p /etc/quickmig && echo 'cacert $pem' >/etc/quickmig/curlrc"
    done
    on n1 env HTTPS_PROXY=http://10.78.0.254:8099 quickmig notify test
    notified /tls test
    on n1 quickmig notify remove $url
}

step_receivers() {
    on n2 quickmig notify add "$HOOK/gone"
    refuses 1 'HTTP status 404' on n1 quickmig notify test
    prints 'delivery fails on n1' on n3 quickmig doctor || die "doctor does not warn"
    on n3 quickmig notify remove "$HOOK/gone"
    on n2 quickmig notify add --heartbeat "$HOOK/beat"
    eventually "no heartbeat" prints beat requests /beat
    on n2 quickmig notify add "$HOOK/hang"
    on n2 quickmig notify add "$HOOK$TOKEN"
}

step_jobs() {
    hang_backup true
    eventually "n2 does not list the backup" prints 'backup .*web .* n1 ' on n2 quickmig jobs
    refuses 4 'backup of web on n1 is in progress' on n3 quickmig snapshot create web s
    refuses 0 'backup of web on n1 is cancelled' on n2 quickmig cancel web
    is_refused wait $! || die "the backup claims success"
}

step_snapshot() {
    on n2 quickmig snapshot create web s
    omits 'outside quickmig' on n2 quickmig history web || die "our pause is not ours"
}

# n1 has sent the messages so far.
step_node_failure() {
    local began=$SECONDS
    lab kill n1
    notified $TOKEN 'n1 failed at .* and was fenced after'
    echo "shown: from a power loss to the webhook: $((SECONDS - began)) s"
    notified $TOKEN 'web was booted on n[23] after [0-9]+ s'
    notified $TOKEN 'web could not be backed up'
    prints 'n1 failed at' on n3 quickmig status || die "status does not show the incident"
}

step_quorum() {
    lab kill n2
    notified $TOKEN 'lost its quorum on n3'
}

step_secrets() {
    on n3 sh -c 'cibadmin --query && quickmig events && quickmig notify list' >"$QM_LAB_DIR/said"
    is_false grep -r $TOKEN "$QM_LAB_DIR/said" "$QM_LAB_DIR"/nodes/*/log || die "the token is shown"
}

cluster_up 3
webhook_up
qcow2_define n1 web --memory 96
on n1 virsh -q start web
protect n1 web
step_https
step_receivers
step_jobs
with_all step_snapshot
step_node_failure
with_all step_quorum
step_secrets
requests $TOKEN | jq --raw-output .text
