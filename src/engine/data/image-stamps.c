/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A stamp is "BASE OVERLAY LINKED INODE SIZE MTIME", with checksums for the two
 * paths. LINKED is 1 if the overlay's header named a backing file.
 */
#include "config.h"
#include "image-stamps.h"
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include "base/crc32c.h"
#include "base/fs-cache.h"
#include "base/refuse.h"
#include "base/share.h"
#include "disk/disk.h"
#include "disk/image-header.h"
#include "engine/engine-private.h"
#include "vault/vault-storage.h"
#include "vault/vm-disks.h"
#include "domain/iscsi/gates.h"

#define AT_LINKED    18
#define AT_INODE     20
#define INODE_LENGTH 9
#define AT_STATE     (AT_INODE + INODE_LENGTH)

/* "INODE SIZE MTIME"; NULL: it is no file, or cannot be reached.  Nodes may see
 * different inodes. */
static char *
state_of(const qm_disk *layer)
{
    g_autoptr(qm_share) share = NULL;
    struct stat st;

    if (layer->path == NULL)
        return NULL;
    share = qm__share_new(layer->path, QM_SHARE_BRIEFLY);
    qm__fs_revalidate(share, layer->path);
    if (qm__share_fstatat(share, AT_FDCWD, layer->path, &st, 0) != 0 ||
        !S_ISREG(st.st_mode))
        return NULL;
    return g_strdup_printf("%08x %" PRIi64 " %" PRIi64 ".%09ld",
                           (unsigned) st.st_ino, (int64_t) st.st_size,
                           (int64_t) st.st_mtim.tv_sec, st.st_mtim.tv_nsec);
}

/* @overlay NULL: any. */
static char *
key_of(const qm_disk *base, const qm_disk *overlay)
{
    uint32_t sum = qm__crc32c(0, base->path, strlen(base->path));

    return overlay == NULL ? g_strdup_printf("%08x ", sum)
                           : g_strdup_printf("%08x %08x ", sum,
                                             qm__crc32c(0, overlay->path,
                                                        strlen(overlay->path)));
}

static const char *
find(const qm_engine *e, const qm_disk *base, const qm_disk *overlay)
{
    g_autofree char *key = key_of(base, overlay);

    for (char **s = e->sources->data.bases; s != NULL && *s != NULL; s++)
        if (g_str_has_prefix(*s, key) && strlen(*s) > AT_STATE)
            return *s;
    return NULL;
}

/* NULL: @base has none, or one of the two has no path. */
static const qm_disk *
overlay_of(const GPtrArray *layers, const qm_disk *base)
{
    const qm_disk *overlay =
        base->use == QM_USE_BACKING && base->path != NULL
            ? qm__layer_at_depth(layers, base->target, base->depth - 1)
            : NULL;

    return overlay != NULL && overlay->path != NULL && !overlay->transient
               ? overlay
               : NULL;
}

/* '1', '0', or '?' if its header cannot be read. */
static char
is_linked(qm_engine *e, const qm_disk *overlay)
{
    qm_disk_host host = qm__engine_disk_host(e, e->t.end);
    g_autofree uint8_t *data = g_malloc(QM_IMAGE_HEADER_SIZE);
    g_autoptr(qm_open_disk) disk = NULL;
    g_auto(qm_qcow2_header) header = {0};

    if (qm__disk_open(overlay, &host, false, &disk, NULL) && disk->readable &&
        qm__disk_read(disk, 0, data, QM_IMAGE_HEADER_SIZE, NULL))
        qm__qcow2_parse(data, QM_IMAGE_HEADER_SIZE, &header);
    return !header.qcow2 ? '?' : header.has_backing ? '1' : '0';
}

/* Nodes may have their own copies of a template, each with its own time. */
static bool
is_shared(qm_engine *e, const qm_disk *base)
{
    const qm_disk alone = {.path = base->path, .local = true};

    return qm__engine_place_of(e, &alone) == QM_SOURCE_SHARED;
}

/* QEMU changes a base in place, and keeps using one that was renamed over. */
static bool
is_replaced(const qm_engine *e, const char *stamp, const char *state)
{
    return stamp != NULL && e->sources->looked == e->record.generation &&
           strncmp(stamp + AT_INODE, state, INODE_LENGTH) != 0;
}

GStrv
qm__stamps_take(qm_engine *e, const GPtrArray *layers, bool keep)
{
    GPtrArray *stamps = g_ptr_array_new();

    QM_EACH_IN (const qm_disk, base, layers) {
        const qm_disk *overlay = overlay_of(layers, base);
        g_autofree char *key = NULL, *state = NULL;
        const char *old;

        if (overlay == NULL || !is_shared(e, base))
            continue;
        key = key_of(base, overlay);
        old = find(e, base, overlay);
        if ((old == NULL || !keep) && (state = state_of(base)) != NULL &&
            !is_replaced(e, old, state))
            g_ptr_array_add(stamps,
                            g_strdup_printf("%s%c %s", key,
                                            old != NULL ? old[AT_LINKED]
                                                        : is_linked(e, overlay),
                                            state));
        else if (old != NULL)
            g_ptr_array_add(stamps, g_strdup(old));
    }
    g_ptr_array_add(stamps, NULL);
    return (GStrv) g_ptr_array_free(stamps, stamps->len == 1);
}

/* An older release may have run the VM without updating them. */
static bool
are_current(const qm_engine *e)
{
    return e->sources->data.bases != NULL && !e->sources->data.rewriting &&
           e->sources->generation >= e->record.generation;
}

