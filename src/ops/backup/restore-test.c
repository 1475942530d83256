/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Invariant: the guest gets copies in a directory of its own, and neither a
 * network nor anything else that the original uses (domain/scratch).
 */
#include "config.h"
#include "restore-test.h"
#include "backup-check.h"
#include "base/runtime.h"
#include "base/units.h"
#include "domain/objects.h"
#include "domain/scratch/scratch.h"
#include "events/event-log.h"
#include "ops/lookup/vm-report.h"
#include "virt/agent-reply.h"
#include "virt/vm-scratch.h"

#define CALL         (60 * QM_S)
#define PING_TIME    (5 * QM_S)
#define AGENT_S      600 /* for an agent that was running during the backup */
#define NO_AGENT_S   120
#define SPARE_MEMORY (UINT64_C(512) << 20)

typedef struct {
    qm_session session; /* its vm is the scratch domain */
    const qm_restore_test_request *request;
    qm_restore_test_result *result;
    qm_backup_point *point;
    qm_backup_contents backup;
    qm_domxml *dom;
    qm_work_dir work;
    GStrv copies; /* "vda=PATH" */
} test;

static bool
need_memory(test *t, GError **error)
{
    g_autofree char *needs = qm__bytes(t->dom->memory + SPARE_MEMORY);
    uint64_t available;

    return qm__vm_free_memory(t->session.vm, qm__deadline_in(CALL), &available,
                              error) &&
           (available >= t->dom->memory + SPARE_MEMORY ||
            qm__fail(error, QM_ERROR_NO_SPACE,
                     "%s has less than %s of free memory", g_get_host_name(),
                     needs));
}

static bool
extract(test *t, GError **error)
{
    const qm_restore_test_request *r = t->request;

    if (!qm__point_choose(&t->session, r->dir, r->vm, r->point, &t->point,
                          error))
        return false;
    t->result->point = g_strdup(t->point->id);
    if (!qm__backup_open(t->point, &t->backup, error) ||
        !qm__domxml_parse(t->backup.definition, &t->dom, error) ||
        !need_memory(t, error) || !qm__work_dir_make(&t->work, error))
        return false;
    if (!qm__need_space(t->work.path, qm__backup_bytes(&t->backup), error))
        return qm__fail_prefixed(error, "choose another --scratch: ");
    QM_EACH_IN (const qm_disk, disk, t->backup.disks) {
        g_autofree char *path =
            g_strconcat(t->work.path, "/", disk->target, ".qcow2", NULL);

        t->copies = g_environ_setenv(t->copies, disk->target, path, TRUE);
        if (!qm__backup_extract(&t->session, t->point, disk, path, "qcow2",
                                error))
            return false;
    }
    return true;
}

static bool
prepare_domain(test *t, char **ret_xml, GError **error)
{
    const qm_scratch_host host = {.dir = t->work.path,
                                  .exclusive_networks = QM_ARGV("")};
    g_autofree char *nvram = g_strconcat(t->work.path, "/nvram", NULL);
    g_autoptr(qm_scratch) scratch = NULL;

    if (!qm__scratch_new(t->backup.definition, &host, &scratch, error))
        return false;
    QM_EACH_IN (const qm_scratch_check, file, scratch->checks)
        if (file->stand_in != NULL &&
            !qm__run_tool(&t->session, "copying a boot file",
                          QM_ARGV("cp", "--", file->subject, file->stand_in),
                          NULL, error))
            return false;
    if (scratch->has_nvram || t->backup.firmware.items[0] != NULL)
        qm__scratch_set_nvram(scratch, nvram);
    *ret_xml = qm__scratch_for_boot(scratch, t->copies);
    return qm__firmware_state_write(*ret_xml, &t->backup.firmware, error);
}

static bool
agent_answers(test *t)
{
    g_autofree char *reply = NULL;

    return t->dom->has_agent &&
           qm__vm_agent(t->session.vm, QM_AGENT_PING,
                        qm__deadline_in(PING_TIME), &reply, NULL);
}

