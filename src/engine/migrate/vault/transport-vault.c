/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The memory is saved to the vault, and the destination reads it from there.
 * This needs no set-up, and the image survives the failure of either node.
 */
#include "config.h"
#include "base/fail.h"
#include "image/room.h"
#include "engine/access/vault/image-readers.h"
#include "engine/migrate/transport.h"

static bool
fits(const qm_engine *e, GError **error)
{
    const qm_vault_info *info = qm_vault_get_info(e->vault);

    if (info->image_capacity < e->dom->memory)
        return qm__fail(
            error, QM_ERROR_NO_SPACE,
            "make the vault larger: it has space for %" G_GUINT64_FORMAT
            " MiB, the VM's memory needs %" G_GUINT64_FORMAT " MiB (%s)",
            info->image_capacity >> 20, qm__room_to_save(e->dom->memory) >> 20,
            qm_vault_get_url(e->vault));
    return true;
}

static bool
choose(qm_engine *e, const qm_node *target, GError **error)
{
    g_autofree char *why = NULL;

    e->save.copy = QM_COPY_PAUSED;
    if (!fits(e, error) || !qm__readers_include(e, target, error) ||
        !qm__transport_may_run(e, &why, error))
        return false;
    if (why == NULL) {
        why = e->params.mode == QM_MODE_QUICK
                  ? g_strdup("mode=quick")
                  : qm__room_why_not_live(
                        qm_vault_get_info(e->vault)->image_capacity,
                        e->dom->memory);
        e->save.copy = why == NULL ? QM_COPY_LIVE : QM_COPY_ONCE;
    }
    if (e->migration.precopy && e->save.copy != QM_COPY_LIVE)
        return qm__fail(error, QM_ERROR_REFUSED, "%s", why);
    if (why != NULL && !qm__transport_may_pause(e, why, error))
        return false;
    qm__engine_report(e, "mode", "%s%s%s",
                      e->save.copy == QM_COPY_LIVE ? "live" : "quick",
                      why != NULL ? ": " : "", why != NULL ? why : "");
    return true;
}

const qm_transport qm__transport_vault = {
    .leaves_qemu = true,
    .choose = choose,
    .transfer = qm__engine_save_image,
    .receive = qm__receive_image,
};
