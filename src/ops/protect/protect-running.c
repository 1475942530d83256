/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Order: libvirt's definition is removed before the guest is saved, so that it
 * cannot be booted beside its saved memory.  Pacemaker gets the resource once
 * the guest runs or stays saved.  A VirtualDomain resource is in maintenance
 * meanwhile.
 */
#include "config.h"
#include <string.h>
#include "base/crash.h"
#include "base/share-files.h"
#include "base/timeouts.h"
#include "pacemaker/placement.h"
#include "engine/action/adopt.h"
#include "ops/handover/firmware-transfer.h"
#include "ops/handover/handover.h"
#include "ops/cluster/resource-wait.h"
#include "domain/edit/marks.h"
#include "ops/lookup/resource-defaults.h"
#include "pacemaker/read-cache.h"
#include "protect-running.h"
#include "ops/handover/snapshot-transfer.h"
#include "ops/lookup/vm-report.h"

#define MONITOR_POLL (300 * QM_MS)

typedef qm_protect_result protection;

/* --- before -------------------------------------------------------------- */

/* Pacemaker lists a recurring monitor as pending until its first result. */
bool
qm__placement_after_monitor(const qm_op_context *ctx, const char *id,
                            qm_placement *ret, GError **error)
{
    int64_t deadline =
        qm__deadline_in(qm__move_time(ctx->move_timeout, 0, 0) * QM_S);

    for (;;) {
        if (!qm__placement_look(id, "", qm__op_deadline(ctx), ret, NULL, error))
            return false;
        if (!qm__same(ret->pending, "Monitoring") || qm__op_cancelled(ctx) ||
            !qm__poll_again(MONITOR_POLL, deadline))
            return true;
        qm__placement_clear_look(ret);
        qm__read_cache_flush();
    }
}

bool
qm__protect_check_vd(const qm_op_context *ctx, const qm_vd *before,
                     const char *node, GError **error)
{
    g_auto(qm_placement) at = {0};

    if (before->vm == NULL)
        return qm__refuse(error, "%s has no parameter config", before->id);
    if (!qm__placement_after_monitor(ctx, before->id, &at, error))
        return false;
    if (at.pending != NULL)
        return qm__refuse(error, "%s is busy: %s", before->id, at.pending);
    QM_EACH_STRING (n, at.nodes)
        if (strcmp(n, node) != 0)
            return qm__refuse(error,
                              "%s runs on %s: run quickmig protect there, or "
                              "move it here first",
                              before->vm, n);
    return true;
}

/* For saved memory the node's marker decides: a stopped VM whose resource was
 * deleted is a different case (reprotect.h). */
bool
qm__protect_was_interrupted(const qm_record *record, const uint8_t *uuid)
{
    return record->state != QM_STATE_OFF &&
           (record->state != QM_STATE_SAVED ||
            qm__adopt_image(uuid) == record->image_id);
}

/* --- libvirt's definition ------------------------------------------------ */

/* libvirt removes the file of a definition, which may be VirtualDomain's.  Its
 * hook would refuse one that is marked as a working copy. */
bool
qm__protect_undefine(const qm_op_context *ctx, qm_vm *vm, const qm_vd *before,
                     GError **error)
{
    const char *config = before != NULL ? before->config : NULL;
    g_autofree char *text = NULL;
    g_autoptr(GError) why = NULL;
    gsize length;

    if (config != NULL)
        (void) qm__file_load(config, &text, &length, NULL);
    if (text != NULL && qm__mark_is_set(text, QM_MARK_COPY)) {
        g_autofree char *marked = text;

        text = qm__marks_strip(marked);
        length = strlen(text);
    }
    if (!qm__vm_undefine(vm, qm__op_deadline(ctx), error))
        return false;
    if (text != NULL && !qm__file_may_exist(config) &&
        !qm__file_write(config, text, length, &why))
        qm__op_warn(ctx, "%s was deleted with libvirt's definition: %s", config,
                    why->message);
    QM_CRASH_POINT("undefined");
    return true;
}

