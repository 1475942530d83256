/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig show and set.
 */
#include "config.h"
#include "cmd-vm.h"
#include "effects.h"
#include "domain/hardware.h"
#include "ops/vm/policy.h"
#include "ops/status/vm-details.h"
#include "ops/diagnose/share-status.h"
#include "cli.h"

static void
add_list(cli_table *t, const char *name, GStrv list)
{
    g_autofree char *text =
        list != NULL && *list != NULL ? g_strjoinv(", ", list) : NULL;

    cli_table_row(t, name, text != NULL ? text : "-", NULL);
}

static void
policy_text(const qm_policy *p, cli_table *t)
{
    cli_table_printf(t, "Priority", "%d", p->priority);
    cli_table_row(t, "Home node", p->home != NULL ? p->home : "-", NULL);
    add_list(t, "Apart from", p->apart);
    add_list(t, "Starts after", p->after);
    QM_EACH_STRING (c, p->constraints)
        cli_table_row(t, "Constraint", c, NULL);
}

static void
policy_json(const qm_policy *p, JsonBuilder *b)
{
    cli_json_number_if(b, "priority", true, p->priority);
    cli_json_string(b, "home", p->home);
    cli_json_list(b, "apart", p->apart);
    cli_json_list(b, "after", p->after);
}

static uint64_t
size_of(const qm_details *d, guint disk)
{
    return disk < QM_DETAILS_DISKS ? d->sizes[disk] : 0;
}

static void
details_text(const qm_details *d, const qm_hardware *h, cli_table *t)
{
    const qm_usage *u = &d->usage;
    g_autofree char *memory = qm__bytes(u->vcpus > 0 ? u->memory : h->memory);
    g_autofree char *used = qm__bytes(u->memory_used);

    cli_table_row(t, "VM", d->info.name, NULL);
    cli_table_row(t, "Node", d->node != NULL ? d->node : "-", NULL);
    if (u->vcpus > 0) {
        cli_table_printf(t, "CPUs", "%u, %u %% in use", u->vcpus,
                         u->cpu_percent);
        cli_table_printf(t, "Memory", "%s, %s in use", memory, used);
    } else {
        cli_table_printf(t, "CPUs", "%u", h->vcpus);
        cli_table_row(t, "Memory", memory, NULL);
    }
    for (guint i = 0; i < h->disks->len; i++) {
        const qm_disk *disk = h->disks->pdata[i];
        g_autofree char *name = g_strconcat("Disk ", disk->target, NULL);
        g_autofree char *size =
            size_of(d, i) > 0 ? qm__bytes(size_of(d, i)) : NULL;

        cli_table_printf(t, name, "%s%s%s %s", size != NULL ? size : "",
                         size != NULL ? ", " : "", disk->kind,
                         disk->location != NULL ? disk->location : "(empty)");
    }
    add_list(t, "Addresses", u->addresses);
}

static void
details_json(const qm_details *d, const qm_hardware *h, JsonBuilder *b)
{
    cli_json_vm(b, d->info.name, d->info.uuid);
    cli_json_string(b, "resource", d->resource);
    cli_json_string(b, "node", d->node);
    cli_json_number(b, "vcpus", d->usage.vcpus > 0 ? d->usage.vcpus : h->vcpus);
    cli_json_number(b, "memory",
                    d->usage.vcpus > 0 ? d->usage.memory : h->memory);
    if (d->usage.vcpus > 0) {
        cli_json_number(b, "cpu_percent", d->usage.cpu_percent);
        cli_json_number(b, "memory_used", d->usage.memory_used);
    }
    CLI_JSON_ARRAY (b, "disks")
        for (guint i = 0; i < h->disks->len; i++) {
            const qm_disk *disk = h->disks->pdata[i];

            CLI_JSON_ELEMENT (b) {
                cli_json_string(b, "disk", disk->target);
                cli_json_string(b, "kind", disk->kind);
                cli_json_string(b, "source", disk->location);
                cli_json_bool(b, "drive", disk->drive);
                cli_json_number(b, "size", size_of(d, i));
            }
        }
    cli_json_list(b, "addresses", d->usage.addresses);
}

/* @d and @h may be NULL. */
static void
print(const cli_options *o, const qm_details *d, const qm_hardware *h,
      const qm_policy *policy, cli_output *out)
{
    g_autoptr(cli_table) t = cli_table_new(NULL);
    g_autofree char *stall =
        d != NULL ? qm__query_stall(&o->op, d->resource) : NULL;

    if (o->json) {
        if (d != NULL) {
            details_json(d, h, out->json);
            cli_json_string(out->json, "stalled", stall);
            cli_json_list(out->json, "constraints", policy->constraints);
        }
        policy_json(policy, out->json);
        return;
    }
    if (d != NULL)
        details_text(d, h, t);
    if (stall != NULL)
        cli_table_row(t, "Problem", stall, NULL);
    policy_text(policy, t);
    cli_table_print(t, out->text);
}

bool
cli_show(const cli_options *o, cli_output *out, GError **error)
{
    const qm_details_request request = {.vm = o->args[0]};
    g_autoptr(qm_hardware) hardware = NULL;
    g_auto(qm_details) details = {0};
    g_auto(qm_policy) policy = {0};

    if (!qm__remote_run(&o->op, &qm__remote_details, request.vm, &request,
                        &details, error) ||
        !qm__hardware_read(details.xml, NULL, &hardware, error) ||
        (details.resource != NULL &&
         !qm__policy_read(&o->op, details.resource, &policy, error)))
        return false;
    print(o, &details, hardware, &policy, out);
    return true;
}

bool
cli_set(const cli_options *o, cli_output *out, GError **error)
{
    const qm_policy_request request = {.vm = o->args[0],
                                       .priority = o->priority,
                                       .home = o->home,
                                       .apart = o->apart,
                                       .after = o->after,
                                       .force = o->force,
                                       .dry_run = o->dry_run};
    g_auto(qm_policy_result) r = {0};

    if (!qm__op_set_policy(&o->op, &request, &r, error))
        return false;
    print(o, NULL, NULL, &r.policy, out);
    cli_json_bool(out->json, "changed", r.changed);
    cli_json_bool(out->json, "dry_run", o->dry_run);
    cli_effects_json(out->json, "effects", r.effects);
    if (!r.changed)
        g_string_append(out->text, "Nothing to do: that is set already.\n");
    else if (o->dry_run)
        g_string_append(out->text, "Dry run: nothing was changed.\n");
    return true;
}