/* @failure NULL: none. */
static bool
conclude(test *t, const char *failure, int64_t began, const qm_disk_traffic *io,
         GError **error)
{
    g_autofree char *read = qm__bytes(io->read),
                    *written = qm__bytes(io->written);
    int seconds = (int) ((qm__now() - began) / QM_S);

    t->result->detail =
        t->result->answered
            ? g_strdup_printf("the guest agent answered after %d s", seconds)
            : g_strdup_printf("%s; in %d s it read %s and wrote %s",
                              failure != NULL ? failure
                                              : "the guest has no agent to ask",
                              seconds, read, written);
    return failure == NULL ||
           qm__fail(error, QM_ERROR_IO, "%s", t->result->detail);
}

/* Without a channel for an agent, a write to a disk is all that can be seen. */
static bool
watch(test *t, GError **error)
{
    qm_session *s = &t->session;
    bool expected = qm__domain_agent_connected(t->backup.xml);
    int limit = s->ctx->move_timeout > 0 ? s->ctx->move_timeout
                : expected               ? AGENT_S
                                         : NO_AGENT_S;
    int64_t began = qm__now();
    qm_disk_traffic io = {0};
    qm_vm_state state;

    qm__op_progress(s->ctx, "%s: booting the copy; waiting up to %d s",
                    t->request->vm, limit);
    do {
        if (!qm__session_poll(s, error) ||
            !qm__vm_get_state(s->vm, qm__deadline_in(CALL), &state, error))
            return false;
        if (state != QM_VM_RUNNING)
            return conclude(t, "the guest has crashed or stopped", began, &io,
                            error);
        (void) qm__vm_disk_traffic(s->vm, qm__deadline_in(CALL), &io,
                                   NULL); /* else the last figures count */
        t->result->answered = agent_answers(t);
        if (t->result->answered || (!t->dom->has_agent && io.written > 0))
            return conclude(t, NULL, began, &io, error);
    } while (qm__poll_again(QM_S, began + limit * QM_S));
    return conclude(t, expected ? "the guest agent does not answer" : NULL,
                    began, &io, error);
}

/* A query that times out drops its connection, so the domain has its own. */
static bool
boot(test *t, const uint8_t *uuid, GError **error)
{
    g_autoptr(qm_secret_text) xml = NULL;
    g_autoptr(qm_vm) owner = NULL;
    bool ok = prepare_domain(t, &xml, error) && need_memory(t, error) &&
              qm__op_open_vm(t->session.ctx, NULL, uuid, &owner, error) &&
              qm__vm_boot_scratch(owner, xml, qm__deadline_in(CALL), error) &&
              watch(t, error);

    /* If this fails, libvirt does it when the connection ends. */
    (void) qm__vm_destroy(t->session.vm, QM_KILL_LEFTOVER,
                          qm__deadline_in(CALL), NULL);
    return ok;
}

static bool
run_here(const qm_op_context *ctx, const void *in, void *out, GError **error)
{
    const qm_restore_test_request *r = in;
    test t = {.session = {.ctx = ctx,
                          .bandwidth = r->bandwidth,
                          .background = r->background},
              .request = r,
              .result = out,
              .work.parent = r->scratch};
    g_autofree char *path =
        g_build_filename(qm__run_dir(), "restore-test.lock", NULL);
    g_autoptr(qm_lock) lock = NULL;
    uint8_t uuid[QM_UUID_LEN];
    bool ok;

    t.session.entry = qm__op_register(QM_JOB_RESTORE_TEST, r->vm);
    qm__scratch_uuid(QM_SCRATCH_RESTORE, uuid);
    qm__op_begin_changes(ctx);
    ok = qm__runtime_prepare(NULL, error) &&
         qm__lock_take(path, "another rehearsed restore", 0, &lock, error) &&
         qm__op_open_vm(ctx, NULL, uuid, &t.session.vm, error) &&
         qm__vm_destroy(t.session.vm, QM_KILL_LEFTOVER, qm__deadline_in(CALL),
                        error) &&
         extract(&t, error) && boot(&t, uuid, error);
    qm__work_dir_remove(&t.work);
    qm__session_close(&t.session);
    qm__backup_contents_clear(&t.backup);
    g_clear_pointer(&t.point, qm__point_free);
    g_clear_pointer(&t.dom, qm__domxml_free);
    g_strfreev(t.copies);
    return ok;
}

