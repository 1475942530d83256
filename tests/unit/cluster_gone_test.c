/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * When an owner is gone: the verdict on a fencing, and the other two proofs.
 */
#include "config.h"
#include "unit.h"
#include "base/timeouts.h"
#include "models.h"
#include "pacemaker/internal.h"

#define ONE   "11111111111111111111111111111111@1"
#define TWO   "22222222222222222222222222222222@2"
#define NEVER (-1)

/* A cluster with a node that owns a VM, and another one that judges it. */
typedef struct {
    qm_node_notes notes;
    qm_sighting s;
    bool reporter, property, published_property;
} world;

static void
look(world *w, const char *boot, bool watching)
{
    w->s.watching = watching;
    w->s.watchdog.wait_s = w->property || w->published_property ? 20 : 0;
    qm__verdict_advance(&w->notes, boot, &w->s);
    w->s.doubt = qm__verdict_doubt(&w->notes, &w->s);
}

static void
report(world *w, bool confirmed, bool certain)
{
    w->s.history.pending = !confirmed;
    if (w->reporter && !confirmed)
        look(w, NULL, true);
    w->s.history.pending = false;
    w->s.history.done++;
    w->s.history.confirmed += confirmed;
    w->s.history.last_us -= 3600 * QM_S; /* the clocks are of no use */
    if (w->s.standing != QM_STANDING_REMOVED)
        w->s.standing = QM_STANDING_FENCED;
    if (w->reporter) {
        w->notes.now.notified = true;
        w->notes.now.certain = certain ? w->s.history.done + 1 : 0;
    }
}

static bool
change_status(world *w, const char *step)
{
    static const char *const steps[] = {
        [QM_STANDING_UNSEEN] = "restart", [QM_STANDING_MEMBER] = "join",
        [QM_STANDING_UNCLEAN] = "fail",   [QM_STANDING_SHUT_DOWN] = "leave",
        [QM_STANDING_FENCED] = "erase",   [QM_STANDING_REMOVED] = "remove"};

    for (unsigned i = 0; i < G_N_ELEMENTS(steps); i++)
        if (qm__same(step, steps[i])) {
            w->s.standing = i;
            return true;
        }
    return false;
}

static void
perform(world *w, const char *step)
{
    if (qm__same(step, "reporter") || qm__same(step, "no-reporter"))
        w->reporter = *step == 'r';
    else if (qm__same(step, "on") || qm__same(step, "off"))
        w->property = qm__same(step, "on");
    else if (qm__same(step, "publish"))
        w->published_property = w->property;
    else if (qm__same(step, "disk"))
        w->s.watchdog.flaw = QM_WATCHDOG_HAS_DISK;
    else if (qm__same(step, "short"))
        w->s.watchdog.need_s = 30;
    else if (qm__same(step, "reboot"))
        w->s.boot = TWO;
    else if (qm__same(step, "slow") || qm__same(step, "quick"))
        report(w, false, *step == 'q' || !w->property);
    else if (qm__same(step, "confirm"))
        report(w, true, true);
    else if (qm__same(step, "cleanup"))
        w->s.history.done = w->s.history.confirmed = 0;
    else if (qm__same(step, "redate"))
        w->s.history.last_us += 7200 * QM_S;
    else if (qm__same(step, "unwatch"))
        w->notes.now.fate = QM_FATE_UNWATCHED;
    else if (qm__same(step, "elsewhere"))
        *w = (world){.s = w->s, .property = w->property};
    else if (qm__same(step, "start"))
        look(w, w->s.boot, false);
    else
        assert_true(change_status(w, step));
    if (w->reporter && !qm__same(step, "unwatch"))
        look(w, NULL, true);
}

/* After how many seconds may the VM start?  The record has the last boot. */
static int
delay_after(const char *steps)
{
    g_auto(GStrv) list = g_strsplit(steps, " ", -1);
    world w = {.s = {.standing = QM_STANDING_MEMBER,
                     .boot = ONE,
                     .watchdog.need_s = 20,
                     .now = 1000 * QM_S}};
    int64_t delay;

    for (char **step = list; *step != NULL; step++)
        perform(&w, *step);
    perform(&w, "start");
    delay =
        qm__verdict_delay(qm__verdict_on(&w.notes, w.s.boot, &w.s), w.s.now);
    return delay < 0 ? NEVER : (int) (delay / QM_S);
}

