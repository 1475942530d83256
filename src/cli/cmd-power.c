/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig start, stop, shutdown, poweroff and reboot.  All of them only ask:
 * Pacemaker starts and stops the VM.
 *
 * A reboot is a clean shutdown and a cold boot on the same node: so it takes up
 * what was changed in the VM's XML, and works from any node.  Pacemaker is told
 * so for a limited time (pacemaker/temporary.h): if this command dies half-way,
 * the VM is started all the same.
 */
#include "config.h"
#include <poll.h>
#include <string.h>
#include "advice.h"
#include "base/cause.h"
#include "base/timeouts.h"
#include "cli.h"
#include "cluster-calls.h"
#include "pacemaker/cib-read.h"
#include "pacemaker/rest.h"
#include "engine/stop-request.h"
#include "pacemaker/temporary.h"
#include "interrupt.h"
#include "move-along.h"
#include "protect.h"
#include "status.h"
#include "target-role.h"

#define CALL    (20 * QM_S)
#define LOOK_MS 700
#define REST    (5 * QM_S) /* for one look at what Pacemaker wants */
#define RELOAD  (60 * QM_S)

typedef struct {
    const cli_options *o;
    cli_target *target;
    const char *id; /* of the resource */
    char *name;     /* of the VM */
    qm_placement at;
    qm_record record;
    bool known; /* the record is: its vault can be read */
    int64_t began, deadline;
    char *said;
} power;

/* --- looking ------------------------------------------------------------- */

static bool
is_nowhere(const power *p)
{
    return (p->at.nodes == NULL || p->at.nodes[0] == NULL) &&
           p->at.pending == NULL;
}

/* Pacemaker's start succeeds only when the guest runs; the vault may be on
 * storage that this node does not have. */
static bool
runs(const power *p)
{
    return p->at.nodes != NULL && g_strv_length(p->at.nodes) == 1 &&
           p->at.pending == NULL && !p->at.failed &&
           (!p->known || (p->record.state == QM_STATE_RUNNING &&
                          strcmp(p->record.owner.name, p->at.nodes[0]) == 0));
}

/* "saving its memory", "starting on n2"; NULL: nothing goes on. */
static char *
describe(const power *p)
{
    const char *node =
        p->at.nodes != NULL && p->at.nodes[0] != NULL ? p->at.nodes[0] : NULL;
    g_autofree char *doing = NULL;

    if (p->known && p->record.state == QM_STATE_SAVING)
        return g_strdup("its memory is saved");
    if (p->known && p->record.state == QM_STATE_RESTORING)
        return g_strdup("its memory is restored");
    if (p->at.pending == NULL)
        return NULL;
    doing = g_ascii_strdown(p->at.pending, -1);
    return node != NULL ? g_strdup_printf("%s on %s", doing, node)
                        : g_steal_pointer(&doing);
}

static void
say(power *p, const char *what)
{
    if (what == NULL || g_strcmp0(what, p->said) == 0)
        return;
    g_free(p->said);
    p->said = g_strdup(what);
    if (!p->o->json)
        g_printerr("%s: %s\n", p->name, what);
}

static bool
look(power *p, GError **error)
{
    g_autoptr(qm_vault) vault = NULL;
    g_autofree char *doing = NULL;
    qm_place place = {0};

    qm__placement_clear_look(&p->at);
    if (!cli_placement_look(p->id, "", &p->at, &place, error))
        return false;
    p->known = cli_open(p->o, p->target, 0, &vault, NULL) &&
               qm_vault_read_record(vault, &p->record, NULL);
    if (p->name == NULL)
        p->name = g_strdup(p->known ? qm_vault_get_info(vault)->name : p->id);
    if (p->deadline == 0)
        p->deadline =
            p->began +
            (p->known ? cli_vault_time(p->o, vault)
                      : cli_move_time(p->o->move_timeout,
                                      cli_configured_memory(p->o, p->id), 0)) *
                QM_S;
    doing = describe(p);
    say(p, doing);
    return true;
}

static bool
begin(power *p, GError **error)
{
    p->began = qm__now();
    if (!cli_find_target(p->o, p->o->args[0], &p->target, error))
        return false;
    p->id = p->target->resource;
    if (p->id == NULL)
        return cli_refuse(error, "%s is not a resource of this cluster",
                          p->o->args[0]);
    if (!look(p, error))
        return false;
    if (!p->at.managed)
        return cli_refuse(error, "Pacemaker does not manage %s now", p->name);
    cli_interrupt_mind();
    return true;
}

static void
clear(power *p)
{
    cli_target_free(p->target);
    qm__placement_clear_look(&p->at);
    g_free(p->name);
    g_free(p->said);
}

