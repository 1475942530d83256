/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Disks that the host has attached.  QEMU has the device itself, so the
 * reservation is the kernel's: it is taken before the guest runs, and holds
 * without us.  The invariant: this host registers only while its guest stands
 * still, so that a stale one never writes in between.
 */
#include "config.h"
#include <string.h>
#include "base/fail.h"
#include "base/patience.h"
#include "base/spawn.h"
#include "engine/fencing/fencing.h"
#include "engine/access/iscsi/reserved.h"
#include "storage/scsi/attached.h"
#include "vault/switchover.h"

static bool
about(const char *target, GError **error)
{
    return qm__fail_prefixed(error, "disk %s: ", target);
}

static uint16_t
node_id(const qm_engine *e)
{
    return (uint16_t) qm__cluster_self(e->cluster)->id;
}

/* It cannot be reserved, or somebody else has seen to it. */
static bool
is_left_to_fencing(const GError *why)
{
    return g_error_matches(why, QM_ERROR, QM_ERROR_UNSUPPORTED) ||
           g_error_matches(why, QM_ERROR, QM_ERROR_FOREIGN);
}

/* --- multipathd ---------------------------------------------------------- */

/* It registers paths that come back, before they are used, if it knows the key.
 * Else they are registered by the next monitor, and refuse the guest's writes
 * until then.  The last registration of any path says for the whole LUN whether
 * the target forgets them when it loses power: "aptpl", it does not. */
static void
tell_multipathd(qm_engine *e, const qm_attached *a, uint64_t key)
{
    g_autofree char *text =
        g_strdup_printf("0x%016" G_GINT64_MODIFIER "x:aptpl", key);
    const char *const set[] = {"multipathd", "setprkey", "map", a->map,
                               "key",        text,       NULL};
    const char *const use[] = {"multipathd", "setprstatus", "map", a->map,
                               NULL};
    int64_t deadline = qm__engine_call(e, e->t.end);
    int code = 0;

    if (a->map == NULL)
        return;
    if (qm__spawn(set, deadline, &code, NULL, NULL, NULL) && code == 0 &&
        qm__spawn(use, deadline, &code, NULL, NULL, NULL) && code == 0)
        return;
    qm__engine_report(e, "disks",
                      "%s: multipathd rejects the reservation key: set "
                      "\"reservation_key file\" in multipath.conf",
                      a->name);
}

/* --- taking -------------------------------------------------------------- */

/* Races with other nodes end with the next look at the vault. */
static bool
take(qm_engine *e, const char *target, const char *path, int64_t deadline,
     GPtrArray *taken, GError **error)
{
    qm_patience patience = {.known = true, .until = deadline};

    for (;;) {
        g_autoptr(qm_attached) a = NULL;
        g_autoptr(GError) why = NULL;
        uint64_t key;

        if (qm__attached_find(path, &a, &why) &&
            qm__attached_take(a, node_id(e), qm__fencing_right, e, deadline,
                              &key, &why)) {
            qm__reserved_add(taken, key, target, path);
            tell_multipathd(e, a, key);
            return true;
        }
        if (is_left_to_fencing(why)) {
            qm__engine_report(e, "disks",
                              "disk %s is protected by fencing only: %s",
                              target, why->message);
            return true;
        }
        if (!qm__patience_again(&patience, why)) {
            g_propagate_error(error, g_steal_pointer(&why));
            return about(target, error);
        }
    }
}

/* Without reserve_disks it only frees what another node has left reserved. */
static bool
attached_acquire(qm_engine *e, bool hold, int64_t deadline, GError **error)
{
    g_autoptr(GPtrArray) taken = qm__reserved_new();
    bool reserve = e->params.reserve_disks && !e->leaving;

    QM_EACH_IN (const qm_disk, d, e->dom->devices) {
        g_autoptr(GError) why = NULL;

        if (reserve && !take(e, d->target, d->path, deadline, taken, error))
            return false;
        if (!reserve &&
            !qm__attached_free_path(d->path, node_id(e),
                                    qm__engine_call(e, deadline), &why))
            qm__engine_report(e, "disks", "disk %s: %s", d->target,
                              why->message);
    }
    return e->dom->devices->len == 0 ||
           qm__reserved_write(qm__engine_uuid(e), taken, error);
}

/* --- identity ------------------------------------------------------------ */

static bool
check_identity(qm_engine *e, const qm_disk *d, int64_t deadline, GError **error)
{
    g_autoptr(qm_attached) a = NULL;
    g_autoptr(GError) why = NULL;
    qm_disk_note is = {0};
    qm_lun_info info;

    if (!qm__attached_find(d->path, &a, &why) ||
        !qm__attached_identify(a, deadline, &info, &why)) {
        if (is_left_to_fencing(why))
            return true;
        return qm__propagate(error, &why);
    }
    g_strlcpy(is.target, d->target, sizeof is.target);
    g_strlcpy(is.serial, info.serial, sizeof is.serial);
    is.size = info.size;
    is.where = qm__disk_where(QM_DEVICE, 0);
    return qm__disk_compare(e, &is, d->path, error);
}

static bool
attached_identify(qm_engine *e, int64_t deadline, GError **error)
{
    if (!e->params.reserve_disks || e->dom->devices->len == 0)
        return true;
    if (!qm__disks_need_notes(e, error))
        return false;
    QM_EACH_IN (const qm_disk, d, e->dom->devices)
        if (!check_identity(e, d, deadline, error))
            return about(d->target, error);
    return true;
}

/* --- watching ------------------------------------------------------------ */

typedef struct {
    const qm_reserved *reserved;
    const qm_attached *attached;
    bool gone; /* the reservation, not only some path's */
} loss;

