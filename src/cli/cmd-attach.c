/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig attach and detach: disks of a VM that runs on this node, or is off.
 * What the guest gets is behind a gate, and in the vault.
 */
#include "config.h"
#include <string.h>
#include "input.h"
#include "cli.h"
#include "domain/disk-edit.h"
#include "engine/engine-attach.h"
#include "ops/local-vm.h"
#include "print.h"
#include "ops/xml-change.h"
#include "ops/storage-owner.h"

/* --- attach -------------------------------------------------------------- */

static bool
may_take(const cli_options *o, const qm_disk_check *check, GError **error)
{
    if (check->result == QM_DISK_UNREACHABLE)
        return cli_refuse(error, "disk %s: its LUN cannot be reached: %s",
                          check->disk->target, check->why);
    return check->keys == 0 || o->force ||
           cli_refuse(error,
                      "somebody uses this LUN, or has: %u hosts are registered "
                      "there. If it is free: --force",
                      check->keys);
}

/* Before anything is touched: does the LUN look right, and free?  One that the
 * VM has already is completed. */
static bool
check_lun(const cli_options *o, const qm_local_vm *j, const char *xml,
          const char *target, GError **error)
{
    g_autoptr(qm_domxml) dom = NULL;
    g_autoptr(qm_url) vault = NULL;
    g_autoptr(GPtrArray) checks = NULL;

    if (!qm__domxml_parse(xml, &dom, error) ||
        !qm_url_parse(j->target->vault, &vault, error) ||
        !qm__check_owner(&o->op, xml, NULL, false, error) ||
        !qm__preflight_disks(&o->op, cli_preflight_flags(o), dom, vault,
                             &checks, error))
        return false;
    for (guint i = 0; i < checks->len; i++) {
        const qm_disk_check *check = checks->pdata[i];

        if (strcmp(check->disk->target, target) == 0)
            return may_take(o, check, error);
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

        if (g_ascii_strcasecmp(disk->url->iqn, url->iqn) == 0 &&
            disk->url->lun == url->lun)
            return true;
    }
    return false;
}

static bool
attach(const cli_options *o, qm_local_vm *j, const qm_url *url,
       char **ret_target, GError **error)
{
    g_autofree char *xml = NULL, *target = NULL;
    qm_engine e = {.action = "attach"};
    bool ok;

    if (!has_lun(j->xml, url)) {
        if (!qm__disk_add(j->xml, url, &xml, &target, error) ||
            !check_lun(o, j, xml, target, error))
            return false;
    } else if (j->record.state == QM_STATE_OFF) {
        return cli_refuse(error, "it has this LUN already");
    }
    if (j->record.state == QM_STATE_OFF) {
        if (!qm__xml_change(j->ctx, 0, j->vault, j->xml, xml, error))
            return false;
        *ret_target = g_steal_pointer(&target);
        return true;
    }
    ok = qm__local_vm_engine(j, &e, error) &&
         qm__engine_attach(&e, url, ret_target, error);
    qm__engine_close(&e);
    return ok;
}

bool
cli_attach(const cli_options *o, GString *out, GError **error)
{
    qm_local_vm j = {.ctx = &o->op};
    g_autoptr(qm_url) url = NULL;
    g_autofree char *target = NULL, *text = NULL;
    bool ok;

    if (o->disk == NULL) {
        g_set_error(error, QM_USAGE_ERROR, 0,
                    "attach: --disk is missing; see quickmig attach --help");
        return false;
    }
    if (!qm__parse_address(o->disk, &url, error))
        return false;
    if (url->iqn == NULL) {
        g_set_error(error, QM_USAGE_ERROR, 0,
                    "attach: a disk is an iSCSI LUN: iscsi://host/iqn/lun");
        return false;
    }
    ok = qm__local_vm_open(&j, o->args[0], error) &&
         attach(o, &j, url, &target, error);
    if (ok) {
        text = g_strdup_printf(j.record.state == QM_STATE_OFF
                                   ? "its next start has disk %s"
                                   : "disk %s attached",
                               target);
        cli_on_node_report(o, &j, target, text, out);
    }
    qm__local_vm_clear(&j);
    return ok;
}

/* --- detach -------------------------------------------------------------- */

static bool
detach(qm_local_vm *j, const char *target, GError **error)
{
    g_autofree char *xml = NULL;
    qm_engine e = {.action = "detach"};
    bool ok;

    if (!qm__disk_remove(j->xml, target, &xml, error))
        return false;
    if (j->record.state == QM_STATE_OFF)
        return qm__xml_change(j->ctx, 0, j->vault, j->xml, xml, error);
    ok = qm__local_vm_engine(j, &e, error) &&
         qm__engine_detach(&e, target, error);
    qm__engine_close(&e);
    return ok;
}

bool
cli_detach(const cli_options *o, GString *out, GError **error)
{
    const char *target = o->args[1];
    qm_local_vm j = {.ctx = &o->op};
    bool ok =
        qm__local_vm_open(&j, o->args[0], error) && detach(&j, target, error);

    if (ok) {
        g_autofree char *text = g_strdup_printf("disk %s detached", target);

        cli_on_node_report(o, &j, target, text, out);
    }
    qm__local_vm_clear(&j);
    return ok;
}
