/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CLI_HANDOVER_PRINT_H
#define QM_CLI_HANDOVER_PRINT_H

/*
 * The guest's pause in the output of protect and unprotect.
 */
#include <json-glib/json-glib.h>
#include "ops/handover/handover-plan.h"

/* One line, if @vm was paused, or would be. */
void cli_handover_print(const char *vm, const qm_handover_plan *plan,
                        bool dry_run, GString *out);
void cli_handover_json(JsonBuilder *b, const qm_handover_plan *plan);

#endif
