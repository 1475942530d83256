/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Both halves of a migration through the vault, one after the other, with the
 * stream in memory.  It checks what libvirt does not promise; see
 * doc/reference/compatibility.md.
 */
#include "config.h"
#include <errno.h>
#include <poll.h>
#include <unistd.h>
#include "base/fail.h"
#include "base/timeouts.h"
#include "engine/migrate/vault/incoming.h"
#include "image/stream-head.h"
#include "migration-test.h"

#define STREAM_MAX  (256u << 20) /* bytes; twice the domain's memory */
#define PIECE       (64 * 1024)
#define DOWNTIME_MS 300
#define POLL_MS     10

typedef struct {
    qm_vm *vm;
    const char *dir;
    int64_t deadline;
    qm_fifo *fifo;
    qm_vm_job *job;
    GByteArray *stream;
    guint head; /* bytes of it that a source sends first */
} trial;

/* Ends the stream, and waits for libvirt.  If that has failed, its message
 * explains an IO error in @why, which is consumed and may be NULL. */
static bool
finish(trial *t, GError *why, GError **error)
{
    g_autoptr(GError) ours = why, theirs = NULL;

    if (t->fifo != NULL)
        qm__fifo_close(t->fifo);
    if (t->job != NULL)
        (void) qm__vm_job_wait(t->job, t->deadline, &theirs);
    g_clear_pointer(&t->job, qm__vm_job_free);
    g_clear_pointer(&t->fifo, qm__fifo_free);
    if (theirs != NULL && (ours == NULL || ours->code == QM_ERROR_IO))
        return qm__propagate(error, &theirs);
    return ours == NULL || qm__propagate(error, &ours);
}

/* After a read or write that has failed. */
static bool
await_fifo(const trial *t, short events, GError **error)
{
    struct pollfd p = {.fd = qm__fifo_fd(t->fifo), .events = events};

    if (errno != EAGAIN && errno != EINTR)
        return qm__fail(error, QM_ERROR_IO, "libvirt's stream: %m");
    if (qm__passed(t->deadline))
        return qm__fail(error, QM_ERROR_TIMEOUT, "libvirt's stream hangs");
    (void) poll(&p, 1, qm__remaining_ms(t->deadline));
    return true;
}

/* --- the source ---------------------------------------------------------- */

static bool
keep_xml(void *unused, const char *xml, char **ret_xml, GError **error)
{
    *ret_xml = g_strdup(xml);
    return g_str_has_prefix(xml, "<domain") ||
           qm__fail(error, QM_ERROR_CORRUPT,
                    "libvirt's stream does not begin with a domain XML");
}

static bool
read_rest(trial *t, GError **error)
{
    g_autofree uint8_t *piece = g_malloc(PIECE);
    ssize_t n;

    while ((n = read(qm__fifo_fd(t->fifo), piece, PIECE)) != 0) {
        if (n < 0 && !await_fifo(t, POLLIN, error))
            return false;
        if (t->stream->len > STREAM_MAX)
            return qm__fail(error, QM_ERROR_NO_SPACE,
                            "libvirt's stream does not end");
        g_byte_array_append(t->stream, piece, (guint) MAX(n, 0));
    }
    return true;
}

static bool
save(trial *t, GError **error)
{
    uint8_t header[QM_SAVE_HEADER];

    if (!qm__vm_set_downtime(t->vm, DOWNTIME_MS, t->deadline, error) ||
        !qm__fifo_new(t->dir, QM_FIFO_SAVE, &t->fifo, error) ||
        !qm__vm_save_begin(t->vm, qm__fifo_path(t->fifo), true, &t->job,
                           error) ||
        !qm__fifo_take(t->fifo, qm__vm_job_fd(t->job), t->deadline, header,
                       error) ||
        !qm__head_edit(qm__fifo_fd(t->fifo), header, keep_xml, NULL,
                       t->deadline, &t->stream, error) ||
        !qm__head_add_magic(qm__fifo_fd(t->fifo), t->stream, t->deadline,
                            error))
        return false;
    t->head = t->stream->len;
    return read_rest(t, error);
}

/* Before the commit a guest must be paused, and able to resume. */
static bool
roll_back(const trial *t, GError **error)
{
    qm_vm_state state;

    if (!qm__vm_get_state(t->vm, t->deadline, &state, error))
        return false;
    if (state != QM_VM_PAUSED)
        return qm__fail(error, QM_ERROR_MISMATCH,
                        "libvirt does not leave a domain paused after a memory "
                        "snapshot with manual disks");
    return qm__vm_resume(t->vm, t->deadline, error) &&
           qm__vm_destroy(t->vm, QM_KILL_LEFTOVER, t->deadline, error);
}

/* --- the destination ----------------------------------------------------- */

static bool
write_part(const trial *t, guint from, guint to, GError **error)
{
    while (from < to) {
        ssize_t n =
            write(qm__fifo_fd(t->fifo), t->stream->data + from, to - from);

        if (n < 0 && !await_fifo(t, POLLOUT, error))
            return false;
        from += (guint) MAX(n, 0);
    }
    return true;
}

static bool
await_qemu(const trial *t, bool *ret_overlaps, GError **error)
{
    struct pollfd ended = {.fd = qm__vm_job_fd(t->job), .events = POLLIN};
    qm_incoming in = {0};

    while (qm__incoming_poll(&in, t->vm, t->fifo) == QM_QEMU_STARTING) {
        if (poll(&ended, 1, POLL_MS) > 0)
            return qm__fail(error, QM_ERROR_IO,
                            "libvirt has stopped reading the saved state");
        if (qm__passed(t->deadline))
            return qm__fail(error, QM_ERROR_TIMEOUT,
                            "QEMU has not started in time");
    }
    *ret_overlaps = in.stage == QM_QEMU_LOADING;
    return true;
}

static bool
restore(trial *t, bool *ret_overlaps, GError **error)
{
    return qm__fifo_new(t->dir, QM_FIFO_RESTORE, &t->fifo, error) &&
           qm__vm_restore_begin(t->vm, qm__fifo_path(t->fifo), NULL, &t->job,
                                error) &&
           qm__fifo_connect(t->fifo, qm__vm_job_fd(t->job), t->deadline,
                            error) &&
           write_part(t, 0, t->head, error) &&
           await_qemu(t, ret_overlaps, error) &&
           write_part(t, t->head, t->stream->len, error);
}

static bool
run(trial *t, bool *ret_overlaps, GError **error)
{
    GError *saving = NULL, *restoring = NULL;

    (void) save(t, &saving);
    if (!finish(t, saving, error) || !roll_back(t, error))
        return false;
    (void) restore(t, ret_overlaps, &restoring);
    return finish(t, restoring, error) &&
           qm__vm_resume(t->vm, t->deadline, error);
}

bool
qm__migration_try(qm_vm *vm, const char *dir, int64_t deadline,
                  bool *ret_overlaps, GError **error)
{
    trial t = {.vm = vm, .dir = dir, .deadline = deadline};
    bool ok = run(&t, ret_overlaps, error);

    g_clear_pointer(&t.stream, g_byte_array_unref);
    return ok;
}
