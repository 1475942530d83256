/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A request that is larger than one command of the target's may be.
 */
#include "config.h"
#include "gate.h"

/* Bytes of one command.  Without data the LUN sees to that itself. */
static uint32_t
part_max(const gate *g, const request *r)
{
    return nbd_has_payload(r->command)
               ? qm__lun_max_length(&g->info, r->command != NBD_CMD_READ)
               : UINT32_MAX;
}

unsigned
parts_needed(const gate *g, const request *r)
{
    return r->length == 0 ? 1 : 1 + (r->length - 1) / part_max(g, r);
}

/* What lies in the guest's memory, in @n pieces of @max bytes. */
static void
divide_places(request *r, unsigned n, uint32_t max)
{
    unsigned from = 0;
    size_t skip = 0;
    struct iovec *to;

    if (n == 1) {
        r->part.iov = r->places;
        r->part.n_iov = (int) r->n_places;
        return;
    }
    to = r->slices = g_new(struct iovec, r->n_places + n);
    for (unsigned i = 0; i < n; i++) {
        size_t left = MIN(max, r->length - i * max);

        r->parts[i].iov = to;
        while (left > 0) {
            const struct iovec *place = &r->places[from];
            size_t part = MIN(place->iov_len - skip, left);

            *to++ = (struct iovec){(uint8_t *) place->iov_base + skip, part};
            left -= part;
            skip += part;
            if (skip == place->iov_len) {
                from++;
                skip = 0;
            }
        }
        r->parts[i].n_iov = (int) (to - r->parts[i].iov);
    }
}

void
parts_make(gate *g, request *r, unsigned n)
{
    uint32_t max = part_max(g, r);

    if (r->parts != &r->part)
        g_free(r->parts);
    g_clear_pointer(&r->slices, g_free);
    r->parts = n == 1 ? &r->part : g_new(request_part, n);
    for (unsigned i = 0; i < n; i++) {
        request_part *p = &r->parts[i];
        uint32_t at = i * max;

        p->gate = g;
        p->request = r;
        p->offset = r->offset + at;
        p->own.iov_base = r->buf != NULL ? r->buf + at : NULL;
        p->own.iov_len = MIN(max, r->length - at);
        p->iov = &p->own;
        p->n_iov = 1;
    }
    if (r->n_places > 0)
        divide_places(r, n, max);
}
