/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Checks a migration and predicts its cost.  Changes nothing.
 */
#include "config.h"
#include "base/units.h"
#include "boot-watch.h"
#include "virt/virt-migrate.h"
#include "virt/vm-bound.h"
#include "domain/hardware.h"
#include "image/room.h"
#include "move-plan.h"
#include "ops/diagnose/share-status.h"
#include "ops/plan/reboots.h"
#include "pacemaker/cib.h"

static void add_check(qm_move_plan *p, const char *what, bool ok,
                      const char *format, ...) G_GNUC_PRINTF(4, 5);

static void
add_check(qm_move_plan *p, const char *what, bool ok, const char *format, ...)
{
    qm_plan_check c = {what, ok, NULL};
    va_list ap;

    va_start(ap, format);
    c.text = g_strdup_vprintf(format, ap);
    va_end(ap);
    g_array_append_val(p->checks, c);
}

static void
free_check(gpointer c)
{
    g_free(((qm_plan_check *) c)->text);
}

static GArray *
new_checks(void)
{
    return qm__items_new(sizeof(qm_plan_check), free_check);
}

static guint
failures(const qm_move_plan *p)
{
    guint n = 0;

    for (guint i = 0; i < p->checks->len; i++)
        n += !g_array_index(p->checks, qm_plan_check, i).ok;
    return n;
}

static bool
simulate(const qm_op_context *ctx, qm_move_plan *p, GError **error)
{
    const qm_move_survey *l = &p->survey;
    const qm_move_query query = {.vm = l->target->resource, .node = p->target};

    if (l->next_effects != NULL)
        p->effects = g_ptr_array_ref(l->next_effects);
    else if (!qm__plan_move(l->planner, &query, &p->effects, error))
        return false;
    qm__effects_find_reboots(ctx, p->effects, true);
    return true;
}

/* What the agent would answer to migrate_to. */
static void
check_migration(qm_move_plan *p)
{
    g_autofree char *why = qm__move_survey_refusal(&p->survey, p->target);

    if (why != NULL)
        add_check(p, "mode", false, "%s", why);
    else if (p->survey.dom->bound != NULL)
        add_check(p, "mode", true, "in doubt: its migration may fail: %s",
                  p->survey.dom->bound);
}

static void
check_pacemaker(qm_move_plan *p)
{
    const qm_move_survey *l = &p->survey;
    const char *vm = l->target->resource;
    /* The effects include the destination's objection. */
    bool unfit = qm__planner_unfit(l->planner, vm, p->target) != NULL;
    guint failed = failures(p);
    g_autofree char *harm = qm__effects_harm(p->effects);
    const qm_effect *own = qm__effects_last(p->effects, vm);

    p->can_force = harm != NULL && failed <= (unfit ? 1 : 0) &&
                   qm__effects_can_force(p->effects, vm);
    if (failed > 0 && (own == NULL || own->impact == QM_IMPACT_HARMFUL))
        return; /* another check has reported it */
    add_check(p, "pacemaker", harm == NULL, "%s",
              harm != NULL ? harm
              : own != NULL && own->kind == QM_EFFECT_MOVE
                  ? "no live migration: it is down between its stop here and "
                    "its start there"
                  : "would migrate it there");
}

static void
check_direct(qm_move_plan *p, const qm_params *params)
{
    const char *vm = p->survey.target->resource;
    const char *uri = params->migration_uri;

    if (uri == NULL ||
        (params->image_secret != NULL && !qm__migration_uri_is_encrypted(uri)))
        add_check(
            p, "mode", false,
            "%s; run: quickmig set %s migration_uri=qemu+ssh://%%n/system",
            uri != NULL
                ? "with an image_secret, migration_uri must use TLS or SSH"
                : "direct migration needs a migration_uri",
            vm);
}

/* Can its memory get there? */
static void
check_transport(const qm_op_context *ctx, qm_move_plan *p)
{
    const qm_move_survey *l = &p->survey;
    const char *vm = l->target->resource;
    uint64_t room = l->info.image_capacity;
    uint64_t wanted = qm__room_to_save(l->needs->memory);
    g_autofree char *has = qm__bytes(room), *needs = qm__bytes(wanted);
    const qm_params *params = qm__vm_params(l->target);
    bool imageless = !l->transport->uses_image;

    if (qm__params_need_uri(params))
        check_direct(p, params);
    if (room >= wanted || imageless ||
        (vm != NULL && qm__moves_by_booting(ctx, vm)))
        add_check(p, "vault", true, "%s for the saved state%s", has,
                  room >= wanted ? ""
                  : imageless    ? ": not needed for direct migration"
                                 : ": not needed, because it is rebooted");
    else
        add_check(p, "vault", false,
                  "%s for the saved state: too little for its memory, which "
                  "needs %s; free space, or make the vault larger",
                  has, needs);
}

/* A libvirt that hangs here must not hold up a move. */
static char *
local_network(const qm_move_survey *l)
{
    return qm__local_network_text(l->target->hypervisor, l->dom,
                                  qm__deadline_in(2 * QM_S));
}

