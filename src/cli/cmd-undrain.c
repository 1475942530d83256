/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig undrain: a node takes VMs again, and gets those back that a drain
 * took away.  What Pacemaker brings back by itself is not moved twice, and what
 * was stopped meanwhile stays so.
 */
#include "config.h"
#include <string.h>
#include "ops/resource-defaults.h"
#include "base/timeouts.h"
#include "cli.h"
#include "pacemaker/carrier.h"
#include "pacemaker/placement.h"
#include "pacemaker/rest.h"
#include "pacemaker/drain-record.h"
#include "fleet.h"
#include "ops/resource-wait.h"
#include "standby.h"

#define CALL (20 * QM_S)
/* For what Pacemaker moves by itself: as it is, and for each VM. */
#define REST     (60 * QM_S)
#define REST_ONE (30 * QM_S)

typedef struct {
    const cli_options *o;
    const char *node;
    GStrv noted;            /* what ran there */
    GPtrArray *stayed;      /* resources that run elsewhere all the same */
    cli_fleet fleet, along; /* the latter with storage that moves */
    unsigned moved;
    bool up; /* it can take VMs now, as far as was asked */
} undrain;

static bool
is_up(const undrain *u, const char *state)
{
    qm_placement at = {0};
    qm_place place = {0};

    return qm__placement_parse_status(state, "", u->node, &at, &place, NULL) &&
           place.found && place.online && !place.standby && !place.unusable;
}

/* All VMs on one storage come with the first of them. */
static void
add_along(undrain *u, const char *resource, const GPtrArray *carriers,
          GPtrArray *coming)
{
    const char *with = ((const qm_carrier *) carriers->pdata[0])->id;

    if (g_ptr_array_find_with_equal_func(coming, with, g_str_equal, NULL))
        return;
    g_ptr_array_add(coming, g_strdup(with));
    cli_fleet_add(&u->along, resource, u->node);
}

static void
plan(undrain *u, xmlNode *cib, const char *state)
{
    g_autoptr(GPtrArray) coming = g_ptr_array_new_with_free_func(g_free);

    for (char **id = u->noted; *id != NULL; id++) {
        g_autoptr(GPtrArray) carriers = NULL;

        if (qm__resource_location(state, *id, u->node) != QM_IS_ELSEWHERE)
            continue;
        carriers = qm__carriers_of(cib, *id);
        if (carriers->len > 0)
            add_along(u, *id, carriers, coming);
        else
            cli_fleet_add(&u->fleet, *id, u->node);
    }
}

/* Those that did not come are noted still: they can be tried again. */
static bool
bring_back(undrain *u, xmlNode *cib, GError **error)
{
    g_autofree char *before = NULL, *state = NULL, *after = NULL;
    bool done;

    if (!qm__placement_query(qm__deadline_in(CALL), &before, error))
        return false;
    u->up = is_up(u, before);
    if (!u->up) {
        (void) qm__drain_count_returned(u->noted, u->node, before, before,
                                        u->stayed);
        return true;
    }
    /* If it does not come to rest, the moves will say what is wrong. */
    (void) qm__cluster_await_rest(
        qm__deadline_in(REST + g_strv_length(u->noted) * REST_ONE), NULL);
    if (!qm__placement_query(qm__deadline_in(CALL), &state, error))
        return false;
    plan(u, cib, state);
    done = cli_fleet_go(&u->fleet, cli_fleet_parallel(u->o)) &&
           cli_fleet_go(&u->along, 1);
    if (!qm__placement_query(qm__deadline_in(CALL), &after, error))
        return false;
    u->moved =
        qm__drain_count_returned(u->noted, u->node, before, after, u->stayed);
    if (!qm__drain_record_write(cib, u->node, u->stayed, true, error))
        return false;
    if (done)
        return true;
    g_set_error(error, QM_ERROR, QM_ERROR_CANCELLED,
                "interrupted: %s takes VMs again, and %u of them are elsewhere",
                u->node, u->stayed->len);
    return false;
}

static void
print_json(const undrain *u, GString *out)
{
    g_autoptr(JsonBuilder) b = json_builder_new();

    json_builder_begin_object(b);
    cli_json_string(b, "node", u->node);
    cli_json_number(b, "moved", u->moved);
    json_builder_set_member_name(b, "stayed");
    json_builder_begin_array(b);
    for (guint i = 0; i < u->stayed->len; i++)
        json_builder_add_string_value(b, u->stayed->pdata[i]);
    json_builder_end_array(b);
    json_builder_end_object(b);
    cli_json_print(b, out);
}

static void
print(const undrain *u, GString *out)
{
    if (u->o->json) {
        print_json(u, out);
        return;
    }
    g_string_append_printf(out, "%s takes VMs again%s", u->node,
                           u->up ? "" : " when it is up");
    if (u->moved > 0)
        g_string_append_printf(out, "; %u came back", u->moved);
    g_string_append_c(out, '\n');
}

static bool
judge(const undrain *u, GError **error)
{
    if (u->stayed->len == 0)
        return true;
    if (!u->up)
        return cli_refuse(error,
                          "%u VMs that ran on %s can't come back before it is "
                          "up: then quickmig undrain %s",
                          u->stayed->len, u->node, u->node);
    return cli_refuse(
        error, "%u VMs that ran on %s did not come back, %s first",
        u->stayed->len, u->node, (const char *) u->stayed->pdata[0]);
}

static bool
carry_out(undrain *u, GString *out, GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *cib;

    if (!qm__cib_load(cli_deadline(u->o), &doc, &cib, error))
        return false;
    u->noted = qm__drain_record_read(cib, u->node);
    if (u->o->stay
            ? !qm__drain_record_write(cib, u->node, u->stayed, true, error)
            : u->noted[0] != NULL && !bring_back(u, cib, error))
        return false;
    print(u, out);
    return judge(u, error);
}

bool
cli_undrain(const cli_options *o, GString *out, GError **error)
{
    undrain u = {.o = o, .node = o->args[0], .up = true};
    bool ok;

    if (!cli_check_node(o, error) ||
        !qm__node_set_standby(u.node, false, error))
        return false;
    u.stayed = g_ptr_array_new();
    cli_fleet_init(&u.fleet, o);
    cli_fleet_init(&u.along, o);
    ok = carry_out(&u, out, error);
    cli_fleet_clear(&u.fleet);
    cli_fleet_clear(&u.along);
    g_ptr_array_unref(u.stayed);
    g_strfreev(u.noted);
    return ok;
}
