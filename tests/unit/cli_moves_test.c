/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The moves under way: what both sides tell becomes one line, in whatever
 * order it comes.
 */
#include "config.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <cmocka.h>
#include "src/cli/moves.h"
#include "terminal/output.h"
#include "base/timeouts.h"

bool __wrap_qm__peer_next(qm_peer *peer, qm_message *ret_message);
int __wrap_qm__peer_fd(const qm_peer *peer);
bool __wrap_qm__peer_lost(qm_peer *peer);

static GQueue inbox = G_QUEUE_INIT; /* qm_message *, not owned */
static bool lost;

bool
__wrap_qm__peer_next(qm_peer *peer, qm_message *ret_message)
{
    const qm_message *m = g_queue_pop_head(&inbox);

    if (m != NULL)
        *ret_message = *m;
    return m != NULL;
}

int
__wrap_qm__peer_fd(const qm_peer *peer)
{
    return -1;
}

bool
__wrap_qm__peer_lost(qm_peer *peer)
{
    return lost;
}

static qm_message
progress(uint8_t vm, qm_side side, uint64_t image_id, qm_phase phase)
{
    qm_message m = {.kind = QM_MESSAGE_PROGRESS};

    memset(m.job.uuid, vm, sizeof m.job.uuid);
    g_snprintf(m.job.name, sizeof m.job.name, "vm%u", vm);
    g_snprintf(m.job.resource, sizeof m.job.resource, "rsc%u", vm);
    g_strlcpy(m.job.source_name, "n1", sizeof m.job.source_name);
    g_strlcpy(m.job.target_name, "n2", sizeof m.job.target_name);
    m.job.side = side;
    m.job.image_id = image_id;
    m.job.phase = phase;
    m.job.live = true;
    return m;
}

/* Hears these, and no more. */
static GArray *
updated(qm_message *messages, size_t n)
{
    GArray *moves = qm__migrations_new();

    lost = false;
    for (size_t i = 0; i < n; i++)
        g_queue_push_tail(&inbox, &messages[i]);
    assert_true(qm__migrations_receive(moves, NULL, 0, NULL, NULL, NULL));
    return moves;
}

static void
both_sides_are_one_move(void **state)
{
    qm_message m[] = {progress(1, QM_SIDE_TARGET, 5, QM_PHASE_READY),
                      progress(2, QM_SIDE_SOURCE, 3, QM_PHASE_PAUSED),
                      progress(1, QM_SIDE_SOURCE, 5, QM_PHASE_COPY),
                      {.kind = QM_MESSAGE_QUERY}};
    g_autoptr(GArray) moves = updated(m, G_N_ELEMENTS(m));
    const qm_migration *one = qm__migrations_find(moves, "vm1");

    assert_int_equal(moves->len, 2);
    assert_non_null(one);
    assert_true(one->has_source && one->has_target);
    assert_ptr_equal(qm__migrations_find(moves, "rsc1"), one);
    assert_null(qm__migrations_find(moves, "vm"));
    assert_true(qm__migration_lead(one)->phase == QM_PHASE_COPY);
    assert_false(qm__migration_ended(one));
}

static void
a_newer_image_is_another_move(void **state)
{
    qm_message m[] = {progress(1, QM_SIDE_SOURCE, 5, QM_PHASE_FAILED),
                      progress(1, QM_SIDE_TARGET, 5, QM_PHASE_FAILED),
                      progress(1, QM_SIDE_SOURCE, 6, QM_PHASE_COPY),
                      progress(1, QM_SIDE_TARGET, 5, QM_PHASE_FAILED)};
    g_autoptr(GArray) moves = updated(m, G_N_ELEMENTS(m));
    const qm_migration *one = qm__migrations_find(moves, "vm1");

    assert_int_equal(moves->len, 1);
    assert_int_equal(one->source.image_id, 6);
    assert_false(one->has_target);
    assert_false(qm__migration_ended(one));
}

static void
a_late_failure_of_an_earlier_attempt_is_ignored(void **state)
{
    qm_message m[] = {progress(1, QM_SIDE_TARGET, 5, QM_PHASE_READY),
                      progress(1, QM_SIDE_SOURCE, 5, QM_PHASE_COPY),
                      progress(1, QM_SIDE_TARGET, 5, QM_PHASE_FAILED)};
    g_autoptr(GArray) moves = NULL;

    m[0].job.attempt = m[2].job.attempt = 1;
    m[1].job.attempt = 2;
    moves = updated(m, G_N_ELEMENTS(m));
    assert_false(qm__migrations_find(moves, "vm1")->has_target);
    assert_false(qm__migration_ended(qm__migrations_find(moves, "vm1")));
}

