/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The NBD server of a rehearsal, with QEMU's client: it shows the image, and
 * never changes it.
 */
#include "config.h"
#include <unistd.h>
#include <glib/gstdio.h>
#include "base/spawn.h"
#include "base/strv.h"
#include "base/timeouts.h"
#include "unit.h"
#include "virt/disk-stand-in.h"

#define TIME (60 * QM_S)
#define URL  "nbd+unix:///?socket=socket"

static bool
succeeds(const char *const *argv)
{
    int code;

    CHECK_OK(qm__spawn(argv, qm__deadline_in(TIME), &code, NULL, NULL, &err));
    return code == 0;
}

static bool
qemu_io(const char *format, const char *image, const char *command)
{
    return succeeds(QM_ARGV("qemu-io", "-f", format, "-c", command, image));
}

static qm_stand_in *
serve(const char *format)
{
    g_autofree char *path = g_canonicalize_filename("image", NULL);
    const qm_disk_host host = {.deadline = qm__deadline_in(TIME)};
    qm_open_disk *disk = NULL;
    qm_stand_in *s = NULL;

    assert_true(
        succeeds(QM_ARGV("qemu-img", "create", "-f", format, "image", "4M")));
    assert_true(qemu_io(format, "image", "write -P 7 1M 1M"));
    CHECK_OK(
        qm__disk_open(&(qm_disk){.path = path}, &host, false, &disk, &err));
    CHECK_OK(qm__stand_in_start(disk, strcmp(format, "qcow2") == 0, "socket",
                                geteuid(), &s, &err));
    return s;
}

static void
writes_are_discarded(void **state)
{
    const char *format = *state;
    qm_stand_in *s = serve(format);

    assert_true(qemu_io(format, URL, "read -P 7 1049000 100000"));
    assert_true(qemu_io(format, URL, "read -P 0 0 1M"));
    assert_true(qemu_io(format, URL, "write -P 9 1M 4k"));
    assert_true(qemu_io(format, URL, "write -z 1M 64k"));
    assert_true(qemu_io(format, URL, "read -P 7 1M 1M"));
    assert_null(qm__stand_in_error(s));
    qm__stand_in_free(s);
    assert_false(g_file_test("socket", G_FILE_TEST_EXISTS));
    assert_true(qemu_io(format, "image", "read -P 7 1M 1M"));
}

static void
failed_read_is_reported(void **state)
{
    qm_stand_in *s = serve("raw");

    assert_int_equal(truncate("image", 0), 0);
    assert_false(qemu_io("raw", URL, "read 1M 4k"));
    assert_non_null(qm__stand_in_error(s));
    qm__stand_in_free(s);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_prestate(writes_are_discarded, (char *) "raw"),
        cmocka_unit_test_prestate(writes_are_discarded, (char *) "qcow2"),
        cmocka_unit_test(failed_read_is_reported),
    };
    g_autofree char *dir = g_dir_make_tmp("quickmig-XXXXXX", NULL);
    int failed;

    assert_int_equal(chdir(dir), 0);
    failed = cmocka_run_group_tests(tests, NULL, NULL);
    (void) g_unlink("image");
    (void) g_rmdir(dir);
    return failed;
}
