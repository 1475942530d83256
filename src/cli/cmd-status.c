/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig status.
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include "cli.h"
#include "engine/definition/disk-sources.h"
#include "ops/diagnose/cluster-status.h"
#include "ops/definition/disk-overrides.h"
#include "ops/diagnose/vm-problems.h"
#include "pacemaker/drain-record.h"
#include "pacemaker/quorum.h"
#include "print.h"
#include "status.h"
#include "cmd-events.h"

/* " by 1 of 2 paths", where there are several. */
static char *
describe_paths(const qm_gate_status *s)
{
    if (s->paths < 2)
        return g_strdup("");
    return s->broken > 0 ? g_strdup_printf(" by %u of %u paths",
                                           s->paths - s->broken, s->paths)
                         : g_strdup_printf(" by %u paths", s->paths);
}

/* "vda open, vdb none, vdc reserved, 1 without" */
static char *
describe_gates(const qm_vm_report *look)
{
    g_autoptr(GString) text = g_string_new(NULL);
    unsigned others = look->ungated_disks;
    bool any = false;

    QM_EACH_IN (const qm_gate_report, gate, look->gates) {
        g_autofree char *paths = describe_paths(&gate->status);

        any = any || gate->runs;
        g_string_append_printf(
            text, "%s%s %s%s%s%s", text->len > 0 ? ", " : "", gate->disk,
            gate->runs ? qm__gate_state_name(gate->status.state) : "none",
            gate->runs && strcmp(gate->status.protocol, "vhost-user") == 0
                ? " vhost-user"
                : "",
            gate->runs && gate->status.unfenced ? " UNFENCED" : "",
            gate->runs ? paths : "");
    }
    if (!any)
        g_string_truncate(text, 0);
    QM_EACH_IN (const char, disk, look->reserved)
        g_string_append_printf(text, "%s%s reserved", text->len > 0 ? ", " : "",
                               disk);
    QM_EACH_IN (const char, disk, look->volumes)
        g_string_append_printf(text, "%s%s LV (fenced per host)",
                               text->len > 0 ? ", " : "", disk);
    others -= MIN(others, look->volumes->len);
    QM_EACH_IN (const qm_fencing_report, r, look->fencing) {
        g_string_append_printf(text, "%s%s %s%s", text->len > 0 ? ", " : "",
                               r->disk, r->kind,
                               r->unfenced != NULL ? " UNFENCED" : "");
        others -= r->unfenced != NULL && others > 0;
    }
    if (others > 0)
        g_string_append_printf(text, "%s%u without", text->len > 0 ? ", " : "",
                               others);
    return g_string_free(g_steal_pointer(&text), FALSE);
}

static const char *
or_dash(const char *text)
{
    return text != NULL && text[0] != '\0' ? text : "-";
}

/* --- for people ---------------------------------------------------------- */

/* The reasons follow the table. */
static char *
describe_failover(const qm_failover_status *f)
{
    if (f == NULL)
        return g_strdup("-");
    if (f->state == QM_FAILOVER_READY || f->state == QM_FAILOVER_UNVERIFIED ||
        f->general)
        return qm__failover_describe(f, g_get_real_time());
    return g_strdup("cannot fail over");
}

static char *
describe_health(const qm_vm_report *look, const qm_vm_status *status)
{
    if (status->stall == NULL &&
        (look->error != NULL || look->record.state != QM_STATE_RUNNING ||
         status->down != NULL))
        return g_strdup("-");
    return g_strconcat(qm__guest_health_name(status->health),
                       status->no_carrier != NULL ? ", no carrier" : "", NULL);
}

static void
print_row(cli_table *t, const qm_vm_report *look, const qm_vm_status *status)
{
    g_autofree char *health = describe_health(look, status);
    g_autofree char *failover = describe_failover(status->failover);
    const qm_record *r = &look->record;
    const qm_vm_ref *target = look->target;
    const qm_remote_vault *away = look->away; /* implies an error */
    g_autofree char *image = NULL, *generation = NULL, *failed = NULL;
    g_autofree char *since = NULL, *gates = NULL, *state = NULL;

    if (look->error != NULL) {
        cli_table_row(t, "?", or_dash(target->resource),
                      away != NULL ? "AWAY" : "ERROR",
                      away != NULL ? or_dash(away->runs_on) : "-", "-", "-",
                      "-", "-", "-", "-", away != NULL ? "-" : health, failover,
                      or_dash(target->vault), look->error->message, NULL);
        return;
    }
    image = r->image_length > 0 ? qm__bytes(r->image_length) : g_strdup("-");
    generation = g_strdup_printf("%" G_GUINT64_FORMAT, r->generation);
    failed = g_strdup_printf("%u", r->failed_restores);
    state = g_strconcat(
        qm_state_name(r->state),
        r->suspended || status->health == QM_GUEST_IO_ERROR ? " (paused)" : "",
        NULL);
    since = qm__local_time(r->time_us);
    gates = describe_gates(look);
    cli_table_row(
        t, look->info.name, or_dash(target->resource),
        status->down != NULL && qm__has_owner(r) ? "DOWN" : state,
        qm__has_owner(r) ? r->owner.name : "-",
        r->target.id != 0 ? r->target.name : "-", generation, image, failed,
        since, or_dash(gates), health, failover, target->vault,
        status->stall != NULL ? status->stall : or_dash(look->cause), NULL);
}

