/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig history.
 */
#include "config.h"
#include "cli.h"
#include "ops/status/history.h"
#include "base/cause.h"
#include "vault/switchover.h"

typedef struct {
    const qm_vm_history *of;
    const qm_history_item *item;
    const qm_history *arrival; /* if @item commits a direct migration */
} event;

static gint
by_time(gconstpointer a, gconstpointer b)
{
    const event *x = a, *y = b;

    return (x->item->entry.time_us > y->item->entry.time_us) -
           (x->item->entry.time_us < y->item->entry.time_us);
}

/* The record calls the three steps of a direct migration SAVING, OFF and
 * RUNNING, although the guest ran throughout. */
static bool
is_direct_migration(const qm_history_item *first)
{
    return first[0].entry.to == QM_STATE_SAVING &&
           qm__switchover_is_entry(&first[1].entry) &&
           qm__switchover_is_entry(&first[2].entry) &&
           first[2].entry.to == QM_STATE_RUNNING && !first[2].failed;
}

/* The last @limit (0: all) of all of them, oldest first. */
static GArray *
events(const GPtrArray *pasts, guint limit)
{
    GArray *list = g_array_new(FALSE, FALSE, sizeof(event));

    QM_EACH_IN (const qm_vm_history, p, pasts)
        for (guint k = 0; p->entries != NULL && k < p->entries->len; k++) {
            event e = {p, &g_array_index(p->entries, qm_history_item, k), NULL};

            if (k + 2 < p->entries->len && is_direct_migration(e.item)) {
                e = (event){p, e.item + 1, &e.item[2].entry};
                k += 2;
            }
            g_array_append_val(list, e);
        }
    if (pasts->len > 1)
        g_array_sort(list, by_time);
    if (limit > 0 && list->len > limit)
        g_array_remove_range(list, 0, list->len - limit);
    return list;
}

static void
print_event(cli_table *t, const event *e, bool with_vm)
{
    const qm_history *h = &e->item->entry;
    const char *node = h->node[0] != '\0' ? h->node : "-";
    g_autofree char *time = qm__local_time(h->time_us);
    g_autofree char *bytes = h->bytes > 0 ? qm__bytes(h->bytes) : g_strdup("-");
    g_autofree char *speed = qm__speed(h->bytes, h->duration_us);
    g_autofree char *took = qm__duration(h->duration_us);
    g_autofree char *pause = qm__duration(
        e->arrival != NULL && e->arrival->pause_us > 0 ? e->arrival->pause_us
                                                       : h->pause_us);
    g_autofree char *step =
        e->arrival != NULL
            ? g_strdup_printf("live migration %s to %s", node, e->arrival->node)
            : g_strdup_printf("%s -> %s", qm_state_name(h->from),
                              qm_state_name(h->to));

    if (with_vm)
        cli_table_row(t, time, e->of->info.name, node, step, bytes, took, speed,
                      pause, e->item->cause, NULL);
    else
        cli_table_row(t, time, node, step, bytes, took, speed, pause,
                      e->item->cause, NULL);
}

#define COLUMNS "NODE|TRANSITION|>BYTES|>TOOK|>SPEED|>PAUSE|CAUSE"

static void
print_text(const GPtrArray *pasts, guint limit, bool with_vm, GString *out)
{
    g_autoptr(GArray) list = events(pasts, limit);
    g_autoptr(cli_table) t =
        cli_table_new(with_vm ? "TIME|VM|" COLUMNS : "TIME|" COLUMNS);

    QM_EACH_ITEM (const event, e, list)
        print_event(t, e, with_vm);
    cli_table_print(t, out);
}

static void
print_json_entry(JsonBuilder *b, const qm_history_item *item)
{
    const qm_history *h = &item->entry;

    CLI_JSON_ELEMENT (b) {
        cli_json_time(b, "time", h->time_us);
        cli_json_number(b, "sequence", h->sequence);
        cli_json_number(b, "generation", h->generation);
        cli_json_string(b, "node", h->node);
        cli_json_number(b, "node_id", h->node_id);
        cli_json_string(b, "from", qm_state_name(h->from));
        cli_json_string(b, "to", qm_state_name(h->to));
        cli_json_number(b, "bytes", h->bytes);
        cli_json_number(b, "duration_us", h->duration_us);
        cli_json_number(b, "pause_us", h->pause_us);
        cli_json_string(b, "cause", item->cause);
        cli_json_number(b, "throttle", qm__cause_throttle(item->cause));
        cli_json_bool(b, "direct", qm__switchover_is_entry(h));
        cli_json_bool(b, "failed", item->failed);
    }
}

static void
print_json_past(JsonBuilder *b, const qm_vm_history *p, guint limit)
{
    guint n = p->entries != NULL ? p->entries->len : 0;

    if (p->error == NULL)
        cli_json_vm(b, p->info.name, p->info.uuid);
    cli_json_string(b, "vault", p->target->vault);
    cli_json_error(b, "error", p->error);
    CLI_JSON_ARRAY (b, "entries")
        for (guint i = limit > 0 && n > limit ? n - limit : 0; i < n; i++)
            print_json_entry(b, &g_array_index(p->entries, qm_history_item, i));
}

static void
print_json_all(const GPtrArray *pasts, guint limit, JsonBuilder *b)
{
    CLI_JSON_ARRAY (b, "vms")
        QM_EACH_IN (const qm_vm_history, p, pasts)
            CLI_JSON_ELEMENT (b)
                print_json_past(b, p, limit);
}

bool
cli_history(const cli_options *o, cli_output *out, GError **error)
{
    g_autoptr(GPtrArray) pasts = NULL;
    bool all = o->args[0] == NULL;
    unsigned failed = 0;

    if (!qm__op_history(&o->op, o->args[0], &pasts, error))
        return false;
    QM_EACH_IN (const qm_vm_history, p, pasts) {
        if (p->error == NULL)
            continue;
        failed++;
        cli_warn("%s", p->error->message);
    }
    if (o->json && !all)
        print_json_past(out->json, pasts->pdata[0], (guint) o->limit);
    else if (o->json)
        print_json_all(pasts, (guint) o->limit, out->json);
    else
        print_text(pasts, (guint) o->limit, all, out->text);
    if (failed > 0)
        g_set_error(error, QM_ERROR, QM_ERROR_IO,
                    "%u of %u vaults cannot be read", failed, pasts->len);
    return failed == 0;
}
