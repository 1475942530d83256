/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A rehearsal's storage.  Files, devices and gated LUNs reach QEMU through
 * stand-ins (virt/disk-stand-in.h); it opens other network disks itself,
 * read-only.
 *
 * Invariant: QEMU gets no image whose header could lead it to another file.  So
 * every chain is spelled out to its end, and it parses only raw and qcow2.
 */
#include "config.h"
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>
#include "base/fail.h"
#include "domain/iscsi/gates.h"
#include "trial.h"
#include "virt/disk-stand-in.h"
#include "base/share.h"
#include "disk/image-header.h"

typedef struct {
    qm_trial *t;
    qm_disk_host host;
    qm_disk *disk;
    unsigned index; /* in the scratch domain */
    bool ended;     /* QEMU gets no further layers */
    GPtrArray *layers;
    guint described; /* the first layers, which the XML names */
} disk_job;

static bool
refuse(GError **error, const char *name, const char *problem)
{
    return qm__fail(error, QM_ERROR_READ_ONLY, "%s: %s", name, problem);
}

/* --- what a read-only open does not show --------------------------------- */

static bool
is_write_protected(const char *path)
{
    int fd, read_only = 0;
    struct stat st;

    if (qm__path_stat(path, &st) < 0 || !S_ISBLK(st.st_mode) ||
        (fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)) < 0)
        return false;
    (void) ioctl(fd, BLKROGET, &read_only); /* else it is writable */
    (void) close(fd);
    return read_only != 0;
}

static bool
check_vault(qm_engine *e, GError **error)
{
    qm_vault_params params = {.url = e->params.vault,
                              .chap_secret = e->vault_secret};
    const char *path = qm__vault_path(e->url);
    qm_vault_space space;

    if (!qm__vault_inspect(&params, qm__engine_call(e, e->t.end), &space,
                           error) ||
        (path != NULL && !qm__trial_check_creatable(path, error)))
        return false;
    return !(space.read_only || (path != NULL && is_write_protected(path))) ||
           refuse(error, params.url, "the LUN is write-protected");
}

bool
qm__trial_check_storage(qm_trial *t, GError **error)
{
    qm_engine *e = t->e;

    if (!check_vault(e, error))
        return qm__fail_prefixed(error, "vault ");
    return qm__disks_need_notes(e, error) && qm__disks_rehearse(e, error);
}

static bool
rejects_direct_io(const char *path)
{
    return qm__path_try_open(path, O_RDONLY | O_DIRECT) < 0 && errno == EINVAL;
}

static bool
check_path(const disk_job *j, const qm_disk *l, GError **error)
{
    bool write = l->use != QM_USE_BACKING;
    struct stat st;

    if (!qm__trial_check_access(j->t, l->path, write, !j->disk->keeps_owner,
                                error))
        return false;
    if (!j->ended && l->type != NULL && qm__path_stat(l->path, &st) == 0 &&
        (S_ISREG(st.st_mode) ? l->device : j->disk->writable && l->file))
        return refuse(error, l->path,
                      S_ISREG(st.st_mode) ? "type='block' needs a block device"
                                          : "type='file' needs a regular file");
    if (write && is_write_protected(l->path))
        return refuse(error, l->path, "the device is write-protected");
    return !j->disk->direct_io || !rejects_direct_io(l->path) ||
           refuse(error, l->path,
                  "its file system lacks the O_DIRECT that this cache mode "
                  "needs");
}

/* --- layers -------------------------------------------------------------- */

static void
complete_chains(void *data)
{
    disk_job *j = data;

    qm__disk_complete_chains(j->layers, &j->host);
}

/* Its source in the boot XML is the socket of a gate that does not run. */
static bool
is_gate(const disk_job *j, const qm_disk *l)
{
    g_autofree char *socket =
        qm__gate_socket(qm__engine_uuid(j->t->e), l->target);

    return qm__gated_disk(j->t->e->dom, l->target) != NULL &&
           g_strcmp0(l->host, socket) == 0;
}

static bool
bypass_gate(const disk_job *j, qm_disk *l, GError **error)
{
    const qm_disk *gated = qm__gated_disk(j->t->e->dom, l->target);

    if (gated == NULL || !is_gate(j, l))
        return true;
    if (!qm_url_parse(gated->url->text, &l->url, error))
        return false;
    g_free(l->url->user);
    g_free(l->url->secret);
    g_free(l->name);

    l->url->user = g_strdup(gated->url->user);
    l->url->secret = g_strdup(gated->url->secret);
    l->name = g_strdup(gated->url->text);
    return true;
}

static bool
read_layers(disk_job *j, GError **error)
{
    bool squashed = false;

    qm__disk_list_chain(j->disk, j->layers);
    j->described = j->layers->len;
    for (guint i = 0; i < j->described; i++) {
        qm_disk *l = j->layers->pdata[i];

        if (!bypass_gate(j, l, error) ||
            !qm__disk_resolve(l, &j->host, error) ||
            (l->path != NULL && !qm__path_responds(l->path, error)))
            return false;
        squashed |= l->path != NULL && qm__path_access(l->path, R_OK) != 0;
    }
    if (squashed)
        qm__trial_as_qemu(j->t, complete_chains, j);
    else
        complete_chains(j);
    return true;
}

typedef struct {
    const qm_disk *layer;
    const qm_disk_host *host;
    qm_open_disk *disk;
    GError **error;
} opening;

static void
open_layer(void *data)
{
    opening *o = data;

    g_clear_pointer(&o->disk, qm__disk_close);
    (void) qm__disk_open(o->layer, o->host, false, &o->disk, o->error);
}

