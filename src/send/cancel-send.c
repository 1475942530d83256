/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig cancel, of a VM that quickmig send has on its way.  The command that
 * sends it is asked to stop, and tidies up; where it was killed, this one does.
 * All other moves are the cluster's.
 */
#include "config.h"
#include <signal.h>
#include <string.h>
#include <uuid/uuid.h>
#include "base/fail.h"
#include "base/runtime.h"
#include "base/timeouts.h"
#include "ops/lookup/vault-access.h"
#include "send.h"
#include "engine/job-record.h"

#define LOOK  (100 * 1000) /* µs */
#define CLEAR (600 * QM_S) /* merging its disks takes its time */

bool
send_note_find(const char *name, send_note **ret)
{
    g_auto(GStrv) notes = send_notes();
    uuid_t uuid;

    for (size_t i = 0; notes[i] != NULL; i++) {
        g_autoptr(send_note) note = NULL;

        if (uuid_parse(notes[i], uuid) == 0 &&
            send_note_read(uuid, &note, NULL) && note != NULL &&
            (strcmp(note->name, name) == 0 || strcmp(notes[i], name) == 0)) {
            *ret = g_steal_pointer(&note);
            return true;
        }
    }
    return false;
}

/* Is it quickmig send, and not something else that holds the VM's lock? */
static bool
is_sending(pid_t pid)
{
    g_autofree char *path = g_strdup_printf("/proc/%d/cmdline", (int) pid);
    g_autofree char *text = NULL;
    gsize length;

    return pid > 0 && g_file_get_contents(path, &text, &length, NULL) &&
           strlen(text) + 1 < length &&
           strcmp(text + strlen(text) + 1, "send") == 0;
}

/* Until nobody has the VM's lock any more. */
static bool
stop_sender(const send_note *note, GError **error)
{
    g_autofree char *lock = qm__slot_path(note->uuid, QM_SLOT_GUEST);
    int64_t until = qm__deadline_in(CLEAR);
    pid_t pid = 0, asked = 0;

    for (;;) {
        if (!qm__lock_holder(lock, &pid, error))
            return false;
        if (pid == 0)
            return true;
        if (pid != asked && is_sending(pid))
            (void) kill(pid, SIGINT); /* it may just have ended */
        asked = pid;
        if (!qm__poll_again(LOOK, until))
            return qm__fail(error, QM_ERROR_TIMEOUT,
                            "process %d, which is sending %s, does not exit",
                            (int) pid, note->name);
    }
}

static const char *
source_of(const send_note *note)
{
    return note->from != NULL ? note->from : SEND_HERE;
}

/* What is left of it is this command's.  @ret_stays: it was undone. */
static bool
clear(const qm_op_context *ctx, const qm_cancel_send_request *request,
      const char *name, const uint8_t *uuid, bool *ret_there, bool *ret_stays,
      GError **error)
{
    const qm_send_request send = {.vm = name};
    send_job job = {
        .ctx = ctx,
        .request = &send,
        .tell = {.ctx = ctx, .listener = request->listener, .vm = name}};
    g_autoptr(qm_lock) lock = NULL;
    bool ok =
        qm__lock_vm(ctx, uuid, &lock, error) &&
        send_note_read(uuid, &job.note, error) &&
        (job.note == NULL ||
         (send_host_open(source_of(job.note), qm__op_deadline(ctx), &job.here,
                         error) &&
          send_settle(&job, request->destination_lost ? SEND_LOST : SEND_CANCEL,
                      ret_there, error)));

    *ret_stays = job.note != NULL && !*ret_there;
    send_tell_end(&job.tell);
    send_job_clear(&job);
    return ok;
}

/* Of a move that its own command has ended. */
static bool
is_here(const qm_op_context *ctx, const send_note *note, bool *ret,
        GError **error)
{
    g_autoptr(send_host) here = NULL;
    g_autoptr(virDomain) domain = NULL;

    if (!send_host_open(source_of(note), qm__op_deadline(ctx), &here, error) ||
        !send_find_domain(here, note->uuid, &domain, error))
        return false;
    *ret = domain != NULL && virDomainIsActive(domain) > 0;
    return true;
}

bool
qm__op_cancel_send(const qm_op_context *ctx,
                   const qm_cancel_send_request *request,
                   qm_cancel_send_result *ret, GError **error)
{
    g_autoptr(send_note) note = NULL;
    bool there = false, here = false;

    if (!send_note_find(request->vm, &note))
        return true;
    ret->vm = g_strdup(note->name);
    ret->from = g_strdup(note->from);
    if (!stop_sender(note, error) ||
        !clear(ctx, request, note->name, note->uuid, &there, &here, error) ||
        (!here && !is_here(ctx, note, &here, error)))
        return false;
    if (there || !here)
        return qm__refuse(error, "too late: %s has moved to %s%s", note->name,
                          note->to, there ? "" : ", or has ended");
    return true;
}

void
qm__cancel_send_result_clear(qm_cancel_send_result *result)
{
    g_clear_pointer(&result->vm, g_free);
    g_clear_pointer(&result->from, g_free);
}
