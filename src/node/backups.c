/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * It acts on states, not on a timer: a VM is due while its vault has no backup
 * since the schedule's last start, on whichever node has it by then.  The
 * vaults are read only after that start or this node's VMs have changed, and
 * while something is left to do.
 */
#include "config.h"
#include "backups.h"
#include <inttypes.h>
#include <signal.h>
#include "base/daemon.h"
#include "base/log.h"
#include "base/strv.h"
#include "node.h"
#include "ops/backup/backup-batch.h"
#include "ops/backup/restore-test.h"
#include "ops/backup/schedule.h"
#include "ops/lookup/vm-report.h"
#include "ops/registry.h"
#include "ops/remote/holder.h"
#include "survey.h"

/* Files of the survey. */
#define STATE "backups-seen"  /* a pass follows each change */
#define DUE   "backups-due"   /* when the next pass is; 0: after a change */
#define RETRY ".backup-retry" /* of a VM: when its backup has last failed */
/* The pass's environment, from the survey's CIB. */
#define SCHEDULE  "QM_BACKUP_SCHEDULE"
#define NODES     "QM_BACKUP_NODES"
#define SEPARATOR "\x1f" /* XML cannot contain it */

#define CALL_S    30
#define SOON      (20 * QM_S)
#define LATER     (300 * QM_S)
#define RETRY_MIN (900 * QM_S)
#define RETRY_MAX (4 * 3600 * QM_S)
#define TEST_AGE  (6 * 24 * 3600 * QM_S) /* before the start: once a week */

typedef struct {
    qm_op_context ctx;
    qm_backup_schedule schedule;
    int64_t start_us;
    GStrv nodes;
    qm_node self;
    int64_t again; /* in so many µs; 0: nothing is left */
} pass;

/* --- when to look -------------------------------------------------------- */

static void
start_pass(const qm_cib *cib, GStrv settings)
{
    g_auto(GStrv) nodes = qm__schedule_nodes(cib);
    g_autofree char *schedule = g_strjoinv(SEPARATOR, settings),
                    *names = g_strjoinv(SEPARATOR, nodes);

    (void) qm__task_start(
        QM_TASK_BACKUPS, "",
        QM_ARGV(SCHEDULE, schedule, NODES, names)); /* it logs */
}

/* A change is recorded only between passes, because each one overwrites DUE. */
void
qm__backups_poll(const qm_cib *cib, const GPtrArray *vms)
{
    g_auto(GStrv) settings = qm__backup_schedule_get(cib);
    g_autofree char *before = survey_read(survey_dir(), STATE, ""),
                    *text = NULL;
    g_autoptr(GString) state = g_string_new(NULL);
    int64_t due;
    g_auto(qm_backup_schedule) schedule = {0};
    g_autoptr(GError) why = NULL;

    if (settings == NULL || !qm__daemon_runs() ||
        qm__task_is_running(QM_TASK_BACKUPS, ""))
        return;
    (void) qm__backup_schedule_parse(settings, &schedule, &why);
    text = g_strjoinv(" ", settings);
    g_string_printf(state, "%s %" PRIi64, text,
                    qm__backup_schedule_last(&schedule, g_get_real_time()));
    QM_EACH_IN (const survey_vm, vm, vms)
        if (vm->here)
            g_string_append_printf(state, " %s", vm->resource);
    if (!qm__same(before, state->str)) {
        survey_write_time(DUE, "", qm__now());
        survey_write(survey_dir(), STATE, "", state->str);
        if (why != NULL)
            qm__warning("%s; no backups are made until quickmig schedule set "
                        "corrects that",
                        why->message);
    }
    due = survey_read_time(DUE, "");
    if (why == NULL && due != 0 && qm__passed(due))
        start_pass(cib, settings);
}

/* --- one pass ------------------------------------------------------------ */

static volatile sig_atomic_t ending;

static void
on_signal(int number)
{
    ending = 1;
}

static void
poll_cancel(void *opaque)
{
    if (!qm__daemon_runs())
        ending = 1;
    if (ending)
        g_cancellable_cancel(((pass *) opaque)->ctx.cancellable);
}

static void
on_report(void *opaque, qm_op_event event, const char *text)
{
    if (event == QM_OP_WARNING)
        qm__warning("backup: %s", text);
}

static void
again_in(pass *p, int64_t time)
{
    p->again = p->again != 0 ? MIN(p->again, time) : time;
}

static void
on_done(void *opaque, const char *vm, const qm_backup_result *result,
        const GError *why)
{
    if (why == NULL) {
        qm__notice("%s: backed up as %s in %s", vm, result->point, result->dir);
    } else if (!ending) {
        qm__warning("%s: the scheduled backup has failed: %s", vm,
                    why->message);
        survey_write_time(vm, RETRY, g_get_real_time());
    }
}

/* The pause after a failure grows with the time since the start. */
static bool
may_try(const pass *p, const char *resource)
{
    int64_t failed = survey_read_time(resource, RETRY);

    return failed < p->start_us ||
           g_get_real_time() - failed >
               CLAMP(failed - p->start_us, RETRY_MIN, RETRY_MAX);
}

