/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What this node knows, as an OpenMetrics text file for node_exporter's
 * textfile collector: written beside its place and renamed, so that it is
 * whole whenever it is read.
 *
 * A family is written in one piece, as the format wants it.
 * doc/reference/metrics.md tells what each is.
 */
#include "config.h"
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <glib/gstdio.h>
#include <quickmig/error.h>
#include <quickmig/lifecycle.h>
#include "base/fail.h"
#include "engine/access/iscsi/gate-client.h"
#include "virt/health.h"
#include "pacemaker/backup-failure.h"
#include "metrics.h"
#include "virt/stall.h"
#include "pacemaker/backup-schedule.h"

#define GATE_CALL (2 * QM_S)

typedef struct {
    const survey_vm *vm;
    survey_past past;
    qm_health health;      /* when it is here */
    qm_guest_health stall; /* likewise */
    char *stall_text;
    GArray *gates; /* gate_seen */
} vm_seen;

typedef struct {
    char *disk;
    qm_gate_status status;
} gate_seen;

/* --- the format ---------------------------------------------------------- */

/* @type: counter, gauge or summary.  node_exporter reads them as Prometheus'
 * own text format, and refuses a whole file with another one, a "stateset". */
void
metrics_family(GString *out, const char *name, const char *type,
               const char *unit, const char *help)
{
    g_string_append_printf(out, "# TYPE quickmig_%s %s\n", name, type);
    if (unit != NULL)
        g_string_append_printf(out, "# UNIT quickmig_%s %s\n", name, unit);
    g_string_append_printf(out, "# HELP quickmig_%s %s\n", name, help);
}

void
metrics_label(GString *out, const char *name, const char *value)
{
    g_string_append_printf(out, "%s=\"", name);
    for (const char *c = value; *c != '\0'; c++) {
        if (*c == '\\' || *c == '"')
            g_string_append_c(out, '\\');
        g_string_append(out, *c == '\n' ? "\\n" : "");
        if (*c != '\n')
            g_string_append_c(out, *c);
    }
    g_string_append_c(out, '"');
}

void
metrics_number(GString *out, const char *name, const char *resource,
               const char *more, uint64_t value)
{
    g_string_append_printf(out, "quickmig_%s{", name);
    metrics_label(out, "resource", resource);
    g_string_append_printf(out, "%s} %" PRIu64 "\n", more, value);
}

static void
seconds(GString *out, const char *name, const char *resource, const char *more,
        uint64_t us)
{
    g_string_append_printf(out, "quickmig_%s{", name);
    metrics_label(out, "resource", resource);
    g_string_append_printf(out, "%s} %" PRIu64 ".%06u\n", more, us / QM_S,
                           (unsigned) (us % QM_S));
}

/* --- virtual machines ---------------------------------------------------- */

static void
states(GString *out, const GArray *vms)
{
    metrics_family(out, "vm_state", "gauge", NULL, "State in the VM's record.");
    QM_EACH_ITEM (const vm_seen, v, vms)
        for (int s = 0; v->past.known && s < QM_STATE_COUNT; s++) {
            g_autofree char *more = g_strdup_printf(
                ",quickmig_vm_state=\"%s\"", qm_state_name((qm_state) s));

            metrics_number(out, "vm_state", v->vm->resource, more,
                           (qm_state) s == v->past.state);
        }
}

/* Can the protocol make it?  Those that stay as they are write nothing, but for
 * a restore that failed. */
static bool
is_step(qm_state from, qm_state to)
{
    size_t n;
    const qm_transition *row = qm_lifecycle_table(&n);

    for (const qm_transition *end = row + n; row < end; row++)
        if (row->from == from && row->to == to &&
            (from != to || row->new_generation || row->new_image ||
             row->event == QM_EVENT_RESTORE_FAILED) &&
            row->action != QM_ACTION_REFUSE)
            return true;
    return false;
}

/* Also those that were never made: the first one would not be seen as an
 * increase. */
static void
transitions(GString *out, const GArray *vms)
{
    metrics_family(out, "transitions", "counter", NULL,
                   "Steps of the record that this node made.");
    QM_EACH_ITEM (const vm_seen, v, vms)
        for (int f = 0; f < QM_STATE_COUNT; f++)
            for (int t = 0; t < QM_STATE_COUNT; t++) {
                g_autofree char *more = g_strdup_printf(
                    ",from=\"%s\",to=\"%s\"", qm_state_name((qm_state) f),
                    qm_state_name((qm_state) t));

                if (v->past.steps[f][t] > 0 ||
                    is_step((qm_state) f, (qm_state) t))
                    metrics_number(out, "transitions_total", v->vm->resource,
                                   more, v->past.steps[f][t]);
            }
}

