/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig move: copy the guest's memory ahead, then ask Pacemaker for the
 * move, show how far it is, and leave no constraint behind, but for a VM that
 * would go back without one.
 *
 * Everything here only asks: Pacemaker moves the VM, and the agent does it.
 * Interrupted, it cancels the move.
 */
#include "config.h"
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include "ops/arrival.h"
#include "ops/remote-vault.h"
#include "cli.h"
#include "ops/cluster-retry.h"
#include "pacemaker/cib.h"
#include "ops/disk-overrides.h"
#include "editor.h"
#include "terminal/interrupt.h"
#include "move-along.h"
#include "moves.h"
#include "ops/forecast.h"
#include "pacemaker/placement.h"
#include "ops/vm-report.h"
#include "ops/resource-plan.h"
#include "base/plain.h"
#include "base/timeouts.h"

#define ANSWER       (10 * QM_S) /* for the source's daemon to begin */
#define SHOW_EVERY   (200 * QM_MS)
#define LOOK_EVERY   QM_S          /* at the cluster, when nothing is heard */
#define LOOK_SOON    (200 * QM_MS) /* … when the guest has arrived */
#define CALL         (20 * QM_S)
#define AFTER_CANCEL (30 * QM_S)
#define BEGIN        (20 * QM_S) /* for Pacemaker to act */
#define WITHDRAWN    (5 * QM_S)  /* the same, when it is asked no more */
#define REST         (60 * QM_S) /* for all that Pacemaker does */
#define RECONNECT_S  120         /* the agent's defaults */
#define DOWNTIME_MS  300

#define TOO_LONG "took longer than its --timeout"

typedef struct {
    const cli_options *o;
    qm_vm_ref *target; /* resource and vault */
    qm_cluster *cluster;
    qm_peer *peer;
    GArray *moves;
    qm_job job; /* what it is about */
    int64_t began, deadline;
    int64_t begin_by; /* what Pacemaker has not begun by then it will not */
    bool terminal, constrained;
    const char *cancelled; /* why; NULL: it is not */
    bool mode_set;         /* told to the source's node */
    bool done;             /* the target has told so */
    bool tied;             /* others go where it goes */
    bool rested;           /* Pacemaker has come to rest since the move */
    qm_phase told;         /* without a terminal: the last that was shown */
} mover;

static void say(const mover *v, const char *format, ...) G_GNUC_PRINTF(2, 3);

/* Progress, for people: on standard error, so that --json stays alone. */
static void
say(const mover *v, const char *format, ...)
{
    g_autofree char *text = NULL;
    va_list args;

    va_start(args, format);
    text = g_strdup_vprintf(format, args);
    va_end(args);
    (void) fprintf(stderr, "%s%s%s", v->terminal ? "\r\033[K" : "",
                   qm__plain_lines(text), v->terminal ? "" : "\n");
    (void) fflush(stderr);
}

/* On a terminal a line that changes; else a line a phase. */
static void
show(mover *v)
{
    const cli_move *m = cli_moves_of(v->moves, v->job.uuid);
    g_autofree char *bar = NULL, *line = NULL;
    qm_phase phase = m != NULL ? cli_move_lead(m)->phase : QM_PHASE_COUNT;

    if (m == NULL || (!v->terminal && phase == v->told))
        return;
    v->told = phase;
    bar = cli_move_bar(m);
    line = cli_move_line(m);
    say(v, "%s%s%s", v->terminal ? bar : "", v->terminal ? " " : "", line);
}

/* --- before -------------------------------------------------------------- */

static bool
check_place(const qm_place *place, const char *node, GError **error)
{
    if (!place->found) {
        g_set_error(error, QM_ERROR, QM_ERROR_NOT_FOUND,
                    "no node of this cluster has the name %s", node);
        return false;
    }
    if (!place->online)
        return cli_refuse(error, "%s is offline", node);
    if (place->standby)
        return cli_refuse(error, "%s is in standby: quickmig undrain %s", node,
                          node);
    return !place->unusable ||
           cli_refuse(error, "%s is in maintenance, or not usable now", node);
}

