/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Effects in words, and lists of them.
 */
#include "config.h"
#include "base/each.h"
#include "effect.h"

#define LISTED 5 /* effects in one line */

static const struct {
    const char *name, *verb, *between;
} kinds[] = {
    [QM_EFFECT_START] = {"start", "be started on", ""},
    [QM_EFFECT_STOP] = {"stop", "be stopped on", ""},
    [QM_EFFECT_RESTART] = {"restart", "be restarted on", ""},
    [QM_EFFECT_MOVE] = {"move", "be stopped on", " and started on "},
    [QM_EFFECT_MIGRATE] = {"migrate", "migrate from", " to "},
    [QM_EFFECT_PROMOTE] = {"promote", "be promoted on", ""},
    [QM_EFFECT_DEMOTE] = {"demote", "be demoted on", ""},
    [QM_EFFECT_STAY] = {"stay", "stay on", ""},
    [QM_EFFECT_OTHER] = {"other", NULL, NULL},
};

qm_effect *
qm__effect_new(qm_effect_kind kind, const char *resource)
{
    qm_effect *e = g_atomic_rc_box_new0(qm_effect);

    e->kind = kind;
    e->resource = g_strdup(resource);
    return e;
}

static void
clear_effect(gpointer p)
{
    qm_effect *e = p;

    g_free(e->resource);
    g_free(e->node);
    g_free(e->to);
    g_free(e->summary);
    g_free(e->reason);
    g_clear_pointer(&e->input, g_ref_string_release);
    g_free(e->cause);
    g_free(e->fix);
    g_free(e->constraint);
    g_free(e->reboot);
}

static void
release_effect(gpointer e)
{
    g_atomic_rc_box_release_full(e, clear_effect);
}

const char *
qm__effect_name(qm_effect_kind kind)
{
    return kinds[kind].name;
}

static char *
describe(const qm_effect *e, const char *would)
{
    GString *text = g_string_new(NULL);

    if (e->kind == QM_EFFECT_OTHER)
        g_string_append(text, e->summary);
    else if (e->kind == QM_EFFECT_STAY && e->to != NULL)
        g_string_printf(text, "Pacemaker %s not run %s on %s", would,
                        e->resource, e->to);
    else if (e->kind == QM_EFFECT_STAY && e->node == NULL)
        g_string_printf(text, "%s %s stay stopped", e->resource, would);
    else
        g_string_printf(text, "%s %s %s %s%s%s", e->resource, would,
                        kinds[e->kind].verb, e->node != NULL ? e->node : "",
                        kinds[e->kind].between, e->to != NULL ? e->to : "");
    if (e->cause != NULL)
        g_string_append_printf(text, " (%s)", e->cause);
    if (e->reboot != NULL)
        g_string_append_printf(text, ", which reboots the guest (%s)",
                               e->reboot);
    return g_string_free(text, FALSE);
}

char *
qm__effect_text(const qm_effect *e)
{
    return describe(e, "would");
}

char *
qm__effect_announcement(const qm_effect *e)
{
    return describe(e, "will");
}

GPtrArray *
qm__effects_new(void)
{
    return g_ptr_array_new_with_free_func(release_effect);
}

GPtrArray *
qm__effects_copy(const GPtrArray *effects)
{
    GPtrArray *copy = qm__effects_new();

    QM_EACH_IN (qm_effect, e, effects)
        g_ptr_array_add(copy, g_atomic_rc_box_acquire(e));
    return copy;
}

qm_effect *
qm__effects_last(const GPtrArray *effects, const char *resource)
{
    for (guint i = effects->len; i-- > 0;) {
        qm_effect *e = effects->pdata[i];

        if (e->kind != QM_EFFECT_OTHER && g_strcmp0(e->resource, resource) == 0)
            return e;
    }
    return NULL;
}

unsigned
qm__effects_count(const GPtrArray *effects, qm_impact impact)
{
    unsigned n = 0;

    QM_EACH_IN (const qm_effect, e, effects)
        n += e->impact == impact;
    return n;
}

char *
qm__effects_harm(const GPtrArray *effects)
{
    GString *line = g_string_new(NULL);
    const char *fix = NULL;
    unsigned n = 0;

    QM_EACH_IN (const qm_effect, e, effects) {
        g_autofree char *text = NULL;

        if (e->impact != QM_IMPACT_HARMFUL || ++n > LISTED)
            continue;
        text = qm__effect_text(e);
        fix = fix ?: e->fix;
        g_string_append_printf(line, "%s%s", n > 1 ? "; " : "", text);
    }
    if (n > LISTED)
        g_string_append_printf(line, "; and %u more", n - LISTED);
    if (fix != NULL)
        g_string_append_printf(line, ". Fix: %s", fix);
    return g_string_free(line, n == 0);
}
