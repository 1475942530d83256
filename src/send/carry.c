/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Up to the moment in which the other host has all of the VM, and the guest is
 * paused on both.  Nothing here decides who may run it, and every step may
 * fail: until the end it belongs to this host, and settle.c clears what was
 * written down before it was made.
 */
#include "config.h"
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include "base/crash.h"
#include "base/fd.h"
#include "base/timeouts.h"
#include "domain/edit/genid.h"
#include "memory.h"
#include "send.h"
#include "travel-xml.h"
#include "upload.h"
#include "volume.h"

#define ROUNDS    4          /* checkpoints, at most */
#define ENOUGH    (16 << 20) /* bytes: less is not worth another checkpoint */
#define ENOUGH_IN 1          /* second: what the link takes in that is enough */

/* --- disks --------------------------------------------------------------- */

/* From now on the guest writes to new files, of all disks at once, and the ones
 * before stay as they are. */
static bool
checkpoint(send_job *job, virDomainPtr domain, GError **error)
{
    const unsigned flags = VIR_DOMAIN_SNAPSHOT_CREATE_DISK_ONLY |
                           VIR_DOMAIN_SNAPSHOT_CREATE_ATOMIC |
                           VIR_DOMAIN_SNAPSHOT_CREATE_NO_METADATA;
    g_autofree char *live = send_domain_xml(job->here, domain, 0, error);
    g_autofree char *xml = NULL;
    virDomainSnapshotPtr made;
    unsigned attempts = 0;

    if (live == NULL)
        return false;
    job->note->rounds++;
    if (!send_note_write(job->note, error))
        return false;
    QM_CRASH_POINT("send-noted");
    xml = send_xml_checkpoint(live, job->note->disks, job->note->rounds);
    do
        made = virDomainSnapshotCreateXML(domain, xml, flags);
    while (made == NULL && send_retry_luks(&attempts));
    if (made == NULL)
        return send_failed(job->here, "making a checkpoint", error);
    (void) virDomainSnapshotFree(made);
    QM_CRASH_POINT("send-checkpoint");
    return true;
}

static uint64_t
size_of_device(const char *path)
{
    g_auto(qm_fd) fd = open(path, O_RDONLY | O_CLOEXEC);
    off_t end = fd >= 0 ? lseek(fd, 0, SEEK_END) : 0;

    return (uint64_t) MAX(end, 0);
}

/* A device does not tell what of it is data. */
static uint64_t
data_of(const char *path)
{
    struct stat st;

    if (stat(path, &st) < 0)
        return 0;
    if (S_ISBLK(st.st_mode))
        return size_of_device(path);
    return MIN((uint64_t) st.st_blocks * 512, (uint64_t) st.st_size);
}

/* What was written since the @n-th checkpoint; 0: what all disks have. */
static uint64_t
written(const send_job *job, unsigned n)
{
    uint64_t sum = 0;

    QM_EACH_IN (const send_copy, d, job->note->disks) {
        g_autofree char *file = send_overlay(d, n);

        if (n == 0 || !d->fixed)
            sum += data_of(file);
    }
    return sum;
}

static bool
open_file(const send_job *job, const send_copy *d, unsigned n,
          send_reader **ret, GError **error)
{
    g_autofree char *from = send_overlay(d, n);
    g_autoptr(virStorageVol) volume = NULL;

    if (job->note->from == NULL)
        return send_reader_file(from, n == 0 && d->flat, d->from->format, ret,
                                error);
    volume = send_volume_at(job->here, from, error);
    return volume != NULL &&
           send_reader_volume(job->here, volume, d->from->size, ret, error);
}

/* What the volume at the destination has to contain. */
static bool
open_source(const send_job *job, const send_copy *d, unsigned n,
            send_reader **ret, GError **error)
{
    if (!open_file(job, d, n, ret, error))
        return false;
    if (d->mirrored)
        send_reader_limit(*ret, d->luks.payload);
    if (n == 0 && d->base != NULL) {
        g_autofree char *backing = send_overlay_there(d->base, 0);

        send_reader_rebase(*ret, backing);
    }
    return true;
}

/* Both are read again. */
static bool
verify(send_job *job, const send_copy *d, unsigned n, virStorageVolPtr volume,
       GError **error)
{
    g_autoptr(send_reader) from = NULL, to = NULL;

    return open_source(job, d, n, &from, error) &&
           send_reader_volume(job->there, volume, send_reader_size(from), &to,
                              error) &&
           send_compare(from, to, d->from->path, send_tell_bytes, &job->tell,
                        error);
}

bool
send_copy_file(send_job *job, send_copy *d, unsigned n, GError **error)
{
    g_autofree char *to = send_volume_name(d, n);
    g_autoptr(virStorageVol) volume = NULL;
    g_autoptr(send_reader) from = NULL;

    if (!open_source(job, d, n, &from, error) ||
        !send_volume_make(job->there, send_pool_of(d, n), to,
                          send_reader_size(from),
                          n == 0 && d->to->device ? NULL : "raw", error))
        return false;
    QM_CRASH_POINT("send-volume");
    if (n == 0)
        d->uploaded = send_reader_size(from);
    volume = send_volume(job->there, send_pool_of(d, n), to, error);
    return volume != NULL &&
           send_upload(job->there, volume, from, send_tell_bytes, &job->tell,
                       error) &&
           (!job->request->verify || verify(job, d, n, volume, error));
}

/* Of all disks, the files that the guest wrote to before checkpoint @n + 1. */
bool
send_copy_files(send_job *job, unsigned n, GError **error)
{
    QM_EACH_IN (send_copy, d, job->note->disks)
        if ((n == 0 || !d->fixed) && !send_copy_file(job, d, n, error))
            return false;
    return true;
}