/* Is there something to move, and may it go there?  Fills in the job. */
static bool
check(mover *v, const char *node, GError **error)
{
    qm_placement at = {0};
    qm_place place = {0};
    qm_node from, to;
    bool ok = false;

    if (v->target->resource == NULL)
        return cli_refuse(error, "%s is not a resource of this cluster",
                          v->o->args[0]);
    if (!qm__placement_look(v->target->resource, node, qm__deadline_in(CALL),
                            &at, &place, error))
        return false;
    if (!at.found || !at.ours)
        (void) cli_refuse(error, "%s is not an ocf:quickmig:VirtualMachine",
                          v->target->resource);
    else if (!at.managed || at.blocked)
        (void) cli_refuse(error, "Pacemaker does not manage %s now",
                          v->target->resource);
    else if (at.nodes == NULL || at.nodes[0] == NULL)
        (void) cli_refuse(error, "%s does not run", v->target->resource);
    else if (at.nodes[1] != NULL || at.pending != NULL)
        (void) cli_refuse(
            error, "%s cannot be moved now: %s", v->target->resource,
            at.pending != NULL ? at.pending : "it runs on two nodes");
    else
        ok = check_place(&place, node, error) &&
             qm__cluster_node(v->cluster, at.nodes[0], &from, error) &&
             qm__cluster_node(v->cluster, node, &to, error);
    qm__placement_clear_look(&at);
    if (!ok)
        return false;
    v->job.source = from.id;
    v->job.target = to.id;
    g_strlcpy(v->job.source_name, from.name, sizeof v->job.source_name);
    g_strlcpy(v->job.target_name, to.name, sizeof v->job.target_name);
    return true;
}

static bool
identify(mover *v, GError **error)
{
    g_autoptr(qm_vault) vault = NULL;
    g_autoptr(qm_source_note) note = NULL;
    const qm_vault_info *info;

    if (!qm__vm_ref_open(&v->o->op, v->target, 0, &vault, error) ||
        !qm__source_note_read(vault, &note, error))
        return false;
    v->deadline = v->began + qm__vault_move_time(&v->o->op, vault) * QM_S;
    info = qm_vault_get_info(vault);
    if (!qm__disk_overrides_movable(note, info->name, error))
        return false;
    memcpy(v->job.uuid, info->uuid, QM_UUID_LEN);
    g_strlcpy(v->job.name, info->name, sizeof v->job.name);
    g_strlcpy(v->job.resource, v->target->resource, sizeof v->job.resource);
    return true;
}

/* --- copying ahead ------------------------------------------------------- */

static bool
is_ahead(const GArray *moves, void *opaque)
{
    const mover *v = opaque;
    const cli_move *m = cli_moves_of(moves, v->job.uuid);

    return cli_interrupted() || (m != NULL && m->has_source &&
                                 (m->source.phase == QM_PHASE_WAIT ||
                                  m->source.phase >= QM_PHASE_COMMITTED));
}

static bool
has_begun(const GArray *moves, void *opaque)
{
    const mover *v = opaque;
    const cli_move *m = cli_moves_of(moves, v->job.uuid);

    return cli_interrupted() || (m != NULL && m->has_source);
}

static uint32_t
number(const char *text, uint32_t otherwise)
{
    gint64 value;

    if (text == NULL ||
        !g_ascii_string_to_signed(text, 10, 1, INT32_MAX, &value, NULL))
        return otherwise;
    return (uint32_t) value;
}

/* This time's mode, else the resource's. */
static bool
may_be_live(const mover *v, const qm_resource *r)
{
    return g_strcmp0(v->o->mode != NULL ? v->o->mode : r->mode, "quick") != 0;
}

/* For a source of the first release: it writes in the clear if it is not told
 * of the secret. */
static void
tell_params(const qm_resource *r, qm_offer_params *to)
{
    qm__offer_tell(to, r->vault, r->hypervisor, r->image_secret,
                   r->network_map);
    to->downtime_limit_ms = number(r->downtime_limit, DOWNTIME_MS);
    to->reconnect_limit_s = number(r->reconnect_limit, RECONNECT_S);
    to->allow_unfenced = g_strcmp0(r->allow_unfenced, "true") == 0;
}

