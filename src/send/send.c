/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig send: a VM goes to another host, which is in no cluster with this
 * one, and its disks go with it.
 */
#include "config.h"
#include <string.h>
#include <libvirt/virterror.h>
#include "base/fail.h"
#include "base/plain.h"
#include "base/runtime.h"
#include "base/timeouts.h"
#include "ops/registry.h"
#include "ops/lookup/vault-access.h"
#include "send.h"

static bool
find_vm(const send_host *here, const char *name, virDomainPtr *ret,
        GError **error)
{
    qm__unblock_saves(NULL);
    *ret = virDomainLookupByName(here->conn, name);
    if (*ret == NULL && virGetLastErrorCode() == VIR_ERR_NO_DOMAIN)
        *ret = virDomainLookupByUUIDString(here->conn, name);
    if (*ret != NULL)
        return true;
    return qm__fail(error, QM_ERROR_NOT_FOUND, "libvirt on %s has no VM %s",
                    here->name, name);
}

static bool
confirm(const send_job *job, GError **error)
{
    g_autofree char *plan = NULL, *question = NULL;

    if (!job->request->confirm)
        return true;
    plan = send_say_route(job);
    question = g_strconcat(qm__plain_lines(plan), "Send it?", NULL);
    return qm__op_confirm(job->ctx, question) == QM_ANSWER_YES ||
           qm__refuse(error, "not sent");
}

static void
set_result(const send_job *job, int64_t began, qm_send_result *ret)
{
    ret->vm = g_strdup(job->note->name);
    ret->host = g_strdup(job->there->name);
    ret->off = job->off;
    ret->sent = job->tell.sent;
    ret->pause_us = job->pause;
    ret->total_us = qm__now() - began;
}

/* What an earlier command has left is brought to its end first.  @ret_there:
 * so it has moved already. */
static bool
take_up(send_job *job, const uint8_t *uuid, bool *ret_there, GError **error)
{
    *ret_there = false;
    if (!send_note_read(uuid, &job->note, error))
        return false;
    if (job->note == NULL)
        return true;
    if (g_strcmp0(job->note->from, job->request->from) != 0)
        return qm__refuse(
            error,
            "a move from %s to %s was interrupted: repeat that command first",
            job->note->from != NULL ? job->note->from : "this host",
            job->note->to);
    send_tell_text(
        &job->tell,
        "a move to %s was interrupted: finishing or cleaning it up first",
        job->note->to);
    return send_settle(job, SEND_LOOK, ret_there, error);
}

/* Where libvirt's own migration finds no port or no certificate, or does not
 * converge, what it has made is cleared, and the other way is taken. */
static bool
may_copy(send_job *job, virDomainPtr domain, GError **error)
{
    bool there;

    if (!job->no_way || job->request->live ||
        g_strcmp0(job->request->mode, "live") == 0)
        return false;
    send_tell_text(&job->tell,
                   "%s; so its memory is copied over libvirt's connection, and "
                   "it is paused while that is loaded",
                   (*error)->message);
    if (!send_settle(job, SEND_CANCEL, &there, NULL) || there ||
        job->there == NULL)
        return false;
    g_clear_error(error);
    g_clear_pointer(&job->note, send_note_free);
    g_clear_pointer(&job->media, g_strfreev);
    g_clear_pointer(&job->address, g_free);
    g_clear_pointer(&job->remarks, g_ptr_array_unref);
    job->no_direct = true;
    return send_route(job, domain, error);
}

static bool
carry(send_job *job, virDomainPtr domain, send_event *ret_event, GError **error)
{
    if (job->off) {
        *ret_event = SEND_HANDED;
        return send_carry_off(job, domain, error);
    }
    if (job->way == SEND_DIRECT) {
        *ret_event = SEND_LOOK;
        if (send_carry_direct(job, domain, error))
            return true;
        if (!may_copy(job, domain, error))
            return false;
    }
    *ret_event = SEND_LOADED;
    return send_carry(job, domain, error) &&
           send_block_source(job, domain, true, error);
}

