/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CONFIG_CODEC_H
#define QM_CONFIG_CODEC_H

/*
 * How the chunks of a saved state are compressed.
 */

/* All but AUTO are part of the format.  That is zstd at a level that adapts. */
typedef enum {
    QM_CODEC_NONE = 0,
    QM_CODEC_LZ4 = 1,
    QM_CODEC_ZSTD = 2,
    QM_CODEC_AUTO = 255
} qm_codec;

#endif
