/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * qemu-img would open the files that a stranger's header names, and cannot
 * sample.  Invariant: numbers from a file are used only as offsets into it.
 */
#include "config.h"
#include <errno.h>
#include <string.h>
#include "image-sample.h"

#define BLOCK       4096
#define PLACES      64         /* spread evenly */
#define RUN         4          /* blocks at each place */
#define TOLERANCE   20         /* one in so many may have been overwritten */
#define L1_MAX      (4u << 20) /* entries, as in QEMU */
#define OFFSET_MASK UINT64_C(0x00fffffffffffe00)
#define COMPRESSED  (UINT64_C(1) << 62)
#define ZERO        UINT64_C(1)
#define LOCKS_AT    100 /* QEMU locks some of these bytes */
#define LOCKS       200

qm_image_file *
qm__image_file_open(const char *path, bool raw, int64_t deadline)
{
    g_autoptr(qm_image_file) f = g_new0(qm_image_file, 1);
    g_autofree uint8_t *head = g_malloc(QM_IMAGE_HEADER_SIZE);
    ssize_t n = 0;

    f->path = g_strdup(path);
    f->share = qm__share_new(path, deadline);
    f->fd =
        qm__share_openat(f->share, AT_FDCWD, path, O_RDONLY | O_NONBLOCK, 0);
    if (f->fd < 0 ||
        qm__share_fstatat(f->share, f->fd, "", &f->st, AT_EMPTY_PATH) != 0)
        return NULL;
    errno = 0;
    if (!S_ISREG(f->st.st_mode) ||
        (!raw && (n = qm__share_pread(f->share, f->fd, head,
                                      QM_IMAGE_HEADER_SIZE, 0)) < 0))
        return NULL;
    qm__qcow2_parse(head, (size_t) n, &f->header);
    f->capacity =
        f->header.qcow2 ? f->header.capacity : (uint64_t) f->st.st_size;
    return g_steal_pointer(&f);
}

void
qm__image_file_close(void *file)
{
    qm_image_file *f = file;
    int code = errno;

    if (f->fd >= 0)
        (void) qm__share_close(f->share, f->fd); /* only read */
    qm__share_free(f->share);
    qm__qcow2_clear(&f->header);
    g_free(f->path);
    g_free(f);
    errno = code;
}

bool
qm__image_file_is_locked(const qm_image_file *f)
{
    struct flock lock = {.l_type = F_WRLCK,
                         .l_whence = SEEK_SET,
                         .l_start = LOCKS_AT,
                         .l_len = LOCKS};

    return qm__share_lock(f->share, f->fd, F_OFD_GETLK, &lock) == 0 &&
           lock.l_type != F_UNLCK;
}

/* --- finding data -------------------------------------------------------- */

/* Zeros where it cannot be read.  The caller frees. */
static void *
read_at(const qm_image_file *f, uint64_t offset, size_t length)
{
    void *data = g_malloc0(length);

    (void) qm__share_pread(f->share, f->fd, data, length,
                           (off_t) (offset & INT64_MAX));
    return data;
}

typedef struct {
    const qm_image_file *file;
    uint64_t *l1; /* big-endian; NULL: it is raw, or empty */
    size_t l1_size;
    uint64_t *l2; /* that of l1[@l2_of]; NULL: none was read */
    size_t l2_of;
} reader;

static reader
reader_of(const qm_image_file *f)
{
    size_t size =
        f->header.cluster_size != 0 ? MIN(f->header.l1_size, L1_MAX) : 0;

    return (reader){.file = f,
                    .l1 = read_at(f, f->header.l1_offset, size * 8),
                    .l1_size = size};
}

static void
clear_reader(reader *r)
{
    g_free(r->l1);
    g_free(r->l2);
}

G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(reader, clear_reader)

/* Advances @guest to the next data, unless that is beyond @last.  Returns their
 * offset in the file; -1: there are none. */
static off_t
find_in_qcow2(reader *r, uint64_t *guest, uint64_t last)
{
    const qm_qcow2_header *h = &r->file->header;
    const uint64_t size = h->cluster_size, words = h->extended_l2 ? 2 : 1;
    const uint64_t entries = size / 8 / words;

    while (r->l1_size > 0 && *guest <= last &&
           *guest / size / entries < r->l1_size) {
        uint64_t cluster = *guest / size, i = cluster / entries, entry;
        uint64_t table = GUINT64_FROM_BE(r->l1[i]) & OFFSET_MASK;

        if (table == 0) {
            *guest = (i + 1) * entries * size;
            continue;
        }
        if (r->l2 == NULL || r->l2_of != i) {
            g_free(r->l2);
            r->l2 = read_at(r->file, table, size);
            r->l2_of = i;
        }
        entry = GUINT64_FROM_BE(r->l2[cluster % entries * words]);
        if ((entry & OFFSET_MASK) != 0 && !(entry & (COMPRESSED | ZERO)))
            return (off_t) ((entry & OFFSET_MASK) + *guest % size);
        *guest = (cluster + 1) * size;
    }
    return -1;
}

/* The next block from *@guest on, up to @last; NULL: none.  The caller frees.
 */
static uint8_t *
read_next(reader *r, uint64_t *guest, uint64_t last)
{
    const qm_image_file *f = r->file;
    off_t at = f->header.qcow2
                   ? find_in_qcow2(r, guest, last)
                   : qm__share_seek_data(f->share, f->fd, (off_t) *guest);

    if (at >= 0 && !f->header.qcow2)
        *guest = (uint64_t) at;
    return at >= 0 && *guest <= last ? read_at(f, (uint64_t) at, BLOCK) : NULL;
}

/* --- questions ----------------------------------------------------------- */

bool
qm__image_file_is_empty(const qm_image_file *f)
{
    g_auto(reader) r = reader_of(f);

    for (size_t i = 0; i < r.l1_size; i++)
        if (r.l1[i] != 0)
            return false;
    return true;
}

/* Zeros prove nothing: unrelated images have them, too. */
static void
compare_run(reader *original, reader *copy, uint64_t *guest, unsigned *same,
            unsigned *other)
{
    static const uint8_t zeros[BLOCK];

    for (int i = 0; i < RUN; i++, *guest += BLOCK) {
        g_autofree uint8_t *ours =
            read_next(original, guest, original->file->capacity - 1);
        g_autofree uint8_t *theirs = NULL;
        uint64_t at = *guest;

        if (ours == NULL)
            return;
        if (memcmp(ours, zeros, BLOCK) == 0)
            continue;
        theirs = read_next(copy, &at, at);
        ++*(theirs != NULL && memcmp(ours, theirs, BLOCK) == 0 ? same : other);
    }
}

bool
qm__image_file_is_copy(const qm_image_file *copy, const qm_image_file *original)
{
    g_auto(reader) ours = reader_of(original), theirs = reader_of(copy);
    const uint64_t step = original->capacity / PLACES / BLOCK * BLOCK;
    unsigned same = 0, other = 0;
    uint64_t guest = 0;

    if (original->header.encrypted || copy->header.encrypted ||
        original->capacity == 0 || copy->capacity != original->capacity)
        return false;
    for (unsigned i = 0; i < PLACES && other <= 1 + PLACES * RUN / TOLERANCE;
         i++) {
        guest = MAX(guest, i * step);
        compare_run(&ours, &theirs, &guest, &same, &other);
    }
    return same > other && other <= 1 + same / TOLERANCE;
}
