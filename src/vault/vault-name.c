/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The superblock has one copy.  A name is written only where it has changed,
 * which is seldom, and all else in it stays as it was.
 */
#include "config.h"
#include <string.h>
#include "vault-backend.h"
#include "vault-format.h"
#include "vault-name.h"

bool
qm__vault_rename(qm_vault *vault, const char *name, GError **error)
{
    uint8_t buf[QM_SUPERBLOCK_SIZE];
    qm_vault_info info;

    if (name[0] == '\0' || strlen(name) >= QM_NAME_MAX)
        return qm__fail(error, QM_ERROR_INVALID,
                        "the VM's name has to have 1 to %d bytes",
                        QM_NAME_MAX - 1);
    if (!qm__vault_read_area(vault, QM_AREA_SUPERBLOCK, 0, buf, sizeof buf,
                             error) ||
        !qm__superblock_in(buf, &info, error))
        return false;
    if (strcmp(info.name, name) == 0)
        return true;
    memset(info.name, 0, sizeof info.name);
    g_strlcpy(info.name, name, sizeof info.name);
    qm__superblock_out(&info, buf);
    return qm__vault_write_area(vault, QM_AREA_SUPERBLOCK, 0, buf, sizeof buf,
                                error);
}
