/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * An image that lies on others is read where qemu-img says that its data is: it
 * needs no room for a copy, and no process between it and the link.
 */
#include "config.h"
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>
#include <json-glib/json-glib.h>
#include "base/fail.h"
#include "base/refuse.h"
#include "base/json-walk.h"
#include "base/spawn.h"
#include "base/timeouts.h"
#include "disk/image-header.h"
#include "reader.h"

#define LOOK (600 * QM_S) /* at a large image */
#define HOLE (-1)

/* Of an image: the data of [at, at + length) is in @file at @offset. */
typedef struct {
    uint64_t at, length, offset;
    int file; /* HOLE, or an index of files */
} extent;

struct send_reader {
    uint64_t size;
    GArray *files;   /* int: descriptors */
    GArray *extents; /* NULL: the first file as it is */
    guint last;      /* extent that was read last */
    char *path;
    char *backing;  /* see send_reader_rebase(); NULL: unchanged */
    uint64_t limit; /* see send_reader_limit() */
    /* Of a volume: */
    const send_host *host;
    virStreamPtr stream;
};

uint64_t
send_reader_size(const send_reader *r)
{
    return r->size;
}

void
send_reader_rebase(send_reader *r, const char *path)
{
    r->backing = g_strdup(path);
}

void
send_reader_limit(send_reader *r, uint64_t length)
{
    r->limit = length;
}

void
send_reader_close(send_reader *r)
{
    if (r == NULL)
        return;
    for (guint i = 0; i < r->files->len; i++)
        (void) close(g_array_index(r->files, int, i));
    g_array_unref(r->files);
    g_clear_pointer(&r->extents, g_array_unref);
    if (r->stream != NULL) {
        (void) virStreamAbort(r->stream); /* nothing, when it was read */
        (void) virStreamFree(r->stream);
    }
    g_free(r->path);
    g_free(r->backing);
    g_free(r);
}

static bool
cannot_read(const send_reader *r, GError **error)
{
    return qm__fail(error, QM_ERROR_IO, "reading %s: %s", r->path,
                    errno != 0 ? g_strerror(errno) : "it was truncated");
}

static bool
add_file(send_reader *r, const char *path, GError **error)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);

    if (fd < 0)
        return cannot_read(r, error);
    g_array_append_val(r->files, fd);
    return true;
}

/* --- images -------------------------------------------------------------- */

static bool
ask_qemu_img(const send_reader *r, const char *command, const char *more,
             const char *format, JsonNode **ret, GError **error)
{
    const char *const argv[] = {"qemu-img", command, "--output=json",
                                "-U",       "-f",    format,
                                r->path,    more,    NULL};
    g_autofree char *out = NULL, *text = NULL;
    int code;

    if (!qm__spawn(argv, qm__deadline_in(LOOK), &code, &out, &text, error))
        return false;
    if (code != 0)
        return qm__spawn_failed("qemu-img", "inspect a disk", code, text,
                                error);
    *ret = json_from_string(out, NULL);
    if (*ret != NULL && JSON_NODE_HOLDS_ARRAY(*ret))
        return true;
    return qm__fail(error, QM_ERROR_UNSUPPORTED,
                    "cannot parse qemu-img's output for %s", r->path);
}

/* The image and those that it lies on, in their order. */
static bool
open_chain(send_reader *r, const char *format, GError **error)
{
    g_autoptr(JsonNode) all = NULL;
    JsonNode *one;

    if (!ask_qemu_img(r, "info", "--backing-chain", format, &all, error))
        return false;
    r->size =
        (uint64_t) qm__json_number_of(qm__json_element(all, 0), "virtual-size");
    for (guint i = 0; (one = qm__json_element(all, i)) != NULL; i++)
        if (!add_file(r, qm__json_text_of(one, "filename"), error))
            return false;
    return r->files->len > 0 || cannot_read(r, error);
}

static bool
add_extent(send_reader *r, JsonNode *one, GError **error)
{
    int64_t depth = qm__json_number_of(one, "depth");
    extent e = {.at = (uint64_t) qm__json_number_of(one, "start"),
                .length = (uint64_t) qm__json_number_of(one, "length"),
                .offset = (uint64_t) qm__json_number_of(one, "offset"),
                .file = (int) depth};
    bool data = qm__json_flag_of(one, "data") && !qm__json_flag_of(one, "zero");

    if (!data) {
        e.file = HOLE;
    } else if (qm__json_member(one, "offset") == NULL || depth < 0 ||
               depth >= r->files->len) {
        return qm__refuse(
            error,
            "%s, or a backing file, is compressed or encrypted: flatten them "
            "into one file first (virsh blockpull, or qemu-img convert)",
            r->path);
    }
    g_array_append_val(r->extents, e);
    return true;
}

static bool
read_map(send_reader *r, const char *format, GError **error)
{
    g_autoptr(JsonNode) all = NULL;
    JsonNode *one;

    if (!ask_qemu_img(r, "map", NULL, format, &all, error))
        return false;
    r->extents = g_array_new(FALSE, FALSE, sizeof(extent));
    for (guint i = 0; (one = qm__json_element(all, i)) != NULL; i++)
        if (!add_extent(r, one, error))
            return false;
    return true;
}

/* --- opening ------------------------------------------------------------- */

static send_reader *
new_reader(const char *path)
{
    send_reader *r = g_new0(send_reader, 1);

    r->files = g_array_new(FALSE, FALSE, sizeof(int));
    r->path = g_strdup(path);
    r->limit = UINT64_MAX;
    return r;
}

