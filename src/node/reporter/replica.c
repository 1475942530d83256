/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A message's first line is its kind.  Each is harmless if it is repeated:
 *
 *   events      one on each line
 *   operations  see ops/registry.h
 *   digest      a line for the receivers, and one for each part of the log; the
 *               recipient sends the events of the parts in which it differs
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include <syslog.h>
#include "base/each.h"
#include "base/key-file.h"
#include "base/timeouts.h"
#include "events/event-log.h"
#include "events/receiver.h"
#include "ops/registry.h"
#include "replica.h"

#define EVENTS     "events\n"
#define OPERATIONS "operations\n"
#define DIGEST     "digest\n"
#define PARTS      64
#define RECENT     (600 * QM_S) /* older events are not copied to the journal */

static uint64_t
number_of(const qm_ev *ev)
{
    return g_ascii_strtoull(ev->id, NULL, 16);
}

static void
sum_up(const GPtrArray *log, uint64_t sums[static PARTS])
{
    QM_EACH_IN (const qm_ev, ev, log)
        sums[number_of(ev) % PARTS] += number_of(ev);
}

static void
send_events(const qm_replica *r, const qm_mesh_peer *to,
            const GPtrArray *events)
{
    for (guint i = 0; i < events->len;) {
        g_autoptr(GString) text = g_string_new(EVENTS);

        while (i < events->len && text->len < QM_EV_LINE_MAX / 2)
            g_string_append_printf(text, "%s\n",
                                   ((const qm_ev *) events->pdata[i++])->line);
        qm__mesh_send(r->mesh, to, text->str);
    }
}

static void
take_note(const qm_ev *ev)
{
    g_autofree char *text = NULL;

    if (ev->type == QM_EV_CANCEL)
        qm__op_request_cancel(ev->subject);
    if (ev->level == QM_LEVEL_INTERNAL ||
        g_get_real_time() - ev->time_us > RECENT)
        return;
    text = qm__ev_text(ev);
    syslog(ev->level > QM_LEVEL_WARNING    ? LOG_ERR
           : ev->level == QM_LEVEL_WARNING ? LOG_WARNING
                                           : LOG_NOTICE,
           "%s: %s", ev->name, text);
}

void
qm__replica_reload(qm_replica *r)
{
    g_autoptr(GHashTable) before = r->known;
    g_autoptr(GPtrArray) news = g_ptr_array_new();
    g_autofree char *receivers = r->receivers;

    g_clear_pointer(&r->log, g_ptr_array_unref);
    r->log = qm__ev_log_compact();
    r->known = g_hash_table_new_full(g_str_hash, g_str_equal, g_free, NULL);
    QM_EACH_IN (qm_ev, ev, r->log) {
        g_hash_table_add(r->known, g_strdup(ev->id));
        if (before != NULL && !g_hash_table_contains(before, ev->id))
            g_ptr_array_add(news, ev);
    }
    send_events(r, NULL, news);
    QM_EACH_IN (const qm_ev, ev, news)
        take_note(ev);
    r->receivers = qm__receivers_digest(r->log);
    if (!qm__same(receivers, r->receivers)) /* quickmig notify waits for it */
        r->announce_at = 0;
}

void
qm__replica_send_operations(qm_replica *r)
{
    g_autofree char *before = r->operations, *list = qm__ops_export();

    r->operations = g_strconcat(OPERATIONS, list, NULL);
    if (!qm__same(before, r->operations))
        qm__mesh_send(r->mesh, NULL, r->operations);
}

void
qm__replica_announce(qm_replica *r)
{
    g_autoptr(GString) text = g_string_new(DIGEST);
    uint64_t sums[PARTS] = {0};

    if (!qm__passed(r->announce_at))
        return;
    r->announce_at = qm__deadline_in(QM_MESH_BEAT_S * QM_S);
    g_string_append(text, r->receivers);
    sum_up(r->log, sums);
    for (size_t i = 0; i < PARTS; i++)
        g_string_append_printf(text, "\n%" PRIx64, sums[i]);
    qm__mesh_send(r->mesh, NULL, text->str);
    if (!qm__same(r->operations, OPERATIONS)) /* their copies expire */
        g_clear_pointer(&r->operations, g_free);
    qm__replica_send_operations(r);
}

static void
receive_events(const qm_replica *r, char **lines)
{
    for (; *lines != NULL; lines++) {
        g_autoptr(qm_ev) ev = qm__ev_parse(*lines);

        if (ev == NULL || g_hash_table_contains(r->known, ev->id) ||
            !qm__ev_log_add(ev, NULL))
            continue;
        g_hash_table_add(r->known, g_strdup(ev->id));
        take_note(ev);
    }
}

static void
receive_digest(const qm_replica *r, const qm_mesh_peer *from, char **lines)
{
    g_autofree char *path = qm__receivers_digest_path(from->id);
    g_autoptr(GPtrArray) differing = g_ptr_array_new();
    uint64_t sums[PARTS] = {0};

    if (g_strv_length(lines) <= PARTS)
        return;
    (void) qm__store_text(path, lines[0], NULL); /* else notify warns */
    sum_up(r->log, sums);
    QM_EACH_IN (qm_ev, ev, r->log) {
        size_t part = number_of(ev) % PARTS;

        if (sums[part] != g_ascii_strtoull(lines[1 + part], NULL, 16))
            g_ptr_array_add(differing, ev);
    }
    send_events(r, from, differing);
}

void
qm__replica_receive(qm_replica *r, const qm_mesh_peer *from, const char *text)
{
    g_auto(GStrv) lines = g_strsplit(text, "\n", -1);

    if (g_str_has_prefix(text, EVENTS))
        receive_events(r, lines + 1);
    else if (g_str_has_prefix(text, DIGEST))
        receive_digest(r, from, lines + 1);
    else if (g_str_has_prefix(text, OPERATIONS))
        qm__ops_import(from->name, text + strlen(OPERATIONS));
}
