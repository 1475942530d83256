/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "base/timeouts.h"
#include "base/units.h"
#include "config/param-table.h"
#include "image/room.h"
#include "vm-problems.h"
#include "pacemaker/backup-schedule.h"
#include "pacemaker/backup-failure.h"
#include "engine/data/journal.h"

/* Rehearsals are repeated daily, and within minutes of a change. */
#define OVERDUE (25 * 3600 * QM_S)

#define DAY (24 * 3600 * QM_S)

const char *
qm__problem_topic_name(qm_problem_topic topic)
{
    static const char *const names[] = {"health", "network", "failover",
                                        "definition", "backup"};

    return names[topic];
}

static void
clear_problem(gpointer data)
{
    g_free(((qm_vm_problem *) data)->text);
    g_free(((qm_vm_problem *) data)->fix);
}

/* Takes @text and @fix. */
static void
add(GArray *problems, qm_problem_topic topic, bool error, char *text, char *fix)
{
    qm_vm_problem problem = {topic, error, text, fix};

    g_array_append_val(problems, problem);
}

static void
add_health(GArray *problems, const char *resource, qm_guest_health health)
{
    bool crashed = qm__guest_has_crashed(health);

    if (health == QM_GUEST_UNKNOWN || health == QM_GUEST_GOOD)
        return;
    add(problems, QM_PROBLEM_HEALTH, crashed,
        g_strdup(qm__guest_health_text(health)),
        g_strdup_printf(
            "quickmig poweroff %s && quickmig start %s%s", resource, resource,
            crashed ? "" : "   # only if the guest hangs: check it first"));
}

static bool
is_overdue(const qm_vm_report *vm, const qm_failover_status *f, int64_t now)
{
    int64_t since = vm->error == NULL ? vm->record.time_us : now;

    QM_EACH_ITEM (const qm_failover_node, n, f->nodes)
        if (n->conclusive)
            since = MAX(since, n->time);
    return f->state == QM_FAILOVER_UNVERIFIED && now - since > OVERDUE;
}

static void
add_failover(GArray *problems, const qm_vm_report *vm,
             const qm_failover_status *f, int64_t now)
{
    if (f->state == QM_FAILOVER_FAILED || f->state == QM_FAILOVER_EXCLUDED) {
        add(problems, QM_PROBLEM_FAILOVER, true, g_strdup(f->text),
            g_strdup(f->fix));
        return;
    }
    QM_EACH_ITEM (const qm_failover_node, n, f->nodes)
        if (n->defect)
            add(problems, QM_PROBLEM_FAILOVER, false,
                g_strdup_printf("cannot fail over to %s: %s", n->node,
                                n->reason),
                g_strdup(n->fix));
    if (is_overdue(vm, f, now))
        add(problems, QM_PROBLEM_FAILOVER, false,
            g_strdup("its failover has not been verified for more than a day"),
            g_strdup(f->fix));
}

/* doctor has another check for the memory of the definition. */
static void
add_memory(GArray *problems, const qm_vm_report *vm)
{
    uint64_t memory = vm->sources->memory;
    g_autofree char *has = qm__bytes(vm->info.image_capacity);
    g_autofree char *needs = qm__bytes(qm__room_to_save(memory));

    if (memory > 0 && qm__params_need_image(qm__vm_params(vm->target)) &&
        vm->record.state == QM_STATE_RUNNING &&
        vm->info.image_capacity < qm__room_to_save(memory))
        add(problems, QM_PROBLEM_DEFINITION, true,
            g_strdup_printf("it cannot be saved or migrated: its vault has "
                            "space for %s, and its present memory needs %s",
                            has, needs),
            g_strdup("enlarge the vault, or unplug the memory"));
}

static char *
parameter_fix(const char *resource, const qm_param_problem *p)
{
    if (p->unknown)
        return g_strdup_printf("quickmig set %s %s=   # removes it", resource,
                               p->name);
    if (qm__parameter_find(p->name)->reloadable)
        return g_strdup_printf("quickmig set %s %s=VALUE", resource, p->name);
    return g_strdup_printf(
        "crm_resource -r %s -p %s -v VALUE   # or upgrade this node", resource,
        p->name);
}

static void
add_parameters(GArray *problems, const qm_vm_ref *vm)
{
    const qm_param_problem *p;

    for (unsigned i = 0; (p = qm__config_problem(vm->config, i)) != NULL; i++)
        add(problems, QM_PROBLEM_DEFINITION, p->serious,
            g_strdup_printf("%s; %s", p->cause, p->effect),
            parameter_fix(vm->resource, p));
}

