/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CLI_MOVES_H
#define QM_CLI_MOVES_H

/*
 * Migrations as text and JSON.
 */
#include "ops/lookup/migrations.h"
#include "terminal/output.h"

/* "[#####.....] 45 %", without a terminal's codes. */
char *cli_move_bar(const qm_migration *m);
/* "quick", "live" or "direct". */
const char *cli_move_mode(const qm_job *job);
/* Its progress in one line. */
char *cli_move_line(const qm_migration *m);
void cli_move_json(JsonBuilder *b, const qm_migration *m);
/* How the move of @vm has ended: on @node (NULL: nowhere), after @took µs.
 * @m: its last reports; or NULL. */
void cli_move_result(const qm_migration *m, const char *vm, const char *node,
                     bool moved, int64_t took, cli_output *out);
/* There was nothing to move: @vm runs on @node already. */
void cli_move_none(const char *vm, const char *node, cli_output *out);

#endif
