/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Fencing of iSCSI disks: QEMU reaches each LUN through a gate, which holds its
 * reservation.
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include "base/fail.h"
#include "base/crash.h"
#include "base/patience.h"
#include "pacemaker/model/list.h"
#include "base/secret.h"
#include "virt/vm-ping.h"
#include "engine/access/iscsi/gate-client.h"
#include "engine/fencing/fencing.h"
#include "base/url.h"
#include "engine/access/iscsi/disk-leftovers.h"
#include "engine/access/iscsi/lun-session.h"

#define REVIVE_PAUSE  (100 * QM_MS)
#define SPARE_LIMIT_S 86400

/* Do the guest's writes go through this disk's gate? */
static bool
carries_writes(const qm_engine *e, const qm_disk *disk)
{
    return !disk->read_only && !qm__disk_is_direct(e, disk->target);
}

static bool
about(const qm_disk *disk, GError **error)
{
    return qm__fail_prefixed(error, "disk %s: ", disk->target);
}

/* Is it worth another try?  @why is consumed; @error is set if not. */
static bool
wait_for_disk(qm_engine *e, const qm_disk *disk, qm_patience *patience,
              GError *why, GError **error)
{
    int before = patience->since != 0 ? patience->code : -1;
    bool again = qm__patience_again(patience, why);

    if (!again) {
        e->start.storage_failed = true;
        return qm__propagate(error, &why);
    }
    if (why->code != before)
        qm__engine_report(e, "storage", "disk %s: %s; trying again",
                          disk->target, why->message);
    g_error_free(why);
    return true;
}

/* With the other policies, quickmigd decides when a guest ends. */
static unsigned
gate_limit(const qm_engine *e)
{
    return e->params.on_storage_loss == QM_ON_LOSS_AUTO
               ? e->params.reconnect_limit_s
               : QM_GATE_NO_LIMIT;
}

/* Pacemaker runs a monitor after each change of parameters; a stop may have old
 * ones. */
void
qm__gate_follow_params(qm_engine *e, const uint8_t *uuid, const char *disk,
                       const qm_gate_status *status)
{
    g_autoptr(GError) why = NULL;

    if (qm__same(e->action, "monitor") && status->limit_s != gate_limit(e) &&
        !qm__gate_set_limit(uuid, disk, gate_limit(e),
                            qm__engine_call(e, e->t.end), &why))
        qm__engine_report(e, "gate", "%s; the next monitor tries again",
                          why->message);
}

static bool
try_gate(qm_engine *e, const qm_disk *disk, uid_t uid, gid_t gid,
         int64_t deadline, GError **error)
{
    qm_gate_config config = {
        .vm_name = qm_vault_get_info(e->vault)->name,
        .disk = disk,
        .vault_url = qm_vault_get_url(e->vault),
        .vault_secret = e->vault_secret,
        .node_id = (uint16_t) qm__cluster_self(e->cluster)->id,
        .qemu_uid = uid,
        .qemu_gid = gid,
        .reconnect_limit_s = gate_limit(e),
        .allow_unfenced = e->params.allow_unfenced,
    };
    const char *name = qm__url_secret_name(disk->url);
    g_autoptr(qm_secret_text) secret = NULL;

    if (disk->url->user != NULL &&
        !qm__vm_secret(e->vm, name, deadline, &secret, error))
        return false;
    memcpy(config.vm_uuid, qm__engine_uuid(e), QM_UUID_LEN);
    config.disk_secret = secret;
    return qm__gate_start(&config, deadline, error);
}

/* A gate begins with a login to its LUN, which may be away. */
static bool
start_gate(qm_engine *e, const qm_disk *disk, uid_t uid, gid_t gid,
           int64_t deadline, GError **error)
{
    qm_patience patience = {.known = qm__disk_is_known(e, disk),
                            .urgent = e->urgent,
                            .until = deadline};
    GError *why = NULL;

    while (!try_gate(e, disk, uid, gid, qm__engine_call(e, deadline), &why))
        if (!wait_for_disk(e, disk, &patience, g_steal_pointer(&why), error))
            return false;
    return true;
}

/* A gate that gives up its LUN kills its QEMU, which a mere copy is not worth.
 */
