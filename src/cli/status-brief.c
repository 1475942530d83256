/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig status without --wide.  What concerns all VMs comes first, and only
 * once.
 */
#include "config.h"
#include <string.h>
#include <unistd.h>
#include "print.h"
#include "status.h"

#define WIDTH 100

/* A pipe gets whole lines and names. */
static unsigned
width(void)
{
    return isatty(STDOUT_FILENO) ? WIDTH : G_MAXINT;
}

bool
cli_status_is_brief(const cli_options *o)
{
    return !o->json && !o->wide;
}

static void
add_word(GString *list, const char *word)
{
    g_string_append_printf(list, "%s%s", list->len > 0 ? ", " : "", word);
}

/* --- the cluster --------------------------------------------------------- */

/* NULL: it can run VMs. */
static const char *
node_condition(const qm_status_node *n)
{
    if (n->unclean)
        return n->online ? "FAILED, and not fenced yet"
                         : "UNREACHABLE, and not fenced yet";
    if (n->pending)
        return "joining";
    if (!n->online)
        return "OFFLINE";
    if (n->shutdown)
        return "shutting down";
    if (n->maintenance)
        return "in maintenance mode";
    return n->standby || n->standby_onfail ? "in standby" : NULL;
}

void
cli_brief_cluster(const qm_snapshot *cluster, GString *out)
{
    const qm_status *s = cluster->monitor;
    g_autoptr(qm_blocker) blocker = qm__blocker_of_cluster(cluster->cib, s);
    g_autoptr(GString) text = g_string_new(NULL);
    unsigned online = 0, all = 0;

    if (s == NULL) {
        g_string_append(out,
                        "Cluster: unknown; showing what the vaults record\n");
        return;
    }
    QM_EACH (n, s->hosts) {
        all++;
        online += n->online;
    }
    g_string_append_printf(text, "Cluster: %u of %u nodes online%s%s\n", online,
                           all,
                           s->quorum      ? ", with quorum"
                           : s->no_quorum ? ", NO QUORUM"
                                          : "",
                           s->no_fencing ? ", FENCING DISABLED" : "");
    QM_EACH (n, s->hosts)
        if (node_condition(n) != NULL)
            g_string_append_printf(text, "  %s is %s\n", n->name,
                                   node_condition(n));
    if (blocker != NULL && blocker->kind == QM_BLOCKER_FENCING_PENDING)
        g_string_append_printf(text, "  failover in progress: fencing %s\n",
                               blocker->node);
    else if (blocker != NULL)
        g_string_append_printf(text, "  no VM can start: %s\n  fix: %s\n",
                               blocker->text, blocker->fix);
    cli_wrap(text->str, width(), out);
}

/* --- problems ------------------------------------------------------------ */

static const char *
name_of(const qm_vm_report *vm)
{
    return vm->error == NULL              ? vm->info.name
           : vm->target->resource != NULL ? vm->target->resource
                                          : vm->target->vault;
}

/* NULL: none. */
static const char *
storage_problem(const qm_status_result *r, guint i)
{
    const qm_vm_status *s = &g_array_index(r->statuses, qm_vm_status, i);
    const qm_vm_report *vm = r->vms->pdata[i];

    /* A file server's outage explains the vault's error; a pause does not. */
    if (vm->error != NULL && vm->away == NULL &&
        (s->stall == NULL || s->health == QM_GUEST_IO_ERROR))
        return vm->error->message;
    if (s->stall != NULL)
        return s->stall;
    if (qm__same(s->storage, "reconnecting"))
        return "reconnecting to a LUN; guest I/O is blocked";
    if (qm__same(s->storage, "fenced"))
        return "another node has taken over a LUN";
    return s->down != NULL && s->down->awaits_storage
               ? "the start waits for its storage"
               : NULL;
}

/* Causes that are specific to a VM are warnings. */
static const char *
failover_problem(const qm_status_result *r, guint i)
{
    const qm_failover_status *f =
        g_array_index(r->statuses, qm_vm_status, i).failover;

    return f != NULL && f->general ? f->text : NULL;
}

/* One line for each problem, with the VMs that have it.  False: none. */
static bool
print_problems(const qm_status_result *r, const char *title,
               const char *(*problem_of)(const qm_status_result *, guint),
               GString *out)
{
    g_autoptr(GHashTable) seen = g_hash_table_new(g_str_hash, g_str_equal);
    g_autoptr(GString) text = g_string_new(title);

    for (guint i = 0; i < r->vms->len; i++) {
        const char *problem = problem_of(r, i);
        g_autoptr(GString) names = g_string_new(NULL);

        if (problem == NULL || !g_hash_table_add(seen, (gpointer) problem))
            continue;
        for (guint k = i; k < r->vms->len; k++)
            if (qm__same(problem_of(r, k), problem))
                add_word(names, name_of(r->vms->pdata[k]));
        g_string_append_printf(text, "  %s: %s\n", names->str, problem);
    }
    if (g_hash_table_size(seen) == 0)
        return false;
    cli_wrap(text->str, width(), out);
    return true;
}