static void
check(const char *steps, int expected)
{
    if (delay_after(steps) != expected)
        fail_msg("%s: %d", steps, delay_after(steps));
}

static void
with_and_without_a_reporter(void **state)
{
    static const struct {
        const char *steps;
        int delay_s;
    } rows[] = {
        {"fail", NEVER},
        {"leave", NEVER},
        {"fail slow", 0},
        {"leave slow", 0},
        {"restart slow", 0},
        {"disk fail slow", 0},
        {"on fail slow", 0},
        {"on short fail slow", 10},
        {"fail slow start cleanup restart", 0},
        {"disk fail slow start on", 0},
        /* An earlier boot's fencing. */
        {"fail slow start reboot join fail", NEVER},
        {"fail slow start reboot join redate leave", NEVER},
        {"fail slow start reboot join restart", NEVER},
        {"fail slow start reboot join fail slow", 0},
        {"fail slow start reboot join on disk fail slow", NEVER},
        {"fail confirm start reboot join on disk fail slow", NEVER},
        {"fail confirm start reboot join remove", NEVER},
        /* A wait that resets nothing. */
        {"on disk fail slow", NEVER},
        {"on disk publish fail slow off", NEVER},
        {"on disk fail slow start off", NEVER},
        {"on disk fail slow start off elsewhere", NEVER},
        {"on disk fail slow start off cleanup redate", NEVER},
        {"on disk fail slow start slow", NEVER},
        /* Confirmations. */
        {"on disk fail confirm", 0},
        {"on short fail slow start confirm", 0},
        {"on disk fail slow start confirm", 0},
        {"on disk fail slow start cleanup confirm", 0},
        {"on disk fail slow start confirm elsewhere", 0},
        {"on disk fail confirm reboot join fail slow start confirm", 0},
        {"on disk fail slow start cleanup elsewhere", NEVER},
        {"on disk fail slow start cleanup elsewhere start confirm", 0},
        {"remove start", NEVER},
        {"remove start confirm", 0},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(rows); i++) {
        g_autofree char *watched =
            g_strconcat("reporter ", rows[i].steps, NULL);

        check(rows[i].steps, rows[i].delay_s);
        check(watched, rows[i].delay_s);
    }
}

static void
what_only_a_reporter_sees(void **state)
{
    check("reporter on leave slow", NEVER);
    check("reporter on leave slow elsewhere", NEVER);
    check("reporter on leave restart slow", NEVER);
    check("reporter on leave join fail slow", 0);
    check("reporter on leave quick", 0);
    check("reporter on disk fail quick", 0);
    check("reporter on short fail quick", 0);
    check("reporter on disk fail slow off slow", 0);
    check("reporter on disk fail slow reboot join fail confirm", 0);
    check("reporter on unwatch restart slow elsewhere", NEVER);
    check("reporter on unwatch fail slow", 0);
    check("reporter on unwatch no-reporter slow", NEVER);
    check("reporter on unwatch no-reporter slow start elsewhere", 0);
    check("reporter fail slow cleanup restart", 0);
    check("reporter fail slow join leave", NEVER);
    check("reporter fail slow reboot join leave erase", NEVER);
    check("reporter remove confirm", 0);
}

/* That is an event, and never a proof. */
static void
a_node_finds_its_own_fencing(void **state)
{
    static const struct {
        bool own;
        unsigned done;
        int64_t last_us;
        qm_fate fate;
    } rows[] = {
        {true, 1, 9, QM_FATE_UNPROVEN},
        {true, 0, 0, QM_FATE_UNKNOWN},  /* a clean reboot */
        {true, 1, 4, QM_FATE_UNKNOWN},  /* an old entry has arrived late */
        {false, 1, 9, QM_FATE_UNKNOWN}, /* the boot may not be the fenced one */
    };

    for (size_t i = 0; i < G_N_ELEMENTS(rows); i++) {
        qm_sighting s = {.standing = QM_STANDING_MEMBER,
                         .boot = "11111111111111111111111111111111@5",
                         .own = rows[i].own,
                         .watching = true};
        qm_node_notes n = {0};

        qm__verdict_advance(&n, NULL, &s);
        s.boot = "22222222222222222222222222222222@10";
        s.history.done = rows[i].done;
        s.history.last_us = rows[i].last_us;
        qm__verdict_advance(&n, NULL, &s);
        assert_int_equal(n.before.fate, rows[i].fate);
        assert_int_equal(n.before.witnessed, rows[i].fate != QM_FATE_UNKNOWN);
        assert_int_equal(n.now.fate, QM_FATE_UP);
    }
}

