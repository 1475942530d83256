/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The end of a move, of a failed one, and of one that was cut off: the same
 * for all.  What is seen of both hosts goes into the table of who-runs.c, and
 * its action is done; then it is looked at again, until nothing is left.
 *
 * Invariant: the state is written down before what it allows is done.
 */
#include "config.h"
#include <string.h>
#include "base/crash.h"
#include "base/timeouts.h"
#include "merge.h"
#include "send.h"
#include "travel-xml.h"
#include "volume.h"

#define CONNECT (20 * QM_S)
#define PATIENCE                                                               \
    (30 * QM_S)     /* for a host that was asked, and is silent; a third       \
                       of it for one that has only things to clear */
#define ASK_AGAIN 3 /* times, until it is taken back */

/* --- looking ------------------------------------------------------------- */

/* Both domains; each may be NULL. */
typedef struct {
    virDomainPtr here, there;
    send_seen seen_here, seen_there;
    send_wrote wrote;
} view;

static bool
see(const send_host *host, const uint8_t *uuid, virDomainPtr *ret_domain,
    send_seen *ret, GError **error)
{
    int state = VIR_DOMAIN_SHUTOFF;

    if (!send_find_domain(host, uuid, ret_domain, error))
        return false;
    if (*ret_domain != NULL &&
        virDomainGetState(*ret_domain, &state, NULL, 0) < 0)
        return send_failed(host, "querying the VM's state", error);
    switch (state) {
    case VIR_DOMAIN_SHUTOFF:
        *ret = SEND_OFF;
        break;
    case VIR_DOMAIN_PAUSED:
        *ret = SEND_PAUSED;
        break;
    default:
        *ret = SEND_RUNS;
    }
    return true;
}

/* Off is not always the same: one that libvirt has moved has its memory there.
 * Without a definition it has vanished then. */
static bool
see_here(const send_job *job, view *v, GError **error)
{
    int state = VIR_DOMAIN_SHUTOFF, reason = VIR_DOMAIN_SHUTOFF_UNKNOWN;

    if (!see(job->here, job->note->uuid, &v->here, &v->seen_here, error))
        return false;
    if (v->seen_here != SEND_OFF)
        return true;
    if (v->here == NULL ? !job->note->persistent && job->note->ran
                        : virDomainGetState(v->here, &state, &reason, 0) == 0 &&
                              state == VIR_DOMAIN_SHUTOFF &&
                              reason == VIR_DOMAIN_SHUTOFF_MIGRATED)
        v->seen_here = SEND_LEFT;
    return true;
}

static bool
connect_there(send_job *job)
{
    if (job->there != NULL && virConnectIsAlive(job->there->conn) == 1)
        return true;
    g_clear_pointer(&job->there, send_host_free);
    if (!send_host_open(job->note->to, qm__deadline_in(CONNECT), &job->there,
                        NULL))
        return false;
    /* Pools of ours do not outlive a reboot, their files do. */
    QM_EACH_IN (const send_copy, d, job->note->disks)
        if (d->made)
            (void) send_pool_make(job->there, d->spool, d->spool_dir, NULL);
    return true;
}

/* false: that cannot be told. */
static bool
wrote_there(const send_job *job, send_wrote *ret)
{
    unsigned n = job->note->rounds;

    *ret = SEND_UNWRITTEN;
    QM_EACH_IN (const send_copy, d, job->note->disks) {
        g_autofree char *name = send_volume_name(d, n);
        g_autofree char *now = NULL;

        if (d->fixed || d->mark == NULL)
            continue;
        /* It has been asked to, and a device does not tell. */
        now =
            n == 0 && d->to->device
                ? g_strdup("")
                : send_volume_mark(job->there, send_pool_of(d, n), name, NULL);
        if (now == NULL)
            return false;
        if (strcmp(now, d->mark) != 0)
            *ret = SEND_WRITTEN;
    }
    return true;
}

static void
clear_view(view *v)
{
    g_clear_pointer(&v->here, virDomainFree);
    g_clear_pointer(&v->there, virDomainFree);
    *v = (view){0};
}

static void
look_there(send_job *job, view *v)
{
    const send_note *note = job->note;

    v->wrote = SEND_WRITTEN;
    if (!connect_there(job) ||
        !see(job->there, note->uuid, &v->there, &v->seen_there, NULL) ||
        (note->state == SEND_ASKED && v->seen_there != SEND_RUNS &&
         !wrote_there(job, &v->wrote)))
        v->seen_there = SEND_UNKNOWN;
}

