/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * When a node tells how its VMs' disks are.  No gate runs here, so none
 * answers; what would be told is written to a file.
 */
#include "config.h"
#include <stdlib.h>
#include <sys/stat.h>
#include <glib/gstdio.h>
#include "base/daemon.h"
#include "base/timeouts.h"
#include "node/node.h"
#include "node/reconcile/attributes.h"
#include "unit.h"

static const char tool[] = "#!/bin/sh\necho \"$*\" >>\"$TOLD\"\n";

static int64_t clock_us = 1000 * QM_S;

static int64_t
tell_time(void)
{
    return clock_us;
}

/* One look, and what has been told by then. */
static char *
look(const qm_local *vm, const char *file)
{
    char *text = NULL;

    clock_us += 5 * QM_S;
    assert_true(qm__storage_due());
    qm__storage_look(vm);
    qm__storage_tell();
    qm__attributes_reconcile(&(qm_cib){0}, "n1", qm__deadline_in(60 * QM_S));
    assert_true(g_file_get_contents(file, &text, NULL, NULL));
    return text;
}

static guint
lines(const char *text)
{
    g_auto(GStrv) all = g_strsplit(text, "\n", -1);

    return g_strv_length(all) - 1;
}

static void
a_gate_that_is_late_once(void **state)
{
    char *disks[] = {(char *) "vda", NULL};
    const qm_local well = {.resource = (char *) "vm1"};
    const qm_local mute = {.resource = (char *) "vm1", .disks = disks};
    g_autofree char *dir = g_dir_make_tmp("storage.XXXXXX", NULL);
    g_autofree char *program = g_build_filename(dir, "attrd_updater", NULL);
    g_autofree char *file = g_build_filename(dir, "told", NULL);
    g_autofree char *path = g_strconcat(dir, ":", g_getenv("PATH"), NULL);
    g_autofree char *tidy = g_strdup_printf(
        "cd '%s' && rm -rf attributes && find . -mindepth 1 -type d -delete",
        dir);
    g_autofree char *first = NULL, *again = NULL, *last = NULL;

    assert_true(g_file_set_contents(program, tool, -1, NULL));
    assert_int_equal(chmod(program, 0700), 0);
    assert_true(g_setenv("PATH", path, TRUE));
    assert_true(g_setenv("TOLD", file, TRUE));
    assert_true(g_setenv("QM_RUN_DIR", dir, TRUE));
    qm__set_clock(tell_time);
    first = look(&well, file);
    assert_non_null(strstr(first, "--update open\n"));
    clock_us += 10 * QM_S;
    again = look(&mute, file);
    assert_null(strstr(again, "unknown"));
    assert_int_equal(lines(again), 2); /* the CIB still lacks it */
    clock_us += 10 * QM_S;
    last = look(&mute, file);
    assert_non_null(strstr(last, "--update open vm1=unknown\n"));
    assert_true(qm__reconcile_requested());
    qm__set_clock(NULL);
    assert_int_equal(system(tidy), 0);
    (void) g_unlink(program);
    (void) g_unlink(file);
    assert_int_equal(g_rmdir(dir), 0);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_gate_that_is_late_once),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