static void
define_again(const protection *p)
{
    g_autoptr(GError) why = NULL;

    if (p->defined & QM_DEFINED_PERSISTENT &&
        !qm__vm_define_again(p->vm, p->xml, p->defined, qm__op_deadline(p->ctx),
                             &why))
        qm__op_warn(p->ctx,
                    "cannot define it in libvirt again (%s): its XML is in the "
                    "vault, quickmig vault show %s --xml",
                    why->message, p->plan->vault);
    if (p->defined & QM_DEFINED_SNAPSHOTS)
        qm__snapshots_export(p->ctx, p->plan->vault, NULL);
}

/* --- the guest ----------------------------------------------------------- */

static bool
hand_over(protection *p, const char *action, qm_handover_state *ret_guest,
          GError **error)
{
    g_auto(GStrv) params = qm__vm_config_assignments(p->plan);

    return qm__handover(p->ctx, action, p->plan->id,
                        (const char *const *) params, &p->handover, ret_guest,
                        error);
}

/* How it is after a failure, before the reason. */
static bool
tell(const protection *p, qm_handover_state guest, GError **error)
{
    const char *vm = p->before != NULL ? p->before->vm : p->plan->id;

    if (guest == QM_HANDOVER_PLAIN) {
        define_again(p);
        qm__adopt_forget(p->dom->uuid);
        g_prefix_error(
            error, "%s was not protected, and keeps running as before: ", vm);
    } else {
        g_prefix_error(error, "%s %s; fix this, then repeat the command: ", vm,
                       guest == QM_HANDOVER_SAVED ? "is saved in its vault"
                       : guest == QM_HANDOVER_GATED
                           ? "runs, and is not the cluster's yet"
                           : "was not protected");
    }
    return false;
}

/* A guest that is half adopted looks like libvirt's. */
static bool
give_back(protection *p, qm_handover_state *ret_guest, GError **error)
{
    if (!p->handover.in_place)
        return hand_over(p, "let-go", ret_guest, error);
    if (hand_over(p, "leave", ret_guest, error) &&
        qm__protect_undefine(p->ctx, p->vm, p->before, error))
        return true;
    *ret_guest = QM_HANDOVER_UNKNOWN;
    return false;
}

/* Rolls back: the guest returns to libvirt. */
static bool
undo(protection *p, qm_handover_state *ret_guest, GError *why, GError **error)
{
    g_autoptr(GError) also = NULL;

    if (p->live && !give_back(p, ret_guest, &also))
        qm__op_warn(p->ctx, "%s", also->message);
    g_propagate_error(error, why);
    return tell(p, *ret_guest, error);
}

/* Until the agent has been asked.  An interrupted run may have saved the guest.
 */
static qm_handover_state
assumed_state(const protection *p)
{
    return p->resuming ? QM_HANDOVER_UNKNOWN : QM_HANDOVER_PLAIN;
}

static bool
take_guest(protection *p, qm_handover_state *ret_guest, GError **error)
{
    GError *why = NULL;

    *ret_guest = assumed_state(p);
    if (p->live && !qm__adopt_begin(p->dom->uuid, error))
        return false;
    if (p->defined & QM_DEFINED_PERSISTENT &&
        !qm__protect_undefine(p->ctx, p->vm, p->before, error))
        return false;
    if (!p->live)
        return true;
    qm__handover_announce(p->ctx, &p->handover);
    if (p->handover.in_place && !hand_over(p, "adopt", ret_guest, &why))
        return undo(p, ret_guest, why, error);
    if (!p->handover.in_place &&
        !hand_over(p, p->request->stopped ? "put-by" : "take-in", ret_guest,
                   error))
        return tell(p, *ret_guest, error);
    QM_CRASH_POINT("guest-taken");
    return true;
}

