/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Which programs are run, and which results count against the guest.
 */
#include "config.h"
#include <poll.h>
#include <sys/stat.h>
#include <fcntl.h>
#include <unistd.h>
#include "unit.h"
#include "base/timeouts.h"
#include "virt/monitor-scripts.h"

static char *dir;

static void
script(const char *name, const char *text, mode_t mode)
{
    assert_true(g_file_set_contents(name, text, -1, NULL));
    assert_int_equal(chmod(name, mode), 0);
}

static bool
run_for(const char *name, int64_t time, GError **error)
{
    g_autofree char *list = g_strdup_printf(" %s/good  %s/%s", dir, dir, name);

    return qm__scripts_run(list, "vm-web", "web", qm__deadline_in(time), error);
}

static bool
run(const char *name, GError **error)
{
    return run_for(name, 60 * QM_S, error);
}

static void
results(void **state)
{
    CHECK_OK(run("good", &err));
    script("bad", "#!/bin/sh\nexit 2", 0755);
    CHECK_FAILS(run("bad", &err), QM_ERROR_IO);
    script("broken", "#!/bin/sh\n/no/such/command", 0755);
    CHECK_FAILS(run("broken", &err), QM_ERROR_REFUSED);
    script("broken", "#!/no/such/shell\n", 0755);
    CHECK_FAILS(run("broken", &err), QM_ERROR_REFUSED);
    script("text", "#!/bin/sh\n", 0644);
    CHECK_FAILS(run("text", &err), QM_ERROR_REFUSED);
    CHECK_FAILS(run("missing", &err), QM_ERROR_REFUSED);
}

static void
only_what_root_can_change(void **state)
{
    script("writable", "#!/bin/sh\n", 0775);
    CHECK_FAILS(run("writable", &err), QM_ERROR_REFUSED);
    assert_int_equal(mkdir("open", 0755), 0);
    script("open/x", "#!/bin/sh\n", 0755);
    assert_int_equal(symlink("open/x", "link"), 0);
    assert_int_equal(symlink("../good", "open/back"), 0);
    CHECK_OK(run("link", &err));
    CHECK_OK(run("open/back", &err));
    assert_int_equal(chmod("open", 0757), 0);
    CHECK_FAILS(run("open/x", &err), QM_ERROR_REFUSED);
    CHECK_FAILS(run("link", &err), QM_ERROR_REFUSED);
    CHECK_FAILS(run("open/back", &err), QM_ERROR_REFUSED);
    assert_int_equal(symlink("loop", "loop"), 0);
    CHECK_FAILS(run("loop", &err), QM_ERROR_REFUSED);
    script("theirs", "#!/bin/sh\n", 0755);
    if (geteuid() == 0 && chown("theirs", 1, 1) == 0)
        CHECK_FAILS(run("theirs", &err), QM_ERROR_REFUSED);
}

/* The FIFO hangs up when the script's child has gone. */
static void
deadline_ends_its_children(void **state)
{
    struct pollfd p = {.events = POLLIN};
    int writer;

    assert_int_equal(mkfifo("fifo", 0600), 0);
    p.fd = open("fifo", O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    writer = open("fifo", O_WRONLY | O_CLOEXEC);
    script("hangs", "#!/bin/sh\nsleep 100 3>\"${0%/*}/fifo\" & wait", 0755);
    CHECK_FAILS(run_for("hangs", QM_S / 2, &err), QM_ERROR_IO);
    (void) close(writer);
    assert_int_equal(poll(&p, 1, 60000), 1);
    (void) close(p.fd);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(results), cmocka_unit_test(only_what_root_can_change),
        cmocka_unit_test(deadline_ends_its_children)};
    char name[] = "/tmp/scripts.XXXXXX"; /* TMPDIR may be below an open one */
    int failed;

    dir = mkdtemp(name);
    if (dir == NULL || chdir(dir) != 0)
        return 1;
    script("good",
           "#!/bin/sh\n[ $DOMAIN_NAME:$OCF_RESOURCE_INSTANCE = web:vm-web ]",
           0755);
    failed = cmocka_run_group_tests(tests, NULL, NULL);
    return !g_spawn_sync("/", (char **) (const char *[]){"rm", "-r", dir, NULL},
                         NULL, G_SPAWN_SEARCH_PATH, NULL, NULL, NULL, NULL,
                         NULL, NULL) ||
           failed;
}
