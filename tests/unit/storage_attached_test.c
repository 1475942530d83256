/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Block devices as the kernel describes them below /sys/class/block.
 */
#include "config.h"
#include <string.h>
#include <glib/gstdio.h>
#include "storage/scsi/attached.h"
#include "unit.h"

/* "device/file=text": a file; without "=": a directory. */
static char *
make_sys(const char *const *entries)
{
    g_autofree char *dir = g_dir_make_tmp("attached-XXXXXX", NULL);

    assert_non_null(dir);
    for (; *entries != NULL; entries++) {
        g_auto(GStrv) part = g_strsplit(*entries, "=", 2);
        g_autofree char *path = g_build_filename(dir, part[0], NULL);
        g_autofree char *parent = g_path_get_dirname(path);

        assert_int_equal(
            g_mkdir_with_parents(part[1] != NULL ? parent : path, 0700), 0);
        if (part[1] != NULL)
            assert_true(g_file_set_contents(path, part[1], -1, NULL));
    }
    return g_steal_pointer(&dir);
}

static void
remove_sys(char *dir)
{
    const char *argv[] = {"rm", "-r", dir, NULL};

    assert_true(g_spawn_sync(NULL, (char **) argv, NULL, G_SPAWN_SEARCH_PATH,
                             NULL, NULL, NULL, NULL, NULL, NULL));
    g_free(dir);
}

#define DISK(name, state)                                                      \
    name "/device/type=0\n", name "/device/state=" state "\n",                 \
        name "/device/wwid=naa.600140512345678\n"

static void
test_paths(void **unused)
{
    static const char *const entries[] = {
        DISK("sda", "running"),
        DISK("sdb", "offline"),
        DISK("sdc", "running"),
        "dm-0/dm/uuid=mpath-3600140512345678\n",
        "dm-0/dm/name=mpatha\n",
        "dm-0/slaves/sda",
        "dm-0/slaves/sdb",
        "dm-0/slaves/sdc",
        NULL};
    char *sys = make_sys(entries);
    g_autoptr(qm_attached) one = NULL, all = NULL;

    CHECK_OK(qm__attached_read(sys, "sda", "/dev/sda", &one, &err));
    assert_null(one->map);
    assert_string_equal(one->name, "/dev/sda");
    assert_string_equal(one->wwid, "naa.600140512345678");
    assert_int_equal(g_strv_length(one->paths), 1);
    CHECK_OK(qm__attached_read(sys, "dm-0", "/dev/mapper/mpatha", &all, &err));
    assert_string_equal(all->map, "mpatha");
    assert_string_equal(all->wwid, one->wwid);
    assert_int_equal(g_strv_length(all->paths), 2);
    assert_true(g_strv_contains((const char *const *) all->paths, "sda"));
    assert_false(g_strv_contains((const char *const *) all->paths, "sdb"));
    assert_int_equal(all->broken, 1);
    remove_sys(sys);
}

static void
test_others(void **unused)
{
    static const char *const entries[] = {DISK("sda", "running"),
                                          "sda1/partition=1\n",
                                          "dm-1/dm/uuid=LVM-abcdef\n",
                                          "dm-2/dm/uuid=part1-mpath-3600\n",
                                          "dm-3/dm/uuid=CRYPT-LUKS2-1\n",
                                          "dm-4/dm/uuid=mpath-nvme\n",
                                          "dm-4/slaves/nvme0n1",
                                          "loop0/loop/backing_file=/x\n",
                                          "vda/device/vendor=0x1af4\n",
                                          "sr0/device/type=5\n",
                                          NULL};
    static const struct {
        const char *device, *says;
    } cases[] = {{"sda1", "a partition"},    {"dm-1", "LVM volume"},
                 {"dm-2", "a partition"},    {"dm-3", "device-mapper"},
                 {"dm-4", "not on SCSI"},    {"loop0", "not a SCSI disk"},
                 {"vda", "not a SCSI disk"}, {"sr0", "not a SCSI disk"}};
    char *sys = make_sys(entries);

    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        g_autoptr(GError) why = NULL;
        qm_attached *a = NULL;

        assert_false(
            qm__attached_read(sys, cases[i].device, "/dev/x", &a, &why));
        assert_true(g_error_matches(why, QM_ERROR, QM_ERROR_UNSUPPORTED));
        assert_non_null(strstr(why->message, cases[i].says));
        assert_null(a);
    }
    remove_sys(sys);
}

static void
test_missing(void **unused)
{
    qm_attached *a = NULL;

    CHECK_FAILS(qm__attached_find("/dev/disk/by-id/none", &a, &err),
                QM_ERROR_NOT_FOUND);
    CHECK_FAILS(qm__attached_find("/dev/null", &a, &err), QM_ERROR_UNSUPPORTED);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_paths),
        cmocka_unit_test(test_others),
        cmocka_unit_test(test_missing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
