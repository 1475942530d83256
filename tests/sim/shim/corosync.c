/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * corosync's client libraries, answered by simulator/corosync.py.
 */
#include "config.h"
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>
#include <corosync/cmap.h>
#include <corosync/cpg.h>
#include <corosync/quorum.h>
#include "wire.h"

typedef struct {
    char **answer; /* cmap: keys and values; quorum: the notification */
    const void *context;
    quorum_callbacks_t quorum;
    cpg_callbacks_t cpg;
    struct cpg_name group;
    int fd; /* cpg: events arrive here */
} client;

#define CLIENT(handle) ((client *) (uintptr_t) (handle))

static cs_error_t
result(int status)
{
    return status == 0        ? CS_OK
           : status == EEXIST ? CS_ERR_EXIST
                              : CS_ERR_LIBRARY;
}

static cs_error_t
finalize(uint64_t handle)
{
    (void) close(CLIENT(handle)->fd);
    free(CLIENT(handle)->answer);
    free(CLIENT(handle));
    return CS_OK;
}

static cs_error_t
initialize(const char *call, client initial, uint64_t *ret_handle)
{
    client *c = malloc(sizeof *c);

    *c = initial;
    c->fd = sim_send(FIELDS(call));
    c->answer = sim_receive(c->fd, true);
    if (c->answer == NULL || atoi(c->answer[0]) != 0) {
        (void) finalize((uintptr_t) c);
        return CS_ERR_LIBRARY;
    }
    *ret_handle = (uintptr_t) c;
    return CS_OK;
}

cs_error_t cmap_finalize(cmap_handle_t) __attribute__((alias("finalize")));
cs_error_t quorum_finalize(quorum_handle_t) __attribute__((alias("finalize")));
cs_error_t cpg_finalize(cpg_handle_t) __attribute__((alias("finalize")));

/* --- cmap ---------------------------------------------------------------- */

cs_error_t
cmap_initialize(cmap_handle_t *ret)
{
    return initialize("corosync.cmap", (client){0}, ret);
}

cs_error_t
cmap_get_string(cmap_handle_t handle, const char *key, char **ret)
{
    for (char **pair = CLIENT(handle)->answer + 1; *pair != NULL; pair += 2)
        if (strcmp(pair[0], key) == 0) {
            *ret = strdup(pair[1]);
            return CS_OK;
        }
    return CS_ERR_NOT_EXIST;
}

cs_error_t
cmap_get_uint32(cmap_handle_t handle, const char *key, uint32_t *ret)
{
    char *text;

    if (cmap_get_string(handle, key, &text) != CS_OK)
        return CS_ERR_NOT_EXIST;
    *ret = (uint32_t) atoi(text);
    free(text);
    return CS_OK;
}

cs_error_t
cmap_get_uint8(cmap_handle_t handle, const char *key, uint8_t *ret)
{
    uint32_t value = 0;
    cs_error_t rc = cmap_get_uint32(handle, key, &value);

    *ret = (uint8_t) value;
    return rc;
}

cs_error_t
cmap_initialize_map(cmap_handle_t *ret, cmap_map_t map)
{
    return cmap_initialize(ret);
}

/* --- quorum -------------------------------------------------------------- */

cs_error_t
quorum_initialize(quorum_handle_t *ret, quorum_callbacks_t *callbacks,
                  uint32_t *ret_type)
{
    *ret_type = QUORUM_SET;
    return initialize("corosync.quorum", (client){.quorum = *callbacks}, ret);
}

cs_error_t
quorum_context_set(quorum_handle_t handle, const void *context)
{
    CLIENT(handle)->context = context;
    return CS_OK;
}

cs_error_t
quorum_context_get(quorum_handle_t handle, const void **ret)
{
    *ret = CLIENT(handle)->context;
    return CS_OK;
}

cs_error_t
quorum_trackstart(quorum_handle_t handle, unsigned flags)
{
    client *c = CLIENT(handle);

    free(c->answer);
    c->answer = sim_call(FIELDS("corosync.members"));
    return result(atoi(c->answer[0]));
}

