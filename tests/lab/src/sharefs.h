/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Shared between the two halves of sharefs.
 */
#ifndef SHAREFS_H
#define SHAREFS_H

#define _GNU_SOURCE
#define FUSE_USE_VERSION 312
#include <fuse_lowlevel.h>
#include <glib.h>

extern struct fuse_session *session;

/* sharefs.c: names and attributes */

/* Faults are files in the working directory, which "lab share" creates. */
bool is_full(void);
/* Blocks during an outage.  False: the caller was killed, and REQ is done. */
bool reach_server(fuse_req_t req);
/* Answers with errno if RESULT is negative. */
void reply_result(fuse_req_t req, long result);
int open_inode(fuse_ino_t ino, int flags);

/* sharefs-files.c: open files and locks */

void add_file_operations(struct fuse_lowlevel_ops *ops);
/* Drops this node's locks.  Descriptors that had any fail until unlocked. */
void expire_lease(void);

#endif
