/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig send: a VM goes to another host, which is in no cluster with this
 * one, and its disks go with it.
 */
#include "config.h"
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <libvirt/virterror.h>
#include "base/plain.h"
#include "base/runtime.h"
#include "base/timeouts.h"
#include "ops/vault-access.h"
#include "send.h"

static bool
find_vm(const send_host *here, const char *name, virDomainPtr *ret,
        GError **error)
{
    *ret = virDomainLookupByName(here->conn, name);
    if (*ret == NULL && virGetLastErrorCode() == VIR_ERR_NO_DOMAIN)
        *ret = virDomainLookupByUUIDString(here->conn, name);
    if (*ret != NULL)
        return true;
    g_set_error(error, QM_ERROR, QM_ERROR_NOT_FOUND,
                "libvirt on %s has no VM %s", here->name, name);
    return false;
}

/* --- what it will be ----------------------------------------------------- */

static bool
confirm(const send_job *job, GError **error)
{
    g_autoptr(GString) text = g_string_new(NULL);

    if (job->o->yes || !cli_can_ask())
        return true;
    send_say_route(job, text);
    g_printerr("%s", qm__plain_lines(text->str));
    return cli_ask("Send it?") || cli_refuse(error, "not sent");
}

/* In place of the deed. */
static void
say_plan(send_job *job, GString *out)
{
    g_autoptr(GString) text = g_string_new(NULL);

    send_say_route(job, job->o->json ? text : out);
    if (job->o->json)
        send_tell_text(&job->tell, "%s", text->str);
}

/* --- how it went --------------------------------------------------------- */

static void
say_result(const send_job *job, int64_t began, GString *out)
{
    g_autofree char *pause = qm__duration((uint64_t) job->pause);
    g_autofree char *took = qm__duration((uint64_t) (qm__now() - began));
    g_autofree char *sent = qm__bytes(job->tell.sent);
    g_autoptr(JsonBuilder) b = NULL;
    g_autoptr(JsonNode) root = NULL;
    g_autofree char *line = NULL;

    if (!job->o->json && job->tell.sent == 0) {
        g_string_append_printf(out, "%s is on %s: its move is finished\n",
                               job->note->name, job->there->name);
        return;
    }
    if (!job->o->json) {
        g_string_append_printf(
            out, "%s %s %s: %s sent in %s%s%s\n", job->note->name,
            job->off ? "is on" : "runs on", job->there->name, sent, took,
            job->off ? "" : ", paused for ", job->off ? "" : pause);
        return;
    }
    b = json_builder_new();
    json_builder_begin_object(b);
    cli_json_string(b, "vm", job->note->name);
    cli_json_string(b, "phase", "done");
    cli_json_string(b, "host", job->there->name);
    cli_json_number(b, "sent", job->tell.sent);
    cli_json_number(b, "pause_ms", (uint64_t) (job->pause / QM_MS));
    cli_json_number(b, "took_ms", (uint64_t) ((qm__now() - began) / QM_MS));
    json_builder_end_object(b);
    root = json_builder_get_root(b);
    line = json_to_string(root, FALSE);
    g_string_append_printf(out, "%s\n", line);
}

/* --- the command --------------------------------------------------------- */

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
    if (g_strcmp0(job->note->from, job->o->from) != 0)
        return cli_refuse(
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

    if (!job->no_way || job->o->live || g_strcmp0(job->o->mode, "live") == 0)
        return false;
    send_tell_text(&job->tell,
                   "%s; so its memory is copied over libvirt's connection, and "
                   "it is paused while that is loaded",
                   (*error)->message);
    if (!send_settle(job, SEND_CANCEL, &there, NULL) || there)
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
    return send_carry(job, domain, error);
}

/* Whatever happens, it runs on one of the two in the end. */
static bool
carry_out(send_job *job, virDomainPtr domain, GError **error)
{
    g_autoptr(GError) why = NULL, worse = NULL;
    send_event event = SEND_LOOK;
    bool there = false;

    send_mind_signals();
    if (carry(job, domain, &event, &why) &&
        send_settle(job, event, &there, error)) {
        if (there)
            return true;
        return cli_refuse(error, "%s keeps running here: %s could not run it",
                          job->note->name, job->note->to);
    }
    if (why == NULL)
        return false;
    send_forget_signals();
    send_tell_end(&job->tell);
    if (send_settle(job, SEND_CANCEL, &there, &worse))
        g_set_error(error, why->domain, why->code, "%s %s: %s", job->note->name,
                    there      ? "has moved despite an error"
                    : job->off ? "stays here"
                               : "keeps running here",
                    why->message);
    else
        g_set_error(error, why->domain, why->code, "%s; and then: %s",
                    why->message, worse->message);
    return false;
}

/* The VM that libvirt has here, or that one has which has left. */
static bool
identify(const send_job *job, virDomainPtr *ret_domain, uint8_t *ret_uuid,
         GError **error)
{
    const char *name = job->o->args[0];
    g_autoptr(send_note) note = NULL;

    if (find_vm(job->here, name, ret_domain, error))
        return virDomainGetUUID(*ret_domain, ret_uuid) == 0 ||
               send_failed(job->here, "asking for the VM's UUID", error);
    if (!send_note_find(name, &note))
        return false;
    g_clear_error(error);
    memcpy(ret_uuid, note->uuid, sizeof note->uuid);
    return true;
}

static bool
send_vm(send_job *job, virDomainPtr domain, const uint8_t *uuid, GString *out,
        GError **error)
{
    int64_t began = qm__now();
    bool there;

    if (!take_up(job, uuid, &there, error))
        return false;
    if (there) {
        say_result(job, began, out);
        return true;
    }
    if (domain == NULL)
        return cli_refuse(error, "%s is not here any more", job->o->args[0]);
    if (!send_check_cluster(job->o, virDomainGetName(domain), error))
        return false;
    g_clear_pointer(&job->note, send_note_free);
    g_clear_pointer(&job->there, send_host_free);
    send_tell_phase(&job->tell, SEND_PHASE_CHECK, 0);
    if (!send_choose(job, domain, error))
        return false;
    send_tell_end(&job->tell);
    if (job->o->to_cluster && !send_check_protect(job, error))
        return false;
    if (job->o->dry_run) {
        say_plan(job, out);
        return true;
    }
    if (job->o->script && job->o->from != NULL)
        return cli_refuse(error,
                          "--script only works on the host that has the VM");
    if (job->o->script)
        return send_script(job, domain, out, error);
    if (!confirm(job, error) || !carry_out(job, domain, error))
        return false;
    send_tell_end(&job->tell);
    if (job->has_history)
        cli_warn("%s: " SEND_HISTORY_STAYS, job->note->name);
    say_result(job, began, out);
    return !job->o->to_cluster || send_protect(job, out, error);
}

bool
cli_send(const cli_options *o, GString *out, GError **error)
{
    send_job job = {.o = o, .tell = {.json = o->json, .vm = o->args[0]}};
    g_autoptr(virDomain) domain = NULL;
    g_autoptr(qm_lock) lock = NULL;
    uint8_t uuid[QM_UUID_LEN];
    bool ok = send_events_begin(error) &&
              send_host_open(o->from != NULL ? o->from : SEND_HERE,
                             cli_deadline(o), &job.here, error) &&
              identify(&job, &domain, uuid, error) &&
              qm__lock_vm(&o->op, uuid, &lock, error) &&
              send_vm(&job, domain, uuid, out, error);

    send_tell_end(&job.tell);
    send_job_clear(&job);
    send_events_end();
    return ok;
}
