/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Makes uploaded volumes durable.  libvirt leaves an upload in the page cache
 * and has no call to flush a volume, so a QEMU does it: a paused domain without
 * a guest opens the volumes as raw disks.  QEMU flushes only disks that it has
 * modified, hence each is resized to the size that it already has.  Saving the
 * domain then calls fdatasync() on all of them, and fails if one call fails.
 *
 * Invariant: the domain runs no instruction, changes no byte, and ends with
 * our connection at the latest.
 */
#include "config.h"
#include <string.h>
#include "domain/objects.h"
#include "send.h"
#include "volume.h"

static bool
is_tpm(const send_copy *d)
{
    return strcmp(d->from->target, "tpm") == 0;
}

/* QEMU may not enter the directory of a TPM's state.  The file is small enough
 * to be cloned twice instead, and libvirt flushes a clone. */
static bool
flush_tpm(const send_job *job, const send_copy *d, GError **error)
{
    const send_copy *first = job->note->disks->pdata[0];
    g_autofree char *spare = send_memory_volume(job->note);

    return send_volume_move(job->there, d->to->pool, d->to->volume,
                            first->spool, spare, error) &&
           send_volume_move(job->there, first->spool, spare, d->to->pool,
                            d->to->volume, error);
}

static void
append_disk(GString *xml, const send_copy *d, unsigned index)
{
    g_autofree char *path = send_overlay_there(d, 0);
    g_autofree char *element = g_markup_printf_escaped(
        "<disk type='%s'><driver name='qemu' type='raw' cache='writeback'/>"
        "<source %s='%s'/><target dev='sd%c%c' bus='scsi'/>"
        "<address type='drive' controller='0' unit='%u'/></disk>",
        d->to->device ? "block" : "file", d->to->device ? "dev" : "file", path,
        'a' + (int) (index / 26), 'a' + (int) (index % 26), index);

    g_string_append(xml, element);
}

/* With the VM's machine type and emulator, which the destination is known to
 * have. */
char *
send_flush_xml(const send_job *job, virDomainPtr domain, const char *name,
               GError **error)
{
    g_autofree char *vm = send_domain_xml(job->here, domain, 0, error);
    g_autofree char *machine = NULL, *emulator = NULL;
    GString *xml;

    if (vm == NULL || !qm__domain_machine(vm, &machine, &emulator, error))
        return NULL;
    xml = g_string_new(NULL);
    g_string_printf(
        xml,
        "<domain type='%s'><name>%s</name><memory unit='MiB'>32</memory>"
        "<os>%s</os><devices>%s<controller type='scsi' model='virtio-scsi'/>"
        "<controller type='usb' model='none'/><memballoon model='none'/>",
        job->emulated ? "qemu" : "kvm", name, machine, emulator);
    for (guint i = 0; i < job->note->disks->len; i++)
        if (!is_tpm(job->note->disks->pdata[i]))
            append_disk(xml, job->note->disks->pdata[i], i);
    g_string_append(xml, "</devices></domain>");
    return g_string_free(xml, FALSE);
}

char *
send_flush_name(void)
{
    return g_strdup_printf("quickmig-flush-%08x", g_random_int());
}

static bool
mark_modified(const send_job *job, virDomainPtr helper, GError **error)
{
    QM_EACH_IN (const send_copy, d, job->note->disks) {
        g_autofree char *path = send_overlay_there(d, 0);

        if (d->uploaded > 0 && !is_tpm(d) &&
            virDomainBlockResize(helper, path, d->uploaded,
                                 VIR_DOMAIN_BLOCK_RESIZE_BYTES) < 0)
            return send_failed(job->there, "flushing the copied disks", error);
    }
    return true;
}

/* Into the volume for the VM's memory, which is removed after any failure. */
static bool
save_helper(const send_job *job, virDomainPtr helper, GError **error)
{
    const send_copy *first = job->note->disks->pdata[0];
    g_autofree char *name = send_memory_volume(job->note);
    g_autofree char *path = g_build_filename(first->spool_dir, name, NULL);

    return send_volume_make(job->there, first->spool, name, 0, "raw", error) &&
           (virDomainSave(helper, path) == 0 ||
            send_failed(job->there, "flushing the copied disks", error)) &&
           send_volume_drop(job->there, first->spool, name, error);
}

static bool
run_helper(const send_job *job, virDomainPtr domain, GError **error)
{
    g_autofree char *name = send_flush_name();
    g_autofree char *xml = send_flush_xml(job, domain, name, error);
    g_autoptr(virDomain) helper = NULL;

    if (xml == NULL)
        return false;
    helper = virDomainCreateXML(job->there->conn, xml,
                                VIR_DOMAIN_START_PAUSED |
                                    VIR_DOMAIN_START_AUTODESTROY);
    if (helper == NULL)
        return send_failed(job->there,
                           "starting QEMU to flush the copied disks", error);
    if (mark_modified(job, helper, error) && save_helper(job, helper, error))
        return true;
    /* The first error is the one to report. */
    (void) send_destroy(job->note, job->there, helper, SEND_DISK_HELPER, NULL);
    return false;
}

bool
send_flush(send_job *job, virDomainPtr domain, GError **error)
{
    bool needed = false;

    QM_EACH_IN (const send_copy, d, job->note->disks) {
        if (is_tpm(d) && !flush_tpm(job, d, error))
            return false;
        needed |= !d->mirrored; /* QEMU flushes the target of a mirror itself */
    }
    if (needed && !run_helper(job, domain, error))
        return false;
    job->note->flushed = true;
    return send_note_write(job->note, error);
}
