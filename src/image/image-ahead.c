/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include "base/fail.h"
#include "base/timeouts.h"
#include "image-ahead.h"
#include "image-depth.h"

#define LOOK_AROUND_MS 50 /* how often it is asked whether to go on */

typedef struct {
    qm_ahead *ahead;
    uint8_t *buf;    /* QM_CHUNK_MAX bytes; NULL: never used */
    uint64_t offset; /* in the log, bytes */
    uint32_t length;
    bool done;
} window;

struct qm_ahead {
    qm_store *store;
    uint64_t position; /* bytes in the log */
    uint32_t window_size;
    uint64_t there;  /* see qm__ahead_reach() */
    window *windows; /* a ring, in order of offset */
    unsigned n_windows, first, count;
    unsigned least; /* windows that a chunk may need */
    qm_depth depth;
    uint64_t next; /* offset that is read next */
    uint64_t cut;  /* a window ends here, so that chunks lie in one each; not
                      behind next: they do */
    unsigned in_flight;
    bool wide; /* see qm__ahead_widen() */
    GError *failed;
    uint8_t *bounce; /* a chunk that lies across windows */
};

qm_ahead *
qm__ahead_new(qm_store *store)
{
    qm_ahead *a = g_new0(qm_ahead, 1);

    a->store = store;
    a->window_size = MIN(QM_CHUNK_MAX, store->max_transfer);
    a->window_size -= a->window_size % QM_CHUNK_HEADER;
    /* Enough for a whole chunk in full windows, with a short one at each of
     * the places where reading can have stopped. */
    a->least = QM_CHUNK_MAX / a->window_size + 5;
    a->n_windows = MAX(a->least, QM_DEPTH_MAX);
    a->windows = g_new0(window, a->n_windows);
    a->depth.depth = QM_DEPTH_MIN;
    a->bounce = qm__chunk_alloc(QM_CHUNK_MAX);
    return a;
}

unsigned
qm__ahead_widen(qm_ahead *a, unsigned threads)
{
    a->wide = threads > 0 && a->store->ops->widen != NULL;
    return a->wide ? a->store->ops->widen(a->store, threads) : 0;
}

static bool
is_last_try(const qm_ahead_patience *p, GError **error)
{
    if (!qm__passed(p->deadline))
        return false;
    g_set_error(error, QM_ERROR, QM_ERROR_TIMEOUT,
                "reading the saved state: timed out");
    return true;
}

bool
qm__ahead_may_wait(const qm_ahead_patience *p, GError **error)
{
    return (p->look == NULL || p->look(p->looker, error)) &&
           !is_last_try(p, error) &&
           (p->keep_going == NULL || p->keep_going(p->opaque, error));
}

bool
qm__ahead_wait(qm_ahead *a, const qm_ahead_patience *p, int fd, GError **error)
{
    struct pollfd f[4] = {{.fd = -1},
                          {.fd = fd, .events = POLLOUT},
                          {.fd = p->wake_fd, .events = POLLIN},
                          {.fd = -1, .events = POLLIN}};
    bool busy = a->in_flight > 0;

    if (busy) {
        f[0].fd = a->store->ops->get_fd(a->store);
        f[0].events = a->store->ops->events(a->store);
        if (a->wide)
            f[3].fd = a->store->ops->wide_fd(a->store);
    }
    if (poll(f, 4, LOOK_AROUND_MS) < 0 && errno != EINTR)
        return qm__fail(error, QM_ERROR_IO, "poll: %s", g_strerror(errno));
    /* Also without an event: a store has timeouts of its own. */
    return !busy || a->store->ops->service(a->store, f[0].revents, error);
}

/* --- reading ------------------------------------------------------------- */

static void
on_read(void *opaque, const GError *error)
{
    window *w = opaque;
    qm_ahead *a = w->ahead;

    a->in_flight--;
    w->done = true;
    qm__depth_answer(&a->depth, w->length, qm__now());
    if (error != NULL && a->failed == NULL)
        a->failed = g_error_copy(error);
}

uint64_t
qm__ahead_most(const qm_ahead *a)
{
    return (uint64_t) MAX(a->depth.depth, a->least) * a->window_size;
}

void
qm__ahead_reach(qm_ahead *a, uint64_t there)
{
    a->there = there;
}

/* Length of the next window to read; 0: enough is on its way.  What is needed
 * now is always read, what lies ahead in full windows only.  A chunk of which a
 * part is there is read to its end, so that the next one lies in one window. */
static uint32_t
next_length(const qm_ahead *a, uint32_t need)
{
    uint64_t left = a->store->capacity - a->next;
    uint64_t must = a->position + need;
    uint64_t may = MIN(a->there, a->position + qm__ahead_most(a));
    uint32_t length = (uint32_t) MIN(a->window_size, left);

    if (need > QM_CHUNK_HEADER && a->there <= must)
        must += QM_CHUNK_HEADER; /* for qm__ahead_peek() */
    if (a->cut > a->next)
        length = (uint32_t) MIN(length, a->cut - a->next);
    if (a->next > a->position && a->next < must)
        return (uint32_t) MIN(length, must - a->next);
    if (a->next + length <= may)
        return length;
    if (a->next >= must)
        return 0;
    return (uint32_t) MIN(length, MAX(must, may) - a->next);
}

