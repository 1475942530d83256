/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The table of vault backends, and what they know of an address.
 */
#include "config.h"
#include "vault-backend.h"

/* The first that matches; the last one takes all other addresses. */
static const qm_backend_ops *const backends[] = {
    &qm__vault_dir_ops,
    &qm__vault_ceph_ops,
    &qm__vault_lun_ops,
};

const qm_backend_ops *
qm__vault_backend(const qm_url *url)
{
    size_t i = 0;

    while (i + 1 < G_N_ELEMENTS(backends) && !backends[i]->match(url))
        i++;
    return backends[i];
}

const char *
qm__vault_path(const qm_url *url)
{
    return url->dir;
}

const char *
qm__vault_directory(const qm_url *url)
{
    return qm__vault_backend(url)->in_file_system ? url->dir : NULL;
}

const char *
qm__vault_device(const qm_url *url)
{
    return qm__vault_backend(url)->in_file_system ? NULL : url->dir;
}

char *
qm__vault_server(const char *address)
{
    g_autoptr(qm_url) url = NULL;

    return qm_url_parse(address, &url, NULL)
               ? qm__vault_backend(url)->server(url)
               : NULL;
}

bool
qm__vault_inspect(const qm_vault_params *params, int64_t deadline,
                  qm_vault_space *ret, GError **error)
{
    g_autoptr(qm_url) url = NULL;

    return qm_url_parse(params->url, &url, error) &&
           qm__vault_backend(url)->inspect(url, params, deadline, ret, error);
}

bool
qm__vault_release(const qm_vault_params *params, int64_t deadline,
                  GError **error)
{
    g_autoptr(qm_url) url = NULL;
    const qm_backend_ops *ops;

    if (!qm_url_parse(params->url, &url, error))
        return false;
    ops = qm__vault_backend(url);
    return ops->release == NULL || ops->release(url, params, deadline, error);
}
