/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig pool, and quickmig vault move.
 */
#include "config.h"
#include <string.h>
#include "cli.h"
#include "ops/check/nfs-failover.h"
#include "ops/vault/pool-add.h"
#include "ops/protect/protect-many.h"
#include "ops/vault/vault-move.h"
#include "handover-print.h"

static void
print_nfs(const GPtrArray *forecasts, GString *out)
{
    QM_EACH_IN (const qm_nfs_forecast, f, forecasts) {
        g_autofree char *text = qm__nfs_forecast_text(f);

        g_string_append_printf(out, "%s: %s\n", f->mount, text);
    }
}

static void
add_nfs(JsonBuilder *b, const GPtrArray *forecasts)
{
    static const char *const waits[] = {
        [QM_NFS_WAIT_NONE] = "none",
        [QM_NFS_WAIT_LEASE] = "lease",
        [QM_NFS_WAIT_RETURN] = "node",
        [QM_NFS_WAIT_UNKNOWN] = "unknown",
    };

    CLI_JSON_ARRAY (b, "nfs")
        QM_EACH_IN (const qm_nfs_forecast, f, forecasts)
            CLI_JSON_ELEMENT (b) {
                cli_json_string(b, "mount", f->mount);
                cli_json_string(b, "failover_wait", waits[f->wait]);
                if (f->wait != QM_NFS_WAIT_RETURN)
                    cli_json_number(b, "lease_s", f->lease_s);
                cli_json_string(b, "cause", f->cause);
            }
}

bool
cli_pool_add(const cli_options *o, cli_output *out, GError **error)
{
    const qm_pool_add_request request = {
        .name = o->args[0], .address = o->args[1], .force = o->force};
    g_auto(qm_pool_add_result) r = {0};
    g_autoptr(GPtrArray) nfs = NULL;

    if (!qm__op_pool_add(&o->op, &request, &r, error) ||
        !qm__op_nfs_forecasts(&o->op, r.address, &nfs, error))
        return false;
    g_string_append_printf(out->text, "pool %s %s; it works on", request.name,
                           r.added ? "is added" : "exists");
    for (guint i = 0; i < r.checked->len; i++)
        g_string_append_printf(out->text, "%s %s", i > 0 ? "," : "",
                               (const char *) r.checked->pdata[i]);
    g_string_append_c(out->text, '\n');
    print_nfs(nfs, out->text);
    cli_json_string(out->json, "name", request.name);
    cli_json_string(out->json, "address", r.address);
    cli_json_bool(out->json, "added", r.added);
    cli_json_names(out->json, "checked", r.checked);
    cli_json_names(out->json, "skipped", r.skipped);
    add_nfs(out->json, nfs);
    return true;
}

bool
cli_pool_remove(const cli_options *o, cli_output *out, GError **error)
{
    if (!qm__op_pool_remove(&o->op, o->args[0], error))
        return false;
    g_string_append_printf(out->text,
                           "pool %s is removed; its storage is unchanged\n",
                           o->args[0]);
    cli_json_string(out->json, "name", o->args[0]);
    return true;
}

/* --- list ---------------------------------------------------------------- */

static char *
describe_demand(const qm_pool_report *p, uint64_t bytes)
{
    g_autofree char *size = qm__bytes(bytes);

    if (p->error != NULL || bytes == 0)
        return g_strdup("-");
    if (p->free == UINT64_MAX)
        return g_steal_pointer(&size);
    return g_strdup_printf("%s (%s)",
                           bytes <= p->free ? "fits" : "DOES NOT FIT", size);
}

void
cli_pools_text(const GPtrArray *pools, GString *out)
{
    g_autoptr(cli_table) t =
        cli_table_new("POOL|>VMS|>FREE|DRAIN|CLUSTER SHUTDOWN|ADDRESS");

    QM_EACH_IN (const qm_pool_report, p, pools) {
        g_autofree char *used = g_strdup_printf("%u", p->used);
        g_autofree char *space = qm__bytes(p->free);
        g_autofree char *drain = describe_demand(p, p->drain);
        g_autofree char *shutdown = describe_demand(p, p->shutdown);

        cli_table_row(t, p->name, p->error != NULL ? "?" : used,
                      p->error != NULL || p->free == UINT64_MAX ? "?" : space,
                      drain, shutdown, p->address, NULL);
    }
    cli_table_print(t, out);
}

static void
print_orphans(const GPtrArray *pools, GString *out)
{
    g_autoptr(cli_table) t = cli_table_new("VM|STATE|VAULT");
    bool any = false, lost = false;

    QM_EACH_IN (const qm_pool_report, pool, pools) {
        const GPtrArray *orphans = pool->orphans;

        QM_EACH_IN (const qm_vm_report, v, orphans) {
            bool returned = v->error == NULL && qm__is_unprotected(&v->record);

            cli_table_row(t, v->error != NULL ? "?" : v->info.name,
                          v->error != NULL ? cli_error_code(v->error)
                          : returned       ? "unprotected"
                                           : qm_state_name(v->record.state),
                          v->target->vault, NULL);
            any = true;
            lost |= v->error == NULL && !returned;
        }
    }
    if (!any)
        return;
    g_string_append(out, "\nVaults without a resource:\n");
    cli_table_print(t, out);
    if (lost)
        g_string_append(out,
                        "To protect their VMs again: quickmig pool recover\n");
}

static void
add_orphan(JsonBuilder *b, const qm_vm_report *v)
{
    CLI_JSON_ELEMENT (b) {
        cli_json_string(b, "vault", v->target->vault);
        cli_json_error(b, "error", v->error);
        if (v->error == NULL) {
            cli_json_vm(b, v->info.name, v->info.uuid);
            cli_json_string(b, "state", qm_state_name(v->record.state));
            cli_json_bool(b, "unprotected", qm__is_unprotected(&v->record));
        }
    }
}

