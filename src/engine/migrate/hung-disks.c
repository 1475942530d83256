/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * QEMU completes a guest's requests when it pauses it, and nothing can cancel
 * that.  So a migration does not begin while a disk hangs.
 */
#include "config.h"
#include "engine/engine-private.h"
#include "engine/definition/hotplug/iscsi/ungated-luns.h"
#include "virt/vm-ping.h"
#include "vault/vm-disks.h"

#define ANSWER_TIME (5 * QM_S)

/* A gate reports the state of its own session. */
static bool
is_gated(const qm_engine *e, const qm_disk *layer)
{
    return layer->gated && !qm__disk_is_direct(e, layer->target);
}

typedef struct {
    qm_vm *vm;
    const qm_disk *layer;
    qm_disk_host host;
    int64_t deadline; /* for libvirt's calls */
    GThread *thread;  /* NULL: the layer is not checked */
    bool hangs;
    GError *unchecked;
} ping;

/* Other errors are the guest's business, and do not hold up a pause. */
static gpointer
run_ping(gpointer data)
{
    ping *p = data;
    g_autoptr(GError) why = NULL;
    bool answered = true;

    if (qm__disk_ping(p->layer, &p->host, &why))
        return NULL;
    if (g_error_matches(why, QM_ERROR, QM_ERROR_UNSUPPORTED))
        (void) qm__vm_ping_disk(p->vm, p->layer->target, p->host.deadline,
                                p->deadline, &answered, &p->unchecked);
    p->hangs = !answered || g_error_matches(why, QM_ERROR, QM_ERROR_TIMEOUT);
    return NULL;
}

static void
begin_ping(qm_engine *e, qm_disk *layer, ping *p)
{
    qm_disk_host host = qm__engine_disk_host(e, e->t.work);

    (void) qm__disk_resolve(layer, &host, NULL); /* else QEMU is asked */
    host.deadline = MIN(qm__deadline_in(ANSWER_TIME), e->t.work);
    *p = (ping){.vm = e->vm,
                .layer = layer,
                .host = host,
                .deadline = qm__engine_call(e, e->t.end) + ANSWER_TIME};
    p->thread = g_thread_new("ping", run_ping, p);
}

/* All at once, so that the waits for slow disks overlap. */
bool
qm__disks_respond(qm_engine *e, GError **error)
{
    g_autoptr(GPtrArray) layers = NULL;
    g_autofree ping *pings = NULL;
    const qm_disk *hung = NULL;

    if (!qm__vm_disks(e->xml, e->sources, QM_DISKS_PLUGGED, &layers, error))
        return false;
    pings = g_new0(ping, layers->len);
    for (guint i = 0; i < layers->len; i++)
        if (!is_gated(e, layers->pdata[i]))
            begin_ping(e, layers->pdata[i], &pings[i]);
    for (guint i = 0; i < layers->len; i++) {
        ping *p = &pings[i];

        if (p->thread != NULL)
            (void) g_thread_join(p->thread);
        if (p->unchecked != NULL)
            qm__engine_report(e, "disks", "disk %s is not checked: %s",
                              p->layer->target, p->unchecked->message);
        g_clear_error(&p->unchecked);
        if (p->hangs && hung == NULL)
            hung = p->layer;
    }
    if (hung != NULL)
        g_set_error(error, QM_ERROR, QM_ERROR_TIMEOUT,
                    "disk %s (%s) does not respond, and the guest would freeze "
                    "during the migration: repair the storage first",
                    hung->target, hung->name);
    return hung == NULL;
}
