/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Order: the resource enters maintenance, the guest is saved and resumed
 * without gates, then the resource is deleted or becomes a VirtualDomain again.
 * A deleted resource must not appear active, or Pacemaker would stop the guest
 * that now belongs to libvirt.  So every node probes it while the guest is
 * saved.  libvirt has no definition to boot until the record is OFF.
 *
 * A guest without gates keeps its QEMU instead, and the agent ignores that stop
 * (engine/action/in-place.h).
 */
#include "config.h"
#include <string.h>
#include "base/crash.h"
#include "base/timeouts.h"
#include "engine/action/adopt.h"
#include "config-file.h"
#include "unprotect-running.h"
#include "ops/handover/handover.h"
#include "ops/check/preflight.h"
#include "ops/cluster/resource-wait.h"
#include "ops/protect/protect-running.h"
#include "ops/handover/snapshot-transfer.h"
#include "pacemaker/edit/temporary.h"
#include "pacemaker/rest.h"
#include "ops/lookup/resource-defaults.h"

typedef qm_unprotect_result removal;

/* --- libvirt ------------------------------------------------------------- */

static bool
undefine(const removal *l, GError **error)
{
    g_autoptr(qm_vm) vm = NULL;

    return qm__op_open_vm(l->ctx, l->target->hypervisor, l->info.uuid, &vm,
                          error) &&
           qm__protect_undefine(l->ctx, vm, l->before, error);
}

static bool
define(const removal *l, bool boot, GError **error)
{
    g_autoptr(qm_vm) vm = NULL;

    if (!qm__op_open_vm(l->ctx, l->target->hypervisor, l->info.uuid, &vm,
                        error) ||
        !qm__vm_define(vm, l->xml, qm__op_deadline(l->ctx), error))
        return false;
    QM_CRASH_POINT("defined");
    qm__snapshots_export(l->ctx, l->target->vault, l->target->hypervisor);
    return !boot ||
           qm__vm_start_defined(vm, qm__op_move_deadline(l->ctx), error);
}

/* --- the resource -------------------------------------------------------- */

static bool
restore_resource(const removal *l, GError **error)
{
    g_autoptr(qm_cib) cib = NULL;
    g_autoptr(qm_draft) d = NULL;

    if (!qm__draft_load(qm__op_deadline(l->ctx), &cib, &d, error))
        return false;
    if (!qm__vd_restore(d, l->target->resource, error))
        return false;
    qm__temporary_delay_shutdowns(d, cib, l->target->resource);
    return qm__draft_commit(d, error);
}

/* @node: where it runs; NULL: nowhere. */
static bool
return_resource(const removal *l, const char *node, GError **error)
{
    if (!qm__config_files_write(l, error) || !restore_resource(l, error))
        return false;
    QM_CRASH_POINT("resource-replaced");
    if (!qm__reprobe(l->ctx, l->target->resource, l->before->provider, node,
                     qm__op_move_deadline(l->ctx), error))
        return false;
    QM_CRASH_POINT("resource-probed");
    if (!qm__resource_release(l->target->resource, error))
        return false;
    QM_CRASH_POINT("resource-managed");
    return true;
}

static bool
is_probed_stopped(const removal *l)
{
    g_autoptr(qm_cib) cib = NULL;
    const qm_expected_probe nowhere = {.id = l->target->resource};
    bool done;

    return qm__op_cib(l->ctx, &cib, NULL) &&
           qm__check_expected(cib, &nowhere, &done, NULL) && done;
}

/* --- the guest ----------------------------------------------------------- */

static bool
tell(const removal *l, qm_handover_state guest, GError **error)
{
    const char *id = l->target->resource;

    if (guest == QM_HANDOVER_GATED && qm__resource_release(id, NULL))
        g_prefix_error(error, "%s stays as it is: ", l->info.name);
    else
        g_prefix_error(error,
                       "%s %s, and Pacemaker does not manage it; fix this, "
                       "then repeat the command: ",
                       l->info.name,
                       guest == QM_HANDOVER_SAVED   ? "is saved in its vault"
                       : guest == QM_HANDOVER_PLAIN ? "runs under libvirt"
                                                    : "is being handed over");
    return false;
}

static bool
step(removal *l, const char *action, qm_handover_state *ret_guest,
     GError **error)
{
    return qm__handover(l->ctx, action, l->target->resource, NULL, &l->handover,
                        ret_guest, error) ||
           tell(l, *ret_guest, error);
}

/* A guest that an interrupted run has already handed back is not saved,
 * unless a probe has found it since. */
static bool
put_by(removal *l, qm_handover_state *ret_guest, GError **error)
{
    if (!step(l, "look", ret_guest, error))
        return false;
    if (*ret_guest == QM_HANDOVER_PLAIN &&
        (l->before != NULL || is_probed_stopped(l)))
        return true;
    if (!undefine(l, error))
        return tell(l, *ret_guest, error);
    if (!step(l, "put-by", ret_guest, error))
        return false;
    QM_CRASH_POINT("guest-saved");
    if (l->before != NULL)
        return true;
    if (!qm__reprobe(l->ctx, l->target->resource, "quickmig", NULL,
                     qm__op_move_deadline(l->ctx), error))
        return tell(l, *ret_guest, error);
    QM_CRASH_POINT("resource-probed");
    return true;
}

