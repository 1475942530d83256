/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The format of rehearsal results:
 *
 *   {"interval":86400,"vms":{"web":{"state":"passed","ms":1790000000000}}}
 *
 * Whatever is missing or not understood is "unverified", never "passed".
 */
#include "config.h"
#include <string.h>
#include <json-glib/json-glib.h>
#include "base/plain.h"
#include "base/reason.h"
#include "base/timeouts.h"
#include "readiness.h"

/* Bytes.  Many long reasons are shortened to keep the CIB small. */
#define TEXT_MAX     600
#define TEXT_MIN     60
#define ALL_TEXT_MAX 30000
#define OVERDUE_S    3600 /* after twice the interval */
#define MS_MAX       (INT64_MAX / QM_MS)
/* Changes come in bursts, and a node that has just started has VMs to start. */
#define QUIET       (60 * QM_S)
#define QUIET_FIRST (300 * QM_S)
#define RETRY_FIRST (60 * QM_S) /* doubles with each failure */
#define RETRY_MAX   (1800 * QM_S)

struct qm_readiness {
    const qm_told *told;
    GHashTable *nodes; /* name -> result of qm__rehearsals_parse() */
};

static const char *const state_names[] = {
    [QM_REHEARSAL_UNVERIFIED] = "unverified",
    [QM_REHEARSAL_PASSED] = "passed",
    [QM_REHEARSAL_FAILED] = "failed",
};

const char *
qm__rehearsal_state_name(qm_rehearsal_state state)
{
    return state_names[state];
}

void
qm__rehearsal_free(qm_rehearsal *r)
{
    if (r == NULL)
        return;
    g_free(r->reason);
    g_free(r->inspected);
    g_free(r);
}

bool
qm__rehearsal_is_ready(const qm_rehearsal *r)
{
    return r->state == QM_REHEARSAL_PASSED && !r->outdated;
}

bool
qm__rehearsal_is_due(const qm_rehearsal *last, const qm_rehearsal_timing *t)
{
    int64_t retry = MIN(RETRY_FIRST << MIN(t->repeats, 10), RETRY_MAX), age;

    if (t->interval <= 0 || t->quiet < MIN(QUIET, t->interval / 4))
        return false;
    if (last == NULL)
        return t->up >= MIN(QUIET_FIRST, t->interval / 4);
    age = t->now - last->time;
    return last->outdated || age < 0 || age >= t->interval ||
           (last->state != QM_REHEARSAL_PASSED && age >= retry);
}

/* --- writing ------------------------------------------------------------- */

static void
set_text(JsonObject *o, const char *name, const char *text, glong max)
{
    g_autofree char *valid = NULL, *fitted = NULL;

    if (text == NULL)
        return;
    valid = qm__one_line(g_strdup(text));
    fitted = qm__reason_fit(valid, (size_t) max);
    json_object_set_string_member(o, name, fitted);
}

static glong
text_limit(GHashTable *results)
{
    GHashTableIter iter;
    gpointer value;
    glong texts = 0;

    g_hash_table_iter_init(&iter, results);
    while (g_hash_table_iter_next(&iter, NULL, &value)) {
        const qm_rehearsal *r = value;

        texts += (r->reason != NULL) + (r->inspected != NULL);
    }
    return CLAMP(ALL_TEXT_MAX / MAX(texts, 1), TEXT_MIN, TEXT_MAX);
}

char *
qm__rehearsals_format(GHashTable *results, int64_t interval_s)
{
    g_autoptr(JsonNode) root = json_node_new(JSON_NODE_OBJECT);
    g_autoptr(GList) names = g_list_sort(
        g_hash_table_get_keys(results), (GCompareFunc) (void (*)(void)) strcmp);
    JsonObject *all = json_object_new(), *vms = json_object_new();
    glong limit = text_limit(results);

    for (GList *l = names; l != NULL; l = l->next) {
        const qm_rehearsal *r = g_hash_table_lookup(results, l->data);
        JsonObject *o = json_object_new();

        json_object_set_string_member(o, "state", state_names[r->state]);
        json_object_set_int_member(o, "ms", r->time / QM_MS);
        if (r->outdated)
            json_object_set_boolean_member(o, "outdated", TRUE);
        set_text(o, "reason", r->reason, limit);
        set_text(o, "inspected", r->inspected, limit);
        json_object_set_object_member(vms, l->data, o);
    }
    json_object_set_int_member(all, "interval", interval_s);
    json_object_set_object_member(all, "vms", vms);
    json_node_take_object(root, all);
    return json_to_string(root, FALSE);
}

