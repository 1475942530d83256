/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The outage is noted in /var/lib/quickmig/libvirt-outage, so that its event
 * also ends after a reboot.
 */
#include "config.h"
#include <unistd.h>
#include "base/key-file.h"
#include "base/runtime.h"
#include "base/timeouts.h"
#include "engine/access/file/file-owners.h"
#include "events/event-log.h"
#include "libvirt-outage.h"

#define NOTE      "libvirt-outage"
#define REPORT_AT (60 * QM_S) /* a restart for an update is no event */
#define OVER      (90 * QM_S) /* several monitors */

typedef struct {
    int64_t since, last; /* monotonic µs */
    bool reported;
    bool lost_domain; /* libvirt answers, but does not know a running guest */
} outage;

static const qm_key keys[] = {
    QM_KEY("since", outage, since),
    QM_KEY("last", outage, last),
    QM_KEY("reported", outage, reported),
    QM_KEY("lost_domain", outage, lost_domain),
    {0},
};

bool
qm__libvirt_answers(const char *uri, const uint8_t *uuid, int64_t deadline,
                    GError **error)
{
    g_autoptr(GError) why = NULL;
    g_autoptr(qm_vm) vm = NULL;
    qm_vm_state state;

    if ((qm__vm_open(uri, uuid, deadline, &vm, &why) &&
         qm__vm_get_state(vm, deadline, &state, &why)) ||
        why->code == QM_ERROR_MISMATCH) /* it has lost the domain */
        return true;
    g_propagate_error(error, g_steal_pointer(&why));
    return false;
}

static bool
is_over(const outage *o)
{
    return o->last > qm__now() || qm__passed(o->last + OVER);
}

void
qm__libvirt_outage_seen(const GError *why)
{
    g_autofree char *path = g_build_filename(qm__state_dir(), NOTE, NULL);
    g_autofree char *self = qm__ev_self();
    g_autofree char *text = g_strconcat(
        "its guests keep running, but cannot be migrated or stopped: ",
        why->message, NULL);
    outage o = {0};

    if (!qm__keys_load(path, NOTE, keys, &o) || is_over(&o))
        o.since = qm__now();
    o.last = qm__now();
    o.lost_domain = why->code == QM_ERROR_MISMATCH;
    if (!o.reported && o.last - o.since >= REPORT_AT)
        o.reported = qm__ev_post(QM_EV_LIBVIRT_DOWN, self, NULL, text);
    (void) qm__keys_save(path, NOTE, keys, &o, NULL); /* or the next monitor */
}

void
qm__libvirt_outage_expire(void)
{
    g_autofree char *path = g_build_filename(qm__state_dir(), NOTE, NULL);
    g_autofree char *self = NULL;
    outage o = {0};

    qm__files_end_shields();
    if (!qm__keys_load(path, NOTE, keys, &o) ||
        ((o.reported || o.lost_domain) && !is_over(&o)))
        return;
    self = qm__ev_self();
    if (o.reported)
        qm__ev_resolve(QM_EV_LIBVIRT_UP, self, NULL);
    (void) unlink(path); /* else it is resolved again */
}
