/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * libvirt's active commit: the guest runs on while its overlay is written into
 * the file below, and is switched to that in the end.  A commit that was cut
 * off between the two goes on where it is.
 */
#include "config.h"
#include <string.h>
#include <unistd.h>
#include <sys/stat.h>
#include <libvirt/virterror.h>
#include "base/fail.h"
#include "base/spawn.h"
#include "base/timeouts.h"
#include "domain/disks.h"
#include "merge.h"

#define LOOK_AGAIN (50 * 1000) /* µs */
#define AT_REST    (60 * QM_S) /* without any progress */

/* The file that the guest writes to.  @ret_busy: a commit is under way. */
static bool
look(const send_host *host, virDomainPtr domain, const char *target,
     char **ret_file, bool *ret_busy, GError **error)
{
    g_autofree char *xml = send_domain_xml(host, domain, 0, error);
    g_autoptr(qm_disk) disk = NULL;

    if (xml == NULL)
        return false;
    disk = qm__disk_named(xml, target);
    if (disk == NULL || disk->source == NULL)
        return qm__fail(error, QM_ERROR_NOT_FOUND,
                        "the VM no longer has disk %s", target);
    *ret_file = g_strdup(disk->path);
    *ret_busy = disk->mirror != QM_MIRROR_NONE;
    return true;
}

/* Waits until both files are the same, and switches to the lower one. */
static bool
pivot(const send_host *host, virDomainPtr domain, const char *target,
      GError **error)
{
    int64_t until = qm__deadline_in(AT_REST);
    unsigned long long last = 0;

    for (;;) {
        virDomainBlockJobInfo info = {0};
        int n = virDomainGetBlockJobInfo(domain, target, &info, 0);

        if (n < 0)
            return send_failed(host, "merging a disk", error);
        if (n == 0)
            return qm__fail(
                error, QM_ERROR_IO,
                "libvirt on %s aborted merging disk %s: see the VM's log there",
                host->name, target);
        if (info.cur != last)
            until = qm__deadline_in(AT_REST);
        last = info.cur;
        if (info.cur == info.end &&
            virDomainBlockJobAbort(domain, target,
                                   VIR_DOMAIN_BLOCK_JOB_ABORT_PIVOT) == 0)
            return true;
        if (info.cur == info.end &&
            virGetLastErrorCode() != VIR_ERR_BLOCK_COPY_ACTIVE)
            return send_failed(host, "merging a disk", error);
        if (!qm__poll_again(LOOK_AGAIN, until))
            return qm__fail(error, QM_ERROR_TIMEOUT,
                            "merging disk %s on %s makes no progress", target,
                            host->name);
    }
}

bool
send_merge(const send_host *host, virDomainPtr domain, const char *target,
           const char *base, GError **error)
{
    g_autofree char *file = NULL;
    bool busy;

    if (!look(host, domain, target, &file, &busy, error))
        return false;
    if (g_strcmp0(file, base) == 0)
        return true;
    if (!busy && virDomainBlockCommit(domain, target, base, NULL, 0,
                                      VIR_DOMAIN_BLOCK_COMMIT_ACTIVE) < 0)
        return send_failed(host, "merging a disk", error);
    return pivot(host, domain, target, error);
}

/* --- without a domain ---------------------------------------------------- */

/* The newest that was really made; 0: none. */
static unsigned
newest(const send_copy *disk, unsigned rounds)
{
    for (; rounds > 0; rounds--) {
        g_autofree char *file = send_overlay(disk, rounds);
        struct stat st;

        if (stat(file, &st) == 0 && st.st_size > 0)
            break;
    }
    return rounds;
}

/* The definition names the disk's own file again once all is merged.  If that
 * command was killed before it had removed the overlays, the VM may have run
 * since: what they hold is older than the disk. */
static bool
is_merged(const send_host *here, virDomainPtr domain, const send_copy *disk,
          const char *overlay)
{
    g_autofree char *file = NULL;
    struct stat above, below;
    bool busy;

    return domain != NULL &&
           look(here, domain, disk->from->target, &file, &busy, NULL) &&
           g_strcmp0(file, disk->from->path) == 0 &&
           stat(overlay, &above) == 0 && stat(disk->from->path, &below) == 0 &&
           S_ISREG(below.st_mode) &&
           (below.st_mtim.tv_sec > above.st_mtim.tv_sec ||
            (below.st_mtim.tv_sec == above.st_mtim.tv_sec &&
             below.st_mtim.tv_nsec > above.st_mtim.tv_nsec));
}

bool
send_merge_offline(const send_host *here, virDomainPtr domain,
                   const send_copy *disk, unsigned rounds, GError **error)
{
    unsigned n = disk->fixed ? 0 : newest(disk, rounds);
    g_autofree char *file = send_overlay(disk, n);
    const char *const argv[] = {
        "qemu-img", "commit",         "-q", "-f", "qcow2",
        "-b",       disk->from->path, file, NULL};
    g_autofree char *text = NULL;
    int code;

    return n == 0 || is_merged(here, domain, disk, file) ||
           (qm__spawn(argv, INT64_MAX, &code, NULL, &text, error) &&
            (code == 0 ||
             qm__spawn_failed("qemu-img", "merge a disk", code, text, error)));
}

void
send_overlays_remove(const send_copy *disk, unsigned rounds)
{
    for (unsigned n = 1; !disk->fixed && n <= rounds; n++) {
        g_autofree char *file = send_overlay(disk, n);

        (void) unlink(file); /* it may never have been made */
    }
}
