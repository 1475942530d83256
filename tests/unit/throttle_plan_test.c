/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Simulated migrations of busy guests, steered as live.c does it: they converge
 * in a few passes and within the vault, and others are not throttled.
 */
#include "config.h"
#include "unit.h"
#include "base/timeouts.h"
#include "virt/converge.h"
#include "virt/throttle-plan.h"
#include "virt/throttle.h"
#include "image/room.h"

#define MIB  (1024.0 * 1024)
#define STEP (25 * QM_MS)

/* In MiB and MiB/s.  It rewrites its working set in a circle. */
typedef struct {
    double memory, working_set, dirty_rate, bandwidth;
    unsigned usage; /* of its vCPU */
} guest;

typedef struct {
    const guest *g;
    qm_converge c;
    qm_converge_sample s;
    double dirtied;   /* MiB in this pass, rewrites included */
    unsigned seconds; /* of the current sample */
    int64_t sampled_at;
    bool suspended;
    unsigned throttled_in; /* the first pass with a throttle; 0: none */
} migration;

static unsigned
usage_of(const migration *m)
{
    return m->c.share != 0 ? MIN(m->c.share, m->g->usage) : m->g->usage;
}

static void
sample(migration *m)
{
    const char *why;
    uint64_t rate;

    if (m->s.iteration > 1 || m->c.share != 0 ||
        m->s.elapsed < m->sampled_at + m->seconds * QM_S)
        return;
    rate = (uint64_t) (MIB *
                       MIN(m->g->dirty_rate, m->g->working_set / m->seconds));
    if (m->seconds == 1)
        m->s.sampled_rate = rate;
    (void) qm__converge_sampled(&m->c, &m->s, rate, m->seconds, &why);
    m->sampled_at = m->s.elapsed;
    m->seconds = MIN(4 * m->seconds, QM_SAMPLE_MAX);
}

/* Returns false when QEMU pauses the guest for the rest. */
static bool
copy_a_little(migration *m, int64_t *pass_began)
{
    qm_converge_sample *s = &m->s;
    uint64_t sent = MIN(s->remaining, s->rate * STEP / QM_S);

    s->now += STEP;
    s->elapsed += STEP;
    s->sent += sent;
    assert_true(sent <= s->room);
    s->room -= sent;
    s->remaining -= sent;
    s->usage = usage_of(m);
    m->dirtied += m->g->dirty_rate * s->usage / m->g->usage * (double) sent /
                  (double) s->rate;
    if (s->remaining > 0)
        return true;
    s->remaining = (uint64_t) (MIB * MIN(m->dirtied, m->g->working_set));
    s->dirty_rate = s->remaining * QM_S / (uint64_t) (s->now - *pass_began);
    s->iteration++;
    m->dirtied = 0;
    *pass_began = s->now;
    return s->remaining > s->rate * m->c.downtime_ms / 1000;
}

static migration
migrate(const guest *g, unsigned max_throttle)
{
    uint64_t total = (uint64_t) (g->memory * MIB);
    migration m = {.g = g,
                   .c.limits = {.downtime_limit_ms = 300,
                                .until = 100000 * QM_S,
                                .max_throttle = max_throttle},
                   .s = {.now = QM_S,
                         .total = total,
                         .remaining = total,
                         .iteration = 1,
                         .rate = (uint64_t) (g->bandwidth * MIB),
                         .room = qm__room_to_move_live(total)},
                   .seconds = 1};
    int64_t pass_began = m.s.now;
    const char *why;

    while (!m.suspended && copy_a_little(&m, &pass_began)) {
        qm__converge_measure(&m.c, &m.s);
        sample(&m);
        m.suspended = qm__converge(&m.c, &m.s, &why) == QM_CONVERGE_SUSPEND;
        if (m.c.share != 0 && m.throttled_in == 0)
            m.throttled_in = (unsigned) m.s.iteration;
    }
    return m;
}

static void
test_busy_guests_converge(void **state)
{
    static const guest busy[] = {
        {1024, 500, 120, 60, 400},           /* twice as fast as the link */
        {8192, 8192, 500, 110, 1000},        /* all of its memory */
        {65536, 50000, 200, 110, 600},       /* large, on 1 Gbit/s */
        {1048576, 900000, 3000, 1100, 1000}, /* 1 TiB, on 10 Gbit/s */
        {16384, 200, 3000, 110, 1000},       /* a small set, rewritten often */
    };

    for (size_t i = 0; i < G_N_ELEMENTS(busy); i++) {
        migration m = migrate(&busy[i], 99), unthrottled = migrate(&busy[i], 0);

        assert_true(unthrottled.suspended);
        assert_int_equal(unthrottled.throttled_in, 0);
        assert_false(m.suspended);
        assert_in_range(m.s.iteration, 2, 12);
        assert_in_range(m.c.downtime_ms, 1, 150);
    }
}

static void
test_quiet_guests_are_not_throttled(void **state)
{
    static const guest quiet[] = {
        {1024, 500, 0, 60, 10},
        {1024, 700, 50, 400, 300},
        {65536, 60000, 20, 110, 500},
        {4096, 10, 5000, 110, 1000}, /* what is left fits into the limit */
    };

    for (size_t i = 0; i < G_N_ELEMENTS(quiet); i++) {
        migration m = migrate(&quiet[i], 99);

        assert_false(m.suspended);
        assert_int_equal(m.throttled_in, 0);
    }
}

static void
test_first_pass_is_throttled_only_for_space(void **state)
{
    static const guest growing = {8192, 8192, 500, 110, 1000};
    static const guest small = {16384, 200, 3000, 110, 1000};

    assert_int_equal(migrate(&growing, 99).throttled_in, 1);
    assert_true(migrate(&small, 99).throttled_in > 1);
}

static void
test_max_throttle_is_kept(void **state)
{
    static const guest g = {4096, 500, 1200, 60, 1000};
    migration m = migrate(&g, 50);

    assert_true(m.suspended);
    assert_int_equal(qm__throttle_percent(m.c.share), 50);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_busy_guests_converge),
        cmocka_unit_test(test_quiet_guests_are_not_throttled),
        cmocka_unit_test(test_first_pass_is_throttled_only_for_space),
        cmocka_unit_test(test_max_throttle_is_kept),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
