/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include "attached-disks.h"
#include "storage/scsi/attached.h"
#include "vault/vault-storage.h"

void
qm__attached_disks_accept(qm_hardware *hardware)
{
    QM_EACH_IN (qm_obstacle, o, hardware->obstacles) {
        if (o->path == NULL || o->kind != QM_OBSTACLE_DOUBT ||
            !qm__attached_is_lun(o->path))
            continue;
        g_free(o->text);
        o->kind = QM_OBSTACLE_NOTE;
        o->text = g_strdup_printf("%s is a LUN that this host has attached: "
                                  "every node must see it under this name",
                                  o->path);
    }
    qm__hardware_sort(hardware);
}

unsigned
qm__attached_disks_count(const qm_domxml *dom)
{
    unsigned n = 0;

    QM_EACH_IN (const qm_disk, disk, dom->devices)
        n += qm__attached_is_lun(disk->path);
    return n;
}

/* By the LUN, which has many names. */
static bool
is_same(const char *path, const char *other)
{
    g_autoptr(qm_attached) a = NULL, b = NULL;

    return strcmp(path, other) == 0 ||
           (qm__attached_find(path, &a, NULL) &&
            qm__attached_find(other, &b, NULL) && a->wwid != NULL &&
            g_strcmp0(a->wwid, b->wwid) == 0);
}

bool
qm__attached_disks_check_vault(const qm_domxml *dom, const qm_url *vault,
                               GError **error)
{
    const char *device = qm__vault_device(vault);

    for (guint i = 0; device != NULL && i < dom->devices->len; i++) {
        const qm_disk *d = dom->devices->pdata[i];

        if (!is_same(d->path, device))
            continue;
        return qm__fail(
            error, QM_ERROR_INVALID,
            "disk %s (%s) is the vault's LUN: a vault needs a LUN of "
            "its own",
            d->target, d->path);
    }
    return true;
}