static void
pauses(GString *out, const GArray *vms)
{
    metrics_family(out, "pause_seconds", "summary", "seconds",
                   "How long moves that ended here paused the guest.");
    QM_EACH_ITEM (const vm_seen, v, vms) {
        metrics_number(out, "pause_seconds_count", v->vm->resource, "",
                       v->past.pauses);
        seconds(out, "pause_seconds_sum", v->vm->resource, "",
                v->past.pause_us);
    }
    metrics_family(out, "last_pause_seconds", "gauge", "seconds",
                   "How long the last move that ended here paused it.");
    QM_EACH_ITEM (const vm_seen, v, vms)
        if (v->past.pauses > 0)
            seconds(out, "last_pause_seconds", v->vm->resource, "",
                    v->past.last_pause_us);
}

/* A gauge or counter of every VM: a field of vm_seen, by its offset. */
static void
plain(GString *out, const GArray *vms, const char *name, const char *sample,
      size_t offset)
{
    QM_EACH_ITEM (const vm_seen, v, vms)
        if (v->past.known)
            metrics_number(out, name, v->vm->resource, sample,
                           G_STRUCT_MEMBER(uint64_t, &v->past, offset));
}

static void
health(GString *out, const GArray *vms)
{
    metrics_family(out, "vm_health_misses", "counter", NULL,
                   "Health checks that the guest missed here.");
    QM_EACH_ITEM (const vm_seen, v, vms)
        if (v->vm->here)
            metrics_number(out, "vm_health_misses_total", v->vm->resource, "",
                           v->health.misses);
    metrics_family(out, "vm_health_misses_in_a_row", "gauge", NULL,
                   "Health checks missed since the guest's last good answer.");
    QM_EACH_ITEM (const vm_seen, v, vms)
        if (v->vm->here)
            metrics_number(out, "vm_health_misses_in_a_row", v->vm->resource,
                           "", v->health.row);
}

static void
stalls(GString *out, const GArray *vms)
{
    metrics_family(out, "vm_stalled", "gauge", NULL,
                   "A guest on this node waits for its storage.");
    QM_EACH_ITEM (const vm_seen, v, vms) {
        g_autofree char *more = NULL;

        if (v->stall_text == NULL)
            continue;
        more = g_strdup_printf(",reason=\"%s\"",
                               g_strdelimit(v->stall_text, "\"\\\n", '?'));
        metrics_number(out, "vm_stalled", v->vm->resource, more, 1);
    }
}

static void
guest_health(GString *out, const GArray *vms)
{
    static const qm_guest_health states[] = {
        QM_GUEST_UNKNOWN,    QM_GUEST_GOOD,     QM_GUEST_SILENT,
        QM_GUEST_FAILING,    QM_GUEST_PANICKED, QM_GUEST_IO_ERROR,
        QM_GUEST_NO_STORAGE, QM_GUEST_UNCHECKED};

    metrics_family(out, "vm_health", "gauge", NULL,
                   "Health of a guest on this node.");
    QM_EACH_ITEM (const vm_seen, v, vms) {
        const char *now = qm__guest_health_name(
            v->stall != QM_GUEST_UNKNOWN
                ? v->stall
                : qm__health_current(&v->health, qm__now()));

        for (size_t s = 0; v->vm->here && s < G_N_ELEMENTS(states); s++) {
            const char *name = qm__guest_health_name(states[s]);
            g_autofree char *more =
                g_strdup_printf(",quickmig_vm_health=\"%s\"", name);

            metrics_number(out, "vm_health", v->vm->resource, more,
                           strcmp(name, now) == 0);
        }
    }
}

static const struct {
    const char *name, *unit, *help;
    size_t offset;
} gauges[] = {
    {"vm_generation", NULL, "Raised whenever the VM's owner changes.",
     offsetof(survey_past, generation)},
    {"vm_failed_restores", NULL, "Restores of its saved state that failed.",
     offsetof(survey_past, failed_restores)},
    {"vm_backup_timestamp_seconds", "seconds",
     "Its last good backup, since 1970; 0: none.",
     offsetof(survey_past, backup_s)},
    {"vm_backup_failed", NULL, "1: its last backup has failed.",
     offsetof(survey_past, backup_failed)},
    {"vm_backup_overdue", NULL,
     "1: its last backup is older than its schedule allows.",
     offsetof(survey_past, backup_overdue)},
};

