/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Changes a VM's domain XML, or what its vault records about disks and
 * firmware.
 */
#include "config.h"
#include <string.h>
#include "base/units.h"
#include "base/uuid-text.h"
#include "ops/check/definition-check.h"
#include "disk-overrides.h"
#include "ops/handover/firmware-transfer.h"
#include "image/room.h"
#include "ops/check/preflight.h"
#include "ops/registry.h"
#include "ops/cluster/storage-owner.h"
#include "vault-edit.h"
#include "vault/disk-note.h"
#include "xml-change.h"
#include "vault/vault-address.h"
#include "ops/remote/local-vm.h"
#include "domain/edit/disk-edit.h"

typedef qm_vault_edit_request step;
typedef qm_vault_edit_result outcome;

/* The XML must be this VM's, and its memory must fit into the vault. */
static bool
check_new_xml(const step *request, qm_vault *vault, const qm_domxml *dom,
              bool needs_image, GError **error)
{
    const qm_vault_info *info = qm_vault_get_info(vault);
    uint64_t needed = qm__room_to_save(dom->memory);

    if (memcmp(dom->uuid, info->uuid, QM_UUID_LEN) != 0)
        return qm__fail(
            error, QM_ERROR_MISMATCH,
            "the XML is of another VM: this vault belongs to %s (%s); "
            "the UUID cannot be changed",
            info->name, QM_UUID_TEXT(info->uuid));
    if (!request->no_check && info->image_capacity < needed && needs_image &&
        !qm__vault_in_file_system(qm_vault_get_url(vault))) {
        g_autofree char *has = qm__bytes(info->image_capacity);
        g_autofree char *wants = qm__bytes(needed);

        return qm__fail(
            error, QM_ERROR_NO_SPACE,
            "the vault has space for %s of saved state, this memory needs %s",
            has, wants);
    }
    return true;
}

/* The recorded identities serve only a check, so the VM may run anywhere.  But
 * a node that is saving or restoring must not lose the vault. */
static bool
may_forget(const qm_record *record, void *opaque, GError **error)
{
    if (record->state != QM_STATE_SAVING && record->state != QM_STATE_RESTORING)
        return true;
    return qm__fail(error, QM_ERROR_REFUSED,
                    "the VM is %s on %s: wait until that has ended",
                    qm_state_name(record->state), record->owner.name);
}

/* The next start records the LUNs that it finds. */
static bool
forget_disks(const qm_op_context *ctx, qm_vault *vault, GError **error)
{
    g_autoptr(GArray) none = g_array_new(FALSE, FALSE, sizeof(qm_disk_note));
    g_autoptr(qm_lock) lock = NULL;
    qm_record record;

    return qm__lock_vm(ctx, qm_vault_get_info(vault)->uuid, &lock, error) &&
           qm_vault_acquire(vault, may_forget, NULL, qm__op_deadline(ctx),
                            &record, error) &&
           qm__disk_notes_write(vault, none, error);
}

/* "vault show --xml" prints the disks in use, and that is no edit. */
static void
undo_overrides(qm_vault *vault, const char *stored, char **xml)
{
    g_autoptr(qm_source_note) note = NULL;

    if (stored == NULL || !qm__source_note_read(vault, &note, NULL))
        return;
    QM_EACH_IN (const qm_disk, s, note->disks) {
        g_autoptr(qm_disk) given = qm__disk_named(*xml, s->target);

        if (given != NULL && g_strcmp0(given->source, s->source) == 0) {
            g_autofree char *last = *xml;

            *xml = qm__disk_with_storage(last, stored, s->target);
        }
    }
}

static bool
replace_xml(const qm_op_context *ctx, const step *request, qm_vault *vault,
            bool needs_image, qm_node *self, outcome *ret, GError **error)
{
    bool repair = request->text != NULL && request->old == NULL;
    unsigned flags = QM_XML_CHECKED | (repair ? QM_XML_REPAIR : 0);
    g_autofree char *stored = NULL, *new = g_strdup(request->text);
    g_autoptr(qm_domxml) dom = NULL;
    const char *old;
    qm_record record;

    if (!qm_vault_read_record(vault, &record, error) ||
        /* Checked again later, but better not after an hour of editing. */
        !qm__xml_may_edit(&record, self, error) ||
        !qm__xml_read(flags, vault, &stored, error))
        return false;
    if (new == NULL) {
        ret->xml = g_steal_pointer(&stored);
        return true;
    }
    old = repair ? stored : request->old;
    undo_overrides(vault, stored, &new);
    ret->rejected = !qm__domxml_parse(new, &dom, error) ||
                    !check_new_xml(request, vault, dom, needs_image, error) ||
                    !qm__definition_check(ctx, request->no_check, &new, error);
    if (ret->rejected)
        return false;
    ret->changed = g_strcmp0(old, new) != 0;
    g_strlcpy(ret->info.name, dom->name, sizeof ret->info.name);
    return !ret->changed ||
           (qm__check_owner(ctx, new, NULL, false, error) &&
            qm__xml_change(ctx, flags, vault, old, new, error));
}

