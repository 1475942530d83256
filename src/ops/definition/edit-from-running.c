/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Copies changes of the running VM into its definition, for the next boot.
 */
#include "config.h"
#include <string.h>
#include "disk-overrides.h"
#include "domain/edit/devices.h"
#include "domain/edit/disk-edit.h"
#include "engine/access/file/file-owners.h"
#include "engine/definition/disk-sources.h"
#include "virt/vm-busy.h"
#include "ops/remote/local-vm.h"
#include "ops/cluster/storage-owner.h"
#include "xml-change.h"

/* A LUN that is still listed here cannot get a gate. */
static bool
add_disks(const qm_source_note *note, const char *live, const char *vm,
          char **xml, GError **error)
{
    QM_EACH_IN (const qm_disk, s, note->added) {
        g_autofree char *remedy = qm__source_added_remedy(s, vm);
        g_autofree char *disk = qm__disk_text(live, s->target);
        g_autofree char *lun = qm__source_lun(s);
        char *next;

        if (s->place != QM_SOURCE_SHARED || lun != NULL)
            return qm__refuse(error, "disk %s, %s, cannot stay as it is: %s",
                              s->target, s->source, remedy);
        if (disk == NULL)
            continue; /* detached meanwhile */
        if (!qm__disk_copy(*xml, disk, &next, error))
            return false;
        g_free(*xml);
        *xml = next;
    }
    return true;
}

/* Disks that were copied to where every node has them. */
static bool
move_disks(const qm_source_note *note, const char *vm, char **xml,
           GError **error)
{
    char *next;

    QM_EACH_IN (const qm_disk, s, note->disks) {
        g_autofree char *text = qm__disk_override_text(note, s, vm);

        if (s->place == QM_SOURCE_HOST || s->snapshot)
            return qm__refuse(error, "%s", text);
    }
    if (note->disks->len == 0)
        return true;
    if (!qm__sources_apply(*xml, note->disks, &next, error))
        return false;
    g_free(*xml);
    *xml = next;
    return true;
}

/* The vault's copy may be a monitor interval old, so this compares first. */
static bool
read_running(qm_local_vm *node, char **ret_old, char **ret_new, GError **error)
{
    g_autofree char *live = NULL;
    const char *vm = node->info.name, *xml;
    const qm_source_note *sources;
    qm_engine *e;
    bool ok;

    if (!qm__local_vm_engine(node, "edit", error))
        return false;
    e = node->engine;
    ok = qm__engine_lock(e, QM_BY_OTHER, qm__engine_timeouts(e)->work, error) &&
         qm__engine_read_record(e, error) &&
         qm__xml_may_change(qm__engine_record(e), &node->self, error) &&
         qm__sources_adopt(e, error) &&
         qm__engine_definitions(e, &xml, &sources, &live, error) &&
         qm__devices_adopt(xml, live, ret_new, error) &&
         add_disks(sources, live, vm, ret_new, error) &&
         move_disks(sources, vm, ret_new, error);
    if (ok) {
        qm__files_strip_labels(e, ret_new);
        *ret_old = g_strdup(xml);
    }
    g_clear_pointer(&node->engine, qm__engine_free);
    return ok;
}

/* For a vault that was named by its address. */
static void
find_resource(qm_local_vm *node)
{
    g_auto(qm_local) local = {0};

    if (node->target->resource == NULL &&
        qm__local_find_vm(node->info.uuid, &local))
        node->target->resource = g_steal_pointer(&local.resource);
}

bool
qm__edit_from_running(const qm_op_context *ctx, const char *vm,
                      qm_vault_info *ret_info, bool *ret_changed,
                      GError **error)
{
    g_auto(qm_local_vm) node = {.ctx = ctx};
    g_autofree char *old = NULL, *new = NULL;

    if (!qm__local_vm_open(&node, vm, error))
        return false;
    find_resource(&node);
    if (!read_running(&node, &old, &new, error))
        return false;
    *ret_changed = strcmp(node.xml, new) != 0;
    if (strcmp(old, new) != 0 &&
        (!qm__check_owner(ctx, new, NULL, false, error) ||
         !qm__vm_ref_open(ctx, node.target, (uint16_t) node.self.id,
                          &node.vault, error) ||
         !qm__xml_change(ctx, QM_XML_FROM_RUNNING, node.vault, old, new,
                         error)))
        return false;
    *ret_info = node.info;
    return true;
}
