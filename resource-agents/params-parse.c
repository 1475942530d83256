/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Parses the resource's parameters from the environment, by the table in
 * params.c.
 */
#include "config.h"
#include <string.h>
#include <uuid/uuid.h>
#include <quickmig/names.h>
#include "agent.h"

#define PREFIX "OCF_RESKEY_"

static bool
bad(const qm_parameter *p, const char *value, const char *expected,
    GError **error)
{
    g_set_error(error, QM_ERROR, QM_ERROR_INVALID,
                "parameter %s=\"%s\": expected %s", p->name, value, expected);
    return false;
}

static bool
check_value(const qm_parameter *p, const char *value, GError **error)
{
    g_autofree char *range = NULL;
    g_auto(GStrv) choices = NULL;
    guint64 number;

    if (p->check != NULL) {
        if (p->check(value, error))
            return true;
        g_prefix_error(error, "parameter %s: ", p->name);
        return false;
    }
    if (p->choices != NULL) {
        choices = g_strsplit(p->choices, " ", -1);
        return g_strv_contains((const char *const *) choices, value) ||
               bad(p, value, p->choices, error);
    }
    if (strcmp(p->type, "uuid") == 0) {
        uuid_t uuid;

        return uuid_parse(value, uuid) == 0 ||
               bad(p, value, "the UUID of a libvirt secret", error);
    }
    if (strcmp(p->type, "integer") != 0)
        return value[0] != '\0' || bad(p, value, "a value", error);
    range = g_strdup_printf("a number from %u to %u", p->min, p->max);
    return g_ascii_string_to_unsigned(value, 10, p->min, p->max, &number,
                                      NULL) ||
           bad(p, value, range, error);
}

static const char *
look_up(char *const *environment, const char *name)
{
    g_autofree char *key = g_strconcat(PREFIX, name, "=", NULL);

    for (; *environment != NULL; environment++)
        if (g_str_has_prefix(*environment, key))
            return *environment + strlen(key);
    return NULL;
}

static bool
is_known(const char *name, size_t length)
{
    size_t count;
    const qm_parameter *parameters = qm__parameters(&count);

    if (g_str_has_prefix(name, "CRM_meta_") ||
        g_str_has_prefix(name, "crm_feature_set") ||
        g_str_has_prefix(name, "trace_"))
        return true; /* Pacemaker's own, and those of "crm resource trace" */
    for (size_t i = 0; i < count; i++)
        if (strlen(parameters[i].name) == length &&
            strncmp(parameters[i].name, name, length) == 0)
            return true;
    return false;
}

char *
qm__parameters_unknown(char *const *environment)
{
    for (; *environment != NULL; environment++) {
        const char *name, *end;

        if (!g_str_has_prefix(*environment, PREFIX))
            continue;
        name = *environment + strlen(PREFIX);
        end = strchr(name, '=');
        if (end == NULL || is_known(name, (size_t) (end - name)))
            continue;
        return g_strndup(name, (gsize) (end - name));
    }
    return NULL;
}

/* Without a default there is nothing to fall back to: a state that was to be
 * encrypted must not be saved in the clear.  Whoever needs it sees that it is
 * wrong. */
static bool
is_optional(const qm_parameter *p)
{
    return !p->required && p->default_value == NULL;
}

static bool
has_default(const qm_parameter *p)
{
    return !p->required && p->default_value != NULL;
}

/* @value has been checked. */
static void
store(const qm_parameter *p, const char *value, qm_params *params)
{
    switch (p->kind) {
    case QM_FIELD_OTHER:
        p->set(params, value);
        break;
    case QM_FIELD_TEXT:
        G_STRUCT_MEMBER(const char *, params, p->offset) = value;
        break;
    case QM_FIELD_NUMBER:
        G_STRUCT_MEMBER(unsigned, params, p->offset) =
            (unsigned) g_ascii_strtoull(value, NULL, 10);
        break;
    case QM_FIELD_FLAG:
        G_STRUCT_MEMBER(bool, params, p->offset) =
            strcmp(value, strchr(p->choices, ' ') + 1) == 0;
        break;
    }
}

bool
qm__parameters_read(char *const *environment, bool forgiving,
                    qm_params *ret_params, GError **error)
{
    size_t count;
    const qm_parameter *parameters = qm__parameters(&count);
    qm_params result = {0};
    qm_url *url;

    for (size_t i = 0; i < count; i++) {
        const qm_parameter *p = &parameters[i];
        const char *value = look_up(environment, p->name);

        if (value == NULL ||
            (forgiving && has_default(p) && !check_value(p, value, NULL)))
            value = p->default_value;
        if (value == NULL && !p->required)
            continue;
        if (value == NULL) {
            g_set_error(error, QM_ERROR, QM_ERROR_INVALID,
                        "parameter %s is missing", p->name);
            return false;
        }
        if (!(forgiving && is_optional(p)) && !check_value(p, value, error))
            return false;
        store(p, value, &result);
    }
    if (!qm_url_parse(result.vault, &url, error))
        return false;
    qm_url_free(url);
    *ret_params = result;
    return true;
}
