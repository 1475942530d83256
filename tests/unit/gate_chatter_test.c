/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Whatever a client does, it writes so many lines a minute, and the log says
 * how many it would have been.
 */
#include "config.h"
#include <string.h>
#include <unistd.h>
#include "unit.h"
#include "base/timeouts.h"
#include "chatter.h"

static int64_t now = 1000 * QM_S;

static int64_t
clock_us(void)
{
    return now;
}

/* Lines with @text in the log. */
static unsigned
lines(const char *text)
{
    g_autofree char *log = NULL;
    unsigned n = 0;

    assert_true(g_file_get_contents(g_getenv("QM_LOG_FILE"), &log, NULL, NULL));
    for (const char *p = log; (p = strstr(p, text)) != NULL; p++)
        n++;
    return n;
}

static void
limited(void **state)
{
    chatter all[CHATTER_COUNT] = {0};

    for (int i = 0; i < 1000; i++)
        chatter_say(all, CHATTER_CLIENTS, QM_LOG_INFO, "client %d", i);
    assert_int_equal(lines("client "), CHATTER_LINES);
    chatter_say(all, CHATTER_SESSION, QM_LOG_INFO, "another kind");
    assert_int_equal(lines("another kind"), 1);
    chatter_flush(all);
    assert_int_equal(lines("suppressed"), 0);
    now += 60 * QM_S;
    chatter_flush(all);
    chatter_flush(all);
    assert_int_equal(lines("970 more lines about client connections"), 1);
    assert_int_equal(lines("suppressed"), 1);
    chatter_say(all, CHATTER_CLIENTS, QM_LOG_INFO, "client again");
    assert_int_equal(lines("client again"), 1);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(limited),
    };
    g_autofree char *dir = g_dir_make_tmp("chatter.XXXXXX", NULL);
    g_autofree char *file = g_build_filename(dir, "log", NULL);
    int failed;

    (void) g_setenv("QM_LOG_FILE", file, TRUE);
    qm__log_init("test", FALSE);
    qm__set_clock(clock_us);
    failed = cmocka_run_group_tests(tests, NULL, NULL);
    (void) unlink(file);
    (void) rmdir(dir);
    return failed;
}
