/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include "change.h"
#include "pool-config.h"
#include "vault/vault-pool.h"

#define SET "quickmig-pools"

static const char *const prefixes[] = {
    [QM_POOL_ENTRY] = "quickmig-pool-",
    [QM_POOL_TRIAL] = "quickmig-trial-",
};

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
    const char *prefix = prefixes[QM_POOL_ENTRY];

    QM_EACH (a, cib->properties) {
        qm_pool *pool;

        if (!g_str_has_prefix(a->name, prefix))
            continue;
        pool = g_new(qm_pool, 1);
        pool->name = g_strdup(a->name + strlen(prefix));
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

char *
qm__pool_get(const qm_cib *cib, qm_pool_property which, const char *name)
{
    g_autofree char *property = g_strconcat(prefixes[which], name, NULL);

    return g_strdup(qm__cib_property(cib, property));
}

bool
qm__pool_set(qm_pool_property which, const char *name, const char *address,
             GError **error)
{
    g_autofree char *property = g_strconcat(prefixes[which], name, NULL);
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