const qm_remote_op qm__remote_restore_test = {
    .name = "restore-test",
    .run = run_here,
    .request = QM_FIELDS(QM_FIELD(TEXT, qm_restore_test_request, vm),
                         QM_FIELD(TEXT, qm_restore_test_request, dir),
                         QM_FIELD(TEXT, qm_restore_test_request, point),
                         QM_FIELD(TEXT, qm_restore_test_request, scratch),
                         QM_FIELD(PLAIN, qm_restore_test_request, bandwidth),
                         QM_FIELD(PLAIN, qm_restore_test_request, background)),
    .result = QM_FIELDS(QM_FIELD(TEXT, qm_restore_test_result, point),
                        QM_FIELD(TEXT, qm_restore_test_result, detail),
                        QM_FIELD(PLAIN, qm_restore_test_result, answered)),
    .request_size = sizeof(qm_restore_test_request),
    .result_size = sizeof(qm_restore_test_result),
};

/* --- its result ---------------------------------------------------------- */

/* A mistyped directory or an old backup says nothing about the VM. */
static bool
is_news(const qm_restore_test_request *request, const GError *why)
{
    return request->point == NULL &&
           (why == NULL ||
            (why->code != QM_ERROR_CANCELLED && why->code != QM_ERROR_BUSY &&
             (request->background || (why->code != QM_ERROR_NOT_FOUND &&
                                      why->code != QM_ERROR_NO_SPACE))));
}

static void
record(const qm_op_context *ctx, const char *vm, const GError *why,
       qm_restore_test_result *result)
{
    const qm_restore_test outcome = {
        .verdict = why != NULL        ? QM_RESTORE_FAILED
                   : result->answered ? QM_RESTORE_PASSED
                                      : QM_RESTORE_UNCONFIRMED,
        .detail = why != NULL ? why->message : result->detail};
    g_autoptr(qm_vm_ref) ref = NULL;
    g_autoptr(GError) unstored = NULL;

    if (!qm__vm_ref_find(ctx, vm, &ref, NULL) || ref->resource == NULL)
        return;
    if (why == NULL)
        qm__ev_resolve(QM_EV_RESTORE_TEST_OK, ref->resource, NULL);
    (void) qm__ev_post(why != NULL ? QM_EV_RESTORE_TEST_FAILED
                                   : QM_EV_RESTORE_TESTED,
                       ref->resource, NULL, outcome.detail);
    result->recorded = qm__restore_test_store(ref->resource, &outcome,
                                              qm__op_deadline(ctx), &unstored);
    if (!result->recorded)
        qm__op_warn(ctx, "cannot record the result in the CIB: %s",
                    unstored->message);
}

bool
qm__op_restore_test(const qm_op_context *ctx,
                    const qm_restore_test_request *request, GStrv nodes,
                    qm_restore_test_result *ret, GError **error)
{
    g_autoptr(GError) why = NULL;

    while (
        !qm__remote_run_on(ctx, &qm__remote_restore_test,
                           nodes != NULL ? *nodes : NULL, request, ret, &why) &&
        why->code == QM_ERROR_NO_SPACE && nodes != NULL && *++nodes != NULL) {
        g_clear_error(&why);
        qm_restore_test_result_clear(ret);
        *ret = (qm_restore_test_result){0};
    }
    if (is_news(request, why))
        record(ctx, request->vm, why, ret);
    return why == NULL || qm__propagate(error, &why);
}
