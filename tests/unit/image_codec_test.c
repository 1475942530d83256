/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The level of compression on links and CPUs of different speeds.
 */
#include "config.h"
#include "unit.h"
#include "image/image-codec.h"
#include "base/timeouts.h"

#define MB 1e6

typedef struct {
    double link; /* MB/s */
    double cpus; /* that compress */
    bool random; /* the memory does not compress */
} host;

/* zstd on a Debian guest's memory. */
static const struct {
    int level;
    double speed, ratio; /* MB/s on one CPU */
} zstd[] = {{0, 1e9, 1},    {-7, 700, 0.46}, {-3, 566, 0.40}, {1, 364, 0.31},
            {2, 250, 0.30}, {3, 160, 0.29},  {6, 70, 0.27}};

/* Returns MB/s. */
static double
run_round(qm_codec_choice *c, const host *h)
{
    size_t i = 0;
    double stored, cpu, link;

    while (zstd[i].level != qm__codec_level(c))
        i++;
    stored = h->random ? 1 : zstd[i].ratio;
    cpu = 1 / (zstd[i].speed * h->cpus);
    link = stored / h->link;
    qm__codec_judge(
        c, &(qm_codec_round){.raw = (uint64_t) MB,
                             .stored = (uint64_t) (stored * MB),
                             .elapsed = (int64_t) (MAX(cpu, link) * QM_S),
                             .waited = (int64_t) (MAX(link - cpu, 0) * QM_S),
                             .compressing = (int64_t) (cpu * QM_S)});
    return 1 / MAX(cpu, link);
}

static double
mean_speed(qm_codec_choice *c, const host *h, int rounds)
{
    double time = 0;

    for (int i = 0; i < rounds; i++)
        time += 1 / run_round(c, h);
    return rounds / time;
}

static double
best_speed(const host *h)
{
    double best = 0;

    for (size_t i = 0; i < G_N_ELEMENTS(zstd); i++)
        best = MAX(best, MIN(zstd[i].speed * h->cpus,
                             h->link / (h->random ? 1 : zstd[i].ratio)));
    return best;
}

static void
is_near_the_best_level_everywhere(void **state)
{
    for (double link = 5; link < 3000; link *= 1.5)
        for (double cpus = 0.5; cpus <= 8; cpus *= 2)
            for (int random = 0; random <= 1; random++) {
                const host h = {link, cpus, random};
                qm_codec_choice c = {0};
                double speed = mean_speed(&c, &h, 500);

                if (speed < 0.75 * best_speed(&h))
                    fail_msg("%.0f MB/s, %.2f CPUs: %.0f, not %.0f MB/s", link,
                             cpus, speed, best_speed(&h));
            }
}

static void
follows_link_and_memory(void **state)
{
    qm_codec_choice c = {0};

    assert_int_equal(qm__codec_level(&c), 1);
    (void) mean_speed(&c, &(host){5, 1, false}, 10);
    assert_int_equal(qm__codec_level(&c), 6);
    assert_true(c.link_full);
    (void) mean_speed(&c, &(host){1e5, 1, true}, 1);
    assert_int_equal(qm__codec_level(&c), 0);
    (void) mean_speed(&c, &(host){50, 1, false}, 10);
    assert_in_range(qm__codec_level(&c), 1, 2);
}

static void
a_short_gap_on_a_full_link_keeps_the_level(void **state)
{
    qm_codec_choice c = {0};

    (void) mean_speed(&c, &(host){80, 1, false}, 10);
    for (int i = 0; i < 5; i++) {
        (void) run_round(&c, &(host){200, 1, false});
        assert_int_equal(qm__codec_level(&c), 1);
    }
    (void) mean_speed(&c, &(host){200, 1, false}, 5);
    assert_true(qm__codec_level(&c) < 1);
}

/* Memory that compresses badly fills the link, and is slow at any level. */
static void
a_full_link_brings_level_1_back(void **state)
{
    qm_codec_choice c = {.step = -2, .last_step = -2};

    assert_int_equal(qm__codec_level(&c), -7);
    (void) run_round(&c, &(host){200, 1, false});
    assert_int_equal(qm__codec_level(&c), -3);
    (void) run_round(&c, &(host){100, 1, false});
    assert_int_equal(qm__codec_level(&c), 1);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(is_near_the_best_level_everywhere),
        cmocka_unit_test(follows_link_and_memory),
        cmocka_unit_test(a_short_gap_on_a_full_link_keeps_the_level),
        cmocka_unit_test(a_full_link_brings_level_1_back),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
