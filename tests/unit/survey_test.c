/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What a survey keeps for the next one, and what it counts.
 */
#include "config.h"
#include <string.h>
#include <time.h>
#include <utime.h>
#include <glib/gstdio.h>
#include "node/survey.h"
#include "unit.h"
#include "vault_fixture.h"
#include "models.h"

#define VM(id)                                                                 \
    "<primitive id='" id                                                       \
    "' class='ocf' provider='quickmig' type='VirtualMachine'/>"

static const char cib[] = "<cib>" VM("vm1") VM("vm.2") "</cib>";
static const qm_node self = {.id = 1, .name = "n1"};

static char *
put(const char *dir, const char *name, const char *text)
{
    char *path = g_build_filename(dir, name, NULL);

    assert_true(g_file_set_contents(path, text, -1, NULL));
    return path;
}

static void
make_older(const char *dir, const char *name, int seconds)
{
    g_autofree char *path = g_build_filename(dir, name, NULL);
    time_t then = time(NULL) - seconds;
    struct utimbuf times = {then, then};

    assert_int_equal(utime(path, &times), 0);
}

static GPtrArray *
read_vms(const char *dir)
{
    GPtrArray *vms = NULL;

    vms = survey_vms_read(cib_of(cib), NULL, dir, &self,
                          qm__deadline_in(30 * QM_S));
    assert_int_equal(vms->len, 2);
    return vms;
}

static void
forget(const char *dir)
{
    g_autoptr(GDir) files = g_dir_open(dir, 0, NULL);
    const char *name;

    while ((name = g_dir_read_name(files)) != NULL) {
        g_autofree char *path = g_build_filename(dir, name, NULL);

        assert_int_equal(g_unlink(path), 0);
    }
    assert_int_equal(g_rmdir(dir), 0);
}

/* What goes with a VM, and what stays: else each survey would tell facts as if
 * it were the first one. */
static void
what_is_kept(void **state)
{
    g_autofree char *dir = g_dir_make_tmp("survey.XXXXXX", NULL);
    g_autofree char *gone = put(dir, "vm2.us", "7");
    g_autofree char *kept = put(dir, "vm.2.us", "7");
    g_autoptr(GPtrArray) vms = NULL;

    assert_true(survey_facts_age(dir) > 3600 * QM_S);
    survey_facts_told(dir);
    vms = read_vms(dir);
    assert_true(survey_facts_age(dir) < 60 * QM_S);
    make_older(dir, "told", -3600); /* the clock was ahead */
    assert_true(survey_facts_age(dir) > 3600 * QM_S);
    assert_false(g_file_test(gone, G_FILE_TEST_EXISTS));
    assert_true(g_file_test(kept, G_FILE_TEST_EXISTS));
    forget(dir);
}

static void
give(qm_given *given, const char *resource, const char *vault)
{
    GHashTable *pairs = g_hash_table_new(g_str_hash, g_str_equal);

    g_hash_table_insert(pairs, (gpointer) "vault", (gpointer) vault);
    g_hash_table_insert(given, g_strdup(resource), pairs);
}

/* After a boot nothing is known of any VM. */
static void
all_new_ones_are_read_at_once(void **state)
{
    const fixture *f = *state;
    g_autofree char *dir = g_dir_make_tmp("survey.XXXXXX", NULL);
    g_autoptr(GString) text = g_string_new("<cib>");
    g_autoptr(qm_given) given = g_hash_table_new_full(
        g_str_hash, g_str_equal, g_free, (GDestroyNotify) g_hash_table_unref);
    g_autoptr(GPtrArray) vms = NULL;

    for (int i = 0; i < 40; i++) {
        g_autofree char *id = g_strdup_printf("v%d", i);

        g_string_append_printf(text,
                               "<primitive id='%s' class='ocf' "
                               "provider='quickmig' type='VirtualMachine'/>",
                               id);
        give(given, id, f->dir);
    }
    g_string_append(text, "</cib>");
    vms = survey_vms_read(cib_of(text->str), given, dir, &self,
                          qm__deadline_in(30 * QM_S));
    assert_int_equal(vms->len, 40);
    for (int i = 0; i < 40; i++) {
        g_autofree char *copy = g_strdup_printf("%s/v%d.xml", dir, i);

        assert_true(g_file_test(copy, G_FILE_TEST_EXISTS));
    }
    forget(dir);
}

