/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig discover.
 */
#include "config.h"
#include "cli.h"
#include "ops/plan/discover.h"

/* --- text ---------------------------------------------------------------- */

/* "9.0.0" */
static char *
version(uint64_t v)
{
    return v == 0 ? g_strdup("?")
                  : g_strdup_printf("%u.%u.%u", (unsigned) (v / 1000000),
                                    (unsigned) (v / 1000 % 1000),
                                    (unsigned) (v % 1000));
}

static char *
describe_disks(const qm_hardware *h)
{
    g_autoptr(GString) text = g_string_new(NULL);

    QM_EACH_IN (const qm_disk, d, h->disks)
        if (d->location != NULL || !d->drive)
            g_string_append_printf(text, "%s%s %s", text->len > 0 ? ", " : "",
                                   d->target, d->kind);
    return g_string_free(g_steal_pointer(&text), FALSE);
}

static char *
describe_nics(const qm_hardware *h)
{
    g_autoptr(GString) text = g_string_new(NULL);

    QM_EACH_IN (const qm_hw_nic, n, h->nics)
        g_string_append_printf(text, "%s%s", text->len > 0 ? ", " : "",
                               n->source != NULL ? n->source : n->kind);
    return g_string_free(g_steal_pointer(&text), FALSE);
}

static const char *
answer(const qm_discovery *d, const qm_discovered_vm *v)
{
    if (v->report != NULL)
        return v->report->target->resource;
    QM_EACH_IN (const qm_vd, vd, d->virtual_domains)
        if (qm__same(vd->vm, v->domain->name))
            return "no: VirtualDomain";
    if (v->hardware == NULL)
        return "?";
    switch (qm__hardware_worst(v->hardware)) {
    case QM_OBSTACLE_BLOCK:
        return "no: not possible";
    case QM_OBSTACLE_RESTART:
        return "no: restart only";
    case QM_OBSTACLE_DOUBT:
        return "no: doubtful";
    case QM_OBSTACLE_NOTE:
        break;
    }
    return d->reports == NULL ? "?" : "no";
}

static void
print_vm(cli_table *t, const qm_discovery *d, const qm_discovered_vm *v)
{
    const qm_hardware *h = v->hardware;
    g_autofree char *cpus = NULL, *memory = NULL, *disks = NULL, *nics = NULL;

    if (h == NULL) {
        cli_table_row(t, v->domain->name, "?", NULL);
        return;
    }
    cpus = g_strdup_printf("%u", h->vcpus);
    memory = qm__bytes(h->memory);
    disks = describe_disks(h);
    nics = describe_nics(h);
    cli_table_row(t, v->domain->name, v->domain->active ? "running" : "off",
                  cpus, h->cpu != NULL ? h->cpu : "-", memory,
                  *disks != '\0' ? disks : "-", *nics != '\0' ? nics : "-",
                  h->firmware != NULL ? h->firmware : "BIOS", answer(d, v),
                  NULL);
}

static void
print_obstacles(const qm_discovery *d, const qm_hypervisor *h, GString *out)
{
    const GPtrArray *domains = h->inventory->domains;

    QM_EACH_IN (const qm_inventory_domain, listed, domains) {
        qm_discovered_vm v;

        qm__discovery_vm(d, h, listed, &v);
        for (guint k = 0; v.report == NULL && v.hardware != NULL &&
                          k < v.hardware->obstacles->len;
             k++) {
            const qm_obstacle *o = v.hardware->obstacles->pdata[k];

            g_string_append_printf(out, "  %s: %s: %s\n", v.domain->name,
                                   qm__obstacle_name(o->kind), o->text);
        }
        qm__hardware_free(v.hardware);
    }
}