/* The guest stands still. */
static bool
take_again(qm_engine *e, const loss *l, GPtrArray *now, int64_t deadline,
           GError **error)
{
    const qm_reserved *r = l->reserved;

    if (l->gone)
        return take(e, r->target, r->path, deadline, now, error);
    qm__reserved_add(now, r->key, r->target, r->path);
    return qm__attached_join(l->attached, r->key, deadline, error);
}

static bool
mend(qm_engine *e, const loss *l, GPtrArray *now, int64_t deadline,
     GError **error)
{
    qm_vm_state state;
    bool runs, ok;

    if (!qm__vm_get_state(e->vm, deadline, &state, error))
        return false;
    runs = state == QM_VM_RUNNING;
    if (runs) {
        (void) qm__engine_pause_begins(e);
        if (!qm__vm_suspend(e->vm, deadline, error))
            return false;
    }
    ok = take_again(e, l, now, deadline, error);
    qm__engine_report(e, "disks", "disk %s: %s", l->reserved->target,
                      !ok       ? "not reserved again"
                      : l->gone ? "reserved again: the target had lost it"
                                : "more paths are registered");
    if (!ok || !runs)
        return ok; /* whose writes would be refused */
    if (!qm__vm_resume(e->vm, deadline, error))
        return false;
    qm__engine_pause_ended(e);
    return true;
}

/* Storage that does not answer is no news for a guest that waits for it. */
static bool
look_after(qm_engine *e, const qm_reserved *r, GPtrArray *now,
           bool *ret_changed, int64_t deadline, GError **error)
{
    g_autoptr(qm_attached) a = NULL;
    qm_attached_state state;
    loss l = {.reserved = r};

    if (!qm__attached_find(r->path, &a, NULL) ||
        !qm__attached_look(a, deadline, &state, NULL) ||
        (state.holder == r->key && state.joined >= g_strv_length(a->paths))) {
        qm__reserved_add(now, r->key, r->target, r->path);
        return true;
    }
    l.attached = a;
    l.gone = state.holder != r->key;
    *ret_changed = true;
    return mend(e, &l, now, deadline, error) || about(r->target, error);
}

/* Registers paths that have come back, and reserves again what the target has
 * lost. */
static bool
attached_check(qm_engine *e, uint64_t generation, int64_t deadline,
               GError **error)
{
    g_autoptr(GPtrArray) all = qm__reserved_read(qm__engine_uuid(e));
    g_autoptr(GPtrArray) now = qm__reserved_new();
    bool changed = false;

    for (guint i = 0; i < all->len; i++)
        if (!look_after(e, all->pdata[i], now, &changed, deadline, error))
            return false;
    return !changed || qm__reserved_write(qm__engine_uuid(e), now, error);
}

static void
attached_kill_stale(qm_engine *e)
{
    const uint8_t *uuid = qm__engine_uuid(e);
    g_autoptr(GError) why = NULL;

    if (!qm__reserved_hold(uuid, qm__engine_call(e, e->t.end), &why) &&
        qm__vm_kill(uuid, QM_KILL_NOT_OWNER) > 0)
        qm__engine_report(e, "fenced", "%s: QEMU killed", why->message);
}

/* --- the end ------------------------------------------------------------- */

/* e->leaving is set. */
static bool
attached_hand_back(qm_engine *e, int64_t deadline, GError **error)
{
    return attached_acquire(e, false, deadline, error);
}

/* Paths register and leave one by one, and the others' writes would fail. */
static bool
attached_hand_over(qm_engine *e, int64_t deadline, GError **error)
{
    g_autoptr(GPtrArray) held = qm__reserved_read(qm__engine_uuid(e));
    qm_vm_state state;
    bool ok, reserves = false;

    QM_EACH_IN (const qm_disk, d, e->dom->devices)
        reserves |= e->params.reserve_disks && qm__attached_is_lun(d->path);
    if (e->dom->devices->len == 0 || (!reserves && held->len == 0))
        return true;
    if (!qm__vm_get_state(e->vm, deadline, &state, error))
        return false;
    if (state == QM_VM_RUNNING) {
        qm__engine_pause_ours(e);
        e->paused_at = qm__now();
    }
    ok = (state != QM_VM_RUNNING || qm__vm_suspend(e->vm, deadline, error)) &&
         attached_acquire(e, false, deadline, error);
    return qm__engine_resume_ours(e, ok ? error : NULL) && ok;
}

/* What a saved guest has on its disks nobody shall touch before it goes on. */
static void
attached_release(qm_engine *e, int64_t deadline)
{
    const uint8_t *uuid = qm__engine_uuid(e);
    g_autoptr(GPtrArray) all = qm__reserved_read(uuid), none = NULL;
    bool off = e->record.state == QM_STATE_OFF &&
               !qm__switchover_is_committed(&e->record);

    for (guint i = 0; i < all->len && off; i++) {
        const qm_reserved *r = all->pdata[i];
        g_autoptr(qm_attached) a = NULL;
        g_autoptr(GError) why = NULL;

        if (!qm__attached_find(r->path, &a, &why) ||
            !qm__attached_leave(a, deadline, &why))
            qm__engine_report(e, "disks", "disk %s stays reserved: %s",
                              r->target, why->message);
    }
    none = qm__reserved_new();
    (void) qm__reserved_write(uuid, none, NULL); /* the next start does */
}

const qm_fencing_ops qm__fencing_attached = {
    .identify = attached_identify,
    .rehearse = attached_identify,
    .acquire = attached_acquire,
    .check = attached_check,
    .kill_stale = attached_kill_stale,
    .release = attached_release,
    .hand_back = attached_hand_back,
    .hand_over = attached_hand_over,
};
