/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * QEMU takes a disk's error policy and cache mode only when it starts.  A
 * migration to another node and back is the shortest pause.  A guest that no
 * node takes is saved and restored here.  Neither interrupts another resource,
 * and after any failure the VM is still protected.
 */
#include "config.h"
#include "interrupted.h"
#include "new-qemu.h"
#include "ops/move/move.h"
#include "pacemaker/cib.h"
#include "pacemaker/model/published.h"
#include "pacemaker/read-cache.h"
#include "pacemaker/rest.h"
#include "virt/remote-disks.h"
#include "virt/vm-busy.h"

#define REST_TIME (30 * QM_S) /* for a new VM's first monitor */

typedef qm_protect_result protection;

/* @ret: "disk vda: error_policy='stop'"; NULL: it lacks nothing. */
static bool
find_missing(const qm_op_context *ctx, qm_vm *vm, char **ret, GError **error)
{
    g_autofree char *live = NULL;
    g_auto(GStrv) lines = NULL;

    if (!qm__vm_live_xml(vm, qm__op_deadline(ctx), &live, error))
        return false;
    lines = qm__disks_deferred(ctx->connect, live, qm__op_deadline(ctx));
    *ret = lines[0] != NULL ? g_strjoinv("; ", lines) : NULL;
    return true;
}

static bool
has_other_node(const qm_cib *cib, const char *self)
{
    g_autoptr(qm_told) told = qm__told_read(cib);

    QM_EACH_STRING (n, qm__told_nodes(told))
        if (!qm__same(n, self) && qm__told_is_online(told, n))
            return true;
    return false;
}

bool
qm__protect_plan_new_qemu(protection *p, GError **error)
{
    g_autofree char *missing = NULL;
    g_autoptr(qm_cib) cib = NULL;

    if (!p->handover.in_place)
        return true;
    if (!find_missing(p->ctx, p->vm, &missing, error) ||
        !qm__op_cib(p->ctx, &cib, error))
        return false;
    if (missing == NULL)
        return true;
    if (p->plan->bound) {
        qm__op_warn(p->ctx,
                    "%s can be neither migrated nor saved, so it sees I/O "
                    "errors until its next boot (%s): use --restart, or later "
                    "quickmig reboot",
                    p->dom->name, missing);
        return true;
    }
    qm__handover_plan_new_qemu(
        p->ctx,
        &(qm_handover_guest){.vm = p->vm, .dom = p->dom, .rate = p->rate},
        !p->stays_put && has_other_node(cib, p->self.name), &p->handover);
    return true;
}

/* --- carrying it out ----------------------------------------------------- */

static const char *
id_of(const protection *p)
{
    return p->completed != NULL ? p->completed : p->plan->id;
}

/* A repeated command has no plan. */
static bool
was_left_half_done(protection *p)
{
    g_autofree char *missing = NULL;
    g_autoptr(qm_cib) cib = NULL;
    const qm_cib_rsc *r;

    if (!p->has_info || !qm__op_cib(p->ctx, &cib, NULL) ||
        (r = qm__cib_primitive(cib, p->completed)) == NULL ||
        !qm__cib_bool(qm__cib_meta(cib, r, "allow-migrate"), false) ||
        !qm__vm_open(p->ctx->connect, p->info.uuid, qm__op_deadline(p->ctx),
                     &p->vm, NULL) ||
        !find_missing(p->ctx, p->vm, &missing, NULL) || missing == NULL)
        return false;
    p->handover.new_qemu = has_other_node(cib, p->node)
                               ? QM_NEW_QEMU_BY_MIGRATION
                               : QM_NEW_QEMU_BY_SAVE;
    return true;
}

static bool
needs_new_qemu(protection *p)
{
    if (p->error != NULL || p->node == NULL)
        return false;
    return p->completed != NULL ? was_left_half_done(p)
                                : p->handover.new_qemu != QM_NEW_QEMU_NOT;
}

/* @home: to their own node; otherwise to any other.  Returns qm_move. */
static GArray *
migrate(const qm_op_context *ctx, const GPtrArray *vms, bool home)
{
    const qm_move_request each = {.only_migrate = true};
    GArray *moves = qm__batch_new();

    /* The moves report a cluster that stays busy. */
    (void) qm__cluster_await_rest(qm__deadline_in(REST_TIME), NULL);
    QM_EACH_IN (const protection, p, vms)
        qm__batch_add(moves, &each, id_of(p), home ? p->node : NULL);
    qm__op_move_all(ctx, moves, 0);
    for (guint i = 0; i < vms->len; i++) {
        const qm_move *m = &g_array_index(moves, qm_move, i);
        protection *p = vms->pdata[i];

        p->handover.pause_us += m->result.last.target.pause_ms * QM_MS;
    }
    return moves;
}