/* Before the save, the definition was removed and VirtualDomain was put into
 * maintenance.  Whoever has undone that may have booted the VM as well. */
static bool
check_not_booted(protection *p, GError **error)
{
    bool defined = p->defined & QM_DEFINED_PERSISTENT;
    g_autoptr(qm_cib) cib = NULL;
    qm_handover_state guest;

    if (!p->live || qm__adopt_image(p->dom->uuid) == 0)
        return true;
    if (!qm__op_cib(p->ctx, &cib, error))
        return false;
    if (!defined &&
        (p->before == NULL || qm__resource_is_held(cib, p->before->id)))
        return true;
    if (!hand_over(p, "recover", &guest, error))
        return false;
    return guest != QM_HANDOVER_SAVED ||
           qm__refuse(
               error,
               "an interrupted protect has saved the memory of %s, but "
               "%s may have booted the VM since.  If it has, run "
               "quickmig discard %s; if not, %s.  Then repeat this command",
               p->dom->name, defined ? "libvirt" : "VirtualDomain",
               p->plan->vault,
               defined ? "undefine the VM in libvirt"
                       : "put its resource into maintenance");
}

static bool
shut_down(const protection *p, GError **error)
{
    if (p->live || !(p->defined & QM_DEFINED_ACTIVE))
        return true;
    qm__op_progress(p->ctx, "Asking the guest to shut down");
    return qm__vm_shutdown(p->vm, qm__op_move_deadline(p->ctx), error);
}

/* Those of a guest that is saved go into the vault with its memory. */
static bool
hand_in_firmware(const protection *p, GError **error)
{
    if (p->live)
        return true;
    if (!(p->defined & QM_DEFINED_ACTIVE) && qm__has_firmware_state(p->xml))
        qm__op_warn(p->ctx,
                    "%s is off: it gets the UEFI variables and the TPM that %s "
                    "has.  If it ran on another node last, they may be old: "
                    "unprotect it, and protect it there",
                    p->before->vm, p->self.name);
    return qm__firmware_import(p->ctx, p->plan->vault, p->dom, p->xml, p->key,
                               error);
}

const char *
qm__protect_place(const protection *p)
{
    return p->live && !p->request->stopped ? p->self.name : NULL;
}

/* --- its resource -------------------------------------------------------- */

bool
qm__protect_fail_unmanaged(const char *id, GError **error)
{
    return qm__fail_prefixed(
        error,
        "resource %s exists, but Pacemaker does not manage it; fix "
        "this, then repeat the command: ",
        id);
}

static bool
release(const char *id, GError **error)
{
    QM_CRASH_POINT("resource-probed");
    if (!qm__resource_release(id, error))
        return false;
    QM_CRASH_POINT("resource-managed");
    return true;
}

/* Was only the reply lost?  Then it clears @why. */
static bool
has_arrived(const protection *p, GError **why)
{
    g_autoptr(qm_vm_ref) ref = NULL;

    if (!qm__vm_ref_find(p->ctx, p->plan->id, &ref, NULL) ||
        g_strcmp0(ref->resource, p->plan->id) != 0 ||
        g_strcmp0(ref->vault, p->plan->vault) != 0)
        return false;
    g_clear_error(why);
    return true;
}

bool
qm__protect_roll_back(protection *p, GError *why, GError **error)
{
    if (has_arrived(p, &why))
        return true;
    if (p->live)
        return undo(p, &p->guest, why, error);
    if (!(p->defined & QM_DEFINED_PERSISTENT))
        qm__op_warn(p->ctx,
                    "%s was not defined persistently: virsh create it from "
                    "quickmig vault show %s --xml",
                    p->dom->name, p->url->text);
    else
        define_again(p);
    return qm__propagate(error, &why);
}

static bool
replace_resource(const protection *p, GError **error)
{
    g_autoptr(qm_draft) d = NULL;

    return qm__draft_load(qm__op_deadline(p->ctx), NULL, &d, error) &&
           qm__vd_replace(d, p->plan, error) && qm__draft_commit(d, error);
}

