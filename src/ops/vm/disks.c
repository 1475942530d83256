/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A disk that the guest gets is in the vault's XML, and a LUN is behind a gate.
 */
#include "config.h"
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>
#include "base/share.h"
#include "base/spawn.h"
#include "disks.h"
#include "domain/edit/disk-edit.h"
#include "engine/definition/hotplug/attach.h"
#include "ops/remote/local-vm.h"
#include "ops/check/preflight.h"
#include "ops/registry.h"
#include "ops/cluster/storage-owner.h"
#include "ops/definition/xml-change.h"
#include "engine/integrity/shared-paths.h"
#include "vault/vault-address.h"
#include "disk/image-header.h"
#include "virt/disk-host.h"
#include "virt/vm-block.h"

static bool
may_take(const qm_disk_request *request, const qm_disk_check *check,
         GError **error)
{
    if (check->result == QM_DISK_UNREACHABLE)
        return qm__refuse(error, "disk %s: its LUN cannot be reached: %s",
                          check->disk->target, check->why);
    return check->keys == 0 || request->force ||
           qm__refuse(error,
                      "this LUN is or was in use: %u hosts are registered "
                      "there. If it is free: --force",
                      check->keys);
}

/* Checks that the LUN is usable and unused, before anything is changed. */
static bool
check_lun(const qm_disk_request *request, const qm_local_vm *j, const char *xml,
          const char *target, GError **error)
{
    g_autoptr(qm_domxml) dom = NULL;
    g_autoptr(qm_url) vault = NULL;
    g_autoptr(GPtrArray) checks = NULL;

    if (!qm__domxml_parse(xml, &dom, error) ||
        !qm_url_parse(j->target->vault, &vault, error) ||
        !qm__check_owner(j->ctx, xml, NULL, false, error) ||
        !qm__preflight_disks(j->ctx, request->preflight, dom, vault, &checks,
                             error))
        return false;
    QM_EACH_IN (const qm_disk_check, check, checks)
        if (strcmp(check->disk->target, target) == 0)
            return may_take(request, check, error);
    return true;
}

bool
qm__disk_check_storage(const qm_disk_request *request, const qm_local_vm *j,
                       const qm_disk *storage, const char *xml,
                       const char *target, GError **error)
{
    qm_disk_host host =
        qm__disk_host(j->target->hypervisor, qm__op_deadline(j->ctx));
    const char *vault = j->target->vault;

    if (storage->gated)
        return check_lun(request, j, xml, target, error);
    if (storage->file && !qm__path_responds(storage->source, error))
        return false;
    if ((storage->file || storage->pool != NULL) && !request->force &&
        qm__place_of(storage, qm__vault_in_file_system(vault) ? vault : NULL,
                     j->xml, &host) == QM_SOURCE_HOST)
        return qm__refuse(error,
                          "%s does not seem to be on shared storage. If every "
                          "node has it: --force",
                          storage->source);
    return qm__check_owner(j->ctx, xml, NULL, false, error);
}

bool
qm__disk_request_storage(const qm_disk_request *request, qm_disk **ret,
                         GError **error)
{
    const char *address = request->address, *format = request->format;
    g_autofree char *element = NULL;
    g_autoptr(qm_url) url = NULL;

    if (address == NULL)
        return qm__storage_parse(request->element, ret, error);
    if (address[0] != '/' && !qm__is_lun_address(address))
        return qm__fail_usage(
            error,
            "%s is neither iscsi://host/iqn/lun nor an absolute path; "
            "describe other storage with --xml",
            address);
    if (address[0] != '/' && !qm__parse_address(address, &url, error))
        return false;
    if (format == NULL)
        format = g_str_has_suffix(address, ".qcow2") ? "qcow2" : "raw";
    element = qm__disk_at(url, address, format);
    return qm__storage_parse(element, ret, error);
}

/* --- image files --------------------------------------------------------- */

