/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Creates a vault.  All checks come before the first write.
 */
#include "config.h"
#include <string.h>
#include <sys/stat.h>
#include "ops/check/attached-disks.h"
#include "base/url.h"
#include "ops/cluster/cluster-retry.h"
#include "ops/check/definition-check.h"
#include "virt/vm.h"
#include "pacemaker/cib.h"
#include "ops/check/preflight.h"
#include "ops/registry.h"
#include "ops/lookup/remote-vault.h"
#include "ops/lookup/resource-defaults.h"
#include "ops/cluster/storage-owner.h"
#include "ops/lookup/vault-access.h"
#include "vault-create.h"
#include "ops/check/weak-locks.h"
#include "ops/resource/resource-plan.h"
#include "vault/vault-storage.h"
#include "base/share.h"
#include "virt/vm-bound.h"

void
qm__vault_create_result_clear(qm_vault_create_result *c)
{
    if (c->checks != NULL)
        g_ptr_array_unref(c->checks);
    g_clear_pointer(&c->warnings, g_ptr_array_unref);
    qm__domxml_free(c->dom);
    qm_url_free(c->url);
    g_free(c->xml);
    g_free(c->resource);
    g_free(c->crm);
    g_free(c->pcs);
}

static void
collect_warnings(const qm_op_context *ctx, qm_vault_create_result *c,
                 char *size_warning)
{
    unsigned luns = qm__attached_disks_count(c->dom);
    unsigned ungated =
        c->dom->n_disks - MIN(c->dom->n_disks, c->dom->disks->len + luns);

    if (c->dom->bound != NULL)
        g_ptr_array_add(c->warnings, qm__restart_only_text(c->dom->bound));
    if (size_warning != NULL)
        g_ptr_array_add(c->warnings, size_warning);
    QM_EACH_IN (const qm_disk_check, check, c->checks)
        if (check->result == QM_DISK_UNREACHABLE)
            g_ptr_array_add(
                c->warnings,
                g_strdup_printf("disk %s was not checked, its LUN cannot be "
                                "reached from here: %s",
                                check->disk->target, check->why));
    g_ptr_array_extend_and_steal(
        c->warnings,
        qm__weak_texts(c->dom->name, c->xml, qm__vault_path(c->url)));
    if (ungated > 0)
        g_ptr_array_add(
            c->warnings,
            g_strdup_printf("%u of %u disks are no LUNs: only cluster fencing "
                            "protects them",
                            ungated, c->dom->n_disks));
    QM_EACH_IN (const char, text, c->warnings)
        qm__op_warn(ctx, "%s", text);
}

/* Also through another portal, or a symbolic link. */
static bool
is_same_storage(const qm_url *a, const qm_url *b)
{
    struct stat x, y;

    if (a->dir == NULL || b->dir == NULL)
        return qm__url_same_lun(a, b) || strcmp(a->text, b->text) == 0;
    return strcmp(a->text, b->text) == 0 ||
           (qm__path_stat(a->dir, &x) == 0 && qm__path_stat(b->dir, &y) == 0 &&
            x.st_dev == y.st_dev && x.st_ino == y.st_ino);
}

static bool
check_stopped(const char *resource, GError **error)
{
    g_auto(qm_placement) at = {0};

    return qm__placement_poll(resource, "", &at, NULL, error) &&
           (qm__placement_node(&at) == NULL ||
            qm__refuse(error,
                       "this is the vault of %s, which is active on %s; if it "
                       "was lost, run quickmig vault rebuild %s",
                       resource, at.nodes[0], resource));
}

/* A new record is OFF, which must not happen under a running guest. */
static bool
check_unused(const qm_op_context *ctx, const qm_url *vault, GError **error)
{
    g_autoptr(GPtrArray) targets = NULL;

    if (!qm__vm_refs_all(ctx, &targets, NULL))
        return true; /* no cluster runs here */
    QM_EACH_IN (const qm_vm_ref, t, targets) {
        g_autoptr(qm_url) url = NULL;

        if (t->vault != NULL && qm__parse_address(t->vault, &url, NULL) &&
            is_same_storage(url, vault) && !check_stopped(t->resource, error))
            return false;
    }
    return true;
}

/* Reads and checks; changes nothing. */
static bool
prepare(const qm_op_context *ctx, const qm_vault_create_request *request,
        qm_vault_create_result *c, GError **error)
{
    char *size_warning = NULL;

    if (!qm__require_local_vault(ctx, qm__vault_path(c->url), error) ||
        !check_unused(ctx, c->url, error) ||
        !qm__op_load_xml(ctx, request->xml, &c->xml, &c->dom, error) ||
        !qm__definition_check(ctx, request->preflight & QM_PREFLIGHT_SKIP,
                              &c->xml, error) ||
        !qm__check_owner(ctx, c->xml, c->url->text, true, error) ||
        !qm__preflight_size(ctx, request->preflight, c->dom, c->url,
                            &size_warning, error))
        return false;
    (void) qm__ask_bound(ctx->connect, c->dom, qm__op_deadline(ctx));
    if (!qm__preflight_disks(ctx, request->preflight, c->dom, c->url,
                             &c->checks, error)) {
        g_free(size_warning);
        return false;
    }
    collect_warnings(ctx, c, size_warning);
    return true;
}

static bool
format(const qm_op_context *ctx, const qm_vault_create_request *request,
       qm_vault_create_result *c, GError **error)
{
    g_auto(qm_vault_login) login = {0};
    g_autoptr(qm_vault) vault = NULL;
    qm_node self;

    if (!qm__this_node(&self, error) ||
        !qm__vault_login_url(ctx, c->url, NULL, (uint16_t) self.id, &login,
                             error) ||
        !qm_vault_format(&login.params, c->dom->uuid, c->dom->name, c->xml,
                         request->force, qm__op_deadline(ctx), error))
        return false;
    /* Reading it back proves that it is usable. */
    if (!qm__vault_open_at(ctx, c->url->text, 0, &vault, error))
        return false;
    c->info = *qm_vault_get_info(vault);
    return true;
}

static void
make_commands(const qm_op_context *ctx, qm_vault_create_result *c)
{
    char *id = qm__resource_id(c->dom->name);
    qm_vm_config r = {.id = id,
                      .vault = c->url->text,
                      .hypervisor = ctx->connect,
                      .memory = c->dom->memory,
                      .teardown = c->dom->teardown,
                      .teamed = c->dom->teamed,
                      .bound = c->dom->bound != NULL};

    QM_EACH_IN (const qm_disk_check, check, c->checks)
        r.unfenced |= check->unfenced;
    qm__vm_config_set_rate(&r, 0);
    c->resource = id;
    c->crm = qm__primitive_crm(&r);
    c->pcs = qm__primitive_pcs(&r);
}

bool
qm__op_vault_create(const qm_op_context *ctx,
                    const qm_vault_create_request *request,
                    qm_vault_create_result *ret, GError **error)
{
    g_autoptr(qm_op_entry) entry =
        qm__op_register("vault create", request->vault);

    ret->warnings = g_ptr_array_new_with_free_func(g_free);
    if (!qm__parse_address(request->vault, &ret->url, error) ||
        !prepare(ctx, request, ret, error) || !format(ctx, request, ret, error))
        return false;
    make_commands(ctx, ret);
    return true;
}
