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
#include "virt/vm-define.h"

static void
replace(char **text, char *next)
{
    qm__secret_free(*text);
    *text = next;
}

/* The running guest's disks may differ from those of its definition. */
static bool
drop_other_disks(qm_session *s, qm_new_vm *vm, const GPtrArray *disks,
                 GError **error)
{
    g_autoptr(GPtrArray) all = NULL;
    char *next;

    if (!qm__disks_parse(vm->xml, &all, error))
        return false;
    QM_EACH_IN (const qm_disk, d, all) {
        if (!d->writable || d->drive ||
            qm__disks_find(disks, d->target) != NULL)
            continue;
        qm__op_warn(s->ctx, "%s lacks disk %s, of which there is no data",
                    vm->request->name, d->target);
        if (!qm__disk_remove(vm->xml, d->target, &next, error))
            return false;
        replace(&vm->xml, next);
    }
    return true;
}

/* A file keeps the settings of its source, such as labels. */
static bool
define_disk(qm_new_vm *vm, const qm_new_disk *d, GError **error)
{
    const char *target = d->original->target;
    g_autoptr(qm_disk) defined = qm__disk_named(vm->xml, target);
    char *next;

    if (defined == NULL) {
        if (!qm__disk_copy(vm->xml, d->original->xml, &next, error))
            return false;
        replace(&vm->xml, next);
    }
    if (!d->final->file || !(defined != NULL ? defined : d->original)->file)
        replace(&vm->xml, qm__storage_apply(d->final, vm->xml, target));
    if (d->final->file)
        replace(&vm->xml, qm__disk_set_file(vm->xml, target, d->final->path,
                                            d->final->format));
    qm__strv_append(&vm->paths, d->final->source);
    return true;
}

/* The last disk's storage may have another address, too. */
static bool
is_distinct(qm_session *s, const qm_new_vm *vm, const qm_new_disk *last,
            GError **error)
{
    qm_disk_host host = qm__session_host(s, QM_STORAGE_CALL);
    g_auto(GStrv) own = qm__disk_identity(last->final, &host);

    QM_EACH_IN (const qm_new_disk, d, vm->disks) {
        g_auto(GStrv) ids =
            d != last ? qm__disk_identity(d->final, &host) : NULL;

        for (char **id = ids; id != NULL && *id != NULL; id++)
            if (qm__strv_has(own, *id))
                return qm__refuse(error, "%s is named for two disks",
                                  last->final->source);
    }
    return true;
}

static bool
place_disk(qm_session *s, qm_new_vm *vm, qm_disk *original, GError **error)
{
    const qm_new_vm_request *request = vm->request;
    const char *address = qm__strv_value(request->disks, original->target);
    const char *place = qm__strv_value(vm->places, original->target);
    g_autofree char *stem =
        g_strdup_printf("%s-%s", request->name, original->target);
    qm_new_disk *d = g_new0(qm_new_disk, 1);

    d->original = qm__disk_ref(original);
    g_ptr_array_add(vm->disks, d);
    if (place == NULL)
        place = request->dir;
    if (address != NULL
            ? !qm__new_disk_take(s, d, address, request->force, error) ||
                  !is_distinct(s, vm, d, error)
            : !qm__new_disk_place(s, d, place, stem, error))
        return false;
    vm->other_dir |= place != NULL && d->final->file;
    return (vm->dry_run || !d->staged->file ||
            qm__file_remove(d->staged->path, error)) &&
           define_disk(vm, d, error);
}

static bool
check_named_disks(GStrv named, const GPtrArray *disks, GError **error)
{
    for (; named != NULL && *named != NULL; named++) {
        g_auto(GStrv) pair = g_strsplit(*named, "=", 2);

        if (g_strv_length(pair) != 2 || qm__disks_find(disks, pair[0]) == NULL)
            return qm__fail_usage(
                error,
                "--disk %s: expected one of the VM's disks, as in vda=ADDRESS",
                *named);
    }
    return true;
}

/* @bytes: of all disks, so it counts only if all become files. */
static bool
check_space(const qm_new_vm *vm, uint64_t bytes, GError **error)
{
    QM_EACH_IN (const qm_new_disk, d, vm->disks)
        bytes *= d->final->file;
    QM_EACH_IN (const qm_new_disk, d, vm->disks) {
        if (d->final->file && !qm__need_space(d->final->path, bytes, error))
            return false;
        bytes = 0;
    }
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
        .force = vm->request->vault == NULL && !vm->other_dir &&
                 vm->request->disks == NULL,
        .ignore_warnings = vm->request->force || !vm->other_dir,
        .image_secret = vm->image_secret != NULL
                            ? vm->image_secret
                            : qm__config_given(vm->config, "image_secret"),
        .migration_uri = qm__config_given(vm->config, "migration_uri"),
        .stop_action = qm__config_given(vm->config, "stop_action"),
    };
}