static bool
look(send_job *job, view *v, GError **error)
{
    int64_t until = qm__deadline_in(
        job->note->state == SEND_ASKED ? PATIENCE : PATIENCE / 3);

    *v = (view){0};
    if (!see_here(job, v, error))
        return false;
    for (;;) {
        look_there(job, v);
        if (v->seen_there != SEND_UNKNOWN || qm__passed(until))
            return true;
        g_clear_pointer(&v->there, virDomainFree);
        g_usleep(500 * 1000);
    }
}

static bool
go_to(send_job *job, send_state state, GError **error)
{
    if (job->note->state == state)
        return true;
    job->note->state = state;
    return send_note_write(job->note, error);
}

/* --- tidying up there ---------------------------------------------------- */

/* libvirt loads memory only from a plain file, whose blocks would outlast it.
 * It wipes the size that it saw last, so it has to be asked first. */
static void
erase_memory(const send_job *job, const char *pool, const char *name)
{
    g_autoptr(virStorageVol) volume = send_volume(job->there, pool, name, NULL);
    virStorageVolInfo info;

    if (volume != NULL && (virStorageVolGetInfo(volume, &info) < 0 ||
                           virStorageVolWipe(volume, 0) < 0))
        qm__op_warn(job->ctx, "cannot overwrite the guest's memory in %s on %s",
                    name, job->there->name);
}

static bool
drop_volumes(const send_job *job, unsigned from, GError **error)
{
    const send_note *note = job->note;
    const send_copy *first = note->disks->pdata[0];
    g_autofree char *memory = send_memory_volume(note);

    QM_EACH_IN (const send_copy, d, note->disks) {
        for (unsigned n = from; n <= (d->fixed ? 0 : note->rounds); n++) {
            g_autofree char *name = send_volume_name(d, n);

            /* Of the disk's own name there may be somebody else's. */
            if ((n > 0 || d->claimed) &&
                !send_volume_drop(job->there, send_pool_of(d, n), name, error))
                return false;
        }
    }
    erase_memory(job, first->spool, memory);
    return send_volume_drop(job->there, first->spool, memory, error);
}

static void
drop_pools(const send_job *job)
{
    QM_EACH_IN (const send_copy, d, job->note->disks)
        if (d->made)
            send_pool_drop(job->there, d->spool);
}

/* It will not run there any more, whatever was asked for. */
static bool
end_there(const send_job *job, const view *v, GError **error)
{
    const unsigned all = VIR_DOMAIN_UNDEFINE_NVRAM |
                         VIR_DOMAIN_UNDEFINE_MANAGED_SAVE |
                         VIR_DOMAIN_UNDEFINE_SNAPSHOTS_METADATA;

    bool defined = v->there != NULL && virDomainIsPersistent(v->there) > 0;

    if (v->there != NULL && !send_destroy(job->note, job->there, v->there,
                                          SEND_UNUSED_DESTINATION, error))
        return false;
    return !defined || virDomainUndefineFlags(v->there, all) == 0 ||
           send_failed(job->there, "removing the VM's definition", error);
}

/* A saved state refers to the overlays, and would be lost with them. */
static bool
check_not_saved(const send_job *job, const send_host *host, virDomainPtr domain,
                GError **error)
{
    return virDomainHasManagedSaveImage(domain, 0) <= 0 ||
           qm__refuse(error,
                      "%s was saved on %s before its disks were merged: "
                      "virsh start it there, then repeat the command",
                      job->note->name, host->name);
}

/* A domain that is off is started for this: paused, it does not run a single
 * instruction. */
static bool
merge_in_domain(const send_job *job, const send_host *host, virDomainPtr domain,
                GError **error)
{
    bool off = virDomainIsActive(domain) == 0, ok = true;

    if (off && !check_not_saved(job, host, domain, error))
        return false;
    if (off && virDomainCreateWithFlags(domain, VIR_DOMAIN_START_PAUSED) < 0)
        return send_failed(host, "loading the VM to merge its disks", error);
    for (guint i = 0; i < job->note->disks->len && ok; i++) {
        const send_copy *d = job->note->disks->pdata[i];
        g_autofree char *base =
            host == job->there ? send_overlay_there(d, 0) : send_overlay(d, 0);

        ok = d->fixed || send_merge(host, domain, d->from->target, base, error);
    }
    return (!off || send_destroy(job->note, host, domain, SEND_DISK_HELPER,
                                 ok ? error : NULL)) &&
           ok;
}

