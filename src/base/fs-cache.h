/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_FS_CACHE_H
#define QM_FS_CACHE_H

/*
 * A client of a file server caches attributes and names, missing ones too, for
 * up to a minute.  These calls make it check them with the server.  They block
 * while the server is unreachable.
 */
#include "share.h"

/* This file's size, or later lookups in this directory, show other hosts'
 * changes so far. */
void qm__fs_revalidate_fd(qm_share *s, int fd);
/* The same for every component of @path, and for the last one's attributes.
 * Needs no permission to read the file. */
void qm__fs_revalidate(qm_share *s, const char *path);
/* qm__fs_revalidate_fd() within the function of a qm_io_call. */
void qm__fs_revalidate_here(int fd);

#endif
