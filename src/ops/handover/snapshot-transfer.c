/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include "base/secret.h"
#include "domain/edit/disk-edit.h"
#include "engine/definition/disk-sources.h"
#include "virt/vm-checkpoints.h"
#include "virt/vm-snapshots.h"
#include "snapshot-transfer.h"

bool
qm__snapshots_import(const qm_op_context *ctx, qm_vm *vm, const char *address,
                     GError **error)
{
    g_autoptr(qm_source_note) note = NULL;
    g_autoptr(qm_lock) lock = NULL;
    g_autoptr(qm_vault) vault = NULL;
    g_auto(GStrv) checkpoints = NULL;
    g_autofree char *snapshots = NULL;
    const char *overflow;
    qm_record record;
    qm_node self;

    if (!qm__vm_checkpoints(vm, qm__op_deadline(ctx), &checkpoints, error) ||
        !qm__vm_snapshots(vm, qm__op_deadline(ctx), &snapshots, error))
        return false;
    overflow = qm__checkpoints_overflow(checkpoints, snapshots);
    if (overflow != NULL)
        return qm__refuse(error,
                          "it has more %s than a vault can list: delete old "
                          "ones first",
                          overflow);
    if (!qm__this_node(&self, error) ||
        !qm__vault_open_at(ctx, address, (uint16_t) self.id, &vault, error) ||
        !qm__source_note_read(vault, &note, error))
        return false;
    if (snapshots == NULL && checkpoints[0] == NULL &&
        note->snapshots == NULL && note->checkpoints[0] == NULL)
        return true;
    g_strfreev(note->checkpoints);
    g_free(note->snapshots);
    note->checkpoints = g_steal_pointer(&checkpoints);
    note->snapshots = g_steal_pointer(&snapshots);
    note->restored = 0;
    return qm__lock_vm(ctx, qm_vault_get_info(vault)->uuid, &lock, error) &&
           qm__vault_acquire_off(ctx, vault, &record, error) &&
           qm__source_note_write(vault, note, error);
}

static void
define_all(const qm_op_context *ctx, qm_vm *vm, const qm_source_note *note,
           const char *xml)
{
    g_auto(GStrv) snapshots = qm__snapshots_unpack(note->snapshots);

    QM_EACH_STRING (s, snapshots) {
        g_autofree char *released = qm__snapshot_release(s, xml);
        g_autoptr(GError) why = NULL;

        if (!qm__vm_know_snapshot(vm, released, qm__op_deadline(ctx), &why))
            qm__op_warn(ctx, "libvirt no longer lists a snapshot: %s",
                        why->message);
    }
    QM_EACH_STRING (c, note->checkpoints) {
        g_autoptr(GError) why = NULL;

        if (!qm__vm_know_checkpoint(vm, c, qm__op_deadline(ctx), &why))
            qm__op_warn(ctx, "the next backup must be a full one: %s",
                        why->message);
    }
}

void
qm__snapshots_export(const qm_op_context *ctx, const char *address,
                     const char *hypervisor)
{
    g_autoptr(qm_vm_ref) target = qm__vm_ref_new(NULL, address, hypervisor);
    g_autoptr(qm_source_note) note = NULL;
    g_autoptr(qm_vault) vault = NULL;
    g_autoptr(qm_vm) vm = NULL;
    g_autoptr(GError) why = NULL;
    g_autoptr(qm_secret_text) xml = NULL;

    if (qm__vm_ref_open(ctx, target, 0, &vault, &why) &&
        qm__source_note_read(vault, &note, &why) &&
        (note->snapshots != NULL || note->checkpoints[0] != NULL) &&
        qm_vault_read_xml(vault, &xml, &why) &&
        qm__op_open_vm(ctx, hypervisor, qm_vault_get_info(vault)->uuid, &vm,
                       &why))
        define_all(ctx, vm, note, xml);
    if (why != NULL)
        qm__op_warn(ctx,
                    "its snapshots and checkpoints were not returned to "
                    "libvirt: %s",
                    why->message);
}
