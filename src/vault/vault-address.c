/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "vault-address.h"
#include "vault-backend.h"

static bool
has(const char *address, const char *(*property)(const qm_url *url))
{
    g_autoptr(qm_url) url = NULL;

    return qm_url_parse(address, &url, NULL) && property(url) != NULL;
}

bool
qm__vault_has_path(const char *address)
{
    return has(address, qm__vault_path);
}

bool
qm__vault_in_file_system(const char *address)
{
    return has(address, qm__vault_directory);
}

bool
qm__vault_is_reserved(const char *address)
{
    g_autoptr(qm_url) url = NULL;

    return qm_url_parse(address, &url, NULL) &&
           qm__vault_backend(url)->release != NULL;
}

const char *
qm__vault_disk_kind(const char *address)
{
    g_autoptr(qm_url) url = NULL;

    return qm_url_parse(address, &url, NULL) ? qm__vault_backend(url)->disk_kind
                                             : NULL;
}
