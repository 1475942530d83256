/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <inttypes.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>
#include <corosync/cpg.h>
#include "base/fail.h"
#include "base/runtime.h"
#include "base/timeouts.h"
#include "channel.h"
#include "pacemaker/cluster-attributes.h"
#include "pacemaker/change.h"
#include "pacemaker/cib.h"
#include "hints/peer.h"
#include "hints/seal.h"
#include "pacemaker/node-keys.h"

#define RETRY_MS    20 /* under flow control, and while a key is published */
#define SEND_WITHIN (60 * QM_S)

struct qm_channel {
    GMutex mutex;
    cpg_handle_t handle;
    bool initialized;
    int fd;
    qm_seal *seal;
    uint32_t node, pid; /* the other side; pid 0: its hello has not come */
    qm_hello hello;
    GQueue in; /* GBytes, sealed */
    bool lost;
};

/* --- corosync ------------------------------------------------------------ */

static qm_channel *
channel_of(cpg_handle_t handle)
{
    void *context = NULL;

    return cpg_context_get(handle, &context) == CS_OK ? context : NULL;
}

static void
on_message(cpg_handle_t handle, const struct cpg_name *group, uint32_t node,
           uint32_t pid, void *data, size_t length)
{
    qm_channel *c = channel_of(handle);

    if (c == NULL || node != c->node)
        return;
    if (c->pid == 0 && length == sizeof c->hello) {
        memcpy(&c->hello, data, length);
        c->pid = pid;
    } else if (pid == c->pid) {
        g_queue_push_tail(&c->in, g_bytes_new(data, length));
    }
}

static void
on_membership(cpg_handle_t handle, const struct cpg_name *group,
              const struct cpg_address *members, size_t n_members,
              const struct cpg_address *left, size_t n_left,
              const struct cpg_address *joined, size_t n_joined)
{
    qm_channel *c = channel_of(handle);

    for (size_t i = 0; c != NULL && i < n_left; i++)
        c->lost |= left[i].nodeid == c->node && left[i].pid == c->pid;
}

static bool
again(cs_error_t rc, int64_t deadline)
{
    if (rc != CS_ERR_TRY_AGAIN || qm__passed(deadline))
        return false;
    (void) poll(NULL, 0, RETRY_MS);
    return true;
}

static bool
join(qm_channel *c, uint64_t id, int64_t deadline, GError **error)
{
    cpg_callbacks_t callbacks = {on_message, on_membership};
    struct cpg_name name = {0};
    cs_error_t rc;

    name.length = (uint32_t) g_snprintf(name.value, sizeof name.value,
                                        "quickmig-%" PRIx64, id);
    while (again(rc = cpg_initialize(&c->handle, &callbacks), deadline))
        ;
    c->initialized = rc == CS_OK;
    if (rc == CS_OK && (rc = cpg_context_set(c->handle, c)) == CS_OK &&
        (rc = cpg_fd_get(c->handle, &c->fd)) == CS_OK)
        while (again(rc = cpg_join(c->handle, &name), deadline))
            ;
    if (rc != CS_OK)
        g_set_error(error, QM_ERROR, QM_ERROR_IO,
                    "cannot join a process group of corosync: %s",
                    cs_strerror(rc));
    return rc == CS_OK;
}

static void
dispatch(qm_channel *c)
{
    c->lost |= cpg_dispatch(c->handle, CS_DISPATCH_ALL) != CS_OK;
}

/* Our own messages come back, and must not pile up in corosync. */
static void
send_bytes(qm_channel *c, const void *data, size_t length)
{
    struct iovec iov = {(void *) (uintptr_t) data, length};
    int64_t deadline = qm__deadline_in(SEND_WITHIN);
    cs_error_t rc;

    do {
        dispatch(c);
        rc = cpg_mcast_joined(c->handle, CPG_TYPE_AGREED, &iov, 1);
    } while (again(rc, deadline));
    c->lost |= rc != CS_OK;
}

static void
await_input(const qm_channel *c, int timeout_ms)
{
    struct pollfd p = {.fd = c->fd, .events = POLLIN};

    (void) poll(&p, 1, timeout_ms);
}

/* --- keys ---------------------------------------------------------------- */

/* The CIB's ACLs guard a permanent node attribute.  A transient one would prove
 * nothing: Pacemaker writes each update with the rights of its creator. */
typedef struct {
    char *node;      /* its name */
    char *permanent; /* NULL: not set */
} published_keys;

static void
clear_keys(published_keys *keys)
{
    g_free(keys->node);
    g_free(keys->permanent);
}
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(published_keys, clear_keys)

static bool
read_keys(uint32_t id, int64_t deadline, published_keys *ret, GError **error)
{
    g_autoptr(qm_cib) cib = NULL;
    const qm_cib_node *node = NULL;

    if (!qm__cib_load(deadline, &cib, error))
        return false;
    QM_EACH (n, cib->nodes)
        if (!n->remote && n->id == id)
            node = n;
    if (node == NULL)
        return qm__fail(error, QM_ERROR_NOT_FOUND,
                        "node %" PRIu32 " is not in the CIB", id);
    ret->node = g_strdup(node->name);
    ret->permanent = g_strdup(qm__attr(node->attributes, QM_NODE_KEY));
    return true;
}

static char *
key_text(const qm_hello *hello)
{
    return g_base64_encode(hello->key, sizeof hello->key);
}

static bool
publish_key(const qm_seal *seal, uint32_t self, int64_t deadline,
            GError **error)
{
    g_autofree char *key = key_text(qm__seal_hello(seal));
    g_auto(published_keys) own = {0};

    return read_keys(self, deadline, &own, error) &&
           (g_strcmp0(own.permanent, key) == 0 ||
            qm__node_key_publish(own.node, deadline, error));
}

