/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * An overdue backup is one event.
 */
#include "config.h"
#include "events/event-log.h"
#include "node/reporter/inspection.h"
#include "ops/lookup/vm-report.h"
#include "unit.h"

bool __wrap_qm__cib_load(int64_t deadline, qm_cib **ret, GError **error);
bool __wrap_qm__vm_reports_all(const qm_op_context *ctx, GPtrArray **ret,
                               GError **error);
void __wrap_qm__vm_reports_read(const qm_op_context *ctx, GPtrArray *vms);

static int64_t backup_us;

bool
__wrap_qm__cib_load(int64_t deadline, qm_cib **ret, GError **error)
{
    return qm__cib_parse("<cib/>", ret, error);
}

bool
__wrap_qm__vm_reports_all(const qm_op_context *ctx, GPtrArray **ret,
                          GError **error)
{
    *ret = g_ptr_array_new_with_free_func((GDestroyNotify) qm__vm_report_free);
    g_ptr_array_add(*ret, qm__vm_report_new(qm__vm_ref_new("web", "/v", NULL)));
    return true;
}

void
__wrap_qm__vm_reports_read(const qm_op_context *ctx, GPtrArray *vms)
{
    qm_vm_report *vm = vms->pdata[0];

    vm->sources = qm__source_note_new();
    vm->sources->data.backup_us = backup_us;
}

/* Returns how many such events the log has afterwards. */
static unsigned
inspect(int days)
{
    static qm_inspection in;
    g_autoptr(GPtrArray) log = NULL;
    unsigned count = 0;

    backup_us = g_get_real_time() - days * G_TIME_SPAN_DAY;
    in.deep_due = 0;
    qm__inspect_storage(&in);
    log = qm__ev_log_load();
    QM_EACH_IN (const qm_ev, ev, log)
        count += ev->type == QM_EV_BACKUP_OVERDUE;
    return count;
}

static void
is_reported_once(void **state)
{
    char *dir = g_dir_make_tmp("events.XXXXXX", NULL);

    *state = dir;
    assert_true(g_setenv("QM_RUN_DIR", dir, TRUE) &&
                g_setenv("QM_STATE_DIR", dir, TRUE));
    CHECK_OK(qm__ev_log_init("n1", &err));
    assert_int_equal(inspect(7), 0);
    assert_int_equal(inspect(9), 1);
    assert_int_equal(inspect(10), 1);
}

static int
remove_files(void **state)
{
    g_autofree char *dir = *state,
                    *command = g_strdup_printf("rm -r '%s'", dir);

    return !g_spawn_command_line_sync(command, NULL, NULL, NULL, NULL);
}

int
main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(is_reported_once, remove_files)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
