/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The lifecycle table takes every unexpected domain for a leftover.  Two are
 * not, and the record is corrected before the table sees them:
 *
 *   own guest      this node started it, and the vault was then rolled back or
 *                  recreated.  It keeps the generation that its gates hold.
 *   foreign guest  somebody started it with libvirt while no node owned the VM.
 *                  It gets a new generation, and gates at its next restore.
 *
 * Either has written to the disks, so no saved state counts any more.
 *
 * The record also follows its owner to a new node name or ID.
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include "base/fail.h"
#include "base/refuse.h"
#include "pacemaker/cib.h"
#include "engine/state/definition-sync.h"
#include "engine/definition/hotplug/iscsi/ungated-luns.h"
#include "reclaim.h"
#include "engine/definition/disk-sources.h"
#include "engine/boot/watermark.h"
#include "engine/firmware/firmware.h"
#include "virt/vm-states.h"
#include "storage/scsi/reservation.h"
#include "engine/engine-private.h"
#include "engine/migrate/direct/switchover.h"
#include "engine/access/iscsi/gate-client.h"
#include "engine/access/iscsi/lun-release.h"

static bool
is_unchanged(const qm_record *now, void *before, GError **error)
{
    const qm_record *was = before;

    if (now->sequence == was->sequence && now->time_us == was->time_us)
        return true;
    return qm__fail(error, QM_ERROR_BUSY, "the record has changed meanwhile");
}

static bool
write_running(qm_engine *e, uint64_t generation, const char *cause,
              GError **error)
{
    const qm_node *self = qm__cluster_self(e->cluster);
    qm_record was = e->record;
    qm_record next = {.state = QM_STATE_RUNNING,
                      .generation = generation,
                      .owner = *self,
                      .time_us = g_get_real_time()};

    qm__engine_need_fencing(e);
    next.fenced_us = e->fenced_us;
    next.image_id = MAX(was.image_id + 1, (uint64_t) next.time_us);
    g_strlcpy(next.cause, cause, sizeof next.cause);
    e->right = qm__right_own;
    if (!qm_vault_acquire(e->vault, is_unchanged, &was, qm__engine_storage(e),
                          &e->record, error) ||
        !qm__definition_restore(e->vault, &was, generation, error) ||
        !qm__sources_reload(e, error) ||
        !qm__vault_amend(e->vault, self, &next, cause, error))
        return false;
    e->record = next;
    qm__engine_report(e, "record", "%s -> RUNNING, generation %" PRIu64 ": %s",
                      qm_state_name(was.state), generation, cause);
    qm__fw_note_remove(qm__engine_uuid(e));
    qm__engine_changed(e);
    return true;
}

static bool
register_guest(qm_engine *e, GError **error)
{
    if (!qm__sources_look(e, error) ||
        !qm__engine_note(e, e->record.generation, error))
        return false;
    qm__watermark_raise(e);
    return true;
}

/* --- a new node name or ID ----------------------------------------------- */

/* A gate reserves its disk again only if the vault at its address has a record
 * with its node ID. */
static bool
replace_gates(qm_engine *e, GError **error)
{
    qm_vm_state state;

    if (!qm__engine_state(e, &state, error))
        return false;
    if (state == QM_VM_NONE)
        return true;
    if (!qm__engine_need_xml(e, error))
        return false;
    QM_EACH_IN (const qm_disk, disk, e->dom->disks)
        if (!qm__disk_is_direct(e, disk->target) &&
            !qm__gate_kill(qm__engine_uuid(e), disk->target,
                           qm__engine_call(e, e->t.end), error))
            return false;
    return qm__disks_mend(e, qm__engine_storage(e), error);
}

/* Other nodes look for the owner's fencing by the name in the record.  The new
 * timestamp excludes fencings of a host that had the new name before. */
static bool
update_owner(qm_engine *e, GError **error)
{
    const qm_node *self = qm__cluster_self(e->cluster);
    qm_record was = e->record, next = e->record;
    g_autofree char *cause = NULL;
    bool former;

    if (!qm__cluster_is_former_self(e->cluster, &was.owner,
                                    qm__engine_call(e, e->t.work), &former,
                                    error))
        return false;
    if (!former || qm__engine_owner(e) == QM_OWNER_NOBODY)
        return true;
    qm__engine_need_fencing(e);
    next.owner = *self;
    memcpy(next.owner.boot, was.owner.boot, QM_UUID_LEN);
    next.fenced_us = e->fenced_us;
    next.time_us = g_get_real_time();
    cause =
        g_strdup_printf("node %s (ID %" PRIu32 ") is now %s (ID %" PRIu32 ")",
                        was.owner.name, was.owner.id, self->name, self->id);
    e->right = qm__right_own;
    if (!qm_vault_acquire(e->vault, is_unchanged, &was, qm__engine_storage(e),
                          &e->record, error) ||
        !qm__vault_amend(e->vault, self, &next, cause, error))
        return false;
    e->record = next;
    qm__engine_report(e, "record", "%s", cause);
    qm__engine_changed(e);
    return was.owner.id == self->id || next.state != QM_STATE_RUNNING ||
           replace_gates(e, error);
}

/* A failure must not stop the VM; the next action tries again. */
static void
follow_rename(qm_engine *e)
{
    g_autoptr(GError) why = NULL;

    if (!update_owner(e, &why))
        qm__engine_report(e, "record",
                          "cannot update the owner's node name and ID: %s",
                          why->message);
}

/* --- a new vault address -------------------------------------------------- */

