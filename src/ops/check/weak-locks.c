/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include "ops/lookup/vm-report.h"
#include "weak-locks.h"

static void
free_mount(gpointer p)
{
    qm_weak_mount *m = p;

    g_free(m->mount);
    g_ptr_array_unref(m->vms);
    g_free(m);
}

GPtrArray *
qm__weak_new(void)
{
    return g_ptr_array_new_with_free_func(free_mount);
}

static qm_weak_mount *
mount_at(GPtrArray *list, const char *path, qm_fs_locks locks)
{
    qm_weak_mount *m;

    for (guint i = 0; i < list->len; i++) {
        m = list->pdata[i];
        if (strcmp(m->mount, path) == 0)
            return m;
    }
    m = g_new0(qm_weak_mount, 1);
    m->mount = g_strdup(path);
    m->locks = locks;
    m->vms = g_ptr_array_new_with_free_func(g_free);
    g_ptr_array_add(list, m);
    return m;
}

void
qm__weak_add(GPtrArray *list, const char *vm, const char *path,
             const char *table)
{
    g_autofree char *mount = NULL;
    qm_fs_locks locks = qm__fs_locks_at(path, table, &mount);
    qm_weak_mount *m;

    if (locks == QM_LOCKS_FINE)
        return;
    m = mount_at(list, mount, locks);
    if (!qm__ids_contain(m->vms, vm))
        g_ptr_array_add(m->vms, g_strdup(vm));
}

char *
qm__weak_text(const qm_weak_mount *m)
{
    const char *first = m->vms->pdata[0];
    g_autofree char *more =
        m->vms->len > 1 ? g_strdup_printf(" and %u more", m->vms->len - 1)
                        : g_strdup("");

    if (m->locks == QM_LOCKS_KEPT)
        return g_strdup_printf("an NFS server of this version keeps a failed "
                               "node's locks until the node is back: meanwhile "
                               "%s%s cannot start elsewhere",
                               first, more);
    return g_strdup_printf("other nodes do not see locks that are taken here: "
                           "only fencing keeps %s%s from running twice",
                           first, more);
}

const char *
qm__weak_fix(const qm_weak_mount *m)
{
    return m->locks == QM_LOCKS_KEPT
               ? "mount it with vers=4.2 on all nodes"
               : "mount it without nolock, local_lock and nobrl on all nodes";
}

GPtrArray *
qm__weak_texts(const char *vm, const char *xml, const char *vault)
{
    GPtrArray *texts = g_ptr_array_new_with_free_func(g_free);
    g_autoptr(GPtrArray) list = qm__weak_new();
    g_auto(GStrv) files = qm__list_disk_files(xml);

    if (vault != NULL)
        qm__weak_add(list, vm, vault, NULL);
    QM_EACH_STRING (f, files)
        qm__weak_add(list, vm, f, NULL);
    QM_EACH_IN (const qm_weak_mount, m, list) {
        g_autofree char *text = qm__weak_text(m);

        g_ptr_array_add(texts, g_strdup_printf("%s: %s: %s", m->mount, text,
                                               qm__weak_fix(m)));
    }
    return texts;
}

void
qm__weak_warn(const qm_op_context *ctx, const char *vm, const char *xml,
              const char *vault)
{
    g_autoptr(GPtrArray) texts = qm__weak_texts(vm, xml, vault);

    QM_EACH_IN (const char, text, texts)
        qm__op_warn(ctx, "%s", text);
}
