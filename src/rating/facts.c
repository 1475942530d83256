/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <stdlib.h>
#include <json-glib/json-glib.h>
#include "base/fail.h"
#include "facts.h"
#include "base/timeouts.h"

#define FORMAT       1
#define TEXT_MAX     4096 /* bytes */
#define NAME_MAX_LEN 64   /* bytes of a CPU's name */
#define PROBLEM_MAX  512  /* bytes */
#define OFTEN        (30 * QM_S)
#define SELDOM       (600 * QM_S)
#define LOAD_STEP    20 /* per cent */
#define MEMORY_STEP  10 /* per cent of all */

/* Every number, by name: both ways in one table. */
typedef struct {
    const char *name;
    size_t offset;
    size_t size; /* bytes */
    uint64_t max;
} field;

#define FIELD(member, most)                                                    \
    {                                                                          \
#member, offsetof(qm_node_facts, member),                              \
            sizeof((qm_node_facts *) 0)->member, most                          \
    }

static const field fields[] = {
    FIELD(cpus, 65536),
    FIELD(load, 100000),
    FIELD(memory, UINT64_C(1) << 40),
    FIELD(memory_free, UINT64_C(1) << 40),
    FIELD(storage_us, 1000000000),
    FIELD(storage_mbs, 10000000),
    FIELD(link_mbs, 10000000),
    FIELD(net_mbs, 10000000),
    FIELD(libvirt, UINT64_C(1) << 40),
    FIELD(qemu, UINT64_C(1) << 40),
    FIELD(migration_test, 255),
};

/* 0.5.0 uses a node's features only if these members are 1. */
static const char *const features[] = {"yields", "vhost",    "reserves",
                                       "direct", "lenient",  "idle",
                                       "timers", "schedule", "loss"};

static uint64_t
get(const qm_node_facts *facts, const field *f)
{
    const uint8_t *at = (const uint8_t *) facts + f->offset;

    return f->size == 8 ? *(const uint64_t *) (const void *) at
                        : *(const uint32_t *) (const void *) at;
}

static void
set(qm_node_facts *facts, const field *f, uint64_t value)
{
    uint8_t *at = (uint8_t *) facts + f->offset;

    if (f->size == 8)
        *(uint64_t *) (void *) at = value;
    else
        *(uint32_t *) (void *) at = (uint32_t) value;
}

char *
qm__facts_to_json(const qm_node_facts *facts)
{
    g_autoptr(JsonObject) o = json_object_new();
    g_autoptr(JsonNode) root = json_node_init_object(json_node_alloc(), o);

    json_object_set_int_member(o, "v", FORMAT);
    if (facts->quickmig != NULL)
        json_object_set_string_member(o, "quickmig", facts->quickmig);
    if (facts->cpu_vendor != NULL)
        json_object_set_string_member(o, "cpu_vendor", facts->cpu_vendor);
    if (facts->cpu_model != NULL)
        json_object_set_string_member(o, "cpu_model", facts->cpu_model);
    if (facts->migration_problem != NULL)
        json_object_set_string_member(o, "migration_problem",
                                      facts->migration_problem);
    for (size_t i = 0; i < G_N_ELEMENTS(fields); i++)
        json_object_set_int_member(o, fields[i].name,
                                   (gint64) get(facts, &fields[i]));
    for (size_t i = 0; i < G_N_ELEMENTS(features); i++)
        json_object_set_int_member(o, features[i], 1);
    return json_to_string(root, FALSE);
}

static char *
text_in(JsonObject *object, const char *member, size_t max)
{
    JsonNode *node = json_object_get_member(object, member);

    return node != NULL && json_node_get_value_type(node) == G_TYPE_STRING
               ? g_strndup(json_node_get_string(node), max)
               : NULL;
}

bool
qm__facts_from_json(const char *text, qm_node_facts **ret, GError **error)
{
    g_autoptr(JsonNode) root = NULL;
    JsonObject *object;
    qm_node_facts *facts;

    if (strnlen(text, TEXT_MAX) < TEXT_MAX)
        root = json_from_string(text, NULL);
    if (root == NULL || !JSON_NODE_HOLDS_OBJECT(root))
        return qm__fail(error, QM_ERROR_CORRUPT,
                        "cannot parse a node's published facts");
    object = json_node_get_object(root);
    facts = g_new0(qm_node_facts, 1);
    facts->quickmig = text_in(object, "quickmig", NAME_MAX_LEN);
    facts->cpu_vendor = text_in(object, "cpu_vendor", NAME_MAX_LEN);
    facts->cpu_model = text_in(object, "cpu_model", NAME_MAX_LEN);
    facts->migration_problem =
        text_in(object, "migration_problem", PROBLEM_MAX);
    for (size_t i = 0; i < G_N_ELEMENTS(fields); i++) {
        gint64 value =
            json_object_get_int_member_with_default(object, fields[i].name, 0);

        if (value > 0 && (uint64_t) value <= fields[i].max)
            set(facts, &fields[i], (uint64_t) value);
    }
    *ret = facts;
    return true;
}

void
qm__facts_free(qm_node_facts *facts)
{
    if (facts == NULL)
        return;
    g_free(facts->quickmig);
    g_free(facts->cpu_vendor);
    g_free(facts->cpu_model);
    g_free(facts->migration_problem);
    g_free(facts);
}

static bool
is_other_host(const qm_node_facts *a, const qm_node_facts *b)
{
    return g_strcmp0(a->quickmig, b->quickmig) != 0 ||
           g_strcmp0(a->cpu_vendor, b->cpu_vendor) != 0 ||
           g_strcmp0(a->cpu_model, b->cpu_model) != 0 || a->cpus != b->cpus ||
           a->memory != b->memory || a->libvirt != b->libvirt ||
           a->qemu != b->qemu || a->link_mbs != b->link_mbs ||
           a->migration_test != b->migration_test ||
           g_strcmp0(a->migration_problem, b->migration_problem) != 0;
}

static bool
is_memory_step(const qm_node_facts *told, const qm_node_facts *now)
{
    uint64_t more = MAX(told->memory_free, now->memory_free);
    uint64_t less = MIN(told->memory_free, now->memory_free);

    return (more - less) * 100 >= now->memory * MEMORY_STEP;
}

uint64_t
qm__facts_steady_memory(const qm_node_facts *told, const qm_node_facts *now)
{
    return told == NULL || is_memory_step(told, now) ? now->memory_free
                                                     : told->memory_free;
}

static bool
has_doubled_or_halved(uint64_t before, uint64_t now)
{
    return now > 2 * before || before > 2 * now;
}

bool
qm__facts_worth_telling(const qm_node_facts *told, const qm_node_facts *now,
                        int64_t age)
{
    if (is_other_host(told, now) ||
        (told->storage_mbs == 0 && now->storage_mbs > 0))
        return true;
    if (age >= OFTEN && is_memory_step(told, now))
        return true;
    return age >= SELDOM &&
           (abs((int) told->load - (int) now->load) >= LOAD_STEP ||
            (told->storage_us == 0 && now->storage_us > 0) ||
            abs((int) told->net_mbs - (int) now->net_mbs) * 100 >
                (int) MAX(now->link_mbs, 100) * LOAD_STEP ||
            has_doubled_or_halved(told->storage_mbs, now->storage_mbs));
}

qm_node_facts *
qm__facts_published(const char *text)
{
    qm_node_facts *facts = NULL;

    return text != NULL && qm__facts_from_json(text, &facts, NULL) ? facts
                                                                   : NULL;
}
