/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Prints the rows of the stop table, as doc/internals/stop.md has them.
 */
#include "config.h"
#include <glib.h>
#include <stdio.h>
#include "engine/action/stop-table.h"

/* In the order of their bits. */
static const char *const obstacles[] = {
    "none",     "no locks", "disk",  "server", "full",
    "no space", "libvirt",  "local", "error",
};
static const char *const facts[] = {
    "opened", "held",    "guest", "doomed",  "shutdown",
    "saving", "savable", "asked", "stuck",   "repeated",
    "late",   "patient", "time",  "seconds", "postponable",
};
static_assert(1 << G_N_ELEMENTS(obstacles) == QM_OBSTACLE_END);
static_assert(1 << G_N_ELEMENTS(facts) == QM_IS_END);

static const char *const steps[] = {
    [QM_STEP_OPEN] = "open",
    [QM_STEP_RETRY] = "retry",
    [QM_STEP_AWAIT_SPACE] = "wait for space",
    [QM_STEP_POSTPONE] = "postpone",
    [QM_STEP_SAVE] = "save",
    [QM_STEP_SHUT_DOWN] = "shut down",
    [QM_STEP_POWER_OFF] = "power off",
    [QM_STEP_RECORD] = "record",
    [QM_STEP_RELEASE] = "release",
    [QM_STEP_FAIL] = "fail",
};

static void
print_cell(unsigned bits, const char *const *names)
{
    const char *separator = "| ";

    if (bits == 0)
        printf("| –");
    for (; bits != 0; bits >>= 1, names++) {
        if (bits & 1) {
            printf("%s%s", separator, *names);
            separator = ", ";
        }
    }
    printf(" ");
}

int
main(void)
{
    const qm_stop_row *row;

    for (unsigned i = 0; (row = qm__stop_row(i)) != NULL; i++) {
        print_cell(row->obstacles, obstacles);
        print_cell(row->when, facts);
        print_cell(row->unless, facts);
        printf("| %s |\n", steps[row->step]);
    }
    return 0;
}