static bool
merge_there(const send_job *job, virDomainPtr domain, GError **error)
{
    if (job->note->rounds == 0)
        return true;
    if (domain == NULL)
        return qm__refuse(error,
                          "%s ran on %s, and has neither domain nor definition "
                          "there now: its newest data is in *.quickmig%u in "
                          "its storage pool",
                          job->note->name, job->there->name, job->note->rounds);
    return merge_in_domain(job, job->there, domain, error);
}

/* --- tidying up here ----------------------------------------------------- */

/* The definition names the disks' own files again. */
static bool
mend_definition(const send_job *job, virDomainPtr domain, GError **error)
{
    const send_places places = {.disks = job->note->disks};
    g_autofree char *xml =
        send_domain_xml(job->here, domain,
                        VIR_DOMAIN_XML_INACTIVE | VIR_DOMAIN_XML_SECURE, error);
    g_autofree char *mended = NULL;

    return xml != NULL && send_xml_place(xml, &places, &mended, error) &&
           send_define(job->here, mended, "repairing the VM's definition",
                       error);
}

static bool
merge_stopped(const send_job *job, virDomainPtr domain, GError **error)
{
    const GPtrArray *disks = job->note->disks;

    /* Only libvirt can hand a private secret to QEMU. */
    for (guint i = 0; domain != NULL && i < disks->len; i++)
        if (((const send_copy *) disks->pdata[i])->needs_secret)
            return merge_in_domain(job, job->here, domain, error);
    if (domain != NULL && !check_not_saved(job, job->here, domain, error))
        return false;
    for (guint i = 0; i < disks->len; i++)
        if (!send_merge_offline(job->here, domain, disks->pdata[i],
                                job->note->rounds, error))
            return false;
    return true;
}

static bool
merge_here(const send_job *job, const view *v, GError **error)
{
    const send_note *note = job->note;
    bool runs = v->here != NULL && virDomainIsActive(v->here) > 0;

    if (note->rounds > 0 &&
        !(runs ? merge_in_domain(job, job->here, v->here, error)
               : merge_stopped(job, v->here, error)))
        return false;
    if (!runs && v->here != NULL && !mend_definition(job, v->here, error))
        return false;
    for (guint i = 0; i < note->disks->len; i++)
        send_overlays_remove(note->disks->pdata[i], note->rounds);
    return true;
}

/* libvirt may remember "on" though direct.c has taken it away. */
static void
set_autostart(virDomainPtr domain, bool on)
{
    if (domain == NULL || virDomainIsPersistent(domain) <= 0)
        return;
    (void) virDomainSetAutostart(domain, 0);
    if (on)
        (void) virDomainSetAutostart(domain, 1);
}

/* What the move leaves behind here: nothing, or an old copy that cannot
 * start. */
static bool
clear_here(const send_job *job, const view *v, GError **error)
{
    const send_note *note = job->note;

    if (v->here != NULL && virDomainIsPersistent(v->here) > 0 &&
        note->rounds > 0 && !mend_definition(job, v->here, error))
        return false;
    for (guint i = 0; i < note->disks->len; i++)
        send_overlays_remove(note->disks->pdata[i], note->rounds);
    return note->undefine ? send_delete_source(job, v->here, error)
                          : send_block_source(job, v->here, true, error);
}

/* --- actions ------------------------------------------------------------- */

/* The guest first: it may be waiting. */
static bool
undo(send_job *job, view *v, bool there, GError **error)
{
    send_note *note = job->note;

    if (note->state != SEND_COPYING && there && !end_there(job, v, error))
        return false;
    if (!go_to(job, SEND_COPYING, error))
        return false;
    QM_CRASH_POINT("send-taken-back");
    if (v->seen_here == SEND_PAUSED && virDomainResume(v->here) < 0)
        return send_failed(job->here, "resuming the VM", error);
    set_autostart(v->here, note->autostart);
    if (!send_block_source(job, v->here, false, error) ||
        !merge_here(job, v, error))
        return false;
    /* Its memory went with the other host. */
    if (v->seen_here == SEND_LEFT && v->here != NULL &&
        virDomainCreate(v->here) < 0)
        return send_failed(job->here, "restarting the VM", error);
    QM_CRASH_POINT("send-merged-back");
    if (there && (!end_there(job, v, error) || !drop_volumes(job, 0, error)))
        return false;
    if (there)
        drop_pools(job);
    else
        qm__op_warn(job->ctx,
                    "%s does not answer: the copied data stays there until you "
                    "repeat the command",
                    note->to);
    if (there)
        send_note_remove(note->uuid);
    return true;
}

