/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include "pacemaker/cib.h"
#include "domain/edit/fit.h"
#include "forecast.h"
#include "image/room.h"
#include "base/timeouts.h"
#include "virt/throttle-plan.h"
#include "virt/throttle.h"
#include "ops/remote/vault-contents.h"
#include "vault/switchover.h"

#define USUAL_RATE                                                             \
    (UINT64_C(100) * 1000 * 1000) /* bytes/s: 1 Gbit/s, nearly                 \
                                   */
#define LIVE_PAUSE (100 * QM_MS)  /* as a guess, where none was measured */

static void
take_mode(qm_move_survey *l)
{
    l->mode = g_strdup(qm__config_value(l->target->config, "mode"));
    l->transport = qm__params_transport(qm__vm_params(l->target));
}

/* The last image, and the last pause: not necessarily of the same move. */
static bool
take_history(qm_move_survey *l, GStrv history, GError **error)
{
    qm_history saving = {0};

    QM_EACH_STRING (line, history) {
        g_autofree char *cause = NULL;
        qm_history entry;
        const qm_history *h = &entry;

        if (!qm__vault_history_entry(line, &entry, &cause, error))
            return false;
        if (h->to == QM_STATE_SAVING)
            saving = *h;
        if (h->from == QM_STATE_SAVING && h->to == QM_STATE_SAVED &&
            h->bytes > 0)
            l->bytes = h->bytes;
        if (h->from == QM_STATE_SAVING && h->to == QM_STATE_SAVED &&
            h->duration_us > 0 && h->bytes > 0) {
            l->rate = h->bytes * QM_S / h->duration_us;
            l->save_pause_us = (uint64_t) h->pause_us;
        }
        if (qm__switchover_is_entry(h) && h->duration_us > 0 && h->bytes > 0) {
            l->bytes = h->bytes;
            l->direct_rate = h->bytes * QM_S / h->duration_us;
        }
        if ((h->from == QM_STATE_RESTORING || qm__switchover_is_entry(h)) &&
            h->to == QM_STATE_RUNNING && h->pause_us > 0) {
            if (qm__history_is_migration(&saving, h))
                l->pause_us = h->pause_us;
            l->restore_us = (uint64_t) h->duration_us;
        }
    }
    return true;
}

static void
take_disks(qm_move_survey *l, const qm_vault_contents *c)
{
    if (c->bound_disk == NULL)
        return;
    l->bound_to = g_strdup(c->bound_node);
    l->bound = g_strdup_printf("disk %s is on %s only: see quickmig status",
                               c->bound_disk, c->bound_node);
}

static void
take_storage(qm_move_survey *l, const qm_cib *cib)
{
    g_autoptr(GPtrArray) carriers = qm__carriers_of(cib, l->target->resource);

    if (carriers->len > 0)
        l->steps = qm__carrier_steps(cib, carriers);
}

/* --- where to ------------------------------------------------------------ */

bool
qm__move_survey_choose(qm_move_survey *l, GError **error)
{
    qm_move_query query = {0};

    if (l->planner == NULL)
        return true;
    query.vm = l->target->resource;
    if (qm__simulation_node(l->planner->base, query.vm) != NULL)
        return qm__plan_best_move(l->planner, &query, &l->next,
                                  &l->next_effects, error);
    l->next = g_strdup(qm__spread_alone(l->planner->spread, query.vm));
    return true;
}

/* --- reading -------------------------------------------------------------- */

/* @given NULL: without a planner. */
static bool
read_vm(const qm_op_context *ctx, const char *vm, const qm_cib *cib,
        const qm_given *given, qm_move_survey *l, GError **error)
{
    unsigned parts = QM_CONTENTS_XML | QM_CONTENTS_RECORD |
                     QM_CONTENTS_HISTORY | QM_CONTENTS_BOUND;
    g_auto(qm_vault_contents) c = {0};

    if (!qm__vm_ref_find(ctx, vm, &l->target, error) ||
        !qm__op_vault_contents(ctx, l->target, parts, &c, error) ||
        !qm_record_in(c.record, c.info.uuid, &l->record, error) ||
        !qm__needs_parse(c.xml, &l->needs, error) ||
        !qm__domxml_parse(c.xml, &l->dom, error) ||
        !qm__fit_bound(c.xml, &l->displays, error) ||
        !take_history(l, c.history, error))
        return false;
    l->info = c.info;
    take_disks(l, &c);
    take_mode(l);
    if (qm__has_owner(&l->record))
        l->where = l->record.owner.name;
    if (l->target->resource == NULL)
        return true;
    take_storage(l, cib);
    if (given == NULL)
        return true;
    if (!qm__planner_new(cib, &l->planner, error))
        return false;
    qm__planner_rate(l->planner, given);
    return true;
}

