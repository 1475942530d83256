/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What the operations check before they touch the guest.
 */
#include "config.h"
#include <string.h>
#include <sys/statfs.h>
#include "session.h"
#include "base/share-files.h"
#include "base/share.h"
#include "base/units.h"
#include "domain/edit/disk-edit.h"
#include "engine/definition/disk-sources.h"
#include "ops/cluster/storage-owner.h"
#include "vault/vm-disks.h"
#include "virt/vm-busy.h"
#include "engine/data/image-stamps.h"

bool
qm__layer_is_file(const qm_disk *l)
{
    struct stat st;

    return l->path != NULL && !l->device &&
           (qm__path_stat(l->path, &st) == 0
                ? S_ISREG(st.st_mode)
                : !g_str_has_prefix(l->path, "/dev/"));
}

/* NULL: nothing. */
static const char *
find_obstacle(const qm_disk *l, bool only_files)
{
    bool file = qm__layer_is_file(l);

    if (only_files && !file)
        return "is not a file";
    if (l->encrypted)
        return "is encrypted";
    if (l->shareable || l->transient || l->sliced)
        return "is shareable, transient or a slice";
    if (l->depth > 0 && l->use != QM_USE_BACKING)
        return "has an external data file";
    if (l->depth == 0 && file && g_strcmp0(l->format, "qcow2") != 0 &&
        g_strcmp0(l->format, "raw") != 0)
        return "is declared neither as qcow2 nor as raw";
    return NULL;
}

/* A layer that quickmig cannot open is not among the session's. */
static bool
check_disks(const qm_session *s, bool only_files, const char *alternative,
            GError **error)
{
    g_autoptr(GPtrArray) all = NULL;

    if (!qm__disks_parse(s->xml, &all, error))
        return false;
    QM_EACH_IN (const qm_disk, d, all)
        for (const qm_disk *l = d; d->writable && !d->drive && l != NULL;
             l = l->backing)
            if (qm__layer_at_depth(s->layers, d->target, l->depth) == NULL)
                return qm__refuse(
                    error, "disk %s of %s is %s: %s", d->target, s->name,
                    only_files ? "not a file" : "served outside of QEMU",
                    alternative);
    QM_EACH_IN (const qm_disk, l, s->layers) {
        const char *obstacle = find_obstacle(l, only_files);

        if (obstacle != NULL)
            return qm__refuse(error, "disk %s of %s %s: %s", l->target, s->name,
                              obstacle, alternative);
    }
    return s->disks->len > 0 ||
           qm__refuse(error, "%s has no writable disk", s->name);
}

bool
qm__session_need_files(const qm_session *s, const char *alternative,
                       GError **error)
{
    return check_disks(s, true, alternative, error);
}

bool
qm__session_need_plain_disks(const qm_session *s, const char *alternative,
                             GError **error)
{
    return check_disks(s, false, alternative, error);
}

bool
qm__session_need_sound_disks(qm_session *s, GError **error)
{
    g_autofree char *job = NULL;

    if (!s->running)
        return qm__journal_can_run(qm__session_note(s)->data.journal, error) &&
               qm__sources_are_sound(s->local.engine, error);
    return qm__vm_busy(s->vm, qm__op_deadline(s->ctx), &job, error) &&
           (job == NULL ||
            qm__refuse(error, "%s of %s is in progress: try again afterwards",
                       job, s->name)) &&
           qm__stamps_check(s->local.engine, error);
}

bool
qm__session_need_defined_disks(qm_session *s, GError **error)
{
    return !s->running || qm__session_note(s)->added->len == 0 ||
           qm__refuse(error,
                      "%s has a disk that its definition lacks: first run "
                      "quickmig vault edit %s --from-running",
                      s->name, s->name);
}

bool
qm__session_need_own(const qm_session *s, const qm_disk *layer, GError **error)
{
    g_autofree char *xml =
        qm__disk_set_file(s->definition, layer->target, layer->path, "raw");

    return qm__check_owner(s->ctx, xml, NULL, false, error);
}

bool
qm__need_space(const char *path, uint64_t bytes, GError **error)
{
    g_autofree char *dir = g_path_get_dirname(path), *has = NULL, *needs = NULL;
    struct statfs fs;
    uint64_t available;

    if (qm__path_statfs(dir, &fs) != 0)
        return qm__refuse(error, "cannot use %s: %s", dir, g_strerror(errno));
    available = qm__space_available(&fs);
    if (available >= bytes)
        return true;
    has = qm__bytes(available);
    needs = qm__bytes(bytes);
    return qm__fail(error, QM_ERROR_NO_SPACE,
                    "%s has %s free, and about %s are needed", dir, has, needs);
}

uint64_t
qm__session_disk_bytes(const qm_session *s, const char *target)
{
    const qm_disk *l;
    uint64_t bytes = 0;
    struct stat st;

    for (unsigned depth = 0;
         (l = qm__layer_at_depth(s->layers, target, depth)) != NULL; depth++)
        if (l->path != NULL && qm__path_stat(l->path, &st) == 0)
            bytes += (uint64_t) st.st_blocks * 512;
    return bytes;
}

char *
qm__session_images(const qm_session *s)
{
    guint sum = 0; /* their order depends on whether the VM runs */

    QM_EACH_IN (const qm_disk, l, s->layers)
        sum += g_str_hash(l->target) *
               g_str_hash(l->path != NULL ? l->path : l->name);
    return g_strdup_printf("%u %u", s->layers->len, sum);
}

/* libvirt changes the ctime of a backing file whenever it grants access to it.
 */
bool
qm__layers_stamp(const GPtrArray *layers, char **ret, GError **error)
{
    g_autoptr(GString) text = g_string_new(NULL);

    QM_EACH_IN (const qm_disk, l, layers) {
        struct stat st;
        const struct timespec *time = l->depth == 0 ? &st.st_ctim : &st.st_mtim;

        if (!qm__file_stat(l->path, &st, error))
            return false;
        g_string_append_printf(text, "%s %jd %jd %jd.%ld\n", l->path,
                               (intmax_t) st.st_size, (intmax_t) st.st_mtime,
                               (intmax_t) time->tv_sec, time->tv_nsec);
    }
    *ret = g_string_free(g_steal_pointer(&text), FALSE);
    return true;
}
