/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "ops/diagnose/cluster-status.h"
#include "engine/local.h"
#include "engine/outage/share-outage.h"
#include "pacemaker/cluster.h"
#include "share-status.h"

static qm_guest_health
query_stall(const qm_op_context *ctx, const char *resource, char **ret_text)
{
    g_autoptr(GHashTable) health = NULL;

    (void) qm__cluster_get_told(QM_ATTRIBUTE_HEALTH, qm__op_deadline(ctx),
                                &health, NULL); /* else unknown */
    return qm__vm_stall(health, resource, ret_text);
}

char *
qm__query_stall(const qm_op_context *ctx, const char *resource)
{
    char *text = NULL;

    if (resource != NULL)
        (void) query_stall(ctx, resource, &text);
    return text;
}

/* The VM's own node need not wait for a monitor's report. */
bool
qm__require_file_server(const qm_op_context *ctx, const char *resource,
                        GError **error)
{
    g_autofree char *vault = NULL, *text = NULL;
    uint8_t uuid[QM_UUID_LEN];

    if (qm__local_find(resource, &vault, NULL) && vault != NULL &&
        qm__address_vm(vault, uuid)) {
        g_autoptr(qm_mount) hung = qm__outage_of_vm(uuid, vault);

        if (hung == NULL)
            return true;
        text = qm__mount_outage_text(hung);
    } else if (query_stall(ctx, resource, &text) != QM_GUEST_NO_STORAGE) {
        return true;
    }
    return qm__refuse(error,
                      "%s cannot be saved, shut down or migrated now: %s; "
                      "restore access to the server first",
                      resource, text);
}
