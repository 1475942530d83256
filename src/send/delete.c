/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Removes a sent VM from the source host, or keeps it from starting there.
 *
 * Invariants: its start here is blocked before it may run at the destination.
 * A file is deleted only if its copy is durable at the destination and nobody
 * else uses it.  Whatever is kept is reported, with the reason.
 */
#include "config.h"
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>
#include "base/fd.h"
#include "disk-users.h"
#include "domain/firmware.h"
#include "travel-xml.h"
#include "volume.h"

/* QEMU and its tools lock the images that they have open.  This finds those
 * that libvirt does not know, also on other clients of a file server. */
static bool
is_locked(const char *path)
{
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    g_auto(qm_fd) fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);

    return fd >= 0 && fcntl(fd, F_OFD_GETLK, &lock) == 0 &&
           lock.l_type != F_UNLCK;
}

/* Older releases flushed nothing, and may have written the state file. */
static bool
is_durable(const send_note *note, const send_copy *d)
{
    bool mirrored = note->ran && note->rounds == 0 && !d->fixed;

    return note->flushed || mirrored;
}

/* Querying a volume makes libvirt open it; a lookup may come from its cache. */
static bool
has_copy(const send_job *job, const send_copy *d)
{
    g_autoptr(virStorageVol) volume =
        send_volume(job->there, d->to->pool, d->to->volume, NULL);
    virStorageVolInfo info;

    return volume != NULL && virStorageVolGetInfo(volume, &info) == 0;
}

static char *
reason_to_keep(const send_job *job, const send_users *users, const send_copy *d)
{
    char *reason = send_users_of(users, d->from->path);

    if (reason != NULL)
        return reason;
    if (d->from->path[0] != '/')
        return g_strdup("other hosts may use network storage");
    if (job->note->from == NULL && is_locked(d->from->path))
        return g_strdup("another process has it open");
    if (!is_durable(job->note, d))
        return g_strdup_printf(
            "its copy was not flushed: run sync on %s before "
            "you delete it",
            job->there->name);
    return NULL;
}

/* A device is deleted if it is a logical volume that libvirt manages. */
static bool
delete_disk(const send_job *job, const send_copy *d)
{
    g_autoptr(virStorageVol) volume = NULL;

    if (!d->from->device && job->note->from == NULL)
        return unlink(d->from->path) == 0 || errno == ENOENT;
    volume = d->from->device
                 ? virStorageVolLookupByPath(job->here->conn, d->from->path)
                 : send_volume_at(job->here, d->from->path, NULL);
    return volume != NULL && virStorageVolDelete(volume, 0) == 0;
}

static void
delete_disks(const send_job *job, const send_users *users)
{
    QM_EACH_IN (const send_copy, d, job->note->disks) {
        g_autofree char *reason = NULL;

        if (d->is_backing)
            continue;
        reason = reason_to_keep(job, users, d);
        if (reason != NULL || !delete_disk(job, d))
            qm__op_warn(job->ctx, "%s is left on %s: %s", d->from->path,
                        job->here->name,
                        reason != NULL ? reason : "it cannot be deleted");
    }
}

bool
send_may_delete_firmware(const send_job *job, virDomainPtr domain)
{
    g_autofree char *xml =
        send_domain_xml(job->here, domain, VIR_DOMAIN_XML_INACTIVE, NULL);
    g_autofree char *reason = NULL;
    g_auto(qm_firmware) firmware = {0};

    /* Those of a running VM are sent with its memory, others like disks. */
    if (!job->note->delete_disks || !(job->note->ran || job->note->flushed) ||
        xml == NULL || !qm__firmware_parse(xml, &firmware, NULL))
        return false;
    if (firmware.nvram != NULL) {
        g_autoptr(send_users) users = send_users_find(job);

        reason = send_users_of(users, firmware.nvram);
    }
    if (reason != NULL)
        qm__op_warn(job->ctx, "%s is left on %s: %s", firmware.nvram,
                    job->here->name, reason);
    return reason == NULL;
}

static unsigned
keep_firmware(const send_host *host)
{
#if LIBVIR_CHECK_VERSION(8, 9, 0)
    if (send_libvirt_since(host, 8009000))
        return VIR_DOMAIN_UNDEFINE_KEEP_NVRAM | VIR_DOMAIN_UNDEFINE_KEEP_TPM;
#endif
    return VIR_DOMAIN_UNDEFINE_KEEP_NVRAM;
}

static bool
undefine(const send_job *job, virDomainPtr domain, GError **error)
{
    const unsigned flags = VIR_DOMAIN_UNDEFINE_MANAGED_SAVE |
                           VIR_DOMAIN_UNDEFINE_SNAPSHOTS_METADATA |
                           VIR_DOMAIN_UNDEFINE_CHECKPOINTS_METADATA;
    unsigned firmware = send_may_delete_firmware(job, domain)
                            ? VIR_DOMAIN_UNDEFINE_NVRAM
                            : keep_firmware(job->here);

    return virDomainUndefineFlags(domain, flags | firmware) == 0 ||
           send_failed(job->here, "removing the VM's definition", error);
}

bool
send_delete_source(const send_job *job, virDomainPtr domain, GError **error)
{
    const send_note *note = job->note;
    g_autoptr(send_users) users = NULL;

    QM_EACH_IN (const send_copy, d, note->disks) {
        if (!has_copy(job, d)) {
            qm__op_warn(
                job->ctx,
                "%s and its disks are left on %s: cannot find %s/%s on %s",
                note->name, job->here->name, d->dir, d->to->volume,
                job->there->name);
            return true;
        }
    }
    if (domain != NULL && virDomainIsPersistent(domain) > 0 &&
        !undefine(job, domain, error))
        return false;
    if (note->delete_disks) {
        users = send_users_find(job);
        delete_disks(job, users);
    }
    return true;
}

bool
send_block_source(const send_job *job, virDomainPtr domain, bool blocked,
                  GError **error)
{
    g_autofree char *xml = NULL;

    if (domain == NULL || virDomainIsPersistent(domain) == 0)
        return true;
    xml =
        send_domain_xml(job->here, domain,
                        VIR_DOMAIN_XML_INACTIVE | VIR_DOMAIN_XML_SECURE, error);
    if (xml == NULL || qm__start_is_blocked(xml) == blocked)
        return xml != NULL;
    qm__start_block(&xml, blocked);
    return send_define(job->here, xml,
                       blocked ? "blocking the old copy's start"
                               : "allowing the VM to start again",
                       error);
}
