/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Events of the same kind share a sentence.  The problems come first, then what
 * has ended, the VMs that are still down, and the risks that remain.
 */
#include "config.h"
#include <inttypes.h>
#include "base/each.h"
#include "base/timeouts.h"
#include "incident.h"

#define NAMES_MAX     4
#define SENTENCES_MAX 6 /* of each part */

typedef enum { PROBLEMS, ENDS, STILL_DOWN, RISKS, PARTS } story_part;

typedef struct {
    const qm_ev *ev;             /* the first one */
    GPtrArray *subjects, *nodes; /* distinct */
    unsigned times;
    int64_t longest; /* of its spans; 0: unknown */
} sentence;

static void
free_sentence(gpointer data)
{
    sentence *s = data;

    g_ptr_array_unref(s->subjects);
    g_ptr_array_unref(s->nodes);
    g_free(s);
}

static void
add_name(GPtrArray *names, const char *name)
{
    if (*name != '\0' &&
        !g_ptr_array_find_with_equal_func(names, name, g_str_equal, NULL))
        g_ptr_array_add(names, (gpointer) name);
}

static bool
is_boot(const qm_ev *ev)
{
    return ev->type == QM_EV_VM_BOOTED || ev->type == QM_EV_VM_FAILED_OVER;
}

static bool
is_alike(const qm_ev *a, const qm_ev *b)
{
    return (is_boot(a) && is_boot(b)) ||
           (a->type == b->type && g_str_equal(a->detail, b->detail) &&
            (a->type != QM_EV_NODE_FAILED ||
             g_str_equal(a->subject, b->subject)));
}

static void
mention(GPtrArray *sentences, const qm_ev *ev, int64_t duration)
{
    sentence *s = NULL;

    QM_EACH_IN (sentence, other, sentences)
        if (is_alike(other->ev, ev))
            s = other;
    if (s == NULL) {
        s = g_new(sentence, 1);
        *s = (sentence){.ev = ev, g_ptr_array_new(), g_ptr_array_new()};
        g_ptr_array_add(sentences, s);
    }
    add_name(s->subjects, ev->subject);
    add_name(s->nodes, ev->node);
    s->times++;
    s->longest = MAX(s->longest, duration);
}

/* If all nodes failed together, nobody knows when their VMs went down. */
static int64_t
duration_of(const qm_span *span)
{
    return span->first->type == QM_EV_VM_LOST && span->cause == NULL
               ? 0
               : span->end->time_us - qm__span_began(span);
}

/* @is_open: its subject has this problem now, perhaps in a later span. */
static void
mention_span(GPtrArray *const *parts, const qm_span *span, bool is_open)
{
    bool down = span->end == NULL && span->last->type == QM_EV_VM_DOWN;

    if (span->cause == NULL && !(down && span->first == span->last))
        mention(parts[span->end == NULL && span->first->topic == QM_TOPIC_QUORUM
                          ? RISKS
                          : PROBLEMS],
                span->first, 0);
    if (down)
        mention(parts[STILL_DOWN], span->last, 0);
    else if (span->last != span->first && span->last->type != QM_EV_VM_LOST)
        mention(parts[PROBLEMS], span->last, 0);
    if (span->end != NULL && !is_open &&
        span->first->topic != QM_TOPIC_RECOVERY)
        mention(parts[ENDS], span->end, duration_of(span));
}

/* --- words --------------------------------------------------------------- */

static void
write_names(GString *out, const GPtrArray *names)
{
    guint shown = MIN(names->len, NAMES_MAX);

    for (guint i = 0; i < shown; i++)
        g_string_append_printf(out, "%s%s",
                               i == 0                ? ""
                               : i + 1 == names->len ? " and "
                                                     : ", ",
                               (const char *) names->pdata[i]);
    if (shown < names->len)
        g_string_append_printf(out, " and %u more", names->len - shown);
}

static void
write_after(GString *out, int64_t duration)
{
    int64_t s = MAX((duration + QM_S / 2) / QM_S, 1);

    g_string_append_printf(out, " after %" PRIi64 " %s",
                           s < 300        ? s
                           : s < 5 * 3600 ? s / 60
                                          : s / 3600,
                           s < 300        ? "s"
                           : s < 5 * 3600 ? "min"
                                          : "h");
}

