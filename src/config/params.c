/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The only place where a qm_params is built.  Whatever is configured, the
 * result is one with which the VM can keep running: a typo, or a value of a
 * later release, must not cause an outage.
 */
#include "config.h"
#include <string.h>
#include "base/fail.h"
#include "param-value.h"
#include "params.h"

struct qm_config {
    qm_params params;
    GHashTable *given;  /* name → value as configured */
    GHashTable *values; /* the table's name → value in effect, or NULL */
    GArray *problems;   /* qm_param_problem */
};

/* --- parsing ------------------------------------------------------------- */

static void
store(qm_config *c, const qm_parameter *p, char *value)
{
    g_hash_table_insert(c->values, (char *) p->name, value);
    switch (p->kind) {
    case QM_PARAM_ENUM:
        G_STRUCT_MEMBER(unsigned, &c->params, p->offset) =
            p->values[qm__parameter_choice(p, value)];
        break;
    case QM_PARAM_TEXT:
        G_STRUCT_MEMBER(const char *, &c->params, p->offset) = value;
        break;
    case QM_PARAM_NUMBER:
        G_STRUCT_MEMBER(unsigned, &c->params, p->offset) =
            (unsigned) g_ascii_strtoull(value, NULL, 10);
        break;
    case QM_PARAM_FLAG:
        G_STRUCT_MEMBER(bool, &c->params, p->offset) =
            qm__parameter_choice(p, value) == 1;
        break;
    }
}

static bool
parse_given(const qm_config *c, const qm_parameter *p, char **ret,
            GError **error)
{
    const char *given = g_hash_table_lookup(c->given, p->name);

    if (given != NULL)
        return qm__parameter_parse(p, given, ret, error);
    if (strcmp(p->name, "vault") == 0 &&
        !g_hash_table_contains(c->given, "config"))
        return qm__fail(error, QM_ERROR_INVALID,
                        "parameter vault is missing; set it, or config");
    *ret = g_strdup(p->default_value);
    return true;
}

/* The caller frees. */
static char *
resolve(qm_config *c, const qm_parameter *p)
{
    const char *given = g_hash_table_lookup(c->given, p->name);
    g_autoptr(GError) why = NULL;
    qm_param_problem problem;
    char *value;

    if (parse_given(c, p, &value, &why))
        return value;
    value = p->salvage != NULL
                ? p->salvage(given)
                : g_strdup(p->safest != NULL ? p->safest : p->default_value);
    problem = (qm_param_problem){
        .name = g_strdup(p->name),
        .cause = g_strdup(why->message),
        .effect = p->if_invalid != NULL ? g_strdup(p->if_invalid)
                                        : g_strconcat("using ", value, NULL),
        .serious = p->safest != NULL || p->salvage != NULL};
    g_array_append_val(c->problems, problem);
    return value;
}

static bool
was_dropped(const qm_config *c, const char *name)
{
    return g_hash_table_contains(c->given, name) &&
           g_hash_table_lookup(c->values, name) == NULL;
}

/* Without its address, the memory would cross a network that was not meant
 * for it. */
static void
fall_back_to_vault(qm_config *c)
{
    if (!was_dropped(c, "migration_uri") &&
        !was_dropped(c, "migration_address"))
        return;
    store(c, qm__parameter_find("migration_uri"), NULL);
    if (qm__params_need_uri(&c->params))
        store(c, qm__parameter_find("mode"), g_strdup("auto"));
}

static void
list_unknown(qm_config *c)
{
    g_autoptr(GList) names =
        g_list_sort(g_hash_table_get_keys(c->given), (GCompareFunc) strcmp);

    for (const GList *n = names; n != NULL; n = n->next) {
        qm_param_problem problem = {.unknown = true};

        if (qm__parameter_find(n->data) != NULL)
            continue;
        problem.name = g_strdup(n->data);
        problem.cause =
            g_strdup_printf("unknown parameter \"%s\"", problem.name);
        problem.effect = g_strdup("it is ignored");
        g_array_append_val(c->problems, problem);
    }
}

static void
clear_problem(gpointer data)
{
    qm_param_problem *problem = data;

    g_free(problem->name);
    g_free(problem->cause);
    g_free(problem->effect);
}

/* Takes @given. */
static qm_config *
parse(GHashTable *given)
{
    qm_config *c = g_atomic_rc_box_new0(qm_config);
    size_t count;
    const qm_parameter *table = qm__parameters(&count);

    c->given = given;
    c->values = g_hash_table_new_full(g_str_hash, g_str_equal, NULL, g_free);
    c->problems = g_array_new(FALSE, FALSE, sizeof(qm_param_problem));
    g_array_set_clear_func(c->problems, clear_problem);
    for (size_t i = 0; i < count; i++)
        store(c, &table[i], resolve(c, &table[i]));
    c->params.health_check_set = g_hash_table_contains(given, "health_check");
    c->params.stop_by_cause =
        strcmp(g_hash_table_lookup(c->values, "stop_action"), "auto") == 0;
    fall_back_to_vault(c);
    list_unknown(c);
    return c;
}

static GHashTable *
new_pairs(void)
{
    return g_hash_table_new_full(g_str_hash, g_str_equal, g_free, g_free);
}

/* Set by Pacemaker, or by "crm resource trace". */
static bool
is_foreign(const char *entry)
{
    return g_str_has_prefix(entry, "CRM_meta_") ||
           g_str_has_prefix(entry, "crm_feature_set") ||
           g_str_has_prefix(entry, "trace_");
}

