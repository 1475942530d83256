/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The problems that only the storage shows: free space, and the age of backups.
 * File systems are checked every minute, the vaults every quarter of an hour.
 */
#include "config.h"
#include "base/mounts.h"
#include "base/share.h"
#include "base/units.h"
#include "inspection.h"
#include "ops/diagnose/vm-problems.h"
#include "ops/lookup/pool.h"
#include "pacemaker/cib.h"
#include "vault/definition.h"

#define PERIOD      (60 * QM_S)
#define DEEP        (900 * QM_S)
#define CALL_S      10
#define LOW_PERCENT 5 /* free */
#define OK_PERCENT  8
#define POOL        "Pool " /* a subject's prefix */

static const qm_op_context context = {.timeout = CALL_S};

static void
add_mount(GHashTable *dirs, const char *path)
{
    g_autoptr(qm_mount) m =
        path != NULL && *path == '/' ? qm__remote_mount(path) : NULL;

    if (m != NULL)
        g_hash_table_add(dirs, g_strdup(m->dir));
}

static GHashTable *
find_mounts(const qm_cib *cib)
{
    GHashTable *dirs =
        g_hash_table_new_full(g_str_hash, g_str_equal, g_free, NULL);
    g_autoptr(GPtrArray) pools = qm__pools_of(cib);

    QM_EACH_IN (const qm_pool, pool, pools)
        add_mount(dirs, pool->address);
    QM_EACH (r, cib->primitives) {
        const char *vault = r->vm ? qm__rsc_param(r, "vault") : NULL;
        g_autoptr(qm_definition) d =
            vault != NULL ? qm__definition_find(vault, r->id) : NULL;
        g_auto(GStrv) files = d != NULL ? qm__list_disk_files(d->xml) : NULL;

        add_mount(dirs, vault);
        for (char **file = files; file != NULL && *file != NULL; file++)
            add_mount(dirs, *file);
    }
    return dirs;
}

static void
inspect_mount(gpointer dir, gpointer unused, gpointer in)
{
    g_autofree char *bytes = NULL, *text = NULL;
    struct statfs fs;
    unsigned percent;

    if (qm__path_statfs(dir, &fs) != 0 || fs.f_blocks == 0)
        return;
    percent = (unsigned) (fs.f_bavail * 100 / fs.f_blocks);
    bytes = qm__bytes(qm__space_available(&fs));
    text = g_strdup_printf("%s (%u %%) free", bytes, percent);
    if (percent < LOW_PERCENT)
        qm__problem_seen(in, 0, QM_EV_STORAGE_LOW, dir, NULL, text);
    else if (percent >= OK_PERCENT)
        qm__problem_gone(in, 0, QM_EV_STORAGE_OK, dir);
}

/* quickmig backup records its own result, unless it is killed. */
static void
inspect_backup(qm_inspection *in, const qm_vm_report *vm)
{
    g_autofree char *overdue = qm__backup_overdue(vm, g_get_real_time());
    const char *id = vm->target->resource, *failure = qm__vm_backup_error(vm);

    if (failure != NULL)
        qm__problem_seen(in, 0, QM_EV_BACKUP_FAILED, id, NULL, failure);
    else if (overdue != NULL)
        qm__problem_seen(in, 0, QM_EV_BACKUP_OVERDUE, id, NULL, overdue);
    else
        qm__problem_gone(in, PERIOD, QM_EV_BACKUP_OK, id);
}

/* @in_use: the subjects that still exist; the pools are added. */
static void
inspect_vaults(qm_inspection *in, const qm_cib *cib, GHashTable *in_use)
{
    g_autoptr(GList) open = g_hash_table_get_values(in->open);
    g_autoptr(GPtrArray) vms = NULL, pools = NULL;

    if (!qm__vm_reports_all(&context, &vms, NULL))
        return;
    in->deep_due = qm__deadline_in(DEEP);
    qm__vm_reports_read(&context, vms);
    QM_EACH_IN (const qm_vm_report, vm, vms)
        if (vm->error == NULL && vm->sources->data.job == NULL)
            inspect_backup(in, vm);
    pools = qm__pool_reports(&context, cib, vms);
    QM_EACH_IN (const qm_pool_report, pool, pools) {
        g_autofree char *shortage = qm__pool_shortage(pool);
        char *subject = g_strconcat(POOL, pool->name, NULL);

        if (shortage != NULL)
            qm__problem_seen(in, 0, QM_EV_STORAGE_LOW, subject, NULL, shortage);
        else if (pool->error == NULL)
            qm__problem_gone(in, 0, QM_EV_STORAGE_OK, subject);
        g_hash_table_add(in_use, subject);
    }
    for (const GList *item = open; item != NULL; item = item->next) {
        const qm_ev *ev = item->data;

        if (ev->topic == QM_TOPIC_SPACE &&
            !g_hash_table_contains(in_use, ev->subject))
            qm__problem_record(in, g_get_real_time(), QM_EV_STORAGE_OK,
                               ev->subject, NULL, "it is not in use any more");
    }
}

void
qm__inspect_storage(void *inspection)
{
    qm_inspection *in = inspection;
    g_autoptr(GHashTable) mounts = NULL;
    g_autoptr(qm_cib) cib = NULL;

    qm__inspection_begin(in, PERIOD);
    if (qm__cib_load(qm__op_deadline(&context), &cib, NULL)) {
        mounts = find_mounts(cib);
        g_hash_table_foreach(mounts, inspect_mount, in);
        if (qm__passed(in->deep_due))
            inspect_vaults(in, cib, mounts);
    }
    qm__inspection_end(in);
}