bool
qm__move_survey_read(const qm_op_context *ctx, const char *vm,
                     bool with_planner, qm_move_survey *ret, GError **error)
{
    g_autoptr(qm_read_cache) cache = qm__read_cache_begin();
    g_autoptr(qm_given) given = NULL;
    g_autoptr(qm_cib) cib = NULL;

    memset(ret, 0, sizeof *ret);
    if (!qm__cluster_given(NULL, qm__op_deadline(ctx), &cib, &given, error))
        return false;
    ret->told = qm__told_read(cib);
    ret->node_speed = g_strdup(qm__given_setting(given, "migration_speed"));
    if (!qm__rating_rules_parse(qm__given_setting(given, "policy"),
                                qm__given_setting(given, "weights"),
                                &ret->rules, NULL))
        ret->rules = qm__rating_rules_default;
    return vm == NULL ||
           read_vm(ctx, vm, cib, with_planner ? given : NULL, ret, error);
}

void
qm__move_survey_set_mode(qm_move_survey *l, const char *mode)
{
    g_autoptr(qm_config) before = NULL;

    if (mode == NULL)
        return;
    before = l->target->config;
    l->target->config = qm__config_with(before, "mode", mode);
    g_free(l->mode);
    take_mode(l);
}

void
qm__move_survey_query_qemu(const qm_op_context *ctx, qm_move_survey *l)
{
    g_auto(qm_vault_contents) c = {0};
    g_autoptr(GError) why = NULL;

    if (l->target == NULL || l->target->resource == NULL ||
        l->record.state != QM_STATE_RUNNING)
        return;
    if (!qm__op_query_qemu(ctx, l->target, l->where, &c, &why))
        qm__op_warn(ctx, "cannot check the QEMU of %s for migration: %s",
                    l->info.name, why->message);
    l->blocker = g_steal_pointer(&c.blocker);
    l->paused = g_steal_pointer(&c.paused);
    l->suspended = c.suspended;
}

void
qm__move_survey_clear(qm_move_survey *l)
{
    qm__told_free(l->told);
    qm__vm_ref_free(l->target);
    qm__needs_free(l->needs);
    qm__domxml_free(l->dom);
    g_free(l->blocker);
    g_free(l->paused);
    g_strfreev(l->displays);
    g_free(l->bound);
    g_free(l->bound_to);
    g_free(l->mode);
    g_free(l->node_speed);
    g_free(l->next);
    g_clear_pointer(&l->next_effects, g_ptr_array_unref);
    qm__planner_free(l->planner);
    g_clear_pointer(&l->steps, g_ptr_array_unref);
}

const qm_rehearsal *
qm__move_survey_rehearsal(const qm_move_survey *l, const char *node)
{
    return l->planner != NULL && g_strcmp0(l->where, node) != 0
               ? qm__readiness_get(l->planner->readiness, node,
                                   l->target->resource)
               : NULL;
}

qm_node_facts *
qm__move_survey_facts(const qm_move_survey *l, const char *node)
{
    return qm__facts_published(
        qm__told_get(l->told, node, QM_TOLD_FACTS, NULL));
}

void
qm__move_survey_rate(const qm_move_survey *l, const char *node,
                     const qm_node_facts *facts, qm_rating *ret)
{
    static const qm_needs nothing = {0};

    qm__rate(facts, l->needs != NULL ? l->needs : &nothing,
             g_strcmp0(l->where, node) == 0, &l->rules, ret);
}