static void
back_up(pass *p, char *resource)
{
    const qm_backup_schedule *s = &p->schedule;
    g_autofree char *node = qm__data_node(&p->ctx, resource);
    g_autoptr(GError) why = NULL;
    const qm_backup_batch batch = {
        .each = {.dir = s->directory,
                 .bandwidth = s->bandwidth / MAX(g_strv_length(p->nodes), 1),
                 .keep = {s->keep, s->keep_daily, s->keep_weekly,
                          s->keep_monthly}},
        .vms = (char *[]){resource, NULL},
        .once = true,
        .done = on_done};

    if (node == NULL || g_ascii_strcasecmp(node, p->self.name) != 0)
        return;
    if (!qm__op_backup(&p->ctx, &batch, &why))
        on_done(NULL, resource, NULL, why);
    again_in(p, SOON);
}

static bool
is_backed_up(const pass *p, const qm_vm_report *vm)
{
    return vm->error == NULL && vm->sources->data.backup_us >= p->start_us &&
           qm__same(vm->sources->data.backup_dir, p->schedule.directory);
}

static bool
is_covered(const pass *p, const qm_vm_report *vm)
{
    return !qm__strv_has(p->schedule.exclude, vm->target->resource) &&
           (vm->error != NULL || qm__created_us(&vm->record) < p->start_us);
}

static bool
may_be_here(const pass *p, const qm_vm_report *vm)
{
    return vm->away == NULL &&
           (vm->error != NULL || !qm__has_owner(&vm->record) ||
            vm->record.owner.id == p->self.id);
}

/* A failed one is repeated with the next backup. */
static bool
needs_test(const pass *p, const qm_vm_report *vm)
{
    qm_restore_test last = qm__restore_test(vm->target->restore_test);

    return p->schedule.rehearse &&
           last.time_us <
               p->start_us - (last.verdict == QM_RESTORE_FAILED ? 0 : TEST_AGE);
}

static bool
is_cluster_quiet(void)
{
    g_autoptr(GArray) ops = qm__ops_of_cluster();

    QM_EACH_ITEM (const qm_running_op, op, ops)
        if (g_strv_contains(QM_ARGV(QM_JOB_BACKUP, QM_JOB_RESTORE_TEST),
                            op->operation))
            return false;
    return !qm__rush_lasts();
}

/* One in a pass, so that it holds up no backup for long. */
static void
test_restore(pass *p, const qm_vm_report *vm)
{
    const qm_restore_test_request request = {.vm = vm->info.name,
                                             .dir = p->schedule.directory,
                                             .scratch = p->schedule.scratch,
                                             .bandwidth = p->schedule.bandwidth,
                                             .background = true};
    g_auto(qm_restore_test_result) result = {0};
    g_autoptr(GError) why = NULL;

    if (!is_cluster_quiet()) {
        again_in(p, 3 * SOON);
        return;
    }
    if (!qm__op_restore_test(&p->ctx, &request, p->nodes, &result, &why))
        qm__warning("%s: rehearsed restore: %s", request.vm, why->message);
    if (result.recorded)
        again_in(p, SOON);
    else
        survey_write_time(vm->target->resource, RETRY, g_get_real_time());
}

/* The first node decides about all rehearsals. */
static void
run_pass(pass *p, GPtrArray *vms)
{
    const qm_vm_report *untested = NULL;

    qm__vm_reports_read(&p->ctx, vms);
    QM_EACH_IN (const qm_vm_report, vm, vms) {
        bool done = is_backed_up(p, vm);

        if (!is_covered(p, vm) || (done && !needs_test(p, vm)))
            continue;
        again_in(p, LATER);
        if (qm__op_cancelled(&p->ctx) || !may_try(p, vm->target->resource))
            continue;
        if (done)
            untested = vm;
        else if (may_be_here(p, vm))
            back_up(p, vm->target->resource);
    }
    if (untested != NULL && qm__same(p->nodes[0], p->self.name) &&
        !qm__op_cancelled(&p->ctx))
        test_restore(p, untested);
}

bool
qm__task_backups(const char *subject, GError **error)
{
    static const qm_op_callbacks callbacks = {.report = on_report,
                                              .poll_cancel = poll_cancel};
    g_autoptr(GCancellable) cancellable = g_cancellable_new();
    pass p = {.ctx = {.callbacks = &callbacks,
                      .opaque = &p,
                      .cancellable = cancellable,
                      .timeout = CALL_S},
              .nodes = g_strsplit(g_getenv(NODES), SEPARATOR, -1)};
    g_auto(GStrv) settings = g_strsplit(g_getenv(SCHEDULE), SEPARATOR, -1);
    g_autoptr(GPtrArray) vms = NULL;

    (void) signal(SIGTERM, on_signal);
    survey_write_time(DUE, "",
                      qm__deadline_in(RETRY_MIN)); /* if it is killed */
    if (qm__backup_schedule_parse(settings, &p.schedule, NULL))
        p.start_us = qm__backup_schedule_last(&p.schedule, g_get_real_time());
    if (!qm__this_node(&p.self, NULL) ||
        !qm__vm_reports_all(&p.ctx, &vms, NULL))
        again_in(&p, SOON);
    else if (p.start_us != 0)
        run_pass(&p, vms);
    if (ending)
        again_in(&p, SOON);
    survey_write_time(DUE, "", p.again != 0 ? qm__deadline_in(p.again) : 0);
    qm__backup_schedule_clear(&p.schedule);
    g_strfreev(p.nodes);
    return true;
}
