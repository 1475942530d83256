/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A mapping whose file has shrunk is a SIGBUS for whoever touches it.  So only
 * files are taken that are sealed against it, as QEMU seals its memfds.
 */
#include "config.h"
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <glib.h>
#include "shared-memory.h"

typedef struct {
    guest_region told;
    shared_area area;
} region;

struct guest_memory {
    unsigned refs;
    unsigned n;
    region regions[GUEST_REGIONS];
};

/* --- mapping ------------------------------------------------------------- */

static bool
ends(uint64_t from, uint64_t size)
{
    return size > 0 && size <= UINT64_MAX - from;
}

/* Huge pages are mapped as a whole: that is what their files' blocks are. */
bool
shared_map(int fd, uint64_t offset, uint64_t size, shared_area *ret,
           const char **ret_why)
{
    struct stat st;
    uint64_t unit, before, length;
    int seals = fcntl(fd, F_GET_SEALS);
    void *at;

    if (seals < 0 || (seals & F_SEAL_SHRINK) == 0 || fstat(fd, &st) < 0) {
        *ret_why = "shared memory that is not sealed";
        return false;
    }
    if (!ends(offset, size) || offset + size > (uint64_t) st.st_size) {
        *ret_why = "shared memory beyond the end of its file";
        return false;
    }
    unit = MAX((uint64_t) st.st_blksize, 4096);
    before = offset % unit;
    length = (before + size + unit - 1) / unit * unit;
    at = mmap(NULL, length, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_NORESERVE,
              fd, (off_t) (offset - before));
    if (at == MAP_FAILED) {
        *ret_why = "shared memory that cannot be mapped";
        return false;
    }
    *ret = (shared_area){.at = (uint8_t *) at + before,
                         .size = size,
                         .mapping = at,
                         .mapped = length};
    return true;
}

void
shared_unmap(shared_area *a)
{
    if (a->mapping != NULL)
        (void) munmap(a->mapping, a->mapped);
    *a = (shared_area){0};
}

/* --- the guest's memory -------------------------------------------------- */

static bool
overlap(uint64_t a, uint64_t a_size, uint64_t b, uint64_t b_size)
{
    return a < b + b_size && b < a + a_size;
}

static bool
add_region(guest_memory *m, const guest_region *told, int fd,
           const char **ret_why)
{
    region *r = &m->regions[m->n];

    if (!ends(told->guest, told->size) || !ends(told->user, told->size) ||
        (told->guest | told->user | told->offset) % LOG_PAGE != 0) {
        *ret_why = "an invalid memory region";
        return false;
    }
    for (unsigned i = 0; i < m->n; i++) {
        const guest_region *other = &m->regions[i].told;

        if (overlap(told->guest, told->size, other->guest, other->size)) {
            *ret_why = "regions of memory that overlap";
            return false;
        }
    }
    if (!shared_map(fd, told->offset, told->size, &r->area, ret_why))
        return false;
    r->told = *told;
    m->n++;
    return true;
}

guest_memory *
guest_memory_new(const guest_region *regions, const int *fds, unsigned n,
                 const char **ret_why)
{
    guest_memory *m = g_new0(guest_memory, 1);

    m->refs = 1;
    for (unsigned i = 0; i < MIN(n, GUEST_REGIONS); i++)
        if (!add_region(m, &regions[i], fds[i], ret_why)) {
            guest_memory_unref(m);
            return NULL;
        }
    return m;
}

guest_memory *
guest_memory_ref(guest_memory *m)
{
    m->refs++;
    return m;
}

void
guest_memory_unref(guest_memory *m)
{
    if (m == NULL || --m->refs > 0)
        return;
    for (unsigned i = 0; i < m->n; i++)
        shared_unmap(&m->regions[i].area);
    g_free(m);
}

void *
guest_memory_at(const guest_memory *m, uint64_t address, uint64_t *length)
{
    for (unsigned i = 0; i < m->n; i++) {
        const region *r = &m->regions[i];
        uint64_t at = address - r->told.guest;

        if (address < r->told.guest || at >= r->told.size)
            continue;
        *length = MIN(*length, r->told.size - at);
        return r->area.at + at;
    }
    return NULL;
}

void *
guest_memory_at_user(const guest_memory *m, uint64_t address, uint64_t length,
                     uint64_t *ret_guest)
{
    for (unsigned i = 0; i < m->n; i++) {
        const region *r = &m->regions[i];
        uint64_t at = address - r->told.user;

        if (address < r->told.user || at >= r->told.size ||
            length > r->told.size - at)
            continue;
        *ret_guest = r->told.guest + at;
        return r->area.at + at;
    }
    return NULL;
}

uint64_t
guest_memory_address(const guest_memory *m, const void *at)
{
    const uint8_t *p = at;

    for (unsigned i = 0; i < m->n; i++) {
        const region *r = &m->regions[i];

        if (p >= r->area.at && p < r->area.at + r->area.size)
            return r->told.guest + (uint64_t) (p - r->area.at);
    }
    g_error("memory that belongs to no guest");
}

/* --- pages that were written --------------------------------------------- */

/* QEMU clears bits meanwhile. */
void
log_written(const shared_area *log, uint64_t address, uint64_t length)
{
    uint64_t page = address / LOG_PAGE, last;

    if (length == 0)
        return;
    last = (address + length - 1) / LOG_PAGE;
    for (; page <= last && page / 8 < log->size; page++)
        (void) __atomic_fetch_or(
            &log->at[page / 8], (uint8_t) (1u << (page % 8)), __ATOMIC_SEQ_CST);
}
