/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "base/secret.h"
#include "virt/vm.h"
#include "ops/registry.h"
#include "release-disks.h"
#include "storage/scsi/attached.h"
#include "storage/scsi/reservation.h"
#include "ops/lookup/vm-report.h"
#include "vault/vm-disks.h"

static bool
release_lun(const qm_op_context *ctx, const qm_vm_ref *target,
            const qm_url *url, uint16_t node_id, GError **error)
{
    qm_lun_params params = {
        .url = url, .nexus = QM_NEXUS_WRITER, .node_id = node_id};
    g_autoptr(qm_secret_text) secret = NULL;

    if (!qm__chap_secret(ctx, url, target->hypervisor, false, &secret, error))
        return false;
    params.chap_secret = secret;
    return qm__pr_give_up(&params, qm__op_deadline(ctx), error);
}

bool
qm__release_disks(const qm_op_context *ctx, const qm_vm_ref *target,
                  const qm_domxml *dom, uint16_t node_id, GError **error)
{
    QM_EACH_IN (const qm_disk, disk, dom->disks)
        if (!disk->read_only &&
            !release_lun(ctx, target, disk->url, node_id, error))
            return qm__fail_prefixed(error, "disk %s: ", disk->target);
    QM_EACH_IN (const qm_disk, d, dom->devices)
        if (!qm__attached_free_path(d->path, node_id, qm__op_deadline(ctx),
                                    error))
            return qm__fail_prefixed(error, "disk %s: ", d->target);
    return true;
}

static bool
is_off(const qm_record *record, void *name, GError **error)
{
    return record->state == QM_STATE_OFF ||
           qm__refuse(error, "%s is %s: run quickmig shutdown first",
                      (char *) name, qm_state_name(record->state));
}

bool
qm__release_vm(const qm_op_context *ctx, const qm_vm_ref *target,
               qm_vault_info *ret_info, char **ret_xml, GError **error)
{
    g_autoptr(qm_lock) lock = NULL;
    g_autoptr(qm_vault) vault = NULL;
    g_autoptr(qm_domxml) dom = NULL;
    g_autoptr(qm_secret_text) xml = NULL;
    qm_record record;
    qm_node self;

    if (!qm__this_node(&self, error) ||
        !qm__vm_ref_open(ctx, target, (uint16_t) self.id, &vault, error))
        return false;
    *ret_info = *qm_vault_get_info(vault);
    if (!qm__lock_vm(ctx, ret_info->uuid, &lock, error) ||
        !qm_vault_acquire(vault, is_off, ret_info->name, qm__op_deadline(ctx),
                          &record, error) ||
        !qm_vault_read_xml(vault, &xml, error) ||
        !qm__domxml_parse(xml, &dom, error) ||
        !qm__release_disks(ctx, target, dom, (uint16_t) self.id, error))
        return false;
    return ret_xml == NULL ||
           qm__vault_current_xml(vault, false, ret_xml, error);
}

static bool
run_here(const qm_op_context *ctx, const void *in, void *out, GError **error)
{
    const qm_release_request *request = in;
    g_autoptr(qm_op_entry) entry = qm__op_register("release", request->vm);
    g_autoptr(qm_vm_ref) target = NULL;
    qm_release_result *ret = out;

    return qm__vm_ref_find(ctx, request->vm, &target, error) &&
           qm__release_vm(ctx, target, &ret->info, NULL, error);
}

const qm_remote_op qm__remote_release = {
    .name = "release",
    .run = run_here,
    .request = QM_FIELDS(QM_FIELD(TEXT, qm_release_request, vm)),
    .result = QM_FIELDS(QM_FIELDS_INFO(qm_release_result)),
    .request_size = sizeof(qm_release_request),
    .result_size = sizeof(qm_release_result),
    .flags = QM_REMOTE_FOR_VAULT,
};
