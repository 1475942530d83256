/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig protect.
 */
#include "config.h"
#include "base/timeouts.h"
#include "cli.h"
#include "guest/vm-define.h"
#include "ops/firmware-transfer.h"
#include "ops/protect-many.h"

static void
print_ties(const qm_protect_result *p, GString *out)
{
    for (guint i = 0; p->plan->ties != NULL && i < p->plan->ties->len; i++) {
        const qm_storage_dep *t = p->plan->ties->pdata[i];

        g_string_append_printf(
            out,
            "  colocate it with %s, which provides the %s: saved before that "
            "moves, and restored after it%s\n",
            t->id, t->text, t->with || t->after ? "" : " (already configured)");
    }
}

/* What a dry run would do, in order. */
static void
print_steps(const qm_protect_result *p, GString *out)
{
    g_autofree char *memory = qm__bytes(p->dom->memory);
    g_autofree char *speed = qm__speed(p->rate / 2, p->rate > 0 ? QM_S : 0);

    g_string_append_printf(out,
                           "%s: %u CPUs, %s of memory.  This would be done:\n",
                           p->dom->name, p->dom->vcpus, memory);
    g_string_append_printf(out, "  %s the vault %s\n",
                           p->formatted ? "take" : "make", p->url->text);
    if (p->record.state == QM_STATE_SAVED)
        g_string_append(out, "  resume from the memory that is saved there\n");
    if (p->defined & QM_DEFINED_ACTIVE)
        g_string_append(out,
                        p->request->restart || p->dom->bound != NULL
                            ? "  shut the guest down\n"
                            : "  save the guest, and resume it behind gates\n");
    if (qm__has_firmware_state(p->xml))
        g_string_append(out, "  keep its UEFI variables and its TPM's state in "
                             "the vault\n");
    if (p->defined & QM_DEFINED_PERSISTENT)
        g_string_append(out, "  remove its definition from libvirt (virsh "
                             "undefine --keep-nvram --keep-tpm)\n");
    if (p->plan->properties != NULL)
        g_string_append(out, "  let Pacemaker move and start several VMs at a "
                             "time on busy nodes, too\n");
    if (p->plan->daemon)
        g_string_append(out, "  create the clone of the node daemon\n");
    g_string_append_printf(
        out, "  %s its resource, with timeouts for %s (%s)\n",
        p->before != NULL ? "change" : "create",
        p->rate > 0 ? speed : "100 MB/s",
        p->rate > 0 ? "half of what was measured" : "nothing is measured yet");
    print_ties(p, out);
}

/* There is no command of crmsh's or pcs's that does it in one. */
static void
print_change(const qm_protect_result *p, GString *out)
{
    const char *id = p->plan->id;

    g_string_append_printf(
        out,
        "\nResource %s changes in place, so that its group, constraints, "
        "tickets, priority\nand other meta attributes stay:\n"
        "- ocf:heartbeat:VirtualDomain config=%s\n"
        "+ ocf:quickmig:VirtualMachine vault=%s\n"
        "What only the old one knows is kept in the template before-%s;\n"
        "quickmig unprotect %s makes it that again.\n",
        id, p->before->config, p->plan->vault, id, id);
    for (char **pair = p->plan->chosen; pair != NULL && *pair != NULL;
         pair += 2)
        g_string_append_printf(out, "It gets %s=%s\n", pair[0], pair[1]);
}

static void
print_text(const qm_protect_result *p, const char *crm, const char *pcs,
           GString *out)
{
    if (p->request->dry_run) {
        print_steps(p, out);
        if (p->before != NULL) {
            print_change(p, out);
            return;
        }
        g_string_append_printf(out, "\nWith crmsh\n\n%s\nor with pcs\n\n%s",
                               crm, pcs);
    } else if (p->off) {
        g_string_append_printf(out,
                               "%s is protected; it is stopped: crm_resource "
                               "--resource %s --meta --delete-parameter "
                               "target-role\n",
                               p->dom->name, p->plan->id);
    } else {
        g_string_append_printf(out, "%s is protected; it runs on %s\n",
                               p->dom->name, p->node);
    }
}