static void
after_the_commit_the_target_leads(void **state)
{
    qm_message m[] = {progress(1, QM_SIDE_SOURCE, 5, QM_PHASE_COMMITTED),
                      progress(1, QM_SIDE_TARGET, 5, QM_PHASE_TAKEOVER),
                      progress(2, QM_SIDE_SOURCE, 5, QM_PHASE_CANCELLED),
                      progress(2, QM_SIDE_TARGET, 5, QM_PHASE_READY)};
    g_autoptr(GArray) moves = updated(m, G_N_ELEMENTS(m));

    assert_true(qm__migration_lead(qm__migrations_find(moves, "vm1"))->phase ==
                QM_PHASE_TAKEOVER);
    assert_true(qm__migration_ended(qm__migrations_find(moves, "vm2")));
}

/* The guest dirties memory, and the destination's reports lag. */
static void
progress_never_goes_back(void **state)
{
    static const struct {
        qm_side side;
        qm_phase phase;
        uint64_t bytes, total;
        const char *shown;
        unsigned percent;
    } reports[] = {
        {QM_SIDE_TARGET, QM_PHASE_READY, 0, 100, "ready", 0},
        {QM_SIDE_SOURCE, QM_PHASE_PREPARE, 0, 100, "ready", 0},
        {QM_SIDE_SOURCE, QM_PHASE_COPY, 93, 100, "copy", 93},
        {QM_SIDE_SOURCE, QM_PHASE_COPY, 100, 200, "copy", 93},
        {QM_SIDE_TARGET, QM_PHASE_PREPARE, 0, 100, "copy", 93},
        {QM_SIDE_SOURCE, QM_PHASE_DONE, 200, 200, "committed", 99},
        {QM_SIDE_TARGET, QM_PHASE_COPY, 10, 100, "committed", 99},
        {QM_SIDE_TARGET, QM_PHASE_TAKEOVER, 10, 100, "takeover", 99},
        {QM_SIDE_TARGET, QM_PHASE_DONE, 10, 100, "done", 100},
    };
    qm_message m[G_N_ELEMENTS(reports)];

    for (size_t i = 0; i < G_N_ELEMENTS(reports); i++) {
        g_autoptr(JsonBuilder) b = json_builder_new();
        g_autoptr(JsonNode) root = NULL;
        g_autoptr(GArray) moves = NULL;
        JsonObject *o;

        m[i] = progress(1, reports[i].side, 5, reports[i].phase);
        m[i].job.bytes = reports[i].bytes;
        m[i].job.total = reports[i].total;
        moves = updated(m, i + 1);
        cli_move_json(b, qm__migrations_find(moves, "vm1"));
        root = json_builder_get_root(b);
        o = json_node_get_object(root);
        assert_string_equal(json_object_get_string_member(o, "phase"),
                            reports[i].shown);
        assert_int_equal(json_object_get_int_member(o, "percent"),
                         reports[i].percent);
    }
}

/* vm1 is another one's resource. */
static void
names_may_cross(void **state)
{
    qm_message m[] = {progress(1, QM_SIDE_SOURCE, 5, QM_PHASE_COPY),
                      progress(2, QM_SIDE_SOURCE, 5, QM_PHASE_COPY)};
    g_autoptr(GArray) moves = NULL;

    g_strlcpy(m[1].job.resource, "vm1", sizeof m[1].job.resource);
    moves = updated(m, G_N_ELEMENTS(m));
    assert_string_equal(qm__migrations_find(moves, "vm1")->source.name, "vm2");
    assert_string_equal(qm__migrations_of(moves, m[0].job.uuid)->source.name,
                        "vm1");
    assert_string_equal(qm__migrations_of(moves, m[1].job.uuid)->source.name,
                        "vm2");
}

static void
nothing_to_move(void **state)
{
    g_auto(cli_output) out = cli_output_new();
    g_autoptr(JsonParser) parser = json_parser_new();
    JsonObject *o;

    cli_move_none("vm1", "n1", &out);
    assert_string_equal(out.text->str, "vm1 runs on n1 already\n");
    cli_json_finish(out.json, out.text);
    assert_true(json_parser_load_from_data(parser, out.text->str, -1, NULL));
    o = json_node_get_object(json_parser_get_root(parser));
    assert_string_equal(json_object_get_string_member(o, "node"), "n1");
    assert_false(json_object_get_boolean_member(o, "moved"));
}

static void
without_corosync_it_is_an_error(void **state)
{
    g_autoptr(GArray) moves = qm__migrations_new();
    g_autoptr(GError) error = NULL;

    lost = true;
    assert_false(qm__migrations_receive(moves, NULL, qm__deadline_in(5 * QM_S),
                                        NULL, NULL, &error));
    assert_true(g_error_matches(error, QM_ERROR, QM_ERROR_IO));
}