/* --- waiting ------------------------------------------------------------- */

/* Why it does not start. */
static bool
explain(const power *p, GError **error)
{
    g_autoptr(GPtrArray) looks =
        g_ptr_array_new_with_free_func((GDestroyNotify) cli_look_free);
    g_autofree char *why = NULL, *mend = NULL;
    cli_standing standing = {0};
    cli_scene scene;

    g_ptr_array_add(looks, cli_look_new(cli_target_copy(p->target)));
    cli_look_all(p->o, looks);
    if (cli_scene_read(p->o, &scene, NULL))
        cli_standing_read(&scene, looks->pdata[0], qm__deadline_in(CALL),
                          &standing);
    if (standing.down != NULL) {
        why = cli_outage_text(standing.down);
        mend = cli_outage_mend(standing.down);
    }
    cli_standing_clear(&standing);
    cli_scene_clear(&scene);
    return cli_refuse(error, "%s does not start: %s%s%s", p->name,
                      why != NULL ? why : "see crm_mon -1rf",
                      mend != NULL ? ". Then: " : "", mend != NULL ? mend : "");
}

/* Pacemaker has come to rest, and it runs nowhere. */
static bool
is_given_up(power *p)
{
    return is_nowhere(p) &&
           qm__cluster_await_rest_of(
               p->id, MIN(p->deadline, qm__deadline_in(REST)), NULL) &&
           look(p, NULL) && is_nowhere(p);
}

static bool
may_wait(const power *p, GError **error)
{
    if (p->at.blocked)
        return cli_refuse(error,
                          "Pacemaker has given %s up (blocked): crm_mon -1rf "
                          "shows why",
                          p->name);
    if (cli_interrupted()) {
        g_set_error(error, QM_ERROR, QM_ERROR_CANCELLED,
                    "interrupted: Pacemaker goes on with it");
        return false;
    }
    if (!qm__passed(p->deadline))
        return true;
    g_set_error(error, QM_ERROR, QM_ERROR_TIMEOUT,
                "%s is not there in time, and Pacemaker goes on with it: see "
                "quickmig status",
                p->name);
    return false;
}

static bool
await(power *p, bool (*is_there)(const power *), bool start, GError **error)
{
    for (;;) {
        if (!look(p, error))
            return false;
        if (is_there(p))
            return true;
        if (!may_wait(p, error))
            return false;
        if (start && is_given_up(p))
            return explain(p, error);
        (void) poll(NULL, 0, LOOK_MS); /* a sleep: no descriptors */
    }
}

/* --- telling ------------------------------------------------------------- */

static const char *
state_of(const power *p)
{
    return p->known  ? qm_state_name(p->record.state)
           : runs(p) ? qm_state_name(QM_STATE_RUNNING)
                     : NULL;
}

static void
report(const power *p, bool changed, const char *text, GString *out)
{
    g_autoptr(JsonBuilder) b = NULL;

    if (!p->o->json) {
        g_string_append_printf(out, "%s %s\n", p->name, text);
        return;
    }
    b = json_builder_new();
    json_builder_begin_object(b);
    cli_json_string(b, "vm", p->name);
    cli_json_string(b, "resource", p->id);
    cli_json_string(b, "state", state_of(p));
    cli_json_string(b, "node", runs(p) ? p->at.nodes[0] : NULL);
    cli_json_bool(b, "changed", changed);
    cli_json_string(b, "cause", p->known ? p->record.cause : NULL);
    cli_json_number(b, "total_ms", (uint64_t) ((qm__now() - p->began) / QM_MS));
    json_builder_end_object(b);
    cli_json_print(b, out);
}

/* --- start --------------------------------------------------------------- */

/* Nodes on which it has failed are tried again: whoever starts it has mended
 * the cause.  All are probed, in case somebody has started it by hand. */
static bool
forget_failures(const power *p, GError **error)
{
    return qm__resource_refresh(p->id, qm__deadline_in(CALL), error);
}

static bool
bring_up(power *p, GError **error)
{
    qm_record was = p->record;

    if ((is_nowhere(p) && !forget_failures(p, error)) ||
        !cli_role_start(p->o, p->id, error) || !await(p, runs, true, error))
        return false;
    if (was.state == QM_STATE_SAVED)
        cli_warn_cold_boot(p->o, p->target, was.sequence);
    return true;
}

static bool
start(power *p, GString *out, GError **error)
{
    g_autofree char *text = NULL;
    bool before;

    if (!begin(p, error))
        return false;
    before = runs(p);
    if (!cli_role_withdraw(p->o, p->id, p->deadline, error) ||
        !bring_up(p, error))
        return false;
    text = g_strdup_printf("runs on %s%s", p->at.nodes[0],
                           before ? " already" : "");
    report(p, !before, text, out);
    return true;
}