static void
add_pool(JsonBuilder *b, const qm_pool_report *p)
{
    CLI_JSON_ELEMENT (b) {
        cli_json_string(b, "name", p->name);
        cli_json_string(b, "address", p->address);
        cli_json_error(b, "error", p->error);
        if (p->error == NULL && p->free != UINT64_MAX) {
            cli_json_number(b, "free", p->free);
            cli_json_bool(b, "drain_fits", p->drain <= p->free);
            cli_json_bool(b, "shutdown_fits", p->shutdown <= p->free);
        }
        cli_json_number(b, "vms", p->used);
        cli_json_number(b, "drain_needs", p->drain);
        cli_json_number(b, "shutdown_needs", p->shutdown);
        CLI_JSON_ARRAY (b, "orphans")
            QM_EACH_IN (const qm_vm_report, v, p->orphans)
                add_orphan(b, v);
    }
}

void
cli_pools_json(JsonBuilder *b, const GPtrArray *pools)
{
    CLI_JSON_ARRAY (b, "pools")
        QM_EACH_IN (const qm_pool_report, p, pools)
            add_pool(b, p);
}

bool
cli_pool_list(const cli_options *o, cli_output *out, GError **error)
{
    g_autoptr(GPtrArray) pools = NULL, nfs = NULL;

    if (!qm__op_pool_list(&o->op, &pools, error) ||
        !qm__op_nfs_forecasts(&o->op, NULL, &nfs, error))
        return false;
    if (o->json) {
        cli_pools_json(out->json, pools);
        add_nfs(out->json, nfs);
    } else if (pools->len == 0) {
        g_string_append(
            out->text,
            "There is no vault pool; see quickmig pool add --help.\n");
    } else {
        cli_pools_text(pools, out->text);
        print_nfs(nfs, out->text);
        print_orphans(pools, out->text);
    }
    QM_EACH_IN (const qm_pool_report, p, pools)
        if (p->error != NULL)
            return qm__fail(error, QM_ERROR_IO, "%s", p->error->message);
    return true;
}

/* --- several VMs at once ------------------------------------------------- */

static const char *const outcomes[] = {
    [QM_OUTCOME_PROTECTED] = "protected",
    [QM_OUTCOME_SKIPPED] = "skipped",
    [QM_OUTCOME_FAILED] = "failed",
};

static void
print_item(const cli_options *o, const qm_protect_item *item, GString *out)
{
    cli_handover_print(item->vm, &item->handover, o->dry_run, out);
    if (item->reason != NULL)
        g_string_append_printf(out, "%s %s: %s\n", item->vm,
                               outcomes[item->outcome], item->reason);
    else if (o->dry_run)
        g_string_append_printf(out,
                               "%s would be protected, with the vault %s\n",
                               item->vm, item->vault);
    else if (item->node != NULL)
        g_string_append_printf(out, "%s is protected; it runs on %s\n",
                               item->vm, item->node);
    else
        g_string_append_printf(out, "%s is protected; it is off\n", item->vm);
    QM_EACH_STRING (step, item->steps)
        g_string_append_printf(out, "  %s\n", step);
}

bool
cli_protected_print(const cli_options *o, const GPtrArray *items,
                    cli_output *out, GError **error)
{
    unsigned failed = 0;

    cli_json_bool(out->json, "dry_run", o->dry_run);
    CLI_JSON_ARRAY (out->json, "vms")
        QM_EACH_IN (const qm_protect_item, item, items) {
            failed += item->outcome == QM_OUTCOME_FAILED;
            print_item(o, item, out->text);
            CLI_JSON_ELEMENT (out->json) {
                cli_json_string(out->json, "vm", item->vm);
                cli_json_string(out->json, "result", outcomes[item->outcome]);
                cli_json_string(out->json, "vault", item->vault);
                cli_json_string(out->json, "node", item->node);
                cli_json_string(out->json, "reason", item->reason);
                cli_json_list(out->json, "steps", item->steps);
                cli_handover_json(out->json, &item->handover);
            }
        }
    if (items->len == 0)
        g_string_append(out->text, "There is no VM to protect.\n");
    if (failed > 0)
        g_set_error(error, QM_ERROR, QM_ERROR_IO, "%u of %u failed", failed,
                    items->len);
    return failed == 0;
}

bool
cli_pool_recover(const cli_options *o, cli_output *out, GError **error)
{
    g_autoptr(GPtrArray) items = NULL;

    return qm__op_pool_recover(&o->op, o->args[0], o->dry_run, &items, error) &&
           cli_protected_print(o, items, out, error);
}

/* --- vault move ---------------------------------------------------------- */

bool
cli_vault_move(const cli_options *o, cli_output *out, GError **error)
{
    const qm_vault_move_request request = {.vm = o->args[0],
                                           .vault = o->vault,
                                           .pool = o->pool,
                                           .force = o->force};
    g_auto(qm_vault_move_result) r = {0};

    if (o->vault != NULL && o->pool != NULL)
        return qm__fail_usage(error,
                              "vault move: give --vault or --pool, not both");
    if (!qm__remote_run(&o->op, &qm__remote_vault_move, request.vm, &request,
                        &r, error))
        return false;
    g_string_append_printf(out->text, "the vault of %s is %s %s\n", r.resource,
                           strcmp(r.from, r.to) != 0 ? "now" : "already", r.to);
    cli_json_string(out->json, "resource", r.resource);
    cli_json_string(out->json, "from", r.from);
    cli_json_string(out->json, "vault", r.to);
    cli_json_bool(out->json, "changed", strcmp(r.from, r.to) != 0);
    return true;
}
