/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Queries the fencer about its history and devices, and sbd about its disks.
 */
#include "config.h"
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include "base/fail.h"
#include "fence-devices.h"
#include "internal.h"
#include "sbd.h"

bool
qm__fencing_histories(int64_t deadline, GHashTable **ret, GError **error)
{
    static const char *const request[] = {"fencings", NULL};
    g_autoptr(GHashTable) all =
        g_hash_table_new_full(g_str_hash, g_str_equal, g_free, g_free);
    g_autofree char *out = NULL;
    g_auto(GStrv) lines = NULL;

    if (!qm__library_call(request, NULL, "read the fencing history", deadline,
                          &out, error))
        return false;
    lines = g_strsplit(out, "\n", -1);
    for (char **line = lines; !qm__same(*line, "end"); line++) {
        char kind, name[256];
        int64_t end_us;
        qm_fencings *f;
        char *key;

        if (*line == NULL ||
            sscanf(*line, "%c %" SCNd64 " %255s", &kind, &end_us, name) != 3)
            return qm__fail(error, QM_ERROR_CORRUPT,
                            "cannot parse the fencing history");
        key = g_ascii_strdown(name, -1);
        f = g_new(qm_fencings, 1);
        *f = qm__fencings_of(all, key);
        f->pending |= kind == 'p';
        f->done += kind != 'p';
        f->confirmed += kind == 'c';
        f->last_us = MAX(f->last_us, end_us);
        (void) g_hash_table_replace(all, key, f);
    }
    *ret = g_steal_pointer(&all);
    return true;
}

qm_fencings
qm__fencings_of(GHashTable *histories, const char *node)
{
    g_autofree char *key = g_ascii_strdown(node, -1);
    const qm_fencings *found = g_hash_table_lookup(histories, key);

    return found != NULL ? *found : (qm_fencings){0};
}

bool
qm__lists_name(const char *list, const char *name)
{
    g_auto(GStrv) entries =
        g_strsplit_set(list != NULL ? list : "", " \t,;", -1);

    QM_EACH_STRING (entry, entries) {
        entry[strcspn(entry, ":=")] = '\0';
        if (g_ascii_strcasecmp(entry, name) == 0)
            return true;
    }
    return false;
}

bool
qm__watchdog_covers(const qm_cib *cib, const char *node)
{
    QM_EACH (r, cib->primitives) {
        const char *hosts = qm__attr(r->params, "pcmk_host_list");

        if (qm__rsc_is_a(r, "stonith", NULL, "fence_watchdog") &&
            hosts != NULL && !qm__lists_name(hosts, node))
            return false;
    }
    return qm__watchdog_property(cib) != NULL;
}

/* The local fencer omits devices that may not run on this node, and a device is
 * usually banned from the node that it fences.  It also omits other nodes'
 * watchdogs. */
static bool
lacks_running_device(const char *node, int64_t deadline)
{
    g_autoptr(qm_cib) cib = NULL;
    g_autoptr(qm_status) status = NULL;

    if (!qm__cib_load(deadline, &cib, NULL) || qm__watchdog_covers(cib, node) ||
        !qm__status_load(deadline, &status, NULL))
        return false;
    QM_EACH (r, status->resources) {
        const qm_cib_rsc *device = qm__cib_primitive(cib, r->id);

        if (device != NULL && qm__same(r->role, "Started") &&
            (qm__lists_name(qm__attr(device->params, "pcmk_host_list"), node) ||
             qm__lists_name(qm__attr(device->params, "pcmk_host_map"), node)))
            return false;
    }
    return true;
}

bool
qm__lacks_fence_device(const char *node, int64_t deadline)
{
    const char *request[] = {"fence-devices", node, NULL};
    g_autofree char *out = NULL;

    return qm__library_call(request, NULL, "list the fence devices", deadline,
                            &out, NULL) &&
           *out == '\0' && lacks_running_device(node, deadline);
}

char *
qm__sbd_header(const char *device, int64_t deadline)
{
    const char *argv[] = {"sbd", "-d", device, "dump", NULL};
    g_autofree char *out = NULL;
    int code;

    if (!qm__tool_run(argv, NULL, deadline, &code, &out, NULL, NULL) ||
        code != 0)
        return NULL;
    return g_steal_pointer(&out);
}
