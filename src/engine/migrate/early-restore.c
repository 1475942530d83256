/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * May the destination restore a guest before migrate_from?  One that Pacemaker
 * does not know of would lose its power at a shutdown.
 */
#include "config.h"
#include "engine/firmware/firmware.h"
#include "pacemaker/migration-history.h"
#include "transport.h"

const char *
qm__receive_reason_to_wait(qm_engine *e, const qm_message *offer)
{
    if (qm__firmware_is_taken(e))
        return "its TPM is in use until the source node has stopped it";
    if (qm__transport_kind(offer->job.direct)->uses_image &&
        qm__migration_seems_outdated(e->resource, offer->job.target,
                                     qm__engine_call(e, e->t.work)))
        return "the source's clock seems to be behind; synchronize the clocks";
    return NULL;
}
