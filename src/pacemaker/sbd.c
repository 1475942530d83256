/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Pacemaker reports a fencing by watchdog after a wait, without any answer from
 * the node.  It accepts a wait as short as the watchdog's timeout, although sbd
 * feeds the watchdog for some seconds after the node has lost quorum.
 * Invariant: what a wait proves about a node follows from what that node has
 * published about itself.  Both attributes are permanent, to outlive it:
 *
 *   quickmig-watchdog  "FLAW NEED WAIT", by the node: see qm_watchdog
 *   quickmig-unproven  "FLAW CONFIRMED", by the others: see qm_doubt
 */
#include "config.h"
#include <stdio.h>
#include <string.h>
#include "change.h"
#include "cib.h"
#include "fence-devices.h"
#include "sbd.h"

#define ATTRIBUTE_WATCHDOG "quickmig-watchdog"
#define ATTRIBUTE_DOUBT    "quickmig-unproven"
#define OLD_PROPERTY       "stonith-watchdog-timeout"
#define NEW_PROPERTY       "fencing-watchdog-timeout"
#define RENAMED_IN         "3.0.2"
#define NOTICE_S           5 /* until sbd finds Pacemaker's last good report outdated */

static const struct {
    const char *name, *text;
} flaws[] = {
    [QM_WATCHDOG_SOUND] = {"armed", "its watchdog was armed"},
    [QM_WATCHDOG_HAS_DISK] = {"disk", "its sbd has a disk"},
    [QM_WATCHDOG_SLOW_QUORUM] = {"slow-quorum",
                                 "its quorum device is too slow for sbd"},
    [QM_WATCHDOG_UNARMED] = {"unarmed", "its watchdog was not armed"},
    [QM_WATCHDOG_ABSENT] = {"no-sbd", "it ran no sbd"},
    [QM_WATCHDOG_STOPPED] = {"stopped", "its sbd was stopped with Pacemaker"},
    [QM_WATCHDOG_UNWATCHED] = {"unwatched", "this node did not see it fail"},
};

const char *
qm__watchdog_flaw_text(qm_watchdog_flaw flaw)
{
    return flaws[flaw < G_N_ELEMENTS(flaws) ? flaw : QM_WATCHDOG_UNARMED].text;
}

/* A later release's flaw is a flaw, too. */
static qm_watchdog_flaw
flaw_named(const char *name)
{
    for (unsigned i = 0; i < G_N_ELEMENTS(flaws); i++)
        if (strcmp(flaws[i].name, name) == 0)
            return i;
    return QM_WATCHDOG_UNARMED;
}

/* --- Pacemaker's settings ------------------------------------------------ */

static bool
is_set(const qm_cib *cib, const char *property)
{
    const char *value = qm__cib_property(cib, property);

    return value != NULL && qm__cib_time(value) != 0;
}

const char *
qm__watchdog_ignored_property(const qm_cib *cib)
{
    const char *version = qm__cib_property(cib, "dc-version");

    return is_set(cib, NEW_PROPERTY) && version != NULL &&
                   strverscmp(version, RENAMED_IN) < 0
               ? NEW_PROPERTY
               : NULL;
}

const char *
qm__watchdog_property(const qm_cib *cib)
{
    if (is_set(cib, NEW_PROPERTY) && qm__watchdog_ignored_property(cib) == NULL)
        return NEW_PROPERTY;
    return is_set(cib, OLD_PROPERTY) ? OLD_PROPERTY : NULL;
}

/* Pacemaker starts resources as soon as sbd runs, even if it cannot fence. */
bool
qm__watchdog_is_unused(const qm_cib *cib)
{
    QM_EACH (r, cib->primitives)
        if (r->fence)
            return false;
    return qm__cib_flag(cib, "have-watchdog", false) &&
           qm__watchdog_property(cib) == NULL;
}

/* Without levels, Pacemaker waits beside or after any device.  Levels that are
 * given by a pattern or an attribute may not be this node's. */
static bool
levels_exclude_wait(const qm_cib *cib, const char *node)
{
    bool has_levels = false;

    QM_EACH (level, cib->levels) {
        bool named = level->target != NULL &&
                     g_ascii_strcasecmp(level->target, node) == 0;

        if ((named || level->target == NULL) &&
            qm__lists_name(level->devices, "watchdog"))
            return false;
        has_levels |= named;
    }
    return has_levels;
}

static bool
may_wait(const qm_cib *cib, const char *node)
{
    return qm__watchdog_covers(cib, node) && !levels_exclude_wait(cib, node);
}

unsigned
qm__shorter_wait(unsigned one_s, unsigned other_s)
{
    return one_s == 0 || (other_s != 0 && other_s < one_s) ? other_s : one_s;
}

/* A negative time means "automatic". */
static unsigned
wait_by(const qm_cib *cib, const char *property, const qm_sbd *sbd)
{
    int64_t ms;

    if (!is_set(cib, property))
        return 0;
    ms = qm__cib_time(qm__cib_property(cib, property));
    return ms > 0 ? (unsigned) CLAMP(ms / 1000, 1, G_MAXINT16)
                  : 2 * sbd->variable_s;
}

/* While Pacemaker is upgraded, each name is used by some fencer. */
unsigned
qm__watchdog_wait(const qm_cib *cib, const char *node, const qm_sbd *sbd)
{
    bool waits = node != NULL && may_wait(cib, node);

    QM_EACH (n, cib->nodes)
        waits |= node == NULL && may_wait(cib, n->name);
    return waits ? qm__shorter_wait(wait_by(cib, OLD_PROPERTY, sbd),
                                    wait_by(cib, NEW_PROPERTY, sbd))
                 : 0;
}

