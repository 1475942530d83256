/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A guest that is booted gets disks whose gates serve its own queues, where
 * that was asked for.  From then on its memory fits only such disks, wherever
 * it is continued.  So every node that is up has to know them: one of an
 * earlier version, or one that does not tell, leaves the guest behind NBD.
 */
#include "config.h"
#include <string.h>
#include "base/fail.h"
#include "domain/iscsi/vhost-disks.h"
#include "engine/engine-private.h"
#include "pacemaker/model/published.h"
#include "rating/facts.h"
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

/* @ret_why: why not; the caller frees. */
static bool
all_know(qm_engine *e, char **ret_why)
{
    g_autoptr(GHashTable) told = NULL;
    g_autoptr(GArray) nodes = NULL;
    g_autoptr(GError) why = NULL;
    GHashTableIter i;
    gpointer text;
    guint n = 0;

    if (!qm__cluster_attribute_managers(qm__engine_call(e, e->t.work), &nodes,
                                        &why) ||
        !qm__cluster_get_told(QM_TOLD_FACTS, qm__engine_call(e, e->t.work),
                              &told, &why)) {
        *ret_why = g_strdup(why->message);
        return false;
    }
    g_hash_table_iter_init(&i, told);
    while (g_hash_table_iter_next(&i, NULL, &text))
        n += qm__facts_have(text, QM_FEATURE_VHOST);
    if (n >= MAX(nodes->len, 1))
        return true;
    *ret_why =
        g_strdup_printf("%u of %u nodes do not report vhost-user support: is "
                        "quickmigd running, and quickmig up to date there?",
                        nodes->len - n, nodes->len);
    return false;
}

bool
qm__engine_has_queues(qm_engine *e)
{
    QM_EACH_IN (const qm_disk, disk, e->dom->disks) {
        qm_gate_status s;

        if (qm__gate_poll(qm__engine_uuid(e), disk->target,
                          qm__engine_call(e, e->t.work), &s, NULL) &&
            strcmp(s.protocol, "vhost-user") == 0)
            return true;
    }
    return false;
}

bool
qm__engine_target_knows(qm_engine *e, const qm_node *target, GError **error)
{
    g_autoptr(GHashTable) told = NULL;
    g_autoptr(GError) why = NULL;
    const char *text;

    if (!qm__cluster_get_told(QM_TOLD_FACTS, qm__engine_call(e, e->t.work),
                              &told, &why)) {
        qm__engine_report(e, "target", "%s", why->message);
        return true;
    }
    text = g_hash_table_lookup(told, target->name);
    if (qm__facts_have(text, QM_FEATURE_VHOST))
        return true;
    return qm__fail(
        error, QM_ERROR_UNSUPPORTED,
        "the guest was started with disk_protocol=vhost-user, and %s "
        "does not report support for it: is quickmigd running, and "
        "quickmig up to date there?",
        target->name);
}

/* NULL: as it is. */
static char *
with_queues(qm_engine *e, const char *xml)
{
    g_autofree char *why = NULL;
    g_autoptr(GError) error = NULL;
    char *out = NULL;

    if (!e->params.guest_queues || e->dom->disks->len == 0)
        return NULL;
    if (!all_know(e, &why))
        qm__engine_report(e, "disks", "behind NBD: %s", why);
    else if (!qm__domxml_for_queues(xml, can_serve, e, &out, &error))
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
