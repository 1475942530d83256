/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Reads on a file system that caches sizes, as FUSE does.
 */
#include "config.h"
#include "unit.h"
#include "base/fs-cache.h"
#include "vault/backends/vault-dir.h"

static const char file[] = "written by another host";
static size_t cached_size;

typeof(qm__share_pread) __wrap_qm__share_pread;
typeof(qm__fs_revalidate_fd) __wrap_qm__fs_revalidate_fd;

ssize_t
__wrap_qm__share_pread(qm_share *s, int fd, void *buf, size_t length,
                       off_t offset)
{
    length = MIN(length, cached_size - (size_t) offset);
    memcpy(buf, file + offset, length);
    return (ssize_t) length;
}

void
__wrap_qm__fs_revalidate_fd(qm_share *s, int fd)
{
    cached_size = sizeof file;
}

static void
read_sees_appended_data(void **state)
{
    const qm_dir dir = {.remote = true};
    char found[64];

    for (size_t size = 0; size <= sizeof file; size++) {
        cached_size = size;
        CHECK_OK(
            qm__dir_read_at(&dir, 0, "image", 0, found, sizeof found, &err));
        assert_string_equal(found, file);
    }
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(read_sees_appended_data)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
