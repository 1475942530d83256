/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_IMAGE_INTAKE_H
#define QM_IMAGE_INTAKE_H

/*
 * A stream, taken apart into chunks that are ready to be written: by threads,
 * or by the caller itself.  Both ways look the same to the caller, who gets the
 * chunks in their order, and waits for nothing here but a file descriptor.
 * There are never more chunks in memory than the caller allows.
 */
#include "image-parcel.h"

typedef struct qm_intake qm_intake;

typedef struct {
    const uint8_t *prefix; /* goes before what comes from fd */
    size_t prefix_length;
    int fd; /* non-blocking */
} qm_intake_source;

/* @room: bytes of payload in a chunk. */
qm_intake *
qm__intake_new(const uint8_t *vm_uuid, uint64_t image_id, uint32_t room);
void qm__intake_free(qm_intake *in); /* after its end */
/* NULL: nothing is encrypted.  The caller's. */
void qm__intake_encrypt(qm_intake *in, qm_image_cipher *cipher);

/* Begins a stream, which continues the last one.  @threads: at most; what is in
 * @source stays valid until the end.  Returns how many there are. */
unsigned qm__intake_begin(qm_intake *in, const qm_intake_source *source,
                          unsigned threads);
/* Ends it, whether or not all of it was taken. */
void qm__intake_end(qm_intake *in);

/* Chunks in memory, at most: those that the caller has, and those that are
 * being made.  @compress, not AUTO, and zstd's @level: for those that are begun
 * from now on. */
void
qm__intake_allow(qm_intake *in, unsigned parcels, qm_codec compress, int level);
/* Nothing more is taken from the stream, for now. */
void qm__intake_hold(qm_intake *in, bool hold);
/* See qm__image_writer_eager(). */
void qm__intake_eager(qm_intake *in, bool eager);
/* Chunks that were begun and not given out. */
unsigned qm__intake_ahead(qm_intake *in);

/* Readable: there may be a chunk, or the end; -1: not before one came back.  As
 * long as it says pending, it need not be waited for. */
int qm__intake_fd(qm_intake *in);
bool qm__intake_is_pending(qm_intake *in);
/* @ret: the next chunk, with its header; NULL: it is not ready.  @ret_end:
 * after this there is nothing more. */
bool
qm__intake_next(qm_intake *in, qm_parcel **ret, bool *ret_end, GError **error);
/* An empty one, with the next sequence, for the caller to pack and label. There
 * must be one that is free. */
qm_parcel *qm__intake_spare(qm_intake *in);
/* The caller has done with it. */
void qm__intake_return(qm_intake *in, qm_parcel *p);

#endif
