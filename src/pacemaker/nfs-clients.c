/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include "change.h"
#include "internal.h"
#include "nfs-clients.h"

#define ATTRIBUTE "quickmig-nfs-client"
#define SEPARATOR ";"

static void
free_client(void *data)
{
    qm_nfs_client *c = data;

    g_free(c->node);
    g_strfreev(c->owners);
    g_free(c->twin);
    g_free(c);
}

static const char *
published(const qm_cib *cib, const char *name)
{
    const char *value = qm__cib_permanent(cib, name, ATTRIBUTE);

    return value != NULL ? value : "";
}

static void
find_twin(const GPtrArray *clients, qm_nfs_client *c)
{
    QM_EACH_IN (const qm_nfs_client, other, clients)
        for (char **owner = c->owners; other != c && *owner != NULL; owner++)
            if (g_strv_contains((const char *const *) other->owners, *owner)) {
                c->twin = g_strdup(other->node);
                return;
            }
}

GPtrArray *
qm__nfs_clients(const qm_cib *cib)
{
    GPtrArray *clients = g_ptr_array_new_with_free_func(free_client);

    QM_EACH (state, cib->states) {
        qm_nfs_client *c;

        if (state->remote)
            continue;
        c = g_new0(qm_nfs_client, 1);
        c->node = g_strdup(state->name);
        c->owners = g_strsplit(published(cib, state->name), SEPARATOR, -1);
        c->online = state->online;
        c->down = !c->online && state->expected_down;
        g_ptr_array_add(clients, c);
    }
    QM_EACH_IN (qm_nfs_client, client, clients)
        find_twin(clients, client);
    return clients;
}

bool
qm__nfs_ending_enabled(const qm_cib *cib)
{
    return qm__cib_flag(cib, QM_NFS_SWITCH, true);
}

bool
qm__nfs_is_published(const qm_cib *cib, const char *node, GStrv owners)
{
    g_autofree char *value = g_strjoinv(SEPARATOR, owners);

    return strcmp(published(cib, node), value) == 0;
}

bool
qm__nfs_publish(const char *node, GStrv owners, int64_t deadline,
                GError **error)
{
    g_autofree char *value = g_strjoinv(SEPARATOR, owners);

    return qm__node_set_attribute(
        node, ATTRIBUTE, *value != '\0' ? value : NULL, deadline, error);
}