/* @ret_wanted: false: it is not to be moved live. */
static bool
make_offer(const mover *v, qm_offer *offer, bool *ret_wanted, GError **error)
{
    g_autoptr(GPtrArray) resources = NULL;

    *ret_wanted = false;
    if (!qm__cluster_resources(v->job.source_name, qm__deadline_in(CALL),
                               &resources, error))
        return false;
    for (guint i = 0; i < resources->len; i++) {
        const qm_resource *r = resources->pdata[i];

        if (strcmp(r->id, v->target->resource) != 0)
            continue;
        *ret_wanted = may_be_live(v, r);
        tell_params(r, &offer->params);
    }
    offer->timeout_ms = (uint32_t) (qm__remaining(v->deadline) / QM_MS);
    return true;
}

/* With the guest running, and without Pacemaker waiting.  Whatever goes wrong:
 * then it is a plain move. */
static bool
copy_ahead(mover *v, GError **error)
{
    qm_message m = {.kind = QM_MESSAGE_PRECOPY, .job = v->job};
    const cli_move *move;
    bool wanted;

    if (v->o->no_precopy || !qm__peer_has_daemon(v->peer, v->job.source))
        return true;
    if (!make_offer(v, &m.offer, &wanted, error))
        return false;
    if (!wanted)
        return true;
    qm__peer_send(v->peer, &m);
    if (!cli_moves_hear(v->moves, v->peer, qm__deadline_in(ANSWER), has_begun,
                        v, error))
        return false;
    while (has_begun(v->moves, v) && !is_ahead(v->moves, v) &&
           !qm__passed(v->deadline)) {
        show(v);
        if (!cli_moves_hear(v->moves, v->peer, qm__deadline_in(SHOW_EVERY),
                            is_ahead, v, error))
            return false;
    }
    move = cli_moves_of(v->moves, v->job.uuid);
    if (move != NULL && move->source.phase == QM_PHASE_CANCELLED)
        return cli_refuse(error, "%s stays on %s: %s", v->job.name,
                          v->job.source_name, move->source.text);
    if (move != NULL && move->source.phase == QM_PHASE_FAILED) {
        say(v, "the memory was not copied ahead: %s%s", move->source.text,
            v->terminal ? "\n" : "");
        /* Or it would look as if the move had failed. */
        g_array_set_size(v->moves, 0);
    }
    return true;
}

/* --- the move ------------------------------------------------------------ */

static bool
is_over(const GArray *moves, void *opaque)
{
    const mover *v = opaque;
    const cli_move *m = cli_moves_of(moves, v->job.uuid);

    return (cli_interrupted() && v->cancelled == NULL) ||
           cli_interrupted() > 1 ||
           (m != NULL && m->has_target && m->target.phase == QM_PHASE_DONE);
}

/* No forgotten cli-prefer: but only the one that this command made. */
static void
clear(mover *v)
{
    g_autoptr(GPtrArray) own = g_ptr_array_new();
    g_autoptr(GError) why = NULL;

    if (!v->constrained)
        return;
    g_ptr_array_add(own, v->target->resource);
    if (!qm__withdraw_moves(&v->o->op, own, v->job.source_name,
                            v->job.target_name, qm__deadline_in(CALL), &why))
        cli_warn("the move's constraint is left (%s): crm_resource --clear "
                 "--resource %s",
                 why->message, v->target->resource);
    v->constrained = false;
}

static void
tell_cancelled(const mover *v)
{
    qm_message m = {.kind = QM_MESSAGE_CANCEL, .job = v->job};

    g_snprintf(m.job.text, sizeof m.job.text, "quickmig move %s", v->cancelled);
    qm__peer_send(v->peer, &m);
}

static void
cancel(mover *v, const char *why)
{
    v->cancelled = why;
    v->deadline = qm__deadline_in(AFTER_CANCEL);
    say(v, "cancelling%s", v->terminal ? "\n" : "");
    tell_cancelled(v);
    /* Without the constraint Pacemaker does not begin it; but it may have done
     * so a moment ago, and then we hear of it. */
    if (cli_moves_of(v->moves, v->job.uuid) == NULL)
        clear(v);
    v->begin_by = qm__deadline_in(WITHDRAWN);
}