/* A snapshot has kept a VM on another node, and is gone: it does not wait until
 * all others have had their turn. */
static void
a_disk_that_is_back_is_soon_known(void **state)
{
    const fixture *f = *state;
    g_autofree char *dir = g_dir_make_tmp("survey.XXXXXX", NULL);
    g_autofree char *copy = put(dir, "bound.xml", "<old/>");
    g_autofree char *disks = put(dir, "bound.disks", "n9\tvda is on n9 only");
    g_autoptr(GString) text = g_string_new("<cib>" VM("bound"));
    g_autoptr(qm_given) given = g_hash_table_new_full(
        g_str_hash, g_str_equal, g_free, (GDestroyNotify) g_hash_table_unref);
    g_autoptr(GPtrArray) vms = NULL;

    give(given, "bound", f->dir);
    for (int i = 0; i < 9; i++) {
        g_autofree char *id = g_strdup_printf("v%d", i);
        g_autofree char *name = g_strconcat(id, ".xml", NULL);
        g_autofree char *older = put(dir, name, "<old/>");

        g_string_append_printf(text,
                               "<primitive id='%s' class='ocf' "
                               "provider='quickmig' type='VirtualMachine'/>",
                               id);
        give(given, id, f->dir);
        make_older(dir, name, 600);
    }
    g_string_append(text, "</cib>");
    vms = survey_vms_read(cib_of(text->str), given, dir, &self,
                          qm__deadline_in(30 * QM_S));
    assert_null(((survey_vm *) vms->pdata[0])->problem);
    assert_false(g_file_test(disks, G_FILE_TEST_EXISTS));
    forget(dir);
}

/* VMs whose vaults this node cannot read, and one that changes. */
static void
others_do_not_wait_for_what_fails(void **state)
{
    const fixture *f = *state;
    g_autofree char *dir = g_dir_make_tmp("survey.XXXXXX", NULL);
    g_autofree char *copy = put(dir, "good.xml", "<old/>");
    g_autoptr(GString) text = g_string_new("<cib>" VM("good"));
    g_autoptr(qm_given) given = g_hash_table_new_full(
        g_str_hash, g_str_equal, g_free, (GDestroyNotify) g_hash_table_unref);
    g_autofree char *now = NULL;
    int unread = 0;

    give(given, "good", f->dir);
    for (int i = 0; i < 7; i++) {
        g_autofree char *id = g_strdup_printf("bad%d", i);

        g_string_append_printf(text,
                               "<primitive id='%s' class='ocf' "
                               "provider='quickmig' type='VirtualMachine'/>",
                               id);
        give(given, id, "/nowhere/at/all");
    }
    g_string_append(text, "</cib>");
    make_older(dir, "good.xml", 7200);
    for (int survey = 0; survey < 2; survey++) {
        g_autoptr(GPtrArray) vms = NULL;

        vms = survey_vms_read(cib_of(text->str), given, dir, &self,
                              qm__deadline_in(30 * QM_S));
        for (guint i = 0; i < vms->len; i++) {
            const survey_vm *vm = vms->pdata[i];

            unread += vm->unread;
            assert_true(strcmp(vm->resource, "good") == 0 || vm->unread ||
                        vm->problem != NULL);
        }
    }
    assert_true(g_file_get_contents(copy, &now, NULL, NULL));
    assert_string_not_equal(now, "<old/>");
    assert_int_equal(unread, 2); /* the second time five are tried */
    forget(dir);
}

static bool
has(const char *text, const char *line)
{
    return strstr(text, line) != NULL;
}

/* What did not happen yet is 0, so that the first time is an increase. */
static void
steps_begin_at_zero(void **state)
{
    static const qm_node_facts facts = {0};
    g_autofree char *dir = g_dir_make_tmp("survey.XXXXXX", NULL);
    g_autoptr(GPtrArray) vms = read_vms(dir);
    g_autofree char *text = survey_metrics(vms, dir, &facts);

    assert_true(has(text, "\nquickmig_transitions_total{resource=\"vm1\","
                          "from=\"RUNNING\",to=\"RUNNING\"} 0\n"));
    assert_true(has(text, "from=\"SAVED\",to=\"SAVED\"} 0\n"));
    assert_false(has(text, "from=\"OFF\",to=\"SAVING\"}"));
    forget(dir);
}

