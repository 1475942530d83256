/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The outage is noted in /var/lib/quickmig/libvirt-outage, so that its event
 * also ends after a reboot.
 */
#include "config.h"
#include <string.h>
#include <unistd.h>
#include "base/key-file.h"
#include "base/runtime.h"
#include "base/timeouts.h"
#include "engine/engine-private.h"
#include "events/event-log.h"
#include "libvirt-outage.h"

#define NOTE      "libvirt-outage"
#define REPORT_AT (60 * QM_S) /* a restart for an update is no event */
#define OVER      (90 * QM_S) /* several monitors */

typedef struct {
    int64_t since, last; /* monotonic µs */
    bool reported;
} outage;

static const qm_key keys[] = {
    QM_KEY("since", outage, since),
    QM_KEY("last", outage, last),
    QM_KEY("reported", outage, reported),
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

/* An interrupted action may have left a paused guest, or a request that libvirt
 * still carries out. */
bool
qm__state_by_process(const char *uri, const uint8_t *uuid, qm_vm_state *ret)
{
    g_autofree char *interrupted = qm__marker_get(uuid);
    g_autoptr(GArray) uuids = NULL;
    bool runs = false;

    if ((uri != NULL && strstr(uri, ":///") == NULL) || interrupted != NULL ||
        !qm__vm_processes(&uuids, NULL))
        return false;
    for (size_t i = 0; i < uuids->len; i++)
        runs |= memcmp(uuids->data + i * QM_UUID_LEN, uuid, QM_UUID_LEN) == 0;
    if (runs && qm__pause_is_ours(uuid))
        return false;
    *ret = runs ? QM_VM_RUNNING : QM_VM_NONE;
    return true;
}

static bool
is_over(const outage *o)
{
    return o->last > qm__now() || qm__passed(o->last + OVER);
}

void
qm__libvirt_outage_seen(const char *cause)
{
    g_autofree char *path = g_build_filename(qm__state_dir(), NOTE, NULL);
    g_autofree char *self = qm__ev_self();
    g_autofree char *text = g_strconcat(
        "its guests keep running, but cannot be migrated or stopped: ", cause,
        NULL);
    outage o = {0};

    if (!qm__keys_load(path, NOTE, keys, &o) || is_over(&o))
        o.since = qm__now();
    o.last = qm__now();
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

    if (!qm__keys_load(path, NOTE, keys, &o) || !is_over(&o))
        return;
    self = qm__ev_self();
    qm__ev_resolve(QM_EV_LIBVIRT_UP, self, NULL);
    (void) unlink(path); /* else it is resolved again */
}
