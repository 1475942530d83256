/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Backups' labels, checksums and retention.
 */
#include "config.h"
#include <fcntl.h>
#include <string.h>
#include <unistd.h>
#include "base/fd.h"
#include "ops/backup/backup-check.h"
#include "ops/backup/retention.h"
#include "unit.h"

#define NEW_YEAR INT64_C(1798761600) /* Friday, 1 January 2027 */

/* @history: the days of the backups.  "+" marks an increment, "!" damage, "?"
 * another VM, and ">" a later release.  Returns the days of the expired ones.
 */
static char *
expired_of(const char *history, qm_retention keep)
{
    g_autoptr(GPtrArray) points =
        g_ptr_array_new_with_free_func(qm__point_free);
    g_auto(GStrv) words = g_strsplit(history, " ", 0);
    g_autoptr(GPtrArray) expired = NULL;
    GString *days = g_string_new(NULL);
    unsigned chain = 0, number = 0;

    for (char **word = words; *word != NULL; word++) {
        g_autofree char *dir = g_strdup_printf("/%u", chain += **word != '+');
        qm_backup_point *p;

        number = **word == '+' ? number + 1 : 0;
        p = qm__point_new(dir, number, QM_POINT_STREAM);
        p->label.time_us =
            (NEW_YEAR + g_ascii_strtoll(*word, NULL, 10) * 86400) * QM_S;
        p->label.uuid = g_strdup(strchr(*word, '?') != NULL ? "other" : "own");
        p->label.stamp = g_strdup(*word);
        p->damage = g_strdup(strpbrk(*word, "!>"));
        p->too_new = strchr(*word, '>') != NULL;
        g_ptr_array_add(points, p);
    }
    expired = qm__retention_expired(points, "own", &keep);
    QM_EACH_IN (const qm_backup_point, p, expired)
        g_string_append_printf(days, "%s ", p->label.stamp);
    return g_strchomp(g_string_free(days, FALSE));
}

static void
retention(void **state)
{
    static const struct {
        const char *history;
        qm_retention keep;
        const char *expired;
    } cases[] = {
        {"0 1 2", {0}, ""},
        {"0 +1 2 +3 4", {.chains = 2}, "0 +1"},
        {"0 1 1 1 2", {.daily = 3}, "1 1"},
        {"0 50 300", {.daily = 3}, ""},
        {"0 +1 +2 +3", {.daily = 1}, ""},
        {"-5 -1 2 3", {.weekly = 3}, "-1"}, /* a week spans the new year */
        {"29 +30 +31 +32 33", {.monthly = 2}, "+31 +32"},
        {"-1 0 2 3 4 5", {.daily = 2, .weekly = 2, .monthly = 2}, "0 3"},
        {"0 1 2! 3!", {.chains = 1}, "0 2!"},
        {"0 +1! +2! 3", {.daily = 2}, ""},
        {"0? 1 +2> 3 4", {.chains = 1}, "3"},
        {"0 900 1", {.daily = 1}, "0 900"}, /* a clock was wrong */
    };

    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        g_autofree char *expired = expired_of(cases[i].history, cases[i].keep);

        assert_string_equal(expired, cases[i].expired);
    }
}

static void
any_damage_of_a_label_is_noticed(void **state)
{
    const char *old = "[backup]\nversion=1\ntime=5\nuuid=u\ndefinition=<d/>\n";
    g_auto(qm_backup_label) label = {0}, again = {0};
    g_autofree char *text = NULL;
    size_t length;

    CHECK_OK(qm__backup_label_parse(old, strlen(old), &label, &err));
    assert_null(label.data);
    label.data = g_strsplit("1 2 00000003 vda.full.data", ";", 0);
    text = qm__backup_label_format(&label);
    length = strlen(text);
    for (size_t i = 0; i < length; i++) {
        g_autofree char *start = g_strndup(text, i);

        CHECK_FAILS(qm__backup_label_parse(start, i, &again, &err),
                    QM_ERROR_CORRUPT);
        text[i] ^= 1;
        CHECK_FAILS(qm__backup_label_parse(text, length, &again, &err),
                    QM_ERROR_CORRUPT);
        text[i] ^= 1;
    }
    CHECK_OK(qm__backup_label_parse(text, length, &again, &err));
    assert_string_equal(again.data[0], label.data[0]);
    assert_false(
        qm__listed_file_parse("1 2 3 a/../../b", &(qm_listed_file){0}));
}

static void
large_chains_are_read_less_often(void **state)
{
    static const struct {
        uint64_t gib;
        int64_t minutes_ago;
        bool due;
    } cases[] = {
        {3, 0, true},        {4, 59, false},   {4, 60, true},
        {96, 1439, false},   {96, 1440, true}, {9000, 10079, false},
        {9000, 10080, true}, {9000, -1, true}, /* a clock was wrong */
    };
    const int64_t now = NEW_YEAR * QM_S;

    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        g_autofree char *half = qm__listed_file_format(
            &(qm_listed_file){.size = cases[i].gib << 29, .name = "vda"});
        qm_backup_label label = {.data = (char *[]){half, half, NULL},
                                 .verified_us =
                                     now - cases[i].minutes_ago * 60 * QM_S};

        assert_int_equal(qm__backup_label_is_due(&label, now), cases[i].due);
        label.verified_us = 0; /* as earlier releases wrote it */
        assert_true(qm__backup_label_is_due(&label, now));
    }
}

/* Of 5 MiB with one byte of data. */
static uint32_t
checksum_of(off_t offset, bool sparse)
{
    const size_t size = (5 << 20) + 1;
    g_autofree char *path = NULL, *zeros = g_malloc0(size);
    g_auto(qm_fd) fd = g_file_open_tmp("dataXXXXXX", &path, NULL);
    qm_session s = {.ctx = &(qm_op_context){0}};
    g_auto(GStrv) list = NULL;
    qm_listed_file file;

    assert_true(sparse ? ftruncate(fd, (off_t) size) == 0
                       : write(fd, zeros, size) == (ssize_t) size);
    assert_int_equal(pwrite(fd, "x", 1, offset), 1);
    CHECK_OK(qm__list_file(&s, path, &list, &err));
    assert_int_equal(unlink(path), 0);
    assert_true(qm__listed_file_parse(list[0], &file));
    assert_int_equal(file.size, size);
    return file.checksum;
}

static void
checksums_ignore_holes_but_not_places(void **state)
{
    static const off_t offsets[] = {0, 3 << 20, (3 << 20) + 70000, 5 << 20};
    uint32_t last = 0;

    for (size_t i = 0; i < G_N_ELEMENTS(offsets); i++) {
        uint32_t checksum = checksum_of(offsets[i], true);

        assert_int_equal(checksum, checksum_of(offsets[i], false));
        assert_int_not_equal(checksum, last);
        last = checksum;
    }
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(retention),
        cmocka_unit_test(any_damage_of_a_label_is_noticed),
        cmocka_unit_test(large_chains_are_read_less_often),
        cmocka_unit_test(checksums_ignore_holes_but_not_places),
    };

    g_setenv("TZ", "UTC", TRUE);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