static void
print_hypervisor(const qm_discovery *d, const qm_hypervisor *h, GString *out)
{
    g_autofree char *memory = NULL, *unused = NULL;
    g_autofree char *libvirt = NULL, *qemu = NULL;
    g_autoptr(cli_table) t = cli_table_new(
        "VM|STATE|>CPUS|CPU|>MEMORY|DISKS|NETWORKS|FIRMWARE|PROTECTED");

    if (h->inventory == NULL) {
        g_string_append_printf(out, "%s: %s\n", h->uri, h->error->message);
        return;
    }
    memory = qm__bytes(h->inventory->memory);
    unused = qm__bytes(h->inventory->memory_free);
    libvirt = version(h->inventory->libvirt);
    qemu = version(h->inventory->qemu);
    g_string_append_printf(
        out,
        "%s (%s): %u CPUs %s %s, memory %s (%s free), libvirt %s, QEMU %s\n",
        h->inventory->hostname, h->uri, h->inventory->cpus, h->inventory->arch,
        h->inventory->cpu_model != NULL ? h->inventory->cpu_model : "", memory,
        unused, libvirt, qemu);
    QM_EACH_IN (const qm_inventory_domain, domain, h->inventory->domains) {
        qm_discovered_vm v;

        qm__discovery_vm(d, h, domain, &v);
        print_vm(t, d, &v);
        qm__hardware_free(v.hardware);
    }
    if (h->inventory->domains->len == 0)
        g_string_append(out, "no VM\n");
    else
        cli_table_print(t, out);
    print_obstacles(d, h, out);
}

static void
print_virtual_domains(const qm_discovery *d, GString *out)
{
    g_autoptr(cli_table) t = cli_table_new("RESOURCE|VM|STATE|NODE|CONFIG");

    if (d->virtual_domains == NULL || d->virtual_domains->len == 0)
        return;
    QM_EACH_IN (const qm_vd, vd, d->virtual_domains)
        cli_table_row(t, vd->id, vd->vm != NULL ? vd->vm : "?",
                      vd->node != NULL ? "running" : "off",
                      vd->node != NULL ? vd->node : "-",
                      vd->config != NULL ? vd->config : "-", NULL);
    g_string_append(out, "\nThe cluster's VirtualDomain resources, which "
                         "quickmig protect --all converts:\n");
    cli_table_print(t, out);
}

static void
print_text(const qm_discovery *d, GString *out)
{
    for (guint i = 0; i < d->hypervisors->len; i++) {
        if (i > 0)
            g_string_append_c(out, '\n');
        print_hypervisor(d, d->hypervisors->pdata[i], out);
    }
    print_virtual_domains(d, out);
    if (d->reports == NULL)
        cli_warn("which VMs are protected is not known: %s",
                 d->cluster->message);
}

/* --- JSON ---------------------------------------------------------------- */

static void
json_hardware(JsonBuilder *b, const qm_hardware *h)
{
    cli_json_string(b, "type", h->type);
    cli_json_string(b, "machine", h->machine);
    cli_json_string(b, "firmware", h->firmware);
    cli_json_string(b, "cpu", h->cpu);
    cli_json_number(b, "vcpus", h->vcpus);
    cli_json_number(b, "memory", h->memory);
    CLI_JSON_ARRAY (b, "disks")
        QM_EACH_IN (const qm_disk, d, h->disks)
            CLI_JSON_ELEMENT (b) {
                cli_json_string(b, "target", d->target);
                cli_json_string(b, "kind", d->kind);
                cli_json_string(b, "source", d->location);
                cli_json_bool(b, "drive", d->drive);
                cli_json_bool(b, "gated", d->gated);
            }
    CLI_JSON_ARRAY (b, "networks")
        QM_EACH_IN (const qm_hw_nic, n, h->nics)
            CLI_JSON_ELEMENT (b) {
                cli_json_string(b, "kind", n->kind);
                cli_json_string(b, "source", n->source);
                cli_json_string(b, "mac", n->mac);
                cli_json_string(b, "model", n->model);
            }
}

