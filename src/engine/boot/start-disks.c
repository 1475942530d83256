/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Decides whether this node may start a VM on the disks that the vault has
 * recorded.  Invariant: it never boots on older data unless told to.
 */
#include "config.h"
#include <errno.h>
#include <sys/stat.h>
#include "base/fail.h"
#include "base/refuse.h"
#include "base/share.h"
#include "engine/definition/disk-sources.h"
#include "engine/data/image-stamps.h"
#include "engine/data/journal.h"
#include "engine/engine-private.h"
#include "engine/fencing/file/fencing-file.h"
#include "engine/definition/hotplug/iscsi/ungated-luns.h"
#include "unrecorded-disks.h"

/* From now on the disks are what the vault's XML names. */
static bool
forget(qm_engine *e, GError **error)
{
    g_autoptr(qm_source_note) none = qm__source_note_new();

    none->generation = e->record.generation;
    none->snapshots = g_strdup(e->sources->snapshots);
    none->sized = e->sources->sized;
    qm__data_note_copy(&e->sources->data, &none->data);
    return qm__sources_write(e, none, error) && qm__sources_reload(e, error);
}

/* A server that hangs has not lost the file. */
static bool
is_here(const qm_disk *s)
{
    return !s->local || qm__path_access(s->source, R_OK) == 0 ||
           errno == ETIMEDOUT;
}

/* See find_obstacle().  After a shutdown @s is known to be the newest, but its
 * base may have been restored since. */
static bool
check_base(qm_engine *e, const qm_disk *s, char **ret_why,
           const char **ret_choice, GError **error)
{
    bool newest =
        e->sources->ended != 0 && e->sources->ended == e->record.generation;
    g_autofree char *base = NULL;

    if (e->sources->data.rewriting)
        return true;
    if (!qm__proof_changed_base(e, s, &base, error) ||
        (!newest && !qm__proof_holds(e, s, &newest, error)))
        return false;
    if (base != NULL && (newest || e->record.state == QM_STATE_SAVED)) {
        *ret_why = g_strdup_printf("disk %s: the base image %s has changed "
                                   "under the overlay %s",
                                   s->target, base, s->source);
        *ret_choice = "use --noted-disks if they still match, or boot without "
                      "the overlays";
    } else if (!newest) {
        *ret_why =
            g_strdup_printf("disk %s, last %s: perhaps that was merged "
                            "%s",
                            s->target, s->source,
                            base != NULL ? "or its base was restored"
                                         : "just before the VM was lost");
        *ret_choice = "if not, --noted-disks instead of";
    }
    return true;
}

/* @ret_why: why this node cannot start on the newest data; NULL: it can.
 * @ret_choice: what then: Pacemaker shows little more than that. */
static bool
find_obstacle(qm_engine *e, bool boot, char **ret_why, const char **ret_choice,
              GError **error)
{
    const qm_source_note *note = e->sources;
    const qm_disk *s =
        qm__source_note_bound(note, qm__cluster_self(e->cluster)->id);

    *ret_why = NULL;
    *ret_choice = "start it there, or accept older ones";
    if (s != NULL) {
        *ret_why = g_strdup_printf("disk %s, now %s: its newest data are on %s",
                                   s->target, s->source, note->node);
        return true;
    }
    for (guint i = 0; i < note->disks->len; i++) {
        s = note->disks->pdata[i];
        if (is_here(s))
            continue;
        *ret_why = g_strdup_printf("disk %s, now %s: that is not here",
                                   s->target, s->source);
        *ret_choice = "bring it back, or accept older data";
        return true;
    }
    for (guint i = 0; boot && *ret_why == NULL && i < note->disks->len; i++)
        if (!check_base(e, note->disks->pdata[i], ret_why, ret_choice, error))
            return false;
    return true;
}

/* Only of a VM that was lost: one that was stopped in order has its data on a
 * node that will be back. */
static bool
may_go_without(const qm_engine *e, bool boot)
{
    return boot && e->params.on_lost_snapshot == QM_FAILURE_BOOT &&
           e->record.state != QM_STATE_OFF && e->record.state != QM_STATE_SAVED;
}

static bool
judge(qm_engine *e, bool boot, GError **error)
{
    const char *vm = qm_vault_get_info(e->vault)->name, *choice;
    g_autofree char *why = NULL;

    if (!find_obstacle(e, boot, &why, &choice, error))
        return false;
    if (why == NULL)
        return qm__sources_keep(e, error);
    if (may_go_without(e, boot)) {
        qm__engine_report(e, "disks",
                          "%s: on_lost_snapshot=boot: booting on older data",
                          why);
        return forget(e, error);
    }
    return qm__refuse(error, "%s: %s: quickmig vault edit %s --old-disks", why,
                      choice, vm);
}

bool
qm__sources_are_sound(qm_engine *e, GError **error)
{
    g_autofree char *why = NULL;
    const char *choice;

    if (!find_obstacle(e, e->record.state == QM_STATE_OFF, &why, &choice,
                       error))
        return false;
    return why == NULL
               ? qm__stamps_check(e, error)
               : qm__refuse(error, "%s: %s: quickmig vault edit %s --old-disks",
                            why, choice, e->dom->name);
}

bool
qm__sources_would_start(qm_engine *e, GError **error)
{
    bool boot = e->record.state != QM_STATE_SAVED;
    g_autofree char *why = NULL;
    const char *choice;

    if (e->sources->disks->len == 0)
        return e->record.state == QM_STATE_SAVED || qm__stamps_check(e, error);
    if (e->sources->generation >= e->record.generation) {
        if (!find_obstacle(e, boot, &why, &choice, error))
            return false;
        if (why == NULL)
            return true;
        if (!may_go_without(e, boot))
            return qm__fail(error, QM_ERROR_REFUSED, "%s", why);
    }
    g_ptr_array_set_size(e->sources->disks, 0);
    return true;
}

static bool
concerns_boot(const qm_data_note *d)
{
    return d->journal != NULL || d->bases != NULL || d->tops != NULL;
}

static bool
follow_images(qm_engine *e, GError **error)
{
    return (e->sources->data.journal == NULL ||
            qm__engine_await_locks(e, true, error)) &&
           qm__journal_run(e, error) && qm__stamps_follow_images(e, error);
}

static bool
check_recorded(qm_engine *e, bool boot, GError **error)
{
    g_autoptr(qm_source_note) now = NULL;

    if (!qm__source_note_read(e->vault, &now, error))
        return qm__fail_prefixed(
            error, "cannot determine which disks are the newest: ");
    if (now->disks->len == 0 && now->added->len == 0 && now->unsure->len == 0 &&
        !(boot && concerns_boot(&now->data)) &&
        (e->sources == NULL ||
         (e->sources->disks->len == 0 && e->sources->unsure->len == 0)))
        return true;
    /* What was prepared knows nothing of it. */
    if (!qm__early_drop(e, error) || !qm__sources_reload(e, error) ||
        (boot &&
         (!qm__direct_before_boot(e, now, error) || !follow_images(e, error))))
        return false;
    if (e->sources->disks->len == 0 || now->generation >= e->record.generation)
        return judge(e, boot, error) && (!boot || qm__stamps_check(e, error));
    qm__engine_report(e, "disks",
                      "a node with an older quickmig has run the VM since a "
                      "snapshot was recorded: using the disks of its XML");
    return forget(e, error);
}

bool
qm__sources_may_start(qm_engine *e, bool boot, GError **error)
{
    return check_recorded(e, boot, error) &&
           (!boot || qm__unrecorded_check(e, error));
}
