/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A snapshot can be merged back at any moment: then the guest writes to the
 * disk below again, and the snapshot's file, which may still be there, is old.
 * To boot from it would mix blocks of two times.  So a node's death leaves the
 * question which of them is the newest.
 *
 * The answer lies in what is below: as long as the guest writes to the
 * snapshot, nothing writes there.  A LUN behind a gate shows that by its
 * reservation's key, since a sealed gate takes another one before it lets a
 * write through.  A file shows it by its time.
 *
 * An overlay is also useless once its base was restored from a backup.  That
 * leaves a LUN's key as it is, so a sample of its content is kept as well.
 */
#include "config.h"
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include "base/fail.h"
#include "base/fs-cache.h"
#include "base/mounts.h"
#include "disk/fingerprint.h"
#include "domain/iscsi/gates.h"
#include "disk-sources.h"
#include "virt/disk-host.h"
#include "engine/engine-private.h"
#include "engine/data/disk-state.h"
#include "engine/access/iscsi/gate-client.h"

#define SAMPLE_TIME (3 * QM_S) /* it delays recording the overlay */

/* Of a device nobody can tell.  Sets @outage only if the file's server hangs.
 */
static bool
add_file(GString *proof, const char *path, GError **outage)
{
    g_autoptr(qm_share) share = qm__share_new(path, QM_SHARE_BRIEFLY);
    struct stat st;

    qm__fs_revalidate(share, path);
    if (qm__share_fstatat(share, AT_FDCWD, path, &st, 0) != 0)
        return errno == ETIMEDOUT &&
               qm__share_failed(share, "cannot check", path, outage);
    if (!S_ISREG(st.st_mode))
        return false;
    g_string_append_printf(proof, "%s%s %" PRIi64 ".%09ld",
                           proof->len > 0 ? "; " : "", path,
                           (int64_t) st.st_mtim.tv_sec, st.st_mtim.tv_nsec);
    return true;
}

/* Each node may have its own copy of a template.  The time of this node's copy
 * cannot be compared with one that another node recorded. */
static bool
is_other_copy(qm_engine *e, const qm_disk *source, char *path)
{
    const qm_disk alone = {.path = path, .local = true};
    g_autoptr(qm_mount) remote = qm__remote_mount(path);

    return source->place == QM_SOURCE_SHARED && remote == NULL &&
           e->sources->node_id != qm__cluster_self(e->cluster)->id &&
           qm__engine_place_of(e, &alone) == QM_SOURCE_HOST;
}

/* Takes the entry for @path from @recorded.  False: they differ before it. */
static bool
add_recorded(GString *proof, const char *path, const char *recorded)
{
    g_string_append_printf(proof, "%s%s ", proof->len > 0 ? "; " : "", path);
    if (!g_str_has_prefix(recorded, proof->str))
        return false;
    recorded += proof->len;
    g_string_append_len(proof, recorded, (gssize) strcspn(recorded, ";"));
    return true;
}

/* The disk that the vault's XML names may lie below or, where it was copied
 * from, beside.  @recorded: the proof that the result will be compared with;
 * NULL: none. */
static bool
add_files(qm_engine *e, const qm_disk *source, bool gated, const char *recorded,
          GString *proof, GError **outage)
{
    g_auto(GStrv) below = qm__source_below(source);
    g_autofree char *own =
        gated ? NULL : qm__engine_defined_path(e, source->target);
    bool ok = gated || own != NULL;

    if (own != NULL && !g_strv_contains((const char *const *) below, own))
        ok = add_file(proof, own, outage);
    for (char **path = below; ok && *path != NULL; path++)
        ok = recorded != NULL && is_other_copy(e, source, *path)
                 ? add_recorded(proof, *path, recorded)
                 : add_file(proof, *path, outage);
    return ok;
}

static char *
compose(qm_engine *e, const qm_disk *source, const qm_disk *disk, uint64_t key,
        const char *recorded, GError **outage)
{
    g_autoptr(GString) proof = g_string_new(NULL);

    if (disk != NULL)
        g_string_append_printf(proof, "key %016" PRIx64, key);
    return add_files(e, source, disk != NULL, recorded, proof, outage)
               ? g_string_free(g_steal_pointer(&proof), FALSE)
               : NULL;
}

