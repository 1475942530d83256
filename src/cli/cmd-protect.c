/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig protect.
 */
#include "config.h"
#include "cli.h"
#include "ops/protect/protect-anywhere.h"
#include "ops/protect/protect-many.h"
#include "handover-print.h"

/* NULL: none.  The caller frees. */
static char *
replaced_agent(const qm_protected *p)
{
    if (p->replaced_config == NULL)
        return NULL;
    return g_strdup_printf("ocf:%s:VirtualDomain", p->replaced_provider != NULL
                                                       ? p->replaced_provider
                                                       : "heartbeat");
}

/* There is no command of crmsh's or pcs's that does it in one. */
static void
print_change(const qm_protected *p, GString *out)
{
    const char *id = p->resource;
    g_autofree char *agent = replaced_agent(p);

    g_string_append_printf(
        out,
        "\nResource %s changes in place, so that its group, constraints, "
        "tickets, operations\nand meta attributes stay:\n"
        "- %s config=%s\n"
        "+ ocf:quickmig:VirtualMachine vault=%s\n"
        "What only the old one knows is kept in the template before-%s;\n"
        "quickmig unprotect %s makes it that again.\n",
        id, agent, p->replaced_config, p->vault, id, id);
}

static void
print_dry_run(const qm_protected *p, GString *out)
{
    g_autofree char *memory = qm__bytes(p->memory);

    g_string_append_printf(out,
                           "%s: %u CPUs, %s of memory.  This would be done:\n",
                           p->vm, p->vcpus, memory);
    QM_EACH_STRING (step, p->steps)
        g_string_append_printf(out, "  %s\n", step);
    if (p->replaced_config != NULL)
        print_change(p, out);
    else
        g_string_append_printf(out, "\nWith crmsh\n\n%s\nor with pcs\n\n%s",
                               p->crm, p->pcs);
}

static void
print_text(const qm_protected *p, GString *out)
{
    const char *name = p->completed ? p->resource : p->vm;

    cli_handover_print(name, &p->handover, false, out);
    if (p->steps != NULL)
        print_dry_run(p, out);
    else if (p->stopped)
        g_string_append_printf(out,
                               "%s is protected; it was running, and is "
                               "stopped now: quickmig start %s\n",
                               name, p->resource);
    else if (p->off)
        g_string_append_printf(
            out, "%s is protected; it is stopped: quickmig start %s\n", name,
            p->resource);
    else if (p->node == NULL)
        g_string_append_printf(out, "%s is protected; it is off\n", name);
    else
        g_string_append_printf(out, "%s is protected; it runs on %s\n", name,
                               p->node);
}

static void
print_json(const qm_protected *p, JsonBuilder *b)
{
    g_autofree char *agent = replaced_agent(p);

    if (p->vm != NULL)
        cli_json_vm(b, p->vm, p->uuid);
    cli_json_string(b, "resource", p->resource);
    cli_json_string(b, "vault", p->vault);
    cli_json_bool(b, "dry_run", p->steps != NULL);
    cli_json_bool(b, "vault_there", p->vault_existed);
    cli_json_string(b, "node", p->node);
    cli_handover_json(b, &p->handover);
    if (!p->completed) {
        cli_json_bool(b, "started", p->started);
        cli_json_bool(b, "stopped", p->stopped);
        cli_json_list(b, "steps", p->steps);
        cli_json_bool(b, "node_daemon_added", p->daemon_added);
        cli_json_number(b, "memory", p->memory);
        cli_json_number(b, "vcpus", p->vcpus);
        cli_json_number(b, "rate", p->rate);
        cli_json_number(b, "start_timeout", p->start_timeout);
        cli_json_number(b, "stop_timeout", p->stop_timeout);
        cli_json_string(b, "replaces", agent);
        cli_json_string(b, "xml", p->xml);
        cli_json_string(b, "crm", p->crm);
        cli_json_string(b, "pcs", p->pcs);
    }
}

static bool
check_usage(const cli_options *o, GError **error)
{
    const char *wrong = NULL;

    if (!o->all && o->args[0] == NULL)
        wrong = "VM is missing; see quickmig protect --help";
    else if (o->all &&
             (o->args[0] != NULL || o->vault != NULL || o->xml != NULL))
        wrong = "--all takes no VM, --vault or --xml";
    else if (o->vault != NULL && o->pool != NULL)
        wrong = "give --vault or --pool, not both";
    if (wrong != NULL)
        g_set_error(error, QM_USAGE_ERROR, 0, "protect: %s", wrong);
    return wrong == NULL;
}

bool
cli_protect(const cli_options *o, cli_output *out, GError **error)
{
    const qm_protect_request request = {.vm = o->args[0],
                                        .vault = o->vault,
                                        .pool = o->pool,
                                        .xml = o->xml,
                                        .preflight = cli_preflight_flags(o),
                                        .health_check = o->health_check,
                                        .migration_uri = o->migration_uri,
                                        .stop_action = o->stop_action,
                                        .force = o->force,
                                        .restart = o->restart,
                                        .stopped = o->stopped,
                                        .dry_run = o->dry_run};
    g_auto(qm_protected) result = {0};
    g_autoptr(GPtrArray) items = NULL;

    if (!check_usage(o, error))
        return false;
    if (o->all)
        return qm__op_protect_all(&o->op, &request, &items, error) &&
               cli_protected_print(o, items, out, error);
    if (!qm__op_protect_anywhere(&o->op, &request, &result, error))
        return false;
    if (o->json)
        print_json(&result, out->json);
    else
        print_text(&result, out->text);
    return true;
}
