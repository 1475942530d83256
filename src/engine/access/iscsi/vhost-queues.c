/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A guest that is booted gets disks whose gates serve its own queues, where
 * that was asked for.  From then on its memory fits only such disks, wherever
 * it is continued.
 */
#include "config.h"
#include <string.h>
#include "base/fail.h"
#include "domain/iscsi/vhost-disks.h"
#include "engine/engine-private.h"
#include "gate-client.h"

static bool
can_serve(void *opaque, const char *target)
{
    qm_engine *e = opaque;
    qm_gate_status s;

    return qm__gate_poll(qm__engine_uuid(e), target,
                         qm__engine_call(e, e->t.work), &s, NULL) &&
           s.vhost;
}

/* NULL: as it is. */
static char *
with_queues(qm_engine *e, const char *xml)
{
    g_autoptr(GError) error = NULL;
    char *out = NULL;

    if (!e->params.guest_queues || e->dom->disks->len == 0)
        return NULL;
    if (!qm__domxml_for_queues(xml, can_serve, e, &out, &error))
        qm__engine_report(e, "disks", "behind NBD: %s", error->message);
    return out;
}

bool
qm__engine_create(qm_engine *e, const char *xml, bool paused, GError **error)
{
    g_autofree char *queues = with_queues(e, xml);
    g_autoptr(GError) why = NULL;

    if (queues == NULL)
        return qm__vm_create(e->vm, xml, paused, e->t.work, error);
    if (qm__vm_create(e->vm, queues, paused, e->t.work, &why))
        return true;
    if (g_error_matches(why, QM_ERROR, QM_ERROR_TIMEOUT) ||
        g_error_matches(why, QM_ERROR, QM_ERROR_BUSY))
        return qm__propagate(error, &why);
    qm__engine_report(e, "disks", "behind NBD, since this failed: %s",
                      why->message);
    return qm__vm_create(e->vm, xml, paused, e->t.work, error);
}