static void
write_problem(GString *out, const qm_incident *incident, const sentence *s)
{
    g_autoptr(GDateTime) time =
        g_date_time_new_from_unix_local(s->ev->time_us / QM_S);

    if (s->times > MAX(s->subjects->len, 1))
        g_string_append_printf(out, " %u times, first", s->times);
    if (s->ev->level >= QM_LEVEL_OUTAGE || s->times > s->subjects->len)
        g_string_append_printf(out, " at %02d:%02d", g_date_time_get_hour(time),
                               g_date_time_get_minute(time));
    QM_EACH_IN (const qm_span, span, incident->spans) {
        if (span->cause != s->ev || span->first->type != QM_EV_NODE_FENCED)
            continue;
        g_string_append(out, " and was fenced");
        write_after(out, span->first->time_us - s->ev->time_us);
        break;
    }
}

static const char *
verb_of(const sentence *s, story_part part)
{
    bool several = s->subjects->len > 1;

    if (part == STILL_DOWN)
        return several ? "are still down" : "is still down";
    if (is_boot(s->ev))
        return several ? "were booted" : "was booted";
    return qm__ev_verb(s->ev, several);
}

/* That of a failed fencing is a command, which is dangerous once the node runs
 * again. */
static const char *
detail_of(const qm_incident *incident, const qm_ev *ev)
{
    if (ev->type != QM_EV_FENCING_FAILED)
        return ev->detail;
    QM_EACH_IN (const qm_ev, later, incident->events)
        if ((later->type == QM_EV_NODE_FENCED ||
             later->level == QM_LEVEL_END) &&
            later->time_us > ev->time_us &&
            g_str_equal(later->subject, ev->subject))
            return "";
    return ev->detail;
}

static void
write_sentence(GString *out, const qm_incident *incident, const sentence *s,
               story_part part)
{
    const char *detail = detail_of(incident, s->ev);

    if (s->subjects->len == 0)
        g_string_append(out, "The cluster");
    else if (is_boot(s->ev) && s->subjects->len > NAMES_MAX)
        g_string_append_printf(out, "%u VMs", s->subjects->len);
    else
        write_names(out, s->subjects);
    g_string_append_printf(out, " %s", verb_of(s, part));
    if (s->nodes->len > 0) {
        g_string_append(out, " on ");
        write_names(out, s->nodes);
    }
    if (part == PROBLEMS || part == RISKS)
        write_problem(out, incident, s);
    if (s->longest > 0) {
        g_string_append(out, s->times > MAX(s->subjects->len, 1)
                                 ? ", at the latest"
                             : s->times > 1 ? ", the last"
                                            : "");
        write_after(out, s->longest);
    }
    g_string_append_printf(out, "%s%s. ", *detail != '\0' ? ": " : "", detail);
}

char *
qm__incident_story(const qm_incident *incident)
{
    g_autoptr(GHashTable) open = g_hash_table_new(g_str_hash, g_str_equal);
    GString *out = g_string_new(NULL);
    GPtrArray *parts[PARTS];

    for (story_part part = 0; part < PARTS; part++)
        parts[part] = g_ptr_array_new_with_free_func(free_sentence);
    QM_EACH_IN (const qm_span, span, incident->spans)
        if (span->end == NULL)
            g_hash_table_add(open, span->first->key);
    QM_EACH_IN (const qm_span, span, incident->spans) {
        if (incident->level == QM_LEVEL_WARNING ||
            span->first->level > QM_LEVEL_WARNING)
            mention_span(parts, span,
                         g_hash_table_contains(open, span->first->key));
        else if (span->end == NULL)
            mention(parts[RISKS], span->first, 0);
    }
    for (story_part part = 0; part < PARTS; part++) {
        for (guint i = 0; i < MIN(parts[part]->len, SENTENCES_MAX); i++)
            write_sentence(out, incident, parts[part]->pdata[i], part);
        if (parts[part]->len > SENTENCES_MAX)
            g_string_append(out, "See quickmig events for more. ");
        g_ptr_array_unref(parts[part]);
    }
    if (qm__incident_is_recovering(incident))
        g_string_append(out, "The failover is in progress: starting the VMs.");
    return g_strchomp(g_string_free(out, FALSE));
}