static void
the_status_shows_a_fencing(void **state)
{
    static const struct {
        const char *state;
        qm_standing standing;
    } rows[] = {
        {"in_ccm='true' crmd='online' join='member' "
         "expected='down'><lrm/></node_state>",
         QM_STANDING_MEMBER},
        {"in_ccm='true' crmd='online' join='pending' expected='member'/>",
         QM_STANDING_UNSEEN},
        {"in_ccm='0' crmd='0' expected='member'/>", QM_STANDING_UNCLEAN},
        {"expected='down'><lrm/></node_state>", QM_STANDING_SHUT_DOWN},
        {"expected='down'/><lrm/>", QM_STANDING_SHUT_DOWN},
        {"expected='down'/><node_state uname='n2'/><lrm/>", QM_STANDING_FENCED},
        {"in_ccm='true' crmd='online' join='down' expected='down'/>",
         QM_STANDING_FENCED},
        {"/>", QM_STANDING_UNSEEN},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(rows); i++) {
        g_autofree char *xml =
            g_strdup_printf("<cib><nodes><node uname='n1'/></nodes><node_state "
                            "uname='n1' %s</cib>",
                            rows[i].state);

        assert_int_equal(qm__standing(cib_of(xml), "N1"), rows[i].standing);
        assert_int_equal(qm__standing(cib_of(xml), "n9"), QM_STANDING_REMOVED);
    }
}

static void
the_other_proofs(void **state)
{
#define FENCED(...) .verdict = {.fate = QM_FATE_GONE, __VA_ARGS__ }
#define BOOT(n)     .member = true, .boot_known = true, .boot = {n}
    static const qm_record record = {.generation = 7, .owner.boot = {1}};
    static const struct {
        qm_seen seen;
        qm_gone gone;
    } rows[] = {
        {{0}, QM_GONE_NO},
        {{FENCED()}, QM_GONE_FENCED},
        {{FENCED(), .member = true}, QM_GONE_FENCED},
        {{FENCED(), BOOT(1)}, QM_GONE_NO},
        {{FENCED(.by_wait = true), .member = true}, QM_GONE_NO},
        {{FENCED(.by_wait = true), BOOT(2)}, QM_GONE_REBOOTED},
        {{FENCED(.early_s = 5, .judged_at = QM_S), .now = 5 * QM_S},
         QM_GONE_NO},
        {{FENCED(.early_s = 5, .judged_at = QM_S), .now = 6 * QM_S},
         QM_GONE_FENCED},
        /* This node has rebooted since. */
        {{FENCED(.early_s = 5, .judged_at = 99 * QM_S), .now = 6 * QM_S},
         QM_GONE_FENCED},
        {{.verdict.fate = QM_FATE_UNPROVEN}, QM_GONE_NO},
        {{.released = 7, BOOT(1)}, QM_GONE_RELEASED},
        {{.released = 6}, QM_GONE_NO},
        {{BOOT(2)}, QM_GONE_REBOOTED},
        {{.boot_ended = true}, QM_GONE_REBOOTED},
        {{.boot_ended = true, BOOT(1)}, QM_GONE_NO},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(rows); i++)
        if (qm__gone_decide(&record, &rows[i].seen) != rows[i].gone)
            fail_msg("row %zu", i);
    /* Generation 0 is never released, and an unknown boot is no other one. */
    assert_int_equal(qm__gone_decide(&(qm_record){0}, &(qm_seen){BOOT(2)}),
                     QM_GONE_NO);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(with_and_without_a_reporter),
        cmocka_unit_test(what_only_a_reporter_sees),
        cmocka_unit_test(a_node_finds_its_own_fencing),
        cmocka_unit_test(the_status_shows_a_fencing),
        cmocka_unit_test(the_other_proofs),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
