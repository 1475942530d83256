/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Fencing of RBD disks, which QEMU opens itself.  Invariant: a guest runs only
 * after its QEMU's Ceph client is in the image's list (disk/rbd/rbd.h), and
 * after every client in that list that can still write is blocklisted.
 *
 * The list is changed like a reservation: read it, check the right in the
 * vault, then compare and swap.  So a former owner that wakes up can neither
 * add its client unseen, nor blocklist the new owner's.
 *
 * The source of a migration stays paused, and removes its own client when its
 * QEMU has exited.  If it does not, the destination's monitor blocklists it.
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include "base/fail.h"
#include "base/cause.h"
#include "base/crash.h"
#include "base/patience.h"
#include "base/strv.h"
#include "disk/rbd/rbd.h"
#include "engine/fencing/fencing.h"
#include "virt/vm-busy.h"
#include "rbd-note.h"
#include "vault/vm-disks.h"

#define STEP      "disks"
#define TRY_AGAIN (20 * QM_S) /* for a monitor that could not finish */

/* Keys of a disk in the note. */
#define BEFORE   "before"   /* local watchers that are older than this QEMU */
#define OWN      "own"      /* this QEMU's clients */
#define RECORDED "recorded" /* they are in the image's list */
/* What the last monitor has seen. */
#define MONITOR  "monitor"
#define DISKS    "disks"
#define RETRY_AT "retry" /* monotonic µs; 0: all is done */

typedef struct {
    qm_engine *e;
    GKeyFile *note;
    const qm_disk *layer;
    char *group; /* the disk's in the note */
    qm_ceph *image;
    int64_t deadline;
    bool hold;   /* the previous owner has handed the guest over */
    bool opened; /* QEMU has surely opened the image */
} job;

typedef bool job_step(job *j, GError **error);

/* --- images -------------------------------------------------------------- */

/* NULL: the VM has none. */
static GPtrArray *
only_rbd(GPtrArray *layers)
{
    for (guint i = layers->len; i-- > 0;)
        if (!qm__rbd_is_fenceable(layers->pdata[i]))
            g_ptr_array_remove_index(layers, i);
    if (layers->len == 0)
        g_clear_pointer(&layers, g_ptr_array_unref);
    return layers;
}

/* @plugged: with those that only the running or saved guest has. */
static GPtrArray *
list_disks(qm_engine *e, bool plugged)
{
    GPtrArray *layers;

    if (e->leaving ||
        !qm__engine_disks(e, plugged ? QM_DISKS_PLUGGED : QM_DISKS_BOOT,
                          &layers, NULL))
        return NULL;
    return only_rbd(layers);
}

/* It stays open: connecting takes too long for a migration's downtime. */
static bool
open_image(job *j, GError **error)
{
    qm_engine *e = j->e;
    qm_disk_host host = qm__engine_disk_host(e, j->deadline);
    g_autoptr(qm_ceph) image = NULL;

    if (e->open_disks == NULL)
        e->open_disks = g_hash_table_new_full(g_str_hash, g_str_equal, g_free,
                                              (GDestroyNotify) qm__ceph_close);
    j->image = g_hash_table_lookup(e->open_disks, j->group);
    if (j->image != NULL)
        return true;
    if (!qm__rbd_connect(j->layer, &host, &image, error) ||
        !qm__rbd_may_blocklist(image, host.deadline, error))
        return false;
    j->image = g_steal_pointer(&image);
    g_hash_table_insert(e->open_disks, g_strdup(j->group), j->image);
    return true;
}

/* Either QEMU fails on it, too, or it has always run without a blocklist. */
static bool
is_left_to_fencing(const GError *why)
{
    return why->code == QM_ERROR_UNSUPPORTED || why->code == QM_ERROR_AUTH ||
           why->code == QM_ERROR_NOT_FOUND || why->code == QM_ERROR_INVALID;
}

