/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The vault, not the file, is the VM's definition: the file only seeds it, and
 * its edits pass the checks of quickmig edit.
 */
#include "config.h"
#include <string.h>
#include <uuid/uuid.h>
#include "base/share-files.h"
#include "define-file.h"
#include "engine/state/found-guest.h"
#include "ops/definition/vault-edit.h"
#include "ops/lookup/pool.h"
#include "ops/resource/storage-deps.h"
#include "vault/definition.h"

/* --- which VM it is ------------------------------------------------------ */

void
qm__origin_choose_uuid(const qm_op_context *ctx, const qm_cib *cib,
                       qm_origin *o)
{
    const char *cluster = qm__cib_property(cib, "cluster-name");
    g_autofree char *key = g_strconcat(o->name, "@", cluster, NULL);
    g_autoptr(qm_vm) vm = NULL;

    if (!o->has_uuid &&
        !(qm__op_open_vm(ctx, NULL, NULL, &vm, NULL) &&
          qm__found_guest_uuid(vm, o->name, qm__op_deadline(ctx), o->uuid)))
        uuid_generate_sha1(o->uuid, *uuid_get_template("url"), key,
                           strlen(key));
}

static bool
is_its_vault(const qm_op_context *ctx, const qm_origin *o, const char *address)
{
    g_autoptr(qm_vault) vault = NULL;
    const qm_vault_info *info;
    qm_record record;

    if (!qm__vault_open_at(ctx, address, 0, &vault, NULL) ||
        !qm_vault_read_record(vault, &record, NULL))
        return false;
    info = qm_vault_get_info(vault);
    return qm__origin_is_of(o, info->uuid, info->name) &&
           !qm__is_unprotected(&record);
}

/* This node's copy of the definition also finds a vault outside of the pools,
 * or in one that the configuration has lost. */
bool
qm__origin_find_vault(const qm_op_context *ctx, const qm_cib *cib,
                      const char *resource, const qm_origin *o, char **ret,
                      GError **error)
{
    g_autoptr(qm_definition) copy = qm__definition_find("", resource);
    g_autoptr(GPtrArray) pools = qm__pools_of(cib);

    *ret = NULL;
    if (copy != NULL && is_its_vault(ctx, o, copy->vault))
        *ret = g_strdup(copy->vault);
    for (guint i = 0; *ret == NULL && i < pools->len; i++) {
        g_auto(GStrv) addresses = NULL;

        if (!qm__pool_vaults(ctx, pools->pdata[i], o->has_uuid ? o->uuid : NULL,
                             &addresses, error))
            return false;
        for (char **a = addresses; *a != NULL && *ret == NULL; a++)
            if (is_its_vault(ctx, o, *a))
                *ret = g_strdup(*a);
    }
    return true;
}

/* --- its contents -------------------------------------------------------- */

static bool
is_new(const char *path, const char *stored)
{
    return path != NULL && path[0] == '/' &&
           (stored == NULL || strstr(stored, path) == NULL);
}

bool
qm__origin_check_disks(const qm_cib *cib, const char *xml, const char *stored,
                       GError **error)
{
    g_autoptr(GPtrArray) carriers = qm__carriers(cib);
    g_autoptr(GPtrArray) pools = qm__pools_of(cib);
    g_autoptr(qm_hardware) hardware = NULL;

    if (!qm__local_hardware(xml, carriers, &hardware, error))
        return false;
    qm__pools_accept(hardware, pools);
    QM_EACH_IN (const qm_disk, d, hardware->disks)
        if (!d->drive && is_new(d->location, stored) &&
            !qm__file_may_exist(d->location))
            return qm__refuse(error,
                              "disk %s does not exist; create it, or correct "
                              "the domain XML",
                              d->location);
    QM_EACH_IN (const qm_obstacle, o, hardware->obstacles)
        if (o->kind == QM_OBSTACLE_DOUBT && is_new(o->path, stored))
            return qm__refuse(error,
                              "%s is not on shared storage; move it there, and "
                              "correct the domain XML",
                              o->path);
    return true;
}

bool
qm__origin_apply(const qm_op_context *ctx, const qm_cib *cib,
                 const qm_origin *o, const char *address, const char *node,
                 bool *ret_changed, GError **error)
{
    g_autoptr(qm_secret_text) stored = NULL, xml = NULL;
    g_autoptr(qm_vault) vault = NULL;
    qm_vault_edit_result unused = {0};
    qm_origin_verdict verdict;
    qm_op_context supplied = *ctx;

    *ret_changed = false;
    if (!qm__vault_open_at(ctx, address, 0, &vault, error) ||
        !qm_vault_read_xml(vault, &stored, error))
        return false;
    verdict = qm__origin_judge(o, stored, node);
    if (verdict == QM_ORIGIN_OUTDATED)
        qm__op_warn(ctx, "this node's copy of its config is outdated, and is "
                         "ignored");
    if (verdict == QM_ORIGIN_SAME || verdict == QM_ORIGIN_OUTDATED)
        return true;
    if (verdict == QM_ORIGIN_DIVERGED)
        return qm__refuse(error,
                          "its disks have changed since the file was read; "
                          "copy them from quickmig vault show --xml");
    /* An unknown file is only recorded: its next edit counts. */
    xml = qm__origin_mark(o, verdict == QM_ORIGIN_EDITED ? o->xml : stored,
                          qm_vault_get_info(vault)->uuid, stored, node);
    g_clear_pointer(&vault, qm_vault_close);
    supplied.input = xml;
    *ret_changed = verdict == QM_ORIGIN_EDITED;
    return qm__origin_check_disks(cib, xml, stored, error) &&
           qm__op_vault_edit(&supplied,
                             &(qm_vault_edit_request){.vm = address,
                                                      .action = QM_EDIT_XML,
                                                      .xml = "-"},
                             &unused, error);
}