/* --- reading ------------------------------------------------------------- */

static JsonNode *
member(JsonNode *object, const char *name, GType type)
{
    JsonNode *m =
        object != NULL && JSON_NODE_HOLDS_OBJECT(object)
            ? json_object_get_member(json_node_get_object(object), name)
            : NULL;

    return m != NULL && json_node_get_value_type(m) == type ? m : NULL;
}

static char *
get_text(JsonNode *object, const char *name)
{
    JsonNode *m = member(object, name, G_TYPE_STRING);

    return m != NULL ? qm__one_line(json_node_dup_string(m)) : NULL;
}

static int64_t
get_number(JsonNode *object, const char *name, int64_t max)
{
    JsonNode *m = member(object, name, G_TYPE_INT64);
    int64_t value = m != NULL ? json_node_get_int(m) : 0;

    return value >= 0 && value <= max ? value : 0;
}

static qm_rehearsal *
parse_one(JsonNode *o, int64_t interval_s, int64_t now)
{
    qm_rehearsal *r = g_new0(qm_rehearsal, 1);
    g_autofree char *state = get_text(o, "state");
    JsonNode *outdated = member(o, "outdated", G_TYPE_BOOLEAN);

    r->time = get_number(o, "ms", MS_MAX) * QM_MS;
    for (size_t i = 0; r->time > 0 && i < G_N_ELEMENTS(state_names); i++)
        if (g_strcmp0(state, state_names[i]) == 0)
            r->state = (qm_rehearsal_state) i;
    r->outdated =
        (outdated != NULL && json_node_get_boolean(outdated)) ||
        (interval_s > 0 && (now - r->time) / QM_S > 2 * interval_s + OVERDUE_S);
    r->inspected = get_text(o, "inspected");
    if (r->state != QM_REHEARSAL_PASSED)
        r->reason = get_text(o, "reason");
    if (r->state != QM_REHEARSAL_PASSED && r->reason == NULL)
        r->reason = g_strdup("no reason given");
    return r;
}

GHashTable *
qm__rehearsals_parse(const char *text, int64_t now)
{
    GHashTable *results = g_hash_table_new_full(
        g_str_hash, g_str_equal, g_free, (GDestroyNotify) qm__rehearsal_free);
    g_autoptr(JsonNode) root =
        text != NULL ? json_from_string(text, NULL) : NULL;
    JsonNode *vms = member(root, "vms", JSON_TYPE_OBJECT), *one;
    int64_t interval_s = get_number(root, "interval", INT32_MAX);
    JsonObjectIter iter;
    const char *name;

    if (vms == NULL)
        return results;
    json_object_iter_init(&iter, json_node_get_object(vms));
    while (json_object_iter_next(&iter, &name, &one))
        g_hash_table_insert(results, g_strdup(name),
                            parse_one(one, interval_s, now));
    return results;
}

qm_readiness *
qm__readiness_read(const qm_told *told, int64_t now)
{
    qm_readiness *r = g_new0(qm_readiness, 1);

    r->told = told;
    r->nodes = g_hash_table_new_full(g_str_hash, g_str_equal, g_free,
                                     (GDestroyNotify) g_hash_table_unref);
    QM_EACH_STRING (n, qm__told_nodes(told)) {
        const char *text = qm__told_get(told, n, QM_TOLD_REHEARSALS, NULL);

        g_hash_table_insert(r->nodes, g_strdup(n),
                            qm__rehearsals_parse(text, now));
    }
    return r;
}

void
qm__readiness_free(qm_readiness *r)
{
    if (r == NULL)
        return;
    g_hash_table_unref(r->nodes);
    g_free(r);
}

const qm_rehearsal *
qm__readiness_get(const qm_readiness *r, const char *node, const char *resource)
{
    static char never[] = "not rehearsed yet";
    static const qm_rehearsal none = {.reason = never};
    GHashTable *results = g_hash_table_lookup(r->nodes, node);
    const qm_rehearsal *found =
        results != NULL ? g_hash_table_lookup(results, resource) : NULL;

    return found != NULL ? found : &none;
}
