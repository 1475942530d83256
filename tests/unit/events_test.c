/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * From events to stories and messages.
 */
#include "config.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "base/timeouts.h"
#include "cli/audit.h"
#include "cli/cmd-events.h"
#include "events/event-log.h"
#include "events/incident.h"
#include "events/notification.h"
#include "hints/seal.h"
#include "ops/overlap.h"
#include "unit.h"

#define AT(s) ((11520 + (int64_t) (s)) * QM_S) /* 03:12 */

static GPtrArray *events;
static qm_receiver *receiver;

static int
setup(void **state)
{
    g_clear_pointer(&events, g_ptr_array_unref);
    events = g_ptr_array_new_with_free_func((GDestroyNotify) qm__ev_free);
    return receiver == NULL &&
           !qm__receiver_new("mailto:a@b.example", false, &receiver, NULL);
}

static void
add(int s, qm_ev_type type, const char *subject, const char *node,
    const char *detail)
{
    g_ptr_array_add(events, qm__ev_new(AT(s), type, subject, node, detail));
}

static bool
sends(int s)
{
    g_autoptr(qm_notification) n = NULL;
    bool waiting;

    (void) qm__ev_log_trim(events);
    n = qm__notification_due(events, receiver, AT(s), &waiting);
    if (n != NULL)
        g_ptr_array_add(events, qm__notification_receipt(n, receiver, AT(s)));
    return n != NULL;
}

static void
check_story(const char *expected)
{
    g_autoptr(GPtrArray) incidents = qm__incidents(events);
    g_autofree char *story = qm__incident_story(incidents->pdata[0]);

    assert_int_equal(incidents->len, 1);
    assert_string_equal(story, expected);
}

static void
forty_vms_are_two_messages(void **state)
{
    add(0, QM_EV_NODE_FAILED, "n2", NULL, NULL);
    add(9, QM_EV_NODE_FENCED, "n2", NULL, NULL);
    assert_true(sends(9));
    for (int i = 0; i < 40; i++) {
        g_autofree char *vm = g_strdup_printf("vm%d", i);

        add(10 + 3 * i, QM_EV_VM_LOST, vm, "n2", NULL);
        add(11 + 3 * i, QM_EV_VM_FAILED_OVER, vm, i % 2 ? "n3" : "n1", NULL);
        assert_false(sends(12 + 3 * i));
    }
    add(130, QM_EV_VM_DOWN, "db", NULL, "no capacity");
    add(131, QM_EV_FAILOVER_FINISHED, "n2", NULL, NULL);
    assert_true(sends(131));
    assert_false(sends(4000));
    check_story("n2 failed at 03:12 and was fenced after 9 s. 40 VMs were "
                "booted on n1 and n3, "
                "the last after 128 s. db is still down: no capacity.");
}

static void
a_confirmed_fencing_leaves_no_advice(void **state)
{
    add(0, QM_EV_NODE_FAILED, "n2", NULL, NULL);
    add(9, QM_EV_FENCING_FAILED, "n2", NULL, "confirm it");
    check_story(
        "n2 failed at 03:12. n2 could not be fenced at 03:12: confirm it.");
    add(20, QM_EV_NODE_RETURNED, "n2", NULL, NULL);
    check_story("n2 failed at 03:12. n2 could not be fenced at 03:12. n2 is "
                "online again after 20 s.");
}

static void
flapping_does_not_flood(void **state)
{
    unsigned sent = 0;

    for (int s = 0; s < 3600; s += 30) {
        add(s, QM_EV_VM_CRASHED, "web", "n1", NULL);
        add(s + 2, QM_EV_VM_BOOTED, "web", "n1", NULL);
        sent += sends(s + 20);
    }
    assert_int_equal(sent, 4);
    check_story("web ended unexpectedly on n1 120 times, first at 03:12. "
                "web was booted on n1, at the latest after 2 s.");
    add(3600, QM_EV_NODE_FAILED, "n2", NULL, NULL);
    assert_true(sends(3600));
}

static bool
is_acknowledged(void)
{
    g_autoptr(GPtrArray) incidents = qm__incidents(events);

    return ((qm_incident *) incidents->pdata[0])->acknowledged;
}