/* Keeps reads on their way, @need bytes from the position on at least. */
static bool
read_ahead(qm_ahead *a, uint32_t need, GError **error)
{
    while (a->count < a->n_windows) {
        window *w = &a->windows[(a->first + a->count) % a->n_windows];

        w->ahead = a;
        w->offset = a->next;
        w->length = next_length(a, need);
        w->done = false;
        if (w->length == 0)
            break;
        if (w->buf == NULL)
            w->buf = qm__chunk_alloc(QM_CHUNK_MAX);
        a->in_flight++;
        a->count++;
        if (!a->store->ops->read(a->store, w->offset, w->buf, w->length,
                                 on_read, w, error)) {
            a->in_flight--;
            a->count--;
            return false;
        }
        a->next += w->length;
    }
    return true;
}

/* What is asked meanwhile may read the record by the same session, and take the
 * answer that is waited for. */
static bool
await(qm_ahead *a, const window *w, const qm_ahead_patience *p, GError **error)
{
    while (!w->done)
        if (!qm__ahead_may_wait(p, error) ||
            (!w->done && !qm__ahead_wait(a, p, -1, error)))
            return false;
    if (a->failed == NULL)
        return true;
    g_propagate_prefixed_error(error, g_error_copy(a->failed),
                               "reading the saved state: ");
    return false;
}

static void
drop_read(qm_ahead *a)
{
    while (a->count > 0 &&
           a->windows[a->first].offset + a->windows[a->first].length <=
               a->position) {
        a->first = (a->first + 1) % a->n_windows;
        a->count--;
    }
}

bool
qm__ahead_get(qm_ahead *a, uint32_t length, const qm_ahead_patience *p,
              const uint8_t **ret_bytes, GError **error)
{
    uint32_t have = 0;

    if (a->position + length > a->store->capacity)
        return qm__fail(error, QM_ERROR_CORRUPT,
                        "the saved state reaches past the vault's end");
    drop_read(a);
    for (unsigned i = 0; have < length; i++) {
        window *w = &a->windows[(a->first + i) % a->n_windows];
        uint64_t at;
        uint32_t n;

        if (!read_ahead(a, length, error))
            return false;
        g_assert(i < a->count);
        if (!await(a, w, p, error))
            return false;
        at = a->position + have - w->offset;
        n = (uint32_t) MIN(length - have, w->length - at);
        if (have == 0 && n == length) {
            *ret_bytes = w->buf + at;
            return true;
        }
        memcpy(a->bounce + have, w->buf + at, n);
        have += n;
    }
    *ret_bytes = a->bounce;
    return true;
}

bool
qm__ahead_peek(qm_ahead *a, uint32_t skip, const qm_ahead_patience *p,
               const uint8_t **ret_header, GError **error)
{
    const window *last;

    *ret_header = NULL;
    if (a->next != a->position + skip + QM_CHUNK_HEADER)
        return true;
    last = &a->windows[(a->first + a->count - 1) % a->n_windows];
    *ret_header = last->buf + last->length - QM_CHUNK_HEADER;
    return await(a, last, p, error);
}

bool
qm__ahead_fetch(qm_ahead *a, uint32_t length, GError **error)
{
    return read_ahead(a, length, error) &&
           (a->in_flight == 0 || a->store->ops->service(a->store, 0, error));
}

void
qm__ahead_exchange(qm_ahead *a, uint32_t length, uint8_t **buf)
{
    window *w = &a->windows[a->first];
    uint64_t at = a->position - w->offset;
    uint8_t *mine;

    if (at + length > w->length) { /* it lay across windows */
        mine = a->bounce;
        a->bounce = *buf;
    } else if (w->offset == a->position && length == w->length) {
        mine = w->buf;
        w->buf = *buf;
    } else { /* others are in the same one */
        memcpy(*buf, w->buf + at, length);
        return;
    }
    *buf = mine;
}

void
qm__ahead_advance(qm_ahead *a, uint32_t length)
{
    uint64_t over;

    a->position += length;
    over = (a->next - a->position) % a->window_size;
    /* A full one is mostly followed by others. */
    if (length == a->window_size && over > 0)
        a->cut = a->next + a->window_size - over;
}

uint64_t
qm__ahead_position(const qm_ahead *a)
{
    return a->position;
}

/* Waits for all reads, whatever became of them. */
static bool
settle(qm_ahead *a, const qm_ahead_patience *p, GError **error)
{
    while (a->in_flight > 0)
        if (!qm__ahead_may_wait(p, error) ||
            (a->in_flight > 0 && !qm__ahead_wait(a, p, -1, error)))
            return false;
    return true;
}

bool
qm__ahead_seek(qm_ahead *a, uint64_t position, const qm_ahead_patience *p,
               GError **error)
{
    if (!settle(a, p, error))
        return false;
    a->first = a->count = 0;
    a->next = a->position = position;
    return true;
}

bool
qm__ahead_stop(qm_ahead *a)
{
    qm_ahead_patience p = {.deadline = qm__deadline_in(2 * QM_S),
                           .wake_fd = -1};
    g_autoptr(GError) ignored = NULL;

    if (a->wide)
        (void) a->store->ops->widen(a->store, 0);
    a->wide = false;
    return settle(a, &p, &ignored) || a->in_flight == 0;
}

bool
qm__ahead_free(qm_ahead *a)
{
    if (!qm__ahead_stop(a))
        return false; /* better a leak than a read into freed memory */
    for (unsigned i = 0; i < a->n_windows; i++)
        free(a->windows[i].buf);
    free(a->bounce);
    g_free(a->windows);
    g_clear_error(&a->failed);
    g_free(a);
    return true;
}
