/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_IOV_H
#define QM_IOV_H

/*
 * Parts of I/O vectors.
 */
#include <stdint.h>
#include <sys/uio.h>

static inline uint64_t
qm__iov_size(const struct iovec *iov, int n_iov)
{
    uint64_t size = 0;

    for (int i = 0; i < n_iov; i++)
        size += iov[i].iov_len;
    return size;
}

/* Describes @length bytes of @iov, from @offset on, in at most @max elements of
 * @ret.  Returns how many. */
int qm__iov_slice(const struct iovec *iov, int n_iov, uint32_t offset,
                  uint32_t length, struct iovec *ret, int max);

#endif
