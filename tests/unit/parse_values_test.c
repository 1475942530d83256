/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Numbers, booleans, times, sizes and rates, as people type them.
 */
#include "config.h"
#include "base/parse.h"
#include "unit.h"

#define BAD INT64_MIN /* also the untouched result */
#define MIB (INT64_C(1) << 20)
#define GIB (INT64_C(1) << 30)
#define S   INT64_C(1000000)

typedef struct {
    const char *text; /* NULL ends a table */
    int64_t value;
} row;

static void
check(const row *rows, bool (*parse)(const char *text, int64_t *ret))
{
    for (; rows->text != NULL; rows++) {
        int64_t value = BAD;

        if (parse(rows->text, &value) != (rows->value != BAD) ||
            value != rows->value)
            fail_msg("\"%s\" is read as %lld", rows->text, (long long) value);
    }
}

static bool
as_number(const char *text, int64_t *ret)
{
    return qm__parse_number(text, -20, 20, ret);
}

static void
numbers(void **state)
{
    static const row rows[] = {
        {"12", 12},  {"012", 12}, {"08", 8},    {"+5", 5},    {"-20", -20},
        {" 7\n", 7}, {"21", BAD}, {"0x1", BAD}, {"1.0", BAD}, {"1 2", BAD},
        {"", BAD},   {"-", BAD},  {"1e1", BAD}, {0}};

    check(rows, as_number);
}

static bool
as_bool(const char *text, int64_t *ret)
{
    bool value;

    if (!qm__parse_bool(text, &value))
        return false;
    *ret = value;
    return true;
}

static void
booleans(void **state)
{
    static const row rows[] = {
        {"true", 1},  {"Yes", 1},  {"ON", 1},  {"y", 1},        {"1", 1},
        {"FALSE", 0}, {" no ", 0}, {"off", 0}, {"N", 0},        {"0", 0},
        {"", BAD},    {"t", BAD},  {"2", BAD}, {"yes no", BAD}, {0}};

    check(rows, as_bool);
}

static bool
as_time(const char *text, int64_t *ret)
{
    return qm__parse_time(text, S, ret);
}

static void
times(void **state)
{
    static const row rows[] = {{"090", 90 * S},
                               {"0", 0},
                               {"500ms", S / 2},
                               {"1.5 MIN", 90 * S},
                               {"2 hours", 7200 * S},
                               {"1d", 86400 * S},
                               {"1w", 604800 * S},
                               {"0.000001ms", 1},
                               {"1.5", BAD},
                               {"1,5s", BAD},
                               {"1.s", BAD},
                               {"1h30min", BAD},
                               {"1:30", BAD},
                               {"-1s", BAD},
                               {"s", BAD},
                               {"", BAD},
                               {"1 month", BAD},
                               {"9999999999999w", BAD},
                               {0}};

    check(rows, as_time);
    assert_false(qm__parse_time("5", 0, &(int64_t){0}));
}

static bool
as_size(const char *text, int64_t *ret)
{
    return qm__parse_size(text, (uint64_t *) ret);
}

static void
sizes(void **state)
{
    static const row rows[] = {{"20G", 20 * GIB},
                               {"20 GiB", 20 * GIB},
                               {"020g", 20 * GIB},
                               {"20480Mi", 20 * GIB},
                               {"1.5G", 1536 * MIB},
                               {"0.5T", 512 * GIB},
                               {"20GB", 20000000000},
                               {"20gb", 20000000000},
                               {"512", 512},
                               {"512 B", 512},
                               {"0", BAD},
                               {"0G", BAD},
                               {"1,5G", BAD},
                               {"1.5", BAD},
                               {"G", BAD},
                               {"-1G", BAD},
                               {"1G/s", BAD},
                               {"8388608T", BAD},
                               {"18446744073709551617", BAD},
                               {0}};

    check(rows, as_size);
}

static bool
as_rate(const char *text, int64_t *ret)
{
    return qm__parse_rate(text, (uint64_t *) ret);
}

static void
rates(void **state)
{
    static const row rows[] = {{"100M", 100 * MIB},
                               {"100mib", 100 * MIB},
                               {"100 MiB/s", 100 * MIB},
                               {"100M / sec", 100 * MIB},
                               {"100MB/s", 100000000},
                               {"100Mb/s", BAD},
                               {"100Mb", BAD},
                               {"100Mbit/s", BAD},
                               {"100Mbps", BAD},
                               {"100M/min", BAD},
                               {"100M/", BAD},
                               {"/s", BAD},
                               {0}};

    check(rows, as_rate);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(numbers), cmocka_unit_test(booleans),
        cmocka_unit_test(times),   cmocka_unit_test(sizes),
        cmocka_unit_test(rates),
    };

    return cmocka_run_group_tests_name("parse_values", tests, NULL, NULL);
}