/* @header: QM_DISK_BLOCK bytes.  NULL: @error. */
static qm_open_disk *
read_header(const disk_job *j, const qm_disk *l, uint8_t *header,
            GError **error)
{
    opening o = {l, &j->host, NULL, error};

    open_layer(&o);
    if (o.disk != NULL && !o.disk->readable) /* root_squash */
        qm__trial_as_qemu(j->t, open_layer, &o);
    if (o.disk != NULL &&
        !qm__disk_read(o.disk, 0, header, QM_DISK_BLOCK, error))
        g_clear_pointer(&o.disk, qm__disk_close);
    return o.disk;
}

static bool
serve(disk_job *j, const qm_disk *l, qm_open_disk *disk, bool qcow2,
      qm_scratch_layer at, GError **error)
{
    qm_trial *t = j->t;
    g_autofree char *number = g_strdup_printf("%u", t->stand_ins->len);
    g_autofree char *socket = NULL;
    uint8_t uuid[QM_UUID_LEN];
    qm_stand_in *stand_in;

    qm__scratch_uuid(QM_SCRATCH_REHEARSAL, uuid);
    socket = qm__gate_socket(uuid, number);
    disk->deadline = t->e->t.work;
    if (!qm__stand_in_start(disk, qcow2, socket, t->uid, &stand_in, error))
        return false;
    g_ptr_array_add(t->stand_ins, stand_in);
    qm__scratch_serve_layer(at, socket, l->format);
    g_hash_table_insert(t->names, g_steal_pointer(&socket), g_strdup(l->name));
    return true;
}

static bool
is_layer(const disk_job *j, guint i)
{
    return i < j->layers->len &&
           ((const qm_disk *) j->layers->pdata[i])->depth == i;
}

static bool
open_and_serve(disk_job *j, guint i, GError **error)
{
    g_auto(qm_qcow2_header) h = {0};
    const qm_disk *l = j->layers->pdata[i];
    bool qcow2 = g_strcmp0(l->format, "qcow2") == 0, opaque;
    uint8_t header[QM_DISK_BLOCK];
    qm_open_disk *disk = read_header(j, l, header, error);
    const qm_scratch_layer own = {j->t->scratch, j->index, i};

    if (disk == NULL || j->ended) {
        qm__disk_close(disk);
        return disk != NULL;
    }
    if (qcow2)
        qm__qcow2_parse(header, sizeof header, &h);
    opaque = qcow2 ? h.has_data_file
                   : g_strcmp0(l->format, "raw") != 0 &&
                         (l->format != NULL || i > 0);
    if (!serve(j, l, disk, qcow2 && !opaque, own, error))
        return false;
    if (opaque) {
        qm__scratch_note_inspected(j->t->scratch, "the format of %s", l->name);
        qm__scratch_make_opaque(own);
    } else if (qcow2 && is_layer(j, i + 1)) {
        return true;
    } else if (qcow2 && !l->described && j->t->doubt == NULL && h.has_backing) {
        j->t->doubt = g_strdup_printf(
            "cannot follow the backing file of %s: name it in <backingStore>",
            l->name);
    }
    qm__scratch_end_chain(own);
    j->ended = true;
    return true;
}

static void
leave_to_qemu(disk_job *j, guint i)
{
    const qm_disk *l = j->layers->pdata[i];
    const qm_scratch_layer own = {j->t->scratch, j->index, i};

    if (j->ended)
        return;
    if (i == 0)
        qm__scratch_make_read_only(own);
    if (is_layer(j, i + 1))
        return;
    if (!l->described && g_strcmp0(l->format, "qcow2") == 0)
        qm__scratch_note_inspected(j->t->scratch, "the backing chain of %s",
                                   l->name);
    qm__scratch_end_chain(own);
    j->ended = true;
}

static bool
serve_chain(disk_job *j, GError **error)
{
    for (guint i = 0; i < j->layers->len; i++) {
        const qm_disk *l = j->layers->pdata[i];

        if (i < j->described && l->path == NULL && !is_gate(j, l))
            leave_to_qemu(j, i);
        else if ((l->path != NULL && !check_path(j, l, error)) ||
                 !open_and_serve(j, i, error))
            return false;
    }
    return true;
}

static bool
serve_disk(qm_trial *t, unsigned index, GError **error)
{
    const qm_scratch_layer top = {t->scratch, index, 0};
    g_autoptr(GPtrArray) layers = qm__disks_new();
    g_autoptr(GError) why = NULL;
    disk_job j = {.t = t,
                  .host = qm__engine_disk_host(t->e, t->e->t.end),
                  .disk = t->scratch->disks->pdata[index],
                  .index = index,
                  .layers = layers};

    if (read_layers(&j, &why) && !is_layer(&j, 0)) { /* an empty drive */
        qm__scratch_make_read_only(top);
        qm__scratch_end_chain(top);
        return true;
    }
    if (why == NULL && serve_chain(&j, &why))
        return true;
    if (j.disk->optional &&
        g_error_matches(why, QM_ERROR, QM_ERROR_NOT_FOUND)) {
        qm__scratch_drop_disk(top);
        return true;
    }
    g_propagate_prefixed_error(error, g_steal_pointer(&why),
                               "disk %s: ", j.disk->target);
    return false;
}

bool
qm__trial_serve_disks(qm_trial *t, GError **error)
{
    for (guint i = 0; i < t->scratch->disks->len; i++)
        if (!serve_disk(t, i, error))
            return false;
    return true;
}