void
cli_status_text(const GPtrArray *looks, const GArray *standings, GString *out)
{
    g_autoptr(cli_table) t =
        cli_table_new("VM|RESOURCE|STATE|OWNER|TARGET|>GEN|>IMAGE|>FAILED|"
                      "SINCE|GATES HERE|HEALTH|FAILOVER|VAULT|CAUSE");

    for (guint i = 0; i < looks->len; i++)
        print_row(t, looks->pdata[i],
                  &g_array_index(standings, qm_vm_status, i));
    if (looks->len > 0)
        cli_table_print(t, out);
    for (guint i = 0; i < looks->len; i++) {
        const qm_vm_report *look = looks->pdata[i];
        const qm_outage *down = g_array_index(standings, qm_vm_status, i).down;

        if (down != NULL)
            cli_outage_print(down,
                             look->error == NULL
                                 ? look->info.name
                                 : or_dash(look->target->resource),
                             look->record.state, out);
        cli_pending_print(look, out);
        cli_backup_print(look, out);
    }
}

/* --- for programs -------------------------------------------------------- */

static void
print_gates(JsonBuilder *b, const qm_vm_report *look, bool steady)
{
    CLI_JSON_ARRAY (b, "gates")
        QM_EACH_IN (const qm_gate_report, gate, look->gates) {
            const qm_gate_status *s = &gate->status;

            CLI_JSON_ELEMENT (b) {
                cli_json_string(b, "disk", gate->disk);
                cli_json_string(b, "state",
                                gate->runs ? qm__gate_state_name(s->state)
                                           : NULL);
                cli_json_number(b, "pid", gate->runs ? (uint64_t) s->pid : 0);
                cli_json_number(b, "client_pid",
                                gate->runs ? (uint64_t) s->client_pid : 0);
                cli_json_bool(b, "unfenced", gate->runs && s->unfenced);
                cli_json_string(b, "protocol",
                                s->protocol[0] != '\0' ? s->protocol : NULL);
                cli_json_number(b, "reconnects", s->reconnects);
                if (!steady) {
                    cli_json_number(b, "read_bytes", s->read_bytes);
                    cli_json_number(b, "written_bytes", s->written_bytes);
                }
                cli_json_string(b, "reason",
                                s->reason[0] != '\0' ? s->reason : NULL);
                cli_json_string(b, "path", s->path[0] != '\0' ? s->path : NULL);
                cli_json_number(b, "paths", s->paths);
                cli_json_string(b, "broken_paths",
                                s->broken > 0 ? s->lame : NULL);
            }
        }
}

/* When the disks were compared last, as far as this node knows. */
static void
print_age(JsonBuilder *b, const qm_vm_report *look)
{
    int64_t age = qm__sources_age(look->info.uuid);

    cli_json_number_if(b, "disks_seen_ms",
                       age >= 0 && look->record.state == QM_STATE_RUNNING,
                       age / QM_MS);
}

/* Null: it is not, or no cluster has been asked. */
static void
print_why_down(JsonBuilder *b, const qm_outage *down)
{
    g_autofree char *mend = down != NULL ? qm__outage_fix(down) : NULL;
    g_autofree char *text = down != NULL ? qm__outage_text(down) : NULL;

    CLI_JSON_OBJECT (b, "down", down != NULL) {
        cli_json_string(b, "cause", qm__outage_cause(down));
        cli_json_string(b, "text", text);
        cli_json_string(b, "lost_node", down->lost);
        cli_json_bool(b, "recovering", down->recovering);
        cli_json_bool(b, "fencing_fails", down->cannot_fence);
        CLI_JSON_ARRAY (b, "failures")
            QM_EACH_IN (const qm_node_failure, f, down->failures)
                CLI_JSON_ELEMENT (b) {
                    cli_json_string(b, "node", f->node);
                    cli_json_string(b, "action", f->action);
                    cli_json_string(b, "reason", f->reason);
                }
        cli_json_string(b, "fix", mend);
    }
}

static void
print_time(JsonBuilder *b, int64_t time_us)
{
    if (time_us > 0) {
        cli_json_time(b, "rehearsed", time_us);
        return;
    }
    cli_json_string(b, "rehearsed", NULL);
    cli_json_string(b, "rehearsed_us", NULL);
}

