/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig events, incidents and acknowledge.  They use only this node's copy
 * of the log, so they work without the cluster and its storage.
 */
#include "config.h"
#include <stdio.h>
#include <string.h>
#include "base/daemon.h"
#include "base/fd.h"
#include "base/parse.h"
#include "base/strv.h"
#include "base/timeouts.h"
#include "cmd-events.h"
#include "events/event-log.h"
#include "events/incident.h"
#include "names.h"
#include "ops/notify/notify.h"
#include "ops/status/watch.h"
#include "print.h"
#include "cli.h"

#define WIDTH     100
#define IN_STATUS 5 /* incidents */

bool
cli_parse_since(const char *text, int64_t now_us, int64_t *ret_us,
                GError **error)
{
    static const char *const endings[] = {"", ":00", " 00:00:00"};
    g_autoptr(GTimeZone) zone = g_time_zone_new_local();
    g_autoptr(GDateTime) time = NULL;
    int64_t age = -1;

    if (!g_str_has_suffix(text, "M"))         /* that may mean months */
        (void) qm__parse_time(text, 0, &age); /* else it is a date */
    for (size_t i = 0; time == NULL && i < G_N_ELEMENTS(endings); i++) {
        g_autofree char *whole = g_strconcat(text, endings[i], NULL);

        time = g_date_time_new_from_iso8601(whole, zone);
    }
    if (age < 0 && time == NULL)
        return qm__fail_usage(
            error,
            "--since takes a time such as 30min, 2h, 7d, 2027-01-31 or "
            "\"2027-01-31 03:00\", not \"%s\"",
            text);
    *ret_us = age >= 0 ? now_us - age : g_date_time_to_unix(time) * QM_S;
    return true;
}

static void
add_object(JsonBuilder *b, JsonObject *object)
{
    JsonNode *node = json_node_new(JSON_NODE_OBJECT);

    json_node_take_object(node, object);
    json_builder_add_value(b, node);
}

typedef struct {
    const cli_options *o;
    int64_t since_us;
    GHashTable *shown; /* IDs of events */
    GString *screen;   /* the incidents as last shown */
} view;

/* Once, or with --follow and --watch after each change. */
static bool
show(const cli_options *o, void (*print)(view *, cli_output *), cli_output *out,
     GError **error)
{
    g_autoptr(GHashTable) shown =
        g_hash_table_new_full(g_str_hash, g_str_equal, g_free, NULL);
    g_autoptr(GString) screen = g_string_new(NULL);
    g_auto(qm_fd) fd = o->watch ? qm__ev_log_watch() : -1;
    view v = {o, 0, shown, screen};

    if (o->since != NULL &&
        !cli_parse_since(o->since, g_get_real_time(), &v.since_us, error))
        return false;
    if (!qm__reporter_runs())
        cli_warn("this node receives no events now: Pacemaker or quickmigd has "
                 "not been started");
    do {
        (void) qm__inotify_drain(fd);
        print(&v, out);
    } while (o->watch &&
             qm__watch_wait(&o->op, STDOUT_FILENO, &fd, 1,
                            fd >= 0 ? INT64_MAX : qm__deadline_in(QM_S)));
    return true;
}

/* --- events -------------------------------------------------------------- */

static bool
is_selected(const view *v, const qm_ev *ev)
{
    char *const *names = v->o->args;

    return ev->level != QM_LEVEL_INTERNAL && ev->time_us >= v->since_us &&
           (*names == NULL || qm__strv_has(names, ev->subject) ||
            qm__strv_has(names, ev->node));
}

static char *
event_line(const qm_ev *ev, bool json)
{
    g_autofree char *time = qm__local_time(ev->time_us),
                    *text = qm__ev_text(ev);
    g_autoptr(JsonNode) node = json_node_new(JSON_NODE_OBJECT);

    if (!json)
        return g_strdup_printf("%s  %-7s  %-19s  %s", time,
                               qm__level_name(ev->level), ev->name, text);
    json_node_take_object(node, qm__ev_json(ev));
    return json_to_string(node, FALSE);
}

static void
print_events(view *v, cli_output *out)
{
    g_autoptr(GPtrArray) log = qm__ev_log_load();
    bool document = v->o->json && !v->o->watch;

    if (document)
        cli_json_array(out->json, "events");
    QM_EACH_IN (const qm_ev, ev, log) {
        g_autofree char *line = NULL;

        if (!is_selected(v, ev) ||
            !g_hash_table_add(v->shown, g_strdup(ev->id)))
            continue;
        if (document)
            add_object(out->json, qm__ev_json(ev));
        else
            g_string_append_printf(out->text, "%s\n",
                                   line = event_line(ev, v->o->json));
    }
    if (document)
        json_builder_end_array(out->json);
    if (v->o->watch) {
        (void) fputs(out->text->str, stdout);
        (void) fflush(stdout);
        g_string_truncate(out->text, 0);
    }
}

static bool
is_mentioned(const GPtrArray *log, const char *name)
{
    QM_EACH_IN (const qm_ev, ev, log)
        if (ev->level != QM_LEVEL_INTERNAL &&
            (g_str_equal(ev->subject, name) || g_str_equal(ev->node, name)))
            return true;
    return false;
}

