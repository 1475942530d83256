# shellcheck shell=bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# For tests of direct migration, sourced after lib.sh:
#
#   direct_up     the nodes reach each other by SSH; sets MIGRATION_URI
#   tls_up        certificates for QEMU and libvirt, which listens for TLS

# shellcheck source=tests/lab/ssh.sh
. "$QM_SRC/tests/lab/ssh.sh"

direct_up() {
    local node
    for node in $NODES; do
        on "$node" pgrep -x sshd >/dev/null || ssh_up "$node"
    done
    # shellcheck disable=SC2034 # for those who source this
    MIGRATION_URI="qemu+ssh://root@%n/system?command=$QM_LAB_DIR/ssh"
}

# One certificate for all names, and for both ends.
_make_certificates() { # DIR
    local names='' node new=(openssl req -x509 -days 2 -nodes -newkey ec
        -pkeyopt ec_paramgen_curve:prime256v1)
    for node in $NODES; do names+=",DNS:$node"; done
    mkdir -p "$1"
    "${new[@]}" -subj /CN=lab -keyout "$1/ca.key" -out "$1/ca.pem" \
        -addext keyUsage=critical,keyCertSign
    "${new[@]}" -subj /CN=node -keyout "$1/node.key" -out "$1/node.pem" \
        -CA "$1/ca.pem" -CAkey "$1/ca.key" -addext "subjectAltName=${names#,}" \
        -addext basicConstraints=critical,CA:FALSE \
        -addext keyUsage=digitalSignature,keyEncipherment \
        -addext extendedKeyUsage=serverAuth,clientAuth
}

tls_up() {
    local node dir=$QM_LAB_DIR/pki
    _make_certificates "$dir" 2>/dev/null || die "cannot make certificates"
    for node in $NODES; do
        # shellcheck disable=SC2016 # for the node's shell
        on "$node" sh -ec 'cd "$0"
            install -Dm644 ca.pem /etc/pki/CA/cacert.pem
            install -Dm644 ca.pem /etc/pki/qemu/ca-cert.pem
            for end in server client; do
                install -Dm644 node.pem /etc/pki/qemu/$end-cert.pem
                install -Dm640 -g libvirt-qemu node.key /etc/pki/qemu/$end-key.pem
                install -Dm644 node.pem /etc/pki/libvirt/${end}cert.pem
                install -Dm600 node.key /etc/pki/libvirt/private/${end}key.pem
            done' "$dir"
        lab libvirtd "$node" stop
        on "$node" libvirtd -d -l -p /run/libvirtd.pid
        lab_wait_until 20 on "$node" virsh -c "qemu+tls://$node/system" version ||
            die "libvirt on $node does not listen"
    done
}