/* Whatever happens, it runs on one of the two in the end. */
static bool
carry_out(send_job *job, virDomainPtr domain, GError **error)
{
    g_autoptr(GError) why = NULL, worse = NULL;
    send_event event = SEND_LOOK;
    bool there = false;

    qm__op_begin_changes(job->ctx);
    if (carry(job, domain, &event, &why) &&
        send_settle(job, event, &there, error)) {
        if (there)
            return true;
        return qm__refuse(error, "%s keeps running here: %s could not run it",
                          job->note->name, job->note->to);
    }
    if (why == NULL)
        return false;
    send_tell_end(&job->tell);
    if (send_settle(job, SEND_CANCEL, &there, &worse))
        g_set_error(error, why->domain, why->code, "%s %s: %s", job->note->name,
                    there      ? "has moved despite an error"
                    : job->off ? "stays here"
                               : "keeps running here",
                    why->message);
    else
        g_set_error(error, why->domain, why->code,
                    "%s; the cleanup also failed: %s", why->message,
                    worse->message);
    return false;
}

/* The VM that libvirt has here, or that one has which has left. */
static bool
identify(const send_job *job, virDomainPtr *ret_domain, uint8_t *ret_uuid,
         GError **error)
{
    const char *name = job->request->vm;
    g_autoptr(send_note) note = NULL;

    if (find_vm(job->here, name, ret_domain, error))
        return virDomainGetUUID(*ret_domain, ret_uuid) == 0 ||
               send_failed(job->here, "querying the VM's UUID", error);
    if (!send_note_find(name, &note))
        return false;
    g_clear_error(error);
    memcpy(ret_uuid, note->uuid, sizeof note->uuid);
    return true;
}

static bool
send_vm(send_job *job, virDomainPtr domain, const uint8_t *uuid,
        qm_send_result *ret, GError **error)
{
    int64_t began = qm__now();
    bool there;

    if (!take_up(job, uuid, &there, error))
        return false;
    if (there) {
        set_result(job, began, ret);
        return true;
    }
    if (domain == NULL)
        return qm__refuse(error, "%s is no longer on this host",
                          job->request->vm);
    if (!send_check_cluster(job->ctx, virDomainGetName(domain), error))
        return false;
    g_clear_pointer(&job->note, send_note_free);
    g_clear_pointer(&job->there, send_host_free);
    send_tell_phase(&job->tell, SEND_PHASE_CHECK, 0);
    if (!send_choose(job, domain, error))
        return false;
    send_tell_end(&job->tell);
    if (job->request->protect && !send_check_protect(job, error))
        return false;
    if (job->request->dry_run) {
        ret->plan = send_say_route(job);
        return true;
    }
    if (job->request->script && job->request->from != NULL)
        return qm__refuse(error,
                          "--script only works on the host that has the VM");
    if (job->request->script)
        return send_script(job, domain, &ret->script, error);
    if (!confirm(job, error) || !carry_out(job, domain, error))
        return false;
    send_tell_end(&job->tell);
    if (job->has_history)
        qm__op_warn(job->ctx, "%s: " SEND_HISTORY_STAYS, job->note->name);
    set_result(job, began, ret);
    return !job->request->protect ||
           send_protect(job, &ret->protect_output, error);
}

bool
qm__op_send(const qm_op_context *ctx, const qm_send_request *request,
            qm_send_result *ret, GError **error)
{
    g_autoptr(qm_op_entry) entry = request->dry_run || request->script
                                       ? NULL
                                       : qm__op_register("send", request->vm);
    send_job job = {
        .ctx = ctx,
        .request = request,
        .tell = {.ctx = ctx, .listener = request->listener, .vm = request->vm}};
    g_autoptr(virDomain) domain = NULL;
    g_autoptr(qm_lock) lock = NULL;
    uint8_t uuid[QM_UUID_LEN];
    bool ok = send_host_open(request->from != NULL ? request->from : SEND_HERE,
                             qm__op_deadline(ctx), &job.here, error) &&
              identify(&job, &domain, uuid, error) &&
              qm__lock_vm(ctx, uuid, &lock, error) &&
              send_vm(&job, domain, uuid, ret, error);

    send_tell_end(&job.tell);
    send_job_clear(&job);
    return ok;
}

void
qm__send_result_clear(qm_send_result *result)
{
    g_free(result->plan);
    g_free(result->script);
    g_free(result->vm);
    g_free(result->host);
    g_free(result->protect_output);
    *result = (qm_send_result){0};
}