static void
print_failover(JsonBuilder *b, const qm_failover_status *f)
{
    CLI_JSON_OBJECT (b, "failover", f != NULL) {
        cli_json_string(b, "state", qm__failover_state_name(f->state));
        cli_json_string(b, "text", f->text);
        print_time(b, f->time);
        CLI_JSON_ARRAY (b, "nodes")
            QM_EACH_ITEM (const qm_failover_node, n, f->nodes)
                CLI_JSON_ELEMENT (b) {
                    cli_json_string(b, "node", n->node);
                    cli_json_string(b, "state",
                                    qm__failover_state_name(n->state));
                    cli_json_string(b, "reason", n->reason);
                    cli_json_string(b, "inspected", n->inspected);
                    print_time(b, n->time);
                }
    }
}

static void
print_problems(JsonBuilder *b, const qm_vm_report *look,
               const qm_vm_status *status)
{
    g_autoptr(GArray) problems =
        qm__vm_problems(look, status, g_get_real_time());

    CLI_JSON_ARRAY (b, "problems")
        QM_EACH_ITEM (const qm_vm_problem, p, problems)
            CLI_JSON_ELEMENT (b) {
                cli_json_string(b, "topic", qm__problem_topic_name(p->topic));
                cli_json_string(b, "severity", p->error ? "error" : "warning");
                cli_json_string(b, "text", p->text);
                cli_json_string(b, "fix", p->fix);
            }
}

/* Null: not known. */
static void
print_standing(JsonBuilder *b, const qm_vm_status *standing)
{
    print_why_down(b, standing->down);
    cli_json_bool_if(b, "wanted", standing->known, standing->wanted);
    cli_json_string(b, "doing", standing->doing);
    cli_json_string(b, "storage", standing->storage);
    cli_json_string(b, "health", qm__guest_health_name(standing->health));
    cli_json_string(b, "stalled", standing->stall);
    print_failover(b, standing->failover);
}

void
cli_status_json(JsonBuilder *b, const qm_vm_report *look,
                const qm_vm_status *standing, bool steady)
{
    CLI_JSON_ELEMENT (b) {
        cli_json_string(b, "resource", look->target->resource);
        cli_json_string(b, "vault", look->target->vault);
        cli_json_bool(b, "allow_unfenced", look->target->unfenced);
        cli_json_error(b, "error", look->error);
        if (look->away != NULL)
            cli_json_string(b, "away", or_dash(look->away->node));
        print_standing(b, standing);
        print_problems(b, look, standing);
        if (look->error == NULL) {
            cli_json_vm(b, look->info.name, look->info.uuid);
            cli_json_record(b, &look->record);
            /* This replaces the record's. */
            cli_json_string(b, "cause", look->cause);
            cli_json_number(b, "image_capacity", look->info.image_capacity);
            print_gates(b, look, steady);
            cli_json_number(b, "ungated_disks", look->ungated_disks);
            cli_json_number(b, "reserved_disks", look->reserved->len);
            cli_json_number(b, "lvm_disks", look->volumes->len);
            cli_json_number(b, "fenced_rbd_disks",
                            qm__fencing_reports_fenced(look->fencing));
            cli_disks_now_json(b, look->sources);
            cli_pending_json(b, look);
            cli_backup_json(b, look);
            if (!steady)
                print_age(b, look);
        }
    }
}

static void
add_node(JsonBuilder *b, const qm_snapshot *scene, const qm_status_node *n)
{
    g_auto(GStrv) returns = qm__drain_record_read(scene->cib, n->name);
    bool online = n->online;

    CLI_JSON_ELEMENT (b) {
        cli_json_string(b, "node", n->name);
        cli_json_bool(b, "online", online);
        cli_json_bool(b, "standby", n->standby);
        cli_json_bool(b, "maintenance", n->maintenance);
        cli_json_bool(b, "lost", !online && n->unclean);
        cli_json_bool(
            b, "quorum_needs",
            qm__others_need_vote(scene->monitor, scene->quorum_needs, n->name));
        cli_json_list(b, "returns", returns);
    }
}

void
cli_cluster_json(JsonBuilder *b, const qm_snapshot *scene)
{
    g_autoptr(qm_blocker) blocker =
        qm__blocker_of_cluster(scene->cib, scene->monitor);

    CLI_JSON_ARRAY (b, "nodes")
        QM_EACH (n, scene->monitor != NULL ? scene->monitor->hosts : NULL)
            add_node(b, scene, n);
    CLI_JSON_OBJECT (b, "blocked", blocker != NULL) {
        cli_json_string(b, "cause", qm__blocker_name(blocker->kind));
        cli_json_string(b, "text", blocker->text);
        cli_json_string(b, "fix", blocker->fix);
    }
}

