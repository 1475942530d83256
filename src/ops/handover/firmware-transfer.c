/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "pacemaker/cib-given.h"
#include "pacemaker/cib.h"
#include "engine/firmware/firmware.h"
#include "virt/vm.h"
#include "firmware-transfer.h"

bool
qm__has_firmware_state(const char *xml)
{
    g_auto(qm_firmware) files = {0};

    return qm__firmware_parse(xml, &files, NULL) &&
           (files.nvram != NULL || files.tpm != NULL);
}

/* --- in and out ----------------------------------------------------------- */

/* Between the cluster's last run of it and the next one a VM was libvirt's
 * here: this host's files count, and no others. */
static bool
set_last(qm_vault *vault, const qm_record *record, const qm_node *self,
         GError **error)
{
    qm_record next = *record;

    next.owner = *self;
    return qm_vault_write_record(vault, &next, error);
}

static bool
store(const qm_op_context *ctx, qm_vault *vault, const qm_record *record,
      const qm_fw_item *item, const qm_image_key *key, GError **error)
{
    g_autoptr(GBytes) data = NULL;
    g_autoptr(GError) why = NULL;
    qm_stamp stamp;

    if (item->path == NULL || !qm__state_look(item->path, &stamp, NULL) ||
        qm__state_is_shared(item->path))
        return true; /* it has never run here, or the other nodes see them */
    if (qm__state_read(item->path, item->most, 0, &data, &stamp, &why) &&
        qm__fw_store(vault, item, data, record->generation, key, &why))
        return true;
    if (!g_error_matches(why, QM_ERROR, QM_ERROR_NO_SPACE))
        return qm__propagate(error, &why);
    qm__op_warn(ctx, "%s: they stay on this host", why->message);
    return qm__fw_outdate(vault, item->part, record->generation, error);
}

static bool
store_all(const qm_op_context *ctx, const char *url, const qm_domxml *dom,
          const qm_fw_item items[QM_FW_ITEMS], const qm_image_key *key,
          GError **error)
{
    g_autoptr(qm_lock) lock = NULL;
    g_autoptr(qm_vault) vault = NULL;
    qm_record record;
    qm_node self;

    return qm__this_node(&self, error) &&
           qm__lock_vm(ctx, dom->uuid, &lock, error) &&
           qm__vault_open_at(ctx, url, (uint16_t) self.id, &vault, error) &&
           qm__vault_acquire_off(ctx, vault, &record, error) &&
           set_last(vault, &record, &self, error) &&
           store(ctx, vault, &record, &items[0], key, error) &&
           store(ctx, vault, &record, &items[1], key, error);
}

bool
qm__firmware_import(const qm_op_context *ctx, const char *url,
                    const qm_domxml *dom, const char *xml,
                    const qm_image_key *key, GError **error)
{
    qm_fw_item items[QM_FW_ITEMS];
    g_auto(qm_firmware) files = {0};

    if (!qm__firmware_parse(xml, &files, error))
        return false;
    qm__fw_items(&files, items);
    return (files.nvram == NULL && files.tpm == NULL) ||
           store_all(ctx, url, dom, items, key, error) ||
           qm__fail_prefixed(error, "%s was not protected: ", dom->name);
}

/* What libvirt's guest changes here no vault will hear of. */
static bool
fetch(const qm_op_context *ctx, const qm_fw_fetch *f, const qm_fw_item *item,
      GError **error)
{
    g_autofree char *text = NULL;
    bool doubt;

    if (item->path == NULL)
        return true;
    if (!qm__fw_fetch(f, item, &doubt, &text, error))
        return false;
    if (doubt)
        qm__op_warn(ctx, "%s", text);
    return qm__fw_outdate(f->vault, item->part, f->record.generation, error);
}

bool
qm__firmware_export(const qm_op_context *ctx, qm_vault *vault,
                    const qm_record *record, const qm_node *self,
                    const char *xml, const qm_image_key *key, GError **error)
{
    /* libvirt gives the file to QEMU when it starts it. */
    const qm_fw_fetch f = {
        .vault = vault, .record = *record, .self = self->id, .key = key};
    g_auto(qm_firmware) files = {0};
    qm_fw_item items[QM_FW_ITEMS];

    if (!qm__firmware_parse(xml, &files, error))
        return false;
    qm__fw_items(&files, items);
    return (files.nvram == NULL && files.tpm == NULL) ||
           (fetch(ctx, &f, &items[0], error) &&
            fetch(ctx, &f, &items[1], error) &&
            set_last(vault, record, self, error));
}

bool
qm__image_key_fetch(const qm_op_context *ctx, const qm_vm_ref *target,
                    const char *name, qm_image_key **ret, GError **error)
{
    g_autoptr(qm_vm) vm = NULL;
    g_autoptr(qm_secret_text) secret = NULL;

    *ret = NULL;
    if (name == NULL)
        return true;
    return qm__op_open_vm(ctx, target->hypervisor, NULL, &vm, error) &&
           qm__vm_secret(vm, name, qm__op_deadline(ctx), &secret, error) &&
           qm__image_key_new(secret, ret, error);
}

bool
qm__firmware_key(const qm_op_context *ctx, const qm_vm_ref *target,
                 const char *xml, qm_image_key **ret, GError **error)
{
    g_autoptr(qm_given) given = NULL;
    g_autoptr(qm_config) config = NULL;

    *ret = NULL;
    if (!qm__has_firmware_state(xml))
        return true;
    if (!qm__cluster_given(NULL, qm__op_deadline(ctx), NULL, &given, error))
        return false;
    config = qm__given_config(given, target->resource);
    return qm__image_key_fetch(
        ctx, target, qm__config_params(config)->image_secret, ret, error);
}

/* --- forgetting ----------------------------------------------------------- */

/* A running VM's node has stored them, and stores them again only when they
 * change. */
static bool
may_forget(const qm_record *record, void *cluster, GError **error)
{
    bool there = false;

    if (record->state == QM_STATE_OFF || record->state == QM_STATE_SAVED)
        return true;
    if (cluster != NULL &&
        !qm__cluster_is_member(cluster, record->owner.id, &there, error))
        return false;
    return (!there && cluster != NULL && record->state == QM_STATE_RUNNING) ||
           qm__refuse(error, "the VM is %s on %s: stop it first",
                      qm_state_name(record->state), record->owner.name);
}

bool
qm__firmware_reset(const qm_op_context *ctx, qm_vault *vault, GError **error)
{
    const qm_vault_info *info = qm_vault_get_info(vault);
    g_autoptr(qm_cluster) cluster = NULL;
    g_autoptr(qm_lock) lock = NULL;
    qm_record record;

    /* Without a cluster it is unknown whether it runs. */
    (void) qm__cluster_open(qm__op_deadline(ctx), &cluster, NULL);
    if (!qm__lock_vm(ctx, info->uuid, &lock, error) ||
        !qm_vault_acquire(vault, may_forget, cluster, qm__op_deadline(ctx),
                          &record, error) ||
        !qm__part_write(vault, QM_PART_NVRAM, NULL, 0, record.generation,
                        error) ||
        !qm__part_write(vault, QM_PART_TPM, NULL, 0, record.generation, error))
        return false;
    return true;
}
