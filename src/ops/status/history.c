/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Reads the histories that the nodes wrote into the vaults.
 */
#include "config.h"
#include "base/cause.h"
#include "history.h"
#include "ops/remote/vault-contents.h"
#include "ops/lookup/vm-report.h"

static void
history_free(gpointer p)
{
    qm_vm_history *x = p;

    if (x->entries != NULL)
        g_array_unref(x->entries);
    g_clear_error(&x->error);
    qm__vm_ref_free(x->target);
    g_free(x);
}

static qm_vm_history *
history_new(const qm_vm_ref *target)
{
    qm_vm_history *p = g_new0(qm_vm_history, 1);

    p->target = qm__vm_ref_copy(target);
    return p;
}

void
qm__history_mark_failures(GArray *items)
{
    qm_history_item *boot = NULL; /* the entry that began this generation */

    for (guint i = 0; i < items->len; i++) {
        qm_history_item *item = &g_array_index(items, qm_history_item, i);
        qm_cause cause = qm__cause_of_record(item->entry.cause);

        item->failed =
            cause == QM_CAUSE_BOOT_FAILED || cause == QM_CAUSE_RESTORE_FAILED;
        if (i == 0 || item->entry.generation != item[-1].entry.generation)
            boot = item->entry.to == QM_STATE_RUNNING && !item->failed ? item
                                                                       : NULL;
        if (cause != QM_CAUSE_BOOT_FAILED || boot == NULL)
            continue;
        boot->failed = true;
        g_free(boot->cause);
        boot->cause = g_strdup("boot attempted");
    }
}

static void
clear_item(gpointer item)
{
    g_free(((qm_history_item *) item)->cause);
}

static void
read_history(gpointer data, gpointer ctx)
{
    qm_vm_history *p = data;
    g_autoptr(GArray) items =
        qm__items_new(sizeof(qm_history_item), clear_item);
    g_auto(qm_vault_contents) c = {0};

    if (!qm__op_vault_contents(ctx, p->target, QM_CONTENTS_HISTORY, &c,
                               &p->error))
        return;
    QM_EACH_STRING (text, c.history) {
        qm_history_item item = {0};

        if (!qm__vault_history_entry(text, &item.entry, &item.cause, &p->error))
            return;
        g_array_append_val(items, item);
    }
    qm__history_mark_failures(items);
    p->info = c.info;
    p->entries = g_steal_pointer(&items);
}

bool
qm__op_history(const qm_op_context *ctx, const char *vm, GPtrArray **ret,
               GError **error)
{
    g_autoptr(GPtrArray) histories =
        g_ptr_array_new_with_free_func(history_free);
    g_autoptr(GPtrArray) targets = NULL;
    g_autoptr(qm_vm_ref) target = NULL;

    if (vm != NULL ? !qm__vm_ref_find(ctx, vm, &target, error)
                   : !qm__vm_refs_all(ctx, &targets, error))
        return false;
    if (vm != NULL) {
        qm_vm_history *p = history_new(target);

        g_ptr_array_add(histories, p);
        read_history(p, (gpointer) ctx);
        if (p->error != NULL)
            return qm__propagate(error, &p->error);
    } else {
        QM_EACH_IN (qm_vm_ref, ref, targets)
            g_ptr_array_add(histories, history_new(ref));
        qm__read_in_parallel(ctx, read_history, histories);
    }
    *ret = g_steal_pointer(&histories);
    return true;
}
