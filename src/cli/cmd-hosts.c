/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig hosts.
 */
#include "config.h"
#include "cli.h"
#include "effects.h"
#include "ops/plan/hosts.h"

#define STARS 5

/* --- text ---------------------------------------------------------------- */

static char *
stars(const qm_node_rating *h)
{
    GString *text = g_string_new(NULL);

    for (unsigned i = 0; i < STARS; i++)
        g_string_append_c(text, i < h->rating.stars ? '*' : '.');
    return g_string_free(text, FALSE);
}

static char *
part(const qm_node_rating *h, unsigned which)
{
    return h->facts != NULL ? g_strdup_printf("%u", h->rating.parts[which])
                            : g_strdup("-");
}

static char *
verdict(const qm_node_rating *h)
{
    bool unverified =
        h->rehearsal != NULL && !qm__rehearsal_is_ready(h->rehearsal);
    GString *text;

    if (h->obstacle != NULL)
        return g_strdup(h->obstacle);
    if (h->here)
        return g_strdup("runs here");
    if (!h->next && h->facts == NULL)
        return g_strdup("not known: is quickmigd running there?");
    text = g_string_new(h->next ? "yes, first choice" : "yes");
    if (unverified)
        g_string_append(text, " (not verified)");
    QM_EACH_IN (const qm_effect, e, h->effects) {
        g_autofree char *effect = qm__effect_text(e);

        if (e->impact == QM_IMPACT_SIDE)
            g_string_append_printf(text, "; %s", effect);
    }
    return g_string_free(text, FALSE);
}

static void
print_host(cli_table *t, const qm_node_rating *h)
{
    g_autofree char *cpu = part(h, QM_PART_CPU);
    g_autofree char *memory = part(h, QM_PART_MEMORY);
    g_autofree char *disk = part(h, QM_PART_DISK);
    g_autofree char *network = part(h, QM_PART_NETWORK);
    g_autofree char *shown = stars(h);
    g_autofree char *all =
        h->facts != NULL ? g_strdup_printf("%u", h->rating.all) : g_strdup("-");
    g_autofree char *free_memory = h->facts != NULL
                                       ? qm__bytes(h->facts->memory_free << 20)
                                       : g_strdup("-");
    g_autofree char *pause =
        h->reboot ? g_strdup("reboot") : qm__duration(h->pause_us);
    g_autofree char *rehearsal =
        h->rehearsal != NULL ? cli_rehearsal_text(h->rehearsal) : g_strdup("-");
    g_autofree char *may_run = verdict(h);

    cli_table_row(t, h->node, shown, all, cpu, memory, disk, network,
                  free_memory, pause, rehearsal, may_run, NULL);
}

static void
print_text(const GArray *hosts, GString *out)
{
    g_autoptr(cli_table) t = cli_table_new(
        "NODE|STARS|>RATING|>CPU|>MEMORY|>DISK|>NETWORK|>FREE|>PAUSE|"
        "REHEARSAL|MAY RUN");

    QM_EACH_ITEM (const qm_node_rating, h, hosts)
        print_host(t, h);
    cli_table_print(t, out);
}

/* --- JSON ---------------------------------------------------------------- */

static void
print_parts(JsonBuilder *b, const qm_node_rating *h)
{
    cli_json_number(b, "rating", h->rating.all);
    cli_json_number(b, "stars", h->rating.stars);
    CLI_JSON_OBJECT (b, "parts", true)
        for (unsigned i = 0; i < QM_PARTS; i++)
            cli_json_number(b, qm__part_name(i), h->rating.parts[i]);
    cli_json_string(b, "cpu_vendor", h->facts->cpu_vendor);
    cli_json_string(b, "cpu_model", h->facts->cpu_model);
    cli_json_number(b, "cpus", h->facts->cpus);
    cli_json_number(b, "load_percent", h->facts->load);
    cli_json_number(b, "memory_mib", h->facts->memory);
    cli_json_number(b, "memory_free_mib", h->facts->memory_free);
    cli_json_number(b, "storage_us", h->facts->storage_us);
    cli_json_number(b, "storage_mb_per_s", h->facts->storage_mbs);
    cli_json_number(b, "link_mb_per_s", h->facts->link_mbs);
    cli_json_number(b, "network_mb_per_s", h->facts->net_mbs);
    cli_json_number(b, "libvirt", h->facts->libvirt);
    cli_json_number(b, "qemu", h->facts->qemu);
}

static void
print_simulated(JsonBuilder *b, const qm_node_rating *h)
{
    cli_json_bool(b, "can_move", h->can_move);
    cli_json_bool(b, "can_force", h->can_force);
    cli_json_bool(b, "can_fail_over", h->can_fail_over);
    cli_json_bool(b, "reboot", h->reboot);
    cli_effects_json(b, "effects", h->effects);
    cli_rehearsal_json(b, h->rehearsal);
}

static void
print_json(const qm_hosts_result *r, JsonBuilder *b)
{
    const qm_move_survey *l = &r->survey;
    const GArray *hosts = r->nodes;

    if (l->target != NULL) {
        cli_json_string(b, "vm", l->info.name);
        cli_json_number(b, "last_pause_us", l->pause_us);
        cli_json_string(b, "failover_node", r->failover);
    }
    CLI_JSON_ARRAY (b, "hosts")
        QM_EACH_ITEM (const qm_node_rating, h, hosts)
            CLI_JSON_ELEMENT (b) {
                cli_json_string(b, "node", h->node);
                cli_json_bool(b, "online", h->online);
                cli_json_bool(b, "here", h->here);
                cli_json_bool(b, "eligible", h->obstacle == NULL);
                cli_json_string(b, "reason", h->obstacle);
                cli_json_bool(b, "first_choice", h->next);
                cli_json_bool(b, "doubt", h->doubt);
                cli_json_number(b, "expected_pause_us", h->pause_us);
                cli_json_bool(b, "known", h->facts != NULL);
                if (l->target != NULL)
                    print_simulated(b, h);
                if (h->facts != NULL)
                    print_parts(b, h);
            }
}

bool
cli_hosts(const cli_options *o, cli_output *out, GError **error)
{
    g_auto(qm_hosts_result) result = {0};

    if (!qm__op_hosts(&o->op, o->args[0], &result, error))
        return false;
    if (o->json)
        print_json(&result, out->json);
    else
        print_text(result.nodes, out->text);
    return true;
}
