/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_ISCSI_LOGIN_H
#define QM_ISCSI_LOGIN_H

/*
 * A login of our own over a connection that is there: sends, waits, answers,
 * until the session is in its full feature phase.
 */
#include "iscsi-text.h"

typedef struct {
    qm_login_terms terms;
    uint32_t cmd_sn;      /* of our first command */
    uint32_t max_cmd_sn;  /* last one that the target takes for now */
    uint32_t exp_stat_sn; /* next status that we expect */
} qm_login_session;

#define QM_LOGIN_PDU_MAX        8192 /* bytes of data in a login PDU */
#define QM_LOGIN_CLASS_REDIRECT 1

/* RFC 7143, 11.13.5: class << 8 | detail. */
enum {
    QM_LOGIN_AUTHENTICATION = 0x0201,
    QM_LOGIN_AUTHORIZATION = 0x0202,
    QM_LOGIN_NOT_FOUND = 0x0203,
    QM_LOGIN_REMOVED = 0x0204,
    QM_LOGIN_TOO_MANY = 0x0206,
    QM_LOGIN_UNAVAILABLE = 0x0301, /* LIO: no such target, or it is disabled */
    QM_LOGIN_NO_RESOURCES = 0x0302
};

/* What the target said when it refused. */
typedef struct {
    int status;     /* class << 8 | detail; 0: nothing was said */
    char *redirect; /* NULL: it does not want us elsewhere */
} qm_login_refusal;

/* @fd: connected, non-blocking.  On failure @ret_refusal is set; its redirect
 * is to be freed.  TIMEOUT, IO, INVALID, UNSUPPORTED, AUTH. */
bool qm__iscsi_login(int fd, const qm_login_identity *identity,
                     int64_t deadline, qm_login_session *ret_session,
                     qm_login_refusal *ret_refusal, GError **error);
/* Connects to "address:port" or "[address]:port", all of it numbers. */
bool qm__iscsi_connect(const char *portal, int64_t deadline, int *ret_fd,
                       GError **error);

/* For both initiators: */

/* Polls @fd.  TIMEOUT, IO. */
bool qm__iscsi_wait(int fd, short events, int64_t deadline, GError **error);
/* Sends all of @p.  TIMEOUT, IO. */
bool qm__iscsi_send(int fd, const uint8_t *p, size_t length, int64_t deadline,
                    GError **error);
/* Waits for the result of a non-blocking connect().  TIMEOUT, IO. */
bool qm__iscsi_await_connection(int fd, int64_t deadline, GError **error);
/* Reads a login response that is a refusal.  Sets @error; returns false. */
bool qm__iscsi_refused(const uint8_t *bhs, const char *text, size_t length,
                       qm_login_refusal *ret_refusal, GError **error);

#endif