/* An interrupt, or the end of the time, cancels; after that it is enough. */
static bool
heed(mover *v, GError **error)
{
    if (v->cancelled == NULL && cli_interrupted())
        cancel(v, "was interrupted");
    else if (v->cancelled == NULL && qm__passed(v->deadline))
        cancel(v, TOO_LONG);
    if (cli_interrupted() < 2 && !qm__passed(v->deadline))
        return true;
    g_set_error(error, QM_ERROR, QM_ERROR_TIMEOUT,
                "%s has not arrived%s; see quickmig jobs", v->job.name,
                cli_interrupted() < 2 ? " in time" : " yet");
    return false;
}

/* What goes with it would draw it back now. */
static void
leave_constraint(mover *v)
{
    cli_warn("what goes with %s is still on its way: when it is there, "
             "crm_resource --clear --resource %s",
             v->job.name, v->target->resource);
    v->constrained = false;
}

/* Has the move ended?  A VM that is where it was asked to be may be drawn back
 * by what is still on its way; one that is not may still be on its own. */
static bool
has_ended(mover *v, const cli_move *m, const qm_arrival *at)
{
    bool there = g_strcmp0(at->node, v->job.target_name) == 0;
    bool waited = v->rested || qm__passed(v->begin_by);

    if (at->node != NULL ? !cli_move_is_outcome(m, &v->job, at->node, waited)
                         : !at->nowhere || !waited)
        return false;
    if (v->rested || v->cancelled != NULL || (there && !v->tied))
        return true;
    v->rested = qm__await_idle(
        &v->o->op,
        there ? v->deadline : MIN(v->deadline, qm__deadline_in(REST)), NULL);
    if (v->rested || !there)
        return false; /* look again */
    leave_constraint(v);
    return true;
}

/* Until it is there, or Pacemaker has settled on something else.
 * @ret_node NULL: it runs nowhere. */
static bool
follow(mover *v, char **ret_node, GError **error)
{
    int64_t look_at = qm__deadline_in(LOOK_EVERY);

    if (v->cancelled == NULL)
        v->begin_by = qm__deadline_in(BEGIN);
    for (;;) {
        qm_arrival at;
        const cli_move *m;
        bool was_done = v->done;

        if (!heed(v, error))
            return false;
        show(v);
        if (!cli_moves_hear(v->moves, v->peer, qm__deadline_in(SHOW_EVERY),
                            v->done ? NULL : is_over, v, error))
            return false;
        m = cli_moves_of(v->moves, v->job.uuid);
        if (m != NULL && m->has_source && !qm__phase_ended(m->source.phase))
            v->begin_by = qm__deadline_in(BEGIN);
        v->done =
            m != NULL && m->has_target && m->target.phase == QM_PHASE_DONE;
        if (v->done && !was_done)
            look_at = qm__deadline_in(LOOK_SOON);
        if (!qm__passed(look_at))
            continue;
        look_at = qm__deadline_in(v->done ? LOOK_SOON : LOOK_EVERY);
        if (v->cancelled != NULL)
            tell_cancelled(v); /* the source may have begun since */
        if (!qm__arrival_poll(&v->o->op, v->target, &at, error))
            return false;
        if (has_ended(v, m, &at)) {
            *ret_node = at.node;
            return true;
        }
        qm__arrival_clear(&at);
    }
}

static bool
set_mode(mover *v, GError **error)
{
    if (v->o->mode == NULL)
        return true;
    v->mode_set = true;
    return qm__cluster_set_mode(v->target->resource, v->job.source_name,
                                v->o->mode, qm__deadline_in(CALL), error);
}

static void
clear_mode(const mover *v)
{
    g_autoptr(GError) why = NULL;

    if (v->mode_set &&
        !qm__cluster_set_mode(v->target->resource, v->job.source_name, NULL,
                              qm__deadline_in(CALL), &why))
        cli_warn("%s", why->message);
}

/* It has come to rest somewhere else. */
static bool
fail_unmoved(const mover *v, const char *node, GError **error)
{
    const cli_move *m = cli_moves_of(v->moves, v->job.uuid);

    if (node == NULL)
        return cli_refuse(error, "%s does not run any more: quickmig status %s",
                          v->job.name, v->target->resource);
    if (m != NULL && m->has_source && m->source.text[0] != '\0')
        return cli_refuse(error, "%s runs on %s: %s", v->job.name, node,
                          m->source.text);
    if (v->cancelled != NULL)
        return cli_refuse(error,
                          "%s runs on %s: the move is cancelled: quickmig "
                          "move %s",
                          v->job.name, node, v->cancelled);
    return cli_refuse(error,
                      "%s runs on %s: Pacemaker did not move it; see its "
                      "constraints and scores (crm_simulate -sL)",
                      v->job.name, node);
}

