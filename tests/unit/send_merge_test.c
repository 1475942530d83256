/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig send: overlays that a killed command had merged, and not removed,
 * are not merged once more into a disk that the VM has written to since.
 */
#include "config.h"
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>
#include <glib/gstdio.h>
#include "base/spawn.h"
#include "send/merge.h"
#include "unit.h"

static char *dir;
static unsigned merged; /* times */

bool __wrap_qm__spawn(const char *const *argv, int64_t deadline, int *ret_code,
                      char **ret_out, char **ret_err, GError **error);

bool
__wrap_qm__spawn(const char *const *argv, int64_t deadline, int *ret_code,
                 char **ret_out, char **ret_err, GError **error)
{
    merged++;
    *ret_code = 0;
    return true;
}

/* A file that was last written to at @time. */
static char *
file_of(const char *name, time_t time)
{
    char *path = g_build_filename(dir, name, NULL);
    const struct timespec times[2] = {{.tv_sec = time}, {.tv_sec = time}};

    assert_true(g_file_set_contents(path, "x", 1, NULL));
    assert_int_equal(utimensat(AT_FDCWD, path, times, 0), 0);
    return path;
}

/* Of a VM that is off, whose definition names @file. */
static unsigned
merges(const send_host *here, const send_copy *disk, const char *file)
{
    g_autofree char *xml = g_strdup_printf(
        "<domain type='test'><name>web</name><memory>1024</memory>"
        "<os><type>hvm</type></os><devices><disk type='file'>"
        "<source file='%s'/><target dev='vda'/></disk></devices></domain>",
        file);
    g_autoptr(virDomain) domain = virDomainDefineXML(here->conn, xml);

    assert_non_null(domain);
    merged = 0;
    CHECK_OK(send_merge_offline(here, domain, disk, 1, &err));
    (void) virDomainUndefine(domain);
    return merged;
}

static void
merged_once(void **state)
{
    send_host here = {.name = (char *) "here",
                      .conn = virConnectOpen("test:///default")};
    g_autofree char *path = file_of("web.img", 1000);
    g_autofree char *base = g_build_filename(dir, "web", NULL);
    qm_disk from = {.target = (char *) "vda", .path = path};
    send_copy disk = {.from = &from, .overlay = base};
    g_autofree char *overlay = send_overlay(&disk, 1);
    g_autofree char *name = g_path_get_basename(overlay);

    assert_non_null(here.conn);
    g_free(file_of(name, 2000));
    assert_int_equal(merges(&here, &disk, overlay), 1);
    assert_int_equal(merges(&here, &disk, path), 1); /* somebody defined it */
    g_free(file_of("web.img", 3000));
    assert_int_equal(merges(&here, &disk, overlay), 1); /* it was cut off */
    assert_int_equal(merges(&here, &disk, path), 0);
    CHECK_OK(send_merge_offline(&here, NULL, &disk, 1, &err));
    assert_int_equal(merged, 1);
    (void) g_unlink(path);
    (void) g_unlink(overlay);
    (void) virConnectClose(here.conn);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(merged_once),
    };
    int failed;

    dir = g_dir_make_tmp("quickmig-XXXXXX", NULL);
    assert_non_null(dir);
    failed = cmocka_run_group_tests(tests, NULL, NULL);
    (void) g_rmdir(dir);
    g_free(dir);
    return failed;
}
