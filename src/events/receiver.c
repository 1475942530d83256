/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A URL is printable ASCII, so it can add no line to a mail's header or to
 * curl's configuration.  Everything after its host may be a token.
 */
#include "config.h"
#include <string.h>
#include "base/each.h"
#include "base/fail.h"
#include "receiver.h"
#include "event-log.h"

#define URL_MAX 2000
#define MAILTO  "mailto:"
/* Neither an option, nor a file or program, which some MTAs would deliver to.
 */
#define ADDRESS "[[:alnum:]_][[:alnum:]_.+='-]*(@[[:alnum:]][[:alnum:].-]*)?"

static void
clear_receiver(gpointer data)
{
    qm_receiver *r = data;

    g_free(r->url);
    g_free(r->name);
}

qm_receiver *
qm__receiver_ref(qm_receiver *r)
{
    return g_atomic_rc_box_acquire(r);
}

void
qm__receiver_unref(qm_receiver *r)
{
    g_atomic_rc_box_release_full(r, clear_receiver);
}

const char *
qm__receiver_kind_name(qm_receiver_kind kind)
{
    static const char *const names[] = {"mail", "webhook", "heartbeat"};

    return names[kind];
}

static bool
matches(const char *pattern, const char *text)
{
    return g_regex_match_simple(
        pattern, text, G_REGEX_RAW | G_REGEX_DOLLAR_ENDONLY | G_REGEX_CASELESS,
        0);
}

/* NULL: it is no HTTP URL. */
static char *
name_of_webhook(const qm_receiver *r)
{
    g_autoptr(GUri) uri = g_uri_parse(r->url, G_URI_FLAGS_ENCODED, NULL);
    g_autofree char *server = NULL;

    if (uri == NULL || !matches("^https?://[!#-\\[\\]-~]+$", r->url) ||
        g_uri_get_host(uri) == NULL || *g_uri_get_host(uri) == '\0')
        return NULL;
    server =
        g_uri_join(G_URI_FLAGS_NONE, g_uri_get_scheme(uri), NULL,
                   g_uri_get_host(uri), g_uri_get_port(uri), "", NULL, NULL);
    return g_strdup_printf("%s (%s)", server, r->id);
}

bool
qm__receiver_new(const char *url, bool heartbeat, qm_receiver **ret,
                 GError **error)
{
    g_autoptr(qm_receiver) r = g_atomic_rc_box_new0(qm_receiver);
    g_autofree char *hash =
        g_compute_checksum_for_string(G_CHECKSUM_SHA256, url, -1);

    if (strlen(url) > URL_MAX)
        return qm__fail(error, QM_ERROR_INVALID,
                        "the URL is longer than %d bytes", URL_MAX);
    g_strlcpy(r->id, hash, sizeof r->id);
    r->url = g_strdup(url);
    if (!heartbeat && matches("^" MAILTO ADDRESS "(," ADDRESS ")*$", url)) {
        r->name = g_strdup(url);
    } else {
        r->kind = heartbeat ? QM_RECEIVER_HEARTBEAT : QM_RECEIVER_WEBHOOK;
        r->name = name_of_webhook(r);
    }
    if (r->name == NULL)
        return qm__fail(error, QM_ERROR_INVALID,
                        "expected %san http or https URL, in ASCII and without "
                        "spaces or quotes",
                        heartbeat ? "" : MAILTO "ADDRESS, or ");
    *ret = g_steal_pointer(&r);
    return true;
}

GPtrArray *
qm__receivers(const GPtrArray *log)
{
    const char *heartbeat = qm__receiver_kind_name(QM_RECEIVER_HEARTBEAT);
    GPtrArray *all =
        g_ptr_array_new_with_free_func((GDestroyNotify) qm__receiver_unref);
    qm_receiver *r;

    QM_EACH_IN (const qm_ev, ev, log) {
        if (ev->type != QM_EV_RECEIVER ||
            !qm__receiver_new(ev->detail, g_str_equal(ev->node, heartbeat), &r,
                              NULL))
            continue;
        r->added_us = ev->time_us;
        g_ptr_array_add(all, r);
    }
    return all;
}

qm_ev *
qm__receiver_change(const GPtrArray *log, const qm_receiver *r, bool wanted)
{
    int64_t time = g_get_real_time();

    QM_EACH_IN (const qm_ev, ev, log)
        if (ev->type == QM_EV_RECEIVER && g_str_equal(ev->subject, r->id))
            time = MAX(time, ev->time_us + 1);
    return qm__ev_new(time, QM_EV_RECEIVER, r->id,
                      qm__receiver_kind_name(r->kind), wanted ? r->url : NULL);
}

char *
qm__receivers_digest(const GPtrArray *log)
{
    g_autoptr(GChecksum) sum = g_checksum_new(G_CHECKSUM_SHA256);

    QM_EACH_IN (const qm_ev, ev, log)
        if (ev->type == QM_EV_RECEIVER)
            g_checksum_update(sum, (const guchar *) ev->id, QM_EV_ID_LEN);
    return g_strdup(g_checksum_get_string(sum));
}

const qm_ev *
qm__receiver_failure(const qm_receiver *r, GHashTable *open)
{
    g_autofree char *key = qm__ev_key(QM_EV_DELIVERY_FAILED, r->name);

    return g_hash_table_lookup(open, key);
}

char *
qm__receivers_digest_path(uint32_t node)
{
    g_autofree char *name = g_strdup_printf("receivers-%u", node);

    return qm__ev_run_path(name);
}

void
qm__receiver_record(const qm_receiver *r, const GError *why)
{
    g_autoptr(GPtrArray) log = qm__ev_log_load();
    g_autoptr(GHashTable) open = qm__ev_open(log);
    g_autoptr(GPtrArray) all = qm__receivers(log);
    g_autofree char *self = qm__ev_self();

    QM_EACH_IN (const qm_receiver, other, all) /* it may have been removed */
        if (g_str_equal(other->id, r->id) &&
            (why != NULL) != (qm__receiver_failure(r, open) != NULL))
            (void) qm__ev_post(why != NULL ? QM_EV_DELIVERY_FAILED
                                           : QM_EV_DELIVERY_OK,
                               r->name, why != NULL ? self : NULL,
                               why != NULL ? why->message : NULL);
}
