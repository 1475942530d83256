/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Looks after the working copies of VMs that are off
 * (engine/action/idle-copy.h): stores their edits, removes those that have lost
 * their right, and defines the VMs that no other node holds.  The work is a
 * task, because it may hang.
 */
#include "config.h"
#include <sys/stat.h>
#include <uuid/uuid.h>
#include <string.h>
#include <unistd.h>
#include "idle-copies.h"
#include "base/daemon.h"
#include "base/runtime.h"
#include "base/timeouts.h"
#include "engine/data/data-job.h"
#include "engine/action/idle-copy.h"
#include "engine/local.h"
#include "ops/remote/holder.h"
#include "ops/op.h"
#include "ops/lookup/vault-access.h"
#include "pacemaker/cib.h"
#include "pacemaker/model/cib-model.h"
#include "pacemaker/model/list.h"
#include "pacemaker/model/published.h"
#include "virt/summary-cache.h"

#define SWEEP_EVERY (20 * QM_S)
#define TRUST_S     120 /* a vault is read this often, should a message be lost */

static void
on_report(void *resource, qm_op_event event, const char *text)
{
    qm__info("%s: %s", (char *) resource, text);
}

/* Their UUIDs. */
static GArray *
list_copies(void)
{
    g_autofree char *path =
        g_build_filename(qm__state_dir(), "working-copies", NULL);
    GArray *copies = g_array_new(FALSE, FALSE, sizeof(uuid_t));
    uuid_t uuid;

    QM_EACH_FILE (name, path)
        if (uuid_parse(name, uuid) == 0 && qm__idle_exists(uuid))
            g_array_append_vals(copies, uuid, 1);
    return copies;
}

static const uint8_t *
uuid_at(const GArray *copies, guint i)
{
    return (const uint8_t *) copies->data + i * sizeof(uuid_t);
}

/* Our copy's summary, or another holder's name; NULL: that is outdated. */
static char *
recall(const uint8_t *uuid)
{
    g_autofree char *path = qm__vm_path(uuid, QM_NOTE_IDLE);
    struct stat st;

    return stat(path, &st) == 0 &&
                   ABS(g_get_real_time() / QM_S - st.st_mtime) < TRUST_S
               ? qm__note_read(uuid, QM_NOTE_IDLE)
               : NULL;
}

void
qm__idle_copies_expire(const uint8_t *uuid)
{
    g_autofree char *path = qm__vm_path(uuid, QM_NOTE_IDLE);

    (void) unlink(path);
}

/* Only of a VM that is meant to stay off: a claim could delay a start. */
static void
adopt(const qm_op_context *ctx, const qm_vm_ref *ref, const uint8_t *uuid,
      const qm_told *told, const char *self)
{
    g_autofree char *known = recall(uuid), *holder = NULL;
    g_autoptr(GError) why = NULL;
    qm_record record;

    if (qm__can_hold(told, known) ||
        (holder = qm__choose_holder(ctx, ref, told, &record)) == NULL ||
        qm__has_owner(&record))
        return;
    if (record.state == QM_STATE_OFF && strcmp(holder, self) == 0 &&
        qm__hold_here(ctx, ref, true, &why))
        return;
    if (why != NULL)
        qm__info("%s: %s", ref->resource, why->message);
    if (qm__runtime_prepare(uuid, NULL)) /* else it is only checked sooner */
        (void) qm__note_write(uuid, QM_NOTE_IDLE, holder, NULL);
}

static void
tend(qm_op_context *ctx, const qm_vm_ref *ref, const uint8_t *uuid,
     bool stopped)
{
    g_autofree char *summary = recall(uuid);
    g_autoptr(GError) why = NULL;

    if ((summary != NULL && stopped) || qm__hold_here(ctx, ref, false, &why))
        return;
    qm__info("%s: cannot check its working copy: %s", ref->resource,
             why->message);
    qm__idle_discard(uuid, ref->hypervisor);
}

/* Takes those out of @orphans that have a resource. */
static void
sweep(GArray *orphans)
{
    static const qm_op_callbacks callbacks = {.report = on_report};
    qm_op_context ctx = {.callbacks = &callbacks, .timeout = 20};
    g_autoptr(GPtrArray) all = NULL;
    g_autoptr(qm_told) told = NULL;
    g_autoptr(qm_cib) cib = NULL;
    bool any = orphans->len > 0;
    qm_node self;

    if (!any &&
        !qm__cib_may_match(
            "configuration//nvpair[@name='target-role' and @value!='Started']",
            qm__op_deadline(&ctx)))
        return;
    if (!qm__op_cib(&ctx, &cib, NULL) || !cib->quorum)
        return;
    QM_EACH (r, cib->primitives)
        any |= r->vm && qm__cib_is_stopped(cib, r);
    if (!any || !qm__this_node(&self, NULL) ||
        !qm__vm_refs_all(&ctx, &all, NULL))
        return;
    told = qm__told_read(cib);
    QM_EACH_IN (const qm_vm_ref, ref, all) {
        const qm_cib_rsc *r = qm__cib_primitive(cib, ref->resource);
        uuid_t uuid;

        if (r == NULL || ref->vault == NULL ||
            !qm__address_vm(ref->vault, uuid))
            continue;
        ctx.opaque = ref->resource;
        for (guint k = orphans->len; k-- > 0;)
            if (memcmp(uuid_at(orphans, k), uuid, sizeof uuid) == 0)
                g_array_remove_index(orphans, k);
        if (qm__idle_exists(uuid))
            tend(&ctx, ref, uuid, qm__cib_is_stopped(cib, r));
        else if (qm__cib_is_stopped(cib, r) && qm__cib_is_managed(cib, r))
            adopt(&ctx, ref, uuid, told, self.name);
    }
}

static void
discard(const GArray *copies)
{
    for (guint i = 0; i < copies->len; i++)
        qm__idle_discard(uuid_at(copies, i), NULL);
}

static bool
has_changed(virConnectPtr conn, const uint8_t *uuid)
{
    virDomainPtr domain = virDomainLookupByUUID(conn, uuid);
    g_autofree char *now =
        domain != NULL ? qm__domain_summary_cached(domain, false) : NULL;
    g_autofree char *recorded = recall(uuid);

    if (domain != NULL)
        (void) virDomainFree(domain);
    return recorded == NULL || g_strcmp0(now, recorded) != 0 ||
           qm__data_job_is_orphaned(uuid);
}

void
qm__idle_copies_poll(virConnectPtr conn)
{
    static int64_t due;
    g_autoptr(GArray) copies = NULL;

    if (qm__task_is_running(QM_TASK_IDLE_COPIES, ""))
        return;
    copies = list_copies();
    for (guint i = 0; i < copies->len; i++) {
        if (!qm__data_job_is_locked(uuid_at(copies, i)) &&
            has_changed(conn, uuid_at(copies, i))) {
            qm__idle_copies_expire(uuid_at(copies, i));
            due = 0;
        }
    }
    if (due > qm__now())
        return;
    due = qm__deadline_in(SWEEP_EVERY);
    (void) qm__task_start(QM_TASK_IDLE_COPIES, "", NULL); /* it logs */
}

/* One that began too late for qm__idle_copies_end() must define no VM. */
bool
qm__task_idle_copies(const char *subject, GError **error)
{
    g_autoptr(GArray) copies = list_copies();

    if (qm__daemon_runs())
        sweep(copies);
    discard(copies);
    return true;
}

void
qm__idle_copies_end(void)
{
    g_autoptr(GArray) copies = NULL;

    qm__task_kill(QM_TASK_IDLE_COPIES, "");
    copies = list_copies();
    discard(copies);
}
