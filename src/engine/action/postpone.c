/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Without its file server a guest can be neither saved nor shut down, and its
 * QEMU may be unable to exit.  Killing it loses the memory, and a failed stop
 * gets the node fenced.  So the stop sets a hold (pacemaker/edit/stop-hold.h)
 * and fails.  Pacemaker then starts the VM nowhere else, and quickmigd clears
 * the failure when the server is back.
 *
 * A single request that hangs counts as an outage, too.  It keeps the vault
 * locked, perhaps from another node, while the server answers all others.  So
 * does a full file system, on which the guest could not finish its shutdown,
 * and a libvirtd that is stopped or hangs.
 *
 * /var/lib/quickmig/postponed/RESOURCE holds "UUID PATH", and is written
 * before the hold, so that not even a reboot leaves one behind.  The UUID is
 * null if there was no QEMU.  PATH is the mount, the locked vault, or
 * "libvirt:URI"; it is empty if the stop waits for a disk or for a failover.
 */
#include "config.h"
#include <string.h>
#include <unistd.h>
#include <uuid/uuid.h>
#include "base/uuid-text.h"
#include "base/fail.h"
#include "base/refuse.h"
#include "engine/migrate/direct/switchover.h"
#include "engine/engine-private.h"
#include "virt/stall.h"
#include "pacemaker/change.h"
#include "pacemaker/edit/stop-hold.h"
#include "postpone.h"
#include "engine/outage/share-outage.h"
#include "engine/state/stop-request.h"
#include "base/cause.h"
#include "base/daemon.h"
#include "engine/give-way.h"
#include "engine/outage/libvirt-outage.h"
#include "engine/outage/lost-disks.h"

#define LIBVIRT        "libvirt:"
#define POLL           (500 * QM_MS)
#define POWEROFF_POLLS 6  /* between two queries of the CIB */
#define RECORDED_S     10 /* until Pacemaker has recorded the failure */