static void
add_definition(GArray *problems, const qm_vm_report *vm)
{
    const qm_source_note *note = vm->sources;

    add_parameters(problems, vm->target);
    if (vm->error != NULL || note == NULL)
        return;
    add_memory(problems, vm);
    if (note->rejected != NULL && vm->record.state != QM_STATE_SAVED)
        add(problems, QM_PROBLEM_DEFINITION, false, g_strdup(note->rejected),
            g_strdup(
                "repeat the edit without that change, or delete the file"));
    if (note->unsized != NULL)
        add(problems, QM_PROBLEM_DEFINITION, false,
            g_strdup_printf("its utilization does not follow its new size, "
                            "because %s",
                            note->unsized),
            g_strdup("free some capacity; see quickmig capacity"));
    if (note->unstored != NULL)
        add(problems, QM_PROBLEM_DEFINITION, false,
            g_strdup_printf("it has more %s than its vault can list: libvirt "
                            "forgets the newest at its next move",
                            note->unstored),
            g_strdup_printf("delete old %s", note->unstored));
}

char *
qm__backup_overdue(const qm_vm_report *vm, int64_t now)
{
    int64_t last = vm->sources->data.backup_us,
            owed = vm->target->backup_owed_us;
    g_autofree char *time = NULL;

    if (!qm__backup_is_overdue(owed, qm__created_us(&vm->record), last, now))
        return NULL;
    if (owed == 0)
        return g_strdup_printf("its last backup is %d days old",
                               (int) ((now - last) / DAY));
    time = qm__local_time(owed);
    return g_strdup_printf("its backup that was scheduled for %s is missing",
                           time);
}

static void
add_backup(GArray *problems, const qm_vm_report *vm, int64_t now)
{
    const qm_data_note *d =
        vm->error == NULL && vm->sources != NULL ? &vm->sources->data : NULL;
    const char *name = vm->info.name;
    const char *failure = d != NULL ? qm__vm_backup_error(vm) : NULL;
    const char *dir =
        d != NULL && d->backup_dir != NULL ? d->backup_dir : "DIR";
    qm_restore_test test = qm__restore_test(vm->target->restore_test);
    char *text;

    if (d == NULL || d->job != NULL)
        return;
    text = failure != NULL
               ? g_strconcat("its last backup has failed: ", failure, NULL)
               : qm__backup_overdue(vm, now);
    if (text != NULL)
        add(problems, QM_PROBLEM_BACKUP, false, text,
            g_strdup_printf(
                "quickmig backup %s %s   # or: quickmig backup --forget %s",
                name, dir, name));
    if (d->recovered && vm->target->backup_owed_us == 0)
        add(problems, QM_PROBLEM_BACKUP, false,
            g_strdup("it has had no backup since it was restored, and none is "
                     "scheduled"),
            g_strdup_printf(
                "quickmig schedule set DIR   # or: quickmig backup --forget %s",
                name));
    if (test.verdict == QM_RESTORE_FAILED)
        add(problems, QM_PROBLEM_BACKUP, false,
            g_strconcat("its rehearsed restore has failed: ", test.detail,
                        NULL),
            g_strdup_printf("quickmig restore %s %s --rehearse", name, dir));
    if (d->deleting != NULL)
        add(problems, QM_PROBLEM_BACKUP, false,
            g_strdup_printf("snapshot %s is partly deleted", d->deleting),
            g_strdup_printf("quickmig snapshot delete %s %s", name,
                            d->deleting));
    if (!qm__journal_can_run(d->journal, NULL))
        add(problems, QM_PROBLEM_BACKUP, true,
            g_strdup("its disks are only partly restored, so it cannot start"),
            g_strdup_printf("quickmig restore %s %s", name, dir));
    else if (d->journal != NULL)
        add(problems, QM_PROBLEM_BACKUP, true,
            g_strdup("a restore or revert of its disks is incomplete"),
            g_strdup_printf("quickmig start %s   # completes it first", name));
}

GArray *
qm__vm_problems(const qm_vm_report *vm, const qm_vm_status *status, int64_t now)
{
    GArray *problems = qm__items_new(sizeof(qm_vm_problem), clear_problem);
    const qm_failover_status *f = status->failover;

    if (status->stall != NULL)
        add(problems, QM_PROBLEM_HEALTH, true, g_strdup(status->stall),
            g_strdup(status->health == QM_GUEST_IO_ERROR
                         ? "free space on its storage, or repair it; the guest "
                           "then resumes"
                         : "restore its node's access to the server; the guest "
                           "then continues"));
    else
        add_health(problems, vm->target->resource, status->health);
    if (f != NULL && status->no_carrier != NULL)
        add(problems, QM_PROBLEM_NETWORK, true,
            g_strdup_printf("its network is down on %s: %s", f->owner,
                            status->no_carrier),
            g_strdup_printf("quickmig move %s   # or repair the link on %s",
                            vm->target->resource, f->owner));
    /* While it is migrating, Pacemaker lists either node. */
    if (f != NULL && !f->general && status->doing == NULL)
        add_failover(problems, vm, f, now);
    add_definition(problems, vm);
    add_backup(problems, vm, now);
    return problems;
}

GArray *
qm__definition_problems(const qm_vm_report *vm)
{
    GArray *problems = qm__items_new(sizeof(qm_vm_problem), clear_problem);

    add_definition(problems, vm);
    add_backup(problems, vm, g_get_real_time());
    return problems;
}