static bool
await_hello(qm_channel *c, int64_t deadline, GError **error)
{
    for (dispatch(c); c->pid == 0; dispatch(c)) {
        if (c->lost || qm__passed(deadline))
            return qm__fail(error, QM_ERROR_TIMEOUT, "it does not answer");
        await_input(c, qm__remaining_ms(deadline));
    }
    return true;
}

static bool
check_key(qm_channel *c, int64_t deadline, GError **error)
{
    g_autofree char *key = key_text(&c->hello);

    do {
        g_auto(published_keys) other = {0};

        if (read_keys(c->node, deadline, &other, NULL) &&
            g_strcmp0(other.permanent, key) == 0)
            return qm__seal_meet(c->seal, &c->hello, error);
    } while (again(CS_ERR_TRY_AGAIN, deadline));
    return qm__fail(error, QM_ERROR_AUTH,
                    "its key does not match its node attribute " QM_NODE_KEY);
}

/* --- opening ------------------------------------------------------------- */

static qm_channel *
open_channel(uint64_t id, uint32_t node, bool caller, int64_t deadline,
             GError **error)
{
    g_autoptr(qm_channel) c = g_new0(qm_channel, 1);
    unsigned self = 0;

    g_mutex_init(&c->mutex);
    c->node = node;
    if (!qm__seal_new(NULL, caller, &c->seal, error) ||
        !join(c, id, deadline, error))
        return NULL;
    (void) cpg_local_get(c->handle, &self); /* 0 is not in the CIB */
    if (!publish_key(c->seal, self, deadline, error))
        return NULL;
    return g_steal_pointer(&c);
}

bool
qm__channel_call(uint32_t node, int64_t deadline, qm_channel **ret,
                 GError **error)
{
    qm_message m = {.kind = QM_MESSAGE_REQUEST, .job.target = node};
    g_autoptr(qm_channel) c = NULL;
    g_autoptr(qm_peer) peer = NULL;

    m.job.image_id = (uint64_t) g_random_int() << 16 ^ (uint64_t) getpid();
    if (!qm__peer_open(false, deadline, &peer, error))
        return false;
    if (!qm__peer_has_daemon(peer, node))
        return qm__fail(error, QM_ERROR_REFUSED,
                        "quickmigd does not run on it");
    c = open_channel(m.job.image_id, node, true, deadline, error);
    if (c == NULL)
        return false;
    qm__peer_send(peer, &m);
    if (!await_hello(c, deadline, error))
        return false;
    send_bytes(c, qm__seal_hello(c->seal), sizeof(qm_hello));
    if (!check_key(c, deadline, error))
        return false;
    *ret = g_steal_pointer(&c);
    return true;
}

bool
qm__channel_accept(uint64_t id, uint32_t node, int64_t deadline,
                   qm_channel **ret, GError **error)
{
    g_autoptr(qm_channel) c = open_channel(id, node, false, deadline, error);

    if (c == NULL)
        return false;
    send_bytes(c, qm__seal_hello(c->seal), sizeof(qm_hello));
    if (!await_hello(c, deadline, error) || !check_key(c, deadline, error))
        return false;
    *ret = g_steal_pointer(&c);
    return true;
}

void
qm__channel_close(qm_channel *c)
{
    if (c == NULL)
        return;
    if (c->initialized)
        (void) cpg_finalize(c->handle);
    g_queue_clear_full(&c->in, (GDestroyNotify) g_bytes_unref);
    qm__seal_free(c->seal);
    g_mutex_clear(&c->mutex);
    g_free(c);
}

/* --- messages ------------------------------------------------------------ */

void
qm__channel_send(qm_channel *c, GVariant *message)
{
    g_autoptr(GVariant) box =
        g_variant_ref_sink(g_variant_new_variant(message));
    g_autoptr(GMutexLocker) locker = g_mutex_locker_new(&c->mutex);
    g_autoptr(GBytes) sealed = qm__seal_wrap(c->seal, g_variant_get_data(box),
                                             g_variant_get_size(box));

    if (!c->lost)
        send_bytes(c, g_bytes_get_data(sealed, NULL), g_bytes_get_size(sealed));
}

static GVariant *
take_message(qm_channel *c)
{
    g_autoptr(GMutexLocker) locker = g_mutex_locker_new(&c->mutex);
    g_autoptr(GBytes) sealed = NULL, plain = NULL;
    g_autoptr(GVariant) box = NULL;

    dispatch(c);
    sealed = g_queue_pop_head(&c->in);
    if (sealed == NULL)
        return NULL;
    plain = qm__seal_unwrap(c->seal, g_bytes_get_data(sealed, NULL),
                            g_bytes_get_size(sealed));
    if (plain == NULL) {
        c->lost = true;
        return NULL;
    }
    box = g_variant_ref_sink(
        g_variant_new_from_bytes(G_VARIANT_TYPE_VARIANT, plain, FALSE));
    return g_variant_get_variant(box);
}

GVariant *
qm__channel_receive(qm_channel *c, int timeout_ms)
{
    GVariant *message = take_message(c);

    if (message != NULL || timeout_ms == 0 || qm__channel_lost(c))
        return message;
    await_input(c, timeout_ms);
    return take_message(c);
}

bool
qm__channel_lost(qm_channel *c)
{
    g_autoptr(GMutexLocker) locker = g_mutex_locker_new(&c->mutex);

    return c->lost && g_queue_is_empty(&c->in);
}