static bool
run_here(const qm_op_context *ctx, const void *in, void *out, GError **error)
{
    const step *request = in;
    outcome *ret = out;
    g_autoptr(qm_vm_ref) target = NULL;
    g_autoptr(qm_vault) vault = NULL;
    qm_node self;

    if (request->action == QM_EDIT_FROM_RUNNING)
        return qm__edit_from_running(ctx, request->vm, &ret->info,
                                     &ret->changed, error);
    if (!qm__vm_ref_find(ctx, request->vm, &target, error) ||
        !qm__this_node(&self, error))
        return false;
    if (request->action == QM_EDIT_XML)
        qm__local_vm_sync(ctx, target);
    if (!qm__vm_ref_open(ctx, target, (uint16_t) self.id, &vault, error))
        return false;
    ret->info = *qm_vault_get_info(vault);
    switch (request->action) {
    case QM_EDIT_OLD_DISKS:
    case QM_EDIT_NOTED_DISKS:
        return qm__disk_overrides_resolve(ctx, vault,
                                          request->action == QM_EDIT_OLD_DISKS,
                                          &ret->changed, error);
    case QM_EDIT_NEW_DISKS:
        return forget_disks(ctx, vault, error);
    case QM_EDIT_NEW_FIRMWARE:
        ret->changed = true;
        return qm__firmware_reset(ctx, vault, error);
    default:
        break;
    }
    if (!replace_xml(ctx, request, vault,
                     qm__params_need_image(qm__vm_params(target)), &self, ret,
                     error))
        return false;
    g_clear_pointer(&vault, qm_vault_close);
    if (ret->changed)
        qm__local_vm_sync(ctx, target);
    return true;
}

const qm_remote_op qm__remote_edit = {
    .name = "edit",
    .run = run_here,
    .request =
        QM_FIELDS(QM_FIELD(TEXT, step, vm), QM_FIELD(PLAIN, step, action),
                  QM_FIELD(PLAIN, step, no_check), QM_FIELD(TEXT, step, old),
                  QM_FIELD(TEXT, step, text)),
    .result = QM_FIELDS(
        QM_FIELDS_INFO(outcome), QM_FIELD(PLAIN, outcome, changed),
        QM_FIELD(TEXT, outcome, xml), QM_FIELD(PLAIN, outcome, rejected)),
    .request_size = sizeof(step),
    .result_size = sizeof(outcome),
};

static bool
run_editor(const qm_op_context *ctx, step s, outcome *ret, GError **error)
{
    g_autofree char *old = g_steal_pointer(&ret->xml);

    for (;;) {
        g_autofree char *text = NULL;
        g_autoptr(GError) why = NULL;

        if (!s.edit(s.opaque, old, &text, error))
            return false;
        s.old = old;
        s.text = text;
        if (strcmp(old, text) == 0 ||
            qm__remote_run(ctx, &qm__remote_edit, s.vm, &s, ret, &why))
            return true;
        if (!ret->rejected || !s.edit_again(s.opaque, why))
            return qm__propagate(error, &why);
    }
}

bool
qm__op_vault_edit(const qm_op_context *ctx,
                  const qm_vault_edit_request *request,
                  qm_vault_edit_result *ret, GError **error)
{
    g_autoptr(qm_op_entry) entry = qm__op_register("vault edit", request->vm);
    step s = *request;
    g_autoptr(qm_domxml) dom = NULL;
    g_autofree char *text = NULL;

    if (request->xml != NULL &&
        !qm__op_load_xml(ctx, request->xml, &text, &dom, error))
        return false;
    s.text = text;
    /* The recorded disks may change while the VM runs anywhere. */
    return (s.action == QM_EDIT_NEW_DISKS
                ? qm__remote_run_on(ctx, &qm__remote_edit, NULL, &s, ret, error)
                : qm__remote_run(ctx, &qm__remote_edit, s.vm, &s, ret,
                                 error)) &&
           (ret->xml == NULL || run_editor(ctx, s, ret, error));
}
