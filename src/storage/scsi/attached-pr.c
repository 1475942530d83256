/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The reservation of a LUN that the kernel writes to by all of its paths.  One
 * path takes it, as a gate would; the others join it under the same key.  The
 * invariant: a path that has joined is the holder's, or leaves again before
 * this host writes.  Another node may take the LUN between the look and the
 * registration, and finds none of ours to remove; so the holder is asked once
 * more afterwards.
 */
#include "config.h"
#include <inttypes.h>
#include "base/fail.h"
#include "attached.h"
#include "lun-internal.h"

#define REPORT_CAPABILITIES 2 /* service action */
#define CAPABILITIES        8 /* bytes of the answer … */
#define PTPL_ACTIVE         1 /* … in byte 3 */

static void
close_lun(void *lun)
{
    qm__lun_close(lun);
}

/* Fills @luns, active paths first, and returns how many those are.  Standby
 * paths accept reservation commands, and must be registered before the target
 * activates them.  A path that answers nothing is left out. */
static guint
collect_paths(const qm_attached *a, bool bare, int64_t deadline,
              GPtrArray *luns, GError **last_error)
{
    guint left = g_strv_length(a->paths), active = 0;

    g_ptr_array_set_size(luns, 0);
    for (char **disk = a->paths; *disk != NULL; disk++, left--) {
        int64_t until = qm__deadline_in(qm__remaining(deadline) / (left + 1));
        bool standby = false;
        qm_lun *lun;

        g_clear_error(last_error);
        if (qm__lun_open_path(a->name, *disk, QM_NEXUS_WRITER, bare, until,
                              &lun, &standby, last_error))
            g_ptr_array_insert(luns, (gint) active++, lun);
        else if (standby && qm__lun_open_path(a->name, *disk, QM_NEXUS_WRITER,
                                              true, until, &lun, NULL, NULL))
            g_ptr_array_add(luns, lun);
    }
    return active;
}

/* One a path; at least one.  Unless @bare, the first one is active. */
static bool
open_paths(const qm_attached *a, bool bare, int64_t deadline,
           GPtrArray **ret_luns, GError **error)
{
    g_autoptr(GPtrArray) luns = g_ptr_array_new_with_free_func(close_lun);
    g_autoptr(GError) why = NULL;

    while (collect_paths(a, bare, deadline, luns, &why) == 0) {
        if (luns->len > 0 && qm__lun_await_active(deadline))
            continue;
        if (why == NULL)
            g_set_error(&why, QM_ERROR, QM_ERROR_IO,
                        "%s: none of its %u paths works", a->name, a->broken);
        return qm__propagate(error, &why);
    }
    *ret_luns = g_steal_pointer(&luns);
    return true;
}

bool
qm__attached_identify(const qm_attached *a, int64_t deadline,
                      qm_lun_info *ret_info, GError **error)
{
    g_autoptr(GPtrArray) luns = NULL;

    if (!open_paths(a, false, deadline, &luns, error))
        return false;
    *ret_info = *qm__lun_info(luns->pdata[0]);
    return true;
}

static bool
read_state(qm_lun *lun, int64_t deadline, qm_attached_state *ret_state,
           GError **error)
{
    g_auto(qm_pr_state) state = {0};

    if (!qm__pr_read(lun, deadline, &state, error))
        return false;
    *ret_state = (qm_attached_state){.holder = state.holder};
    for (guint i = 0; i < state.keys->len; i++) {
        uint64_t key = g_array_index(state.keys, uint64_t, i);

        ret_state->joined += state.holder != 0 && key == state.holder;
        ret_state->foreign |= !qm__key_is_ours(key);
    }
    return true;
}

/* The paths after each other: one that does not answer is no reason. */
bool
qm__attached_look(const qm_attached *a, int64_t deadline,
                  qm_attached_state *ret_state, GError **error)
{
    g_autoptr(GPtrArray) luns = NULL;
    GError *why = NULL;

    if (!open_paths(a, true, deadline, &luns, error))
        return false;
    for (guint i = 0; i < luns->len; i++) {
        int64_t share = qm__remaining(deadline) / (luns->len - i);

        g_clear_error(&why);
        if (read_state(luns->pdata[i], qm__deadline_in(share), ret_state, &why))
            return true;
    }
    return qm__propagate(error, &why);
}

/* --- one path ------------------------------------------------------------ */

/* Lost, or its ALUA state refuses even reservation commands. */
static bool
is_unusable(const qm_lun *lun)
{
    return qm__lun_lost(lun) || lun->shut != 0;
}

static bool
leave(qm_lun *lun, int64_t deadline, GError **error)
{
    lun->key = 0;
    return qm__pr_join(lun, 0, deadline, error);
}