static void
migrate_back(const qm_op_context *ctx, const GPtrArray *away)
{
    g_autoptr(GArray) moves = migrate(ctx, away, true);

    for (guint i = 0; i < away->len; i++) {
        const qm_move *m = &g_array_index(moves, qm_move, i);
        protection *p = away->pdata[i];

        if (m->error != NULL)
            (void) qm__fail(&p->error, QM_ERROR_IO,
                            "%s is protected, but has not returned to %s: %s; "
                            "run: quickmig move %s %s",
                            id_of(p), p->node, m->error->message, id_of(p),
                            p->node);
    }
}

/* Leaves in @vms those that have not migrated. */
static void
migrate_there_and_back(const qm_op_context *ctx, GPtrArray *vms)
{
    g_autoptr(GArray) moves = migrate(ctx, vms, false);
    g_autoptr(GPtrArray) away = g_ptr_array_new();

    for (guint i = vms->len; i-- > 0;) {
        const qm_move *m = &g_array_index(moves, qm_move, i);
        protection *p = vms->pdata[i];

        if (m->error == NULL ||
            (m->result.node != NULL && !qm__same(m->result.node, p->node))) {
            p->handover.in_place = false;
            g_ptr_array_add(away, g_ptr_array_steal_index(vms, i));
        } else if (moves->len == 1) {
            qm__op_progress(ctx, "It cannot migrate: %s", m->error->message);
        }
    }
    if (away->len > 0)
        migrate_back(ctx, away);
}

/* If the restore fails, take-in resumes the guest as it was.  What stays saved
 * is restored by Pacemaker. */
static bool
save_and_restore(protection *p, GError **error)
{
    const char *id = id_of(p);
    qm_handover_state guest;
    bool ok;

    if (qm__op_cancelled(p->ctx))
        return qm__fail(error, QM_ERROR_CANCELLED, "interrupted");
    qm__op_progress(p->ctx, "Saving %s, and resuming it in a new QEMU", id);
    if (!qm__resource_hold(p->ctx, id, qm__op_move_deadline(p->ctx), error))
        return false;
    /* A failed migration may have ended in a stop and a start. */
    ok = qm__handover(p->ctx, "look", id, NULL, NULL, &guest, error) &&
         (guest == QM_HANDOVER_GATED ||
          qm__refuse(error, "it does not run on %s any more", p->node)) &&
         qm__handover(p->ctx, "put-by", id, NULL, NULL, &guest, error) &&
         qm__handover(p->ctx, "take-in", id, NULL, &p->handover, &guest, error);
    qm__resource_release_or_warn(p->ctx, id);
    p->handover.in_place &= !ok;
    return ok;
}

static void
finish_one(protection *p, bool try_migration)
{
    g_autoptr(GPtrArray) one = g_ptr_array_new();
    g_autoptr(qm_lock) journal = NULL;

    g_ptr_array_add(one, p);
    if (try_migration)
        migrate_there_and_back(p->ctx, one);
    if (one->len == 0)
        return;
    if ((p->completed == NULL &&
         !qm__protect_journal_begin(p, &journal, &p->error)) ||
        !save_and_restore(p, &p->error))
        (void) qm__fail_prefixed(&p->error,
                                 "%s is protected, but sees I/O errors until "
                                 "its next migration or start: ",
                                 id_of(p));
    if (journal != NULL)
        qm__protect_journal_end(id_of(p));
}

/* The other nodes may lack the capacity for all guests at once. */
void
qm__protect_new_qemus(const GPtrArray *wave)
{
    g_autoptr(GPtrArray) migrants = g_ptr_array_new();
    const qm_op_context *ctx = NULL;

    QM_EACH_IN (protection, p, wave) {
        if (p->request->dry_run && p->handover.new_qemu != QM_NEW_QEMU_NOT)
            p->handover.in_place = false;
        if (!needs_new_qemu(p))
            continue;
        if (p->handover.new_qemu == QM_NEW_QEMU_BY_SAVE) {
            finish_one(p, false);
            continue;
        }
        qm__op_progress(p->ctx, "Migrating %s to another node and back",
                        id_of(p));
        g_ptr_array_add(migrants, p);
        if (ctx == NULL || p->ctx->move_timeout > ctx->move_timeout)
            ctx = p->ctx;
    }
    if (migrants->len > 1)
        migrate_there_and_back(ctx, migrants);
    QM_EACH_IN (protection, p, migrants)
        finish_one(p, true);
}
