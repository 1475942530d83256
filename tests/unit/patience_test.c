/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * For how long storage that fails is waited for: all the time where its
 * address has worked before, briefly where it may be a typing error.
 */
#include "config.h"
#include "base/patience.h"
#include "unit.h"

#define BEGIN (1000 * QM_S)
#define END   (BEGIN + 60 * QM_S)

static int64_t now;

static int64_t
clock_us(void)
{
    return now;
}

/* Seconds until it is given up, looked at ten times a second. */
static int
waits(qm_patience p, int code)
{
    g_autoptr(GError) why = g_error_new(QM_ERROR, code, "away");

    p.until = END;
    for (now = BEGIN; qm__patience_lasts(&p, why); now += QM_S / 10)
        ;
    return (int) ((now - BEGIN + QM_S / 2) / QM_S);
}

static void
how_long(void **state)
{
    static const struct {
        int code, unknown, known;
    } expected[] = {
        {QM_ERROR_IO, 10, 60},       {QM_ERROR_TIMEOUT, 10, 60},
        {QM_ERROR_LOST, 10, 60},     {QM_ERROR_CONFLICT, 10, 60},
        {QM_ERROR_NOT_FOUND, 3, 60}, {QM_ERROR_AUTH, 0, 10},
        {QM_ERROR_INVALID, 0, 0},    {QM_ERROR_REFUSED, 0, 0},
        {QM_ERROR_MISMATCH, 0, 0},   {QM_ERROR_UNFORMATTED, 0, 0},
        {QM_ERROR_NO_SPACE, 0, 0},   {QM_ERROR_CANCELLED, 0, 0},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(expected); i++) {
        assert_int_equal(waits((qm_patience){.known = false}, expected[i].code),
                         expected[i].unknown);
        assert_int_equal(waits((qm_patience){.known = true}, expected[i].code),
                         expected[i].known);
    }
}

static void
urgent_denial_is_final(void **state)
{
    qm_patience urgent = {.known = true, .urgent = true};

    assert_int_equal(waits(urgent, QM_ERROR_AUTH), 0);
    assert_int_equal(waits(urgent, QM_ERROR_NOT_FOUND), 0);
    assert_int_equal(waits(urgent, QM_ERROR_IO), 60);
}

/* A target that comes up fails in another way before it is there. */
static void
another_failure_counts_anew(void **state)
{
    g_autoptr(GError) refused = g_error_new(QM_ERROR, QM_ERROR_IO, "refused");
    g_autoptr(GError) no_lun =
        g_error_new(QM_ERROR, QM_ERROR_NOT_FOUND, "no such LUN");
    qm_patience p = {.until = END};

    now = BEGIN;
    assert_true(qm__patience_lasts(&p, refused));
    now += 9 * QM_S;
    assert_true(qm__patience_lasts(&p, refused));
    assert_true(qm__patience_lasts(&p, no_lun));
    now += 2 * QM_S;
    assert_true(qm__patience_lasts(&p, no_lun));
    now += 2 * QM_S;
    assert_false(qm__patience_lasts(&p, no_lun));
}

static bool failover_waits;

static bool
is_in_the_way(int64_t silence)
{
    return failover_waits;
}

static void
a_failover_ends_it(void **state)
{
    qm__patience_ends_if(NULL, is_in_the_way);
    assert_int_equal(waits((qm_patience){.known = true}, QM_ERROR_IO), 60);
    failover_waits = true;
    assert_false(qm__patience_ends(4 * QM_S));
    assert_int_equal(waits((qm_patience){.known = true}, QM_ERROR_IO), 5);
    /* The cleanup does not wait again, but storage that answers is used. */
    assert_int_equal(waits((qm_patience){.known = true}, QM_ERROR_IO), 0);
    assert_false(qm__patience_ends(QM_S / 2));
    assert_true(qm__patience_ends(QM_S));
    failover_waits = false;
    assert_false(qm__patience_ends(QM_S));
    assert_false(qm__patience_has_ended());
    qm__patience_ends_if(NULL, NULL);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(how_long),
        cmocka_unit_test(urgent_denial_is_final),
        cmocka_unit_test(another_failure_counts_anew),
        cmocka_unit_test(a_failover_ends_it),
    };

    qm__set_clock(clock_us);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
