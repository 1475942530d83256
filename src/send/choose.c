/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Which host, and what it will cost.
 */
#include "config.h"
#include "base/parse.h"
#include <inttypes.h>
#include <string.h>
#include "base/fail.h"
#include "base/plain.h"
#include "base/timeouts.h"
#include "send.h"
#include "upload.h"
#include "volume.h"

#define HOSTS   QM_SYSCONFDIR "/quickmig/hosts"
#define CONNECT (60 * QM_S)
#define PROBE   (64 * 1024 * 1024)  /* bytes at most, */
#define LONG    (QM_S / 2)          /* or so long */
#define LOADING UINT64_C(300000000) /* bytes/s: how fast memory is loaded */
#define STARS   5

/* --- how fast is the way there? ------------------------------------------ */

typedef struct {
    int64_t until;
    uint64_t bytes;
} probe;

static bool
go_on(void *opaque, uint64_t bytes, GError **error)
{
    probe *p = opaque;

    p->bytes += bytes;
    if (!qm__passed(p->until))
        return true;
    return qm__fail(error, QM_ERROR_CANCELLED, "long enough");
}

/* Into a volume that is gone afterwards.  Where there is no pool yet it is not
 * known. */
static void
measure_rate(send_job *job)
{
    const send_copy *first = job->note->disks->pdata[0];
    g_autofree char *name = send_memory_volume(job->note);
    g_autofree uint8_t *data = NULL;
    g_autoptr(virStorageVol) volume = NULL;
    int64_t began = qm__now();
    probe p = {.until = qm__deadline_in(LONG)};

    if (first->made ||
        !send_volume_make(job->there, first->spool, name, 0, "raw", NULL))
        return;
    volume = send_volume(job->there, first->spool, name, NULL);
    data = g_malloc(PROBE);
    for (size_t i = 0; i < PROBE; i++) /* nothing that a link could compress */
        data[i] = (uint8_t) ((i * UINT64_C(0x9E3779B97F4A7C15)) >> 56);
    if (volume != NULL)
        (void) send_upload_pipe(job->there, volume, data, PROBE, -1, go_on, &p,
                                NULL);
    job->rate = (uint64_t) ((double) p.bytes * QM_S /
                            (double) MAX(qm__now() - began, 1));
    (void) send_volume_drop(job->there, first->spool, name, NULL);
}

char *
send_say_route(const send_job *job)
{
    GString *out = g_string_new(NULL);
    const send_note *note = job->note;
    g_autofree char *memory = qm__bytes(job->memory);
    g_autofree char *rate = qm__speed(job->rate, QM_S);
    uint64_t all = job->memory;

    g_string_append_printf(out, "%s goes from %s to %s:\n", note->name,
                           job->here->name, job->there->name);
    if (job->memory > 0)
        g_string_append_printf(out, "  memory  %s\n", memory);
    QM_EACH_IN (const send_copy, d, note->disks) {
        g_autofree char *data = qm__bytes(d->from->allocated);
        g_autofree char *size = qm__bytes(d->from->size);

        all += d->from->allocated;
        g_string_append_printf(out, "  %s  %s (%s of %s) -> %s/%s\n",
                               d->from->target, d->from->path, data, size,
                               d->dir, d->to->volume);
        if (d->from->backing != NULL && d->base == NULL)
            g_string_append_printf(
                out, "       with its backing files (%s), as one file\n",
                d->from->backing->path);
    }
    for (guint i = 0; i < job->remarks->len; i++) {
        g_autofree char *text = g_strdup(job->remarks->pdata[i]);

        g_string_append_printf(out, "  note: %s\n", qm__one_line(text));
    }
    if (job->rate > 0) {
        g_autofree char *time =
            qm__duration((uint64_t) qm__transfer_time(all, job->rate));
        g_autofree char *pause =
            qm__duration((uint64_t) qm__transfer_time(job->memory, LOADING));

        g_string_append_printf(out, "At %s, as measured, that takes up to %s",
                               rate, time);
        g_string_append_printf(out,
                               job->memory > 0 && job->way == SEND_BY_COPY
                                   ? ", and pauses it for up to %s.\n"
                                   : ".\n",
                               pause);
    }
    g_string_append(out,
                    note->delete_disks
                        ? "Its definition and its disks here are deleted then."
                    : note->undefine
                        ? "Its definition here is removed then; its disks "
                          "stay, as old copies."
                        : "Its definition and its disks stay here, as an old "
                          "copy that cannot be started.");
    g_string_append_c(out, '\n');
    return g_string_free(out, FALSE);
}

/* --- the best of several ------------------------------------------------- */

/* Those of the command line, or of the file. */
static GStrv
read_uris(const qm_send_request *request, GError **error)
{
    g_autoptr(GStrvBuilder) found = g_strv_builder_new();
    g_autofree char *text = NULL;
    g_auto(GStrv) lines = NULL;

    if (request->destinations[0] != NULL)
        return g_strdupv(request->destinations);
    if (!g_file_get_contents(HOSTS, &text, NULL, NULL)) {
        (void) qm__refuse(error,
                          "no destination: give the other host's libvirt URI, "
                          "or list URIs in " HOSTS ", one per line");
        return NULL;
    }
    lines = g_strsplit(qm__skip_bom(text), "\n", -1);
    for (size_t i = 0; lines[i] != NULL; i++) {
        g_strstrip(lines[i]);
        if (lines[i][0] != '\0' && lines[i][0] != '#')
            g_strv_builder_add(found, lines[i]);
    }
    return g_strv_builder_end(found);
}

static bool
try_host(send_job *job, const char *uri, virDomainPtr domain, GError **error)
{
    return send_host_open(uri, qm__deadline_in(CONNECT), &job->there, error) &&
           send_route(job, domain, error);
}

/* What was found out about a host goes from one job to the other. */
static void
take(send_job *job, send_job *from)
{
    send_tell tell = job->tell;

    job->here = NULL; /* both have the same */
    send_job_clear(job);
    *job = *from;
    job->tell = tell;
    *from = (send_job){0};
}

static void
forget(send_job *job)
{
    job->here = NULL; /* the other one's */
    send_job_clear(job);
}

bool
send_choose(send_job *job, virDomainPtr domain, GError **error)
{
    g_auto(GStrv) uris = read_uris(job->request, error);
    guint n = uris != NULL ? g_strv_length(uris) : 0;
    bool found = false;

    if (uris == NULL)
        return false;
    for (guint i = 0; i < n; i++) {
        send_job one = {.ctx = job->ctx,
                        .request = job->request,
                        .here = job->here,
                        .tell = job->tell};
        g_autoptr(GError) why = NULL;

        if (!try_host(&one, uris[i], domain, &why)) {
            if (n == 1)
                g_propagate_error(error, g_steal_pointer(&why));
            else
                send_tell_text(&job->tell, "%s: no: %s", uris[i], why->message);
        } else {
            if (n > 1)
                send_tell_text(&job->tell, "%s: %.*s%.*s %u", uris[i],
                               (int) one.rating.stars, "*****",
                               STARS - (int) one.rating.stars, ".....",
                               one.rating.all);
            if (!found || one.rating.all > job->rating.all)
                take(job, &one);
            found = true;
        }
        forget(&one);
    }
    if (!found && n != 1)
        return qm__refuse(error, "none of %u hosts can run it", n);
    if (found && (job->request->dry_run || job->request->confirm))
        measure_rate(job);
    return found;
}