bool
qm__disk_start_spare_gate(qm_engine *e, const qm_disk *disk, GError **error)
{
    int64_t deadline = qm__engine_call(e, e->t.end);
    unsigned limit = e->params.reconnect_limit_s;
    uid_t uid;
    gid_t gid;
    bool ok;

    e->params.reconnect_limit_s = SPARE_LIMIT_S;
    ok = qm__vm_qemu_user(e->vm, deadline, &uid, &gid, error) &&
         try_gate(e, disk, uid, gid, deadline, error);
    e->params.reconnect_limit_s = limit;
    return ok;
}

/* In place of one that died. */
static bool
replace_gate(qm_engine *e, const qm_disk *disk, int64_t deadline,
             GError **error)
{
    uid_t uid;
    gid_t gid;

    qm__engine_report(e, "gate", "disk %s: its gate had died, starting another",
                      disk->target);
    return qm__vm_qemu_user(e->vm, qm__engine_call(e, deadline), &uid, &gid,
                            error) &&
           start_gate(e, disk, uid, gid, deadline, error) &&
           qm__disk_check_identity(e, disk, deadline, error);
}

static bool
is_dead(qm_engine *e, const qm_disk *disk, const GError *why, int64_t deadline)
{
    g_autoptr(GError) now = NULL;
    qm_gate_status status;

    return g_error_matches(why, QM_ERROR, QM_ERROR_NOT_FOUND) &&
           !qm__gate_get_status(qm__engine_uuid(e), disk->target,
                                qm__engine_call(e, deadline), &status, &now) &&
           g_error_matches(now, QM_ERROR, QM_ERROR_NOT_FOUND);
}

/* It has logged in before, so its address is right.  To take the LUN it reads
 * the vault, too. */
static bool
acquire_gate(qm_engine *e, const qm_disk *disk, bool hold, int64_t deadline,
             GError **error)
{
    qm_patience patience = {.known = true, .until = deadline};
    GError *why = NULL;

    while (!qm__gate_acquire(qm__engine_uuid(e), disk->target,
                             e->record.generation, hold, deadline, &why)) {
        if (is_dead(e, disk, why, deadline) && !qm__passed(deadline)) {
            g_error_free(why);
            if (!replace_gate(e, disk, deadline, error))
                return false;
        } else if (!wait_for_disk(e, disk, &patience, why, error)) {
            return false;
        }
        why = NULL;
    }
    return true;
}

static bool
gates_prepare(qm_engine *e, int64_t deadline, GError **error)
{
    uid_t uid;
    gid_t gid;

    if (e->dom->disks->len > 0 &&
        !qm__vm_qemu_user(e->vm, qm__engine_call(e, deadline), &uid, &gid,
                          error))
        return false;
    QM_EACH_IN (const qm_disk, disk, e->dom->disks) {
        if (!start_gate(e, disk, uid, gid, deadline, error))
            return about(disk, error);
        QM_CRASH_POINT("gate-started");
    }
    return true;
}

/* A monitor without the vault expects a gate for each disk of the node's note.
 */
void
qm__disks_standby_direct(qm_engine *e)
{
    int64_t deadline = qm__engine_call(e, qm__engine_half(e));

    QM_EACH_IN (const qm_disk, disk, e->dom->disks) {
        g_autoptr(GError) why = NULL;
        uid_t uid;
        gid_t gid;

        if (qm__disk_is_direct(e, disk->target) &&
            (!qm__vm_qemu_user(e->vm, deadline, &uid, &gid, &why) ||
             !try_gate(e, disk, uid, gid, deadline, &why) ||
             !qm__engine_note(e, e->record.generation, &why) ||
             !qm__disk_check_identity(e, disk, deadline, &why)))
            qm__engine_report(e, "gate", "disk %s: %s", disk->target,
                              why->message);
    }
    qm__disks_note_identity(e);
}

static bool
gates_acquire(qm_engine *e, bool hold, int64_t deadline, GError **error)
{
    QM_EACH_IN (const qm_disk, disk, e->dom->disks) {
        if (carries_writes(e, disk) &&
            !acquire_gate(e, disk, hold, deadline, error))
            return about(disk, error);
        QM_CRASH_POINT("disk-acquired");
    }
    return true;
}

static bool
gates_allow_writes(qm_engine *e, int64_t deadline, GError **error)
{
    QM_EACH_IN (const qm_disk, disk, e->dom->disks) {
        if (carries_writes(e, disk) &&
            !qm__gate_open(qm__engine_uuid(e), disk->target, deadline, error))
            return about(disk, error);
        QM_CRASH_POINT("disk-opened");
    }
    return true;
}