/* The old note goes last: while it is there, gates may have the old address. */
bool
qm__engine_follow_vault(qm_engine *e, const char *former, GError **error)
{
    g_auto(qm_local) note = {0};
    bool noted = qm__local_read(former, &note, NULL);
    uint64_t generation = note.generation;

    if (!qm__engine_read_record(e, error) || !qm__engine_need_xml(e, error))
        return false;
    if (noted && qm__engine_owner(e) == QM_OWNER_SELF &&
        (!qm__engine_note(e, generation, error) || !replace_gates(e, error)))
        return false;
    qm__local_remove(former);
    qm__definition_publish(e->vault, e->resource);
    return true;
}

/* --- this node's own guest ----------------------------------------------- */

static bool
is_behind(const qm_engine *e, uint64_t generation)
{
    g_autoptr(qm_definition) copy = NULL;

    if (e->record.generation > generation)
        return false;
    copy = qm__definition_find(qm_vault_get_url(e->vault), NULL);
    if (copy != NULL && qm__definition_is_newer(copy, &e->record))
        return copy->record.generation <= generation;
    /* Another node may have started the VM from a recreated vault. */
    return e->record.generation < generation &&
           (qm__engine_owner(e) != QM_OWNER_ALIVE ||
            e->record.time_us < qm__vm_started(qm__engine_uuid(e)));
}

/* --- a foreign guest ----------------------------------------------------- */

/* protect and unprotect hand guests over while their resource is not. */
static bool
is_managed(const qm_engine *e)
{
    g_autoptr(qm_cib) cib = NULL;
    const qm_cib_rsc *r;

    return e->resource != NULL &&
           qm__cib_load(qm__engine_call(e, e->t.work), &cib, NULL) &&
           (r = qm__cib_primitive(cib, e->resource)) != NULL &&
           qm__cib_bool(qm__cib_meta(cib, r, "is-managed"), true) &&
           !qm__cib_bool(qm__cib_meta(cib, r, "maintenance"), false);
}

/* The LUNs that an earlier run has left reserved; they refuse this guest. */
static bool
find_reserved(qm_engine *e, GPtrArray *reserved, GError **error)
{
    if (!qm__engine_need_xml(e, error))
        return false;
    QM_EACH_IN (qm_disk, disk, e->dom->disks) {
        g_autoptr(GError) why = NULL;
        uint64_t holder = 0;

        if (!disk->read_only && !qm__engine_holder(e, disk, &holder, &why) &&
            !g_error_matches(why, QM_ERROR, QM_ERROR_UNSUPPORTED))
            return qm__propagate(error, &why);
        if (qm__key_is_ours(holder))
            g_ptr_array_add(reserved, disk);
    }
    return true;
}

/* Did the real guest possibly write after this QEMU had read the disks?  Then
 * it is a second copy, or the source of a committed save. */
static bool
is_stale(qm_engine *e, bool *ret_stale, GError **error)
{
    g_autoptr(GPtrArray) reserved = g_ptr_array_new();
    bool older = qm__vm_started(qm__engine_uuid(e)) < e->record.time_us;

    *ret_stale = older;
    if (e->record.state == QM_STATE_SAVED)
        return true;
    if (!find_reserved(e, reserved, error))
        return false;
    *ret_stale =
        reserved->len > 0 && (older || qm__engine_owner(e) == QM_OWNER_ALIVE);
    return true;
}

static bool
adopt(qm_engine *e, GError **error)
{
    g_autoptr(GPtrArray) reserved = g_ptr_array_new();
    g_autofree char *why = NULL;
    bool gone = true, stale;

    if (qm__engine_owner(e) == QM_OWNER_ALIVE &&
        !qm__engine_owner_gone(e, &e->record, false, &gone, &why, error))
        return false;
    if (!gone)
        return true;
    if (!is_stale(e, &stale, error))
        return false;
    if (stale)
        return true;
    if (!write_running(e, e->record.generation + 1,
                       "adopted: the guest was started outside the cluster",
                       error) ||
        !find_reserved(e, reserved, error))
        return false;
    for (guint i = 0; i < reserved->len; i++)
        qm__disk_retire(e, reserved->pdata[i]);
    qm__firmware_boots(e);
    return register_guest(e, error);
}

/* Is it none of the paused domains that quickmig's own steps leave? */
static bool
is_foreign(const qm_engine *e, const qm_state_row *row, bool noted)
{
    if (e->record.state == QM_STATE_OFF && qm__handed_back_is_set(e->resource))
        return true;
    if (row->kind == QM_VM_PAUSED)
        return !noted && row->reason == VIR_DOMAIN_PAUSED_USER;
    return !noted || e->record.state == QM_STATE_OFF;
}

static bool
reclaim(qm_engine *e, bool monitor, GError **error)
{
    g_auto(qm_local) note = {0};
    bool noted = qm__local_read(qm_vault_get_url(e->vault), &note, NULL);
    uint64_t generation = note.generation;
    bool behind = generation > 0 && is_behind(e, generation);
    const qm_state_row *row;

    if (!behind)
        follow_rename(e);
    if (!behind && qm__engine_owner(e) == QM_OWNER_SELF)
        return true;
    if (!qm__vm_get_row(e->vm, qm__engine_call(e, e->t.end), &row, error))
        return false;
    if (row->kind == QM_VM_NONE)
        return true;
    if (behind)
        return write_running(
                   e, generation,
                   "adopted: the vault was replaced under the running guest",
                   error) &&
               register_guest(e, error);
    if (!is_foreign(e, row, noted))
        return true;
    if (!monitor || qm__engine_owner(e) != QM_OWNER_NOBODY || is_managed(e))
        return adopt(e, error);
    return qm__refuse(
        error,
        "VM %s was started outside the cluster, and its resource is "
        "not managed",
        qm_vault_get_info(e->vault)->name);
}

bool
qm__engine_reclaim(qm_engine *e, bool monitor, GError **error)
{
    return qm__switchover_recover(e, !monitor, error) &&
           reclaim(e, monitor, error);
}