/* @resource NULL: the directory. */
static char *
marker_path(const char *resource)
{
    return g_build_filename(qm__state_dir(), "postponed", resource, NULL);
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

static bool
is_locked_vault(const char *path)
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

static bool
write_marker(const char *resource, const uint8_t *uuid, const char *awaited,
             GError **error)
{
    static const uuid_t none;
    g_autofree char *dir = marker_path(NULL), *path = marker_path(resource);
    g_autofree char *text =
        g_strconcat(QM_UUID_TEXT(qm__vm_started(uuid) != 0 ? uuid : none), " ",
                    awaited, NULL);

    (void) g_mkdir_with_parents(dir, 0700); /* else the write fails */
    return g_file_set_contents(path, text, -1, error);
}

/* A blocked resource would keep its node from shutting down. */
static bool
set_hold(qm_engine *e, const uint8_t *uuid, const char *awaited, GError **error)
{
    int64_t deadline = qm__engine_call(e, e->began + e->t.action);
    g_autoptr(qm_lock) lock = NULL;
    g_autofree char *marker = marker_path(e->resource);
    bool leaving;

    if (!qm__cluster_shutting_down(e->cluster, deadline, &leaving, error))
        return false;
    if (leaving)
        return qm__refuse(error, "this node is shutting down");
    if (!lock_hold(e->resource, deadline, &lock, error) ||
        !write_marker(e->resource, uuid, awaited, error) ||
        !qm__stop_hold_set(e->resource, qm__cluster_self(e->cluster), deadline,
                           error))
        return false;
    (void) utimensat(AT_FDCWD, marker, NULL, 0); /* RECORDED_S begins */
    return true;
}

/* Only a failed stop gets a node fenced while it shuts down. */
static bool
fail_for_fencing(qm_engine *e, const char *cause, GError **error)
{
    if (!qm__engine_awaits_fencing(e))
        return false;
    e->job.postponed = true;
    g_clear_error(error);
    g_set_error(error, QM_ERROR, QM_ERROR_TIMEOUT,
                "%s: this node has to be fenced for the failover", cause);
    return true;
}

/* True: the stop has to fail, and @error is replaced.  @awaited: see PATH
 * above. */
static bool
postpone(qm_engine *e, const qm_local *vm, const char *awaited,
         const char *cause, GError **error)
{
    g_autoptr(GError) why = NULL;
    g_autofree char *text = NULL;

    if (e->resource == NULL || e->cluster == NULL)
        return false;
    if (!set_hold(e, vm->uuid, awaited, &why)) {
        qm__engine_report(e, "stop", "%s, and the stop cannot be postponed: %s",
                          cause, why->message);
        return fail_for_fencing(e, cause, error);
    }
    e->job.postponed = true;
    text = g_strconcat("its stop is postponed: ", cause, NULL);
    if (*awaited != '\0' && !g_str_has_prefix(awaited, LIBVIRT))
        (void) qm__stall_set(vm->uuid, vm->generation, QM_GUEST_NO_STORAGE,
                             text);
    qm__reconcile_request();
    g_clear_error(error);
    g_set_error(error, QM_ERROR, QM_ERROR_TIMEOUT, "%s; quickmigd retries it",
                text);
    return true;
}

static bool
postpone_for_server(qm_engine *e, const qm_local *vm, const qm_mount *m,
                    GError **error)
{
    g_autofree char *cause =
        e->start.locked_out
            ? g_strdup_printf("its vault on %s (%s) is still locked", m->dir,
                              m->source)
            : qm__mount_outage_text(m);

    return postpone(e, vm, e->start.locked_out ? e->params.vault : m->dir,
                    cause, error);
}

static bool
postpone_for_space(qm_engine *e, const qm_local *vm, const qm_mount *m,
                   GError **error)
{
    g_autofree char *cause =
        g_strdup_printf("%s (%s) is full", m->dir, m->source);

    return postpone(e, vm, m->dir, cause, error);
}

bool
qm__stop_postpone_for_failover(qm_engine *e, GError **why)
{
    g_autofree char *cause = g_strdup_printf(
        "%s: %s", qm__cause_text(QM_CAUSE_GIVES_WAY), (*why)->message);
    qm_local vm;

    return qm__daemon_runs() && qm__engine_identify(e, &vm) &&
           postpone(e, &vm, "", cause, why);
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

/* NULL: it answers, or there is no time left to find out. */
static GError *
ask_libvirt(const qm_engine *e, const uint8_t *uuid)
{
    int64_t deadline =
        MIN(qm__deadline_in(QM_LIBVIRT_HANGS), qm__engine_half(e));
    GError *why = NULL;

    if (qm__remaining(deadline) >= QM_S)
        (void) qm__libvirt_answers(e->params.hypervisor, uuid, deadline, &why);
    return why;
}

static bool
is_libvirt_blocked(const qm_engine *e, const uint8_t *uuid)
{
    g_autoptr(GError) why = ask_libvirt(e, uuid);

    return g_error_matches(why, QM_ERROR, QM_ERROR_TIMEOUT);
}

/* Also after an outage that has ended: it may have used up the action's time.
 */
static bool
postpone_for_libvirt(qm_engine *e, const qm_local *vm, GError **error)
{
    g_autoptr(GError) why =
        e->libvirt_was_away ? NULL : ask_libvirt(e, vm->uuid);
    g_autofree char *awaited = g_strconcat(LIBVIRT, e->params.hypervisor, NULL);

    return (e->libvirt_was_away || why != NULL) &&
           postpone(e, vm, awaited, "libvirt does not answer", error);
}

bool
qm__stop_lacks_libvirt(qm_engine *e)
{
    g_autoptr(GError) why = NULL;
    qm_local vm;

    if (!qm__engine_is_patient(e) && qm__engine_identify(e, &vm))
        why = ask_libvirt(e, vm.uuid);
    return why != NULL;
}

/* An outage that has just ended may have used up the action's time. */
static qm_mount *
find_cause(const qm_engine *e, const uint8_t *uuid)
{
    qm_mount *hung = qm__share_past_outage();

    if (hung == NULL && e->start.locked_out)
        hung = qm__remote_mount(e->params.vault);
    if (hung == NULL)
        hung = qm__outage_of_vm(uuid, e->params.vault);
    if (hung == NULL && is_libvirt_blocked(e, uuid))
        hung = qm__outage_of_node();
    return hung;
}

/* quickmig poweroff names the record's generation, which may be unreadable. */
static bool
is_poweroff(qm_engine *e, const qm_local *vm)
{
    if (e->record.generation == 0)
        e->record.generation = vm->generation;
    (void) qm__stop_request_apply(e); /* it sets stop_action */
    return e->params.stop_action == QM_STOP_POWEROFF;
}

static bool
awaits_disk(const qm_engine *e)
{
    g_auto(qm_local) note = {0};

    return e->params.on_storage_loss != QM_ON_LOSS_AUTO &&
           qm__local_read(e->params.vault, &note, NULL) &&
           qm__known_loss(&note) != QM_LOSS_NONE &&
           qm__vm_started(note.uuid) != 0;
}

static bool
postpone_for_disk(qm_engine *e, GError **error)
{
    qm_local vm;

    return qm__engine_identify(e, &vm) && !is_poweroff(e, &vm) &&
           qm__engine_need_cluster(e, NULL) &&
           postpone(e, &vm, "", "one of its disks is unreachable", error);
}

/* The kernel may hold writes of a QEMU that has ended.  Its image locks usually
 * keep other nodes away until the server has those writes, or rejects them. */
static bool
await_unlocked_files(qm_engine *e, GError **error)
{
    g_autoptr(qm_mount) hung = NULL;
    qm_local vm;

    if (!qm__engine_identify(e, &vm) || vm.generation == 0)
        return true;
    while ((hung = qm__outage_without_locks(e->params.vault)) != NULL) {
        if (!qm__engine_is_patient(e) && qm__engine_need_cluster(e, NULL) &&
            postpone_for_server(e, &vm, hung, error))
            return false;
        if (!qm__poll_again(2 * POLL, e->t.work))
            return qm__fail(error, QM_ERROR_TIMEOUT,
                            "%s has no locks and does not respond, so the "
                            "guest's writes may still arrive",
                            hung->dir);
        g_clear_pointer(&hung, qm__mount_unref);
    }
    return true;
}

bool
qm__stop_await_disks(qm_engine *e, GError **error)
{
    while (awaits_disk(e)) {
        if (!qm__engine_is_patient(e))
            return !postpone_for_disk(e, error);
        g_usleep(POLL);
    }
    return await_unlocked_files(e, error);
}

bool
qm__stop_await_server(qm_engine *e, GError **error)
{
    if (qm__guest_mounts_are_healthy(qm__engine_uuid(e)))
        return true;
    for (;;) {
        g_autoptr(qm_mount) hung = qm__outage_of_guest(qm__engine_uuid(e));

        if (hung == NULL) {
            e->save.was_full = qm__full_mount_of_guest(qm__engine_uuid(e));
            return true;
        }
        if (!qm__engine_is_patient(e))
            return qm__stop_may_lose_memory(e, error);
        g_usleep(POLL);
    }
}

/* The source of a direct migration also answers for the guest that waits on the
 * destination, until it has committed. */
static bool
has_memory_at_stake(const qm_local *vm)
{
    return qm__vm_started(vm->uuid) != 0 ||
           qm__switchover_is_ours(vm->uuid, vm->generation);
}

/* A guest with working disks can shut down without its vault. */
bool
qm__stop_may_lose_memory(qm_engine *e, GError **error)
{
    g_autoptr(qm_mount) hung = NULL, full = NULL;
    qm_local vm;

    if (!qm__engine_identify(e, &vm) || !has_memory_at_stake(&vm))
        return true;
    if (awaits_disk(e) && postpone_for_disk(e, error))
        return false;
    hung = e->params.stop_action == QM_STOP_SAVE ? find_cause(e, vm.uuid)
                                                 : qm__outage_of_guest(vm.uuid);
    if (hung == NULL) {
        /* Space that was freed meanwhile came too late for this attempt. */
        full = e->save.was_full != NULL ? g_steal_pointer(&e->save.was_full)
                                        : qm__full_mount_of_guest(vm.uuid);
        return is_poweroff(e, &vm) ||
               !(full != NULL ? postpone_for_space(e, &vm, full, error)
                              : postpone_for_libvirt(e, &vm, error));
    }
    if (!is_poweroff(e, &vm))
        return !postpone_for_server(e, &vm, hung, error);
    /* If QEMU cannot exit, there has to be time left to postpone. */
    e->t.end =
        MIN(e->t.end, qm__deadline_in(MIN(QM_OUTAGE_PATIENCE, e->t.call)));
    return true;
}

static bool
await_space(qm_engine *e, const qm_local *vm, const qm_mount *m, uint64_t bytes,
            int64_t until, GError **error)
{
    g_autoptr(GError) why = NULL;
    bool waits = qm__job_may_continue(e, &why);

    for (unsigned polls = 0; waits; polls++) {
        if (qm__has_space(m->dir, bytes))
            return true;
        if (polls == 0)
            qm__engine_report(e, "stop", "waiting for space on %s (%s)", m->dir,
                              m->source);
        waits = (polls % POWEROFF_POLLS != 0 || !is_poweroff(e, vm)) &&
                qm__job_wait(e, POLL, until, &why) == QM_WAIT_DONE;
    }
    if (why == NULL)
        return false;
    g_clear_error(error);
    return qm__propagate(error, &why);
}

/* A guest whose own disks are full cannot shut down either, so it waits
 * longer than one that only lacks space for its vault. */
bool
qm__stop_await_space(qm_engine *e, GError **error)
{
    int64_t until = qm__engine_half(e);
    g_autoptr(qm_mount) earlier = g_steal_pointer(&e->save.was_full);
    g_autoptr(qm_mount) full = NULL, vault = NULL;
    qm_local vm;

    if (!qm__engine_identify(e, &vm))
        return false;
    full = qm__full_mount_of_guest(vm.uuid);
    if (full != NULL)
        return !is_poweroff(e, &vm) &&
               !postpone_for_space(e, &vm, full, error) &&
               await_space(e, &vm, full, 0, until, error);
    if (g_error_matches(*error, QM_ERROR, QM_ERROR_NO_SPACE))
        vault = qm__remote_mount(e->params.vault);
    if (vault == NULL)
        return earlier != NULL;
    /* The failed image has been freed.  With no more space than that, another
     * save would only fill the file system again, and pause its guests. */
    return await_space(e, &vm, vault, e->save.failed_bytes,
                       MIN(until, qm__deadline_in(QM_OUTAGE_PATIENCE)), error);
}

bool
qm__stop_may_drop_arrival(qm_engine *e, GError **error)
{
    qm_switchover_guest guest;
    bool member;

    if (e->record.state != QM_STATE_SAVING || !qm__vault_has_lock(e->vault) ||
        e->record.target.id != qm__cluster_self(e->cluster)->id ||
        !qm__switchover_see_guest(e, &guest, NULL) ||
        guest != QM_GUEST_PAUSED ||
        !qm__cluster_is_member(e->cluster, e->record.owner.id, &member, NULL) ||
        !member)
        return true;
    e->start.locked_out = is_locked_vault(e->params.vault);
    return !e->start.locked_out || qm__stop_may_lose_memory(e, error);
}

/* Else fencing costs nothing, and frees the VM. */
static bool
node_has_guests(void)
{
    g_autoptr(GArray) uuids = NULL;

    return !qm__vm_processes(&uuids, NULL) || uuids->len > 0;
}

bool
qm__stop_failed(qm_engine *e, GError **error)
{
    g_autoptr(qm_mount) hung = NULL;
    qm_local vm;

    if (e->job.postponed || !qm__engine_identify(e, &vm))
        return false;
    hung = find_cause(e, vm.uuid);
    if (hung != NULL) /* if this fails, the node is fenced */
        (void) postpone_for_server(e, &vm, hung, error);
    else if (node_has_guests())
        (void) postpone_for_libvirt(e, &vm, error);
    return false;
}

/* --- afterwards ---------------------------------------------------------- */

GStrv
qm__postponed_stops(void)
{
    g_autoptr(GStrvBuilder) names = g_strv_builder_new();
    g_autofree char *path = marker_path(NULL);

    QM_EACH_FILE (name, path)
        g_strv_builder_add(names, name);
    return g_strv_builder_end(names);
}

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
    if (g_str_has_prefix(awaited, LIBVIRT)) {
        awaited += strlen(LIBVIRT);
        return qm__libvirt_answers(*awaited != '\0' ? awaited : NULL, uuid,
                                   qm__deadline_in(2 * QM_S), NULL);
    }
    return (full == NULL || strcmp(full->dir, awaited) != 0) &&
           qm__path_responds(awaited, NULL) && !is_locked_vault(awaited);
}

static bool
is_due(const char *marker)
{
    struct stat st;

    return stat(marker, &st) == 0 && ABS(time(NULL) - st.st_mtime) > RECORDED_S;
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