static void
lines_and_bars(void **state)
{
    qm_migration m = {.has_source = true};
    g_autofree char *line = NULL, *bar = NULL, *done = NULL, *full = NULL;

    m.source = progress(1, QM_SIDE_SOURCE, 5, QM_PHASE_COPY).job;
    m.source.bytes = 50 << 20;
    m.source.total = 100 << 20;
    m.source.rate = 120 * 1000 * 1000;
    m.source.dirty_rate = 7 * 1000 * 1000;
    line = cli_move_line(&m);
    assert_string_equal(line, "vm1 n1 -> n2 live, copy: 50 MiB, 120 MB/s, "
                              "guest writes 7 MB/s");
    bar = cli_move_bar(&m);
    assert_string_equal(bar, "[##########..........]  50 %");
    /* A live save may send more than the memory's size. */
    m.source.bytes = 300 << 20;
    g_free(bar);
    bar = cli_move_bar(&m);
    assert_string_equal(bar, "[###################.]  99 %");
    m.source.phase = QM_PHASE_DONE;
    m.source.pause_ms = 23;
    done = cli_move_line(&m);
    assert_string_equal(done,
                        "vm1 n1 -> n2 live, done: 300 MiB, paused for 23 ms");
    full = cli_move_bar(&m);
    assert_string_equal(full, "[####################] 100 %");
}

static void
nothing_known_is_no_progress(void **state)
{
    qm_migration m = {.has_target = true};
    g_autofree char *bar = NULL;

    m.target = progress(1, QM_SIDE_TARGET, 5, QM_PHASE_READY).job;
    m.target.bytes = 5;
    bar = cli_move_bar(&m);
    assert_string_equal(bar, "[....................]   0 %");
}

static void
json_has_its_keys(void **state)
{
    static const char *const keys[] = {
        "vm",   "uuid",  "resource", "from",     "to",
        "mode", "phase", "percent",  "image_id", "source"};
    qm_migration m = {.has_source = true};
    g_autoptr(JsonBuilder) b = json_builder_new();
    g_autoptr(JsonNode) root = NULL;
    JsonObject *object, *side;

    m.source = progress(1, QM_SIDE_SOURCE, 5, QM_PHASE_WAIT).job;
    m.source.expected_pause_ms = 12;
    cli_move_json(b, &m);
    root = json_builder_get_root(b);
    object = json_node_get_object(root);
    for (size_t i = 0; i < G_N_ELEMENTS(keys); i++)
        assert_true(json_object_has_member(object, keys[i]));
    assert_false(json_object_has_member(object, "target"));
    assert_string_equal(json_object_get_string_member(object, "phase"), "wait");
    assert_string_equal(json_object_get_string_member(object, "mode"), "live");
    side = json_object_get_object_member(object, "source");
    assert_int_equal(json_object_get_int_member(side, "expected_pause_ms"), 12);
}

static void
at_rest_between_two_actions_is_no_outcome(void **state)
{
    qm_message m = progress(1, QM_SIDE_SOURCE, 5, QM_PHASE_COPY);
    const qm_job *asked = &m.job;
    qm_migration move = {.has_source = true};

    /* Nothing was heard: Pacemaker has its time. */
    assert_false(qm__migration_is_outcome(NULL, asked, "n1", false));
    assert_true(qm__migration_is_outcome(NULL, asked, "n1", true));
    assert_true(qm__migration_is_outcome(NULL, asked, "n2", false));
    move.source = m.job;
    assert_false(qm__migration_is_outcome(&move, asked, "n1", true));
    /* Its memory has left n1, which Pacemaker does not know yet. */
    move.source.phase = QM_PHASE_DONE;
    assert_false(qm__migration_is_outcome(&move, asked, "n1", false));
    assert_true(qm__migration_is_outcome(&move, asked, "n1", true));
    assert_true(qm__migration_is_outcome(&move, asked, "n3", false));
    assert_true(qm__migration_is_outcome(&move, asked, "n2", false));
    /* Given up: it stays. */
    move.source.phase = QM_PHASE_CANCELLED;
    assert_true(qm__migration_is_outcome(&move, asked, "n1", false));
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(both_sides_are_one_move),
        cmocka_unit_test(a_newer_image_is_another_move),
        cmocka_unit_test(a_late_failure_of_an_earlier_attempt_is_ignored),
        cmocka_unit_test(after_the_commit_the_target_leads),
        cmocka_unit_test(at_rest_between_two_actions_is_no_outcome),
        cmocka_unit_test(progress_never_goes_back),
        cmocka_unit_test(names_may_cross),
        cmocka_unit_test(nothing_to_move),
        cmocka_unit_test(without_corosync_it_is_an_error),
        cmocka_unit_test(lines_and_bars),
        cmocka_unit_test(nothing_known_is_no_progress),
        cmocka_unit_test(json_has_its_keys),
    };

    return cmocka_run_group_tests_name("cli_moves", tests, NULL, NULL);
}