/* @patient: Ceph may be electing a monitor, or recovering. */
static bool
run_job(job *j, job_step *step, bool patient, GError **error)
{
    qm_patience patience = {.known = true, .until = j->deadline};

    for (;;) {
        g_autoptr(GError) why = NULL;
        bool opened = open_image(j, &why);

        if (opened && step(j, &why))
            return true;
        if (patient && !opened && is_left_to_fencing(why)) {
            qm__engine_report(j->e, STEP,
                              "disk %s is protected by fencing only: %s",
                              j->layer->target, why->message);
            return true;
        }
        if (why->code == QM_ERROR_CONFLICT && !qm__passed(j->deadline))
            continue;
        if (patient && qm__patience_again(&patience, why))
            continue;
        j->e->start.storage_failed |= patient && why->code == QM_ERROR_TIMEOUT;
        g_propagate_prefixed_error(error, g_steal_pointer(&why),
                                   "disk %s: ", j->layer->target);
        return false;
    }
}

static char *
group_of(const qm_disk *layer)
{
    g_autofree char *name =
        g_strconcat(layer->target, "/", layer->export, NULL);

    return g_uri_escape_string(name, "/", FALSE);
}

/* Which disks a step is for. */
typedef bool job_filter(const job *j);

/* Unless @patient, one disk's failure does not stop the others. */
static bool
for_each(job *j, const GPtrArray *layers, job_filter *wanted, job_step *step,
         bool patient, GError **error)
{
    g_autoptr(GKeyFile) note = NULL;
    bool ok = true;

    if (layers == NULL)
        return true;
    j->note = note = qm__rbd_note_read(qm__engine_uuid(j->e));
    for (guint i = 0; i < layers->len && (ok || !patient); i++) {
        g_autofree char *group = group_of(layers->pdata[i]);

        j->layer = layers->pdata[i];
        j->group = group;
        if (wanted == NULL || wanted(j))
            ok &= run_job(j, step, patient, ok ? error : NULL);
    }
    return ok;
}

/* --- the note ------------------------------------------------------------ */

/* Never NULL. */
static GStrv
noted(const job *j, const char *key)
{
    GStrv list = g_key_file_get_string_list(j->note, j->group, key, NULL, NULL);

    return list != NULL ? list : g_new0(char *, 1);
}

static bool
write_note(const job *j, GError **error)
{
    return qm__rbd_note_write(qm__engine_uuid(j->e), j->note, error);
}

static bool
note_list(const job *j, const char *key, GStrv list, GError **error)
{
    g_key_file_set_string_list(j->note, j->group, key,
                               (const char *const *) list, g_strv_length(list));
    return write_note(j, error);
}

/* quickmig is starting this QEMU, and its guest has not run yet. */
static bool
is_starting(const job *j)
{
    return g_key_file_has_key(j->note, j->group, BEFORE, NULL) &&
           !g_key_file_has_key(j->note, j->group, RECORDED, NULL);
}

/* --- this node's QEMU ---------------------------------------------------- */

/* A QEMU that quickmig starts is the watcher that appears.  Any other is known
 * only if it is the only one on this host: another might be a backup program,
 * or the kernel's client with all its images. */
static bool
find_own(const job *j, GStrv *ret_own, GError **error)
{
    g_autoptr(GStrvBuilder) all = g_strv_builder_new();
    g_auto(GStrv) before = noted(j, BEFORE), own = noted(j, OWN), local = NULL;
    g_autoptr(GPtrArray) fresh = g_ptr_array_new();
    bool watching = false;

    if (!qm__rbd_watchers(j->image, true, qm__engine_call(j->e, j->deadline),
                          &local, error))
        return false;
    for (char **a = local; *a != NULL; a++) {
        watching |= qm__strv_has(own, *a);
        if (!qm__strv_has(own, *a) && !qm__strv_has(before, *a))
            g_ptr_array_add(fresh, *a);
    }
    if (!is_starting(j) && (watching || fresh->len > 1))
        g_ptr_array_set_size(fresh, 0);
    for (char **a = own; *a != NULL; a++)
        g_strv_builder_add(all, *a);
    for (guint i = 0; i < fresh->len; i++)
        g_strv_builder_add(all, fresh->pdata[i]);
    *ret_own = g_strv_builder_end(all);
    if (!is_starting(j) && !watching && fresh->len == 0)
        return qm__fail(
            error, QM_ERROR_MISMATCH,
            "cannot tell which of the image's %u clients on this host "
            "is QEMU; close the others",
            g_strv_length(local));
    return fresh->len == 0 || note_list(j, OWN, *ret_own, error);
}