bool
send_reader_file(const char *path, bool flat, const char *format,
                 send_reader **ret, GError **error)
{
    g_autoptr(send_reader) r = new_reader(path);

    errno = 0;
    if (flat) {
        if (!open_chain(r, format, error) || !read_map(r, format, error))
            return false;
    } else {
        off_t size;

        if (!add_file(r, path, error))
            return false;
        size = lseek(g_array_index(r->files, int, 0), 0, SEEK_END);
        if (size < 0)
            return cannot_read(r, error);
        r->size = (uint64_t) size;
    }
    *ret = g_steal_pointer(&r);
    return true;
}

bool
send_reader_volume(const send_host *host, virStorageVolPtr volume,
                   uint64_t size, send_reader **ret, GError **error)
{
    g_autoptr(send_reader) r = new_reader(virStorageVolGetName(volume));

    r->host = host;
    r->size = size;
    r->stream = virStreamNew(host->conn, 0);
    if (r->stream == NULL ||
        virStorageVolDownload(volume, r->stream, 0, 0,
                              VIR_STORAGE_VOL_DOWNLOAD_SPARSE_STREAM) < 0)
        return send_failed(host, "opening a volume", error);
    *ret = g_steal_pointer(&r);
    return true;
}

/* --- reading ------------------------------------------------------------- */

static bool
read_data(const send_reader *r, int fd, uint64_t from, uint64_t length,
          char *buf, uint64_t *ret, GError **error)
{
    ssize_t n;

    errno = 0;
    n = pread(fd, buf, (size_t) MIN(length, SEND_PIECE), (off_t) from);
    if (n <= 0)
        return cannot_read(r, error);
    *ret = (uint64_t) n;
    return true;
}

static bool
next_of_file(const send_reader *r, uint64_t at, char *buf, uint64_t *ret,
             bool *ret_hole, GError **error)
{
    int fd = g_array_index(r->files, int, 0);
    off_t data = lseek(fd, (off_t) at, SEEK_DATA);

    if (data < 0 && errno == EINVAL)
        data = (off_t) at; /* a device knows of no holes */
    if (data < 0 && errno != ENXIO)
        return cannot_read(r, error);
    if (data < 0 || (uint64_t) data > r->size)
        data = (off_t) r->size;
    *ret_hole = (uint64_t) data > at;
    if (*ret_hole) {
        *ret = (uint64_t) data - at;
        return true;
    }
    return read_data(r, fd, at, r->size - at, buf, ret, error);
}

/* Mostly the extent of the last time, or the one after it. */
static const extent *
find_extent(send_reader *r, uint64_t at)
{
    for (guint n = 0; n < r->extents->len; n++) {
        guint i = (r->last + n) % r->extents->len;
        const extent *e = &g_array_index(r->extents, extent, i);

        if (at >= e->at && at - e->at < e->length) {
            r->last = i;
            return e;
        }
    }
    return NULL;
}

static bool
next_of_image(send_reader *r, uint64_t at, char *buf, uint64_t *ret,
              bool *ret_hole, GError **error)
{
    const extent *e = find_extent(r, at);
    uint64_t skip = e != NULL ? at - e->at : 0;

    *ret_hole = e == NULL || e->file == HOLE;
    if (e == NULL)
        *ret = r->size - at;
    else if (e->file == HOLE)
        *ret = e->length - skip;
    else
        return read_data(r, g_array_index(r->files, int, (guint) e->file),
                         e->offset + skip, e->length - skip, buf, ret, error);
    return true;
}

static bool
next_of_volume(const send_reader *r, char *buf, uint64_t at, uint64_t *ret,
               bool *ret_hole, GError **error)
{
    long long hole = 0;
    int n = virStreamRecvFlags(r->stream, buf, SEND_PIECE,
                               VIR_STREAM_RECV_STOP_AT_HOLE);

    *ret_hole = n == -3;
    if (n == -3 && virStreamRecvHole(r->stream, &hole, 0) < 0)
        n = -1;
    if (n == -1 || n == -2)
        return send_failed(r->host, "reading a volume", error);
    if (n == 0) { /* what is behind its end */
        *ret_hole = true;
        hole = (long long) (r->size - at);
    }
    *ret = *ret_hole ? (uint64_t) hole : (uint64_t) n;
    return true;
}

bool
send_reader_next(send_reader *r, uint64_t at, char *buf, uint64_t *ret_length,
                 bool *ret_hole, GError **error)
{
    uint64_t length;
    bool ok;

    if (at >= r->limit) {
        *ret_hole = true;
        *ret_length = r->size - at;
        return true;
    }
    ok = r->stream != NULL
             ? next_of_volume(r, buf, at, &length, ret_hole, error)
         : r->extents != NULL
             ? next_of_image(r, at, buf, &length, ret_hole, error)
             : next_of_file(r, at, buf, &length, ret_hole, error);
    if (!ok)
        return false;
    if (at == 0 && r->backing != NULL &&
        (*ret_hole ||
         !qm__qcow2_set_backing((uint8_t *) buf, (size_t) length, r->backing)))
        return qm__fail(
            error, QM_ERROR_REFUSED,
            "the header of %s has no space for the backing file name %s",
            r->path, r->backing);
    *ret_length = MIN(length, MIN(r->size, r->limit) - at);
    return true;
}
