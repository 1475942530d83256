/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Why a VM is down: what Pacemaker, and its history, say of starts that failed.
 */
#include "config.h"
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "cli/print.h"
#include "cli/status.h"
#include "ops/diagnose/blocker.h"
#include "ops/diagnose/outage.h"
#include "unit.h"
#include "models.h"

/* --- the history --------------------------------------------------------- */

typedef struct {
    qm_state from, to;
    const char *node, *cause;
} line;

static GPtrArray *
read_lines(const line *lines, size_t n)
{
    g_autoptr(GArray) entries = g_array_new(FALSE, TRUE, sizeof(qm_history));

    for (size_t i = 0; i < n; i++) {
        qm_history h = {.from = lines[i].from, .to = lines[i].to};

        g_strlcpy(h.node, lines[i].node, sizeof h.node);
        g_strlcpy(h.cause, lines[i].cause, sizeof h.cause);
        g_array_append_val(entries, h);
    }
    return qm__failures_read(entries);
}

/* "a; b"; empty: it is not down. */
static void
check(const line *lines, size_t n, const char *want)
{
    g_autoptr(GPtrArray) past = read_lines(lines, n);
    g_autoptr(qm_outage) down = qm__outage_new(NULL, NULL, "web", past);
    g_autofree char *text = down != NULL ? qm__outage_text(down) : g_strdup("");

    assert_string_equal(text, want);
}

#define SAVED_THERE                                                            \
    {                                                                          \
        QM_STATE_SAVING, QM_STATE_SAVED, "n1", "state saved"                   \
    }
#define FAILED(node, why)                                                      \
    {                                                                          \
        QM_STATE_SAVED, QM_STATE_SAVED, node, "restore on " node ": " why      \
    }

static void
restores(void **state)
{
    static const line lines[] = {
        FAILED("n3", "long ago"),      SAVED_THERE,
        FAILED("n2", "no bridge br5"), FAILED("n3", "no file"),
        FAILED("n2", "no bridge br6"),
    };

    check(lines, 1, "restore on n3: long ago");
    check(lines, 2, "");
    check(lines, G_N_ELEMENTS(lines),
          "restore on n3: no file; restore on n2: no bridge br6");
}

static void
boots(void **state)
{
    static const line lines[] = {
        {QM_STATE_RUNNING, QM_STATE_OFF, "n1", "guest shut down"},
        {QM_STATE_OFF, QM_STATE_RUNNING, "n1", "booted: VM was off"},
        {QM_STATE_RUNNING, QM_STATE_OFF, "n1", "boot on n1: no CPU"},
        {QM_STATE_OFF, QM_STATE_RUNNING, "n2", "booted: VM was off"},
        {QM_STATE_RUNNING, QM_STATE_OFF, "n2", "boot on n2: no CPU"},
        {QM_STATE_OFF, QM_STATE_RUNNING, "n3", "booted: VM was off"},
        {QM_STATE_RUNNING, QM_STATE_OFF, "n3", "guest shut down"},
    };

    check(lines, 1, "");
    check(lines, 5, "boot on n1: no CPU; boot on n2: no CPU");
    check(lines, 7, "");
}

/* --- Pacemaker ----------------------------------------------------------- */

#define CIB                                                                    \
    "<cib><node_state uname='n2'><lrm_resource id='web'><lrm_rsc_op "          \
    "id='web_last_0' operation='stop'/><lrm_rsc_op id='web_last_failure_0' "   \
    "operation='start' exit-reason='no room'/></lrm_resource></node_state>"    \
    "</cib>"
#define MON(resource)                                                          \
    "<r><nodes><node name='n1' online='false' unclean='true'/><node "          \
    "name='n2' online='true'/></nodes><resources><resource id='web' " resource \
    "</resource></resources><fence_history><fence_event "                      \
    "target='n1' status='pending'/><fence_event target='n1' "                  \
    "status='failed'/><fence_event target='n1' status='success'/>"             \
    "</fence_history></r>"

static const line past[] = {SAVED_THERE, FAILED("n2", "an older one"),
                            FAILED("n3", "no bridge")};

static qm_outage *
ask(const char *monitor, const GPtrArray *failures)
{
    return qm__outage_new(cib_of(CIB), status_of(monitor), "web", failures);
}

static void
in_a_cluster(void **state)
{
    static const struct {
        const char *monitor, *text; /* NULL: not down */
    } rows[] = {
        {MON("role='Stopped'>"), "start on n2: no room; restore on n3: no "
                                 "bridge"},
        {MON("role='Started'><node name='n1'/>"),
         "n1, which ran it, is lost and cannot be fenced; start on n2: no "
         "room; restore on n3: no bridge"},
        {MON("role='Started'><node name='n2'/>"), NULL},
        {MON("role='Starting'>"), NULL},
        {MON("role='Stopped' target_role='Stopped'>"), NULL},
        {"<r/>", "restore on n2: an older one; restore on n3: no bridge"},
    };
    g_autoptr(GPtrArray) failures = read_lines(past, G_N_ELEMENTS(past));

    for (size_t i = 0; i < G_N_ELEMENTS(rows); i++) {
        g_autoptr(qm_outage) down = ask(rows[i].monitor, failures);
        g_autofree char *text =
            down != NULL ? qm__outage_text(down) : g_strdup("");

        assert_string_equal(text, rows[i].text != NULL ? rows[i].text : "");
    }
}