static bool
run_qemu_img(const qm_local_vm *j, const char *command, const qm_disk *file,
             uint64_t size, bool relative, GError **error)
{
    g_autofree char *bytes = g_strdup_printf("%s%" G_GUINT64_FORMAT,
                                             relative ? "+" : "", size),
                    *said = NULL;
    const char *const argv[] = {"qemu-img",   command,      "-q",  "-f",
                                file->format, file->source, bytes, NULL};
    int code;

    return qm__spawn(argv, qm__op_deadline(j->ctx), &code, NULL, &said,
                     error) &&
           (code == 0 ||
            qm__spawn_failed("qemu-img", command, code, said, error));
}

static bool
create_file(const qm_local_vm *j, const qm_disk *storage, uint64_t size,
            GError **error)
{
    if (!storage->file)
        return qm__refuse(error, "--size creates only files");
    if (qm__path_try_open(storage->source, O_WRONLY | O_CREAT | O_EXCL) < 0)
        return qm__refuse(error, "cannot create %s: %s", storage->source,
                          g_strerror(errno));
    if (run_qemu_img(j, "create", storage, size, false, error))
        return true;
    (void) qm__path_unlink(storage->source);
    return false;
}

/* The format is never guessed from the contents, which a guest may have
 * written. But a guest would destroy a qcow2 image that it gets as raw. */
static bool
check_file(const qm_disk_request *request, const qm_disk *storage,
           GError **error)
{
    const char *path = storage->source;
    g_auto(qm_qcow2_header) header = {0};
    uint8_t data[512] = {0};

    if (qm__path_read(path, data, sizeof data) < 0)
        return qm__refuse(error, "cannot open %s: %s%s", path,
                          g_strerror(errno),
                          storage->file ? "; --size creates a file" : "");
    qm__qcow2_parse(data, sizeof data, &header);
    return !header.qcow2 || request->address == NULL ||
           request->format != NULL || strcmp(storage->format, "qcow2") == 0 ||
           qm__refuse(error, "%s looks like a qcow2 image: give its --format",
                      path);
}

/* --- the operations ------------------------------------------------------ */

static bool
attach(const qm_disk_request *request, qm_local_vm *j, const qm_disk *storage,
       char **ret_target, GError **error)
{
    g_autofree char *xml = NULL, *target = qm__storage_user(storage, j->xml);

    if (target != NULL && j->record.state == QM_STATE_OFF)
        return qm__refuse(error, "it has this disk already, as %s", target);
    if (target == NULL &&
        (!qm__disk_add(j->xml, storage->xml, &xml, &target, error) ||
         !qm__disk_check_storage(request, j, storage, xml, target, error) ||
         (request->size > 0 &&
          !create_file(j, storage, request->size, error)) ||
         (storage->local && !check_file(request, storage, error))))
        return false;
    if (j->record.state != QM_STATE_OFF)
        return qm__local_vm_engine(j, "attach", error) &&
               qm__engine_attach(j->engine, storage, ret_target, error);
    *ret_target = g_steal_pointer(&target);
    return qm__xml_change(j->ctx, 0, j->vault, j->xml, xml, error);
}

static bool
detach(qm_local_vm *j, const char *target, GError **error)
{
    g_autofree char *xml = NULL;

    if (!qm__disk_remove(j->xml, target, &xml, error))
        return false;
    if (j->record.state == QM_STATE_OFF)
        return qm__xml_change(j->ctx, 0, j->vault, j->xml, xml, error);
    return qm__local_vm_engine(j, "detach", error) &&
           qm__engine_detach(j->engine, target, error);
}

/* QEMU's image lock keeps a start and qemu-img apart. */
static bool
resize_stopped(qm_local_vm *j, const char *target, uint64_t size, bool relative,
               GError **error)
{
    g_autofree char *element = qm__disk_text(j->xml, target);
    g_autoptr(qm_source_note) note = NULL;
    g_autoptr(qm_disk) storage = NULL;

    if (element == NULL)
        return qm__fail(error, QM_ERROR_NOT_FOUND, "it has no disk %s", target);
    if (!qm__storage_parse(element, &storage, error) ||
        !qm__source_note_read(j->vault, &note, error))
        return false;
    if (!storage->file || qm__disks_find(note->disks, target) != NULL)
        return qm__refuse(error,
                          "%s is off: its next start sees the disk as "
                          "large as its storage is then",
                          j->info.name);
    return size > 0 ? run_qemu_img(j, "resize", storage, size, relative, error)
                    : qm__refuse(error, "disk %s is a file: give its new SIZE",
                                 target);
}

