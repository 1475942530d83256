/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Invariant: no definition ever names an incomplete image, or a writable disk
 * of the original.  After an interruption there is no new VM, or a whole one
 * that quickmig protect accepts.
 */
#include "config.h"
#include "new-vm.h"
#include <string.h>
#include <unistd.h>
#include "base/key-file.h"
#include "base/share-files.h"
#include "config/param-table.h"
#include "disk/disk.h"
#include "domain/domxml.h"
#include "domain/edit/disk-edit.h"
#include "domain/edit/identity.h"
#include "domain/edit/marks.h"
#include "ops/remote/holder.h"
#include "ops/protect/protect.h"
#include "ops/vm/set-params.h"
#include "ops/lookup/vm-report.h"
#include "tools.h"
#include "virt/disk-host.h"
#include "virt/vm-define.h"

static void
replace(char **text, char *next)
{
    qm__secret_free(*text);
    *text = next;
}

/* The running guest's disks may differ from those of its definition. */
static bool
drop_other_disks(qm_session *s, qm_new_vm *vm, GError **error)
{
    g_autoptr(GPtrArray) all = NULL;
    char *next;

    if (!qm__disks_parse(vm->xml, &all, error))
        return false;
    QM_EACH_IN (const qm_disk, d, all) {
        if (!d->writable || d->drive ||
            qm__disks_find(vm->disks, d->target) != NULL)
            continue;
        qm__op_warn(s->ctx, "%s lacks disk %s, of which there is no data",
                    vm->request->name, d->target);
        if (!qm__disk_remove(vm->xml, d->target, &next, error))
            return false;
        replace(&vm->xml, next);
    }
    return true;
}

static bool
place_disk(qm_session *s, qm_new_vm *vm, guint index, GError **error)
{
    qm_disk_host host = qm__disk_host(s->ctx->connect, qm__op_deadline(s->ctx));
    qm_disk *d = vm->disks->pdata[index];
    g_autoptr(qm_disk) defined = qm__disk_named(vm->xml, d->target);
    g_autofree char *stem =
        g_strdup_printf("%s-%s", vm->request->name, d->target);
    g_autofree char *dir = g_strdup(vm->request->dir);
    char *next;

    if (dir == NULL &&
        (!qm__disk_resolve(d, &host, NULL) || d->path == NULL || d->device))
        return qm__refuse(error, "choose a directory for disk %s with --to",
                          d->target);
    if (dir == NULL)
        dir = g_path_get_dirname(d->path);
    if (defined == NULL) {
        if (!qm__disk_copy(vm->xml, d->xml, &next, error))
            return false;
        replace(&vm->xml, next);
    }
    vm->paths[index] = qm__unused_path(
        dir, stem, g_strcmp0(d->format, "raw") == 0 ? "img" : "qcow2");
    vm->partial[index] = g_strconcat(vm->paths[index], QM_PARTIAL, NULL);
    replace(&vm->xml,
            qm__disk_set_file(vm->xml, d->target, vm->paths[index], d->format));
    return true;
}

/* The original was protected despite the same warnings.  But --force would
 * also overwrite a vault, and accept any directory. */
static qm_protect_request
protection(const qm_new_vm *vm)
{
    return (qm_protect_request){
        .vm = vm->request->name,
        .pool = vm->request->pool,
        .vault = vm->request->vault,
        .stopped = true,
        .force = vm->request->vault == NULL && vm->request->dir == NULL,
        .ignore_warnings = vm->request->force || vm->request->dir == NULL,
        .migration_uri = qm__config_given(vm->config, "migration_uri"),
        .stop_action = qm__config_given(vm->config, "stop_action"),
    };
}

static bool
check_name(const qm_op_context *ctx, const char *name, GError **error)
{
    g_autoptr(qm_vm_ref) ref = NULL;
    g_autoptr(qm_vm) host = NULL;
    g_autofree char *xml = NULL;
    unsigned defined;

    if (name == NULL ||
        !g_regex_match_simple("^\\w[\\w.+-]{0,62}\\z", name, G_REGEX_RAW, 0))
        return qm__fail_usage(
            error, "the new name has up to 63 letters, digits and ._+-");
    if (qm__vm_ref_find(ctx, name, &ref, NULL))
        return qm__refuse(error, "the cluster has a VM %s already", name);
    return qm__op_open_vm(ctx, NULL, NULL, &host, error) &&
           (!qm__vm_find(host, name, qm__op_deadline(ctx), &xml, &defined,
                         NULL) ||
            qm__refuse(
                error,
                "libvirt on %s has a domain %s already; if an interrupted "
                "command has left it: quickmig protect %s --stopped",
                g_get_host_name(), name, name));
}

static bool
rehearse(const qm_op_context *ctx, const qm_new_vm *vm, GError **error)
{
    g_autofree char *path =
        g_strdup_printf("%s/new-vm.%d", qm__run_dir(), (int) getpid());
    qm_protect_request request = protection(vm);
    g_auto(qm_protect_result) plan = {0};
    qm_op_context quiet = *ctx;
    bool ok;

    quiet.callbacks = NULL;
    request.xml = path;
    request.dry_run = true;
    ok = qm__store_text(path, vm->xml, error) &&
         qm__op_protect(&quiet, &request, &plan, error);
    (void) unlink(path);
    return ok && (!plan.formatted ||
                  qm__refuse(error,
                             "the original still has the vault %s: protect it "
                             "again and restore it, or choose another name",
                             plan.url->text));
}