static void
a_new_problem_needs_a_new_acknowledgement(void **state)
{
    add(0, QM_EV_BACKUP_FAILED, "web", NULL, "full");
    add(9, QM_EV_ACKNOWLEDGED, ((qm_ev *) events->pdata[0])->id, NULL, NULL);
    assert_true(is_acknowledged());
    add(86400, QM_EV_BACKUP_FAILED, "web", NULL, "full");
    assert_false(is_acknowledged());
}

static void
commands_displace_no_incident(void **state)
{
    add(0, QM_EV_NODE_FAILED, "n2", NULL, NULL);
    for (int s = 1; s < 5000; s++)
        add(s, QM_EV_COMMAND, "root", "n1", NULL);
    assert_true(qm__ev_log_trim(events));
    assert_int_equal(events->len, 4001);
    check_story("n2 failed at 03:12.");
}

static void
a_full_log_does_not_vouch_for_older_times(void **state)
{
    assert_int_equal(qm__ev_log_complete_since(events), INT64_MAX);
    add(1, QM_EV_COMMAND, "root", "n1", NULL);
    assert_int_equal(qm__ev_log_complete_since(events), AT(1));
    for (int s = 2; s < 5000; s++)
        add(s, QM_EV_NODE_FENCED, "n2", NULL, NULL);
    (void) qm__ev_log_trim(events);
    assert_int_equal(qm__ev_log_complete_since(events), AT(1000));
}

static void
text_stays_text(void **state)
{
    g_autoptr(qm_notification) n =
        qm__notification_new("<!channel> @all \"w\u00fc\"");
    g_autofree char *mail =
        qm__notification_mail(n, "x\nBcc: e@evil.example", "a");
    g_autofree char *json = qm__notification_json(n, "c");
    g_autoptr(qm_ev) ev =
        qm__ev_new(1, QM_EV_VM_DOWN, "a\tb", NULL, "c\nd\033[2J\xff");

    assert_true(g_str_has_prefix(mail, "To: a\nSubject: =?UTF-8?B?"));
    assert_null(strstr(mail, "Bcc"));
    assert_non_null(strstr(json, "&lt;!channel&gt; @\u200ball \\\"w"));
    assert_string_equal(ev->subject, "a b");
    assert_string_equal(ev->detail, "c d [2J?");
}

static void
urls(void **state)
{
    static const char *const wrong[] = {"",
                                        "mailto:",
                                        "mailto:-oQ",
                                        "mailto:|sh",
                                        "mailto:/etc/x",
                                        "mailto:a\n",
                                        "mailto:a?bcc=b",
                                        "file:///etc/x",
                                        "http://",
                                        "http://a/\"",
                                        "http://a/\nb",
                                        "http://a/\\"};
    g_autoptr(qm_receiver) r = NULL;
    g_autofree char *said = cli_redact("iscsi://u%pw@h/i/1 HTTPS://h/token");

    for (size_t i = 0; i < G_N_ELEMENTS(wrong); i++)
        CHECK_FAILS(qm__receiver_new(wrong[i], false, &r, &err),
                    QM_ERROR_INVALID);
    CHECK_OK(qm__receiver_new("https://u:pw@[::1]:8065/hooks/token?key=k",
                              false, &r, &err));
    assert_true(g_str_has_prefix(r->name, "https://[::1]:8065 ("));
    assert_string_equal(said, "iscsi://...@h/i/1 HTTPS://...");
}

static guint
compacted(void)
{
    g_autoptr(GPtrArray) log = qm__ev_log_compact();

    return log->len;
}

static void
damage_and_a_full_disk(void **state)
{
    g_autoptr(qm_ev) added =
        qm__ev_new(1, QM_EV_RECEIVER, "r", NULL, "http://h/token");
    g_autofree char *receivers = NULL;

    assert_false(qm__ev_post(QM_EV_COMMAND, "no cluster", NULL, NULL));
    CHECK_OK(qm__ev_log_init("n1", &err));
    assert_true(
        g_file_set_contents("state/events/log", "\0\0torn\t1", 8, NULL));
    assert_true(qm__ev_post(QM_EV_COMMAND, "first", NULL, NULL));
    assert_int_equal(rename("state", "away"), 0);
    assert_true(qm__ev_post(QM_EV_COMMAND, "second", NULL, NULL));
    assert_int_equal(rename("away", "state"), 0);
    assert_int_equal(compacted(), 2);
    assert_int_equal(rmdir("run/events/overflow"), 0);
    CHECK_OK(qm__ev_log_add(added, &err));
    assert_true(qm__ev_post(QM_EV_RECEIVER, "r", NULL, NULL));
    assert_int_equal(compacted(), 3);
    assert_true(
        g_file_get_contents("state/events/receivers", &receivers, NULL, NULL));
    assert_null(strstr(receivers, "token"));
}