qm_config *
qm__config_new(char *const *list, const char *prefix)
{
    GHashTable *given = new_pairs();

    for (; list != NULL && *list != NULL; list++) {
        const char *name, *end;

        if (!g_str_has_prefix(*list, prefix))
            continue;
        name = *list + strlen(prefix);
        end = strchr(name, '=');
        if (end != NULL && !is_foreign(name))
            g_hash_table_insert(given, g_strndup(name, (gsize) (end - name)),
                                g_strdup(end + 1));
    }
    return parse(given);
}

static gpointer
parse_defaults(gpointer unused)
{
    return parse(new_pairs());
}

static const qm_config *
or_defaults(const qm_config *config)
{
    static GOnce defaults = G_ONCE_INIT;

    return config != NULL ? config : g_once(&defaults, parse_defaults, NULL);
}

static void
copy_pair(gpointer name, gpointer value, gpointer to)
{
    g_hash_table_insert(to, g_strdup(name), g_strdup(value));
}

qm_config *
qm__config_with(const qm_config *base, const char *name, const char *value)
{
    GHashTable *given = new_pairs();

    g_hash_table_foreach(or_defaults(base)->given, copy_pair, given);
    if (value != NULL)
        g_hash_table_insert(given, g_strdup(name), g_strdup(value));
    else
        g_hash_table_remove(given, name);
    return parse(given);
}

qm_config *
qm__config_ref(qm_config *config)
{
    return config != NULL ? g_atomic_rc_box_acquire(config) : NULL;
}

static void
clear_config(gpointer data)
{
    qm_config *c = data;

    g_hash_table_unref(c->given);
    g_hash_table_unref(c->values);
    g_array_unref(c->problems);
}

void
qm__config_unref(qm_config *config)
{
    if (config != NULL)
        g_atomic_rc_box_release_full(config, clear_config);
}

/* --- queries ------------------------------------------------------------- */

const qm_params *
qm__config_params(const qm_config *config)
{
    return &or_defaults(config)->params;
}

const char *
qm__config_given(const qm_config *config, const char *name)
{
    return g_hash_table_lookup(or_defaults(config)->given, name);
}

const char *
qm__config_value(const qm_config *config, const char *name)
{
    return g_hash_table_lookup(or_defaults(config)->values, name);
}

const qm_param_problem *
qm__config_problem(const qm_config *config, unsigned index)
{
    return config != NULL && index < config->problems->len
               ? &g_array_index(config->problems, qm_param_problem, index)
               : NULL;
}

static gboolean
differs(gpointer name, gpointer value, gpointer other)
{
    return g_strcmp0(value, g_hash_table_lookup(other, name)) != 0;
}

bool
qm__config_equal(const qm_config *a, const qm_config *b)
{
    GHashTable *x = or_defaults(a)->given, *y = or_defaults(b)->given;

    return g_hash_table_size(x) == g_hash_table_size(y) &&
           g_hash_table_find(x, differs, y) == NULL;
}

bool
qm__config_check_vault(const qm_config *config, GError **error)
{
    g_autofree char *vault = NULL;

    return parse_given(or_defaults(config), qm__parameter_find("vault"), &vault,
                       error) &&
           (vault != NULL || qm__fail(error, QM_ERROR_INVALID,
                                      "it has no vault until its first start"));
}

static const qm_transport_kind transports[] = {
    {"vault", .uses_image = true, .can_precopy = true},
    {"direct", .flag = true},
};

static const struct {
    bool uses_uri, needs_uri;
} modes[] = {
    [QM_MODE_AUTO] = {.uses_uri = true},
    [QM_MODE_QUICK] = {0},
    [QM_MODE_LIVE] = {0},
    [QM_MODE_DIRECT] = {.needs_uri = true},
};

const qm_transport_kind *
qm__transport_kind(bool flag)
{
    return &transports[flag];
}

const qm_transport_kind *
qm__params_transport(const qm_params *p)
{
    return qm__transport_kind(
        qm__params_need_uri(p) ||
        (modes[p->mode].uses_uri && p->migration_uri != NULL));
}

bool
qm__params_need_uri(const qm_params *p)
{
    return modes[p->mode].needs_uri;
}

bool
qm__params_need_image(const qm_params *p)
{
    return p->stop_action == QM_STOP_SAVE ||
           qm__params_transport(p)->uses_image;
}

/* libvirt counts in whole MiB/s. */
uint64_t
qm__params_speed(const qm_params *p, const char *node_speed, unsigned count)
{
    g_autoptr(qm_config) node =
        qm__config_with(NULL, "migration_speed", node_speed);
    unsigned all = node->params.migration_speed;
    uint64_t mib = all != 0 ? MAX(all / count, 1) : 0;

    if (mib == 0 || (p->migration_speed != 0 && p->migration_speed < mib))
        mib = p->migration_speed;
    return mib << 20;
}

bool
qm__params_ping_agent(const qm_params *p)
{
    return p->monitor_scripts == NULL || p->health_command != NULL;
}

bool
qm__mode_parse(const char *text, qm_mode *ret)
{
    const qm_parameter *mode = qm__parameter_find("mode");
    int choice = qm__parameter_choice(mode, text);

    if (choice < 0)
        return false;
    *ret = (qm_mode) mode->values[choice];
    return true;
}