/* Of the last image that it wrote or read, bytes/s; 0: not known. */
static uint64_t
rate_of(const qm_move_survey *l, const char *node)
{
    g_autoptr(qm_node_facts) facts =
        node != NULL ? qm__move_survey_facts(l, node) : NULL;

    return facts != NULL ? (uint64_t) facts->storage_mbs * 1000 * 1000 : 0;
}

/* An image is read while it is written: the slower node counts. */
static void
find_rate(const qm_move_survey *l, const char *node, qm_forecast *ret)
{
    uint64_t here = rate_of(l, l->where), there = rate_of(l, node);

    if (!l->transport->uses_image && ret->method != QM_METHOD_SAVE) {
        ret->from = l->direct_rate > 0 ? QM_FROM_LAST : QM_FROM_NOTHING;
        ret->rate = l->direct_rate > 0 ? l->direct_rate : USUAL_RATE;
        return;
    }
    ret->from = here > 0 || there > 0 ? QM_FROM_NODES
                : l->rate > 0         ? QM_FROM_LAST
                                      : QM_FROM_NOTHING;
    ret->rate = here > 0 && there > 0 ? MIN(here, there)
                : here > 0            ? here
                : there > 0           ? there
                : l->rate > 0         ? l->rate
                                      : USUAL_RATE;
}

/* It is saved, any storage moves, and it is restored: one after the other. */
static void
forecast_save(const qm_move_survey *l, qm_forecast *f)
{
    f->save_us = l->save_pause_us > 0 ? l->save_pause_us : f->took_us;
    f->restore_us = l->restore_us > 0 ? l->restore_us : f->took_us;
    QM_EACH_IN (const qm_carrier_step, step, l->steps)
        f->storage_us += (uint64_t) step->us;
    f->pause_us = f->save_us + f->storage_us + f->restore_us;
}

/* As converge.c would decide after the first pass. */
static void
forecast_live(const qm_move_survey *l, qm_forecast *f)
{
    const qm_params *params = qm__vm_params(l->target);
    uint64_t limit = params->downtime_limit_ms * (uint64_t) QM_MS, goal;
    unsigned usage = l->load.usage > 0 ? l->load.usage : QM_SHARE_ALL, share;
    qm_throttle_load load = {
        .bandwidth = f->rate,
        .dirty_rate = l->load.dirty_rate,
        .remaining = MIN(MIN(f->bytes, l->needs->memory),
                         l->load.dirty_rate * (f->took_us / QM_MS) / 1000),
        .budget = UINT64_MAX};

    f->pause_us = l->pause_us > 0 ? l->pause_us : LIVE_PAUSE;
    goal = l->load.known ? qm__throttle_goal(&load) : 0;
    if (goal == 0)
        return;
    share =
        qm__throttle_share(usage, load.dirty_rate, goal, params->max_throttle);
    f->throttle = qm__throttle_percent(share);
    f->diverges = load.dirty_rate * MIN(share, usage) / usage >= f->rate;
    f->pause_us = f->diverges
                      ? (uint64_t) qm__transfer_time(load.remaining, f->rate)
                      : MIN(f->pause_us, limit);
}

/* A paused guest is copied at full speed, and so is one that does not converge
 * within the limit. */
static void
apply_limit(const qm_move_survey *l, qm_forecast *f)
{
    qm_forecast slow = *f;

    slow.rate = qm__params_speed(qm__vm_params(l->target), l->node_speed, 1);
    if (slow.rate == 0 || slow.rate >= f->rate ||
        (f->method != QM_METHOD_LIVE && f->method != QM_METHOD_QUICK))
        return;
    slow.limited = true;
    slow.took_us = slow.bytes * QM_S / slow.rate;
    if (f->method == QM_METHOD_LIVE) {
        forecast_live(l, &slow);
        slow.pause_us += f->restores_later ? f->took_us : 0;
    }
    if (!slow.diverges)
        *f = slow;
}

/* As the transports choose on the source. */
static void
choose_copy(const qm_move_survey *l, qm_forecast *f)
{
    g_autofree char *why = NULL;

    if (l->paused != NULL)
        why = g_strdup(l->paused);
    else if (qm__vm_params(l->target)->mode == QM_MODE_QUICK)
        why = g_strdup("as requested");
    else if (l->transport->uses_image)
        why = qm__room_why_not_live(l->info.image_capacity, l->dom->memory);
    f->method = l->paused != NULL ? QM_METHOD_PAUSED
                : why != NULL     ? QM_METHOD_QUICK
                                  : QM_METHOD_LIVE;
    g_strlcpy(f->why, why != NULL ? why : "", sizeof f->why);
}

