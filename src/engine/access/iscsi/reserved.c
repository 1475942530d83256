/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>
#include "base/fail.h"
#include "base/each.h"
#include "base/runtime.h"
#include "base/timeouts.h"
#include "virt/vm.h"
#include "reserved.h"
#include "storage/scsi/attached.h"
#include "engine/job-record.h"

#define NOTE "reserved"
#define LOOK QM_S /* at one disk, at most */

static void
free_one(gpointer data)
{
    qm_reserved *r = data;

    g_free(r->target);
    g_free(r->path);
    g_free(r);
}

GPtrArray *
qm__reserved_new(void)
{
    return g_ptr_array_new_with_free_func(free_one);
}

void
qm__reserved_add(GPtrArray *all, uint64_t key, const char *target,
                 const char *path)
{
    qm_reserved *r = g_new0(qm_reserved, 1);

    r->key = key;
    r->target = g_strdup(target);
    r->path = g_strdup(path);
    g_ptr_array_add(all, r);
}

/* "KEY TARGET PATH" */
static void
add_line(GPtrArray *all, const char *line)
{
    g_auto(GStrv) part = g_strsplit(line, " ", 3);
    guint64 key;

    if (g_strv_length(part) == 3 &&
        g_ascii_string_to_unsigned(part[0], 16, 1, UINT64_MAX, &key, NULL))
        qm__reserved_add(all, key, part[1], part[2]);
}

GPtrArray *
qm__reserved_read(const uint8_t *uuid)
{
    g_autofree char *path = qm__vm_path(uuid, NOTE);
    GPtrArray *all = qm__reserved_new();
    g_autofree char *text = NULL;
    g_auto(GStrv) lines = NULL;

    if (!g_file_get_contents(path, &text, NULL, NULL))
        return all;
    lines = g_strsplit(text, "\n", -1);
    for (char **line = lines; *line != NULL; line++)
        add_line(all, *line);
    return all;
}

bool
qm__reserved_write(const uint8_t *uuid, const GPtrArray *all, GError **error)
{
    g_autofree char *path = qm__vm_path(uuid, NOTE);
    g_autoptr(GString) text = g_string_new(NULL);

    if (all->len == 0 && (unlink(path) == 0 || errno == ENOENT))
        return true;
    QM_EACH_IN (const qm_reserved, r, all)
        g_string_append_printf(text, "%016" PRIx64 " %s %s\n", r->key,
                               r->target, r->path);
    return g_file_set_contents_full(path, text->str, (gssize) text->len,
                                    G_FILE_SET_CONTENTS_CONSISTENT, 0600,
                                    error);
}

static bool
holds(const qm_reserved *r, int64_t deadline, GError **error)
{
    g_autoptr(qm_attached) a = NULL;
    qm_attached_state state;

    if (!qm__attached_find(r->path, &a, NULL) ||
        !qm__attached_look(a, MIN(qm__deadline_in(LOOK), deadline), &state,
                           NULL) ||
        !qm__key_is_ours(state.holder) ||
        qm__key_node(state.holder) == qm__key_node(r->key))
        return true;
    return qm__fail(error, QM_ERROR_CONFLICT,
                    "disk %s (%s) was taken by node %u", r->target, r->path,
                    qm__key_node(state.holder));
}

bool
qm__reserved_hold(const uint8_t *uuid, int64_t deadline, GError **error)
{
    g_autoptr(GPtrArray) all = qm__reserved_read(uuid);

    for (guint i = 0; i < all->len; i++)
        if (!holds(all->pdata[i], deadline, error))
            return false;
    return true;
}

/* A start takes its disks under the lock, and notes them afterwards. */
bool
qm__reserved_end_stale(const uint8_t *uuid, int64_t deadline, GError **error)
{
    g_autofree char *path = qm__slot_path(uuid, QM_SLOT_GUEST);
    g_autoptr(qm_lock) lock = NULL;

    if (!qm__lock_take(path, "a check of its disks", 0, &lock, error))
        return false;
    if (qm__reserved_hold(uuid, deadline, error))
        return true;
    (void) qm__vm_kill(uuid, QM_KILL_NOT_OWNER);
    return false;
}
