/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_TESTS_SCRATCH_DIR_H
#define QM_TESTS_SCRATCH_DIR_H

/*
 * Runs a test in a temporary directory, with shell commands to fill it.
 */
#include <stdlib.h>
#include <unistd.h>
#include "unit.h"

#define IN_SCRATCH(test)                                                       \
    cmocka_unit_test_setup_teardown(test, scratch_enter, scratch_leave)

static char *scratch;

static inline void
sh(const char *command)
{
    assert_int_equal(system(command), 0);
}

static inline int
scratch_enter(void **state)
{
    scratch = g_dir_make_tmp("qm-XXXXXX", NULL);
    g_setenv("QM_RUN_DIR", scratch, TRUE);
    return chdir(scratch);
}

static inline int
scratch_leave(void **state)
{
    sh("rm -rf \"$QM_RUN_DIR\"");
    g_clear_pointer(&scratch, g_free);
    return chdir("/");
}

/* @text with the directory in place of each "@"; the caller frees. */
static inline char *
in_scratch(const char *text)
{
    g_auto(GStrv) parts = g_strsplit(text, "@", -1);

    return g_strjoinv(scratch, parts);
}

#endif