static void
virtual_machines(GString *out, const GArray *vms)
{
    states(out, vms);
    metrics_family(out, "vm_here", "gauge", NULL,
                   "1: it was started on this node and has not left.");
    QM_EACH_ITEM (const vm_seen, v, vms)
        metrics_number(out, "vm_here", v->vm->resource, "", v->vm->here);
    for (size_t i = 0; i < G_N_ELEMENTS(gauges); i++) {
        metrics_family(out, gauges[i].name, "gauge", gauges[i].unit,
                       gauges[i].help);
        plain(out, vms, gauges[i].name, "", gauges[i].offset);
    }
    health(out, vms);
    guest_health(out, vms);
    stalls(out, vms);
    metrics_family(out, "vm_no_carrier", "gauge", NULL,
                   "1: a network of the VM has lost its uplink on this node.");
    QM_EACH_ITEM (const vm_seen, v, vms)
        metrics_number(out, "vm_no_carrier", v->vm->resource, "",
                       v->vm->no_carrier != NULL);
    transitions(out, vms);
    pauses(out, vms);
    metrics_family(out, "image_bytes", "counter", "bytes",
                   "Saved state that this node wrote and read.");
    plain(out, vms, "image_bytes_total", ",direction=\"saved\"",
          offsetof(survey_past, saved_bytes));
    plain(out, vms, "image_bytes_total", ",direction=\"restored\"",
          offsetof(survey_past, restored_bytes));
}

/* --- gates --------------------------------------------------------------- */

typedef struct {
    const char *name, *unit, *help;
    struct {
        const char *more; /* NULL ends them */
        size_t offset;
    } samples[4];
} gate_counter;

#define AT(field) offsetof(qm_gate_status, field)
#define OF(operation, field)                                                   \
    {                                                                          \
        ",operation=\"" operation "\"", AT(field)                              \
    }

static const gate_counter gate_counters[] = {
    {"gate_requests",
     NULL,
     "Requests that ended.",
     {OF("read", reads), OF("write", writes), OF("flush", flushes)}},
    {"gate_seconds",
     "seconds",
     "Time from requests' arrival to their answer, summed.",
     {OF("read", read_us), OF("write", write_us), OF("flush", flush_us)}},
    {"gate_bytes",
     "bytes",
     "Data that the requests read or wrote.",
     {OF("read", read_bytes), OF("write", written_bytes)}},
    {"gate_errors", NULL, "Requests that failed.", {{"", AT(errors)}}},
    {"gate_reconnects",
     NULL,
     "Reconnections to the iSCSI target.",
     {{"", AT(reconnects)}}},
};

static void
gate_family(GString *out, const GArray *vms, const gate_counter *c)
{
    g_autofree char *name = g_strconcat(c->name, "_total", NULL);

    metrics_family(out, c->name, "counter", c->unit, c->help);
    QM_EACH_ITEM (const vm_seen, v, vms)
        QM_EACH_ITEM (const gate_seen, g, v->gates)
            for (size_t i = 0; c->samples[i].more != NULL; i++) {
                uint64_t value =
                    G_STRUCT_MEMBER(uint64_t, &g->status, c->samples[i].offset);
                g_autofree char *more = g_strdup_printf(
                    ",disk=\"%s\"%s", g->disk, c->samples[i].more);

                (g_strcmp0(c->unit, "seconds") == 0 ? seconds : metrics_number)(
                    out, name, v->vm->resource, more, value);
            }
}

static void
gates(GString *out, const GArray *vms)
{
    metrics_family(out, "gate_state", "gauge", NULL, "State of a disk's gate.");
    QM_EACH_ITEM (const vm_seen, v, vms)
        QM_EACH_ITEM (const gate_seen, g, v->gates)
            for (int s = 0; s < QM_GATE_COUNT; s++) {
                g_autofree char *more = g_strdup_printf(
                    ",disk=\"%s\",quickmig_gate_state=\"%s\"", g->disk,
                    qm__gate_state_name((qm_gate_state) s));

                metrics_number(out, "gate_state", v->vm->resource, more,
                               (int) g->status.state == s);
            }
    for (size_t i = 0; i < G_N_ELEMENTS(gate_counters); i++)
        gate_family(out, vms, &gate_counters[i]);
}

/* --- the node ------------------------------------------------------------ */