static void
what_helps(void **state)
{
    g_autoptr(qm_outage) failed = ask(MON("role='Stopped'>"), NULL);
    g_autoptr(qm_outage) lost =
        ask(MON("role='Started'><node name='n1'/>"), NULL);
    g_autoptr(GString) out = g_string_new(NULL);
    g_autofree char *mend = qm__outage_fix(lost);

    assert_true(g_str_has_prefix(mend, "stonith_admin --confirm n1 "));
    cli_outage_print(failed, "web\033[1m", QM_STATE_SAVED, out);
    assert_string_equal(
        out->str,
        "\nweb?[1m is down:\n  start on n2: no room\n"
        "  fix: crm_resource --cleanup --resource web   # when the cause is "
        "fixed\n"
        "  its memory is kept; for a cold boot, first run: quickmig discard "
        "web\n");
}

static void
brief_status_names_nodes(void **state)
{
    const qm_snapshot cluster = {
        .cib = cib_of(CIB),
        .monitor = status_of(
            "<r><current_dc present='true' "
            "with_quorum='false'/><cluster_options/><nodes>"
            "<node name='n1' online='true' standby='true'/><node name='n2' "
            "unclean='true'/><node name='n3'/></nodes></r>")};
    g_autoptr(GString) out = g_string_new(NULL);

    cli_brief_cluster(&cluster, out);
    assert_true(g_str_has_prefix(out->str,
                                 "Cluster: 1 of 3 nodes online, NO QUORUM\n"
                                 "  n1 is in standby\n"
                                 "  n2 is UNREACHABLE, and not fenced yet\n"
                                 "  n3 is OFFLINE\n"
                                 "  no VM can start: "));
}

static void
brief_vms_on_terminal(const qm_status_result *r, GString *out)
{
    int terminal = posix_openpt(O_RDWR | O_NOCTTY), saved = dup(STDOUT_FILENO);

    assert_int_equal(dup2(terminal, STDOUT_FILENO), STDOUT_FILENO);
    cli_brief_vms(r, out);
    assert_int_equal(dup2(saved, STDOUT_FILENO), STDOUT_FILENO);
    close(saved);
    close(terminal);
}

static void
brief_status_fits(void **state)
{
    g_autofree char *name = g_strnfill(70, 'v');
    g_autoptr(GString) out = g_string_new(NULL);
    g_auto(qm_status_result)
        r = {.vms = g_ptr_array_new(),
             .statuses = g_array_new(FALSE, FALSE, sizeof(qm_vm_status))};
    qm_vm_status status = {.stall = (char *) "server filer does not respond"};
    qm_vm_ref ref = {.resource = name};
    qm_vm_report vm = {.target = &ref, .error = &(GError){0}};
    g_auto(GStrv) lines = NULL;

    name[69] = '7';
    for (int i = 0; i < 3; i++) {
        g_ptr_array_add(r.vms, &vm);
        g_array_append_val(r.statuses, status);
    }
    brief_vms_on_terminal(&r, out);
    lines = g_strsplit(out->str, "\n", -1);
    for (char **l = lines; *l != NULL; l++)
        assert_in_range(strlen(*l), 0, 100);
    assert_string_equal(lines[0], "Storage: PROBLEMS");
    assert_non_null(strstr(out->str, "v~v"));
    assert_non_null(strstr(out->str, "v7  UNKNOWN"));
    assert_non_null(strstr(out->str, "filer"));
    assert_ptr_equal(strstr(out->str, "filer"), g_strrstr(out->str, "filer"));
}

static void
earlier_fencing_failures(void **state)
{
    const int64_t then = INT64_C(1798871568) * G_USEC_PER_SEC;
    const int64_t later = then + G_USEC_PER_SEC;
    g_autoptr(qm_status) s = NULL;

    assert_true(
        qm__status_parse("<pacemaker-result><fence_history>"
                         "<fence_event target='n1' status='failed' "
                         "completed='2027-01-02 06:32:48Z'/>"
                         "<fence_event target='n2' status='failed' "
                         "completed='2027-01-02 07:32:48.333000 +01:00'/>"
                         "<fence_event target='n3' status='failed'/>"
                         "</fence_history></pacemaker-result>",
                         &s, NULL));
    assert_true(qm__fencing_failed_since(s, "n1", then));
    assert_true(qm__fencing_failed_since(s, "n2", then));
    assert_false(qm__fencing_failed_since(s, "n1", later));
    assert_false(qm__fencing_failed_since(s, "n2", later));
    assert_true(qm__fencing_failed_since(s, "n3", later));
}

static void
libvirt_names_a_missing_network(void **state)
{
    g_autofree char *fix =
        qm__host_fix("Network not found: no network with matching name 'lan-2'",
                     "n2", "web");

    assert_non_null(fix);
    assert_true(g_str_has_prefix(fix, "virsh net-define lan-2.xml && "));
    assert_true(g_str_has_suffix(fix, "set web network_map=n2:lan-2=NAME"));
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(restores),
        cmocka_unit_test(boots),
        cmocka_unit_test(in_a_cluster),
        cmocka_unit_test(what_helps),
        cmocka_unit_test(libvirt_names_a_missing_network),
        cmocka_unit_test(earlier_fencing_failures),
        cmocka_unit_test(brief_status_names_nodes),
        cmocka_unit_test(brief_status_fits),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
