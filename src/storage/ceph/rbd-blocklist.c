/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A blocklisted client's requests are rejected by every OSD that has the new
 * OSD map.  A client that connects afterwards has that map, and makes each OSD
 * fetch it before its own first request.
 *
 * Ceph's default expiry of an hour would let a frozen QEMU write again.
 */
#include "config.h"
#include <errno.h>
#include <string.h>
#include "base/fail.h"
#include "ceph-internal.h"
#include "rbd-image.h"

#define ADD_FORMAT                                                             \
    "{\"prefix\":\"osd blocklist\",\"blocklistop\":\"add\",\"addr\":\"%s\","   \
    "\"expire\":315360000.0}"
#define LIST       "{\"prefix\":\"osd blocklist ls\"}"
#define LOCK       "rbd_lock"
#define LOCKS_SIZE 8192 /* bytes, for each list of their properties */

bool
qm__rbd_is_client(const char *address)
{
    return g_regex_match_simple(
        "^([0-9.]{7,15}|\\[[0-9a-f:.]{2,45}\\]):[0-9]{1,5}/[1-9][0-9]{0,9}$",
        address, G_REGEX_DOLLAR_ENDONLY, 0);
}

/* The monitor checks the caps first, and then finds the address invalid. */
bool
qm__rbd_may_blocklist(qm_ceph *c, int64_t deadline, GError **error)
{
    g_autofree char *command = g_strdup_printf(ADD_FORMAT, "quickmig-test/1");
    g_autoptr(GError) why = NULL;

    if (qm__ceph_command(c, command, "testing the right to blocklist", deadline,
                         NULL, &why) ||
        g_error_matches(why, QM_ERROR, QM_ERROR_INVALID))
        return true;
    return qm__propagate(error, &why);
}

/* --- the list ------------------------------------------------------------ */

/* A line is "ADDRESS EXPIRY". */
static bool
is_lasting(const char *line)
{
    g_autoptr(GDateTime) now = g_date_time_new_now_utc();
    const char *expiry = strchr(line, ' ');

    return expiry != NULL && g_ascii_strtoll(expiry + 1, NULL, 10) >
                                 g_date_time_get_year(now) + 1;
}

static bool
read_list(qm_ceph *c, int64_t deadline, GStrv *ret_lines, GError **error)
{
    g_autofree char *text = NULL;

    if (!qm__ceph_command(c, LIST, "reading the blocklist", deadline, &text,
                          error))
        return false;
    *ret_lines = g_strsplit(text, "\n", -1);
    return true;
}

bool
qm__rbd_count_blocklist(qm_ceph *c, int64_t deadline, unsigned *ret_count,
                        GError **error)
{
    g_auto(GStrv) lines = NULL;

    if (!read_list(c, deadline, &lines, error))
        return false;
    *ret_count = 0;
    for (char **line = lines; *line != NULL; line++)
        *ret_count += is_lasting(*line);
    return true;
}

/* Ceph may print its protocol before an address. */
static const char *
skip_protocol(const char *address)
{
    return g_regex_match_simple("^(v[12]|any):", address, 0, 0)
               ? strchr(address, ':') + 1
               : address;
}

static bool
read_back(qm_ceph *c, const char *const *clients, int64_t deadline,
          bool *ret_brief, GError **error)
{
    g_auto(GStrv) lines = NULL;

    if (!read_list(c, deadline, &lines, error))
        return false;
    for (; *clients != NULL; clients++) {
        g_autofree char *start = g_strconcat(*clients, " ", NULL);
        char **line = lines;

        while (*line != NULL && !g_str_has_prefix(skip_protocol(*line), start))
            line++;
        if (*line == NULL)
            return qm__fail(
                error, QM_ERROR_IO,
                "Ceph's blocklist does not contain %s, which was just "
                "added",
                *clients);
        *ret_brief |= !is_lasting(*line);
    }
    return true;
}

/* --- locks --------------------------------------------------------------- */

/* Lists the holders in @call->out, and breaks the locks of @call->in. */
static int
run_locks(qm_ceph_call *call)
{
    qm_ceph *c = call->ceph;
    g_autoptr(GStrvBuilder) holders = g_strv_builder_new();
    char tag[LOCKS_SIZE], names[LOCKS_SIZE], cookies[LOCKS_SIZE],
        addresses[LOCKS_SIZE];
    size_t size[] = {LOCKS_SIZE, LOCKS_SIZE, LOCKS_SIZE, LOCKS_SIZE};
    const char *name = names, *cookie = cookies, *address = addresses;
    int exclusive, r = 0;
    ssize_t n = c->rados->list_lockers(c->io, c->header, LOCK, &exclusive, tag,
                                       &size[0], names, &size[1], cookies,
                                       &size[2], addresses, &size[3]);

    for (ssize_t i = 0; i < n && (r >= 0 || r == -ENOENT); i++) {
        const char *client = skip_protocol(address);

        g_strv_builder_add(holders, client);
        if (g_strv_contains((const char *const *) call->in, client))
            r = c->rados->break_lock(c->io, c->header, LOCK, name, cookie);
        name += strlen(name) + 1;
        cookie += strlen(cookie) + 1;
        address += strlen(address) + 1;
    }
    call->out = g_strv_builder_end(holders);
    return n < 0 ? (int) n : r == -ENOENT ? 0 : r;
}

bool
qm__rbd_lockers(qm_ceph *c, int64_t deadline, GStrv *ret_clients,
                GError **error)
{
    g_autoptr(qm_ceph_call) call = qm__ceph_call(c, run_locks, NULL);

    if (!qm__ceph_run(call, "reading an image's lock", deadline, error))
        return false;
    *ret_clients = g_steal_pointer(&call->out);
    return true;
}

/* --- adding -------------------------------------------------------------- */

typedef struct {
    qm_ceph *ceph;
    gint result;
} additions;

static void
add_one(gpointer client, gpointer data)
{
    g_autofree char *command = g_strdup_printf(ADD_FORMAT, (char *) client);
    additions *a = data;
    int r = qm__ceph_command_now(a->ceph, command, NULL);

    if (r < 0)
        g_atomic_int_set(&a->result, r);
}

/* The monitors commit a new OSD map at most once a second, so all at once. */
static int
run_add(qm_ceph_call *call)
{
    additions a = {.ceph = call->ceph};
    GThreadPool *pool = g_thread_pool_new(add_one, &a, -1, FALSE, NULL);

    for (char **client = call->in; *client != NULL; client++)
        (void) g_thread_pool_push(pool, *client, NULL); /* it is read back */
    g_thread_pool_free(pool, FALSE, TRUE);
    return a.result < 0
               ? a.result
               : a.ceph->rados->wait_for_latest_osdmap(a.ceph->cluster);
}

static bool
run_on(qm_ceph *c, int (*run)(qm_ceph_call *), const char *const *clients,
       const char *what, int64_t deadline, GError **error)
{
    g_autoptr(qm_ceph_call) call = qm__ceph_call(c, run, NULL);

    g_strfreev(call->in);
    call->in = g_strdupv((char **) clients);
    return qm__ceph_run(call, what, deadline, error);
}

bool
qm__rbd_blocklist(qm_ceph *c, const char *const *clients, int64_t deadline,
                  bool *ret_brief, GError **error)
{
    *ret_brief = false;
    return run_on(c, run_add, clients, "blocklisting", deadline, error) &&
           read_back(c, clients, deadline, ret_brief, error) &&
           run_on(c, run_locks, clients, "breaking an image's lock", deadline,
                  error);
}