static bool
set_temporary(const power *p, unsigned what, const char *node, GError **error)
{
    return qm__temporary_set(p->id, what, node, cli_deadline(p->o), error);
}

/* --- stop ---------------------------------------------------------------- */

static bool
has_stop_action(const power *p, const char *value)
{
    g_autoptr(xmlDoc) doc = NULL;
    g_autofree char *action = NULL;
    xmlNode *cib, *primitive;

    if (!qm__cib_load(cli_deadline(p->o), &doc, &cib, NULL))
        return false;
    primitive = qm__walk_find(cib, "primitive", p->id);
    if (primitive != NULL)
        action =
            qm__cib_value(cib, primitive, "instance_attributes", "stop_action");
    return strcmp(action != NULL ? action : "save", value) == 0;
}

static char *
describe_stopped(const power *p, bool before)
{
    const char *already = before ? " already" : "";
    g_autofree char *size = cli_bytes(p->record.image_length);

    if (!p->known)
        return g_strdup_printf("is stopped%s", already);
    if (p->record.state == QM_STATE_SAVED)
        return g_strdup_printf(
            "is stopped%s; its memory is saved (%s), and its next start goes "
            "on from there.\nBefore you change or restore its disks, turn it "
            "off: quickmig shutdown %s, or quickmig poweroff %s",
            already, size, p->id, p->id);
    return g_strdup_printf("is off%s: %s", already, p->record.cause);
}

static bool
await_stop(power *p, GError **error)
{
    if (!await(p, is_nowhere, false, error))
        return false;
    if (p->known && cli_has_owner(&p->record))
        return cli_refuse(error,
                          "%s is stopped, but its vault says %s on %s: see "
                          "quickmig status %s",
                          p->name, qm_state_name(p->record.state),
                          p->record.owner.name, p->id);
    return true;
}

static bool
stop(power *p, GString *out, GError **error)
{
    g_autofree char *text = NULL;
    bool before;

    if (!begin(p, error))
        return false;
    before = is_nowhere(p);
    if (!cli_role_withdraw(p->o, p->id, p->deadline, error) ||
        !qm__resource_set(p->id, true, "target-role", "Stopped", error) ||
        !await_stop(p, error))
        return false;
    if (!before && p->known && p->record.state == QM_STATE_OFF &&
        has_stop_action(p, "save"))
        cli_warn("%s: its memory was NOT saved: %s; see the log of the node "
                 "that ran it",
                 p->name, p->record.cause);
    text = describe_stopped(p, before);
    report(p, !before, text, out);
    return true;
}

/* --- shutdown, poweroff -------------------------------------------------- */

static bool
is_saved(const power *p)
{
    return p->known && p->record.state == QM_STATE_SAVED;
}

static void
warn_if_forced(const power *p)
{
    if (p->known && p->record.state == QM_STATE_OFF &&
        qm__cause_of_record(p->record.cause) == QM_CAUSE_POWERED_OFF)
        cli_warn("%s: the guest did not shut down in its time, and was "
                 "switched off",
                 p->name);
}

/* @override: also by stop_action, which every release obeys and which needs no
 * generation.  That takes two CIB updates, so it is the second choice. */
static bool
request_stop(power *p, qm_stop action, bool override, GError **error)
{
    unsigned how = action == QM_STOP_SHUTDOWN ? QM_TEMPORARY_SHUTDOWN
                                              : QM_TEMPORARY_POWEROFF;
    g_autofree char *request = NULL;

    if (action == QM_STOP_SHUTDOWN && is_saved(p)) {
        say(p, "resuming the saved guest so that it can shut down");
        if (!bring_up(p, error)) {
            (void) cli_role_stop(p->o, p->id, NULL, NULL); /* as it was */
            return false;
        }
    }
    if (override && !is_nowhere(p) &&
        (!set_temporary(p, how | QM_TEMPORARY_BRIEF, NULL, error) ||
         !qm__cluster_await_rest_of(
             p->id, MIN(p->deadline, qm__deadline_in(RELOAD)), error))) {
        (void) set_temporary(p, 0, NULL, NULL); /* else it expires */
        return false;
    }
    if (p->known && !is_nowhere(p))
        request = qm__stop_request_new(action, p->record.generation,
                                       g_get_real_time() / QM_S);
    return cli_role_stop(p->o, p->id, request, error) && await_stop(p, error) &&
           cli_role_withdraw(p->o, p->id, p->deadline, error);
}

