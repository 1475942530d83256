/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Invariant: nothing is left changed on the source host.  A temporary storage
 * pool that is needed to read a file is removed again.
 */
#include "config.h"
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>
#include "base/fail.h"
#include "base/fd.h"
#include "virt/descriptions.h"
#include "source-file.h"
#include "volume.h"

void
send_file_clear(send_file *file)
{
    g_free(file->identity);
    g_free(file->data);
    *file = (send_file){0};
}

static bool
local_failure(const char *path, int code, GError **error)
{
    return qm__fail(error,
                    code == ENOENT || code == ENOTDIR || code == ENOTBLK
                        ? QM_ERROR_NOT_FOUND
                        : QM_ERROR_IO,
                    "cannot read %s: %s", path, g_strerror(code));
}

static bool
read_local(const char *path, uint64_t offset, size_t length, send_file *file,
           GError **error)
{
    struct stat st;
    ssize_t n;
    off_t end;
    g_auto(qm_fd) fd = -1;

    if (stat(path, &st) < 0)
        return local_failure(path, errno, error);
    if (!S_ISREG(st.st_mode) && !S_ISBLK(st.st_mode))
        return local_failure(path, ENOTBLK, error);
    file->identity =
        S_ISBLK(st.st_mode)
            ? g_strdup_printf("device %ju", (uintmax_t) st.st_rdev)
            : g_strdup_printf("file %ju %ju", (uintmax_t) st.st_dev,
                              (uintmax_t) st.st_ino);
    if (length == 0)
        return true;
    fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0)
        return local_failure(path, errno, error);
    end = lseek(fd, 0, SEEK_END);
    n = end < 0 ? -1 : pread(fd, file->data, length, (off_t) offset);
    if (n < 0)
        return local_failure(path, errno, error);
    file->length = (size_t) n;
    file->size = file->allocated = (uint64_t) end;
    if (S_ISREG(st.st_mode))
        file->allocated = MIN(file->size, (uint64_t) st.st_blocks * 512);
    return true;
}

/* libvirt reports no inode numbers, but all names of an idle file have the same
 * size and change time.  Two files that are taken for one are only kept. */
static bool
describe_volume(const send_host *host, virStorageVolPtr volume, send_file *file,
                GError **error)
{
    g_autofree char *xml = virStorageVolGetXMLDesc(volume, 0);
    g_auto(qm_volume_description) v = qm__volume_describe(xml);

    if (xml == NULL)
        return send_failed(host, "querying a volume", error);
    file->size = v.size;
    file->allocated = MIN(v.allocated, v.size);
    file->identity = v.device_key != NULL
                         ? g_strdup(v.device_key)
                         : g_strdup_printf("%" G_GUINT64_FORMAT " %s", v.size,
                                           v.ctime != NULL ? v.ctime : "");
    return true;
}

static bool
download(const send_host *host, virStorageVolPtr volume, uint64_t offset,
         size_t length, send_file *file, GError **error)
{
    g_autoptr(virStream) stream = virStreamNew(host->conn, 0);
    int n = 1;

    if (stream == NULL ||
        virStorageVolDownload(volume, stream, offset, length, 0) < 0)
        return send_failed(host, "opening a volume", error);
    while (file->length < length &&
           (n = virStreamRecv(stream, (char *) file->data + file->length,
                              length - file->length)) > 0)
        file->length += (size_t) n;
    if (n < 0)
        (void) send_failed(host, "reading a volume", error);
    (void) virStreamAbort(stream); /* nothing more is needed from it */
    return n >= 0;
}

static bool
read_remote(const send_host *host, const char *path, uint64_t offset,
            size_t length, send_file *file, GError **error)
{
    g_autofree char *dir = g_path_get_dirname(path);
    g_autofree char *name = send_pool_name(dir);
    g_autoptr(virStoragePool) existing =
        virStoragePoolLookupByName(host->conn, name);
    g_autoptr(virStorageVol) volume =
        virStorageVolLookupByPath(host->conn, path);
    bool ok;

    if (volume == NULL && g_str_has_prefix(path, "/dev/"))
        return qm__fail(
            error, QM_ERROR_UNSUPPORTED,
            "%s is in no storage pool of %s, so only quickmig on that "
            "host can inspect it",
            path, host->name);
    if (volume == NULL)
        volume = send_volume_at(host, path, error);
    ok = volume != NULL && describe_volume(host, volume, file, error) &&
         (length == 0 || download(host, volume, offset, length, file, error));
    if (existing == NULL)
        send_pool_drop(host, name);
    return ok;
}

bool
send_file_read(const send_job *job, const char *path, uint64_t offset,
               size_t length, send_file *file, GError **error)
{
    *file = (send_file){.data = g_malloc(length)};
    return job->note->from == NULL
               ? read_local(path, offset, length, file, error)
               : read_remote(job->here, path, offset, length, file, error);
}
