/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Pacemaker reports a fencing by watchdog after a wait, without any answer from
 * the node.  It accepts a wait as short as the watchdog's timeout, although sbd
 * feeds the watchdog for some seconds after the node has lost quorum.
 * Invariant: such a fencing counts only once the node must have been reset.
 *
 * All nodes are assumed to have this node's SBD settings.
 */
#include "config.h"
#include <string.h>
#include "cib.h"
#include "sbd.h"

#define PID_FILE  "/run/sbd.pid"
#define TIMEOUT_S 5 /* sbd's default */
#define NOTICE_S  5 /* until sbd finds Pacemaker's last good report outdated */

/* --- this node ----------------------------------------------------------- */

bool
qm__sbd_runs(void)
{
    g_autofree char *text = NULL, *proc = NULL;

    if (!g_file_get_contents(PID_FILE, &text, NULL, NULL))
        return false;
    proc = g_strdup_printf("/proc/%" G_GUINT64_FORMAT,
                           g_ascii_strtoull(g_strstrip(text), NULL, 10));
    return g_file_test(proc, G_FILE_TEST_EXISTS);
}

const char *
qm__sbd_file(void)
{
    static const char *const files[] = {"/etc/default/sbd",
                                        "/etc/sysconfig/sbd"};

    for (size_t i = 0; i < G_N_ELEMENTS(files); i++)
        if (g_file_test(files[i], G_FILE_TEST_EXISTS))
            return files[i];
    return NULL;
}

char *
qm__sbd_setting(const char *name)
{
    const char *file = qm__sbd_file();
    g_autofree char *start = g_strconcat(name, "=", NULL);
    g_autofree char *text = NULL, *found = NULL;
    g_auto(GStrv) lines = NULL;

    if (file == NULL || !g_file_get_contents(file, &text, NULL, NULL))
        return NULL;
    lines = g_strsplit(text, "\n", -1);
    for (char **line = lines; *line != NULL; line++) {
        char *value;

        if (!g_str_has_prefix(g_strstrip(*line), start))
            continue;
        value = g_shell_unquote(*line + strlen(start), NULL);
        if (value == NULL)
            continue;
        g_free(found); /* the last one counts */
        found = value;
    }
    return found != NULL && *found != '\0' ? g_steal_pointer(&found) : NULL;
}

bool
qm__sbd_is_diskless(void)
{
    g_autofree char *disks = qm__sbd_setting("SBD_DEVICE");

    return disks == NULL && qm__sbd_runs();
}

/* --- the cluster --------------------------------------------------------- */

/* Pacemaker 3.0.2 renamed it, and prefers the new name. */
const char *
qm__watchdog_property(const qm_cib *cib)
{
    static const char *const names[] = {"fencing-watchdog-timeout",
                                        "stonith-watchdog-timeout"};

    for (size_t i = 0; i < G_N_ELEMENTS(names); i++) {
        const char *value = qm__cib_property(cib, names[i]);

        if (value != NULL && qm__cib_time(value) != 0)
            return names[i];
    }
    return NULL;
}

static bool
is_relied_on(const qm_cib *cib)
{
    bool others = false;

    QM_EACH (r, cib->primitives) {
        if (qm__rsc_is_a(r, "stonith", NULL, "fence_watchdog"))
            return true;
        others |= r->fence;
    }
    return !others;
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

/* @otherwise is also for a negative time, which means "automatic". */
static unsigned
seconds_of(const char *text, unsigned otherwise)
{
    int64_t ms = text != NULL ? qm__cib_time(text) : -1;

    return ms > 0 ? (unsigned) MIN(ms / 1000, G_MAXINT16) : otherwise;
}

qm_watchdog
qm__watchdog_evaluate(const qm_cib *cib, const char *timeout, const char *disks,
                      const qm_corosync *c)
{
    const char *property = qm__watchdog_property(cib);
    unsigned sync_s = c->sync_ms / 1000;
    qm_watchdog w = {0};

    if (property == NULL)
        return w;
    w.timeout_s = seconds_of(timeout, TIMEOUT_S);
    w.wait_s = seconds_of(qm__cib_property(cib, property), 2 * w.timeout_s);
    w.need_s = w.timeout_s + MAX(w.timeout_s, NOTICE_S + sync_s);
    w.relied_on = is_relied_on(cib);
    if (disks != NULL)
        w.flaw = QM_WATCHDOG_HAS_DISK;
    else if (sync_s > w.timeout_s)
        w.flaw = QM_WATCHDOG_SLOW_QUORUM;
    return w;
}

bool
qm__watchdog_load(const qm_cib *cib, int64_t deadline, qm_watchdog *ret,
                  GError **error)
{
    g_autofree char *timeout = NULL, *disks = NULL;
    g_autoptr(qm_cib) loaded = NULL;
    qm_corosync corosync;

    if (!qm__sbd_runs() ||
        (cib != NULL && qm__watchdog_property(cib) == NULL)) {
        *ret = (qm_watchdog){0};
        return true;
    }
    if ((cib == NULL && !qm__cib_load_without_vms(deadline, &loaded, error)) ||
        !qm__corosync_read(deadline, &corosync, error))
        return false;
    timeout = qm__sbd_setting("SBD_WATCHDOG_TIMEOUT");
    disks = qm__sbd_setting("SBD_DEVICE");
    *ret = qm__watchdog_evaluate(cib != NULL ? cib : loaded, timeout, disks,
                                 &corosync);
    return true;
}

/* The history does not name the device.  Where the watchdog is only Pacemaker's
 * last resort, its flaw must not block the failovers of the real devices. */
bool
qm__watchdog_is_broken(const qm_watchdog *w)
{
    return w->relied_on && w->flaw != QM_WATCHDOG_SOUND;
}

const char *
qm__watchdog_obstacle(const qm_cib *cib, const qm_watchdog *w)
{
    if (cib != NULL && qm__watchdog_is_unused(cib))
        return "there is no fence device, and stonith-watchdog-timeout is not "
               "set";
    return qm__watchdog_is_broken(w)
               ? "the watchdog would not reset a failed node"
               : NULL;
}

bool
qm__watchdog_has_fired(const qm_watchdog *w, int64_t fenced_us, int64_t now_us)
{
    if (w->flaw != QM_WATCHDOG_SOUND)
        return !w->relied_on;
    return w->wait_s >= w->need_s ||
           now_us - fenced_us >= (w->need_s - w->wait_s) * QM_S;
}
