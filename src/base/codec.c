/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * One table describes a stored struct in both directions, so its writer and its
 * reader cannot disagree.
 */
#include "config.h"
#include "codec.h"

void
qm__layout_out(const qm_stored *layout, const void *from, uint8_t *block)
{
    for (const qm_stored *f = layout; f->size != 0; f++) {
        const void *member = (const char *) from + f->offset;

        if (f->type == QM_STORED_32)
            qm__put32(block + f->at, *(const uint32_t *) member);
        else if (f->type == QM_STORED_64)
            qm__put64(block + f->at, *(const uint64_t *) member);
        else
            memcpy(block + f->at, member,
                   f->type == QM_STORED_TEXT ? strnlen(member, f->size - 1)
                                             : f->size);
    }
}

void
qm__layout_in(const qm_stored *layout, const uint8_t *block, void *to)
{
    for (const qm_stored *f = layout; f->size != 0; f++) {
        void *member = (char *) to + f->offset;

        if (f->type == QM_STORED_32)
            *(uint32_t *) member = qm__get32(block + f->at);
        else if (f->type == QM_STORED_64)
            *(uint64_t *) member = qm__get64(block + f->at);
        else
            memcpy(member, block + f->at, f->size);
    }
}