bool
qm__stamps_check(qm_engine *e, GError **error)
{
    g_autoptr(GPtrArray) layers = NULL;

    if (!are_current(e))
        return true;
    if (!qm__engine_layers(e, NULL, &layers, error))
        return false;
    QM_EACH_IN (const qm_disk, base, layers) {
        const qm_disk *overlay = overlay_of(layers, base);
        const char *stamp = overlay != NULL ? find(e, base, overlay) : NULL;
        g_autofree char *state = stamp != NULL ? state_of(base) : NULL;

        if (state != NULL &&
            strcmp(state + INODE_LENGTH, stamp + AT_STATE) != 0)
            return qm__refuse(
                error,
                "disk %s: the base image %s has changed under the overlay %s: "
                "use quickmig restore, or make the base the disk's source with "
                "quickmig edit; if they still match: quickmig vault edit %s "
                "--noted-disks",
                base->target, base->path, overlay->path, e->dom->name);
    }
    return true;
}

void
qm__stamps_accept(qm_source_note *note, uint64_t generation)
{
    note->ended = generation;
    QM_EACH_IN (qm_disk, s, note->disks) {
        g_clear_pointer(&s->proof, g_free);
        g_clear_pointer(&s->sample, g_free);
    }
    g_clear_pointer(&note->data.bases, g_strfreev);
    note->data.rewriting = false;
}

/* Does the definition name an image that has left the chain under @top? */
static bool
is_merged(qm_engine *e, const GPtrArray *live, const qm_disk *top)
{
    g_autofree char *path = qm__engine_defined_path(e, top->target);
    g_autoptr(qm_disk) defined = qm__disk_named(e->xml, top->target);

    if (path == NULL || defined == NULL)
        return false;
    if (strcmp(path, top->path) != 0)
        return qm__layer_with_path(live, top->target, path) == NULL &&
               find(e, top, NULL) != NULL;
    for (const qm_disk *l = defined->backing; l != NULL; l = l->backing)
        if (l->path != NULL &&
            qm__layer_with_path(live, top->target, l->path) == NULL)
            return true;
    return false;
}

bool
qm__stamps_follow_merges(qm_engine *e, const GPtrArray *live, GError **error)
{
    for (guint i = 0; e->sources->data.bases != NULL && i < live->len; i++) {
        const qm_disk *top = live->pdata[i];

        if (top->depth == 0 && top->path != NULL && !top->merging &&
            is_merged(e, live, top) &&
            !qm__engine_define_source(e, top->target, top->path, top->format,
                                      error))
            return false;
    }
    return true;
}

/* --- top images ----------------------------------------------------------- */

static char *
stamp_tops(const GPtrArray *layers)
{
    g_autoptr(GString) all = g_string_new(NULL);

    QM_EACH_IN (const qm_disk, l, layers) {
        g_autofree char *state =
            l->use == QM_USE_EXCLUSIVE ? state_of(l) : NULL;

        g_string_append(all, state != NULL ? state + INODE_LENGTH : "");
    }
    return g_compute_checksum_for_string(G_CHECKSUM_SHA256, all->str, -1);
}

/* An older copy of an image may have a bitmap of the same name, and libvirt
 * would make a wrong increment from it. */
void
qm__stamps_seal(qm_engine *e)
{
    g_autoptr(GPtrArray) layers = NULL;
    g_autoptr(GError) why = NULL;

    if (!qm__vault_acquired(e->vault) || e->record.target.id != 0 ||
        e->dom == NULL || e->sources->checkpoints[0] == NULL ||
        e->sources->data.tops != NULL ||
        !qm__engine_layers(e, NULL, &layers, NULL))
        return;
    e->sources->data.tops = stamp_tops(layers);
    if (!qm__sources_write(e, e->sources, &why))
        qm__engine_report(e, "disks", "%s", why->message);
}

static bool
check_tops(qm_engine *e, const GPtrArray *layers, GError **error)
{
    g_autofree char *now = stamp_tops(layers);

    if (e->sources->data.tops == NULL || e->sources->checkpoints[0] == NULL ||
        strcmp(now, e->sources->data.tops) == 0)
        return true;
    g_strfreev(e->sources->checkpoints);
    e->sources->checkpoints = g_new0(char *, 1);
    qm__engine_add_history(e, "the next backup must be a full one: an image "
                              "was changed while the VM was off");
    return qm__sources_write(e, e->sources, error);
}

/* libvirt would put the recorded base under a restored image, where it shows
 * through the holes. */
bool
qm__stamps_follow_images(qm_engine *e, GError **error)
{
    g_autoptr(GPtrArray) layers = NULL;

    if (e->sources->data.tops == NULL && !are_current(e))
        return true;
    if (!qm__engine_layers(e, NULL, &layers, error) ||
        !check_tops(e, layers, error))
        return false;
    QM_EACH_IN (const qm_disk, base, layers) {
        const qm_disk *top = overlay_of(layers, base);
        const char *stamp =
            top != NULL && top->depth == 0 ? find(e, base, top) : NULL;

        if (stamp == NULL || stamp[AT_LINKED] != '1' ||
            is_linked(e, top) != '0' ||
            qm__gated_disk(e->dom, top->target) != NULL)
            continue;
        qm__engine_add_history(e, "%s no longer has a base image", top->path);
        if (!qm__engine_define_source(e, top->target, top->path, top->format,
                                      error))
            return false;
    }
    return true;
}