/* One other type, and node_exporter leaves out the whole file. */
static void
types_are_those_of_prometheus(void **state)
{
    static const char *const known[] = {"counter", "gauge", "summary", NULL};
    static const qm_node_facts facts = {0};
    g_autofree char *dir = g_dir_make_tmp("survey.XXXXXX", NULL);
    g_autoptr(GPtrArray) vms = read_vms(dir);
    g_autofree char *text = survey_metrics(vms, dir, &facts);
    g_auto(GStrv) lines = g_strsplit(text, "\n", -1);

    for (char **line = lines; *line != NULL; line++)
        if (g_str_has_prefix(*line, "# TYPE ") &&
            !g_strv_contains(known, strrchr(*line, ' ') + 1))
            fail_msg("%s", *line);
    forget(dir);
}

/* Its counters begin anew, so what it did before a reboot must not come back.
 */
static void
only_this_boot_counts(void **state)
{
    const fixture *f = *state;
    g_autofree char *dir = g_dir_make_tmp("survey.XXXXXX", NULL);
    g_autofree char *path = g_build_filename(dir, "vm1.past", NULL);
    const int64_t now = g_get_real_time();
    const qm_history entries[] = {
        {.time_us = QM_S, .node_id = 1, .bytes = 100, .duration_us = QM_S},
        {.time_us = now, .node_id = 1, .generation = 1},
        {.time_us = now, .node_id = 1, .generation = 1}, /* an edit, no boot */
        {.time_us = now, .node_id = 2, .generation = 2},
    };
    survey_past past;
    qm_record record;
    qm_vault *vault = fixture_acquire(f, &record);

    for (size_t i = 0; i < G_N_ELEMENTS(entries); i++) {
        qm_history h = entries[i];

        h.sequence = record.sequence = record.sequence + 1;
        h.from = h.to = QM_STATE_RUNNING;
        CHECK_OK(qm_vault_append_history(vault, &h, &err));
    }
    for (int again = 0; again < 2; again++)
        survey_past_read(vault, &record, 1, path);
    assert_true(survey_past_get(dir, "vm1", &past));
    assert_int_equal(past.steps[QM_STATE_RUNNING][QM_STATE_RUNNING], 1);
    assert_int_equal(past.rate, 100); /* of whatever boot */
    qm_vault_close(vault);
    forget(dir);
}

/* It has taken memory here already, of which too little is free then: so it is
 * not asked whether it fits. */
static void
what_is_on_its_way_here_fits(void **state)
{
    g_autofree char *dir = g_dir_make_tmp("survey.XXXXXX", NULL);
    g_autofree char *notes = g_build_filename(dir, "local", NULL);
    survey_vm vm = {.vault = (char *) "/vaults/vm1"};
    qm_local note = {.name = "vm1"};
    bool here;

    assert_true(g_setenv("QM_RUN_DIR", dir, TRUE));
    assert_false(survey_vm_look(&vm, &here));
    CHECK_OK(qm__local_write(vm.vault, &note, &err));
    assert_true(survey_vm_look(&vm, &here));
    assert_false(here);
    note.generation = 3;
    CHECK_OK(qm__local_write(vm.vault, &note, &err));
    assert_true(survey_vm_look(&vm, &here));
    assert_true(here);
    qm__local_remove(vm.vault);
    g_unsetenv("QM_RUN_DIR");
    assert_int_equal(g_rmdir(notes), 0);
    assert_int_equal(g_rmdir(dir), 0);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_kept),
        cmocka_unit_test(steps_begin_at_zero),
        cmocka_unit_test(types_are_those_of_prometheus),
        cmocka_unit_test(what_is_on_its_way_here_fits),
        cmocka_unit_test_setup_teardown(only_this_boot_counts, fixture_set_up,
                                        fixture_tear_down),
        cmocka_unit_test_setup_teardown(all_new_ones_are_read_at_once,
                                        fixture_set_up, fixture_tear_down),
        cmocka_unit_test_setup_teardown(a_disk_that_is_back_is_soon_known,
                                        fixture_set_up, fixture_tear_down),
        cmocka_unit_test_setup_teardown(others_do_not_wait_for_what_fails,
                                        fixture_set_up, fixture_tear_down),
    };
    fixture copies; /* a survey stores each definition that it reads */
    int failed;

    fixture_new(&copies);
    assert_true(g_setenv("QM_STATE_DIR", copies.dir, TRUE));
    failed = cmocka_run_group_tests(tests, NULL, NULL);
    fixture_free(&copies);
    return failed;
}
