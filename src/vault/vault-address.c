/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "vault-address.h"
#include "vault-storage.h"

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
