/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * To Pacemaker, a VM that was booted on the destination has arrived.  Only the
 * vault's history shows the difference.
 */
#include "config.h"
#include "base/cause.h"
#include "boot-watch.h"
#include "pacemaker/cib.h"
#include "ops/lookup/vm-report.h"
#include "ops/remote/vault-contents.h"

void
qm__boot_watch_add(qm_boot_watch *w, const qm_op_context *ctx,
                   const char *resource)
{
    g_autoptr(qm_vm_ref) ref = NULL;
    g_autoptr(GError) ignored = NULL;
    qm_record r;

    if (!qm__vm_ref_find(ctx, resource, &ref, &ignored) ||
        !qm__op_vault_record(ctx, ref, &r, &ignored) || r.state == QM_STATE_OFF)
        return;
    if (w->sequences == NULL)
        w->sequences =
            g_hash_table_new_full(g_str_hash, g_str_equal, g_free, g_free);
    g_hash_table_insert(w->sequences, g_strdup(resource),
                        g_memdup2(&r.sequence, sizeof r.sequence));
}

void
qm__boot_watch_add_all(qm_boot_watch *w, const qm_op_context *ctx,
                       char *const *resources, guint count)
{
    g_autoptr(qm_read_cache) cache = qm__read_cache_begin();

    for (guint i = 0; i < count; i++)
        qm__boot_watch_add(w, ctx, resources[i]);
}

static void
warn_of_media(const qm_op_context *ctx, const char *resource, const char *cause)
{
    g_auto(GStrv) ejections = qm__cause_ejections(cause);

    QM_EACH_STRING (text, ejections)
        qm__op_warn(ctx, "%s: %s", resource, text);
}

/* @ret_cause: of the boot, or of the stop before it; NULL: it was not booted.
 */
static bool
find_boot(const qm_op_context *ctx, const char *resource, uint64_t since,
          char **ret_cause, GError **error)
{
    g_auto(qm_vault_contents) c = {0};
    g_autoptr(qm_vm_ref) ref = NULL;
    g_autofree char *off = NULL;

    if (!qm__vm_ref_find(ctx, resource, &ref, error) ||
        !qm__op_vault_contents(ctx, ref, QM_CONTENTS_HISTORY, &c, error))
        return false;
    *ret_cause = NULL;
    QM_EACH_STRING (text, c.history) {
        g_autofree char *cause = NULL;
        qm_history h;

        if (!qm__vault_history_entry(text, &h, &cause, error))
            return false;
        if (h.sequence <= since)
            continue;
        warn_of_media(ctx, resource, cause);
        if (qm__cause_of_record(cause) == QM_CAUSE_BOOTED) {
            *ret_cause = g_strdup(off != NULL ? off : cause);
            break;
        }
        if (h.from == QM_STATE_RUNNING && h.to == QM_STATE_OFF && off == NULL)
            off = g_steal_pointer(&cause);
    }
    return true;
}

bool
qm__moves_by_booting(const qm_op_context *ctx, const char *resource)
{
    g_autoptr(qm_vm_ref) ref = NULL;
    g_autoptr(qm_cib) cib = NULL;
    const qm_cib_rsc *primitive;

    if (!qm__vm_ref_find(ctx, resource, &ref, NULL) ||
        qm__vm_params(ref)->stop_action == QM_STOP_SAVE ||
        !qm__op_cib(ctx, &cib, NULL))
        return false;
    primitive = qm__cib_primitive(cib, resource);
    return primitive != NULL &&
           !qm__cib_bool(qm__cib_meta(cib, primitive, "allow-migrate"), false);
}

bool
qm__boot_watch_check(const qm_boot_watch *w, const qm_op_context *ctx,
                     GError **error)
{
    g_autoptr(qm_read_cache) cache = qm__read_cache_begin();
    g_autoptr(GString) lost = g_string_new(NULL);
    gpointer key, since;
    GHashTableIter i;

    if (w->sequences == NULL)
        return true;
    g_hash_table_iter_init(&i, w->sequences);
    while (g_hash_table_iter_next(&i, &key, &since)) {
        g_autoptr(GError) why = NULL;
        g_autofree char *cause = NULL;
        const char *vm = key;

        if (!find_boot(ctx, vm, *(uint64_t *) since, &cause, &why))
            qm__op_warn(ctx, "cannot verify that %s kept its memory: %s", vm,
                        why->message);
        else if (cause != NULL && qm__moves_by_booting(ctx, vm))
            qm__op_warn(ctx,
                        "%s was rebooted, because of its stop_action and "
                        "allow-migrate=false",
                        vm);
        else if (cause != NULL)
            g_string_append_printf(lost,
                                   "%s was rebooted instead of migrated, "
                                   "and lost its memory (%s); ",
                                   vm, cause);
    }
    return lost->len == 0 ||
           qm__refuse(error, "%ssee quickmig history", lost->str);
}

void
qm__boot_watch_clear(qm_boot_watch *w)
{
    g_clear_pointer(&w->sequences, g_hash_table_unref);
}
