/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * One login to one LUN: one I_T nexus, whose loss is final.  libiscsi would
 * come back by itself, on a new nexus, and repeat writes that another node
 * may have overtaken since; so it must not, and a writer's nexus exists only
 * once a node and LUN: a lock file sees to that for as long as it is open.
 */
#include "config.h"
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include "base/strv.h"
#include "base/fail.h"
#include "base/url.h"
#include "lun-internal.h"
#include "storage/iscsi/portals.h"
#include "storage/iscsi/ways.h"

#define INITIATOR_FILE QM_SYSCONFDIR "/iscsi/initiatorname.iscsi"
#define LOGOUT_LIMIT   QM_S

/* libiscsi writes to its socket without MSG_NOSIGNAL.  As in GLib's sockets:
 * whoever handles the signal keeps it. */
static void
ignore_sigpipe(void)
{
    struct sigaction now;

    if (sigaction(SIGPIPE, NULL, &now) == 0 && now.sa_handler == SIG_DFL)
        (void) signal(SIGPIPE, SIG_IGN); /* a valid signal: cannot fail */
}

bool
qm__initiator_name(char **ret_name, GError **error)
{
    g_autofree char *text = NULL;
    g_auto(GStrv) lines = NULL;
    g_autoptr(GError) why = NULL;

    if (!g_file_get_contents(INITIATOR_FILE, &text, NULL, &why))
        return qm__fail(error, QM_ERROR_NOT_FOUND,
                        "this host's iSCSI initiator name: %s; write "
                        "InitiatorName=iqn.… there",
                        why->message);
    lines = g_strsplit(text, "\n", -1);
    for (char **line = lines; *line != NULL; line++) {
        const char *name = g_strstrip(*line) + strlen("InitiatorName=");

        if (g_str_has_prefix(*line, "InitiatorName=") && *name != '\0') {
            *ret_name = g_strdup(name);
            return true;
        }
    }
    return qm__fail(error, QM_ERROR_NOT_FOUND,
                    "%s has no line InitiatorName=iqn.…", INITIATOR_FILE);
}

/* --- opening ------------------------------------------------------------- */

char *
qm__lun_name(const qm_url *url)
{
    return g_strdup_printf("LUN %d of %s at %s", url->lun, url->iqn,
                           url->portal);
}

/* --- one way ------------------------------------------------------------- */

/* What is left of @ways was not tried.  @last: there is no other that could be
 * better. */
static bool
open_by_one(qm_lun *lun, const qm_lun_params *params, const char *initiator,
            GPtrArray *ways, bool last, int64_t deadline, char **ret_way,
            GError **error)
{
    bool ok;

    if (!qm__lun_login(params, initiator, ways, deadline, &lun->link, ret_way,
                       error))
        return false;
    lun->lost = false;
    lun->info.initiator = lun->link->initiator;
    lun->info.immediate = lun->link->immediate;
    lun->info.untuned = lun->link->immediate < QM_IMMEDIATE_TUNED;
    lun->info.digests = lun->link->digests;
    lun->choosy = ways->len > 0 || !last;
    ok = qm__lun_probe(lun, deadline, error);
    lun->choosy = false;
    if (ok) {
        uint32_t most = MIN(lun->link->max_write, lun->info.max_transfer);

        lun->info.max_write = most - most % lun->info.block_size;
    }
    return ok;
}

static void
on_logout(void *opaque, bool ok, int response)
{
    *(bool *) opaque = true;
}

/* Commands that nobody waits for any more are ended first. */
static void
log_out(qm_lun *lun)
{
    int64_t deadline = qm__deadline_in(LOGOUT_LIMIT);
    bool done = false;

    if (!lun->link->ops->log_out(lun->link, on_logout, &done))
        return;
    while (!done && !lun->lost)
        qm__lun_turn(lun, deadline);
}

static void
leave_path(qm_lun *lun)
{
    if (!lun->lost && lun->commands.length == 0)
        log_out(lun);
    qm__lun_fail(lun);
    g_clear_pointer(&lun->why, g_free);
    lun->shut = 0;
    lun->unready.key = 0;
}

/* --- all of them --------------------------------------------------------- */

/* A session goes by the path that the target prefers, if that one works:
 * the others are kept in @second until it is known. */
