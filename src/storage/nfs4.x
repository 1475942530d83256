/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The NFS 4.1 operations that manage a client's lease (RFC 8881, section 18),
 * for rpcgen.  Each call is a COMPOUND of one operation.  Replies are declared
 * only up to the last field that quickmig reads.
 */

enum nfs4_op {
    NFS4_EXCHANGE_ID = 42,
    NFS4_CREATE_SESSION = 43,
    NFS4_DESTROY_SESSION = 44,
    NFS4_SEQUENCE = 53,
    NFS4_DESTROY_CLIENTID = 57
};

struct nfs4_client {
    unsigned hyper id;
    unsigned sequence;
};

struct nfs4_session {
    opaque id[16];
};

struct nfs4_exchange {
    unsigned hyper verifier;
    string owner<1024>;
    unsigned flags;
    unsigned protection;      /* 0: none */
    unsigned implementations; /* an empty list */
};

struct nfs4_channel {
    unsigned padding;
    unsigned request_size;
    unsigned reply_size;
    unsigned cached_size;
    unsigned operations;
    unsigned slots;
    unsigned rdma<1>;
};

struct nfs4_create {
    nfs4_client client;
    unsigned flags;
    nfs4_channel fore;
    nfs4_channel back;
    unsigned callback_program;
    unsigned callback_flavors<1>; /* only AUTH_NONE, which has no body */
};

struct nfs4_sequence {
    nfs4_session session;
    unsigned sequence;
    unsigned slot;
    unsigned highest_slot;
    bool cache;
};

union nfs4_request switch (nfs4_op op) {
case NFS4_EXCHANGE_ID:
    nfs4_exchange exchange;
case NFS4_CREATE_SESSION:
    nfs4_create create;
case NFS4_DESTROY_SESSION:
    nfs4_session session;
case NFS4_SEQUENCE:
    nfs4_sequence sequence;
case NFS4_DESTROY_CLIENTID:
    unsigned hyper client;
};

struct nfs4_call {
    opaque tag<0>;
    unsigned minor;
    nfs4_request requests<1>;
};

struct nfs4_exchanged {
    unsigned status;
    nfs4_client client;
};

struct nfs4_created {
    unsigned status;
    nfs4_session session;
};

union nfs4_result switch (nfs4_op op) {
case NFS4_EXCHANGE_ID:
    nfs4_exchanged exchanged;
case NFS4_CREATE_SESSION:
    nfs4_created created;
default:
    void;
};

struct nfs4_success {
    opaque tag<0>;
    unsigned count;
    nfs4_result result;
};

union nfs4_reply switch (unsigned status) {
case 0:
    nfs4_success success;
default:
    void;
};