static void
node(GString *out, const qm_node_facts *f)
{
    metrics_family(out, "node_memory_free_bytes", "gauge", "bytes",
                   "Memory for guests that is free.");
    g_string_append_printf(out, "quickmig_node_memory_free_bytes %" PRIu64 "\n",
                           f->memory_free * 1024 * 1024);
    metrics_family(out, "node_load_ratio", "gauge", "ratio",
                   "CPU load over a minute; 1: all CPUs are busy.");
    g_string_append_printf(out, "quickmig_node_load_ratio %u.%02u\n",
                           f->load / 100, f->load % 100);
    metrics_family(out, "node_storage_latency_seconds", "gauge", "seconds",
                   "To read one block of a vault; 0: not known.");
    g_string_append_printf(
        out, "quickmig_node_storage_latency_seconds %u.%06u\n",
        (unsigned) (f->storage_us / QM_S), (unsigned) (f->storage_us % QM_S));
    metrics_family(
        out, "node_storage_bytes_per_second", "gauge", NULL,
        "Rate of the last image that was written or read; 0: not known.");
    g_string_append_printf(
        out, "quickmig_node_storage_bytes_per_second %" PRIu64 "\n",
        (uint64_t) f->storage_mbs * 1000 * 1000);
    metrics_family(out, "survey_timestamp_seconds", "gauge", "seconds",
                   "When this was written, since 1970.");
    g_string_append_printf(out,
                           "quickmig_survey_timestamp_seconds %" PRIi64 "\n",
                           g_get_real_time() / QM_S);
}

/* --- all of it ----------------------------------------------------------- */

static void
clear_vm(gpointer p)
{
    vm_seen *v = p;

    for (guint i = 0; i < v->gates->len; i++)
        g_free(g_array_index(v->gates, gate_seen, i).disk);
    g_array_unref(v->gates);
    g_free(v->stall_text);
}

static GArray *
look(const GPtrArray *vms, const char *dir)
{
    GArray *seen = g_array_new(FALSE, FALSE, sizeof(vm_seen));

    g_array_set_clear_func(seen, clear_vm);
    QM_EACH_IN (const survey_vm, vm, vms) {
        vm_seen v = {.vm = vm,
                     .gates = g_array_new(FALSE, FALSE, sizeof(gate_seen))};

        (void) survey_past_get(dir, vm->resource, &v.past);
        v.past.backup_overdue =
            v.past.created_us != 0 &&
            qm__backup_is_overdue(vm->backup_owed_us, v.past.created_us,
                                  (int64_t) v.past.backup_s * QM_S,
                                  g_get_real_time());
        v.past.backup_failed |=
            qm__backup_failure(vm->backup_failure,
                               (int64_t) v.past.backup_s * QM_S) != NULL;
        if (vm->here) {
            qm__health_read(vm->local.uuid, vm->local.generation, &v.health);
            v.stall = qm__stall_get(vm->local.uuid, vm->local.generation,
                                    &v.stall_text);
        }
        for (char **d = vm->here ? vm->local.disks : NULL;
             d != NULL && *d != NULL; d++) {
            gate_seen g = {0};

            if (!qm__gate_get_status(vm->local.uuid, *d,
                                     qm__deadline_in(GATE_CALL), &g.status,
                                     NULL))
                continue; /* none runs, or it hangs: vm_here says enough */
            g.disk = g_strdup(*d);
            g_array_append_val(v.gates, g);
        }
        g_array_append_val(seen, v);
    }
    return seen;
}

char *
survey_metrics(const GPtrArray *vms, const char *dir,
               const qm_node_facts *facts)
{
    GString *out = g_string_new(NULL);
    g_autoptr(GArray) seen = look(vms, dir);

    virtual_machines(out, seen);
    gates(out, seen);
    node(out, facts);
    g_string_append(out, "# EOF\n");
    return g_string_free(out, FALSE);
}

static bool
fail(const char *path, const char *what, GError **error)
{
    return qm__fail(error, QM_ERROR_IO, "metrics: %s %s: %s", what, path,
                    g_strerror(errno));
}

bool
survey_metrics_write(const char *path, const char *text, GError **error)
{
    g_autofree char *beside = g_strconcat(path, ".XXXXXX", NULL);
    size_t length = strlen(text);
    int fd = g_mkstemp_full(beside, O_WRONLY | O_CLOEXEC, 0600);
    bool ok;

    if (fd < 0)
        return fail(path, "cannot create a file beside", error);
    ok = write(fd, text, length) == (ssize_t) length && fchmod(fd, 0644) == 0;
    ok = close(fd) == 0 && ok && g_rename(beside, path) == 0;
    if (!ok) {
        (void) fail(path, "cannot write", error);
        (void) g_unlink(beside);
    }
    return ok;
}