static void
print_json(const qm_protect_result *p, const char *crm, const char *pcs,
           GString *out)
{
    g_autoptr(JsonBuilder) b = json_builder_new();
    g_autofree char *xml = qm__vm_config_xml(p->plan, false);

    json_builder_begin_object(b);
    cli_json_string(b, "vm", p->dom->name);
    cli_json_uuid(b, "uuid", p->dom->uuid);
    cli_json_string(b, "resource", p->plan->id);
    cli_json_string(b, "vault", p->url->text);
    cli_json_bool(b, "dry_run", p->request->dry_run);
    cli_json_bool(b, "vault_there", p->formatted);
    cli_json_bool(b, "node_daemon_added", p->plan->daemon);
    cli_json_number(b, "memory", p->dom->memory);
    cli_json_number(b, "vcpus", p->dom->vcpus);
    cli_json_number(b, "rate", p->rate);
    cli_json_number(b, "start_timeout", p->plan->start);
    cli_json_number(b, "stop_timeout", p->plan->stop);
    cli_json_string(b, "node", p->node);
    cli_json_string(b, "replaces",
                    p->before != NULL ? "ocf:heartbeat:VirtualDomain" : NULL);
    cli_json_string(b, "xml", xml);
    cli_json_string(b, "crm", crm);
    cli_json_string(b, "pcs", pcs);
    json_builder_end_object(b);
    cli_json_print(b, out);
}

static void
print_completed_json(const qm_protect_result *p, GString *out)
{
    g_autoptr(JsonBuilder) b = json_builder_new();

    json_builder_begin_object(b);
    if (p->has_info) {
        cli_json_string(b, "vm", p->info.name);
        cli_json_uuid(b, "uuid", p->info.uuid);
    }
    cli_json_string(b, "resource", p->completed);
    cli_json_string(b, "vault", p->url->text);
    cli_json_bool(b, "dry_run", false);
    cli_json_bool(b, "vault_there", true);
    cli_json_string(b, "node", p->node);
    json_builder_end_object(b);
    cli_json_print(b, out);
}

static void
print_completed(const cli_options *o, const qm_protect_result *p, GString *out)
{
    if (o->json)
        print_completed_json(p, out);
    else if (p->node == NULL)
        g_string_append_printf(out, "%s is protected; it is off\n",
                               p->completed);
    else
        g_string_append_printf(out, "%s is protected; it runs on %s\n",
                               p->completed, p->node);
}

static void
print(const cli_options *o, const qm_protect_result *p, GString *out)
{
    g_autofree char *crm = qm__vm_config_crm(p->plan);
    g_autofree char *pcs = qm__vm_config_pcs(p->plan);

    if (o->json)
        print_json(p, crm, pcs, out);
    else
        print_text(p, crm, pcs, out);
}

static bool
check_usage(const cli_options *o, GError **error)
{
    static const char *const modes[] = {"report", "restart", "off", NULL};
    const char *wrong = NULL;

    if (!o->all && o->args[0] == NULL)
        wrong = "VM is missing; see quickmig protect --help";
    else if (o->all &&
             (o->args[0] != NULL || o->vault != NULL || o->xml != NULL))
        wrong = "--all takes no VM, --vault or --xml";
    else if (o->vault != NULL && o->pool != NULL)
        wrong = "give --vault or --pool, not both";
    else if (o->health_check != NULL &&
             !g_strv_contains(modes, o->health_check))
        wrong = "--health-check takes report, restart or off";
    if (wrong != NULL)
        g_set_error(error, QM_USAGE_ERROR, 0, "protect: %s", wrong);
    return wrong == NULL;
}

bool
cli_protect(const cli_options *o, GString *out, GError **error)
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
    g_auto(qm_protect_result) result = {0};
    g_autoptr(GPtrArray) items = NULL;

    if (!check_usage(o, error))
        return false;
    if (o->all)
        return qm__op_protect_all(&o->op, &request, &items, error) &&
               cli_protected_print(o, items, out, error);
    if (!qm__op_protect(&o->op, &request, &result, error))
        return false;
    if (result.completed != NULL)
        print_completed(o, &result, out);
    else
        print(o, &result, out);
    return true;
}
