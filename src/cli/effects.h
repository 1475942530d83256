/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CLI_EFFECTS_H
#define QM_CLI_EFFECTS_H

/*
 * Output for the results of simulations and rehearsals.
 */
#include "rating/planner.h"
#include "terminal/output.h"

/* An array under @key; null if @effects is NULL. */
void
cli_effects_json(JsonBuilder *b, const char *key, const GPtrArray *effects);
/* The JSON document of a command that was refused because of its @effects. */
void cli_effects_refusal(const GError *error, const GPtrArray *effects,
                         bool can_force, JsonBuilder *b);

/* "passed 5 min ago", "unverified"; the caller frees. */
char *cli_rehearsal_text(const qm_rehearsal *rehearsal);
/* Adds "verified" and "rehearsal".  @rehearsal may be NULL. */
void cli_rehearsal_json(JsonBuilder *b, const qm_rehearsal *rehearsal);

#endif
