/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A node without quickmigd misses changes that are made elsewhere, and its copy
 * may name disks that the guest has left.  So whoever changes a definition sets
 * the node attribute quickmig-definition-UUID to "TIME:DIGEST".
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include "base/uuid-text.h"
#include "base/log.h"
#include "base/timeouts.h"
#include "pacemaker/cluster.h"
#include "definition-sync.h"
#include "hints/hints.h"
#include "engine/local.h"
#include "pacemaker/cluster-attributes.h"

#define PUBLISH_TIME (2 * QM_S)
/* Hex digits: too few to confirm a guess at a password in the XML. */
#define DIGEST_SHOWN 4

static char *
attribute_of(const qm_definition *d)
{
    return g_strconcat("quickmig-definition-", QM_UUID_TEXT(d->uuid), NULL);
}

/* A vault that was formatted under the guest that runs here knows less than
 * the copy. */
static bool
is_behind_guest(qm_vault *vault, const qm_definition *d)
{
    g_auto(qm_local) local = {0};

    return qm__local_read(qm_vault_get_url(vault), &local, NULL) &&
           (local.generation > d->record.generation ||
            memcmp(local.uuid, d->uuid, QM_UUID_LEN) != 0);
}

/* NULL: no copy was made. */
static qm_definition *
copy(qm_vault *vault, const char *resource)
{
    g_autoptr(qm_definition) d = NULL;
    g_autoptr(GError) why = NULL;

    /* Whoever needs the vault reports that it cannot be read. */
    if (!qm__definition_read(vault, resource, &d, NULL) ||
        is_behind_guest(vault, d))
        return NULL;
    if (!qm__definition_store(d, &why))
        qm__warning("%s: cannot keep a copy of its definition: %s", d->name,
                    why->message);
    return g_steal_pointer(&d);
}

void
qm__definition_sync(qm_vault *vault, const char *resource)
{
    qm__definition_free(copy(vault, resource));
}

void
qm__definition_announce(qm_vault *vault, const char *resource)
{
    g_autoptr(qm_definition) d = copy(vault, resource);

    if (d != NULL)
        qm__hints_changed(d->uuid, d->name, resource);
}

void
qm__definition_publish(qm_vault *vault, const char *resource)
{
    g_autoptr(qm_definition) d = copy(vault, resource);
    g_autofree char *name = NULL, *digest = NULL, *value = NULL;

    if (d == NULL)
        return;
    name = attribute_of(d);
    digest = qm__definition_digest(d);
    value = g_strdup_printf("%" PRIi64 ":%.*s", g_get_real_time(), DIGEST_SHOWN,
                            digest);
    /* It only backs up the message. */
    (void) qm__cluster_tell_private(name, value, qm__deadline_in(PUBLISH_TIME),
                                    NULL);
    qm__hints_changed(d->uuid, d->name, resource);
}

bool
qm__definition_newer_on(const qm_definition *d, int64_t deadline,
                        char **ret_node, GError **error)
{
    g_autofree char *name = attribute_of(d);
    g_autofree char *digest = qm__definition_digest(d);
    g_autoptr(GHashTable) values = NULL;
    int64_t latest = d->checked_s * QM_S;
    const char *found = NULL;
    gpointer node, value;
    GHashTableIter i;

    if (!qm__cluster_get_told(name, deadline, &values, error))
        return false;
    g_hash_table_iter_init(&i, values);
    while (g_hash_table_iter_next(&i, &node, &value)) {
        char *rest;
        int64_t time = g_ascii_strtoll(value, &rest, 10);

        if (*rest != ':' || time < latest)
            continue;
        latest = time;
        found = g_str_has_prefix(digest, rest + 1) ? NULL : node;
    }
    *ret_node = g_strdup(found);
    return true;
}

bool
qm__definition_restore(qm_vault *vault, const qm_record *record,
                       uint64_t generation, GError **error)
{
    g_autoptr(qm_definition) d =
        qm__definition_find(qm_vault_get_url(vault), NULL);

    if (d == NULL ||
        memcmp(d->uuid, qm_vault_get_info(vault)->uuid, QM_UUID_LEN) != 0 ||
        !qm__definition_is_newer(d, record))
        return true;
    return qm_vault_write_xml(vault, d->xml, error) &&
           qm__definition_write_notes(d, vault, generation, error);
}
