/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Queries the fencer about its history and devices, and sbd about its disks.
 */
#include "config.h"
#include <inttypes.h>
#include <stdio.h>
#include "fence-devices.h"
#include "internal.h"

bool
qm__fencing_history(const char *name, int64_t deadline, int64_t *ret_fenced_us,
                    bool *ret_fencing, GError **error)
{
    const char *request[] = {"fence-history", name, NULL};
    g_autofree char *out = NULL;
    int64_t fenced_us;
    int pending;

    if (!qm__library_call(request, NULL, "read the fencing history", deadline,
                          &out, error))
        return false;
    if (sscanf(out, "%" SCNd64 " %d", &fenced_us, &pending) != 2) {
        g_set_error(error, QM_ERROR, QM_ERROR_CORRUPT,
                    "cannot parse the fencing history of %s", name);
        return false;
    }
    *ret_fenced_us = fenced_us;
    *ret_fencing = pending != 0;
    return true;
}

bool
qm__lacks_fence_device(const char *node, int64_t deadline)
{
    const char *request[] = {"fence-devices", node, NULL};
    g_autofree char *out = NULL;

    return qm__library_call(request, NULL, "list the fence devices", deadline,
                            &out, NULL) &&
           *out == '\0';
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
