/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Checks a migration and predicts its cost.  Changes nothing.
 */
#include "config.h"
#include "base/timeouts.h"
#include "base/units.h"
#include "hardware.h"
#include "image/room.h"
#include "move-plan.h"

#define PREVIEW (20 * QM_S)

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

static bool
all_ok(const qm_move_plan *p)
{
    for (guint i = 0; i < p->checks->len; i++)
        if (!g_array_index(p->checks, qm_plan_check, i).ok)
            return false;
    return true;
}

/* Uses Pacemaker's own simulator, instead of guessing its rules. */
static void
check_preview(qm_move_plan *p)
{
    const char *resource = p->survey.target->resource;

    if (!qm__preview_move(resource, p->target, qm__deadline_in(PREVIEW),
                          &p->preview, &p->preview_error))
        return;
    if (p->preview.own == NULL && !all_ok(p))
        return; /* another check has reported it */
    add_check(p, "pacemaker", p->preview.arrives || p->preview.restarts, "%s",
              p->preview.arrives       ? "would migrate it there"
              : p->preview.restarts    ? "would stop it, and start it there"
              : p->preview.own != NULL ? p->preview.own
                                       : "would leave it where it is: see its "
                                         "constraints");
}

static void
check_all(qm_move_plan *p)
{
    const qm_move_survey *l = &p->survey;
    bool doubt;
    const char *why = qm__move_survey_obstacle(l, p->target, &doubt);
    bool runs = l->record.state == QM_STATE_RUNNING;
    bool told = qm__told_get(l->told, p->target, QM_TOLD_FACTS, NULL) != NULL;
    uint64_t room = l->info.image_capacity;
    uint64_t wanted = qm__room_to_save(l->needs->memory);
    g_autofree char *has = qm__bytes(room);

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
    add_check(p, "vault", room >= wanted, "%s for the saved state%s", has,
              room >= wanted ? "" : ": too little for its memory");
    for (char **address = l->displays; *address != NULL; address++) {
        g_autofree char *text = qm__display_text(*address);

        add_check(p, "display", true, "%s", text);
    }
    if (runs && l->target->resource != NULL)
        check_preview(p);
}

static bool
choose(qm_move_plan *p, const char *node, GError **error)
{
    p->target = node != NULL ? node : p->survey.next;
    if (p->target != NULL &&
        g_strv_contains(qm__told_nodes(p->survey.told), p->target))
        return true;
    g_set_error(error, QM_ERROR, QM_ERROR_NOT_FOUND, "%s",
                p->target != NULL
                    ? "no node of this cluster has that name"
                    : "no other node can run it: see quickmig hosts");
    return false;
}

bool
qm__op_plan(const qm_op_context *ctx, const char *vm, const char *node,
            qm_move_plan *ret, GError **error)
{
    ret->checks = g_array_new(FALSE, FALSE, sizeof(qm_plan_check));
    g_array_set_clear_func(ret->checks, free_check);
    if (!qm__move_survey_read(ctx, vm, &ret->survey, error) ||
        !choose(ret, node, error))
        return false;
    check_all(ret);
    qm__forecast_move(&ret->survey, ret->target, &ret->forecast);
    ret->possible = all_ok(ret);
    return true;
}

void
qm__move_plan_clear(qm_move_plan *p)
{
    g_clear_pointer(&p->checks, g_array_unref);
    qm__preview_clear(&p->preview);
    g_clear_error(&p->preview_error);
    qm__move_survey_clear(&p->survey);
}
