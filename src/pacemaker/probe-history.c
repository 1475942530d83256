/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <glib/gstdio.h>
#include "base/runtime.h"
#include "cib-read.h"
#include "cib.h"
#include "internal.h"
#include "placement-edit.h"
#include "probe-history.h"
#include "rest.h"

static bool
found_running(const xmlNode *op)
{
    return op != NULL && qm__walk_has(op, "operation", "monitor") &&
           qm__walk_has(op, "interval", "0") &&
           qm__walk_has(op, "op-status", "0") &&
           qm__walk_has(op, "rc-code", "0");
}

static char *
path_of(const xmlNode *duplicate)
{
    g_autofree char *id = qm__walk_get(duplicate, "id");
    g_autofree char *magic = qm__walk_get(duplicate, "transition-magic");

    if (magic == NULL)
        return NULL;
    return g_strdup_printf(
        "/cib/status//lrm_rsc_op[@id='%s' and @transition-magic='%s']", id,
        magic);
}

char *
qm__probe_duplicate_find(xmlNode *cib, const char *resource, const char *node)
{
    xmlNode *last = qm__cib_action(cib, resource, node, "last");
    xmlNode *failure = qm__cib_action(cib, resource, node, "last_failure");

    return found_running(last) && found_running(failure) ? path_of(failure)
                                                         : NULL;
}

bool
qm__probe_duplicate_remove(const char *xpath, int64_t deadline, GError **error)
{
    const char *request[] = {"delete", xpath, NULL};

    return qm__library_call(request, NULL, "remove a duplicate probe result",
                            deadline, NULL, error);
}

/* @history: an <lrm_resource>. */
static xmlNode *
entry_of(const xmlNode *history, const char *which)
{
    g_autofree char *resource = qm__walk_get(history, "id");
    g_autofree char *id = g_strdup_printf("%s_%s_0", resource, which);

    return qm__edit_child(history, "lrm_rsc_op", "id", id);
}

/* xmlNode */
static GPtrArray *
list_duplicates(xmlNode *cib)
{
    GPtrArray *list = g_ptr_array_new();
    xmlNode *n = NULL;

    while ((n = qm__cib_next(cib, n, "lrm_resource")) != NULL) {
        xmlNode *failure = entry_of(n, "last_failure");

        if (qm__walk_has(n, "provider", "quickmig") &&
            qm__walk_has(n, "type", "VirtualMachine") &&
            found_running(failure) && found_running(entry_of(n, "last")))
            g_ptr_array_add(list, failure);
    }
    return list;
}

void
qm__probe_duplicates_drop(xmlNode *cib)
{
    g_autoptr(GPtrArray) list = list_duplicates(cib);

    for (guint i = 0; i < list->len; i++)
        qm__walk_drop(list->pdata[i]);
}

bool
qm__probe_duplicates_remove(int64_t deadline, GError **error)
{
    g_autoptr(GPtrArray) list = NULL;
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *cib;

    if (!qm__cib_load(deadline, &doc, &cib, error))
        return false;
    list = list_duplicates(cib);
    for (guint i = 0; i < list->len; i++) {
        g_autofree char *path = path_of(list->pdata[i]);

        if (path != NULL && !qm__probe_duplicate_remove(path, deadline, error))
            return false;
    }
    return true;
}

bool
qm__probe_duplicates_settle(int64_t deadline, GError **error)
{
    return qm__cluster_await_rest(deadline, error) &&
           qm__probe_duplicates_remove(deadline, error);
}

static char *
announcement_path(void)
{
    return g_build_filename(qm__run_dir(), "probed", NULL);
}

void
qm__probe_announce(void)
{
    g_autofree char *path = announcement_path();

    /* Otherwise quickmigd's next survey finds the entry. */
    (void) g_file_set_contents(path, "", 0, NULL);
}

bool
qm__probe_announced(void)
{
    g_autofree char *path = announcement_path();

    return g_unlink(path) == 0;
}
