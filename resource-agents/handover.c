/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig-handover ACTION RESOURCE SECONDS [PARAMETER=VALUE]...
 *
 * What "quickmig protect" and "quickmig unprotect" do to a running guest, in a
 * process of its own: it goes on to its end when the command is interrupted,
 * or killed.  Without parameters it reads those of the resource.  Prints where
 * the guest is afterwards, also if it failed: plain (libvirt's), gated
 * (quickmig's), saved (in its vault) or nowhere; and how long it was paused, in
 * µs.
 *
 * A repeated command's helper waits until that of the killed one has ended.
 */
#include "config.h"
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include "agent.h"
#include "base/harden.h"
#include "base/log.h"
#include "pacemaker/cib.h"
#include "engine/action/adopt.h"
#include "engine/action/in-place.h"
#include "engine/local.h"

#define GATES_AT_MOST (15 * QM_S)

typedef struct {
    const char *action, *resource;
    char **given; /* PARAMETER=VALUE */
    int64_t timeout_ms;
    int64_t pause_us;
    qm_config *config;
    qm_engine *engine;
    qm_lock *lock; /* held across all steps; taken before the VM's lock */
} handover;

static void
on_report(void *opaque, const char *step, const char *text)
{
    const handover *h = opaque;

    qm__notice("%s: %s: %s", h->action, step, text);
}

static bool
read_params(handover *h, GError **error)
{
    if (*h->given == NULL)
        return qm__cluster_config(h->resource, qm__deadline_in(20 * QM_S),
                                  &h->config, error);
    h->config = qm__config_new(h->given, "");
    return qm__config_check_vault(h->config, error);
}

static bool
take_lock(handover *h, GError **error)
{
    const uint8_t *uuid = qm__engine_uuid(h->engine);
    g_autofree char *path = qm__vm_path(uuid, QM_HANDOVER_LOCK);

    return qm__runtime_prepare(uuid, error) &&
           qm__lock_take(path, "handover", qm__engine_timeouts(h->engine)->work,
                         &h->lock, error);
}

/* Each step has an engine of its own, and all of the time. */
static bool
open_engine(handover *h, GError **error)
{
    qm__engine_free(h->engine);
    h->engine = qm__engine_new(
        &(qm_engine_setup){.params = qm__config_params(h->config),
                           .action = h->action,
                           .resource = h->resource,
                           .timeout_ms = h->timeout_ms,
                           .report = on_report,
                           .report_opaque = h,
                           .names_log = true});
    return qm__engine_open(h->engine, error);
}

static bool
step(handover *h, bool (*what)(qm_engine *, GError **), GError **error)
{
    bool ok = open_engine(h, error) && what(h->engine, error);

    h->pause_us += qm__engine_pause(h->engine);
    return ok;
}

static bool
find(handover *h, qm_guest *ret_guest, GError **error)
{
    return open_engine(h, error) &&
           qm__engine_find_guest(h->engine, ret_guest, error);
}

/* The same, but the record no longer claims a guest that this node has lost. */
static bool
find_recovered(handover *h, qm_guest *ret_guest, GError **error)
{
    return find(h, ret_guest, error) && (*ret_guest != QM_GUEST_NOWHERE ||
                                         step(h, qm__engine_recover, error));
}

/* It is saved, and does not go on behind gates here: without them it may. */
static bool
give_back(handover *h, GError *why, GError **error)
{
    g_autoptr(GError) also = NULL;

    qm__error("%s: %s", h->action, why->message);
    if (step(h, qm__engine_let_go, &also))
        g_propagate_prefixed_error(error, why,
                                   "it keeps running under libvirt: ");
    else
        g_propagate_prefixed_error(
            error, why,
            "its memory is kept in its vault (%s): ", also->message);
    return false;
}

/* The guest stands still, and may go on without gates: so they are not waited
 * for as long as in a start. */
static bool
go_on(qm_engine *e, GError **error)
{
    qm__engine_wait_for_storage(e, MIN(qm__engine_timeouts(e)->storage,
                                       qm__deadline_in(GATES_AT_MOST)));
    return qm__engine_go_on(e, error);
}

static bool
take_in(handover *h, GError **error)
{
    GError *why = NULL;
    qm_guest guest;

    if (!find_recovered(h, &guest, error) ||
        (guest == QM_GUEST_PLAIN && !qm__engine_is_saved(h->engine) &&
         !step(h, qm__engine_adopt, error)))
        return false;
    return step(h, go_on, &why) || give_back(h, why, error);
}

static bool
put_by(handover *h, GError **error)
{
    qm_guest guest;

    return find_recovered(h, &guest, error) &&
           step(h,
                guest == QM_GUEST_PLAIN && !qm__engine_is_saved(h->engine)
                    ? qm__engine_adopt
                    : qm__engine_put_by,
                error);
}

static bool
look(handover *h, GError **error)
{
    return true; /* that is done in any case */
}

static const struct {
    const char *name;
    bool (*run)(handover *h, GError **error); /* NULL: it has one step */
    bool (*step)(qm_engine *e, GError **error);
} actions[] = {
    {"look", .run = look},
    {"take-in", .run = take_in},
    {"put-by", .run = put_by},
    {"let-go", .step = qm__engine_let_go},
    {"release", .step = qm__engine_release},
    {"recover", .step = qm__engine_recover},
    {"adopt", .step = qm__engine_adopt_in_place},
    {"leave", .step = qm__engine_leave_in_place},
};

static const char *
where(handover *h)
{
    g_autoptr(GError) why = NULL;
    qm_guest guest;

    if (!find(h, &guest, &why)) {
        qm__error("%s: %s", h->action, why->message);
        return "unknown";
    }
    /* What is left of a guest that was saved does not count. */
    if (qm__engine_is_saved(h->engine))
        return "saved";
    return guest == QM_GUEST_PLAIN   ? "plain"
           : guest == QM_GUEST_GATED ? "gated"
                                     : "nowhere";
}

static int
run(handover *h)
{
    g_autoptr(GError) error = NULL;
    bool ok = false;

    for (size_t i = 0; i < G_N_ELEMENTS(actions); i++)
        if (strcmp(actions[i].name, h->action) == 0)
            ok = read_params(h, &error) && open_engine(h, &error) &&
                 take_lock(h, &error) &&
                 (actions[i].run != NULL ? actions[i].run(h, &error)
                                         : step(h, actions[i].step, &error));
    if (!ok && error == NULL)
        g_set_error(&error, QM_ERROR, QM_ERROR_INVALID, "unknown action %s",
                    h->action);
    if (!ok) {
        qm__error("%s: %s", h->action, error->message);
        (void) fprintf(stderr, "%s\n", error->message);
    }
    if (h->config != NULL)
        (void) printf("%s %" PRIi64 "\n", where(h), h->pause_us);
    qm__engine_free(h->engine);
    g_clear_pointer(&h->lock, qm__lock_release);
    qm__config_unref(h->config);
    return ok ? 0 : 1;
}

int
main(int argc, char **argv)
{
    handover h = {0};

    qm__no_dumps();
    (void) signal(SIGPIPE, SIG_IGN);
    (void) setsid(); /* Ctrl-C is for the command alone */
    if (argc < 4) {
        (void) fprintf(stderr,
                       "usage: %s ACTION RESOURCE SECONDS "
                       "[PARAMETER=VALUE]...\n",
                       argv[0]);
        return 2;
    }
    h.action = argv[1];
    h.resource = argv[2];
    h.timeout_ms =
        (int64_t) MIN(g_ascii_strtoull(argv[3], NULL, 10), 86400) * 1000;
    h.given = argv + 4;
    qm__log_init("quickmig-handover", FALSE);
    return run(&h);
}
