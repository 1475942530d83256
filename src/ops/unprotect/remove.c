/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The vault goes last, after it has shown that the VM is off and while no
 * resource could start it.
 */
#include "config.h"
#include <string.h>
#include "domain/hardware.h"
#include "ops/vm/power.h"
#include "ops/registry.h"
#include "release-disks.h"
#include "remove.h"
#include "ops/cluster/resource-wait.h"
#include "base/url.h"
#include "vault/vault-pool.h"
#include "vault/vault-storage.h"
#include "ops/lookup/pool.h"
#include "ops/lookup/vm-report.h"
#include "pacemaker/edit/agent-swap.h"
#include "vault/vault-address.h"
#include "ops/remote/holder.h"
#include "ops/resource/resource-plan.h"
#include "engine/firmware/firmware-erase.h"
#include "ops/vault/erase-progress.h"
#include "vault/vault-erase.h"

/* A vault that is named by its address may have a resource, too. */
static bool
find(const qm_op_context *ctx, const char *vm, qm_vm_ref **ret, GError **error)
{
    g_autoptr(GPtrArray) all = NULL;

    if (!qm__vm_ref_find(ctx, vm, ret, error) ||
        !qm__vm_refs_all(ctx, &all, error))
        return false;
    if ((*ret)->vault == NULL)
        return qm__refuse(error,
                          "resource %s has no vault, so there is only the "
                          "resource to remove: crm configure delete %s, or pcs "
                          "resource delete %s",
                          (*ret)->resource, (*ret)->resource, (*ret)->resource);
    for (guint i = 0; (*ret)->resource == NULL && i < all->len; i++) {
        const qm_vm_ref *other = all->pdata[i];
        g_autoptr(qm_url) a = NULL, b = NULL;

        if (other->vault != NULL && qm__parse_address(other->vault, &a, NULL) &&
            qm__parse_address(vm, &b, NULL) &&
            (strcmp(a->text, b->text) == 0 || qm__url_same_lun(a, b)))
            return qm__refuse(error,
                              "this vault belongs to resource %s: name that",
                              other->resource);
    }
    return true;
}

static bool
find_constraints(const qm_op_context *ctx, const char *id, GStrv *ret,
                 GError **error)
{
    g_autoptr(qm_cib) cib = NULL, without = NULL;
    g_autoptr(qm_draft) d = NULL;
    g_auto(GStrv) foreign = NULL;

    if (!qm__op_cib(ctx, &cib, error))
        return false;
    d = qm__draft_new(cib);
    qm__vd_forget(d, id);
    without = qm__draft_model(d);
    qm__resource_constraints(without, id, ret, &foreign);
    return foreign[0] == NULL ||
           qm__refuse(error,
                      "%s, which quickmig has not created, names resource %s: "
                      "remove it first",
                      foreign[0], id);
}

static bool
confirm(const qm_op_context *ctx, const char *name, const qm_record *record,
        bool vault_only, GError **error)
{
    g_autofree char *question =
        vault_only
            ? g_strdup_printf("Remove the vault that %s no longer uses?", name)
            : g_strdup_printf(
                  "Remove %s, which is %s?  Its definition%s will be "
                  "deleted; its disks stay.",
                  name, qm_state_name(record->state),
                  record->state == QM_STATE_SAVED ? " and saved memory" : "");
    qm_answer answer = qm__op_confirm(ctx, question);

    return answer == QM_ANSWER_YES ||
           qm__refuse(error, "%s was not removed%s", name,
                      answer == QM_ANSWER_NOBODY ? ": confirm it with --yes"
                                                 : "");
}

static bool
remove_resource(const qm_op_context *ctx, const char *id, GStrv constraints,
                qm_power_request power, GError **error)
{
    g_auto(qm_power_result) off = {0};
    g_autoptr(qm_draft) d = NULL;

    if (!qm__op_power(ctx, &power, &off, error) ||
        !qm__draft_load(qm__op_deadline(ctx), NULL, &d, error))
        return false;
    qm__vd_forget(d, id);
    return qm__draft_commit(d, error) &&
           qm__resource_delete(id, constraints, error);
}

static GStrv
list_disks(const char *xml)
{
    g_autoptr(GStrvBuilder) disks = g_strv_builder_new();
    g_autoptr(qm_hardware) h = NULL;

    for (guint i = 0; (h != NULL || qm__hardware_read(xml, NULL, &h, NULL)) &&
                      i < h->disks->len;
         i++) {
        const qm_disk *disk = h->disks->pdata[i];

        if (!disk->drive && disk->location != NULL)
            g_strv_builder_add(disks, disk->location);
    }
    return g_strv_builder_end(disks);
}

/* --- UEFI variables and TPM state on the nodes --------------------------- */

static bool
erase_requested(const qm_op_context *ctx, const void *in, void *out,
                GError **error)
{
    qm_node self;

    return qm__this_node(&self, error) &&
           qm__firmware_erase_pending(NULL, self.name, qm__op_deadline(ctx),
                                      error);
}

const qm_remote_op qm__remote_erase = {
    .name = "erase firmware",
    .run = erase_requested,
    .request = (const qm_field[]){{0}},
    .result = (const qm_field[]){{0}},
    .request_size = 1,
    .result_size = 1,
};

static bool
erase_on(const qm_op_context *ctx, const qm_cib *cib, const char *node,
         const uint8_t *uuid, const qm_firmware *files, GError **error)
{
    char none = 0;

    if (!qm__firmware_erase_request(node, uuid, files, qm__op_deadline(ctx),
                                    error))
        return false;
    if (qm__cib_transient(cib, node, QM_ATTRIBUTE_STORAGE) == NULL ||
        !qm__remote_run_on(ctx, &qm__remote_erase, node, &none, &none, NULL))
        qm__op_progress(ctx,
                        "%s deletes its copy of the UEFI variables and the TPM "
                        "state when quickmigd or a probe next runs there",
                        node);
    return true;
}