static bool
current_size(const qm_local_vm *j, const char *target, uint64_t *ret,
             GError **error)
{
    int64_t deadline = qm__op_deadline(j->ctx);
    g_autofree char *defined = qm__disk_text(j->xml, target);
    g_autoptr(qm_vm) vm = NULL;

    if (defined == NULL)
        return qm__fail(error, QM_ERROR_NOT_FOUND, "it has no disk %s", target);
    return qm__vm_open(j->target->hypervisor, j->info.uuid, deadline, &vm,
                       error) &&
           qm__vm_disk_size(vm, target, deadline, ret, NULL, error);
}

static bool
resize(qm_local_vm *j, const char *target, uint64_t size, bool relative,
       uint64_t *ret_size, GError **error)
{
    uint64_t base = 0;

    *ret_size = relative ? 0 : size;
    if (j->record.state == QM_STATE_OFF)
        return resize_stopped(j, target, size, relative, error);
    return (!relative || current_size(j, target, &base, error)) &&
           qm__local_vm_engine(j, "resize", error) &&
           qm__engine_resize(j->engine, target, base + size, ret_size, error);
}

/* Clears @j, and returns @ok. */
static bool
finish(qm_local_vm *j, bool ok, qm_disk_change *ret)
{
    ret->info = j->info;
    ret->off = j->record.state == QM_STATE_OFF;
    qm__local_vm_clear(j);
    return ok;
}

static bool
run_attach(const qm_op_context *ctx, const void *in, void *out, GError **error)
{
    const qm_disk_request *request = in;
    g_autoptr(qm_op_entry) entry = qm__op_register("attach", request->vm);
    g_autoptr(qm_disk) storage = NULL;
    qm_local_vm j = {.ctx = ctx};
    qm_disk_change *ret = out;
    bool ok = qm__disk_request_storage(request, &storage, error) &&
              qm__local_vm_open(&j, request->vm, error) &&
              attach(request, &j, storage, &ret->attached, error);

    if (!ok && request->size > 0 && j.engine != NULL)
        g_prefix_error(error,
                       "%s is created, but not attached: ", request->address);
    return finish(&j, ok, ret);
}

static bool
run_detach(const qm_op_context *ctx, const void *in, void *out, GError **error)
{
    const qm_disk_request *request = in;
    g_autoptr(qm_op_entry) entry = qm__op_register("detach", request->vm);
    qm_local_vm j = {.ctx = ctx};
    bool ok = qm__local_vm_open(&j, request->vm, error) &&
              detach(&j, request->disk, error);

    return finish(&j, ok, out);
}

static bool
open_and_resize(const qm_op_context *ctx, const void *in, bool relative,
                void *out, GError **error)
{
    const qm_disk_request *request = in;
    g_autoptr(qm_op_entry) entry = qm__op_register("resize", request->vm);
    qm_local_vm j = {.ctx = ctx};
    qm_disk_change *ret = out;
    bool ok =
        qm__local_vm_open(&j, request->vm, error) &&
        qm__local_vm_need_storage(&j, error) &&
        resize(&j, request->disk, request->size, relative, &ret->size, error);

    return finish(&j, ok, ret);
}

static bool
run_resize(const qm_op_context *ctx, const void *in, void *out, GError **error)
{
    return open_and_resize(ctx, in, false, out, error);
}

static bool
run_grow(const qm_op_context *ctx, const void *in, void *out, GError **error)
{
    return open_and_resize(ctx, in, true, out, error);
}

const qm_remote_op qm__remote_grow = QM_DISK_OP("resize +SIZE", run_grow);
const qm_remote_op qm__remote_attach = QM_DISK_OP("attach", run_attach);
const qm_remote_op qm__remote_detach = QM_DISK_OP("detach", run_detach);
const qm_remote_op qm__remote_resize = QM_DISK_OP("resize", run_resize);
