/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A failed stop would get the node fenced.  So a stop that has to wait sets a
 * hold (pacemaker/edit/stop-hold.h) and fails.  Pacemaker then starts the VM
 * nowhere else, and quickmigd clears the failure when the obstacle is gone.
 *
 * /var/lib/quickmig/postponed/RESOURCE holds "UUID AWAITED", and is written
 * before the hold, so that not even a reboot leaves one behind.  The UUID is
 * null if there was no QEMU.  If /var is full or read-only, it is in /run.
 */
#include "config.h"
#include <string.h>
#include <unistd.h>
#include <uuid/uuid.h>
#include "base/uuid-text.h"
#include "base/fail.h"
#include "base/key-file.h"
#include "base/refuse.h"
#include "engine/engine-private.h"
#include "virt/stall.h"
#include "pacemaker/change.h"
#include "pacemaker/edit/stop-hold.h"
#include "postpone.h"
#include "engine/outage/share-outage.h"
#include "base/cause.h"
#include "base/daemon.h"
#include "engine/give-way.h"
#include "engine/outage/libvirt-outage.h"
#include "engine/outage/lost-disks.h"

#define POLL       (500 * QM_MS)
#define RECORDED_S 10 /* until Pacemaker has recorded the failure */

static char *
marker_path(const char *resource)
{
    g_autofree char *spare = QM_POSTPONED_IN(qm__run_dir(), resource);

    return QM_POSTPONED_IN(
        access(spare, F_OK) == 0 ? qm__run_dir() : qm__state_dir(), resource);
}

static bool
lock_hold(const char *resource, int64_t deadline, qm_lock **ret, GError **error)
{
    g_autofree char *path =
        g_strdup_printf("%s/postponed-%s.lock", qm__run_dir(), resource);

    return qm__lock_take(path, "a postponed stop", deadline, ret, error);
}

static bool
decline(const qm_record *record, void *unused, GError **error)
{
    return qm__refuse(error, "only its lock was tested");
}

bool
qm__vault_is_locked(const char *path)
{
    g_autoptr(qm_vault) vault = NULL;
    g_autoptr(GError) why = NULL;
    qm_record record;

    return qm_vault_open(&(qm_vault_params){.url = path}, qm__deadline_in(POLL),
                         &vault, NULL) &&
           !qm_vault_acquire(vault, decline, NULL, qm__now(), &record, &why) &&
           why->code == QM_ERROR_BUSY;
}

/* --- the stop ------------------------------------------------------------ */

/* An empty one needs no space, and only causes retries that are too early. */
static bool
write_marker(const char *resource, const uint8_t *uuid, const char *awaited,
             GError **error)
{
    static const uuid_t none;
    g_autofree char *path = QM_POSTPONED_IN(qm__state_dir(), resource);
    g_autofree char *spare = QM_POSTPONED_IN(qm__run_dir(), resource);
    g_autofree char *text =
        g_strconcat(QM_UUID_TEXT(qm__vm_started(uuid) != 0 ? uuid : none), " ",
                    awaited, NULL);

    (void) unlink(spare); /* usually there is none */
    return qm__store_text(path, text, NULL) ||
           qm__store_text(spare, text, NULL) ||
           qm__store_text(spare, "", error);
}

/* A blocked resource would keep its node from shutting down.  Where the lock
 * cannot be taken at all, /run is read-only, and nobody removes a hold. */
static bool
set_hold(qm_engine *e, const uint8_t *uuid, const char *awaited, GError **error)
{
    int64_t deadline = qm__engine_call(e, e->began + e->t.action);
    g_autoptr(qm_lock) lock = NULL;
    g_autoptr(GError) why = NULL;
    g_autofree char *marker = NULL;
    bool leaving;

    if (!qm__engine_need_cluster(e, error) ||
        !qm__cluster_shutting_down(e->cluster, deadline, &leaving, error))
        return false;
    if (leaving)
        return qm__refuse(error, "this node is shutting down");
    if (!lock_hold(e->resource, deadline, &lock, &why) &&
        why->code == QM_ERROR_BUSY)
        return qm__propagate(error, &why);
    if (!write_marker(e->resource, uuid, awaited, error) ||
        !qm__stop_hold_set(e->resource, qm__cluster_self(e->cluster), deadline,
                           error))
        return false;
    marker = marker_path(e->resource);
    (void) utimensat(AT_FDCWD, marker, NULL, 0); /* RECORDED_S begins */
    return true;
}

bool
qm__stop_postpone(qm_engine *e, const qm_local *vm, const char *awaited,
                  const char *cause, GError **error)
{
    g_autofree char *text = g_strconcat("its stop is postponed: ", cause, NULL);
    g_autoptr(GError) why = NULL;

    if (set_hold(e, vm->uuid, awaited, &why)) {
        if (*awaited != '\0' && !g_str_has_prefix(awaited, QM_AWAITS_LIBVIRT))
            (void) qm__stall_set(vm->uuid, vm->generation, QM_GUEST_NO_STORAGE,
                                 text);
        qm__reconcile_request();
        g_set_error(error, QM_ERROR, QM_ERROR_TIMEOUT,
                    "%s; quickmigd retries it", text);
    } else if (qm__engine_awaits_fencing(e)) {
        /* Only a failed stop gets a node fenced while it shuts down. */
        g_set_error(error, QM_ERROR, QM_ERROR_TIMEOUT,
                    "%s: this node has to be fenced for the failover", cause);
    } else {
        return qm__propagate(error, &why);
    }
    e->job.postponed = true;
    return true;
}