static void
print_json(const GPtrArray *looks, const GArray *standings, JsonBuilder *b)
{
    CLI_JSON_ARRAY (b, "vms")
        for (guint i = 0; i < looks->len; i++)
            cli_status_json(b, looks->pdata[i],
                            &g_array_index(standings, qm_vm_status, i), false);
}

static bool
judge(const GPtrArray *looks, GError **error)
{
    unsigned failed = 0;

    QM_EACH_IN (const qm_vm_report, vm, looks)
        failed += vm->error != NULL && vm->away == NULL;
    if (failed == 0)
        return true;
    return qm__fail(error, QM_ERROR_IO, "%u of %u vaults cannot be read",
                    failed, looks->len);
}

static void
warn_of_devices(const qm_vm_report *look)
{
    const qm_source_note *note = look->sources;

    if (!qm__devices_are_current(note, &look->record))
        return;
    QM_EACH_IN (const qm_disk, s, note->added) {
        g_autofree char *text = qm__disk_added_text(note, s);
        g_autofree char *remedy = qm__source_added_remedy(s, look->info.name);

        cli_warn("%s: %s. On %s: %s", look->info.name, text, note->node,
                 remedy);
    }
    for (char **disk = note->ungated;
         *disk != NULL && note->looked == look->record.generation; disk++)
        cli_warn("%s: disk %s bypasses its gate, and its LUN is not reserved, "
                 "until the VM is moved or restarted",
                 look->info.name, *disk);
    QM_EACH_STRING (line, note->devices)
        cli_warn("%s: %s since it was started, and its next boot is as before. "
                 "To keep that: quickmig vault edit %s --from-running",
                 look->info.name, line,
                 look->target->resource != NULL ? look->target->resource
                                                : look->target->vault);
}

static void
warn_of_disks(const qm_vm_report *look)
{
    int64_t age = look->sources != NULL ? qm__sources_age(look->info.uuid) : -1;

    for (guint i = 0; look->sources != NULL && i < look->sources->disks->len;
         i++) {
        g_autofree char *text = qm__disk_override_text(
            look->sources, look->sources->disks->pdata[i], look->info.name);

        if (age >= 0 && look->record.state == QM_STATE_RUNNING)
            cli_warn("%s: %s (seen %" PRIi64 " s ago)", look->info.name, text,
                     age / QM_S);
        else
            cli_warn("%s: %s", look->info.name, text);
    }
}

static void
warn_of_paths(const qm_vm_report *look)
{
    QM_EACH_IN (const qm_gate_report, gate, look->gates)
        if (gate->runs && gate->status.broken > 0)
            cli_warn("%s: disk %s: path %s is broken; it uses %s",
                     look->info.name, gate->disk, gate->status.lame,
                     gate->status.path[0] != '\0' ? gate->status.path : "none");
}

static void
warn_of_problems(const qm_vm_report *look, const qm_vm_status *status)
{
    g_autoptr(GArray) problems =
        qm__vm_problems(look, status, g_get_real_time());

    QM_EACH_ITEM (const qm_vm_problem, p, problems)
        cli_warn("%s: %s. Fix: %s",
                 look->error == NULL ? look->info.name : look->target->resource,
                 p->text, p->fix);
}

/* At once, so that the warnings follow it. */
static void
print_brief(const qm_status_result *result)
{
    g_autoptr(GString) text = g_string_new(NULL);

    cli_brief_cluster(&result->cluster, text);
    cli_brief_vms(result, text);
    (void) cli_finish(text, NULL); /* it reports its own failure */
}

bool
cli_status(const cli_options *o, cli_output *out, GError **error)
{
    g_auto(qm_status_result) result = {0};
    const GPtrArray *looks;

    if (o->watch)
        return cli_status_watch(o, error);
    if (!qm__op_status(&o->op, o->vault, o->args, &result, error))
        return false;
    looks = result.vms;
    if (o->json)
        print_json(looks, result.statuses, out->json);
    else if (cli_status_is_brief(o))
        print_brief(&result);
    else
        cli_status_text(looks, result.statuses, out->text);
    if (o->vault == NULL && o->args[0] == NULL) {
        if (o->json)
            cli_incidents_json(out->json);
        else
            cli_incidents_print(out->text);
    }
    for (guint i = 0; i < looks->len; i++) {
        const qm_vm_ref *t = ((const qm_vm_report *) looks->pdata[i])->target;

        warn_of_problems(looks->pdata[i],
                         &g_array_index(result.statuses, qm_vm_status, i));
        warn_of_disks(looks->pdata[i]);
        warn_of_devices(looks->pdata[i]);
        warn_of_paths(looks->pdata[i]);
        if (t->unfenced)
            cli_warn("%s: UNFENCED disks are allowed (allow_unfenced=true): if "
                     "the target has no reservations, only fencing blocks a "
                     "failed node's writes",
                     or_dash(t->resource));
    }
    return judge(looks, error);
}