static bool
check_name(const qm_op_context *ctx, const char *name, bool is_new,
           GError **error)
{
    g_autoptr(qm_vm_ref) ref = NULL;
    g_autoptr(qm_vm) host = NULL;
    g_autofree char *xml = NULL;
    unsigned defined;

    if (name == NULL ||
        !g_regex_match_simple(is_new ? "^\\w[\\w.+-]{0,62}\\z" : "^[^/]+\\z",
                              name, G_REGEX_RAW, 0))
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
    if (!check_name(s->ctx, vm->request->name, !vm->keep_identity, error) ||
        !check_named_disks(vm->request->disks, disks, error))
        return false;
    vm->xml = vm->keep_identity
                  ? qm__marks_strip(definition)
                  : qm__identity_renew(definition, vm->request->name);
    vm->disks = g_ptr_array_new_with_free_func(qm__new_disk_free);
    if (vm->xml == NULL)
        return qm__refuse(error, "the original's definition is damaged");
    QM_EACH_IN (qm_disk, disk, disks)
        if (!place_disk(s, vm, disk, error))
            return false;
    if (!drop_other_disks(s, vm, disks, error) ||
        !check_space(vm, bytes, error) || !rehearse(s->ctx, vm, error))
        return false;
    vm->ctx = vm->dry_run ? NULL : s->ctx;
    return true;
}

static bool
inherit_parameters(const qm_op_context *ctx, const qm_new_vm *vm,
                   GError **error)
{
    g_auto(GStrv) list = NULL;
    g_auto(qm_set_result) unused = {0};
    size_t count;
    const qm_parameter *table = qm__parameters(&count);

    for (size_t i = 0; i < count; i++) {
        const char *value = qm__config_given(vm->config, table[i].name);

        if (value != NULL && !table[i].unique)
            qm__strv_take(&list, g_strconcat(table[i].name, "=", value, NULL));
    }
    return list == NULL || qm__op_set(ctx,
                                      &(qm_set_request){.vm = vm->request->name,
                                                        .assignments = list},
                                      &unused, error);
}

/* libvirt has chosen MAC addresses and the place of the UEFI variables. */
bool
qm__new_vm_protect(const qm_op_context *ctx, const qm_new_vm *vm,
                   const qm_firmware_state *firmware, GError **error)
{
    const qm_protect_request request = protection(vm);
    g_auto(qm_protect_result) unused = {0};
    g_autofree char *xml = NULL, *node = NULL;
    g_autoptr(GError) why = NULL;
    g_autoptr(qm_vm) host = NULL;
    unsigned defined;

    if (!qm__op_open_vm(ctx, NULL, NULL, &host, error) ||
        !qm__vm_find(host, request.vm, qm__op_deadline(ctx), &xml, &defined,
                     error) ||
        !qm__firmware_state_write(xml, firmware, error))
        return false;
    if (!qm__op_protect(ctx, &request, &unused, error))
        return qm__fail_prefixed(
            error,
            "%s is complete, but needs quickmig protect %s --stopped on %s: ",
            request.vm, request.vm, g_get_host_name());
    if (!inherit_parameters(ctx, vm, &why))
        qm__op_warn(ctx, "%s does not have the original's parameters: %s",
                    request.vm, why->message);
    (void) qm__op_hold(ctx, request.vm, &node, NULL); /* else quickmigd does */
    return true;
}

bool
qm__new_vm_create(qm_session *s, qm_new_vm *vm,
                  const qm_firmware_state *firmware, qm_vault_info *ret_info,
                  GError **error)
{
    g_autoptr(qm_domxml) dom = NULL;
    g_autoptr(qm_vm) domain = NULL;

    QM_EACH_IN (qm_new_disk, d, vm->disks)
        if (!qm__new_disk_complete(s, d, error))
            return false;
    if (!qm__domxml_parse(vm->xml, &dom, error))
        return false;
    memcpy(ret_info->uuid, dom->uuid, QM_UUID_LEN);
    g_strlcpy(ret_info->name, dom->name, sizeof ret_info->name);
    return qm__firmware_state_write(vm->xml, firmware, error) &&
           qm__op_open_vm(s->ctx, NULL, dom->uuid, &domain, error) &&
           qm__vm_define(domain, vm->xml, qm__op_deadline(s->ctx), error) &&
           qm__new_vm_protect(s->ctx, vm, firmware, error);
}

void
qm__new_vm_clear(qm_new_vm *vm)
{
    QM_EACH_IN (const qm_new_disk, d, vm->ctx != NULL ? vm->disks : NULL)
        qm__new_disk_discard(&(qm_session){.ctx = vm->ctx}, d);
    qm__secret_free(vm->xml);
    g_clear_pointer(&vm->disks, g_ptr_array_unref);
    g_strfreev(vm->paths);
}
