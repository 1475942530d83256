/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What a target tells of itself may be of no use here: addresses of networks
 * that this host has no part in.  So only portals that have taken a connection
 * from here are kept; one of those that does not any more is broken.
 */
#include "config.h"
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>
#include "base/each.h"
#include "base/runtime.h"
#include "base/timeouts.h"
#include "libiscsi-login.h"
#include "portals.h"
#include "ways.h"

#define FILE_MAX 4096 /* bytes */
/* For a new portal: TCP sends a lost first packet again after 1 s. */
#define TRY_LIMIT (1300 * QM_MS)

/* --- what is known ------------------------------------------------------- */

/* By the portal that was named, too: the same name at another address may be
 * the storage of before, with old data. */
static char *
path_of(const qm_url *url)
{
    g_autofree char *target = g_strconcat(url->portal, "/", url->iqn, NULL);
    g_autofree char *hash =
        g_compute_checksum_for_string(G_CHECKSUM_SHA1, target, -1);

    return g_build_filename(qm__state_dir(), "portals", hash, NULL);
}

static char **
read_known(const qm_url *url)
{
    g_autofree char *path = path_of(url);
    g_autofree char *text = NULL;
    gsize length;

    if (!g_file_get_contents(path, &text, &length, NULL) || length > FILE_MAX)
        return g_new0(char *, 1);
    return g_strsplit(g_strchomp(text), "\n", QM_WAYS_MAX);
}

static void
add_all(GPtrArray *to, char *const *portals)
{
    for (; portals != NULL && *portals != NULL; portals++)
        if (**portals != '\0' && to->len < QM_WAYS_MAX &&
            !g_ptr_array_find_with_equal_func(to, *portals, g_str_equal, NULL))
            g_ptr_array_add(to, g_strdup(*portals));
}

char **
qm__portals(const qm_url *url)
{
    GPtrArray *all = g_ptr_array_new();
    char *named[] = {url->portal, NULL};

    add_all(all, named);
    add_all(all, url->more);
    if (url->more == NULL && url->iqn != NULL) {
        g_auto(GStrv) known = read_known(url);

        add_all(all, known);
    }
    g_ptr_array_add(all, NULL);
    return (char **) g_ptr_array_free(all, FALSE);
}

/* --- asking the target --------------------------------------------------- */

typedef struct {
    const char *iqn;
    GPtrArray *found;
    bool done, ok;
    bool late; /* there was no answer in time */
} discovery;

static void
on_portals(struct iscsi_context *iscsi, int status, void *data, void *opaque)
{
    discovery *d = opaque;

    d->done = true;
    d->ok = status == SCSI_STATUS_GOOD;
    for (const struct iscsi_discovery_address *a = d->ok ? data : NULL;
         a != NULL; a = a->next)
        for (const struct iscsi_target_portal *p =
                 g_ascii_strcasecmp(a->target_name, d->iqn) == 0 ? a->portals
                                                                 : NULL;
             p != NULL && d->found->len < QM_WAYS_MAX; p = p->next)
            g_ptr_array_add(d->found,
                            g_strndup(p->portal, strcspn(p->portal, ",")));
}

static void
on_login(struct iscsi_context *iscsi, int status, void *data, void *opaque)
{
    discovery *d = opaque;

    d->done = status != SCSI_STATUS_GOOD ||
              iscsi_discovery_async(iscsi, on_portals, d) != 0;
}

static void
on_connect(struct iscsi_context *iscsi, int status, void *data, void *opaque)
{
    discovery *d = opaque;

    d->done = status != SCSI_STATUS_GOOD ||
              iscsi_login_async(iscsi, on_login, d) != 0;
}

/* SendTargets, without CHAP. */
static bool
ask(const char *initiator, const char *way, int64_t deadline, discovery *d)
{
    struct iscsi_context *iscsi = qm__libiscsi_context(initiator);

    if (iscsi == NULL)
        return false;
    d->done = iscsi_set_session_type(iscsi, ISCSI_SESSION_DISCOVERY) != 0 ||
              iscsi_connect_async(iscsi, way, on_connect, d) != 0;
    while (!d->done && !qm__passed(deadline)) {
        struct pollfd p = {.fd = iscsi_get_fd(iscsi),
                           .events = (short) iscsi_which_events(iscsi)};

        if ((poll(&p, 1, qm__remaining_ms(deadline)) < 0 && errno != EINTR) ||
            iscsi_service(iscsi, p.revents) < 0)
            break;
    }
    d->late = !d->done;
    d->done = true;
    (void) iscsi_destroy_context(iscsi);
    return d->ok;
}

