/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Lets one transfer become several commands or PDUs without copying its data.
 */
#include "config.h"
#include <glib.h>
#include "iov.h"

int
qm__iov_slice(const struct iovec *iov, int n_iov, uint32_t offset,
              uint32_t length, struct iovec *ret, int max)
{
    int n = 0;

    for (int i = 0; i < n_iov && length > 0 && n < max; i++) {
        size_t part;

        if (offset >= iov[i].iov_len) {
            offset -= (uint32_t) iov[i].iov_len;
            continue;
        }
        part = MIN(iov[i].iov_len - offset, length);
        ret[n].iov_base = (uint8_t *) iov[i].iov_base + offset;
        ret[n++].iov_len = part;
        length -= (uint32_t) part;
        offset = 0;
    }
    return n;
}
