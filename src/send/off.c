/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A VM that is off.
 */
#include "config.h"
#include <string.h>
#include <sys/stat.h>
#include "send.h"
#include "volume.h"

/* When its disks were written last, in words that can be compared. */
static char *
changed(const send_job *job)
{
    GString *all = g_string_new(NULL);

    QM_EACH_IN (const send_copy, d, job->note->disks) {
        struct stat st;

        if (job->note->from != NULL) {
            g_autoptr(virStorageVol) volume =
                send_volume_at(job->here, d->from->path, NULL);
            g_autofree char *mark =
                volume != NULL ? send_mark_of(job->here, volume, NULL) : NULL;

            g_string_append_printf(all, "%s ", mark != NULL ? mark : "?");
        } else if (stat(d->from->path, &st) == 0) {
            g_string_append_printf(all, "%lld.%09ld ",
                                   (long long) st.st_mtim.tv_sec,
                                   st.st_mtim.tv_nsec);
        }
    }
    return g_string_free(all, FALSE);
}

static bool
copy_all(send_job *job, GError **error)
{
    uint64_t total = 0;

    QM_EACH_IN (const send_copy, d, job->note->disks)
        total += d->from->allocated;
    send_tell_phase(&job->tell, SEND_PHASE_OFF, total);
    return send_copy_files(job, 0, error);
}

bool
send_carry_off(send_job *job, virDomainPtr domain, GError **error)
{
    g_autofree char *before = changed(job), *after = NULL, *xml = NULL;

    if (!send_claim(job, error) || !copy_all(job, error) ||
        !send_flush(job, domain, error))
        return false;
    xml = send_xml_there(job, domain, VIR_DOMAIN_XML_INACTIVE, error);
    if (xml == NULL || !send_block_source(job, domain, true, error))
        return false;
    after = changed(job);
    if (virDomainIsActive(domain) != 0 || strcmp(after, before) != 0)
        return qm__refuse(
            error,
            "it was started, or its disks were written to, during the copy");
    return send_define(job->there, xml, "defining the VM", error);
}