static bool
claim(const send_job *job, send_copy *d, GError **error)
{
    bool taken;

    if ((d->made &&
         !send_pool_make(job->there, d->spool, d->spool_dir, error)) ||
        !send_volume_exists(job->there, d->to->pool, d->to->volume, &taken,
                            error))
        return false;
    d->claimed = !taken;
    return !taken || qm__refuse(error, "%s has a file %s/%s already",
                                job->there->name, d->dir, d->to->volume);
}

bool
send_claim(const send_job *job, GError **error)
{
    if (!send_note_write(job->note, error))
        return false;
    for (guint i = 0; i < job->note->disks->len; i++)
        if (!claim(job, job->note->disks->pdata[i], error))
            return false;
    return send_note_write(job->note, error);
}

/* Again and again, as long as much has changed meanwhile, but less than
 * before. */
static bool
copy_disks(send_job *job, virDomainPtr domain, GError **error)
{
    uint64_t last = UINT64_MAX, rate, now;

    if (!send_claim(job, error) || !checkpoint(job, domain, error))
        return false;
    send_tell_phase(&job->tell, SEND_PHASE_DISKS, written(job, 0));
    if (!send_copy_files(job, 0, error))
        return false;
    QM_CRASH_POINT("send-copied");
    rate =
        job->tell.done * QM_S / (uint64_t) MAX(qm__now() - job->tell.began, 1);
    if (!send_flush(job, domain, error))
        return false;
    while ((now = written(job, job->note->rounds)) >
               MAX(ENOUGH, rate * ENOUGH_IN) &&
           now < last && job->note->rounds < ROUNDS) {
        last = now;
        if (!checkpoint(job, domain, error))
            return false;
        send_tell_phase(&job->tell, SEND_PHASE_CHANGES, now);
        if (!send_copy_files(job, job->note->rounds - 1, error))
            return false;
    }
    return true;
}

/* --- the guest ----------------------------------------------------------- */

/* A disk that was attached during the copy has not been sent. */
static bool
check_no_new_disk(const send_job *job, const char *xml, GError **error)
{
    g_autoptr(GPtrArray) disks = g_ptr_array_new_with_free_func(send_copy_free);

    if (!send_xml_disks(xml, disks, error))
        return false;
    QM_EACH_IN (const send_copy, d, disks)
        if (!send_is_sent(job->note->disks, d->from))
            return qm__refuse(
                error,
                "disk %s (%s) was attached during the copy: repeat the command",
                d->from->target, d->from->path);
    return true;
}

/* As it runs, and as it is defined, on the other host. */
char *
send_xml_there(const send_job *job, virDomainPtr domain, unsigned flags,
               GError **error)
{
    const send_places places = {
        .disks = job->note->disks,
        .there = true,
        .rounds = job->note->rounds,
        .missing = (const char *const *) job->media,
        .networks = (const char *const *) job->request->networks};
    g_autofree char *xml = send_domain_xml(
        job->here, domain, flags | VIR_DOMAIN_XML_SECURE, error);
    char *placed = NULL;

    if (xml != NULL && check_no_new_disk(job, xml, error))
        (void) send_xml_place(xml, &places, &placed, error);
    return placed;
}

/* The guest there is complete, and waits. */
static bool
load(send_job *job, virDomainPtr domain, const char *memory, GError **error)
{
    const send_copy *first = job->note->disks->pdata[0];
    g_autofree char *path = g_build_filename(first->spool_dir, memory, NULL);
    g_autofree char *live =
        send_xml_there(job, domain, VIR_DOMAIN_XML_MIGRATABLE, error);
    g_autofree char *defined = NULL, *kept = NULL;

    if (live == NULL || !qm__genid_keep(live, &kept, error))
        return false;
    if (virDomainRestoreFlags(job->there->conn, path,
                              kept != NULL ? kept : live,
                              VIR_DOMAIN_SAVE_PAUSED) < 0)
        return send_failed(job->there, "loading the VM", error);
    QM_CRASH_POINT("send-loaded");
    /* Also for one that has no definition: if it ends there before its disks
     * are merged, this tells which files they are. */
    defined = send_xml_there(job, domain, VIR_DOMAIN_XML_INACTIVE, error);
    return defined != NULL &&
           send_define(job->there, defined, "defining the VM", error);
}

bool
send_mark(send_job *job, GError **error)
{
    unsigned n = job->note->rounds;

    QM_EACH_IN (send_copy, d, job->note->disks) {
        g_autofree char *name = send_volume_name(d, n);

        if (d->fixed)
            continue;
        g_free(d->mark);
        /* A device does not tell. */
        d->mark =
            n == 0 && d->to->device
                ? g_strdup("?")
                : send_volume_mark(job->there, send_pool_of(d, n), name, error);
        if (d->mark == NULL)
            return false;
    }
    return true;
}

bool
send_carry(send_job *job, virDomainPtr domain, GError **error)
{
    const send_copy *first = job->note->disks->pdata[0];
    g_autofree char *memory = send_memory_volume(job->note);

    if (!copy_disks(job, domain, error))
        return false;
    send_tell_phase(&job->tell, SEND_PHASE_MEMORY, job->memory);
    if (!send_memory(job, first->spool, memory, error))
        return false;
    QM_CRASH_POINT("send-saved");
    send_tell_phase(&job->tell, SEND_PHASE_PAUSED,
                    written(job, job->note->rounds));
    return send_copy_files(job, job->note->rounds, error) &&
           load(job, domain, memory, error) && send_mark(job, error) &&
           send_go_on(job->ctx, error);
}
