/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include "change.h"
#include "pool-config.h"
#include "vault/vault-pool.h"

#define SET    "quickmig-pools"
#define PREFIX "quickmig-pool-"

static void
free_pool(gpointer data)
{
    qm_pool *pool = data;

    g_free(pool->name);
    g_free(pool->address);
    g_free(pool);
}

GPtrArray *
qm__pools_of(const qm_cib *cib)
{
    GPtrArray *pools = g_ptr_array_new_with_free_func(free_pool);

    QM_EACH (a, cib->properties) {
        qm_pool *pool;

        if (!g_str_has_prefix(a->name, PREFIX))
            continue;
        pool = g_new(qm_pool, 1);
        pool->name = g_strdup(a->name + strlen(PREFIX));
        pool->address = g_strdup(a->value);
        g_ptr_array_add(pools, pool);
    }
    return pools;
}

const qm_pool *
qm__pool_named(const GPtrArray *pools, const char *name)
{
    QM_EACH_IN (const qm_pool, pool, pools)
        if (strcmp(pool->name, name) == 0)
            return pool;
    return NULL;
}

const qm_pool *
qm__pool_of_vault(const GPtrArray *pools, const char *address)
{
    for (guint i = 0; address != NULL && i < pools->len; i++)
        if (qm__pool_contains(((const qm_pool *) pools->pdata[i])->address,
                              address))
            return pools->pdata[i];
    return NULL;
}

bool
qm__pool_set(const char *name, const char *address, GError **error)
{
    g_autofree char *property = g_strconcat(PREFIX, name, NULL);
    g_autofree char *id = g_strconcat(SET "-", property, NULL), *xml = NULL;

    if (address == NULL)
        return qm__cib_remove("nvpair", id, error);
    xml = g_markup_printf_escaped(
        "<configuration><crm_config><cluster_property_set id=\"" SET "\">"
        "<nvpair id=\"%s\" name=\"%s\" value=\"%s\"/>"
        "</cluster_property_set></crm_config></configuration>",
        id, property, address);
    return qm__cib_apply(xml, error);
}
