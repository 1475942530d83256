/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Reads an RBD image and its metadata.  The guest's I/O never passes here.
 */
#include "config.h"
#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include "base/timeouts.h"
#include "ceph-internal.h"
#include "rbd-image.h"

#define STAT_OBJECTS 64 /* evenly spread, and the first is one of them */

/* "v1:[::1]:0/5" is on "::1". */
static char *
host_of(const char *client)
{
    g_autoptr(GRegex) pattern = g_regex_new(
        "^(?:v[12]:|any:)?\\[?(.+?)\\]?:[0-9]+/[0-9]+$", 0, 0, NULL);
    g_autoptr(GMatchInfo) match = NULL;

    return g_regex_match(pattern, client, 0, &match)
               ? g_match_info_fetch(match, 1)
               : g_strdup("");
}

static int
run_open(qm_ceph_call *call)
{
    qm_ceph *c = call->ceph;
    char id[RBD_MAX_IMAGE_NAME_SIZE], *own = NULL;
    int r = c->rbd->open_read_only(c->io, call->in[0], &c->image, NULL);

    if (r < 0) {
        c->image = NULL;
        return r;
    }
    if (c->rbd->get_id(c->image, id, sizeof id) < 0)
        return -EOPNOTSUPP;
    c->header = g_strconcat("rbd_header.", id, NULL);
    r = c->rados->getaddrs(c->cluster, &own);
    c->host = host_of(r >= 0 ? own : "");
    free(own);
    return 0;
}

bool
qm__rbd_open(qm_ceph *c, const char *image, int64_t deadline, GError **error)
{
    g_autoptr(qm_ceph_call) call = qm__ceph_call(c, run_open, image, NULL);
    g_autofree char *what = g_strconcat("opening image ", image, NULL);

    c->rbd = qm__librbd(error);
    return c->rbd != NULL && qm__ceph_run(call, what, deadline, error);
}

const char *
qm__rbd_header(const qm_ceph *c)
{
    return c->header;
}

/* --- contents ------------------------------------------------------------ */

/* Raises @latest.  An object that was never written does not exist. */
static int
stat_objects(const qm_ceph *c, uint64_t count, time_t *latest)
{
    uint64_t n = MIN(count, STAT_OBJECTS), size;
    char prefix[RBD_MAX_IMAGE_NAME_SIZE];
    int r = c->rbd->get_block_name_prefix(c->image, prefix, sizeof prefix);

    for (uint64_t i = 0; i < n && (r >= 0 || r == -ENOENT); i++) {
        g_autofree char *name =
            g_strdup_printf("%s.%016" PRIx64, prefix, i * count / n);
        time_t modified = 0;

        r = c->rados->stat(c->io, name, &size, &modified);
        if (r >= 0)
            *latest = MAX(*latest, modified);
    }
    return r == -ENOENT ? 0 : r;
}

static int
run_stat(qm_ceph_call *call)
{
    qm_ceph *c = call->ceph;
    struct timespec modified = {0};
    rbd_image_info_t info = {0};
    int r = c->rbd->get_modify_timestamp(c->image, &modified);

    if (r >= 0)
        r = c->rbd->stat(c->image, &info, sizeof info);
    if (r >= 0)
        r = stat_objects(c, info.num_objs, &modified.tv_sec);
    call->offset =
        (uint64_t) (modified.tv_sec * QM_S + modified.tv_nsec / 1000);
    call->length = info.size;
    return r;
}

bool
qm__rbd_stat(qm_ceph *c, int64_t deadline, uint64_t *ret_size,
             int64_t *ret_mtime_us, GError **error)
{
    g_autoptr(qm_ceph_call) call = qm__ceph_call(c, run_stat, NULL);

    if (!qm__ceph_run(call, "reading an image's size", deadline, error))
        return false;
    *ret_size = call->length;
    *ret_mtime_us = (int64_t) call->offset;
    return true;
}

static int
run_read(qm_ceph_call *call)
{
    ssize_t n = call->ceph->rbd->read(call->ceph->image, call->offset,
                                      call->length, call->buf);

    return n < 0 ? (int) n : 0;
}

bool
qm__rbd_read(qm_ceph *c, uint64_t offset, void *buf, size_t length,
             int64_t deadline, GError **error)
{
    g_autoptr(qm_ceph_call) call = qm__ceph_call(c, run_read, NULL);

    call->buf = g_malloc0(length);
    call->offset = offset;
    call->length = length;
    if (!qm__ceph_run(call, "reading an image", deadline, error))
        return false;
    memcpy(buf, call->buf, length);
    return true;
}

