/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Any member of haclient can join the group, so a reporter counts only once a
 * message has been opened with its node's key.  A packet has a part for each
 * recipient: its node ID, a length, and a letter (hints/seal.h).
 */
#include "config.h"
#include <corosync/cpg.h>
#include "base/codec.h"
#include "base/each.h"
#include "base/fail.h"
#include "base/runtime.h"
#include "base/timeouts.h"
#include "hints/seal.h"
#include "mesh.h"

#define GROUP     "quickmig-events"
#define PART_HEAD 8
#define SILENT    ((2 * QM_MESH_BEAT_S + 10) * QM_S)

struct qm_mesh {
    cpg_handle_t handle;
    int fd;
    uint32_t self;
    char *key_file;
    GPtrArray *peers; /* qm_mesh_peer */
    GQueue unsent;    /* GByteArray: corosync was busy */
    bool lacks_key;
    qm_mesh_callbacks callbacks;
};

static qm_mesh *
mesh_of(cpg_handle_t handle)
{
    void *context = NULL;

    (void) cpg_context_get(handle, &context); /* it is dispatching */
    return context;
}

static qm_mesh_peer *
find_peer(const qm_mesh *m, uint32_t id)
{
    QM_EACH_IN (qm_mesh_peer, p, m->peers)
        if (p->id == id)
            return p;
    return NULL;
}

static void
receive(qm_mesh *m, uint32_t node, uint32_t pid, const void *letter,
        size_t length)
{
    qm_mesh_peer *p = find_peer(m, node);
    g_autofree char *text = NULL;
    bool is_new;

    if (p == NULL || p->key == NULL ||
        (text = qm__letter_open(m->key_file, p->key, letter, length)) == NULL) {
        m->lacks_key = true;
        return;
    }
    is_new = p->pid != pid;
    p->pid = pid;
    p->heard_at = qm__now();
    m->callbacks.message(m->callbacks.opaque, p, text, is_new);
}

static void
on_packet(cpg_handle_t handle, const struct cpg_name *group, uint32_t node,
          uint32_t pid, void *data, size_t left)
{
    qm_mesh *m = mesh_of(handle);

    for (const uint8_t *part = data; m != NULL && left >= PART_HEAD;) {
        size_t length = qm__get32(part + 4);

        if (length > left - PART_HEAD)
            return;
        if (qm__get32(part) == m->self) {
            receive(m, node, pid, part + PART_HEAD, length);
            return;
        }
        part += PART_HEAD + length;
        left -= PART_HEAD + length;
    }
}

static void
lose(const qm_mesh *m, qm_mesh_peer *p)
{
    p->pid = 0;
    m->callbacks.left(m->callbacks.opaque, p);
}

static void
on_membership(cpg_handle_t handle, const struct cpg_name *group,
              const struct cpg_address *members, size_t n_members,
              const struct cpg_address *left, size_t n_left,
              const struct cpg_address *joined, size_t n_joined)
{
    qm_mesh *m = mesh_of(handle);

    for (size_t i = 0; m != NULL && i < n_left; i++) {
        qm_mesh_peer *p = find_peer(m, left[i].nodeid);

        if (p != NULL && p->pid == left[i].pid)
            lose(m, p);
    }
}