static bool
gates_drain(qm_engine *e, int64_t deadline, GError **error)
{
    QM_EACH_IN (const qm_disk, disk, e->dom->disks) {
        if (carries_writes(e, disk) &&
            !qm__gate_drain(qm__engine_uuid(e), disk->target, deadline, error))
            return about(disk, error);
        QM_CRASH_POINT("disk-drained");
    }
    return true;
}

/* A gate answers at once, whatever its network does.  One that is silent
 * hangs: killed, it is as good as one that died.  Nobody was told that the
 * requests it had are done, so QEMU sends them again to the next one. */
static bool
ask_gate(qm_engine *e, const qm_disk *disk, int64_t deadline,
         qm_gate_status *status, GError **error)
{
    g_autoptr(GError) why = NULL;

    if (qm__gate_poll(qm__engine_uuid(e), disk->target,
                      qm__engine_call(e, deadline), status, &why))
        return true;
    if (g_error_matches(why, QM_ERROR, QM_ERROR_TIMEOUT)) {
        qm__engine_report(e, "gate", "%s: killing the gate", why->message);
        if (!qm__gate_kill(qm__engine_uuid(e), disk->target,
                           qm__engine_call(e, deadline), error))
            return false;
        why->code = QM_ERROR_NOT_FOUND;
    }
    return qm__propagate(error, &why);
}

/* A start that was cut off may have left a gate that owns nothing yet. */
static bool
own_gate(qm_engine *e, const qm_disk *disk, const qm_gate_status *status,
         int64_t deadline, GError **error)
{
    return status->state != QM_GATE_STANDBY ||
           acquire_gate(e, disk, false, deadline, error);
}

/* Starts the disk's gate if it died.  @mended: set when it had. */
static bool
mend_gate(qm_engine *e, const qm_disk *disk, int64_t deadline, bool *mended,
          GError **error)
{
    g_autoptr(GError) why = NULL;
    qm_gate_status status;

    if (qm__disk_is_direct(e, disk->target))
        return true;
    if (ask_gate(e, disk, deadline, &status, &why))
        return disk->read_only || own_gate(e, disk, &status, deadline, error);
    if (!g_error_matches(why, QM_ERROR, QM_ERROR_NOT_FOUND))
        return qm__propagate(error, &why);
    *mended = true;
    return replace_gate(e, disk, deadline, error) &&
           (disk->read_only || acquire_gate(e, disk, false, deadline, error));
}

/* Does QEMU use the disk's gate? */
static bool
is_connected(qm_engine *e, const qm_disk *disk, int64_t deadline)
{
    qm_gate_status status;

    return !carries_writes(e, disk) ||
           (qm__gate_get_status(qm__engine_uuid(e), disk->target, deadline,
                                &status, NULL) &&
            status.client_pid != 0);
}

/* QEMU paused the guest when its disk failed.  It connects again when it has a
 * request to repeat, which may come before the gate: so more than once.  For an
 * idle disk, it is given a request. */
static bool
revive(qm_engine *e, int64_t deadline, GError **error)
{
    for (;;) {
        qm_vm_state state;
        bool connected = true, answered;

        if (!qm__vm_get_state(e->vm, deadline, &state, error))
            return false;
        QM_EACH_IN (const qm_disk, disk, e->dom->disks) {
            if (is_connected(e, disk, deadline))
                continue;
            connected = false;
            if (state == QM_VM_RUNNING) /* vhost-user reconnects by itself */
                (void) qm__vm_ping_disk(e->vm, disk->target, 0, deadline,
                                        &answered, NULL);
        }
        if (state == QM_VM_RUNNING && connected)
            return true;
        if (qm__passed(deadline))
            return qm__fail(error, QM_ERROR_TIMEOUT,
                            "QEMU does not reconnect to its disks");
        if (state != QM_VM_RUNNING && !qm__vm_resume(e->vm, deadline, error))
            return false;
        g_usleep(REVIVE_PAUSE);
    }
}

static bool
gates_repair(qm_engine *e, int64_t deadline, GError **error)
{
    bool mended = false;

    QM_EACH_IN (const qm_disk, disk, e->dom->disks)
        if (!mend_gate(e, disk, deadline, &mended, error))
            return about(disk, error);
    /* One that holds its writes would hold up QEMU as a whole. */
    return qm__disks_open(e, deadline, error) &&
           (!mended || revive(e, qm__engine_call(e, deadline), error));
}