/* @ret_name NULL: it has none. */
static int
latest_snapshot(const qm_ceph *c, char **ret_name)
{
    g_autofree rbd_snap_info_t *all = NULL;
    int max = 16, n, latest = 0;

    do {
        all = g_renew(rbd_snap_info_t, all, max);
        n = c->rbd->snap_list(c->image, all, &max);
    } while (n == -ERANGE);
    if (n < 0)
        return n;
    for (int i = 1; i < n; i++)
        if (all[i].id > all[latest].id)
            latest = i;
    *ret_name = n > 0 ? g_strdup(all[latest].name) : NULL;
    c->rbd->snap_list_end(all);
    return 0;
}

/* @call->buf has room for @call->length extents, and @call->offset so far. */
static int
add_extent(uint64_t offset, size_t length, int exists, void *data)
{
    qm_ceph_call *call = data;

    if (call->offset == call->length)
        return -ENOBUFS;
    ((qm_rbd_extent *) (void *) call->buf)[call->offset++] =
        (qm_rbd_extent){offset, length};
    return 0;
}

static int
run_diff(qm_ceph_call *call)
{
    qm_ceph *c = call->ceph;
    g_autofree char *snapshot = NULL;
    uint64_t size;
    int r = latest_snapshot(c, &snapshot);

    if (r < 0 || snapshot == NULL ||
        (r = c->rbd->get_size(c->image, &size)) < 0)
        return r;
    r = c->rbd->diff_iterate2(c->image, snapshot, 0, size, 0, 0, add_extent,
                              call);
    return r == -ENOBUFS ? 0 : r;
}

bool
qm__rbd_since_snapshot(qm_ceph *c, unsigned max, int64_t deadline,
                       GArray **ret_extents, GError **error)
{
    g_autoptr(qm_ceph_call) call = qm__ceph_call(c, run_diff, NULL);

    call->buf = g_malloc_n(max, sizeof(qm_rbd_extent));
    call->length = max;
    if (!qm__ceph_run(call, "comparing an image with its snapshot", deadline,
                      error))
        return false;
    *ret_extents = g_array_new(FALSE, FALSE, sizeof(qm_rbd_extent));
    g_array_append_vals(*ret_extents, call->buf, (guint) call->offset);
    return true;
}

/* --- watchers ------------------------------------------------------------ */

static bool
is_interface_address(const char *host)
{
    struct ifaddrs *all;
    bool found = false;

    if (getifaddrs(&all) != 0)
        return false;
    for (const struct ifaddrs *i = all; i != NULL && !found; i = i->ifa_next) {
        const void *a = i->ifa_addr;
        int family = a != NULL ? i->ifa_addr->sa_family : AF_UNSPEC;
        char text[INET6_ADDRSTRLEN] = "-";

        if (family == AF_INET)
            (void) inet_ntop(family,
                             &((const struct sockaddr_in *) a)->sin_addr, text,
                             sizeof text);
        else if (family == AF_INET6)
            (void) inet_ntop(family,
                             &((const struct sockaddr_in6 *) a)->sin6_addr,
                             text, sizeof text);
        found = strcmp(text, host) == 0;
    }
    freeifaddrs(all);
    return found;
}

/* Behind NAT, Ceph sees an address that no interface has. */
static bool
is_local(const qm_ceph *c, const char *client)
{
    g_autofree char *host = host_of(client);

    return strcmp(host, c->host) == 0 || is_interface_address(host);
}

/* @call->length: only local ones. */
static int
run_watchers(qm_ceph_call *call)
{
    qm_ceph *c = call->ceph;
    g_autoptr(GStrvBuilder) clients = g_strv_builder_new();
    g_autofree rbd_image_watcher_t *all = NULL;
    size_t n = 16;
    int r;

    do {
        all = g_renew(rbd_image_watcher_t, all, n);
        r = c->rbd->watchers_list(c->image, all, &n);
    } while (r == -ERANGE);
    if (r < 0)
        return r;
    for (size_t i = 0; i < n; i++)
        if (qm__rbd_is_client(all[i].addr) &&
            (call->length == 0 || is_local(c, all[i].addr)))
            g_strv_builder_add(clients, all[i].addr);
    c->rbd->watchers_list_cleanup(all, n);
    call->out = g_strv_builder_end(clients);
    return 0;
}

bool
qm__rbd_watchers(qm_ceph *c, bool local, int64_t deadline, GStrv *ret_clients,
                 GError **error)
{
    g_autoptr(qm_ceph_call) call = qm__ceph_call(c, run_watchers, NULL);

    call->length = local;
    if (!qm__ceph_run(call, "listing an image's clients", deadline, error))
        return false;
    *ret_clients = g_steal_pointer(&call->out);
    return true;
}