/* Where QEMU or this host died while libvirt was copying, a VM without a
 * definition looks as if it had left, and what there is of it there does not go
 * on: then its disks here are all that is left. */
static bool
arrived(const send_job *job, const view *v, GError **error)
{
    return v->seen_here != SEND_LEFT || v->seen_there != SEND_PAUSED ||
           virDomainResume(v->there) == 0 ||
           send_failed(job->there, "resuming the VM", error);
}

static bool
finish(send_job *job, view *v, bool there, GError **error)
{
    /* The guest may be waiting: clear_here() tries again, and reports. */
    (void) send_block_source(job, v->here, true, NULL);
    if (job->note->state == SEND_COPYING && !arrived(job, v, error))
        return false;
    set_autostart(v->here, false); /* also if this host is rebooted now */
    if (!go_to(job, SEND_MOVED, error))
        return false;
    QM_CRASH_POINT("send-moved");
    if (v->seen_here == SEND_PAUSED &&
        !send_destroy(job->note, job->here, v->here, SEND_OLD_SOURCE, error))
        return false;
    QM_CRASH_POINT("send-ended");
    if (!there) {
        qm__op_warn(job->ctx,
                    "%s does not answer: repeat the command to merge its disks "
                    "there and clean up here",
                    job->note->to);
        return true;
    }
    send_tell_phase(&job->tell, SEND_PHASE_MERGE, 0);
    if (v->seen_there == SEND_PAUSED)
        (void) virDomainResume(v->there); /* else it says why when it is used */
    if (!merge_there(job, v->there, error))
        return false;
    QM_CRASH_POINT("send-merged");
    if (!drop_volumes(job, 1, error))
        return false;
    set_autostart(v->there, job->note->autostart);
    if (!job->note->persistent && virDomainIsActive(v->there) > 0)
        (void) virDomainUndefineFlags(v->there, VIR_DOMAIN_UNDEFINE_KEEP_NVRAM);
    send_tell_phase(&job->tell, SEND_PHASE_CLEAR, 0);
    if (!clear_here(job, v, error))
        return false;
    QM_CRASH_POINT("send-cleared");
    drop_pools(job);
    send_note_remove(job->note->uuid);
    return true;
}

/* How it went shows when it is looked at. */
static bool
ask(send_job *job, const view *v, GError **error)
{
    set_autostart(v->here, false);
    if (!go_to(job, SEND_ASKED, error))
        return false;
    QM_CRASH_POINT("send-asked");
    if (virDomainResume(v->there) == 0 && job->paused_at != 0 &&
        job->pause == 0)
        job->pause = qm__now() - job->paused_at;
    QM_CRASH_POINT("send-resumed");
    return true;
}

/* The guest that this very command has paused need not wait until another host
 * has been looked for in vain. */
static void
let_go(const send_job *job)
{
    g_autoptr(virDomain) domain = NULL;

    if (job->note->state == SEND_COPYING && job->paused_at != 0 &&
        send_find_domain(job->here, job->note->uuid, &domain, NULL) &&
        domain != NULL)
        (void) virDomainResume(domain); /* it is looked at again */
}

bool
send_settle(send_job *job, send_event event, bool *ret_there, GError **error)
{
    unsigned asked = 0;

    if (event != SEND_LOADED)
        let_go(job);
    for (;;) {
        const send_row *row;
        bool done = true, ok;
        view v;

        if (!look(job, &v, error))
            return false;
        row = send_decide(job->note->state, event, v.seen_here, v.seen_there,
                          v.wrote);
        *ret_there = row->to == SEND_MOVED;
        switch (row->action) {
        case SEND_ASK:
            done = false;
            ok = ask(job, &v, error);
            event = ++asked < ASK_AGAIN ? SEND_LOOK : SEND_CANCEL;
            break;
        case SEND_UNDO:
        case SEND_UNDO_HERE:
            ok = undo(job, &v, row->action == SEND_UNDO, error);
            break;
        case SEND_FINISH:
        case SEND_END_HERE:
            ok = finish(job, &v, row->action == SEND_FINISH, error);
            break;
        default:
            ok = qm__refuse(error, "%s: %s", job->note->name, row->why);
        }
        clear_view(&v);
        if (!ok || done)
            return ok;
    }
}