static void
json_obstacles(JsonBuilder *b, const qm_discovered_vm *v)
{
    CLI_JSON_ARRAY (b, "obstacles")
        for (guint i = 0; v->report == NULL && v->hardware != NULL &&
                          i < v->hardware->obstacles->len;
             i++) {
            const qm_obstacle *o = v->hardware->obstacles->pdata[i];

            CLI_JSON_ELEMENT (b) {
                cli_json_string(b, "severity", qm__obstacle_name(o->kind));
                cli_json_string(b, "text", o->text);
            }
        }
}

static void
json_vm(JsonBuilder *b, const qm_discovery *d, const qm_discovered_vm *v)
{
    CLI_JSON_ELEMENT (b) {
        cli_json_string(b, "name", v->domain->name);
        cli_json_uuid(b, "uuid", v->domain->uuid);
        cli_json_bool(b, "running", v->domain->active);
        cli_json_bool(b, "persistent", v->domain->persistent);
        cli_json_bool(b, "autostart", v->domain->autostart);
        cli_json_bool(b, "managed_save", v->domain->managed_save);
        cli_json_number(b, "snapshots", v->domain->snapshots);
        if (v->hardware != NULL)
            json_hardware(b, v->hardware);
        cli_json_bool_if(b, "protected", d->reports != NULL, v->report != NULL);
        cli_json_string(b, "resource",
                        v->report != NULL ? v->report->target->resource : NULL);
        cli_json_string(b, "vault",
                        v->report != NULL ? v->report->target->vault : NULL);
        json_obstacles(b, v);
    }
}

static void
json_hypervisor(JsonBuilder *b, const qm_discovery *d, const qm_hypervisor *h)
{
    const qm_inventory *in = h->inventory;

    CLI_JSON_ELEMENT (b) {
        cli_json_string(b, "uri", h->uri);
        cli_json_error(b, "error", h->error);
        if (in != NULL) {
            cli_json_string(b, "hostname", in->hostname);
            cli_json_string(b, "arch", in->arch);
            cli_json_string(b, "cpu_model", in->cpu_model);
            cli_json_number(b, "cpus", in->cpus);
            cli_json_number(b, "memory", in->memory);
            cli_json_number(b, "memory_free", in->memory_free);
            cli_json_number(b, "libvirt", in->libvirt);
            cli_json_number(b, "qemu", in->qemu);
            CLI_JSON_ARRAY (b, "vms")
                QM_EACH_IN (const qm_inventory_domain, domain, in->domains) {
                    qm_discovered_vm v;

                    qm__discovery_vm(d, h, domain, &v);
                    json_vm(b, d, &v);
                    qm__hardware_free(v.hardware);
                }
        }
    }
}

static void
print_json(const qm_discovery *d, JsonBuilder *b)
{
    cli_json_error(b, "cluster_error", d->cluster);
    CLI_JSON_ARRAY (b, "hypervisors")
        QM_EACH_IN (const qm_hypervisor, h, d->hypervisors)
            json_hypervisor(b, d, h);
    CLI_JSON_ARRAY (b, "virtual_domains")
        QM_EACH_IN (const qm_vd, vd, d->virtual_domains)
            CLI_JSON_ELEMENT (b) {
                cli_json_string(b, "resource", vd->id);
                cli_json_string(b, "vm", vd->vm);
                cli_json_string(b, "node", vd->node);
                cli_json_string(b, "config", vd->config);
            }
}

static bool
judge(const qm_discovery *d, GError **error)
{
    unsigned failed = 0;

    QM_EACH_IN (const qm_hypervisor, h, d->hypervisors)
        failed += h->error != NULL;
    if (failed == 0)
        return true;
    return qm__fail(error, QM_ERROR_IO, "%u of %u hypervisors do not answer",
                    failed, d->hypervisors->len);
}

bool
cli_discover(const cli_options *o, cli_output *out, GError **error)
{
    qm_discovery d;
    bool ok;

    qm__op_discover(&o->op, o->args, &d);
    if (o->json)
        print_json(&d, out->json);
    else
        print_text(&d, out->text);
    ok = judge(&d, error);
    qm__discovery_clear(&d);
    return ok;
}
