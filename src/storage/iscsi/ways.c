/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * From portals' names to an address that answers.  Whoever waits is a guest, so
 * no way is waited for while another one has not been tried.
 */
#include "config.h"
#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>
#include <quickmig/error.h>
#include "base/fd.h"
#include "base/fail.h"
#include "base/bounded.h"
#include "base/patience.h"
#include "base/timeouts.h"
#include "ways.h"

#define HEAD_START (250 * QM_MS) /* before the next way is tried, too */

/* --- names --------------------------------------------------------------- */

typedef struct {
    char *host; /* without brackets */
    char *port;
    GPtrArray *ways;
} lookup;

static void
lookup_clear(void *data)
{
    lookup *l = data;

    g_free(l->host);
    g_free(l->port);
    if (l->ways != NULL)
        g_ptr_array_unref(l->ways);
}

static void
add_way(lookup *l, const struct addrinfo *ai)
{
    char host[NI_MAXHOST], port[NI_MAXSERV];
    bool v6 = ai->ai_family == AF_INET6;

    if (getnameinfo(ai->ai_addr, ai->ai_addrlen, host, sizeof host, port,
                    sizeof port, NI_NUMERICHOST | NI_NUMERICSERV) == 0)
        g_ptr_array_add(l->ways,
                        g_strdup_printf(v6 ? "[%s]:%s" : "%s:%s", host, port));
}

static bool
look_up(void *data, GError **error)
{
    lookup *l = data;
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM,
                             .ai_flags = AI_NUMERICSERV | AI_ADDRCONFIG};
    struct addrinfo *first;
    int code = getaddrinfo(l->host, l->port, &hints, &first);

    if (code != 0)
        return qm__fail(error, QM_ERROR_NOT_FOUND,
                        "iSCSI portal %s: the name cannot be resolved: %s",
                        l->host, gai_strerror(code));
    l->ways = g_ptr_array_new_with_free_func(g_free);
    for (struct addrinfo *ai = first; ai != NULL; ai = ai->ai_next)
        add_way(l, ai);
    freeaddrinfo(first);
    return true;
}

static bool
is_numeric(const char *host)
{
    struct addrinfo hints = {.ai_flags = AI_NUMERICHOST};
    struct addrinfo *ai;

    if (getaddrinfo(host, NULL, &hints, &ai) != 0)
        return false;
    freeaddrinfo(ai);
    return true;
}

/* "host:port", "[v6]:port", and what targets say: ",group" behind it. */
static bool
split_portal(const char *portal, char **ret_host, char **ret_port)
{
    g_autofree char *text = g_strndup(portal, strcspn(portal, ","));
    char *colon = strrchr(text, ':');
    size_t length;

    if (colon != NULL && strchr(colon, ']') != NULL)
        colon = NULL;
    if (colon != NULL)
        *colon = '\0';
    length = strlen(text);
    if (length == 0)
        return false;
    *ret_port = g_strdup(colon != NULL ? colon + 1 : "3260");
    if (text[0] == '[' && text[length - 1] == ']')
        *ret_host = g_strndup(text + 1, length - 2);
    else
        *ret_host = g_steal_pointer(&text);
    return true;
}

/* The resolver knows no deadline: a name is looked up on a thread. */
static bool
resolve(const char *portal, int64_t deadline, GPtrArray **ret_ways,
        GError **error)
{
    lookup *l = g_atomic_rc_box_new0(lookup);
    g_autofree char *what = g_strdup_printf("resolving %s", portal);
    bool ok;

    if (!split_portal(portal, &l->host, &l->port)) {
        g_set_error(error, QM_ERROR, QM_ERROR_INVALID,
                    "\"%s\" is not an iSCSI portal", portal);
        ok = false;
    } else if (is_numeric(l->host)) {
        ok = look_up(l, error);
    } else {
        ok = qm__bounded(what, look_up, l, lookup_clear, deadline, error);
    }
    if (ok)
        *ret_ways = g_steal_pointer(&l->ways);
    g_atomic_rc_box_release_full(l, lookup_clear);
    return ok;
}

static void
add_once(GPtrArray *ways, char *way)
{
    if (ways->len < QM_WAYS_MAX &&
        !g_ptr_array_find_with_equal_func(ways, way, g_str_equal, NULL))
        g_ptr_array_add(ways, way);
    else
        g_free(way);
}

static void
put_last(GPtrArray *ways, const char *avoid)
{
    guint i;

    if (avoid != NULL &&
        g_ptr_array_find_with_equal_func(ways, avoid, g_str_equal, &i))
        g_ptr_array_add(ways, g_ptr_array_steal_index(ways, i));
}

/* Names share the time that there is: one that cannot be resolved leaves some
 * for the others. */