/* Does the target keep the registrations when it loses power? */
static bool
lasts(qm_lun *lun, int64_t deadline, GError **error)
{
    const qm_scsi_request report =
        qm__pr_in_request(REPORT_CAPABILITIES, CAPABILITIES);
    uint8_t buf[CAPABILITIES] = {0};
    qm_scsi_status status;

    if (!qm__scsi_execute(lun, "querying the reservations of", &report, buf,
                          deadline, &status, NULL, error))
        return false;
    if (status.result == QM_SCSI_GOOD && (buf[3] & PTPL_ACTIVE) != 0)
        return true;
    return qm__fail(error, QM_ERROR_UNSUPPORTED,
                    "%s: the target forgets reservations when it loses power",
                    lun->name);
}

/* --- taking -------------------------------------------------------------- */

static void
leave_all(GPtrArray *luns, int64_t deadline)
{
    for (guint i = 0; i < luns->len; i++)
        if (!qm__lun_lost(luns->pdata[i]))
            (void) leave(luns->pdata[i], deadline, NULL);
}

/* Those from @from on, each with its share of the time.  A path that has just
 * failed does not count: it is not registered, and so cannot write. */
static bool
join(GPtrArray *luns, guint from, uint64_t key, int64_t deadline,
     GError **error)
{
    for (guint i = from; i < luns->len; i++) {
        int64_t share = qm__remaining(deadline) / (luns->len - i + 1);
        g_autoptr(GError) why = NULL;

        if (qm__pr_join(luns->pdata[i], key, qm__deadline_in(share), &why) ||
            is_unusable(luns->pdata[i]))
            continue;
        return qm__propagate(error, &why);
    }
    return true;
}

/* By any path that still works: one that fails just now has said nothing. */
static bool
still_holds(GPtrArray *luns, uint64_t key, int64_t deadline, GError **error)
{
    GError *why = NULL;

    for (guint i = 0; i < luns->len; i++) {
        int64_t share = qm__remaining(deadline) / (luns->len - i);
        qm_lun *lun = luns->pdata[i];

        if (qm__lun_lost(lun))
            continue;
        g_clear_error(&why);
        if (qm__pr_verify(lun, key, qm__deadline_in(share), &why))
            return true;
        if (!is_unusable(lun))
            break;
    }
    if (why == NULL)
        g_set_error(&why, QM_ERROR, QM_ERROR_LOST, "all paths were lost");
    return qm__propagate(error, &why);
}

/* Somebody who registers this host's paths, too (fence_scsi, a cluster file
 * system), would lose his own registrations with ours. */
static bool
is_free(const qm_attached *a, qm_lun *lun, int64_t deadline, GError **error)
{
    qm_attached_state state;

    if (!read_state(lun, deadline, &state, error))
        return false;
    if (!state.foreign)
        return true;
    return qm__fail(error, QM_ERROR_FOREIGN,
                    "%s is registered by something that is not quickmig",
                    a->name);
}

bool
qm__attached_take(const qm_attached *a, uint16_t node_id, qm_pr_right right,
                  void *opaque, int64_t deadline, uint64_t *ret_key,
                  GError **error)
{
    g_autoptr(GPtrArray) luns = NULL;
    uint64_t key;

    if (!open_paths(a, false, deadline, &luns, error) ||
        !is_free(a, luns->pdata[0], deadline, error))
        return false;
    if (qm__pr_acquire(luns->pdata[0], node_id, right, opaque, deadline, &key,
                       error) &&
        lasts(luns->pdata[0], deadline, error) &&
        join(luns, 1, key, deadline, error) &&
        still_holds(luns, key, deadline, error)) {
        *ret_key = key;
        return true;
    }
    leave_all(luns, deadline);
    return false;
}

bool
qm__attached_join(const qm_attached *a, uint64_t key, int64_t deadline,
                  GError **error)
{
    g_autoptr(GPtrArray) luns = NULL;

    if (!open_paths(a, true, deadline, &luns, error) ||
        !still_holds(luns, key, deadline, error))
        return false;
    if (join(luns, 0, key, deadline, error) &&
        still_holds(luns, key, deadline, error))
        return true;
    leave_all(luns, deadline);
    return false;
}

bool
qm__attached_leave(const qm_attached *a, int64_t deadline, GError **error)
{
    g_autoptr(GPtrArray) luns = NULL;
    bool ok = true;

    if (!open_paths(a, true, deadline, &luns, error))
        return false;
    for (guint i = 0; i < luns->len; i++)
        ok = leave(luns->pdata[i], deadline, ok ? error : NULL) && ok;
    return ok;
}

/* What cannot be reserved is free. */
bool
qm__attached_free_path(const char *path, uint16_t node_id, int64_t deadline,
                       GError **error)
{
    g_autoptr(qm_attached) a = NULL;
    g_autoptr(GError) why = NULL;
    qm_attached_state state;
    uint64_t key;

    if (!qm__attached_find(path, &a, &why) ||
        !qm__attached_look(a, deadline, &state, &why)) {
        if (g_error_matches(why, QM_ERROR, QM_ERROR_UNSUPPORTED))
            return true;
        return qm__propagate(error, &why);
    }
    return !qm__key_is_ours(state.holder) || state.foreign ||
           (qm__attached_take(a, node_id, qm__pr_always, NULL, deadline, &key,
                              error) &&
            qm__attached_leave(a, deadline, error));
}
