/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A new image is made durable by quickmig itself, whatever the host's coreutils
 * do.
 */
#include "config.h"
#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>
#include "unit.h"
#include "ops/data/tools.h"

/* The medium fails under a file of one byte, and hangs under one of two. */
MOCK(int, fsync, int fd)
{
    off_t size = lseek(fd, 0, SEEK_END);

    if (size == 2)
        (void) pause();
    errno = EIO;
    return size == 1 ? -1 : 0;
}

MOCK(bool, qm__session_poll, qm_session *s, GError **error)
{
    if (s->yields)
        g_set_error(error, QM_ERROR, QM_ERROR_CANCELLED, "cancelled");
    return !s->yields;
}

static char *
file_with(const char *text, int mode)
{
    char *path = g_build_filename(g_get_tmp_dir(), "image.XXXXXX", NULL);
    int fd = g_mkstemp(path);

    assert_int_equal(write(fd, text, strlen(text)), strlen(text));
    assert_int_equal(fchmod(fd, (mode_t) mode), 0);
    close(fd);
    return path;
}

static void
a_failed_flush_is_an_error(void **state)
{
    g_autofree char *path = file_with("x", 0600);
    qm_session s = {0};

    CHECK_FAILS(qm__image_finish(&s, path, NULL, &err), QM_ERROR_IO);
    assert_int_equal(unlink(path), 0);
    CHECK_FAILS(qm__image_finish(&s, path, NULL, &err), QM_ERROR_IO);
}

static void
a_flush_that_hangs_can_be_cancelled(void **state)
{
    g_autofree char *path = file_with("xx", 0600);
    qm_session s = {.yields = true};

    CHECK_FAILS(qm__image_finish(&s, path, NULL, &err), QM_ERROR_CANCELLED);
    assert_int_equal(unlink(path), 0);
}

static void
it_takes_after_its_model_without_a_program(void **state)
{
    g_autofree char *path = file_with("", 0600), *model = file_with("", 0640);
    uid_t owner = geteuid() == 0 ? 1 : geteuid();
    qm_session s = {0};
    struct stat st;

    assert_int_equal(setenv("PATH", "/nonexistent", 1), 0);
    assert_int_equal(chown(model, owner, (gid_t) -1), 0);
    CHECK_OK(qm__image_finish(&s, path, model, &err));
    assert_int_equal(unlink(model), 0);
    CHECK_OK(qm__image_finish(&s, path, model, &err));
    assert_int_equal(stat(path, &st), 0);
    assert_int_equal(st.st_mode & ALLPERMS, 0640);
    assert_int_equal(st.st_uid, owner);
    assert_int_equal(unlink(path), 0);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_failed_flush_is_an_error),
        cmocka_unit_test(a_flush_that_hangs_can_be_cancelled),
        cmocka_unit_test(it_takes_after_its_model_without_a_program),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
