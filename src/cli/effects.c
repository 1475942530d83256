/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Several commands print effects and rehearsals, all with the same keys.
 */
#include "config.h"
#include <inttypes.h>
#include "effects.h"
#include "cli.h"

void
cli_effects_json(JsonBuilder *b, const char *key, const GPtrArray *effects)
{
    if (effects == NULL) {
        cli_json_string(b, key, NULL);
        return;
    }
    CLI_JSON_ARRAY (b, key)
        QM_EACH_IN (const qm_effect, e, effects) {
            g_autofree char *text = qm__effect_text(e);

            CLI_JSON_ELEMENT (b) {
                cli_json_string(b, "resource", e->resource);
                cli_json_string(b, "action", qm__effect_name(e->kind));
                cli_json_string(b, "node", e->node);
                cli_json_string(b, "to", e->to);
                cli_json_bool(b, "vm", e->vm);
                cli_json_bool(b, "harmful", e->impact == QM_IMPACT_HARMFUL);
                cli_json_bool(b, "side_effect", e->impact == QM_IMPACT_SIDE);
                cli_json_bool(b, "reboot", e->reboot != NULL);
                cli_json_string(b, "constraint", e->constraint);
                cli_json_string(b, "cause", e->cause);
                cli_json_string(b, "text", text);
            }
        }
}

void
cli_effects_refusal(const GError *error, const GPtrArray *effects,
                    bool can_force, JsonBuilder *b)
{
    cli_json_error(b, "error", error);
    cli_effects_json(b, "effects", effects);
    cli_json_bool(b, "can_force", can_force);
}

static int64_t
age_of(const qm_rehearsal *r)
{
    return MAX(g_get_real_time() - r->time, 0) / G_USEC_PER_SEC;
}

char *
cli_rehearsal_text(const qm_rehearsal *r)
{
    static const struct {
        int64_t seconds;
        const char *name;
    } units[] = {{86400, "d"}, {3600, "h"}, {60, "min"}, {1, "s"}};
    const char *state = qm__rehearsal_state_name(r->state);
    int64_t age = age_of(r);
    size_t i = 0;

    if (r->state == QM_REHEARSAL_UNVERIFIED)
        return g_strdup(state);
    while (i + 1 < G_N_ELEMENTS(units) && age < 2 * units[i].seconds)
        i++;
    return g_strdup_printf("%s %" PRIi64 " %s ago%s", state,
                           age / units[i].seconds, units[i].name,
                           r->outdated ? ", outdated" : "");
}

void
cli_rehearsal_json(JsonBuilder *b, const qm_rehearsal *r)
{
    cli_json_bool(b, "verified", r != NULL && qm__rehearsal_is_ready(r));
    CLI_JSON_OBJECT (b, "rehearsal", r != NULL) {
        cli_json_string(b, "state", qm__rehearsal_state_name(r->state));
        cli_json_time(b, "time", r->time);
        cli_json_number_if(b, "age_s", r->time > 0, age_of(r));
        cli_json_bool(b, "outdated", r->outdated);
        cli_json_string(b, "reason", r->reason);
        cli_json_string(b, "inspected", r->inspected);
    }
}
