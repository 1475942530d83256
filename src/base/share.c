/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A session's calls run in one helper process, which owns its descriptors.
 *
 * A slow call starts the mount's probe.  Invariant: while that is overdue, no
 * process of this node sends another call to the mount.  So an outage holds the
 * calls of its first seconds and the probe, however long it lasts.
 */
#include "config.h"
#include <errno.h>
#include <string.h>
#include <unistd.h>
#include "mount-probe.h"
#include "patience.h"
#include "share.h"
#include "timeouts.h"

#define TICK_MS     50
#define PROBE_AFTER (500 * QM_MS) /* of a call */
#define PROBE_EVERY (2 * QM_S)
#define OVERDUE     QM_S /* a probe: further calls are held back */
#define BRIEF_CALL  (6 * QM_S)

struct qm_share {
    qm_mount *mount;      /* NULL: local */
    bool direct;          /* without a helper */
    GMutex mutex;         /* for what follows */
    qm_io_helper *helper; /* NULL: not needed yet */
    int64_t deadline;
    bool writes;    /* it has opened a file for writing */
    bool late_open; /* the oldest pending call returns a descriptor */
};

/* The limits of one call, in real monotonic µs. */
typedef struct {
    int64_t until; /* in any case */
    int64_t grace; /* unless the server is found to hang */
    int64_t probe_at;
} limits;

static qm_mount *first_outage;          /* atomic; never freed */
static bool without_helpers;            /* set before there are threads */
static thread_local int64_t gave_up_at; /* in its last call; 0: it did not */

bool
qm__share_gave_up(void)
{
    return gave_up_at != 0 && g_get_monotonic_time() - gave_up_at < QM_S;
}

void
qm__share_forgo_helpers(void)
{
    without_helpers = true;
}

qm_share *
qm__share_new_for_disk(const char *path, int64_t deadline)
{
    qm_share *s = g_new0(qm_share, 1);

    g_mutex_init(&s->mutex);
    s->mount = qm__remote_mount(path);
    s->deadline = deadline;
    return s;
}

qm_share *
qm__share_new(const char *path, int64_t deadline)
{
    qm_share *s = qm__share_new_for_disk(path, deadline);

    s->direct = s->mount == NULL;
    return s;
}

/* NFS completes the request of a killed writer after it has lost its locks. */
void
qm__share_free(qm_share *s)
{
    int code = errno;

    if (s == NULL)
        return;
    if (s->helper != NULL)
        qm__io_helper_put(s->helper, !s->writes);
    qm__mount_unref(s->mount);
    g_mutex_clear(&s->mutex);
    g_free(s);
    errno = code;
}

void
qm__share_set_deadline(qm_share *s, int64_t deadline)
{
    g_mutex_lock(&s->mutex);
    s->deadline = deadline;
    g_mutex_unlock(&s->mutex);
}

const qm_mount *
qm__share_mount(const qm_share *s)
{
    return s->mount;
}

qm_mount *
qm__share_past_outage(void)
{
    qm_mount *mount = g_atomic_pointer_get(&first_outage);

    return mount != NULL ? g_atomic_rc_box_acquire(mount) : NULL;
}

static int64_t
run_openat(const qm_io_call *call, void *name)
{
    return openat(call->fd, name, call->flags | O_CLOEXEC,
                  (mode_t) call->number);
}

static int64_t
run_close(const qm_io_call *call, void *data)
{
    return close(call->fd);
}

/* --- waiting ------------------------------------------------------------- */

static int64_t
silence(const qm_share *s)
{
    return s->mount != NULL ? qm__mount_silence(s->mount) : 0;
}

static bool
is_held_up(const qm_share *s)
{
    return qm__io_helper_is_busy(s->helper) || silence(s) >= OVERDUE;
}

/* The grace lets a caller clean up after its deadline if the server works. */
static limits
limits_of(const qm_share *s, const qm_io_call *call)
{
    bool brief = s->deadline == QM_SHARE_BRIEFLY || call->run == run_close;
    bool grace =
        (brief || s->mount != NULL) && !qm__io_helper_is_busy(s->helper);
    int64_t now = g_get_monotonic_time();
    int64_t time = brief ? 0 : qm__remaining(s->deadline);

    return (limits){.until = now + MIN(time, INT64_MAX - now),
                    .grace = grace ? now + BRIEF_CALL : 0,
                    .probe_at = now + PROBE_AFTER};
}

static bool
may_wait(const qm_share *s, limits *l)
{
    int64_t now = g_get_monotonic_time();
    bool hung = silence(s) >= QM_MOUNT_HUNG, gave_up, go_on;

    if (s->mount != NULL && now >= l->probe_at) {
        qm__mount_probe(s->mount);
        l->probe_at = now + PROBE_EVERY;
    }
    gave_up = hung && qm__patience_ends_for_server(silence(s));
    gave_up_at = gave_up ? g_get_monotonic_time() : 0;
    go_on = (now < l->until && !gave_up) || (now < l->grace && !hung);
    if ((hung || !go_on) && s->mount != NULL &&
        g_atomic_pointer_compare_and_exchange(&first_outage, NULL, s->mount))
        (void) g_atomic_rc_box_acquire(s->mount);
    errno = ETIMEDOUT;
    return go_on;
}