/* --- VMs ----------------------------------------------------------------- */

static const char *
state_of(const qm_vm_report *vm, const qm_vm_status *s)
{
    const qm_record *r = &vm->record;

    if (vm->error != NULL)
        return s->down != NULL                                 ? "DOWN"
               : vm->away != NULL && vm->away->runs_on != NULL ? "RUNNING"
                                                               : "UNKNOWN";
    if (s->down != NULL && (qm__has_owner(r) || (r->state == QM_STATE_OFF &&
                                                 s->down->failures->len > 0)))
        return "DOWN";
    if (r->state == QM_STATE_SAVING && r->target.id != 0)
        return "MIGRATING";
    if (r->state == QM_STATE_RUNNING &&
        (r->suspended || s->health == QM_GUEST_IO_ERROR))
        return "PAUSED";
    return qm_state_name(r->state);
}

static const char *
node_of(const qm_vm_report *vm, const qm_vm_status *s)
{
    if (vm->error == NULL)
        return qm__has_owner(&vm->record) ? vm->record.owner.name : "-";
    return s->failover != NULL ? s->failover->owner : "-";
}

static const char *
health_of(const qm_vm_status *s)
{
    if (s->no_carrier != NULL &&
        (s->health == QM_GUEST_UNKNOWN || s->health == QM_GUEST_GOOD))
        return "no carrier";
    return s->health != QM_GUEST_UNKNOWN ? qm__guest_health_name(s->health)
                                         : "-";
}

/* What keeps a failed node from writing to the least protected disk. */
static const char *
fencing_of(const qm_vm_report *vm, const qm_vm_status *s)
{
    if (vm->error != NULL || vm->record.state != QM_STATE_RUNNING)
        return "-";
    return vm->ungated_disks > 0 || qm__same(s->storage, "unfenced")
               ? "node"
               : "node+disks";
}

static char *
failover_of(const qm_failover_status *f)
{
    g_autoptr(GString) nodes = g_string_new(NULL);

    if (f == NULL)
        return g_strdup("-");
    if (f->state != QM_FAILOVER_READY)
        return g_strdup(f->state == QM_FAILOVER_UNVERIFIED ? "not verified"
                                                           : "NOT POSSIBLE");
    QM_EACH_ITEM (const qm_failover_node, n, f->nodes)
        if (n->state == QM_FAILOVER_READY)
            add_word(nodes, n->node);
    return nodes->len > WIDTH / 4 &&
                   qm__failover_count(f, QM_FAILOVER_READY) > 1
               ? g_strdup_printf("to %u nodes",
                                 qm__failover_count(f, QM_FAILOVER_READY))
               : g_strconcat("to ", nodes->str, NULL);
}

/* Has cli_brief_cluster() said it all? */
static bool
is_explained(const qm_outage *down)
{
    return down->blocker != NULL && !down->blocker->each_node &&
           down->blocker->kind < QM_BLOCKER_UNMANAGED &&
           down->failures->len == 0;
}

void
cli_brief_vms(const qm_status_result *r, GString *out)
{
    g_autoptr(cli_table) t =
        cli_table_new("VM|STATE|NODE|HEALTH|FENCING|FAILOVER");
    g_autoptr(GString) notes = g_string_new(NULL);

    if (r->vms->len == 0) {
        g_string_append(
            out, "\nNo VM is protected yet: see quickmig protect --help\n");
        return;
    }
    if (!print_problems(r, "Storage: PROBLEMS\n", storage_problem, out))
        g_string_append(out, "Storage: no known problems\n");
    (void) print_problems(r, "Failover: PROBLEMS\n", failover_problem, out);
    for (guint i = 0; i < r->vms->len; i++) {
        const qm_vm_status *s = &g_array_index(r->statuses, qm_vm_status, i);
        const qm_vm_report *vm = r->vms->pdata[i];
        g_autofree char *failover = failover_of(s->failover);

        cli_table_row(t, name_of(vm), state_of(vm, s), node_of(vm, s),
                      health_of(s), fencing_of(vm, s), failover, NULL);
        if (s->down != NULL && !is_explained(s->down))
            cli_outage_print(s->down, name_of(vm), vm->record.state, notes);
        cli_pending_print(vm, notes);
        cli_backup_print(vm, notes);
    }
    g_string_append_c(out, '\n');
    cli_table_fit(t, width());
    cli_table_print(t, out);
    cli_wrap(notes->str, width(), out);
}