/* --- what is kept -------------------------------------------------------- */

static bool
is_loopback(const char *portal)
{
    return g_str_has_prefix(portal, "127.") ||
           g_str_has_prefix(portal, "[::1]") ||
           g_str_has_prefix(portal, "localhost");
}

bool
qm__portal_is_usable(const char *portal, const char *named)
{
    g_autofree char *small = g_ascii_strdown(portal, -1);

    return strchr(small, ':') != NULL && !g_str_has_prefix(small, "0.0.0.0") &&
           !g_str_has_prefix(small, "[::]") &&
           !g_str_has_prefix(small, "[fe80:") &&
           (is_loopback(named) || !is_loopback(small));
}

/* New ones have to take a connection first. */
static GPtrArray *
choose(const GPtrArray *told, const char *named, char *const *known,
       int64_t deadline)
{
    g_autoptr(GPtrArray) new = g_ptr_array_new();
    GPtrArray *kept = g_ptr_array_new_with_free_func(g_free);
    bool open[QM_WAYS_MAX];

    QM_EACH_IN (char, portal, told) {
        if (!qm__portal_is_usable(portal, named))
            continue;
        if (g_strv_contains((const char *const *) known, portal))
            g_ptr_array_add(kept, g_strdup(portal));
        else
            g_ptr_array_add(new, portal);
    }
    qm__ways_test(new, MIN(qm__deadline_in(TRY_LIMIT), deadline), open);
    for (guint i = 0; i < new->len; i++)
        if (open[i])
            g_ptr_array_add(kept, g_strdup(new->pdata[i]));
    return kept;
}

/* It matters only where the named portal is down; so a failure is none. */
static void
keep(const char *path, GPtrArray *portals)
{
    g_autofree char *dir = g_path_get_dirname(path);
    g_autofree char *text = NULL;

    g_ptr_array_add(portals, NULL);
    text = g_strjoinv("\n", (char **) portals->pdata);
    if (mkdir(dir, 0755) == 0 || errno == EEXIST)
        (void) g_file_set_contents(path, text, -1, NULL);
}

/* After a timeout the file gets this age, so it expires soon. */
static int64_t
most_of(int64_t age)
{
    return age - age / 12;
}

static void
make_older(const char *path, int64_t age)
{
    const time_t then = time(NULL) - (time_t) (age / QM_S);
    const struct timespec times[] = {{.tv_sec = then}, {.tv_sec = then}};

    (void) utimensat(AT_FDCWD, path, times, 0);
}

static bool
is_older(const char *path, int64_t age)
{
    struct stat st;

    return stat(path, &st) < 0 ||
           (int64_t) (time(NULL) - st.st_mtime) * QM_S >= age ||
           st.st_mtime > time(NULL);
}

bool
qm__portals_learn(const qm_url *url, const char *initiator, int64_t age,
                  int64_t deadline)
{
    g_autofree char *path = path_of(url), *own = NULL;
    g_autoptr(GPtrArray) ways = NULL, kept = NULL;
    g_autoptr(GPtrArray) told = g_ptr_array_new_with_free_func(g_free);
    g_auto(GStrv) known = NULL, portals = NULL;
    discovery d = {.iqn = url->iqn, .found = told};
    int first;

    if (url->more != NULL || access(qm__state_dir(), W_OK) < 0 ||
        (initiator == NULL && !qm__initiator_name(&own, NULL)))
        return true;
    if (!is_older(path, age))
        return !is_older(path, most_of(age));
    known = read_known(url);
    portals = qm__portals(url);
    if (!qm__ways_find(portals, NULL, deadline, &ways, NULL) ||
        (first = qm__ways_first(ways, deadline, NULL)) < 0)
        return false;
    if (ask(initiator != NULL ? initiator : own, ways->pdata[first], deadline,
            &d)) {
        kept = choose(told, url->portal, known, deadline);
    } else { /* it does not tell: not asked again for a while */
        kept = g_ptr_array_new_with_free_func(g_free);
        add_all(kept, known);
    }
    keep(path, kept);
    if (d.late) /* a target that is busy may tell next time */
        make_older(path, most_of(age));
    return !d.late;
}