static bool
await_disk(qm_engine *e, const qm_disk *disk, int64_t deadline, GError **error)
{
    qm_gate_status status;

    do {
        if (!ask_gate(e, disk, deadline, &status, error))
            return false;
        if (status.state != QM_GATE_RECONNECTING)
            return true;
    } while (qm__poll_again(REVIVE_PAUSE, deadline - QM_GATE_ANSWER_TIME));
    return qm__fail(error, QM_ERROR_TIMEOUT,
                    "its target is still unreachable: %s", status.reason);
}

static bool
gates_await(qm_engine *e, int64_t deadline, GError **error)
{
    QM_EACH_IN (const qm_disk, disk, e->dom->disks)
        if (carries_writes(e, disk) && !await_disk(e, disk, deadline, error))
            return about(disk, error);
    return true;
}

/* Without a domain a gate has nothing to write: one that does not end costs a
 * process, not safety. */
static void
stop_gate(qm_engine *e, const char *disk, int64_t deadline)
{
    g_autoptr(GError) why = NULL;

    if (!qm__gate_stop(qm__engine_uuid(e), disk, deadline, &why))
        qm__engine_report(e, "gate", "disk %s: cannot stop its gate: %s", disk,
                          why->message);
}

static void
gates_release(qm_engine *e, int64_t deadline)
{
    g_auto(qm_local) note = {0};

    if (qm__engine_need_xml(e, NULL))
        QM_EACH_IN (const qm_disk, disk, e->dom->disks)
            stop_gate(e, disk->target, deadline);
    qm__disk_move_forget(e);
    /* The XML may have been edited since, or be out of reach. */
    if (!qm__local_read(e->params.vault, &note, NULL))
        return;
    for (char **disk = note.disks; disk != NULL && *disk != NULL; disk++)
        stop_gate(e, *disk, deadline);
}

static void
gates_describe_errors(qm_engine *e, int64_t deadline, GString *text)
{
    QM_EACH_IN (const qm_disk, disk, e->dom->disks) {
        qm_gate_status s;

        if (qm__gate_poll(qm__engine_uuid(e), disk->target, deadline, &s,
                          NULL) &&
            s.errors > 0 && s.reason[0] != '\0')
            g_string_append_printf(text, "%sdisk %s: %s",
                                   text->len > 0 ? "; " : "", disk->target,
                                   s.reason);
    }
}

static bool
check_gate(const qm_disk *disk, const qm_gate_status *s, uint64_t generation,
           GError **error)
{
    if (disk->read_only && s->state != QM_GATE_FENCED)
        return true;
    if (s->generation == generation &&
        (s->state == QM_GATE_OPEN || s->state == QM_GATE_RECONNECTING))
        return true;
    return qm__fail(error, QM_ERROR_IO,
                    "its gate is %s, generation %" PRIu64 " (expected: open, "
                    "%" PRIu64 ")%s%s",
                    qm__gate_state_name(s->state), s->generation, generation,
                    s->reason[0] != '\0' ? ": " : "", s->reason);
}

static bool
gates_check(qm_engine *e, uint64_t generation, int64_t deadline, GError **error)
{
    QM_EACH_IN (const qm_disk, disk, e->dom->disks) {
        qm_gate_status status;

        if (qm__disk_is_direct(e, disk->target))
            continue;
        if (!qm__gate_get_status(qm__engine_uuid(e), disk->target, deadline,
                                 &status, error) ||
            !check_gate(disk, &status, generation, error))
            return about(disk, error);
        qm__gate_follow_params(e, qm__engine_uuid(e), disk->target, &status);
    }
    return true;
}

static bool
gates_identify(qm_engine *e, int64_t deadline, GError **error)
{
    QM_EACH_IN (const qm_disk, disk, e->dom->disks)
        if (!qm__disk_check_identity(e, disk, deadline, error))
            return about(disk, error);
    return true;
}

const qm_fencing_ops qm__fencing_gate = {
    .prepare = gates_prepare,
    .identify = gates_identify,
    .rehearse = qm__gates_rehearse,
    .acquire = gates_acquire,
    .allow_writes = gates_allow_writes,
    .drain = gates_drain,
    .repair = gates_repair,
    .await = gates_await,
    .check = gates_check,
    .describe_errors = gates_describe_errors,
    .release = gates_release,
};
