/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "base/crash.h"
#include "base/runtime.h"
#include "base/timeouts.h"
#include "virt/live.h"
#include "virt/vm.h"
#include "image/stream.h"
#include "memory.h"
#include "upload.h"
#include "volume.h"

#define CALL     (30 * QM_S)
#define PAUSE_MS 300 /* that a live save may end with */
#define SLOWEST                                                                \
    (10 * 1024 * 1024) /* bytes/s; a guest that writes faster than             \
                         its memory goes out is paused at last */

typedef struct {
    send_job *job;
    qm_vm *vm;
    bool live;
    qm_fifo *fifo;
    qm_vm_job *save;
    qm_live *steer; /* NULL: not live */
} saver;

static int64_t
soon(void)
{
    return qm__deadline_in(CALL);
}

/* Can it run on meanwhile?  If not it is paused now. */
static bool
choose(saver *s, GError **error)
{
    g_autofree char *why = NULL;

    if (!qm__vm_check_live(s->vm, s->job->emulated, soon(), &why, error))
        return false;
    s->live = why == NULL;
    if (s->live)
        return true;
    send_tell_text(&s->job->tell, "it is paused while its memory is sent: %s",
                   why);
    s->job->paused_at = qm__now();
    return qm__vm_suspend(s->vm, soon(), error);
}

static bool
begin(saver *s, uint8_t *ret_header, GError **error)
{
    const uint8_t *uuid = s->job->note->uuid;
    g_autofree char *dir = qm__vm_path(uuid, NULL);
    const qm_converge_limits limits = {
        .downtime_limit_ms = PAUSE_MS,
        .until = qm__deadline_in(60 * QM_S +
                                 qm__transfer_time(s->job->memory, SLOWEST))};

    qm__fifo_sweep(dir);
    return qm__fifo_new(dir, QM_FIFO_SAVE, &s->fifo, error) &&
           qm__vm_save_begin(s->vm, qm__fifo_path(s->fifo), s->live, &s->save,
                             error) &&
           qm__fifo_take(s->fifo, qm__vm_job_fd(s->save), soon(), ret_header,
                         error) &&
           (!s->live || qm__live_start(s->job->here->uri, uuid, &limits, false,
                                       soon(), &s->steer, error));
}

/* Since when it is paused; a live save pauses it by itself. */
static void
note_pause(saver *s)
{
    int64_t now = qm__now(), elapsed, downtime;

    if (!s->live)
        return;
    s->job->paused_at = now;
    if (qm__vm_pause(s->vm, soon(), &elapsed, &downtime))
        s->job->paused_at = now - downtime;
}

static bool
save(saver *s, const char *pool, const char *name, GError **error)
{
    const send_host *there = s->job->there;
    uint8_t header[QM_SAVE_HEADER];
    g_autoptr(virStorageVol) volume = NULL;
    g_autoptr(GError) why = NULL;
    bool ok = choose(s, error) &&
              send_volume_make(there, pool, name, 0, "raw", error);

    if (ok)
        volume = send_volume(there, pool, name, error);
    if (volume == NULL)
        return false;
    ok = begin(s, header, &why);
    if (ok)
        qm__fifo_widen(s->fifo);
    ok = ok && send_upload_pipe(there, volume, header, sizeof header,
                                qm__fifo_fd(s->fifo), send_tell_bytes,
                                &s->job->tell, &why);
    if (s->steer != NULL)
        qm__live_ended(s->steer);
    if (s->fifo != NULL)
        qm__fifo_close(s->fifo); /* ends a save that goes on */
    /* Its last words say more than a broken pipe; and as long as it goes on
     * libvirt does nothing else for the guest. */
    if (s->save != NULL && !qm__vm_job_wait(s->save, soon(), ok ? error : NULL))
        ok = false;
    else if (ok)
        note_pause(s);
    if (why != NULL)
        g_propagate_error(error, g_steal_pointer(&why));
    return ok;
}

bool
send_memory(send_job *job, const char *pool, const char *name, GError **error)
{
    saver s = {.job = job};
    bool ok =
        qm__runtime_prepare(job->note->uuid, error) &&
        qm__vm_open(job->here->uri, job->note->uuid, soon(), &s.vm, error) &&
        save(&s, pool, name, error);

    qm__live_free(s.steer);
    qm__vm_job_free(s.save);
    qm__fifo_free(s.fifo);
    qm__vm_close(s.vm);
    return ok;
}