/* --- the list ------------------------------------------------------------ */

static bool
will_confirm(const job *j, const qm_rbd_client *c)
{
    bool member;

    return j->hold && c->node_id != qm__cluster_self(j->e->cluster)->id &&
           qm__cluster_is_member(j->e->cluster, c->node_id, &member, NULL) &&
           member;
}

static bool
blocklist(const job *j, GStrv former, GError **error)
{
    g_autofree char *text = g_strjoinv(", ", former);
    int64_t began = qm__now();
    bool brief;

    if (former[0] == NULL)
        return true;
    if (!qm__rbd_blocklist(j->image, (const char *const *) former,
                           qm__engine_call(j->e, j->deadline), &brief, error))
        return false;
    QM_CRASH_POINT("blocklisted");
    qm__engine_report(j->e, STEP, "disk %s: blocklisted %s in %" PRIi64 " ms%s",
                      j->layer->target, text, (qm__now() - began) / QM_MS,
                      brief ? "; it was listed already, and expires early"
                            : "");
    return true;
}

/* Leaves in @clients those that will confirm, and returns the other former
 * ones. */
static GStrv
take_former(const job *j, GArray *clients, GStrv own)
{
    g_autoptr(GStrvBuilder) former = g_strv_builder_new();

    for (guint i = clients->len; i-- > 0;) {
        const qm_rbd_client *c = &g_array_index(clients, qm_rbd_client, i);

        if (!qm__strv_has(own, c->address) && will_confirm(j, c))
            continue;
        if (!qm__strv_has(own, c->address))
            g_strv_builder_add(former, c->address);
        g_array_remove_index(clients, i);
    }
    return g_strv_builder_end(former);
}

/* Blocklists the former clients, and records this node's. */
static bool
take_image(job *j, GError **error)
{
    qm_engine *e = j->e;
    g_auto(GStrv) own = NULL, former = NULL;
    g_autoptr(GArray) clients = NULL;
    g_autofree char *version = NULL;

    if (!find_own(j, &own, error) ||
        !qm__rbd_clients_read(j->image, qm__engine_call(e, j->deadline),
                              &clients, &version, error) ||
        !qm__fencing_right(e, error))
        return false;
    former = take_former(j, clients, own);
    for (char **a = own; *a != NULL; a++) {
        qm_rbd_client c = {.generation = e->record.generation,
                           .node_id = qm__cluster_self(e->cluster)->id};

        g_strlcpy(c.address, *a, sizeof c.address);
        g_array_append_val(clients, c);
    }
    if (!blocklist(j, former, error) ||
        !qm__rbd_clients_write(j->image, version, clients,
                               qm__engine_call(e, j->deadline), error))
        return false;
    if (own[0] == NULL || (!j->hold && !j->opened))
        return true;
    QM_CRASH_POINT("client-recorded");
    g_key_file_set_boolean(j->note, j->group, RECORDED, TRUE);
    return write_note(j, error);
}

/* --- starting ------------------------------------------------------------ */

static bool
note_watchers(job *j, GError **error)
{
    g_auto(GStrv) local = NULL;

    return qm__rbd_watchers(j->image, true, qm__engine_call(j->e, j->deadline),
                            &local, error) &&
           note_list(j, BEFORE, local, error);
}

/* Nothing is prepared for a guest that is here already. */
static bool
rbd_prepare(qm_engine *e, int64_t deadline, GError **error)
{
    g_autoptr(GPtrArray) disks = list_disks(e, e->record.state != QM_STATE_OFF);
    job j = {.e = e, .deadline = deadline};

    if (disks == NULL || qm__vm_started(qm__engine_uuid(e)) != 0)
        return true;
    qm__rbd_note_remove(qm__engine_uuid(e));
    return for_each(&j, disks, NULL, note_watchers, true, error);
}

