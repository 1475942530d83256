/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Passes the calls on a pool to its backend.
 */
#include "config.h"
#include <stdlib.h>
#include <string.h>
#include "base/strv.h"
#include "vault-backend.h"
#include "vault-pool.h"

bool
qm__pool_is_possible(const qm_url *url)
{
    return qm__vault_backend(url)->pool != NULL;
}

/* Where the path ends, and a URL's options begin. */
static size_t
path_length(const char *address)
{
    return g_path_is_absolute(address) ? strlen(address)
                                       : strcspn(address, "?");
}

char *
qm__pool_address(const char *pool, const char *name)
{
    size_t length = path_length(pool);

    return g_strdup_printf("%.*s/%s%s", (int) length, pool, name,
                           pool + length);
}

bool
qm__pool_contains(const char *pool, const char *address)
{
    g_autofree char *path = g_strndup(address, path_length(address));
    g_autofree char *name = g_path_get_basename(path);
    g_autofree char *pooled = qm__pool_address(pool, name);

    return strcmp(pooled, address) == 0;
}

static bool
run_step(const qm_vault_params *params, size_t offset, int64_t deadline,
         GError **error)
{
    g_autoptr(qm_url) url = NULL;
    const qm_pool_ops *ops;
    qm_pool_step *step;

    if (!qm_url_parse(params->url, &url, error))
        return false;
    ops = qm__vault_backend(url)->pool;
    step = ops != NULL ? G_STRUCT_MEMBER(qm_pool_step *, ops, offset) : NULL;
    return step == NULL || step(url, params, deadline, error);
}

bool
qm__pool_init(const qm_vault_params *params, int64_t deadline, GError **error)
{
    return run_step(params, offsetof(qm_pool_ops, init), deadline, error);
}

bool
qm__vault_make(const qm_vault_params *params, int64_t deadline, GError **error)
{
    return run_step(params, offsetof(qm_pool_ops, make), deadline, error);
}

bool
qm__vault_remove(const qm_vault_params *params, int64_t deadline,
                 GError **error)
{
    return run_step(params, offsetof(qm_pool_ops, remove), deadline, error);
}

bool
qm__pool_names(const qm_vault_params *params, const char *suffix,
               int64_t deadline, GStrv *ret_names, GError **error)
{
    g_autoptr(GStrvBuilder) names = g_strv_builder_new();
    g_autoptr(qm_url) url = NULL;

    if (!qm_url_parse(params->url, &url, error))
        return false;
    if (!qm__pool_is_possible(url))
        return qm__fail(error, QM_ERROR_INVALID,
                        "%s is a LUN, which holds only one vault", url->text);
    if (!qm__vault_backend(url)->pool->list(url, params, suffix, deadline,
                                            names, error))
        return false;
    *ret_names = g_strv_builder_end(names);
    qsort(*ret_names, g_strv_length(*ret_names), sizeof(char *),
          qm__strv_compare);
    return true;
}
