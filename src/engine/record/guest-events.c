/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Every loss of memory is a transition to OFF or a cold boot, so none is missed
 * however briefly the VM is down.  No action fails for an event.
 */
#include "config.h"
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include "base/cause.h"
#include "crash-loop.h"
#include "engine/state/stop-request.h"
#include "engine/engine-private.h"
#include "events/event-log.h"
#include "guest-events.h"

#define ARRIVAL_ENTRIES 4               /* SAVING, SAVED, RESTORING, RUNNING */
#define OUTAGE_ENTRIES  16              /* searched for lost events */
#define OUTAGE_AGE      G_TIME_SPAN_DAY /* older ones are not reported late */
#define SHUTTING_DOWN   "shutting-down" /* note: the generation */

/* A direct migration's commit says OFF while the destination has the guest. */
static bool
had_memory(const qm_record *r)
{
    return r->state != QM_STATE_OFF ||
           qm__cause_of_record(r->cause) == QM_CAUSE_MIGRATED;
}

/* The record says RUNNING before a boot is tried. */
static bool
is_failed_boot(const qm_engine *e, const qm_record *before,
               const qm_decision *d)
{
    g_autofree char *unfinished = qm__marker_get(qm__engine_uuid(e));

    return d->next.state == QM_STATE_OFF &&
           (qm__cause_of_record(d->next.cause) == QM_CAUSE_BOOT_FAILED ||
            (qm__same(unfinished, "start") &&
             qm__cause_of_record(before->cause) == QM_CAUSE_BOOTED));
}

static bool
is_meant_to_end(qm_engine *e)
{
    return e->params.stop_action != QM_STOP_SAVE ||
           qm__stop_prefers_shutdown(e);
}

void
qm__engine_expect_shutdown(const qm_engine *e)
{
    g_autofree char *text = g_strdup_printf("%" PRIu64, e->record.generation);

    /* Without it, the shutdown is only reported as a crash. */
    (void) qm__note_write(qm__engine_uuid(e), SHUTTING_DOWN, text, NULL);
}

static bool
is_expected(const uint8_t *uuid, uint64_t generation)
{
    g_autofree char *text = qm__note_read(uuid, SHUTTING_DOWN);

    return text != NULL && g_ascii_strtoull(text, NULL, 10) == generation;
}

static bool
was_wanted(qm_engine *e)
{
    return qm__local_failure_age(qm__engine_uuid(e)) == 0 &&
           ((qm__same(e->action, "stop") && is_meant_to_end(e)) ||
            e->params.stays_off ||
            is_expected(qm__engine_uuid(e), e->record.generation) ||
            qm__stop_request_apply(e));
}

static char *
blind_stop_detail(uint64_t generation)
{
    return g_strdup_printf("without its vault, in generation %" PRIu64,
                           generation);
}

void
qm__engine_record_blind_stop(qm_engine *e, uint64_t generation)
{
    g_autofree char *detail = blind_stop_detail(generation);

    if (e->scheduled && is_meant_to_end(e))
        (void) qm__ev_post(QM_EV_VM_STOPPED, e->resource, NULL, detail);
}

static bool
was_stopped_blind(const char *resource, uint64_t generation)
{
    g_autofree char *detail = blind_stop_detail(generation);
    g_autoptr(GPtrArray) log = qm__ev_log_load();

    QM_EACH_IN (const qm_ev, ev, log)
        if (ev->type == QM_EV_VM_STOPPED && qm__same(ev->subject, resource) &&
            qm__same(ev->detail, detail))
            return true;
    return false;
}

void
qm__guest_record_late_shutdown(const char *resource)
{
    g_autofree char *vault = NULL, *detail = NULL;
    g_auto(qm_local) note = {0};
    bool runs;

    if (!qm__local_find(resource, &vault, NULL) || vault == NULL ||
        !qm__local_read(vault, &note, NULL) ||
        !is_expected(note.uuid, note.generation) ||
        !qm__vm_has_process(note.uuid, &runs, NULL) || runs ||
        was_stopped_blind(resource, note.generation))
        return;
    detail = blind_stop_detail(note.generation);
    (void) qm__ev_post(QM_EV_VM_STOPPED, resource, NULL, detail);
}

static bool
has_run(const qm_record *r)
{
    return r->state == QM_STATE_RUNNING || r->state == QM_STATE_SAVING;
}

static qm_ev_type
outage_of(qm_engine *e, const qm_record *before, const qm_decision *d)
{
    bool boot = d->row->action == QM_ACTION_COLD_BOOT;

    if ((!e->scheduled && !e->migration.precopy) || !had_memory(before) ||
        (!boot && d->next.state != QM_STATE_OFF) ||
        is_failed_boot(e, before, d) ||
        was_stopped_blind(e->resource, before->generation))
        return QM_EV_UNKNOWN;
    if (!has_run(before) ||
        qm_lifecycle_owner(before, qm__cluster_self(e->cluster), false) !=
            QM_OWNER_SELF)
        return QM_EV_VM_LOST;
    if (qm__cause_of_record(d->next.cause) == QM_CAUSE_CRASHED)
        return QM_EV_VM_CRASHED;
    /* A start in the background finds the record of its first attempt. */
    return (boot ? e->job.kind == QM_JOB_QUEUED_START : was_wanted(e))
               ? QM_EV_UNKNOWN
               : QM_EV_VM_CRASHED;
}

static const char *
mark_of(qm_ev_type outage)
{
    return outage == QM_EV_VM_LOST ? QM_CAUSE_NODE_FAILURE : QM_CAUSE_UNASKED;
}