bool
qm__ways_find(char *const *portals, const char *avoid, int64_t deadline,
              GPtrArray **ret_ways, GError **error)
{
    g_autoptr(GPtrArray) all = g_ptr_array_new_with_free_func(g_free);
    g_autoptr(GError) why = NULL;
    guint left = g_strv_length((char **) portals);

    for (; *portals != NULL; portals++, left--) {
        g_autoptr(GPtrArray) ways = NULL;
        int64_t share = left > 1 ? qm__remaining(deadline) / 2 : INT64_MAX;

        if (!resolve(*portals, MIN(qm__deadline_in(share), deadline), &ways,
                     why == NULL ? &why : NULL))
            continue;
        while (ways->len > 0)
            add_once(all, g_ptr_array_steal_index(ways, 0));
    }
    if (all->len == 0) {
        if (why == NULL)
            g_set_error(&why, QM_ERROR, QM_ERROR_NOT_FOUND,
                        "the iSCSI portal has no address");
        return qm__propagate(error, &why);
    }
    put_last(all, avoid);
    *ret_ways = g_steal_pointer(&all);
    return true;
}

/* --- connections --------------------------------------------------------- */

int
qm__way_begin(const char *way)
{
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM,
                             .ai_flags = AI_NUMERICHOST | AI_NUMERICSERV};
    g_autofree char *host = NULL, *port = NULL;
    struct addrinfo *ai;
    int fd;

    if (!split_portal(way, &host, &port) ||
        getaddrinfo(host, port, &hints, &ai) != 0) {
        errno = EINVAL;
        return -1;
    }
    fd = socket(ai->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK,
                IPPROTO_TCP);
    if (fd >= 0 && connect(fd, ai->ai_addr, ai->ai_addrlen) < 0 &&
        errno != EINPROGRESS) {
        qm__fd_close(fd);
        fd = -1;
    }
    freeaddrinfo(ai);
    return fd;
}

int
qm__way_error(int fd)
{
    int code = 0;
    socklen_t length = sizeof code;

    return getsockopt(fd, SOL_SOCKET, SO_ERROR, &code, &length) < 0 ? errno
                                                                    : code;
}

/* Connections that are being made, one for each way. */
typedef struct {
    const GPtrArray *ways;
    struct pollfd fds[QM_WAYS_MAX]; /* -1: not begun, or over */
    guint begun;
    int first_error; /* of the first way; 0: it has said nothing */
} attempts;

static void
begin_next(attempts *a)
{
    guint i = a->begun++;

    a->fds[i].fd = qm__way_begin(a->ways->pdata[i]);
    a->fds[i].events = POLLOUT;
    a->fds[i].revents = 0;
    if (i == 0 && a->fds[i].fd < 0)
        a->first_error = errno;
}

static bool
under_way(const attempts *a)
{
    for (guint i = 0; i < a->begun; i++)
        if (a->fds[i].fd >= 0)
            return true;
    return false;
}

/* The next one that ended well; -1: none.  Those that failed are closed. */
static int
take_open(attempts *a)
{
    for (guint i = 0; i < a->begun; i++) {
        int code;

        if (a->fds[i].fd < 0 || a->fds[i].revents == 0)
            continue;
        code = qm__way_error(a->fds[i].fd);
        close(a->fds[i].fd);
        a->fds[i].fd = -1;
        if (code == 0)
            return (int) i;
        if (i == 0)
            a->first_error = code;
    }
    return -1;
}

static void
wait_for_any(attempts *a, int64_t until)
{
    if (poll(a->fds, a->begun, qm__remaining_ms(until)) < 0)
        for (guint i = 0; i < a->begun; i++)
            a->fds[i].revents = 0; /* interrupted: nothing is known */
}

static void
close_all(attempts *a)
{
    for (guint i = 0; i < a->begun; i++)
        if (a->fds[i].fd >= 0)
            close(a->fds[i].fd);
}

int
qm__ways_first(const GPtrArray *ways, int64_t deadline, char **ret_why)
{
    attempts a = {.ways = ways};
    int64_t next_at = 0, since = qm__now();
    int open = -1;

    while (open < 0 && !qm__passed(deadline) &&
           !qm__patience_ends(qm__now() - since)) {
        if (a.begun < ways->len && (qm__passed(next_at) || !under_way(&a))) {
            begin_next(&a);
            next_at = qm__deadline_in(HEAD_START);
        }
        if (!under_way(&a) && a.begun == ways->len)
            break;
        wait_for_any(&a, a.begun < ways->len ? MIN(next_at, deadline)
                                             : qm__patience_slice(deadline));
        open = take_open(&a);
    }
    close_all(&a);
    if (open < 0 && ret_why != NULL)
        *ret_why =
            g_strdup(a.first_error != 0 ? g_strerror(a.first_error) : "");
    return open;
}

void
qm__ways_test(const GPtrArray *ways, int64_t deadline, bool *ret_open)
{
    attempts a = {.ways = ways};

    memset(ret_open, 0, ways->len * sizeof *ret_open);
    while (a.begun < ways->len)
        begin_next(&a);
    while (under_way(&a) && !qm__passed(deadline)) {
        int i;

        wait_for_any(&a, deadline);
        while ((i = take_open(&a)) >= 0)
            ret_open[i] = true;
    }
    close_all(&a);
}
