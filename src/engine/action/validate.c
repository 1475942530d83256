/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * validate-all: do the vault, the timeouts and the health check suit the VM?
 */
#include "config.h"
#include <inttypes.h>
#include "base/fail.h"
#include "base/log.h"
#include "virt/health.h"
#include "image/room.h"
#include "engine/migrate/transport.h"

/* The longest of save and restore, at the rate measured last. */
static void
advise_timeouts(qm_engine *e, int64_t timeout_ms)
{
    uint64_t rate = qm__engine_rate(e);
    int64_t need;

    if (rate == 0)
        return;
    need = (2 * qm__transfer_time(e->dom->memory, rate) + e->dom->teardown) /
               QM_S +
           60;
    if (timeout_ms > 0 && timeout_ms / 1000 < need)
        qm__warning("%s: raise the timeouts of start, stop, migrate_to and "
                    "migrate_from to at least %" PRIi64 " s; this action has "
                    "%" PRIi64 " s, for %" PRIu64 " MiB of memory at %.0f MB/s",
                    e->resource, need, timeout_ms / 1000, e->dom->memory >> 20,
                    (double) rate / 1e6);
}

bool
qm__engine_validate(qm_engine *e, int64_t timeout_ms, GError **error)
{
    const qm_vault_info *info = qm_vault_get_info(e->vault);

    if (!qm__engine_need_xml(e, error))
        return false;
    if (info->image_capacity < e->dom->memory &&
        qm__params_need_image(&e->params))
        return qm__fail(error, QM_ERROR_NO_SPACE,
                        "make the vault larger: it has space for %" PRIu64
                        " MiB, the VM's memory needs %" PRIu64 " MiB (%s)",
                        info->image_capacity >> 20,
                        qm__room_to_save(e->dom->memory) >> 20,
                        qm_vault_get_url(e->vault));
    advise_timeouts(e, timeout_ms);
    if (e->dom->has_agent || !qm__params_ping_agent(&e->params))
        return true;
    if (e->params.health_command != NULL)
        return qm__fail(error, QM_ERROR_UNSUPPORTED, "VM %s: %s", info->name,
                        qm__health_advice);
    qm__notice("%s: %s", e->resource, qm__health_advice);
    return true;
}