static bool
leave_by_vault(removal *l, qm_handover_state *ret_guest, GError **error)
{
    if (!put_by(l, ret_guest, error))
        return false;
    if (*ret_guest != QM_HANDOVER_NOWHERE)
        return step(l, "let-go", ret_guest, error);
    qm__op_warn(l->ctx,
                "%s is not running and has no saved memory: it will be booted",
                l->info.name);
    return step(l, "release", ret_guest, error);
}

/* Otherwise libvirt's definition replaces the working copy. */
static bool
leave_in_place(removal *l, qm_handover_state *ret_guest, GError **error)
{
    return step(l, "leave", ret_guest, error) &&
           (l->before == NULL || undefine(l, error) ||
            tell(l, *ret_guest, error));
}

/* Pacemaker keeps listing a deleted resource that it may not stop.  The guest
 * does not depend on either call. */
static void
await_forgotten(const removal *l)
{
    const char *id = l->target->resource;

    if (qm__cluster_await_rest(qm__op_move_deadline(l->ctx), NULL) &&
        !qm__await_resource(l->ctx, id, QM_AWAIT_STOPPED, qm__now(), NULL,
                            NULL))
        (void) qm__resource_reprobe(id, qm__op_deadline(l->ctx), NULL);
}

bool
qm__hand_back(removal *l, GError **error)
{
    qm_handover_state guest;
    bool lost;

    if (!qm__resource_hold(l->ctx, l->target->resource,
                           qm__op_move_deadline(l->ctx), error))
        return false;
    QM_CRASH_POINT("resource-held");
    qm__handover_announce(l->ctx, &l->handover);
    if (!(l->handover.in_place ? leave_in_place : leave_by_vault)(l, &guest,
                                                                  error))
        return false;
    lost = guest == QM_HANDOVER_NOWHERE;
    QM_CRASH_POINT("guest-returned");
    if (l->before != NULL && !lost)
        qm__snapshots_export(l->ctx, l->target->vault, l->target->hypervisor);
    if (l->before != NULL)
        return return_resource(l, lost ? NULL : l->self.name, error) ||
               tell(l, guest, error);
    if (!define(l, lost, error) ||
        !qm__resource_delete(l->target->resource, l->own, error))
        return tell(l, guest, error);
    QM_CRASH_POINT("resource-deleted");
    if (l->handover.in_place)
        await_forgotten(l);
    return true;
}

bool
qm__hand_back_off(const removal *l, GError **error)
{
    return qm__resource_hold(l->ctx, l->target->resource,
                             qm__op_move_deadline(l->ctx), error) &&
           return_resource(l, NULL, error);
}

/* An interrupted protect leaves a VirtualDomain in maintenance, too.  It would
 * boot a guest whose memory is in the vault. */
static bool
check_no_protect(const qm_vd *vd, GError **error)
{
    g_autoptr(qm_domxml) dom = NULL;
    char *xml = NULL;

    if (vd->config == NULL ||
        !qm__op_load_xml(NULL, vd->config, &xml, &dom, NULL))
        return true;
    qm__secret_free(xml);
    return qm__adopt_image(dom->uuid) == 0 ||
           qm__refuse(error,
                      "quickmig protect was interrupted for %s: repeat it "
                      "before you unprotect the VM",
                      vd->vm);
}

bool
qm__hand_back_finish(const qm_op_context *ctx, const char *name,
                     qm_unprotected *ret, GError **error)
{
    int64_t deadline =
        qm__deadline_in(qm__move_time(ctx->move_timeout, 0, 0) * QM_S);
    g_autoptr(qm_cib) cib = NULL;
    g_autoptr(qm_vd) vd = NULL;
    g_autoptr(qm_vm) vm = NULL;
    unsigned defined = 0;
    char *xml = NULL;
    qm_node self;
    bool runs;

    if (!qm__op_cib(ctx, &cib, NULL)) /* reported by the next step */
        return true;
    vd = qm__vd_find(cib, name, qm__vd_name_of);
    if (vd == NULL || vd->vm == NULL || !qm__resource_is_held(cib, vd->id))
        return true;
    if (!check_no_protect(vd, error) || !qm__this_node(&self, error) ||
        !qm__op_open_vm(ctx, NULL, NULL, &vm, error))
        return false;
    if (qm__vm_find(vm, vd->vm, qm__op_deadline(ctx), &xml, &defined, NULL))
        qm__secret_free(xml);
    runs = defined & QM_DEFINED_ACTIVE;
    if (!qm__reprobe(ctx, vd->id, vd->provider, runs ? self.name : NULL,
                     deadline, error) ||
        !qm__resource_release(vd->id, error))
        return false;
    *ret = (qm_unprotected){.vm = g_strdup(vd->vm),
                            .resource = g_strdup(vd->id),
                            .node = g_strdup(self.name),
                            .started = runs};
    return true;
}
