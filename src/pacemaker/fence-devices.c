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
qm__fencing_history(const char *name, int64_t deadline, qm_fencings *ret,
                    GError **error)
{
    const char *request[] = {"fence-history", name, NULL};
    g_autofree char *out = NULL;
    int64_t last_us, past_us;
    int pending;

    if (!qm__library_call(request, NULL, "read the fencing history", deadline,
                          &out, error))
        return false;
    if (sscanf(out, "%" SCNd64 " %d %" SCNd64, &last_us, &pending, &past_us) !=
        3)
        return qm__fail(error, QM_ERROR_CORRUPT,
                        "cannot parse the fencing history of %s", name);
    *ret = (qm_fencings){last_us, past_us, pending != 0};
    return true;
}

/* @hosts: "n1 n2", or "n1:1;n2:2,3".  May be NULL. */
static bool
names_node(const char *hosts, const char *node)
{
    g_auto(GStrv) entries =
        g_strsplit_set(hosts != NULL ? hosts : "", " \t,;", -1);

    for (char **entry = entries; *entry != NULL; entry++) {
        (*entry)[strcspn(*entry, ":=")] = '\0';
        if (g_ascii_strcasecmp(*entry, node) == 0)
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
            hosts != NULL && !names_node(hosts, node))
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
            (names_node(qm__attr(device->params, "pcmk_host_list"), node) ||
             names_node(qm__attr(device->params, "pcmk_host_map"), node)))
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
