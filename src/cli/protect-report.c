/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "base/timeouts.h"
#include "cli.h"
#include "domain/fit.h"
#include "ops/firmware-transfer.h"
#include "terminal/output.h"
#include "protect-report.h"
#include "ops/storage-deps.h"

static void
print_ties(const cli_protecting *p, GString *out)
{
    for (guint i = 0; p->plan->ties != NULL && i < p->plan->ties->len; i++) {
        const qm_storage_dep *t = p->plan->ties->pdata[i];

        g_string_append_printf(
            out,
            "  let it go with %s, which brings the %s: saved "
            "before that moves, and restored after it%s\n",
            t->id, t->text, t->with || t->after ? "" : " (it does already)");
    }
}

/* What a dry run would do, in order. */
static void
print_steps(const cli_protecting *p, GString *out)
{
    g_autofree char *memory = qm__bytes(p->dom->memory);
    g_autofree char *speed = qm__speed(p->rate / 2, p->rate > 0 ? QM_S : 0);

    g_string_append_printf(out,
                           "%s: %u CPUs, %s of memory.  This would be done:\n",
                           p->dom->name, p->dom->vcpus, memory);
    g_string_append_printf(out, "  %s the vault %s\n",
                           p->formatted ? "take" : "make", p->url->text);
    if (p->record.state == QM_STATE_SAVED)
        g_string_append(out, "  go on with the memory that is saved there\n");
    if (p->defined & QM_DEFINED_ACTIVE)
        g_string_append(out, p->o->restart || p->dom->bound != NULL
                                 ? "  shut the guest down\n"
                                 : "  save the guest, and go on with its "
                                   "memory behind gates\n");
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
print_change(const cli_protecting *p, GString *out)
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
}

static void
print_text(const cli_protecting *p, const char *crm, const char *pcs,
           GString *out)
{
    if (p->o->dry_run) {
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
print_json(const cli_protecting *p, const char *crm, const char *pcs,
           GString *out)
{
    g_autoptr(JsonBuilder) b = json_builder_new();
    g_autofree char *xml = qm__vm_config_xml(p->plan, false);

    json_builder_begin_object(b);
    cli_json_string(b, "vm", p->dom->name);
    cli_json_uuid(b, "uuid", p->dom->uuid);
    cli_json_string(b, "resource", p->plan->id);
    cli_json_string(b, "vault", p->url->text);
    cli_json_bool(b, "dry_run", p->o->dry_run);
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

void
cli_protect_report(const cli_protecting *p, GString *out)
{
    g_autofree char *crm = NULL, *pcs = NULL;

    p->plan->daemon |= p->plan->daemon_made;
    crm = qm__vm_config_crm(p->plan);
    pcs = qm__vm_config_pcs(p->plan);
    if (p->o->json)
        print_json(p, crm, pcs, out);
    else
        print_text(p, crm, pcs, out);
}

/* As far as it is known now. */
static void
rest_json(const cli_protecting *p, const char *id, GString *out)
{
    g_autoptr(qm_vm_ref) target =
        qm__vm_ref_new(id, p->url->text, p->o->op.connect);
    g_autoptr(JsonBuilder) b = json_builder_new();
    g_autoptr(qm_vault) vault = NULL;

    json_builder_begin_object(b);
    if (qm__vm_ref_open(&p->o->op, target, 0, &vault, NULL)) {
        cli_json_string(b, "vm", qm_vault_get_info(vault)->name);
        cli_json_uuid(b, "uuid", qm_vault_get_info(vault)->uuid);
    }
    cli_json_string(b, "resource", id);
    cli_json_string(b, "vault", p->url->text);
    cli_json_bool(b, "dry_run", false);
    cli_json_bool(b, "vault_there", true);
    cli_json_string(b, "node", p->node);
    json_builder_end_object(b);
    cli_json_print(b, out);
}

void
cli_protect_report_rest(const cli_protecting *p, const char *id, GString *out)
{
    if (p->o->json)
        rest_json(p, id, out);
    else if (p->node == NULL)
        g_string_append_printf(out, "%s is protected; it is off\n", id);
    else
        g_string_append_printf(out, "%s is protected; it runs on %s\n", id,
                               p->node);
}

void
cli_protect_report_displays(const cli_protecting *p)
{
    g_auto(GStrv) bound = NULL;

    if (!qm__fit_bound(p->xml, &bound, NULL))
        return;
    for (char **address = bound; *address != NULL; address++) {
        g_autofree char *text = qm__display_text(*address);

        cli_warn("%s: %s", p->dom->name, text);
    }
}
