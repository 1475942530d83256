/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>
#include <glib.h>
#include "image-pages.h"

#define HUGE   ((size_t) 2 << 20) /* bytes: one fault, where the kernel can */
#define MAPPED (2 * HUGE)         /* contains an aligned huge page */

static uint8_t *
first_byte(const qm_pages *p)
{
    return p->mapping + -(uintptr_t) p->mapping % HUGE;
}

static void
renew(qm_pages *p)
{
    qm__pages_clear(p);
    p->mapping = mmap(NULL, MAPPED, PROT_READ | PROT_WRITE,
                      MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (p->mapping == MAP_FAILED) /* as g_malloc() would */
        g_error("out of memory");
    (void) madvise(first_byte(p), HUGE, MADV_HUGEPAGE); /* only for speed */
}

uint8_t *
qm__pages_take(qm_pages *p, uint32_t length)
{
    g_assert(length <= HUGE);
    if (p->mapping == NULL || length > HUGE - p->used)
        renew(p);
    p->used += length;
    return first_byte(p) + p->used - length;
}

void
qm__pages_clear(qm_pages *p)
{
    if (p->mapping != NULL)
        (void) munmap(p->mapping, MAPPED); /* a whole mapping: cannot fail */
    *p = (qm_pages){0};
}

ssize_t
qm__pages_write(int fd, const uint8_t *data, size_t length)
{
    struct iovec bytes = {(void *) (uintptr_t) data, length};
    ssize_t n = vmsplice(fd, &bytes, 1, SPLICE_F_NONBLOCK);

    return n < 0 && errno == EBADF ? write(fd, data, length) : n;
}
