/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Events of other nodes, in any order, and the messages that they lead to.
 */
#include "config.h"
#include "base/each.h"
#include "events/event-log.h"
#include "events/incident.h"
#include "events/notification.h"
#include "fuzz.h"

static GPtrArray *
parse_log(const uint8_t *data, size_t size)
{
    bool repair = fuzz_repair(&data, &size);
    g_autofree char *text = fuzz_text(data, size);
    g_auto(GStrv) lines = g_strsplit(text, "\n", -1);
    GPtrArray *log =
        g_ptr_array_new_with_free_func((GDestroyNotify) qm__ev_free);

    for (char **at = lines; *at != NULL; at++) {
        g_autofree char *id =
            g_compute_checksum_for_string(G_CHECKSUM_SHA256, *at, -1);
        g_autofree char *line =
            g_strdup_printf("%.*s%s", repair ? QM_EV_ID_LEN : 0, id, *at);
        qm_ev *ev = qm__ev_parse(line);

        if (ev != NULL)
            g_ptr_array_add(log, ev);
    }
    (void) qm__ev_log_trim(log);
    return log;
}

static void
check_message(const qm_notification *n)
{
    g_autofree char *json = qm__notification_json(n, "vms");
    g_autofree char *mail = qm__notification_mail(n, "vms", "root");
    g_autoptr(JsonNode) parsed = json_from_string(json, NULL);

    FUZZ_CHECK(parsed != NULL);
    FUZZ_CHECK(g_utf8_validate(mail, -1, NULL) && strchr(mail, '\r') == NULL);
}

void
fuzz_events(const uint8_t *data, size_t size)
{
    g_autoptr(GPtrArray) log = parse_log(data, size);
    g_autoptr(GPtrArray) incidents = qm__incidents(log);
    g_autoptr(GPtrArray) receivers = qm__receivers(log);

    QM_EACH_IN (const qm_incident, incident, incidents)
        json_object_unref(qm__incident_json(incident));
    QM_EACH_IN (const qm_receiver, r, receivers) {
        bool waiting = false;
        g_autoptr(qm_notification) n =
            qm__notification_due(log, r, G_TIME_SPAN_HOUR, &waiting);

        if (n != NULL)
            check_message(n);
    }
}
