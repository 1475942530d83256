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
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>
#include "domain/domxml-direct.h"
#include "engine-sources.h"
#include "guest/disk-host.h"
#include "storage/reservation.h"
#include "engine-private.h"
#include "base/url.h"

/* Of a device nobody can tell. */
static bool
add_file(GString *proof, const char *path)
{
    struct stat st;

    if (stat(path, &st) != 0 || !S_ISREG(st.st_mode))
        return false;
    g_string_append_printf(proof, "%s%s %" PRIi64 ".%09ld",
                           proof->len > 0 ? "; " : "", path,
                           (int64_t) st.st_mtim.tv_sec, st.st_mtim.tv_nsec);
    return true;
}

/* The path of the disk that the vault's XML names; NULL: it has none. */
static char *
defined_path(qm_engine *e, const char *target)
{
    qm_disk_host host =
        qm__disk_host(e->params.hypervisor, qm__engine_call(e, e->t.end));
    g_autoptr(GPtrArray) named = NULL;
    g_autoptr(GPtrArray) layers = qm__layers_new();
    const qm_source *own;
    qm_layer *top;

    if (!qm__sources_read(e->xml, &named, NULL) ||
        (own = qm__sources_find(named, target)) == NULL ||
        !qm__layers_of_disk(own->disk, target, layers, NULL) ||
        layers->len == 0)
        return NULL;
    top = layers->pdata[0];
    if (top->pool != NULL) /* it stays without a path if this fails */
        (void) host.volume_path(&host, top->pool, top->volume, &top->path,
                                NULL);
    return g_steal_pointer(&top->path);
}

/* The disk that the vault's XML names may lie below or, where it was copied
 * from, beside. */
static bool
add_files(qm_engine *e, const qm_source *source, bool gated, GString *proof)
{
    g_auto(GStrv) below = qm__source_below(source);
    g_autofree char *own = gated ? NULL : defined_path(e, source->target);
    bool ok = gated || own != NULL;

    if (own != NULL && !g_strv_contains((const char *const *) below, own))
        ok = add_file(proof, own);
    for (char **path = below; ok && *path != NULL; path++)
        ok = add_file(proof, *path);
    return ok;
}

static char *
compose(qm_engine *e, const qm_source *source, const qm_disk *disk,
        uint64_t key)
{
    g_autoptr(GString) proof = g_string_new(NULL);

    if (disk != NULL)
        g_string_append_printf(proof, "key %016" PRIx64, key);
    return add_files(e, source, disk != NULL, proof)
               ? g_string_free(g_steal_pointer(&proof), FALSE)
               : NULL;
}

char *
qm__proof_make(qm_engine *e, const qm_source *source)
{
    const qm_disk *disk = qm__gated_disk(e->dom, source->target);
    g_autoptr(GError) ignored = NULL;
    uint64_t key = 0;

    if (source->merging ||
        (disk != NULL &&
         (disk->read_only ||
          !qm__gate_seal(qm__engine_uuid(e), disk->target,
                         qm__engine_call(e, e->t.end), &key, &ignored) ||
          key == 0)))
        return NULL;
    return compose(e, source, disk, key);
}

/* On a nexus that never registers. */
bool
qm__engine_holder(qm_engine *e, const qm_disk *disk, uint64_t *ret_key,
                  GError **error)
{
    int64_t deadline = qm__engine_call(e, e->t.end);
    const char *name = qm__url_secret_name(disk->url);
    qm_lun_params params = {.url = disk->url, .nexus = QM_NEXUS_READER};
    qm_pr_state state = {0};
    g_autoptr(qm_lun) lun = NULL;
    char *secret = NULL;
    bool ok;

    if (disk->url->user != NULL &&
        !qm__vm_secret(e->vm, name, deadline, &secret, error))
        return false;
    params.chap_secret = secret;
    ok = qm__lun_open(&params, deadline, &lun, error) &&
         qm__pr_read(lun, deadline, &state, error);
    qm__secret_free(secret);
    if (ok)
        *ret_key = state.holder;
    qm__pr_state_clear(&state);
    return ok;
}

bool
qm__proof_holds(qm_engine *e, const qm_source *source, bool *ret_holds,
                GError **error)
{
    const qm_disk *disk = qm__gated_disk(e->dom, source->target);
    g_autofree char *now = NULL;
    uint64_t key = 0;

    *ret_holds = false;
    if (source->proof == NULL)
        return true;
    if (disk != NULL && !qm__engine_holder(e, disk, &key, error)) {
        g_prefix_error(error, "disk %s: ", disk->target);
        return false;
    }
    now = compose(e, source, disk, key);
    *ret_holds = g_strcmp0(now, source->proof) == 0;
    return true;
}
