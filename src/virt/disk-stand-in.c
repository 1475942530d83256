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
#include "base/socket-label.h"
#include "disk-stand-in.h"
#include "disk/image-header.h"

/* The NBD protocol without extensions: QEMU then only names an export. */
#define GREETING      "NBDMAGICIHAVEOPT\0" /* and the string's own NUL */
#define OPTION_EXPORT 1
#define HAS_FLAGS     1
#define REQUEST_MAGIC 0x25609513u
#define REPLY_MAGIC   0x67446698u
#define REQUEST_MAX   (32u << 20)
enum { COMMAND_READ, COMMAND_WRITE };

/* The running guest's image may grow, and a file reads as zeros past its end.
 */
#define QCOW2_GROWTH (UINT64_C(1) << 40)

struct qm_stand_in {
    qm_open_disk *disk;
    bool qcow2;
    char *path;
    int listener;
    GThread *thread;
    GMutex mutex; /* for what follows */
    int client;   /* -1: none */
    bool ending;
    GError *error;
};

typedef struct __attribute__((packed)) {
    uint32_t magic;
    uint16_t flags, command;
    uint64_t cookie, offset;
    uint32_t length;
} request;

static bool
receive(int fd, void *buf, size_t length)
{
    return length == 0 ||
           recv(fd, buf, length, MSG_WAITALL) == (ssize_t) length;
}

static bool
transmit(int fd, const void *buf, size_t length)
{
    return send(fd, buf, length, MSG_NOSIGNAL) == (ssize_t) length;
}

static bool
negotiate(const qm_stand_in *s, int fd)
{
    uint64_t size = (s->disk->size + 511) / 512 * 512;
    struct __attribute__((packed)) {
        uint32_t flags;
        uint64_t magic;
        uint32_t option, length;
    } asked;
    struct __attribute__((packed)) {
        uint64_t size;
        uint16_t flags;
        uint8_t zeros[124];
    } export = {GUINT64_TO_BE(size + (s->qcow2 ? QCOW2_GROWTH : 0)),
                GUINT16_TO_BE(HAS_FLAGS),
                {0}};

    return transmit(fd, GREETING, sizeof GREETING) &&
           receive(fd, &asked, sizeof asked) &&
           GUINT32_FROM_BE(asked.option) == OPTION_EXPORT &&
           asked.length == 0 && transmit(fd, &export, sizeof export);
}

/* An image with lazy refcounts is dirty while its guest runs.  QEMU would
 * repair it, reading all metadata while that changes. */
static bool
read_disk(qm_stand_in *s, uint64_t offset, void *buf, uint32_t length)
{
    size_t skip = offset % QM_DISK_BLOCK;
    size_t whole =
        (skip + length + QM_DISK_BLOCK - 1) / QM_DISK_BLOCK * QM_DISK_BLOCK;
    g_autofree uint8_t *blocks = g_malloc(whole);
    g_autoptr(GError) why = NULL;

    if (qm__stand_in_error(s) != NULL)
        return false;
    if (!qm__disk_read(s->disk, offset - skip, blocks, whole, &why)) {
        g_mutex_lock(&s->mutex);
        s->error = g_steal_pointer(&why);
        g_mutex_unlock(&s->mutex);
        return false;
    }
    if (s->qcow2 && offset == skip)
        qm__qcow2_mark_clean(blocks);
    memcpy(buf, blocks + skip, length);
    return true;
}

/* Any other command, such as a disconnect, ends the connection. */
static bool
answer(qm_stand_in *s, int fd)
{
    struct __attribute__((packed)) {
        uint32_t magic, error;
        uint64_t cookie;
    } reply = {.magic = GUINT32_TO_BE(REPLY_MAGIC)};
    g_autofree void *data = NULL;
    uint32_t length;
    request r;

    if (!receive(fd, &r, sizeof r) || GUINT32_FROM_BE(r.magic) != REQUEST_MAGIC)
        return false;
    length = GUINT32_FROM_BE(r.length);
    if (length == 0 || length > REQUEST_MAX)
        return false;
    data = g_malloc(length);
    reply.cookie = r.cookie;
    if (GUINT16_FROM_BE(r.command) == COMMAND_WRITE)
        return receive(fd, data, length) && transmit(fd, &reply, sizeof reply);
    if (GUINT16_FROM_BE(r.command) != COMMAND_READ)
        return false;
    if (!read_disk(s, GUINT64_FROM_BE(r.offset), data, length))
        reply.error = GUINT32_TO_BE(EIO);
    return transmit(fd, &reply, sizeof reply) &&
           (reply.error != 0 || transmit(fd, data, length));
}

/* false: the server is ending. */
static bool
set_client(qm_stand_in *s, int fd)
{
    g_autoptr(GMutexLocker) locker = g_mutex_locker_new(&s->mutex);

    s->client = fd;
    return !s->ending;
}

static gpointer
serve(gpointer data)
{
    qm_stand_in *s = data;
    int fd;

    while ((fd = accept4(s->listener, NULL, NULL, SOCK_CLOEXEC)) >= 0) {
        if (set_client(s, fd) && negotiate(s, fd))
            while (answer(s, fd))
                ;
        (void) set_client(s, -1);
        (void) close(fd);
    }
    return NULL;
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
    s->listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    ok = s->listener >= 0 && fchmod(s->listener, 0600) == 0 &&
         bind(s->listener, (struct sockaddr *) &address, sizeof address) == 0;
    qm__socket_label_end();
    return ok && chown(s->path, uid, (gid_t) -1) == 0 &&
           listen(s->listener, 1) == 0;
}

bool
qm__stand_in_start(qm_open_disk *disk, bool qcow2, const char *socket,
                   uid_t uid, qm_stand_in **ret, GError **error)
{
    qm_stand_in *s = g_new0(qm_stand_in, 1);

    s->disk = disk;
    s->qcow2 = qcow2;
    s->path = g_strdup(socket);
    s->listener = s->client = -1;
    g_mutex_init(&s->mutex);
    if (!listen_for(s, uid)) {
        g_set_error(error, QM_ERROR, QM_ERROR_IO, "cannot listen on %s: %s",
                    socket, g_strerror(errno));
        qm__stand_in_free(s);
        return false;
    }
    s->thread = g_thread_new("stand-in", serve, s);
    *ret = s;
    return true;
}

const GError *
qm__stand_in_error(qm_stand_in *s)
{
    g_autoptr(GMutexLocker) locker = g_mutex_locker_new(&s->mutex);

    return s->error;
}

void
qm__stand_in_free(qm_stand_in *s)
{
    if (s == NULL)
        return;
    g_mutex_lock(&s->mutex);
    s->ending = true;
    if (s->client >= 0)
        (void) shutdown(s->client, SHUT_RDWR);
    g_mutex_unlock(&s->mutex);
    if (s->thread != NULL) {
        (void) shutdown(s->listener, SHUT_RDWR); /* ends accept4() */
        g_thread_join(s->thread);
    }
    if (s->listener >= 0)
        (void) close(s->listener);
    (void) unlink(s->path); /* it may not have been created */
    qm__disk_close(s->disk);
    g_clear_error(&s->error);
    g_mutex_clear(&s->mutex);
    g_free(s->path);
    g_free(s);
}