static char *
public_key(const char *file)
{
    g_autoptr(qm_seal) s = NULL;

    CHECK_OK(qm__seal_new(file, true, &s, &err));
    return g_base64_encode(qm__seal_hello(s)->key, 32);
}

static void
only_the_recipient_opens_a_letter(void **state)
{
    g_autofree char *a = public_key("a"), *b = public_key("b"),
                    *c = public_key("c");
    g_autoptr(GBytes) letter = qm__letter_seal("a", b, "token");
    size_t n;
    const void *data = g_bytes_get_data(letter, &n);
    g_autofree char *text = qm__letter_open("b", a, data, n);

    assert_string_equal(text, "token");
    assert_null(qm__letter_open("c", a, data, n));
    assert_null(qm__letter_open("b", c, data, n));
    assert_null(qm__letter_open("a", b, data, n));
    while (n-- > 0)
        assert_null(qm__letter_open("b", a, data, n));
}

static void
since(void **state)
{
    int64_t us;

    CHECK_OK(cli_parse_since("2min", AT(120), &us, &err));
    assert_int_equal(us, AT(0));
    CHECK_OK(cli_parse_since("1970-01-01 03:12", 0, &us, &err));
    assert_int_equal(us, AT(0));
    CHECK_OK(cli_parse_since("1970-01-02", 0, &us, &err));
    assert_int_equal(us, 86400 * QM_S);
    CHECK_OK(cli_parse_since("1.5 Hours", AT(5400), &us, &err));
    assert_int_equal(us, AT(0));
    assert_false(cli_parse_since("1M", 0, &us, NULL));
    assert_false(cli_parse_since("5", 0, &us, NULL));
    assert_false(cli_parse_since("99999999999999999999d", 0, &us, NULL));
}

static void
overlaps(void **state)
{
    const qm_running_op backup = {.operation = (char *) "backup",
                                  .subject = (char *) "web"};
    const qm_running_op drain = {.operation = (char *) "drain",
                                 .subject = (char *) "n1"};

    assert_true(qm__op_may_overlap("poweroff", "web", &backup));
    assert_true(qm__op_may_overlap("move", "web", &backup));
    assert_true(qm__op_may_overlap("restore", "db", &backup));
    assert_false(qm__op_may_overlap("restore", "web", &backup));
    assert_true(qm__op_may_overlap("drain", "n2", &drain));
    assert_false(qm__op_may_overlap("balance", NULL, &drain));
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(forty_vms_are_two_messages, setup),
        cmocka_unit_test_setup(a_confirmed_fencing_leaves_no_advice, setup),
        cmocka_unit_test_setup(flapping_does_not_flood, setup),
        cmocka_unit_test_setup(a_new_problem_needs_a_new_acknowledgement,
                               setup),
        cmocka_unit_test_setup(commands_displace_no_incident, setup),
        cmocka_unit_test_setup(a_full_log_does_not_vouch_for_older_times,
                               setup),
        cmocka_unit_test(text_stays_text),
        cmocka_unit_test(urls),
        cmocka_unit_test(damage_and_a_full_disk),
        cmocka_unit_test(only_the_recipient_opens_a_letter),
        cmocka_unit_test(since),
        cmocka_unit_test(overlaps),
    };
    g_autofree char *dir = g_dir_make_tmp("events.XXXXXX", NULL);
    g_autofree char *run = g_strconcat(dir, "/run", NULL),
                    *lib = g_strconcat(dir, "/state", NULL);
    g_autofree char *tidy = g_strdup_printf("rm -rf '%s'", dir);
    int failed;

    if (chdir(dir) != 0 || !g_setenv("TZ", "UTC0", TRUE) ||
        !g_setenv("QM_RUN_DIR", run, TRUE) ||
        !g_setenv("QM_STATE_DIR", lib, TRUE))
        return 1;
    failed = cmocka_run_group_tests(tests, NULL, NULL);
    return system(tidy) != 0 ? 1 : failed;
}