/* VirtualDomain would boot a guest whose memory is in its vault. */
static bool
give_up(const protection *p, qm_handover_state guest)
{
    if (guest == QM_HANDOVER_PLAIN)
        qm__resource_release_or_warn(p->ctx, p->plan->id);
    return false;
}

/* Until the hold, Pacemaker could start, stop or move the VM. */
static bool
check_unchanged(const protection *p, GError **error)
{
    unsigned now;

    return p->resuming ||
           (qm__protect_check_vd(p->ctx, p->before, p->self.name, error) &&
            qm__vm_defined(p->vm, qm__op_deadline(p->ctx), &now, error) &&
            (!((now ^ p->defined) & QM_DEFINED_ACTIVE) ||
             qm__refuse(error,
                        "%s was started or stopped meanwhile: repeat the "
                        "command",
                        p->dom->name)));
}

static bool
convert_resource(protection *p, GError **error)
{
    const char *id = p->plan->id;
    qm_handover_state guest = assumed_state(p);
    GError *why = NULL;

    if (!qm__resource_hold(p->ctx, id, qm__op_move_deadline(p->ctx), error))
        return give_up(p, guest);
    QM_CRASH_POINT("resource-held");
    if (!check_unchanged(p, error) || !shut_down(p, error) ||
        !hand_in_firmware(p, error) || !take_guest(p, &guest, error))
        return give_up(p, guest);
    if (!replace_resource(p, &why) && !has_arrived(p, &why)) {
        (void) undo(p, &guest, why, error); /* it fails as this did */
        return give_up(p, guest);
    }
    QM_CRASH_POINT("resource-replaced");
    qm__adopt_forget(p->dom->uuid);
    return (qm__reprobe(p->ctx, id, "quickmig", qm__protect_place(p),
                        qm__op_move_deadline(p->ctx), error) &&
            release(id, error)) ||
           qm__protect_fail_unmanaged(id, error);
}

bool
qm__protect_guest(protection *p, GError **error)
{
    QM_CRASH_POINT("vault-prepared");
    if (!check_not_booted(p, error))
        return false;
    return p->before != NULL ? convert_resource(p, error)
                             : take_guest(p, &p->guest, error);
}

/* --- finishing an interrupted protect ------------------------------------ */

static char *
find_held(const qm_op_context *ctx, const char *vault)
{
    g_autoptr(GPtrArray) targets = NULL;
    g_autoptr(qm_cib) cib = NULL;

    if (!qm__vm_refs_all(ctx, &targets, NULL) || !qm__op_cib(ctx, &cib, NULL))
        return NULL;
    QM_EACH_IN (const qm_vm_ref, t, targets) {
        const qm_cib_rsc *resource = qm__cib_primitive(cib, t->resource);

        if (resource == NULL || g_strcmp0(t->vault, vault) != 0)
            continue;
        if (qm__resource_is_held(cib, t->resource) ||
            !qm__cib_bool(qm__attr(resource->meta, "is-managed"), true))
            return g_strdup(t->resource);
    }
    return NULL;
}

bool
qm__protect_finish(const qm_op_context *ctx, const char *vault, char **ret_id,
                   GError **error)
{
    g_autofree char *id = find_held(ctx, vault);
    qm_handover_state guest;
    qm_node self;

    *ret_id = NULL;
    if (id == NULL)
        return true; /* reported by the next step */
    if (!qm__this_node(&self, error) ||
        !qm__handover(ctx, "look", id, NULL, NULL, &guest, error) ||
        !qm__reprobe(ctx, id, "quickmig",
                     guest == QM_HANDOVER_GATED ? self.name : NULL,
                     qm__op_move_deadline(ctx), error) ||
        !qm__resource_release(id, error) ||
        !qm__resource_unset(id, "is-managed", error))
        return false;
    *ret_id = g_steal_pointer(&id);
    return true;
}