cs_error_t
quorum_dispatch(quorum_handle_t handle, cs_dispatch_flags_t how)
{
    const client *c = CLIENT(handle);
    uint32_t members[CPG_MEMBERS_MAX], n = 0;

    for (char **id = c->answer + 2; *id != NULL; id++)
        members[n++] = (uint32_t) atoi(*id);
    c->quorum.quorum_notify_fn(handle, (uint32_t) atoi(c->answer[1]), 1, n,
                               members);
    return CS_OK;
}

/* --- cpg: the answer is the client's number and the node's ID ------------ */

cs_error_t
cpg_initialize(cpg_handle_t *ret, cpg_callbacks_t *callbacks)
{
    return initialize("corosync.cpg", (client){.cpg = *callbacks}, ret);
}

cs_error_t
cpg_context_set(cpg_handle_t handle, void *context)
{
    return quorum_context_set(handle, context);
}

cs_error_t
cpg_context_get(cpg_handle_t handle, void **ret)
{
    return quorum_context_get(handle, (const void **) ret);
}

cs_error_t
cpg_fd_get(cpg_handle_t handle, int *ret)
{
    *ret = CLIENT(handle)->fd;
    return CS_OK;
}

cs_error_t
cpg_local_get(cpg_handle_t handle, unsigned *ret)
{
    *ret = (unsigned) atoi(CLIENT(handle)->answer[2]);
    return CS_OK;
}

cs_error_t
cpg_join(cpg_handle_t handle, const struct cpg_name *group)
{
    client *c = CLIENT(handle);

    c->group = *group;
    return result(sim_status(
        FIELDS("corosync.join", c->answer[1], group->value, NUMBER(getpid()))));
}

cs_error_t
cpg_membership_get(cpg_handle_t handle, struct cpg_name *group,
                   struct cpg_address *ret_members, int *ret_n)
{
    sim_reply r = sim_call(FIELDS("corosync.group", group->value));

    if (atoi(r[0]) != 0)
        return CS_ERR_LIBRARY;
    for (*ret_n = 0; r[*ret_n + 1] != NULL; ++*ret_n)
        ret_members[*ret_n] =
            (struct cpg_address){.nodeid = (uint32_t) atoi(r[*ret_n + 1])};
    return CS_OK;
}

/* Fields have no NUL, so each byte travels as two letters. */
cs_error_t
cpg_mcast_joined(cpg_handle_t handle, cpg_guarantee_t guarantee,
                 const struct iovec *iov, unsigned n)
{
    const uint8_t *data = iov->iov_base;
    char *text = calloc(2, iov->iov_len + 1);
    int status;

    if (n != 1)
        sim_unsupported("a message in several parts");
    for (size_t i = 0; i < iov->iov_len; i++) {
        text[2 * i] = (char) ('a' + data[i] / 16);
        text[2 * i + 1] = (char) ('a' + data[i] % 16);
    }
    status =
        sim_status(FIELDS("corosync.send", CLIENT(handle)->answer[1], text));
    free(text);
    return result(status);
}

/* An event is a node, a process, and its message; none if it has left. */
static void
deliver(cpg_handle_t handle, char **event)
{
    const client *c = CLIENT(handle);
    struct cpg_address from = {.nodeid = (uint32_t) atoi(event[0]),
                               .pid = (uint32_t) atoi(event[1])};
    char *data = event[2];
    size_t n;

    if (data == NULL) {
        c->cpg.cpg_confchg_fn(handle, &c->group, NULL, 0, &from, 1, NULL, 0);
        return;
    }
    for (n = 0; data[2 * n] != '\0'; n++)
        data[n] = (char) ((data[2 * n] - 'a') * 16 + data[2 * n + 1] - 'a');
    c->cpg.cpg_deliver_fn(handle, &c->group, from.nodeid, from.pid, data, n);
}

cs_error_t
cpg_dispatch(cpg_handle_t handle, cs_dispatch_flags_t how)
{
    for (;;) {
        sim_reply event = sim_receive(CLIENT(handle)->fd, false);

        if (event == NULL)
            return CS_OK;
        deliver(handle, event);
    }
}