static void
check_all(const qm_op_context *ctx, qm_move_plan *p)
{
    const qm_move_survey *l = &p->survey;
    bool doubt;
    const char *why = qm__move_survey_obstacle(l, p->target, &doubt);
    bool runs = l->record.state == QM_STATE_RUNNING;
    bool told = qm__told_get(l->told, p->target, QM_TOLD_FACTS, NULL) != NULL;
    g_autofree char *network = local_network(l);
    g_autoptr(GError) stalled = NULL;

    add_check(p, "resource", l->target->resource != NULL, "%s",
              l->target->resource != NULL ? l->target->resource
                                          : "not a resource of this cluster");
    add_check(p, "state", runs, "%s%s%s", qm_state_name(l->record.state),
              l->where != NULL ? " on " : "", l->where != NULL ? l->where : "");
    add_check(p, "target",
              (why == NULL || doubt) && g_strcmp0(p->target, l->where) != 0,
              "%s: %s%s", p->target, doubt ? "in doubt: " : "",
              why != NULL                           ? why
              : g_strcmp0(p->target, l->where) == 0 ? "it runs there already"
              : told                                ? "it may run there"
                     : "nothing is known of it: is quickmigd running there?");
    check_transport(ctx, p);
    if (l->target->resource != NULL &&
        !qm__require_file_server(ctx, l->target->resource, &stalled))
        add_check(p, "storage", false, "%s", stalled->message);
    if (network != NULL)
        add_check(p, "network", true, "%s", network);
    QM_EACH_STRING (address, l->displays) {
        g_autofree char *text = qm__display_text(address);

        add_check(p, "display", true, "%s", text);
    }
}

static bool
choose(qm_move_plan *p, const char *node, GError **error)
{
    if (node == NULL && !qm__move_survey_choose(&p->survey, error))
        return false;
    p->target = node != NULL ? node : p->survey.next;
    if (p->target != NULL &&
        g_strv_contains(qm__told_nodes(p->survey.told), p->target))
        return true;
    return qm__fail(error, QM_ERROR_NOT_FOUND, "%s",
                    p->target != NULL
                        ? "no node of this cluster has that name"
                        : "no other node can run it: see quickmig hosts");
}

/* NULL: its load is not measured. */
static qm_peer *
ask_for_load(const qm_move_survey *l)
{
    if (l->record.state != QM_STATE_RUNNING || l->target->resource == NULL ||
        !qm__told_has_daemon(l->told, l->where))
        return NULL;
    return qm__guest_load_ask(l->record.owner.id, l->info.uuid,
                              l->target->resource);
}

bool
qm__op_plan(const qm_op_context *ctx, const char *vm, const char *node,
            const char *mode, qm_move_plan *ret, GError **error)
{
    g_autoptr(qm_peer) asked = NULL;

    ret->checks = new_checks();
    if (!qm__move_survey_read(ctx, vm, true, &ret->survey, error) ||
        !choose(ret, node, error))
        return false;
    if (ret->survey.record.state == QM_STATE_RUNNING &&
        ret->survey.planner != NULL && !simulate(ctx, ret, error))
        return false;
    qm__move_survey_set_mode(&ret->survey, mode);
    qm__move_survey_query_qemu(ctx, &ret->survey);
    asked = ask_for_load(&ret->survey);
    check_all(ctx, ret);
    if (qm__effects_migrate(ret->effects, ret->survey.target->resource))
        check_migration(ret);
    if (ret->effects != NULL)
        check_pacemaker(ret);
    ret->survey.load = qm__guest_load_receive(asked, ret->survey.info.uuid);
    qm__forecast_move(&ret->survey, ret->target, ret->effects, &ret->forecast);
    ret->possible = failures(ret) == 0;
    return true;
}

static bool
refuse_if_failed(const qm_move_plan *p, const char *vm, GError **error)
{
    QM_EACH_ITEM (const qm_plan_check, c, p->checks)
        if (!c->ok)
            return qm__refuse(error, "%s stays on %s: %s: %s", vm,
                              p->survey.where, c->what, c->text);
    return true;
}

bool
qm__move_plan_require(const qm_op_context *ctx, const char *vm,
                      const char *node, const char *mode, GError **error)
{
    g_auto(qm_move_plan) p = {.target = node, .checks = new_checks()};
    g_autoptr(GError) unreadable = NULL;
    g_autofree char *network = NULL;

    /* It may be mounted only on a node that has no quickmigd. */
    if (!qm__move_survey_read(ctx, vm, false, &p.survey, &unreadable))
        return true;
    if (p.survey.record.state != QM_STATE_RUNNING)
        return qm__refuse(error,
                          "%s cannot be moved now: it is %s; see "
                          "quickmig jobs",
                          vm, qm_state_name(p.survey.record.state));
    network = local_network(&p.survey);
    if (network != NULL)
        qm__op_warn(ctx, "%s: %s", vm, network);
    qm__move_survey_set_mode(&p.survey, mode);
    check_transport(ctx, &p);
    return refuse_if_failed(&p, vm, error);
}

static bool
check_effect(const qm_op_context *ctx, const qm_effect *e, GError **error)
{
    g_auto(qm_move_plan) p = {.target = e->to, .checks = new_checks()};

    if (!qm__move_survey_read(ctx, e->resource, false, &p.survey, NULL) ||
        !qm__same(p.survey.target->resource, e->resource) ||
        p.survey.record.state != QM_STATE_RUNNING)
        return true;
    qm__move_survey_query_qemu(ctx, &p.survey);
    check_transport(ctx, &p);
    check_migration(&p);
    return refuse_if_failed(&p, e->resource, error);
}

bool
qm__migrations_require(const qm_op_context *ctx, const GPtrArray *effects,
                       GError **error)
{
    g_autoptr(qm_read_cache) cache = qm__read_cache_begin();

    QM_EACH_IN (const qm_effect, e, effects)
        if (e->kind == QM_EFFECT_MIGRATE && e->vm &&
            !check_effect(ctx, e, error))
            return false;
    return true;
}

void
qm__move_plan_clear(qm_move_plan *p)
{
    g_clear_pointer(&p->checks, g_array_unref);
    g_clear_pointer(&p->effects, g_ptr_array_unref);
    qm__move_survey_clear(&p->survey);
}