static bool
discard_memory(power *p, GError **error)
{
    g_autoptr(GString) unused = g_string_new(NULL);
    cli_options confirmed = *p->o;

    confirmed.yes = TRUE;
    return cli_discard(&confirmed, unused, error) && look(p, error);
}

static bool
turn_off(power *p, qm_stop action, GString *out, GError **error)
{
    bool clean = action == QM_STOP_SHUTDOWN, before;
    g_autoptr(qm_vault) vault = NULL;
    g_autofree char *text = NULL;

    if (!begin(p, error))
        return false;
    before = is_nowhere(p) && !is_saved(p);
    if (!request_stop(p, action,
                      !p->known || (clean && has_stop_action(p, "poweroff")),
                      error))
        return false;
    /* An older release ignores the request and saves the guest. */
    if (is_saved(p) && !(clean ? request_stop(p, action, true, error)
                               : discard_memory(p, error)))
        return false;
    if (before && !p->known && !cli_open(p->o, p->target, 0, &vault, error)) {
        g_prefix_error(error,
                       "%s is stopped, but may have saved memory: ", p->name);
        return false;
    }
    if (p->known && p->record.state != QM_STATE_OFF)
        return cli_refuse(error, "%s is %s, not off: see quickmig history %s",
                          p->name, qm_state_name(p->record.state), p->id);
    if (clean && !before)
        warn_if_forced(p);
    text = describe_stopped(p, before);
    report(p, !before, text, out);
    return true;
}

static bool
turn_off_cleanly(power *p, GString *out, GError **error)
{
    return turn_off(p, QM_STOP_SHUTDOWN, out, error);
}

static bool
turn_off_at_once(power *p, GString *out, GError **error)
{
    return turn_off(p, QM_STOP_POWEROFF, out, error);
}

/* --- reboot -------------------------------------------------------------- */

static bool
shut_down(power *p, const char *node, GError **error)
{
    unsigned how = QM_TEMPORARY_SHUTDOWN | QM_TEMPORARY_HERE;

    say(p, "the guest is asked to shut down");
    /* A stop goes by what its resource was told before. */
    if (!set_temporary(p, how, node, error) ||
        !qm__cluster_await_rest_of(
            p->id, MIN(p->deadline, qm__deadline_in(RELOAD)), error) ||
        !set_temporary(p, how | QM_TEMPORARY_STOPPED, node, error) ||
        !await(p, is_nowhere, false, error))
        return false;
    warn_if_forced(p);
    return true;
}

/* In any case it is started again; by Pacemaker, if not by this command. */
static bool
boot(power *p, const char *node, GError **error)
{
    uint64_t generation = p->record.generation;
    bool saved = is_saved(p);

    if (!set_temporary(p, QM_TEMPORARY_HERE, node, error) ||
        !await(p, runs, true, error))
        return false;
    if (saved)
        return cli_refuse(error,
                          "%s was saved instead of shut down, and goes on "
                          "where it was: it was not rebooted",
                          p->name);
    return !p->known || p->record.generation > generation ||
           cli_refuse(error, "%s was not rebooted: see quickmig history %s",
                      p->name, p->id);
}

static bool
reboot(power *p, GString *out, GError **error)
{
    g_autofree char *node = NULL, *text = NULL;
    g_autoptr(GError) why = NULL;
    bool ok;

    if (!begin(p, error))
        return false;
    if (!runs(p))
        return cli_refuse(error, "%s does not run: quickmig start %s", p->name,
                          p->id);
    node = g_strdup(p->at.nodes[0]);
    ok = shut_down(p, node, error) && boot(p, node, error);
    if (!set_temporary(p, 0, NULL, &why))
        cli_warn("settings of this reboot stay for some minutes: %s",
                 why->message);
    if (!ok)
        return false;
    text = g_strdup_printf("was rebooted, and runs on %s", p->at.nodes[0]);
    report(p, true, text, out);
    return true;
}

/* --- commands ------------------------------------------------------------ */

static bool
run(const cli_options *o, bool (*what)(power *, GString *, GError **),
    GString *out, GError **error)
{
    power p = {.o = o};
    bool ok = what(&p, out, error);

    clear(&p);
    return ok;
}

bool
cli_start(const cli_options *o, GString *out, GError **error)
{
    return run(o, start, out, error);
}

bool
cli_stop(const cli_options *o, GString *out, GError **error)
{
    return run(o, stop, out, error);
}

bool
cli_shutdown(const cli_options *o, GString *out, GError **error)
{
    return run(o, turn_off_cleanly, out, error);
}

bool
cli_poweroff(const cli_options *o, GString *out, GError **error)
{
    return run(o, turn_off_at_once, out, error);
}

bool
cli_reboot(const cli_options *o, GString *out, GError **error)
{
    return run(o, reboot, out, error);
}