/* The previous owner has let go of the guest in a migration. */
static bool
is_handed_over(const qm_engine *e)
{
    return e->record.state == QM_STATE_RESTORING ||
           qm__cause_of_record(e->record.cause) == QM_CAUSE_MIGRATED;
}

static bool
rbd_acquire(qm_engine *e, bool hold, int64_t deadline, GError **error)
{
    g_autoptr(GPtrArray) disks = list_disks(e, true);
    job j = {.e = e, .deadline = deadline, .hold = hold || is_handed_over(e)};

    return for_each(&j, disks, is_starting, take_image, true, error);
}

static bool
rbd_needs_pause(qm_engine *e)
{
    return qm__rbd_note_exists(qm__engine_uuid(e));
}

/* Also for a start that was interrupted before it resumed the guest. */
static bool
rbd_started(qm_engine *e, int64_t deadline, GError **error)
{
    g_autoptr(GPtrArray) disks =
        rbd_needs_pause(e) ? list_disks(e, true) : NULL;
    job j = {.e = e,
             .deadline = deadline,
             .opened = true,
             .hold = is_handed_over(e)};

    return for_each(&j, disks, is_starting, take_image, true, error);
}

/* --- running ------------------------------------------------------------- */

/* A disk that is plugged in again has another index, and another client. */
static char *
summarize(const GPtrArray *disks, uint64_t generation)
{
    g_autoptr(GChecksum) sum = g_checksum_new(G_CHECKSUM_SHA256);

    QM_EACH_IN (const qm_disk, disk, disks)
        g_checksum_update(sum, (const guchar *) disk->element, -1);
    return g_strdup_printf("%" PRIu64 "-%s", generation,
                           g_checksum_get_string(sum));
}

static GPtrArray *
list_live_disks(qm_engine *e, int64_t deadline)
{
    g_autoptr(GPtrArray) known = list_disks(e, true), layers = NULL;
    g_autofree char *xml = NULL;

    if (known == NULL || !qm__vm_live_xml(e->vm, deadline, &xml, NULL) ||
        !qm__vm_disks(xml, NULL, QM_DISKS_BOOT, &layers, NULL))
        return NULL;
    return only_rbd(g_steal_pointer(&layers));
}

/* Records the clients of new disks and of a guest that an earlier release has
 * started, and blocklists a migration's source that has not confirmed its exit.
 * A failure is no reason to restart the guest. */
static bool
rbd_check(qm_engine *e, uint64_t generation, int64_t deadline, GError **error)
{
    const uint8_t *uuid = qm__engine_uuid(e);
    g_autoptr(GPtrArray) disks = list_live_disks(e, deadline);
    job j = {.e = e, .deadline = deadline, .opened = true};
    g_autofree char *now = NULL, *last = NULL;
    g_autoptr(GKeyFile) note = NULL;
    g_autoptr(GError) why = NULL;
    int64_t retry_at;
    bool same;

    if (disks == NULL)
        return true;
    note = qm__rbd_note_read(uuid);
    now = summarize(disks, generation);
    last = g_key_file_get_string(note, MONITOR, DISKS, NULL);
    retry_at = g_key_file_get_int64(note, MONITOR, RETRY_AT, NULL);
    same = g_strcmp0(now, last) == 0;
    if (same && (retry_at == 0 || !qm__passed(retry_at)))
        return true;
    if (!for_each(&j, disks, NULL, take_image, false, &why) && !same)
        qm__engine_report(e, STEP, "its Ceph client is not recorded: %s",
                          why->message);
    g_key_file_unref(note);
    note = qm__rbd_note_read(uuid);
    g_key_file_set_string(note, MONITOR, DISKS, now);
    g_key_file_set_int64(note, MONITOR, RETRY_AT,
                         why != NULL ? qm__deadline_in(TRY_AGAIN) : 0);
    (void) qm__rbd_note_write(uuid, note,
                              NULL); /* the next monitor repeats it */
    return true;
}

