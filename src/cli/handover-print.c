/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "base/timeouts.h"
#include "base/units.h"
#include "handover-print.h"
#include "terminal/output.h"

void
cli_handover_print(const char *vm, const qm_handover_plan *plan, bool dry_run,
                   GString *out)
{
    uint64_t us = dry_run ? plan->expected_pause_us : plan->pause_us;
    g_autofree char *pause = qm__duration(us);

    if (us > 0)
        g_string_append_printf(
            out, "%s %s %s\n", vm,
            dry_run ? "would be paused for about" : "was paused for", pause);
}

void
cli_handover_json(JsonBuilder *b, const qm_handover_plan *plan)
{
    cli_json_bool(b, "in_place", plan->in_place);
    cli_json_number(b, "expected_pause_ms", plan->expected_pause_us / QM_MS);
    cli_json_number(b, "pause_ms", plan->pause_us / QM_MS);
}