char *
qm__proof_make(qm_engine *e, const qm_disk *source)
{
    const qm_disk *disk = qm__gated_disk(e->dom, source->target);
    const qm_disk *was = qm__disks_find(e->sources->disks, source->target);
    g_autoptr(GError) ignored = NULL, outage = NULL;
    char *proof;
    uint64_t key = 0;

    if (source->merging ||
        (disk != NULL &&
         (disk->read_only ||
          !qm__gate_seal(qm__engine_uuid(e), disk->target,
                         qm__engine_call(e, e->t.end), &key, &ignored) ||
          key == 0)))
        return NULL;
    proof = compose(e, source, disk, key, NULL, &outage);
    /* An earlier proof is safe: it holds only if nothing has changed since. */
    if (outage != NULL && was != NULL &&
        strcmp(was->chain_xml, source->chain_xml) == 0)
        return g_strdup(was->proof);
    return proof;
}

bool
qm__proof_holds(qm_engine *e, const qm_disk *source, bool *ret_holds,
                GError **error)
{
    const qm_disk *disk = qm__gated_disk(e->dom, source->target);
    g_autofree char *now = NULL;
    GError *outage = NULL;
    uint64_t key = 0;

    *ret_holds = false;
    if (source->proof == NULL)
        return true;
    if (disk != NULL && !qm__engine_holder(e, disk, &key, error))
        return qm__fail_prefixed(error, "disk %s: ", disk->target);
    now = compose(e, source, disk, key, source->proof, &outage);
    if (outage != NULL)
        return qm__propagate(error, &outage);
    *ret_holds = g_strcmp0(now, source->proof) == 0;
    return true;
}

/* --- a base that was restored -------------------------------------------- */

char *
qm__proof_sample(qm_engine *e, const qm_disk *source)
{
    const qm_disk *was = qm__disks_find(e->sources->disks, source->target);
    const qm_disk *disk = qm__gated_disk(e->dom, source->target);
    qm_disk_host host = qm__disk_host(
        e->params.hypervisor, MIN(qm__deadline_in(SAMPLE_TIME), e->t.end));
    g_autofree char *hash = NULL;
    qm_fingerprint print = {0};

    if (disk == NULL || !source->snapshot || source->proof == NULL)
        return NULL;
    if (was != NULL && was->sample != NULL &&
        g_strcmp0(was->proof, source->proof) == 0)
        return g_strdup(was->sample);
    if (!qm__fingerprint_take(disk, &host, &print, NULL))
        return NULL; /* the next monitor tries again */
    hash = g_base64_encode(print.hash, sizeof print.hash);
    return g_strdup_printf("%" PRIu64 ":%s", print.size, hash);
}

static bool
find_changed_lun(qm_engine *e, const qm_disk *source, char **ret_name,
                 GError **error)
{
    const qm_disk *disk = qm__gated_disk(e->dom, source->target);
    qm_disk_host host = qm__engine_disk_host(e, e->t.end);
    qm_fingerprint print = {.sampled = true};
    g_autofree guchar *hash = NULL;
    g_autoptr(GError) why = NULL;
    gsize length;
    char *rest;

    if (disk == NULL || source->sample == NULL)
        return true;
    print.size = g_ascii_strtoull(source->sample, &rest, 10);
    hash = g_base64_decode(rest + (*rest == ':'), &length);
    memcpy(print.hash, hash, MIN(length, sizeof print.hash));
    if (qm__fingerprint_check(disk, &host, &print, true, &why))
        return true;
    if (!g_error_matches(why, QM_ERROR, QM_ERROR_MISMATCH))
        return qm__propagate(error, &why);
    *ret_name = g_strdup(disk->name);
    return true;
}

/* A missing file is left to the start, which waits for its storage. */
static bool
check_file(const qm_disk *source, const char *path, char **ret_changed,
           GError **error)
{
    g_autoptr(GString) now = g_string_new(NULL);
    GError *outage = NULL;

    if (add_file(now, path, &outage) && strstr(source->proof, now->str) == NULL)
        *ret_changed = g_strdup(path);
    return outage == NULL || qm__propagate(error, &outage);
}

bool
qm__proof_changed_base(qm_engine *e, const qm_disk *source, char **ret_name,
                       GError **error)
{
    g_auto(GStrv) below = qm__source_below(source);
    g_autofree char *own = NULL; /* a pool's volume is not in @below */

    *ret_name = NULL;
    if (source->proof == NULL)
        return true;
    own = source->snapshot ? qm__engine_defined_path(e, source->target) : NULL;
    if (own != NULL && !check_file(source, own, ret_name, error))
        return false;
    for (char **path = below; *ret_name == NULL && *path != NULL; path++)
        if (!is_other_copy(e, source, *path) &&
            !check_file(source, *path, ret_name, error))
            return false;
    return *ret_name != NULL || find_changed_lun(e, source, ret_name, error);
}