qm_ev_type
qm__engine_mark_outage(qm_engine *e, const qm_record *before, qm_decision *d)
{
    qm_ev_type outage = outage_of(e, before, d);

    if (outage != QM_EV_UNKNOWN && has_run(before) &&
        d->next.state == QM_STATE_OFF &&
        strlen(d->next.cause) + strlen(mark_of(outage)) < QM_CAUSE_MAX)
        g_strlcat(d->next.cause, mark_of(outage), QM_CAUSE_MAX);
    return outage;
}

/* Every node makes the same event of @r, so the log has it once. */
static void
post_outage(const qm_engine *e, qm_ev_type outage, const char *node,
            const qm_record *r)
{
    g_autofree char *cause = g_strdup(r->cause);
    bool explains = outage == QM_EV_VM_CRASHED && r->state == QM_STATE_OFF &&
                    qm__cause_of_record(cause) != QM_CAUSE_ENDED;
    g_autoptr(qm_ev) ev = NULL;

    if (g_str_has_suffix(cause, mark_of(outage)))
        cause[strlen(cause) - strlen(mark_of(outage))] = '\0';
    ev = qm__ev_new(r->time_us, outage, e->resource, node,
                    explains ? cause : NULL);
    (void) qm__ev_log_add(ev, NULL);
}

/* The node that wrote @r may have gone down before it passed the event on. */
static void
repeat_outage(const qm_engine *e, const qm_record *r)
{
    char node[QM_CAUSE_MAX];

    if (r->state != QM_STATE_OFF) {
        if (sscanf(r->cause, "booted: owner lost (%[^)])", node) == 1 &&
            !was_stopped_blind(e->resource, r->generation - 1))
            post_outage(e, QM_EV_VM_LOST, node, r);
    } else if (g_str_has_suffix(r->cause, mark_of(QM_EV_VM_LOST))) {
        post_outage(e, QM_EV_VM_LOST, r->owner.name, r);
    } else if (g_str_has_suffix(r->cause, mark_of(QM_EV_VM_CRASHED))) {
        post_outage(e, QM_EV_VM_CRASHED, r->owner.name, r);
    }
}

/* The same for the records before @last.  The owner that an outage has ended is
 * the node that wrote the entry before it. */
static void
repeat_earlier_outages(const qm_engine *e, const qm_record *last)
{
    qm_history h, previous;

    if (!qm__vault_history_at(e->vault, last->sequence - 1, &h))
        return;
    for (unsigned i = 0;
         i < OUTAGE_ENTRIES && h.time_us > e->record.time_us - OUTAGE_AGE &&
         qm__vault_history_at(e->vault, h.sequence - 1, &previous);
         i++, h = previous) {
        qm_record r = {
            .state = h.to, .generation = h.generation, .time_us = h.time_us};

        g_strlcpy(r.owner.name, previous.node, sizeof r.owner.name);
        g_strlcpy(r.cause, h.cause, sizeof r.cause);
        repeat_outage(e, &r);
    }
}

/* A migration's source is up, and has passed its events on. */
static bool
follows_downtime(const qm_engine *e, const qm_record *before, qm_ev_type outage)
{
    return outage != QM_EV_UNKNOWN ||
           (e->scheduled && (before->state == QM_STATE_OFF ||
                             (before->state == QM_STATE_SAVED &&
                              qm__same(e->action, "start"))));
}

void
qm__engine_record_end(qm_engine *e, const qm_record *before, qm_ev_type outage)
{
    if (follows_downtime(e, before, outage)) {
        repeat_earlier_outages(e, before);
        repeat_outage(e, before);
    }
    if (outage == QM_EV_VM_LOST)
        e->start.failed_over =
            has_run(before) &&
            before->owner.id != qm__cluster_self(e->cluster)->id;
    if (outage == QM_EV_VM_CRASHED)
        qm__crash_loop_count(e, before);
    if (outage != QM_EV_UNKNOWN && has_run(before))
        post_outage(e, outage, before->owner.name, &e->record);
    else if (outage != QM_EV_UNKNOWN)
        (void) qm__ev_post(outage, e->resource, NULL,
                           "its memory could not be restored");
}

void
qm__engine_record_boot(const qm_engine *e)
{
    if (e->scheduled)
        (void) qm__ev_post(
            e->start.failed_over ? QM_EV_VM_FAILED_OVER : QM_EV_VM_BOOTED,
            e->resource, qm__cluster_self(e->cluster)->name, NULL);
}

/* The history's last entries are this node's takeover, and before that the
 * source's.  Its commit may be missing. */
void
qm__engine_record_arrival(qm_engine *e)
{
    const qm_node *self = qm__cluster_self(e->cluster);
    g_autoptr(GString) text = g_string_new("migrated");
    uint64_t pause_us = 0;
    qm_history h;

    qm__vault_set_deadline(e->vault, qm__engine_call(e, e->t.end));
    for (unsigned i = 0; i < ARRIVAL_ENTRIES; i++) {
        if (!qm__vault_history_at(e->vault, e->record.sequence - i, &h))
            continue;
        if (h.node_id != self->id) {
            g_string_append_printf(text, " from %s", h.node);
            break;
        }
        pause_us = MAX(pause_us, h.pause_us);
    }
    if (pause_us != 0)
        g_string_append_printf(text, ", %" PRIu64 " ms downtime",
                               pause_us / QM_MS);
    (void) qm__ev_post(QM_EV_VM_MIGRATED, e->resource, self->name, text->str);
}

void
qm__engine_record_failed_migration(const qm_engine *e, const char *target,
                                   const GError *why)
{
    g_autofree char *text = g_strdup_printf("to %s: %s", target, why->message);

    (void) qm__ev_post(QM_EV_MIGRATION_FAILED, e->resource,
                       qm__cluster_self(e->cluster)->name, text);
}
