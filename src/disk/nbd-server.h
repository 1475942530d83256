/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_DISK_NBD_SERVER_H
#define QM_DISK_NBD_SERVER_H

/*
 * An NBD server on a thread of this process, for one client at a time.
 */
#include <quickmig/error.h>
#include "nbd-proto.h"

typedef struct qm_nbd_server qm_nbd_server;

/* The first member of its owner's struct. */
struct qm_nbd_server {
    /* Set by the owner. */
    nbd_export export;
    int listener;       /* non-blocking; the owner closes it */
    bool own_user_only; /* an abstract socket has no permissions */
    /* A valid read, write or write of zeroes.  A write is durable on return. */
    bool (*execute)(qm_nbd_server *s, const nbd_command_header *r, void *data,
                    GError **error);
    void (*client_left)(qm_nbd_server *s); /* may be NULL */

    GError *_Atomic
        error;       /* of the first request that failed; all later ones fail */
    GThread *thread; /* NULL: it was not started */
    int client;
    int stop; /* an eventfd */
};

bool qm__nbd_server_start(qm_nbd_server *s, GError **error);
/* For execute().  False: the server is to stop. */
bool qm__nbd_server_pause(const qm_nbd_server *s, int ms);
/* Waits for the current request.  The server need not have been started. */
void qm__nbd_server_stop(qm_nbd_server *s);

#endif