/* Discards the results of calls that have timed out. */
static void
collect_late(qm_share *s)
{
    int64_t result;

    while (qm__io_helper_is_busy(s->helper) &&
           qm__io_helper_wait(s->helper, 0, &result)) {
        if (s->late_open && result >= 0)
            (void) qm__io_helper_submit(/* else it has died */
                                        s->helper,
                                        &(qm_io_call){.run = run_close,
                                                      .fd = (int) result});
        s->late_open = false;
    }
}

static int64_t
call_helper(qm_share *s, const qm_io_call *call, const void *in, void *out)
{
    void *data = qm__io_helper_data(s->helper);
    int64_t result;
    limits l;

    collect_late(s);
    l = limits_of(s, call);
    if (call->run == run_close &&
        (qm__io_helper_is_busy(s->helper) || silence(s) >= QM_MOUNT_HUNG)) {
        if (qm__io_helper_submit(s->helper, call))
            errno = ETIMEDOUT;
        return -1;
    }
    while (call->run != run_close && is_held_up(s)) {
        if (!may_wait(s, &l))
            return -1;
        g_usleep(TICK_MS * QM_MS);
        collect_late(s);
    }
    if (in != NULL)
        memcpy(data, in, call->length);
    if (!qm__io_helper_submit(s->helper, call))
        return -1;
    while (!qm__io_helper_wait(s->helper, TICK_MS, &result)) {
        if (!may_wait(s, &l)) {
            s->late_open = call->run == run_openat;
            return -1;
        }
    }
    if (out != NULL && result >= 0)
        memcpy(out, data, call->length);
    return result;
}

/* --- calls --------------------------------------------------------------- */

int64_t
qm__share_call(qm_share *s, const qm_io_call *call, const void *in, void *out)
{
    int64_t result = -1;
    int code;

    gave_up_at = 0;
    if (s->direct || without_helpers)
        return call->run(call, out != NULL ? out : (void *) in);
    if (call->length > QM_IO_DATA_MAX) {
        errno = E2BIG;
        return -1;
    }
    g_mutex_lock(&s->mutex);
    s->writes |=
        call->run == run_openat && (call->flags & O_ACCMODE) != O_RDONLY;
    if (s->helper != NULL || (s->helper = qm__io_helper_get()) != NULL)
        result = call_helper(s, call, in, out);
    code = errno;
    g_mutex_unlock(&s->mutex);
    errno = code;
    return result;
}

int
qm__share_openat(qm_share *s, int dir, const char *name, int flags, mode_t mode)
{
    qm_io_call call = {run_openat, dir, flags, mode, strlen(name) + 1};

    return (int) qm__share_call(s, &call, name, NULL);
}

int
qm__share_close(qm_share *s, int fd)
{
    return (int) qm__share_call(s, &(qm_io_call){.run = run_close, .fd = fd},
                                NULL, NULL);
}

/* --- errors -------------------------------------------------------------- */

static qm_error_code
classify(int code)
{
    switch (code) {
    case ENOENT:
    case ENOTDIR:
        return QM_ERROR_NOT_FOUND;
    case ENOSPC:
    case EDQUOT:
        return QM_ERROR_NO_SPACE;
    case EROFS:
        return QM_ERROR_READ_ONLY;
    case EACCES:
    case EPERM:
        return QM_ERROR_AUTH;
    case ETIMEDOUT:
    case ENOTCONN:  /* GlusterFS */
    case EHOSTDOWN: /* SMB */
        return QM_ERROR_TIMEOUT;
    default:
        return QM_ERROR_IO;
    }
}

char *
qm__mount_outage_text(const qm_mount *mount)
{
    return g_strdup_printf("the server of %s (%s) does not respond", mount->dir,
                           mount->source);
}

bool
qm__share_failed(const qm_share *s, const char *what, const char *name,
                 GError **error)
{
    int code = errno;
    g_autofree char *text =
        s->mount != NULL && classify(code) == QM_ERROR_TIMEOUT
            ? qm__mount_outage_text(s->mount)
            : g_strdup_printf("%s %s: %s", what, name, g_strerror(code));

    g_set_error_literal(error, QM_ERROR, (int) classify(code), text);
    return false;
}

/* A soft NFS mount reports its timeout as EIO. */
bool
qm__path_responds(const char *path, GError **error)
{
    g_autoptr(qm_share) s = qm__share_new(path, QM_SHARE_BRIEFLY);
    struct statfs fs;

    if (s->direct || qm__share_statfs(s, s->mount->dir, &fs) == 0 ||
        (errno != EIO && classify(errno) != QM_ERROR_TIMEOUT))
        return true;
    errno = ETIMEDOUT;
    return qm__share_failed(s, "querying", path, error);
}