bool
qm__stop_postpone_for_failover(qm_engine *e, GError **why)
{
    g_autofree char *cause = g_strdup_printf(
        "%s: %s", qm__cause_text(QM_CAUSE_GIVES_WAY), (*why)->message);
    g_autoptr(GError) outcome = NULL;
    qm_local vm;

    if (!qm__daemon_will_run() || !qm__engine_identify(e, &vm) ||
        !qm__stop_postpone(e, &vm, "", cause, &outcome))
        return false;
    g_clear_error(why);
    *why = g_steal_pointer(&outcome);
    return true;
}

bool
qm__stop_give_way(qm_engine *e, GError **why)
{
    qm_local vm;

    return e->job.postponed ||
           (qm__engine_identify(e, &vm) &&
            qm__may_give_way_again(vm.uuid, vm.generation) &&
            qm__stop_postpone_for_failover(e, why));
}

/* --- afterwards ---------------------------------------------------------- */

/* Once QEMU has ended, the stop needs no server and the VM can fail over. */
static bool
can_succeed(const char *marker)
{
    g_autofree char *text = NULL;
    g_autoptr(qm_mount) full = NULL;
    g_auto(qm_local) note = {0};
    const char *awaited;
    uuid_t uuid = {0};

    if (!g_file_get_contents(marker, &text, NULL, NULL) ||
        strlen(text) < UUID_STR_LEN)
        return true;
    text[UUID_STR_LEN - 1] = '\0';
    awaited = text + UUID_STR_LEN;
    if (uuid_parse(text, uuid) == 0 && !uuid_is_null(uuid)) {
        if (qm__vm_started(uuid) == 0)
            return true;
        if (qm__local_find_vm(uuid, &note) &&
            qm__known_loss(&note) != QM_LOSS_NONE)
            return false;
        full = qm__full_mount_of_guest(uuid);
    }
    if (*awaited == '\0')
        return true;
    if (g_str_has_prefix(awaited, QM_AWAITS_LIBVIRT)) {
        awaited += strlen(QM_AWAITS_LIBVIRT);
        return qm__libvirt_answers(*awaited != '\0' ? awaited : NULL, uuid,
                                   qm__deadline_in(2 * QM_S), NULL);
    }
    return (full == NULL || strcmp(full->dir, awaited) != 0) &&
           qm__path_responds(awaited, NULL) && !qm__vault_is_locked(awaited);
}

static bool
is_due(const char *marker)
{
    struct stat st;

    return stat(marker, &st) == 0 && ABS(time(NULL) - st.st_mtime) > RECORDED_S;
}

void
qm__postponed_stop_restore_marker(const char *resource)
{
    g_autofree char *marker = marker_path(resource);
    g_autofree char *spare = QM_POSTPONED_IN(qm__run_dir(), resource);
    g_autoptr(qm_lock) lock = NULL;

    if (lock_hold(resource, 0, &lock, NULL) && access(marker, F_OK) != 0 &&
        access(spare, F_OK) != 0)
        (void) qm__store_text(spare, "", NULL); /* or the next pass does */
}

bool
qm__postponed_stop_is_ready(const char *resource)
{
    g_autofree char *marker = marker_path(resource);

    return is_due(marker) && can_succeed(marker);
}

/* The hold is removed at once: in standby, quickmigd stops after its last VM.
 */
static bool
retry(const char *resource, const qm_node *self, int64_t deadline,
      GError **error)
{
    g_autoptr(GError) why = NULL;

    if (!qm__resource_reprobe(resource, deadline, error))
        return false;
    while (!qm__stop_hold_remove(resource, self, deadline, &why)) {
        if (why->code != QM_ERROR_CONFLICT)
            break; /* the next poll removes it */
        g_clear_error(&why);
        g_usleep(POLL);
    }
    return true;
}

bool
qm__postponed_stop_poll(const char *resource, int64_t deadline,
                        bool *ret_retried, GError **error)
{
    g_autofree char *marker = marker_path(resource);
    g_autoptr(qm_cluster) cluster = NULL;
    g_autoptr(qm_lock) lock = NULL;
    g_autoptr(GError) why = NULL;

    if (!qm__postponed_stop_is_ready(resource) ||
        !lock_hold(resource, 0, &lock, NULL) || !is_due(marker))
        return true;
    if (!qm__cluster_open(deadline, &cluster, error))
        return false;
    if (qm__stop_hold_remove(resource, qm__cluster_self(cluster), deadline,
                             &why)) {
        (void) unlink(marker); /* else it is removed again */
        return true;
    }
    if (why->code != QM_ERROR_CONFLICT || ret_retried == NULL)
        return qm__propagate(error, &why);
    *ret_retried = true;
    return retry(resource, qm__cluster_self(cluster), deadline, error);
}