bool
qm__new_vm_plan(qm_session *s, qm_new_vm *vm, const char *definition,
                GPtrArray *disks, uint64_t bytes, GError **error)
{
    if (!check_name(s->ctx, vm->request->name, error))
        return false;
    vm->xml = vm->keep_identity
                  ? qm__marks_strip(definition)
                  : qm__identity_renew(definition, vm->request->name);
    vm->disks = g_ptr_array_ref(disks);
    vm->paths = g_new0(char *, disks->len + 1);
    vm->partial = g_new0(char *, disks->len + 1);
    if (vm->xml == NULL)
        return qm__refuse(error, "the original's definition is damaged");
    for (guint i = 0; i < disks->len; i++)
        if (!place_disk(s, vm, i, error) ||
            !qm__file_remove(vm->partial[i], error))
            return false;
    return drop_other_disks(s, vm, error) &&
           qm__need_space(vm->paths[0], bytes, error) &&
           rehearse(s->ctx, vm, error);
}

static bool
inherit_parameters(const qm_op_context *ctx, const qm_new_vm *vm,
                   GError **error)
{
    g_autoptr(GPtrArray) list = g_ptr_array_new_with_free_func(g_free);
    g_auto(qm_set_result) unused = {0};
    size_t count;
    const qm_parameter *table = qm__parameters(&count);

    for (size_t i = 0; i < count; i++) {
        const char *value = qm__config_given(vm->config, table[i].name);

        if (value != NULL && strcmp(table[i].name, "vault") != 0)
            g_ptr_array_add(list, g_strconcat(table[i].name, "=", value, NULL));
    }
    g_ptr_array_add(list, NULL);
    return list->len == 1 ||
           qm__op_set(ctx,
                      &(qm_set_request){.vm = vm->request->name,
                                        .assignments = (char **) list->pdata},
                      &unused, error);
}

/* libvirt chooses MAC addresses and the place of the UEFI variables. */
static bool
define(const qm_op_context *ctx, const qm_new_vm *vm,
       const qm_firmware_state *firmware, qm_vault_info *ret_info,
       GError **error)
{
    g_autoptr(qm_domxml) dom = NULL;
    g_autoptr(qm_vm) domain = NULL;
    g_autofree char *xml = NULL;
    unsigned defined;

    if (!qm__domxml_parse(vm->xml, &dom, error))
        return false;
    memcpy(ret_info->uuid, dom->uuid, QM_UUID_LEN);
    g_strlcpy(ret_info->name, dom->name, sizeof ret_info->name);
    return qm__firmware_state_write(vm->xml, firmware, error) &&
           qm__op_open_vm(ctx, NULL, dom->uuid, &domain, error) &&
           qm__vm_define(domain, vm->xml, qm__op_deadline(ctx), error) &&
           qm__vm_find(domain, dom->name, qm__op_deadline(ctx), &xml, &defined,
                       error) &&
           qm__firmware_state_write(xml, firmware, error);
}

bool
qm__new_vm_create(qm_session *s, qm_new_vm *vm,
                  const qm_firmware_state *firmware, qm_vault_info *ret_info,
                  GError **error)
{
    const qm_protect_request request = protection(vm);
    g_auto(qm_protect_result) unused = {0};
    g_autoptr(GError) why = NULL;
    g_autofree char *node = NULL;

    for (guint i = 0; i < vm->disks->len; i++)
        if (!qm__image_finish(s, vm->partial[i],
                              ((qm_disk *) vm->disks->pdata[i])->path, error))
            return false;
    for (guint i = 0; i < vm->disks->len; i++)
        if (!(qm__file_may_exist(vm->paths[i])
                  ? qm__refuse(error, "%s has appeared meanwhile", vm->paths[i])
                  : qm__file_rename(vm->partial[i], vm->paths[i], error)))
            return false;
    if (!define(s->ctx, vm, firmware, ret_info, error))
        return false;
    if (!qm__op_protect(s->ctx, &request, &unused, error))
        return qm__fail_prefixed(
            error,
            "%s is complete, but needs quickmig protect %s --stopped on %s: ",
            request.vm, request.vm, g_get_host_name());
    if (!inherit_parameters(s->ctx, vm, &why))
        qm__op_warn(s->ctx, "%s does not have the original's parameters: %s",
                    request.vm, why->message);
    (void) qm__op_hold(s->ctx, request.vm, &node,
                       NULL); /* else quickmigd does */
    return true;
}

void
qm__new_vm_clear(qm_new_vm *vm)
{
    for (char **path = vm->partial; path != NULL && *path != NULL; path++)
        (void) qm__file_remove(*path, NULL); /* else the next attempt does */
    qm__secret_free(vm->xml);
    g_clear_pointer(&vm->disks, g_ptr_array_unref);
    g_strfreev(vm->paths);
    g_strfreev(vm->partial);
}