/* The log comes first: it also knows removed nodes, and needs no cluster.  The
 * caller frees. */
static char *
name_in_log(const cli_options *o, const GPtrArray *log, const char *name)
{
    char *canonical;

    if (is_mentioned(log, name))
        return g_strdup(name);
    QM_EACH_IN (const qm_ev, ev, log) {
        const char *node = ev->topic == QM_TOPIC_NODE ? ev->subject : ev->node;

        if (ev->level != QM_LEVEL_INTERNAL &&
            g_ascii_strcasecmp(node, name) == 0)
            return g_strdup(node);
    }
    canonical = cli_canonical_name(&o->op, name);
    if (!o->watch && !o->json && !is_mentioned(log, canonical))
        cli_warn("no event mentions a VM, node or user called %s", name);
    return canonical;
}

bool
cli_events(const cli_options *o, cli_output *out, GError **error)
{
    g_autoptr(GPtrArray) log = o->args[0] != NULL ? qm__ev_log_load() : NULL;
    g_auto(GStrv) names = g_new0(char *, g_strv_length(o->args) + 1);
    cli_options resolved = *o;

    for (guint i = 0; o->args[i] != NULL; i++)
        names[i] = name_in_log(o, log, o->args[i]);
    resolved.args = names;
    return show(&resolved, print_events, out, error);
}

/* --- incidents ----------------------------------------------------------- */

static GPtrArray *
select_incidents(const GPtrArray *log, bool acknowledged)
{
    GPtrArray *all = qm__incidents(log);

    for (guint i = all->len; !acknowledged && i-- > 0;)
        if (((qm_incident *) all->pdata[i])->acknowledged)
            g_ptr_array_remove_index(all, i);
    return all;
}

static void
add_incidents(JsonBuilder *b, const GPtrArray *incidents)
{
    CLI_JSON_ARRAY (b, "incidents")
        QM_EACH_IN (const qm_incident, incident, incidents)
            add_object(b, qm__incident_json(incident));
}

static void
print_incident(const qm_incident *incident, bool wrap, GString *out)
{
    const qm_ev *first = qm__incident_first(incident);
    g_autofree char *time = qm__local_time(first->time_us),
                    *story = qm__incident_story(incident);
    g_autofree char *text =
        g_strdup_printf("  %s  %s  %s%s%s%s\n", time, first->id,
                        incident->open > 0 ? "ongoing" : "over",
                        incident->acknowledged ? ", acknowledged" : "",
                        wrap ? "\n    " : ": ", story);

    if (wrap)
        cli_wrap(text, WIDTH, out);
    else
        g_string_append(out, text);
}

static void
print_incidents(view *v, cli_output *out)
{
    g_autoptr(GPtrArray) log = qm__ev_log_load();
    g_autoptr(GPtrArray) incidents = select_incidents(log, v->o->all);
    g_auto(cli_output) update = cli_output_new();
    cli_output *to = v->o->watch ? &update : out;

    if (v->o->json)
        add_incidents(to->json, incidents);
    else if (incidents->len == 0)
        g_string_append(to->text,
                        v->o->all ? "no incidents\n" : "no new incidents\n");
    QM_EACH_IN (const qm_incident, incident, v->o->json ? NULL : incidents)
        print_incident(incident, isatty(STDOUT_FILENO), to->text);
    if (v->o->watch && v->o->json) {
        cli_json_finish_line(to->json, to->text);
        g_string_truncate(to->text, to->text->len - 1);
    }
    if (v->o->watch && !g_string_equal(v->screen, to->text))
        cli_watch_show(g_string_assign(v->screen, to->text->str)->str,
                       v->o->json);
}

bool
cli_incidents(const cli_options *o, cli_output *out, GError **error)
{
    return show(o, print_incidents, out, error);
}

void
cli_incidents_print(GString *out)
{
    g_autoptr(GPtrArray) log = qm__ev_log_load();
    g_autoptr(GPtrArray) incidents = select_incidents(log, false);
    guint earlier = incidents->len - MIN(incidents->len, IN_STATUS);

    if (incidents->len > 0)
        g_string_append(out,
                        "\nIncidents (quickmig acknowledge hides them):\n");
    if (earlier > 0)
        g_string_append_printf(out, "  %u earlier: see quickmig incidents\n",
                               earlier);
    for (guint i = earlier; i < incidents->len; i++)
        print_incident(incidents->pdata[i], isatty(STDOUT_FILENO), out);
}

void
cli_incidents_json(JsonBuilder *b)
{
    g_autoptr(GPtrArray) log = qm__ev_log_load();
    g_autoptr(GPtrArray) incidents = select_incidents(log, false);

    add_incidents(b, incidents);
}

bool
cli_acknowledge(const cli_options *o, cli_output *out, GError **error)
{
    unsigned count;

    if (!qm__op_acknowledge(o->args, &count, error))
        return false;
    g_string_append_printf(out->text, "acknowledged %u incident%s\n", count,
                           count == 1 ? "" : "s");
    cli_json_number(out->json, "acknowledged", count);
    return true;
}