static bool
rbd_changed(qm_engine *e, int64_t deadline, GError **error)
{
    return rbd_check(e, e->record.generation, deadline, error);
}

static void
rbd_kill_stale(qm_engine *e)
{
    const uint8_t *uuid = qm__engine_uuid(e);
    g_auto(qm_local) vm = {0};
    qm_record record;

    if (qm__rbd_note_exists(uuid) &&
        qm__local_read(qm_vault_get_url(e->vault), &vm, NULL) &&
        qm_vault_read_record(e->vault, &record, NULL) &&
        qm__is_taken_over(&record, &vm) &&
        qm__vm_kill(uuid, QM_KILL_NOT_OWNER) > 0)
        qm__engine_report(e, "fenced", "%s has taken the VM over: QEMU killed",
                          record.owner.name);
}

/* --- the end ------------------------------------------------------------- */

static bool
has_own(const job *j)
{
    return g_key_file_has_key(j->note, j->group, OWN, NULL);
}

/* A QEMU that was killed still watches the image or holds its lock, and its
 * writes may be on their way.  It stays in the list, to be blocklisted. */
static bool
confirm_exit(job *j, GError **error)
{
    g_auto(GStrv) own = noted(j, OWN), watchers = NULL, lockers = NULL;
    g_autoptr(GArray) clients = NULL;
    g_autofree char *version = NULL;
    guint before;

    if (!qm__rbd_watchers(j->image, false, j->deadline, &watchers, error) ||
        !qm__rbd_lockers(j->image, j->deadline, &lockers, error) ||
        !qm__rbd_clients_read(j->image, j->deadline, &clients, &version, error))
        return false;
    before = clients->len;
    for (guint i = before; i-- > 0;) {
        const char *a = g_array_index(clients, qm_rbd_client, i).address;

        if (qm__strv_has(own, a) &&
            (j->e->leaving ||
             (!qm__strv_has(watchers, a) && !qm__strv_has(lockers, a))))
            g_array_remove_index(clients, i);
    }
    return clients->len == before ||
           qm__rbd_clients_write(j->image, version, clients, j->deadline,
                                 error);
}

static void
rbd_release(qm_engine *e, int64_t deadline)
{
    g_autoptr(GPtrArray) disks =
        rbd_needs_pause(e) ? list_disks(e, true) : NULL;
    job j = {.e = e, .deadline = deadline};
    g_autoptr(GError) why = NULL;

    if (!for_each(&j, disks, has_own, confirm_exit, false, &why))
        qm__engine_report(e, STEP, "the next start blocklists its client: %s",
                          why->message);
    qm__rbd_note_remove(qm__engine_uuid(e));
}

/* An entry that a leaving QEMU cannot remove is blocklisted only when the
 * cluster runs the VM in another one. */
static bool
rbd_hand_over(qm_engine *e, int64_t deadline, GError **error)
{
    job j = {.e = e, .deadline = deadline, .opened = true};
    g_autoptr(GPtrArray) disks = NULL;
    g_autofree char *xml = NULL;

    if (!qm__vm_live_xml(e->vm, deadline, &xml, error) ||
        !qm__vm_disks(xml, NULL, QM_DISKS_BOOT, &disks, error))
        return false;
    disks = only_rbd(disks);
    if (e->leaving)
        (void) for_each(&j, disks, has_own, confirm_exit, false, NULL);
    qm__rbd_note_remove(qm__engine_uuid(e));
    return e->leaving || for_each(&j, disks, NULL, take_image, true, error);
}

const qm_fencing_ops qm__fencing_rbd = {
    .prepare = rbd_prepare,
    .acquire = rbd_acquire,
    .needs_pause = rbd_needs_pause,
    .started = rbd_started,
    .repair = rbd_started,
    .changed = rbd_changed,
    .check = rbd_check,
    .kill_stale = rbd_kill_stale,
    .release = rbd_release,
    .hand_over = rbd_hand_over,
};
