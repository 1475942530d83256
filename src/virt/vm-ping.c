/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Does a disk of a running guest respond?  Only QEMU has the session and the
 * credentials of a network disk.  It starts an asynchronous read, which its
 * statistics count when it ends; a synchronous one would block its monitor.
 */
#include "config.h"
#include <stdlib.h>
#include <string.h>
#include <json-glib/json-glib.h>
#include "base/fail.h"
#include "base/json-walk.h"
#include "base/timeouts.h"
#include "vm-internal.h"
#include "vm-ping.h"
#include "vm-devices.h"

#define WHAT       "checking a disk"
#define POLL_FIRST (2 * QM_MS)
#define POLL_LAST  (200 * QM_MS)

static bool
command(qm_vm *vm, const char *text, int64_t deadline, char **ret_reply,
        GError **error)
{
    static const qm__vm_op op = {WHAT, qm__vm_run_monitor, QM_CALL_ONCE};

    return qm__vm_query(vm, &op, text, deadline, ret_reply, NULL, error);
}

/* @ret_device: QEMU's name of the device.  @ret_reads: those that have ended.
 */
static bool
count_reads(qm_vm *vm, const char *alias, int64_t deadline, char **ret_device,
            int64_t *ret_reads, GError **error)
{
    g_autofree char *below =
        g_strconcat("/machine/peripheral/", alias, "/", NULL);
    g_autofree char *reply = NULL;
    g_autoptr(JsonNode) root = NULL;
    JsonNode *all, *one;

    if (!command(vm, "{\"execute\":\"query-blockstats\"}", deadline, &reply,
                 error))
        return false;
    root = json_from_string(reply, NULL);
    all = qm__json_member(root, "return");
    for (guint i = 0; (one = qm__json_element(all, i)) != NULL; i++) {
        JsonNode *stats = qm__json_member(one, "stats");
        const char *device = qm__json_text_of(one, "qdev");

        if (stats == NULL ||
            (strcmp(device, alias) != 0 && !g_str_has_prefix(device, below)))
            continue;
        if (ret_device != NULL)
            *ret_device = g_strdup(device);
        *ret_reads = qm__json_number_of(stats, "rd_operations") +
                     qm__json_number_of(stats, "failed_rd_operations");
        return true;
    }
    return qm__fail(error, QM_ERROR_NOT_FOUND, "QEMU has no block device %s",
                    alias);
}

static bool
start_read(qm_vm *vm, const char *device, int64_t deadline, GError **error)
{
    g_autofree char *text =
        g_strdup_printf("qemu-io -d %s \"aio_read -q 0 4096\"", device);
    g_autofree char *reply = NULL;

    if (!command(vm, text, deadline, &reply, error))
        return false;
    if (g_strstrip(reply)[0] == '\0')
        return true;
    return qm__fail(error, QM_ERROR_UNSUPPORTED, "QEMU: %s", reply);
}

bool
qm__vm_ping_disk(qm_vm *vm, const char *target, int64_t until, int64_t deadline,
                 bool *ret_answered, GError **error)
{
    g_autofree char *device = NULL;
    g_autoptr(qm_disk) disk = NULL;
    int64_t before, now;

    if (!qm__vm_disk(vm, target, deadline, &disk, error) ||
        !count_reads(vm,
                     disk != NULL && disk->alias != NULL ? disk->alias : target,
                     deadline, &device, &before, error) ||
        !start_read(vm, device, deadline, error))
        return false;
    for (gulong pause = POLL_FIRST;; pause = MIN(2 * pause, POLL_LAST)) {
        if (!count_reads(vm, device, deadline, NULL, &now, error))
            return false;
        if (now != before || qm__passed(until))
            break;
        g_usleep(pause);
    }
    *ret_answered = now != before;
    return true;
}