static void
choose_method(const qm_move_survey *l, const GPtrArray *effects, qm_forecast *f)
{
    bool stopped = l->steps != NULL;

    QM_EACH_IN (const qm_effect, e, effects) {
        if (g_strcmp0(e->resource, l->target->resource) != 0)
            continue;
        if (e->reboot != NULL) {
            f->method = QM_METHOD_REBOOT;
            g_strlcpy(f->why, e->reboot, sizeof f->why);
            return;
        }
        stopped |= e->kind == QM_EFFECT_MOVE || e->kind == QM_EFFECT_START;
    }
    if (stopped)
        f->method = QM_METHOD_SAVE;
    else
        choose_copy(l, f);
}

const char *
qm__method_name(qm_method method)
{
    static const char *const names[] = {[QM_METHOD_LIVE] = "live",
                                        [QM_METHOD_QUICK] = "quick",
                                        [QM_METHOD_PAUSED] = "paused",
                                        [QM_METHOD_SAVE] = "save",
                                        [QM_METHOD_REBOOT] = "reboot"};

    return names[method];
}

void
qm__forecast_move(const qm_move_survey *l, const char *node,
                  const GPtrArray *effects, qm_forecast *ret)
{
    *ret = (qm_forecast){0};
    choose_method(l, effects, ret);
    if (ret->method == QM_METHOD_REBOOT)
        return;
    ret->bytes = l->bytes > 0 ? l->bytes : l->needs->memory;
    find_rate(l, node, ret);
    ret->took_us = ret->bytes * QM_S / ret->rate;
    if (ret->method == QM_METHOD_SAVE)
        forecast_save(l, ret);
    else if (ret->method == QM_METHOD_LIVE)
        forecast_live(l, ret);
    else if (ret->method == QM_METHOD_QUICK && l->pause_us > 0 && l->rate > 0)
        ret->pause_us = (uint64_t) ((double) l->pause_us * (double) l->rate /
                                    (double) ret->rate);
    else
        ret->pause_us = ret->took_us;
    /* Without quickmigd there, the restore begins only after the save. */
    ret->restores_later =
        ret->method != QM_METHOD_SAVE && l->transport->uses_image &&
        qm__told_get(l->told, node, QM_TOLD_FACTS, NULL) == NULL;
    if (ret->restores_later)
        ret->pause_us += ret->took_us;
    apply_limit(l, ret);
}

char *
qm__move_survey_refusal(const qm_move_survey *l, const char *node)
{
    const qm_params *params = qm__vm_params(l->target);
    qm_forecast f;

    if (l->blocker != NULL)
        return g_strconcat("it cannot be migrated: ", l->blocker, NULL);
    qm__forecast_move(l, node, NULL, &f);
    if (!params->keep_downtime_limit || params->mode == QM_MODE_QUICK ||
        (f.method == QM_METHOD_LIVE && !f.restores_later) || l->suspended)
        return NULL;
    return g_strdup_printf(
        "the downtime would exceed %u ms (%s), and on_downtime_exceeded=cancel",
        params->downtime_limit_ms,
        f.method == QM_METHOD_LIVE ? "the destination has no quickmigd"
                                   : f.why);
}

const char *
qm__move_survey_obstacle(const qm_move_survey *l, const char *node,
                         bool *ret_doubt)
{
    const char *unfit;

    *ret_doubt = false;
    if (!qm__told_is_online(l->told, node))
        return "offline, or in standby";
    if (l->bound != NULL && strcmp(l->bound_to, node) != 0)
        return l->bound;
    if (l->planner == NULL)
        return NULL;
    unfit = g_strcmp0(l->where, node) != 0
                ? qm__planner_unfit(l->planner, l->target->resource, node)
                : NULL;
    return unfit != NULL
               ? unfit
               : qm__told_reason(l->told, node, l->target->resource, ret_doubt);
}
