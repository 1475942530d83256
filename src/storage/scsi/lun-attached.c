/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A LUN that this host's kernel has attached, in place of a login of our own.
 * One path is used; when it fails the session is lost, like any other, and the
 * next one goes by another path.
 *
 * What the kernel has not sent yet it sends when a lost target is back, whoever
 * has the LUN then.  So reservations have to outlive that: lun->lasting.
 */
#include "config.h"
#include <stdlib.h>
#include <string.h>
#include "base/fail.h"
#include "base/proc.h"
#include "attached.h"
#include "lun-internal.h"

#define PIECE_MAX    (512 * 1024u) /* bytes a command: the driver copies them */
#define STANDBY_POLL (200 * QM_MS)

/* Bytes that the path's adapter moves with one command. */
static uint32_t
transfer_max(const char *disk)
{
    g_autofree char *text =
        qm__read_text("/sys/class/block/%s/queue/max_hw_sectors_kb", disk);
    guint64 kib;

    if (text == NULL ||
        !g_ascii_string_to_unsigned(text, 10, 4, UINT32_MAX, &kib, NULL))
        return PIECE_MAX;
    return (uint32_t) MIN(kib * 1024, PIECE_MAX);
}

bool
qm__lun_await_active(int64_t deadline)
{
    if (qm__remaining(deadline) < 2 * STANDBY_POLL)
        return false;
    g_usleep(STANDBY_POLL);
    return true;
}

bool
qm__lun_open_path(const char *name, const char *disk, qm_nexus nexus, bool bare,
                  int64_t deadline, qm_lun **ret_lun, bool *standby,
                  GError **error)
{
    g_autoptr(qm_lun) lun = g_new0(qm_lun, 1);
    char *const way[] = {(char *) disk, NULL};
    uint32_t most = transfer_max(disk);

    g_queue_init(&lun->commands);
    lun->lost = true; /* until there is a link */
    lun->nexus = nexus;
    lun->lasting = true;
    lun->port_group = -1;
    lun->name = g_strdup_printf("%s (%s)", name, disk);
    lun->ways = g_strdupv((char **) way);
    if (!qm__link_sg(disk, &lun->link, error))
        return false;
    lun->lost = false;
    lun->choosy = true;
    if (!bare && !qm__lun_probe(lun, deadline, error)) {
        *standby |= lun->shut != 0;
        return false;
    }
    lun->choosy = bare;
    lun->info.max_transfer = MIN(lun->info.max_transfer, most);
    *ret_lun = g_steal_pointer(&lun);
    return true;
}

/* The one that has just failed is tried last. */
static void
put_last(GStrv paths, const char *avoid)
{
    guint n = g_strv_length(paths);

    for (guint i = 0; avoid != NULL && i + 1 < n; i++)
        if (strcmp(paths[i], avoid) == 0) {
            char *last = paths[i];

            memmove(paths + i, paths + i + 1, (n - i - 1) * sizeof *paths);
            paths[n - 1] = last;
            return;
        }
}

/* By whatever name it is called. */
static bool
lock_lun(const qm_attached *a, int64_t deadline, qm_lun_lock **ret,
         GError **error)
{
    const qm_url who = {.iqn = a->wwid != NULL ? a->wwid : a->name,
                        .portal = a->name};

    return qm__lun_lock(&who, deadline, ret, error);
}

/* Each path gets its share of the time. */
static bool
open_any(const qm_attached *a, const qm_lun_params *params, int64_t deadline,
         qm_lun **ret_lun, GError **error)
{
    GError *why = NULL;
    bool standby;

    do {
        guint left = g_strv_length(a->paths);

        standby = false;
        for (char **disk = a->paths; *disk != NULL; disk++, left--) {
            int64_t share = qm__remaining(deadline) / left;

            g_clear_error(&why);
            if (qm__lun_open_path(a->name, *disk, params->nexus, false,
                                  qm__deadline_in(share), ret_lun, &standby,
                                  &why))
                return true;
        }
    } while (standby && qm__lun_await_active(deadline));
    if (why == NULL)
        g_set_error(&why, QM_ERROR, QM_ERROR_IO,
                    "%s: none of its %u paths works", a->name, a->broken);
    return qm__propagate(error, &why);
}

bool
qm__lun_open_attached(const qm_lun_params *params, int64_t deadline,
                      qm_lun **ret_lun, GError **error)
{
    g_autoptr(qm_lun_lock) lock = NULL;
    g_autoptr(qm_attached) a = NULL;
    qm_lun *lun;

    if (!qm__attached_find(params->url->dir, &a, error) ||
        (params->nexus == QM_NEXUS_WRITER && !params->locked &&
         !lock_lun(a, deadline, &lock, error)))
        return false;
    put_last(a->paths, params->avoid);
    if (!open_any(a, params, deadline, &lun, error))
        return false;
    lun->reads_only = params->reads_only;
    lun->lock = g_steal_pointer(&lock);
    qm__lun_set_ways(lun, a->paths, lun->ways[0]);
    *ret_lun = lun;
    return true;
}