static bool
open_by_best(qm_lun *lun, const qm_lun_params *params, const char *initiator,
             GPtrArray *ways, int64_t deadline, char **ret_way, GError **error)
{
    g_autoptr(GPtrArray) second = g_ptr_array_new_with_free_func(g_free);
    bool choosy = true;

    for (;;) {
        g_autoptr(GError) why = NULL;
        g_autofree char *way = NULL;
        bool ok = open_by_one(lun, params, initiator, ways, second->len == 0,
                              deadline, &way, &why);
        bool others = ways->len > 0 || second->len > 0;

        if (ok && (!choosy || !lun->info.second_best || !others)) {
            *ret_way = g_steal_pointer(&way);
            return true;
        }
        if (!ok && (!others || qm__passed(deadline) ||
                    (way != NULL && !lun->lost && lun->shut == 0)))
            return qm__propagate(error, &why); /* no path's fault */
        leave_path(lun);
        if (ok)
            g_ptr_array_add(second, g_steal_pointer(&way));
        choosy = choosy && ways->len > 0;
        while (ways->len == 0 && second->len > 0)
            g_ptr_array_add(ways, g_ptr_array_steal_index(second, 0));
    }
}

static bool
find_ways(const qm_lun_params *params, int64_t deadline, GPtrArray **ret_ways,
          GError **error)
{
    g_auto(GStrv) known = NULL;

    if (params->portals == NULL)
        known = qm__portals(params->url);
    return qm__ways_find(known != NULL ? known : params->portals, params->avoid,
                         deadline, ret_ways, error);
}

void
qm__lun_set_ways(qm_lun *lun, char *const *all, const char *used)
{
    GStrv ways = NULL;

    qm__strv_append(&ways, used);
    for (; *all != NULL; all++)
        if (strcmp(*all, used) != 0)
            qm__strv_append(&ways, *all);
    g_strfreev(lun->ways); /* last: @used may be one of them */
    lun->ways = ways;
}

static bool
open_anyhow(qm_lun *lun, const qm_lun_params *params, const char *initiator,
            int64_t deadline, GError **error)
{
    g_autoptr(GPtrArray) ways = NULL;
    g_autoptr(GPtrArray) all = g_ptr_array_new_with_free_func(g_free);
    g_autofree char *way = NULL;

    if (!find_ways(params, deadline, &ways, error))
        return false;
    for (guint i = 0; i < ways->len; i++)
        g_ptr_array_add(all, g_strdup(ways->pdata[i]));
    g_ptr_array_add(all, NULL);
    lun->port_group = ways->len > 1 ? 0 : -1; /* worth asking for */
    if (!open_by_best(lun, params, initiator, ways, deadline, &way, error))
        return false;
    qm__lun_set_ways(lun, (char **) all->pdata, way);
    return true;
}

bool
qm__lun_open(const qm_lun_params *params, int64_t deadline, qm_lun **ret_lun,
             GError **error)
{
    g_autoptr(qm_lun) lun = NULL;
    g_autofree char *initiator = g_strdup(params->initiator);
    qm_lun_params p = *params;

    if (qm__url_is_device(params->url))
        return qm__lun_open_attached(params, deadline, ret_lun, error);
    lun = g_new0(qm_lun, 1);
    g_queue_init(&lun->commands);
    lun->lost = true; /* until there is a session */
    lun->nexus = params->nexus;
    lun->reads_only = params->reads_only;
    lun->name = qm__lun_name(params->url);
    ignore_sigpipe();
    if ((lun->nexus == QM_NEXUS_WRITER && !params->locked &&
         !qm__lun_lock(params->url, deadline, &lun->lock, error)) ||
        (initiator == NULL && !qm__initiator_name(&initiator, error)) ||
        !qm__lun_check_params(params, initiator, error))
        return false;
    if (lun->lock != NULL)
        p.isid = qm__lun_lock_isid(lun->lock);
    if (!open_anyhow(lun, &p, initiator, deadline, error))
        return false;
    *ret_lun = g_steal_pointer(&lun);
    return true;
}

const qm_lun_info *
qm__lun_info(const qm_lun *lun)
{
    return &lun->info;
}

char *const *
qm__lun_ways(const qm_lun *lun)
{
    return lun->ways;
}

/* --- closing ------------------------------------------------------------- */

void
qm__lun_close(qm_lun *lun)
{
    if (lun != NULL && !lun->lost && lun->commands.length == 0)
        log_out(lun);
    qm__lun_drop(lun);
}

void
qm__lun_drop(qm_lun *lun)
{
    if (lun == NULL)
        return;
    qm__lun_fail(lun);
    qm__lun_unlock(lun->lock);
    g_strfreev(lun->ways);
    g_free(lun->why);
    g_free(lun->name);
    g_free(lun);
}
