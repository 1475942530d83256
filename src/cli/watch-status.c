/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig status --watch: prints what differs from the output so far.
 */
#include "config.h"
#include <unistd.h>
#include "ops/status/status-watch.h"
#include "print.h"
#include "status.h"
#include "cmd-events.h"
#include "cli.h"

typedef struct {
    bool json, brief;
    GString *condition; /* of the cluster, if @brief */
    GHashTable *vms;    /* resource to its last JSON, without counters */
    char *cluster;      /* likewise */
} printed;

static bool
is_new(printed *p, const qm_vm_report *vm, const qm_vm_status *status)
{
    g_autoptr(JsonBuilder) b = json_builder_new();
    char *now;
    bool differs;

    cli_status_json(b, vm, status, true);
    now = cli_json_line(b);
    differs =
        g_strcmp0(now, g_hash_table_lookup(p->vms, vm->target->resource)) != 0;
    g_hash_table_insert(p->vms, g_strdup(vm->target->resource), now);
    return differs;
}

/* Returns whether it has added any. */
static bool
add_vms(JsonBuilder *b, printed *p, const qm_status_update *u)
{
    bool any = false;

    CLI_JSON_ARRAY (b, "vms")
        for (guint i = 0; i < u->touched->len; i++) {
            guint k = g_array_index(u->touched, guint, i);
            const qm_vm_status *status =
                &g_array_index(u->all.statuses, qm_vm_status, k);

            if (!is_new(p, u->all.vms->pdata[k], status))
                continue;
            cli_status_json(b, u->all.vms->pdata[k], status, false);
            any = true;
        }
    return any;
}

/* Likewise. */
static bool
add_cluster(JsonBuilder *b, printed *p, const qm_snapshot *snapshot)
{
    g_autoptr(JsonBuilder) own = cli_json_new();
    g_autofree char *before = p->cluster;

    cli_cluster_json(own, snapshot);
    json_builder_end_object(own);
    p->cluster = cli_json_line(own);
    if (g_strcmp0(p->cluster, before) == 0)
        return false;
    cli_cluster_json(b, snapshot);
    return true;
}

static void
show_json(JsonBuilder *b)
{
    g_autofree char *line = NULL;

    json_builder_end_object(b);
    line = cli_json_line(b);
    cli_watch_show(line, true);
}

static void
show_brief(printed *p, const qm_status_update *u, bool vms_changed)
{
    g_autoptr(GString) text = g_string_new(NULL);

    if (u->snapshot != NULL)
        cli_brief_cluster(u->snapshot, text);
    else
        g_string_assign(text, p->condition->str);
    if (!vms_changed && g_string_equal(text, p->condition))
        return;
    g_string_assign(p->condition, text->str);
    cli_brief_vms(&u->all, text);
    cli_incidents_print(text);
    cli_watch_show(text->str, false);
}

static void
print_update(void *opaque, const qm_status_update *u)
{
    g_autoptr(JsonBuilder) b = cli_json_new();
    g_autoptr(GString) text = g_string_new(NULL);
    printed *p = opaque;
    bool vms, cluster;

    if (u->error != NULL) {
        cli_json_error(b, "error", u->error);
        if (p->json)
            show_json(b);
        else
            cli_warn("%s", u->error->message);
        return;
    }
    QM_EACH_IN (const char, id, u->removed)
        (void) g_hash_table_remove(p->vms, id);
    vms = add_vms(b, p, u) || u->removed->len > 0 || u->recovered;
    cluster = u->snapshot != NULL && add_cluster(b, p, u->snapshot);
    if (u->removed->len > 0)
        cli_json_names(b, "removed", u->removed);
    if (p->json && (vms || cluster)) {
        show_json(b);
    } else if (p->brief) {
        show_brief(p, u, vms);
    } else if (vms) {
        cli_status_text(u->all.vms, u->all.statuses, text);
        cli_watch_show(text->str, false);
    }
}

bool
cli_status_watch(const cli_options *o, GError **error)
{
    g_autoptr(GHashTable) vms =
        g_hash_table_new_full(g_str_hash, g_str_equal, g_free, g_free);
    g_autoptr(GString) condition = g_string_new(NULL);
    printed p = {.json = o->json,
                 .brief = cli_status_is_brief(o),
                 .condition = condition,
                 .vms = vms};
    const qm_status_watch_request request = {.vault = o->vault,
                                             .names = o->args,
                                             .hangup_fd = STDOUT_FILENO,
                                             .update = print_update,
                                             .opaque = &p};
    bool ok = qm__op_watch_status(&o->op, &request, error);

    g_free(p.cluster);
    return ok;
}
