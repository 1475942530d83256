/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * QEMU locks an image even to read it, and libvirt changes its owner.  Through
 * this server QEMU parses and decrypts the real image without either.  IDE and
 * SATA disks cannot be read-only, so writes are acknowledged and discarded.
 *
 * Invariant: nothing is written to the disk, and the server ends with the
 * process.
 */
#include "config.h"
#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>
#include "base/fail.h"
#include "base/fd.h"
#include "base/socket-label.h"
#include "disk-stand-in.h"
#include "disk/image-header.h"
#include "disk/nbd-server.h"

#define SECTOR 512

/* The running guest's image may grow, and a file reads as zeros past its end.
 */
#define QCOW2_GROWTH (UINT64_C(1) << 40)

struct qm_stand_in {
    qm_nbd_server nbd;
    qm_open_disk *disk;
    bool qcow2;
    char *path;
};

/* An image with lazy refcounts is dirty while its guest runs.  QEMU would
 * repair it, reading all metadata while that changes. */
static bool
read_disk(qm_stand_in *s, uint64_t offset, void *buf, uint32_t length,
          GError **error)
{
    size_t skip = offset % QM_DISK_BLOCK;
    size_t whole =
        (skip + length + QM_DISK_BLOCK - 1) / QM_DISK_BLOCK * QM_DISK_BLOCK;
    g_autofree uint8_t *blocks = g_malloc(whole);

    if (!qm__disk_read(s->disk, offset - skip, blocks, whole, error))
        return false;
    if (s->qcow2 && offset == skip)
        qm__qcow2_mark_clean(blocks);
    memcpy(buf, blocks + skip, length);
    return true;
}

static bool
execute(qm_nbd_server *nbd, const nbd_command_header *r, void *data,
        GError **error)
{
    return r->command != NBD_CMD_READ ||
           read_disk((qm_stand_in *) nbd, r->offset, data, r->length, error);
}

static bool
listen_for(qm_stand_in *s, uid_t uid)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    bool ok;

    errno = ENAMETOOLONG;
    if (g_strlcpy(address.sun_path, s->path, sizeof address.sun_path) >=
        sizeof address.sun_path)
        return false;
    qm__socket_label_begin();
    s->nbd.listener =
        socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    ok = s->nbd.listener >= 0 && fchmod(s->nbd.listener, 0600) == 0 &&
         bind(s->nbd.listener, (struct sockaddr *) &address, sizeof address) ==
             0;
    qm__socket_label_end();
    return ok && chown(s->path, uid, (gid_t) -1) == 0 &&
           listen(s->nbd.listener, 1) == 0;
}

bool
qm__stand_in_start(qm_open_disk *disk, bool qcow2, const char *socket,
                   uid_t uid, qm_stand_in **ret, GError **error)
{
    uint64_t size = (disk->size + SECTOR - 1) / SECTOR * SECTOR;
    qm_stand_in *s = g_new(qm_stand_in, 1);

    *s = (qm_stand_in){
        .nbd = {.export = {.size = size + (qcow2 ? QCOW2_GROWTH : 0),
                           .block_size = SECTOR},
                .listener = -1,
                .execute = execute},
        .disk = disk,
        .qcow2 = qcow2,
        .path = g_strdup(socket)};
    if (!(listen_for(s, uid) ||
          qm__fail(error, QM_ERROR_IO, "cannot listen on %s: %s", socket,
                   g_strerror(errno))) ||
        !qm__nbd_server_start(&s->nbd, error)) {
        qm__stand_in_free(s);
        return false;
    }
    *ret = s;
    return true;
}

const GError *
qm__stand_in_error(qm_stand_in *s)
{
    return s->nbd.error;
}

void
qm__stand_in_free(qm_stand_in *s)
{
    if (s == NULL)
        return;
    qm__nbd_server_stop(&s->nbd);
    qm__fd_close(s->nbd.listener);
    (void) unlink(s->path); /* it may not have been created */
    qm__disk_close(s->disk);
    g_free(s->path);
    g_free(s);
}