static bool
carry_out(mover *v, GString *out, GError **error)
{
    g_autofree char *node = NULL;
    bool moved;

    if (!copy_ahead(v, error))
        return false;
    if (cli_interrupted()) {
        cancel(v, "was interrupted");
    } else if (qm__passed(v->deadline)) {
        cancel(v, TOO_LONG);
    } else {
        v->constrained = true;
        if (!qm__placement_is_tied(v->target->resource, qm__deadline_in(CALL),
                                   &v->tied, error) ||
            !set_mode(v, error) ||
            !qm__placement_move(v->target->resource, v->job.target_name,
                                qm__deadline_in(CALL), error)) {
            cancel(v, "failed"); /* what is copied ahead is of no use */
            return false;
        }
    }
    if (!follow(v, &node, error))
        return false;
    if (v->terminal)
        say(v, "%s", "");
    moved = g_strcmp0(node, v->job.target_name) == 0;
    cli_move_result(cli_moves_of(v->moves, v->job.uuid), v->job.name, node,
                    moved, qm__now() - v->began, v->o->json, out);
    return moved || fail_unmoved(v, node, error);
}

/* The node that was named, or where most is left. */
static bool
choose(mover *v, char **ret_node, GError **error)
{
    const char *resource = v->target->resource;
    g_autofree char *best = NULL;

    *ret_node = g_strdup(v->o->args[1]);
    if (*ret_node != NULL || resource == NULL)
        return true;
    if (!qm__next_node(&v->o->op, resource, &best, error))
        return false;
    if (best == NULL)
        return cli_refuse(error, "no other node can run %s: see quickmig hosts",
                          v->o->args[0]);
    say(v, "%s goes to %s, where most is left%s", v->o->args[0], best,
        v->terminal ? "\n" : "");
    *ret_node = g_steal_pointer(&best);
    return true;
}

/* Somebody who looks is shown what it will be, and asked; a script is not. */
static bool
confirm(const mover *v, char *node, GError **error)
{
    char *args[] = {v->o->args[0], node, NULL};
    cli_options planned = *v->o;

    planned.args = args;
    return v->o->yes || !cli_can_ask() || cli_plan_confirm(&planned, error);
}

bool
cli_move_vm(const cli_options *o, GString *out, GError **error)
{
    g_autoptr(qm_vm_ref) target = NULL;
    g_autoptr(qm_cluster) cluster = NULL;
    g_autoptr(GArray) moves = cli_moves_new();
    g_autoptr(qm_peer) peer = NULL;
    mover v = {.o = o, .moves = moves, .terminal = isatty(STDERR_FILENO)};
    g_autoptr(GPtrArray) carriers = NULL;
    g_autofree char *node = NULL;
    bool ok;

    v.began = qm__now();
    v.deadline = INT64_MAX; /* until it is known how much is to be moved */
    if (!qm__vm_ref_find(&o->op, o->args[0], &target, error) ||
        !qm__cluster_open(cli_deadline(o), &cluster, error) ||
        !qm__peer_open(false, cli_deadline(o), &peer, error))
        return false;
    v.target = target;
    v.cluster = cluster;
    v.peer = peer;
    if (!choose(&v, &node, error) || !check(&v, node, error))
        return false;
    if (strcmp(v.job.source_name, v.job.target_name) == 0) {
        cli_move_none(o->args[0], node, o->json, out);
        return true;
    }
    if (!qm__storage_resources_of(&o->op, target->resource, &carriers, error))
        return false;
    if (carriers->len > 0)
        return cli_move_along(o, target, v.job.source_name, v.job.target_name,
                              carriers, out, error);
    if (!confirm(&v, node, error) || !identify(&v, error))
        return false;
    v.told = QM_PHASE_COUNT;
    cli_interrupt_mind();
    ok = carry_out(&v, out, error);
    if (!ok || !v.constrained ||
        !cli_arrival_is_held(target, v.job.name, v.job.target_name))
        clear(&v);
    clear_mode(&v);
    return ok;
}