/* --- a node's watchdog --------------------------------------------------- */

qm_watchdog
qm__watchdog_evaluate(const qm_cib *cib, const char *node, const qm_sbd *sbd,
                      const qm_corosync *c)
{
    unsigned sync_s = c->sync_ms / 1000;
    qm_watchdog w = {.wait_s = qm__watchdog_wait(cib, node, sbd),
                     .flaw = QM_WATCHDOG_ABSENT};

    if (!sbd->runs)
        return w;
    w.timeout_s = sbd->timeout_s;
    w.need_s = w.timeout_s + MAX(w.timeout_s, NOTICE_S + sync_s);
    w.flaw = sbd->has_disk          ? QM_WATCHDOG_HAS_DISK
             : !sbd->armed          ? QM_WATCHDOG_UNARMED
             : sync_s > w.timeout_s ? QM_WATCHDOG_SLOW_QUORUM
                                    : QM_WATCHDOG_SOUND;
    return w;
}

static bool
evaluate_here(const qm_cib *cib, const char *node, const qm_sbd *sbd,
              int64_t deadline, qm_watchdog *ret, GError **error)
{
    qm_corosync corosync = {0};

    if (sbd->runs && !qm__corosync_read(deadline, &corosync, error))
        return false;
    *ret = qm__watchdog_evaluate(cib, node, sbd, &corosync);
    return true;
}

bool
qm__watchdog_load(const qm_cib *cib, int64_t deadline, qm_watchdog *ret,
                  GError **error)
{
    g_autoptr(qm_cib) loaded = NULL;
    qm_sbd sbd;

    if (!qm__sbd_runs() ||
        (cib != NULL && qm__watchdog_property(cib) == NULL)) {
        *ret = (qm_watchdog){0};
        return true;
    }
    sbd = qm__sbd_read();
    return (cib != NULL ||
            qm__cib_load_without_vms(deadline, &loaded, error)) &&
           evaluate_here(cib != NULL ? cib : loaded, NULL, &sbd, deadline, ret,
                         error);
}

bool
qm__watchdog_published(const qm_cib *cib, const char *node, qm_watchdog *ret)
{
    const char *value = qm__cib_permanent(cib, node, ATTRIBUTE_WATCHDOG);
    qm_watchdog w = {0};
    char name[32];

    if (value == NULL)
        return false;
    w.flaw = sscanf(value, "%31s %5u %5u", name, &w.need_s, &w.wait_s) == 3
                 ? flaw_named(name)
                 : QM_WATCHDOG_UNARMED;
    *ret = w;
    return true;
}

bool
qm__watchdog_publish(const qm_cib *cib, const char *self, int64_t deadline,
                     GError **error)
{
    qm_sbd sbd = qm__sbd_read();
    g_autofree char *value = NULL;
    qm_watchdog w, was;

    if (!evaluate_here(cib, self, &sbd, deadline, &w, error))
        return false;
    /* sbd still runs with the former settings. */
    if (sbd.edited && qm__watchdog_published(cib, self, &was)) {
        w.need_s = MAX(w.need_s, was.need_s);
        if (w.flaw == QM_WATCHDOG_SOUND && was.flaw == QM_WATCHDOG_UNARMED)
            w.flaw = was.flaw;
    }
    value = g_strdup_printf("%s %u %u", flaws[w.flaw].name, w.need_s, w.wait_s);
    return qm__same(qm__cib_permanent(cib, self, ATTRIBUTE_WATCHDOG), value) ||
           qm__node_set_attribute(self, ATTRIBUTE_WATCHDOG, value, deadline,
                                  error);
}

/* A node with 0.5.0 is assumed to have this node's settings. */
bool
qm__watchdog_of(const qm_cib *cib, const char *node, int64_t deadline,
                qm_watchdog *ret, GError **error)
{
    qm_sbd sbd = qm__sbd_read();

    if (!qm__watchdog_published(cib, node, ret))
        return evaluate_here(cib, node, &sbd, deadline, ret, error);
    ret->wait_s =
        qm__shorter_wait(ret->wait_s, qm__watchdog_wait(cib, node, &sbd));
    return true;
}

qm_doubt
qm__doubt_of(const qm_cib *cib, const char *node)
{
    const char *value = qm__cib_permanent(cib, node, ATTRIBUTE_DOUBT);
    qm_doubt doubt = {0};
    char name[32];

    if (value != NULL)
        doubt.flaw = sscanf(value, "%31s %5u", name, &doubt.confirmed) == 2
                         ? flaw_named(name)
                         : QM_WATCHDOG_UNARMED;
    return doubt;
}

bool
qm__doubt_publish(const char *node, qm_doubt doubt, int64_t deadline,
                  GError **error)
{
    g_autofree char *value =
        doubt.flaw != QM_WATCHDOG_SOUND
            ? g_strdup_printf("%s %u", flaws[doubt.flaw].name, doubt.confirmed)
            : NULL;

    return qm__node_set_attribute(node, ATTRIBUTE_DOUBT, value, deadline,
                                  error);
}

bool
qm__watchdog_is_broken(const qm_watchdog *w)
{
    return w->wait_s > 0 && w->flaw != QM_WATCHDOG_SOUND;
}

const char *
qm__watchdog_obstacle(const qm_cib *cib, const qm_watchdog *w)
{
    if (cib != NULL && qm__watchdog_is_unused(cib))
        return "there is no fence device, and " OLD_PROPERTY " is not set";
    return qm__watchdog_is_broken(w)
               ? "the watchdog would not reset a failed node"
               : NULL;
}