/* It lasts as long as the process. */
bool
qm__mesh_open(uint32_t self, const qm_mesh_callbacks *callbacks, qm_mesh **ret,
              GError **error)
{
    static const struct cpg_name group = {sizeof GROUP - 1, GROUP};
    cpg_callbacks_t ours = {on_packet, on_membership};
    g_autofree qm_mesh *m = g_new0(qm_mesh, 1);
    int64_t deadline = qm__deadline_in(SILENT);
    cs_error_t rc = cpg_initialize(&m->handle, &ours);

    if (rc == CS_OK && (rc = cpg_context_set(m->handle, m)) == CS_OK &&
        (rc = cpg_fd_get(m->handle, &m->fd)) == CS_OK)
        while ((rc = cpg_join(m->handle, &group)) == CS_ERR_TRY_AGAIN &&
               qm__poll_again(QM_S, deadline))
            continue;
    if (rc != CS_OK) {
        if (m->handle != 0)
            (void) cpg_finalize(m->handle); /* the caller tries again */
        return qm__fail(error, QM_ERROR_IO, "cannot join " GROUP ": %s",
                        cs_strerror(rc));
    }
    m->self = self;
    m->callbacks = *callbacks;
    m->key_file = g_build_filename(qm__state_dir(), QM_NODE_KEY_FILE, NULL);
    m->peers = g_ptr_array_new();
    *ret = g_steal_pointer(&m);
    return true;
}

int
qm__mesh_fd(const qm_mesh *m)
{
    return m->fd;
}

static bool
set_key(qm_mesh_peer *p, const char *key)
{
    bool is_new = g_strcmp0(p->key, key) != 0;

    g_free(p->key);
    p->key = g_strdup(key);
    return is_new;
}

bool
qm__mesh_configure(qm_mesh *m, const qm_cib *cib)
{
    bool is_new = false;

    QM_EACH (n, cib->nodes) {
        qm_mesh_peer *p = find_peer(m, n->id);

        if (n->remote || n->id == m->self)
            continue;
        if (p == NULL)
            g_ptr_array_add(m->peers, p = g_new0(qm_mesh_peer, 1));
        g_free(p->name);
        p->id = n->id;
        p->name = g_strdup(n->name);
    }
    QM_EACH_IN (qm_mesh_peer, p, m->peers)
        is_new |= set_key(p, qm__cib_permanent(cib, p->name, QM_NODE_KEY));
    m->lacks_key = false;
    return is_new;
}

bool
qm__mesh_lacks_key(const qm_mesh *m)
{
    return m->lacks_key;
}

static void
flush(qm_mesh *m)
{
    const GByteArray *packet;

    while ((packet = g_queue_peek_head(&m->unsent)) != NULL &&
           cpg_mcast_joined(m->handle, CPG_TYPE_AGREED,
                            &(struct iovec){packet->data, packet->len},
                            1) != CS_ERR_TRY_AGAIN)
        g_byte_array_unref(g_queue_pop_head(&m->unsent));
}

bool
qm__mesh_dispatch(qm_mesh *m)
{
    if (cpg_dispatch(m->handle, CS_DISPATCH_ALL) != CS_OK)
        return false;
    QM_EACH_IN (qm_mesh_peer, p, m->peers)
        if (p->pid != 0 && qm__passed(p->heard_at + SILENT))
            lose(m, p);
    flush(m);
    return true;
}

void
qm__mesh_send(qm_mesh *m, const qm_mesh_peer *to, const char *text)
{
    g_autoptr(GByteArray) packet = g_byte_array_new();

    QM_EACH_IN (const qm_mesh_peer, p, m->peers) {
        g_autoptr(GBytes) letter =
            p->key != NULL && (to == NULL || to == p)
                ? qm__letter_seal(m->key_file, p->key, text)
                : NULL;
        uint8_t head[PART_HEAD];

        if (letter == NULL)
            continue;
        qm__put32(head, p->id);
        qm__put32(head + 4, (uint32_t) g_bytes_get_size(letter));
        g_byte_array_append(packet, head, sizeof head);
        g_byte_array_append(packet, g_bytes_get_data(letter, NULL),
                            (guint) g_bytes_get_size(letter));
    }
    if (packet->len > 0)
        g_queue_push_tail(&m->unsent, g_steal_pointer(&packet));
    flush(m);
}

unsigned
qm__mesh_rank(const qm_mesh *m)
{
    unsigned rank = 0;

    QM_EACH_IN (const qm_mesh_peer, p, m->peers)
        rank += p->pid != 0 && p->id < m->self;
    return rank;
}