/* Only for a VM that has a resource: otherwise libvirt may have it again. */
static bool
erase_firmware(const qm_op_context *ctx, const qm_vm_ref *ref, GError **error)
{
    g_autoptr(qm_secret_text) xml = NULL;
    g_autoptr(qm_vault) vault = NULL;
    g_auto(qm_firmware) files = {0};
    g_autoptr(qm_cib) cib = NULL;
    const uint8_t *uuid;
    qm_node self;

    if (!qm__vm_ref_open(ctx, ref, 0, &vault, error) ||
        !qm_vault_read_xml(vault, &xml, error) ||
        !qm__firmware_parse(xml, &files, error))
        return false;
    if (files.nvram == NULL && files.tpm == NULL)
        return true;
    uuid = qm_vault_get_info(vault)->uuid;
    if (!qm__this_node(&self, error) || !qm__op_cib(ctx, &cib, error))
        return false;
    QM_EACH (n, cib->nodes)
        if (!n->remote && n->id != self.id &&
            !erase_on(ctx, cib, n->name, uuid, &files, error))
            return false;
    return qm__firmware_erase(uuid, &files, error);
}

/* --- the vault ----------------------------------------------------------- */

static bool
is_off(const qm_record *record, void *unused, GError **error)
{
    return record->state == QM_STATE_OFF ||
           qm__refuse(error, "the VM is %s again",
                      qm_state_name(record->state));
}

static bool
wipe_vault(const qm_op_context *ctx, const qm_vault_params *params,
           GError **error)
{
    qm_erase_progress progress = {.ctx = ctx};
    g_autoptr(qm_vault) vault = NULL;
    qm_record record;

    return !qm__vault_is_reserved(params->url) ||
           (qm_vault_open(params, qm__op_deadline(ctx), &vault, error) &&
            qm_vault_acquire(vault, is_off, NULL, qm__op_deadline(ctx), &record,
                             error) &&
            qm__vault_wipe(vault, qm__erase_progress, &progress, error));
}

static bool
remove_vault(const qm_op_context *ctx, const qm_vm_ref *ref,
             qm_remove_result *ret, GError **error)
{
    g_auto(qm_vault_login) login = {0};
    g_autoptr(GError) why = NULL;
    g_autofree char *xml = NULL;
    qm_node self;
    bool released;

    qm__holder_release(ctx, ref);
    released = qm__release_vm(ctx, ref, &ret->info, &xml, error);
    if (released && ref->resource != NULL && !erase_firmware(ctx, ref, &why))
        qm__op_warn(
            ctx, "its UEFI variables or TPM state may be left on the nodes: %s",
            why->message);
    if (!released || !qm__this_node(&self, error) ||
        !qm__vault_login(ctx, ref->vault, ref->hypervisor, (uint16_t) self.id,
                         &login, error) ||
        !wipe_vault(ctx, &login.params, error) ||
        !qm__vault_release(&login.params, qm__op_deadline(ctx), error) ||
        !qm__vault_remove(&login.params, qm__op_deadline(ctx), error))
        return qm__fail_prefixed(
            error,
            "its vault is left (quickmig remove %s deletes it): ", ref->vault);
    ret->vault = g_strdup(ref->vault);
    ret->vault_is_lun = qm__vault_is_reserved(ref->vault);
    ret->disks = ret->vault_only ? g_new0(char *, 1) : list_disks(xml);
    return true;
}

static bool
run_here(const qm_op_context *ctx, const void *in, void *out, GError **error)
{
    const qm_remove_request *request = in;
    g_autoptr(qm_op_entry) entry = qm__op_register("remove", request->vm);
    qm_power_request power = {.vm = request->vm, .force = request->force};
    g_autoptr(qm_vm_ref) ref = NULL;
    g_autoptr(qm_vault) vault = NULL;
    g_auto(GStrv) constraints = NULL;
    qm_remove_result *ret = out;
    qm_record record;

    if (!find(ctx, request->vm, &ref, error) ||
        !qm__vm_ref_open(ctx, ref, 0, &vault, error) ||
        !qm_vault_read_record(vault, &record, error) ||
        (ref->resource != NULL &&
         !find_constraints(ctx, ref->resource, &constraints, error)))
        return false;
    ret->vault_only = ref->resource == NULL && qm__is_unprotected(&record);
    if (!confirm(ctx, qm_vault_get_info(vault)->name, &record, ret->vault_only,
                 error))
        return false;
    g_clear_pointer(&vault, qm_vault_close);
    power.action = request->force || record.state == QM_STATE_SAVED
                       ? QM_POWER_POWEROFF
                       : QM_POWER_SHUTDOWN;
    return (ref->resource == NULL ||
            remove_resource(ctx, ref->resource, constraints, power, error)) &&
           remove_vault(ctx, ref, ret, error);
}

const qm_remote_op qm__remote_remove = {
    .name = "remove",
    .run = run_here,
    .request = QM_FIELDS(QM_FIELD(TEXT, qm_remove_request, vm),
                         QM_FIELD(PLAIN, qm_remove_request, force)),
    .result = QM_FIELDS(QM_FIELDS_INFO(qm_remove_result),
                        QM_FIELD(TEXT, qm_remove_result, vault),
                        QM_FIELD(PLAIN, qm_remove_result, vault_is_lun),
                        QM_FIELD(PLAIN, qm_remove_result, vault_only),
                        QM_FIELD(LIST, qm_remove_result, disks)),
    .request_size = sizeof(qm_remove_request),
    .result_size = sizeof(qm_remove_result),
    .flags = QM_REMOTE_FOR_VAULT,
};
