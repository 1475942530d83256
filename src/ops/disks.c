/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A disk that the guest gets is always behind a gate, and in the vault's XML.
 */
#include "config.h"
#include <string.h>
#include "disks.h"
#include "domain/disk-edit.h"
#include "engine/engine-attach.h"
#include "local-vm.h"
#include "preflight.h"
#include "registry.h"
#include "storage-owner.h"
#include "xml-change.h"
#include "base/url.h"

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
    for (guint i = 0; i < checks->len; i++) {
        const qm_disk_check *check = checks->pdata[i];

        if (strcmp(check->disk->target, target) == 0)
            return may_take(request, check, error);
    }
    return true;
}

static bool
has_lun(const char *xml, const qm_url *url)
{
    g_autoptr(qm_domxml) dom = NULL;

    if (!qm__domxml_parse(xml, &dom, NULL))
        return false;
    for (guint i = 0; i < dom->disks->len; i++) {
        const qm_disk *disk = dom->disks->pdata[i];

        if (qm__url_same_lun(disk->url, url))
            return true;
    }
    return false;
}

static bool
attach(const qm_disk_request *request, qm_local_vm *j, const qm_url *url,
       char **ret_target, GError **error)
{
    g_autofree char *xml = NULL, *target = NULL;

    if (!has_lun(j->xml, url)) {
        if (!qm__disk_add(j->xml, url, &xml, &target, error) ||
            !check_lun(request, j, xml, target, error))
            return false;
    } else if (j->record.state == QM_STATE_OFF) {
        return qm__refuse(error, "it has this LUN already");
    }
    if (j->record.state == QM_STATE_OFF) {
        if (!qm__xml_change(j->ctx, 0, j->vault, j->xml, xml, error))
            return false;
        *ret_target = g_steal_pointer(&target);
        return true;
    }
    return qm__local_vm_engine(j, "attach", error) &&
           qm__engine_attach(j->engine, url, ret_target, error);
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

static bool
resize(qm_local_vm *j, const char *target, uint64_t least, uint64_t *ret_size,
       GError **error)
{
    if (j->record.state == QM_STATE_OFF)
        return qm__refuse(error,
                          "%s is off: its next start sees the disk as "
                          "large as its LUN is then",
                          j->info.name);
    return qm__local_vm_engine(j, "resize", error) &&
           qm__engine_resize(j->engine, target, least, ret_size, error);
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

bool
qm__op_attach(const qm_op_context *ctx, const qm_disk_request *request,
              qm_disk_change *ret, GError **error)
{
    g_autoptr(qm_op_entry) entry = qm__op_register("attach", request->vm);
    qm_local_vm j = {.ctx = ctx};
    g_autoptr(qm_url) url = NULL;
    bool ok;

    if (!qm__parse_address(request->disk, &url, error))
        return false;
    if (url->iqn == NULL) {
        g_set_error(error, QM_USAGE_ERROR, 0,
                    "attach: a disk is an iSCSI LUN: iscsi://host/iqn/lun");
        return false;
    }
    ok = qm__local_vm_open(&j, request->vm, error) &&
         attach(request, &j, url, &ret->attached, error);
    return finish(&j, ok, ret);
}

bool
qm__op_detach(const qm_op_context *ctx, const qm_disk_request *request,
              qm_disk_change *ret, GError **error)
{
    g_autoptr(qm_op_entry) entry = qm__op_register("detach", request->vm);
    qm_local_vm j = {.ctx = ctx};
    bool ok = qm__local_vm_open(&j, request->vm, error) &&
              detach(&j, request->disk, error);

    return finish(&j, ok, ret);
}

bool
qm__op_resize(const qm_op_context *ctx, const qm_disk_request *request,
              qm_disk_change *ret, GError **error)
{
    g_autoptr(qm_op_entry) entry = qm__op_register("resize", request->vm);
    qm_local_vm j = {.ctx = ctx};
    bool ok = qm__local_vm_open(&j, request->vm, error) &&
              resize(&j, request->disk, request->least, &ret->size, error);

    return finish(&j, ok, ret);
}
