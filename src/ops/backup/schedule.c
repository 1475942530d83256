/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "schedule.h"
#include <inttypes.h>
#include "base/share-files.h"
#include "base/strv.h"
#include "pacemaker/cib.h"
#include "pacemaker/model/published.h"

GStrv
qm__schedule_nodes(const qm_cib *cib)
{
    g_autoptr(qm_told) told = qm__told_read(cib);
    GStrv nodes = g_new0(char *, 1);

    QM_EACH_STRING (n, qm__told_nodes(told))
        if (qm__told_is_online(told, n) && qm__told_has_daemon(told, n))
            qm__strv_append(&nodes, n);
    return nodes;
}

static bool
need_directory(const char *path, GError **error)
{
    struct stat st;

    return path == NULL || (qm__file_stat(path, &st, error) &&
                            (S_ISDIR(st.st_mode) ||
                             qm__refuse(error,
                                        "%s is not a directory on %s: mount or "
                                        "create it on every node",
                                        path, g_get_host_name())));
}

static void
warn_of_gaps(const qm_op_context *ctx, const qm_cib *cib,
             const qm_backup_schedule *s)
{
    g_autoptr(qm_told) told = qm__told_read(cib);
    g_auto(GStrv) able = qm__schedule_nodes(cib);

    QM_EACH_STRING (vm, s->exclude)
        if (qm__cib_primitive(cib, vm) == NULL)
            qm__op_warn(ctx, "the cluster has no resource %s to exclude", vm);
    QM_EACH (r, cib->primitives) {
        const char *node = r->vm ? qm__told_where(told, r->id) : NULL;

        if (node == NULL || qm__strv_has(able, node))
            continue;
        qm__op_warn(ctx,
                    "the VMs on %s are not backed up until it runs quickmigd",
                    node);
        qm__strv_append(&able, node);
    }
}

/* A new time or destination counts from now on; other changes keep a missed
 * backup due. */
static char *
valid_since(const qm_cib *cib, const qm_backup_schedule *s)
{
    g_auto(qm_backup_schedule) old = {0};
    bool same = qm__backup_schedule_read(cib, &old) &&
                old.minute == s->minute && old.days == s->days &&
                qm__same(old.directory, s->directory);

    return g_strdup_printf("%" PRIi64, same ? old.since_us : g_get_real_time());
}

bool
qm__op_schedule_set(const qm_op_context *ctx, GStrv settings, bool dry_run,
                    bool *ret_changed, GError **error)
{
    g_auto(qm_backup_schedule) s = {0};
    g_autoptr(qm_draft) draft = NULL;
    g_autoptr(GError) why = NULL;
    g_autoptr(qm_cib) cib = NULL;
    g_auto(GStrv) stored = NULL;

    if (settings != NULL && !qm__backup_schedule_parse(settings, &s, &why))
        return qm__fail_usage(error, "%s", why->message);
    if (!need_directory(s.directory, error) ||
        !need_directory(s.scratch, error) ||
        !qm__draft_load(qm__op_deadline(ctx), &cib, &draft, error))
        return false;
    if (settings != NULL) {
        g_autofree char *since = valid_since(cib, &s);

        stored = g_environ_setenv(g_strdupv(settings), "since", since, TRUE);
        warn_of_gaps(ctx, cib, &s);
    }
    qm__backup_schedule_put(draft, stored);
    *ret_changed = qm__draft_changed(draft);
    return dry_run || qm__draft_commit(draft, error);
}
