/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_STATE_FILE_H
#define QM_STATE_FILE_H

/*
 * A file of this host that QEMU or swtpm keeps a guest's state in: read whole,
 * replaced whole.  It lies in a directory where a guest that has taken over its
 * QEMU may write, so no link is followed.
 */
#include <stdint.h>
#include <sys/types.h>
#include <quickmig/error.h>
#include <quickmig/names.h>

/* Tells one state of a file from the next. */
typedef struct {
    uint64_t inode, size;
    int64_t mtime_ns;
} qm_stamp;

/* NOT_FOUND also for an empty file: what was written is lost. */
bool qm__state_look(const char *path, qm_stamp *ret, GError **error);

/* On a file system that is made for several hosts, as far as its type tells:
 * the same file for all of them. */
bool qm__state_is_shared(const char *path);

/* Which run of its VM a file is of.  Whoever sees the same file sees the same
 * label: no other node's file has it. */
typedef struct {
    uint8_t vm[QM_UUID_LEN], boot[QM_UUID_LEN]; /* boot: of the run's owner */
    uint64_t generation;                        /* 0: no label */
} qm_run_label;

/* @path: a file, or a directory.  false: this file system keeps none. */
bool qm__state_get_label(const char *path, qm_run_label *ret);
void qm__state_set_label(const char *path, const qm_run_label *label);

/* @until 0: nobody writes to it.  Else it is waited for until it has been left
 * alone for a moment, since a variable takes several writes; BUSY: that did not
 * come before @until.  What was read is durable on this host, too: nothing that
 * it forgets is known elsewhere.  @most: bytes, else NO_SPACE. */
bool qm__state_read(const char *path, size_t most, int64_t until, GBytes **ret,
                    qm_stamp *ret_stamp, GError **error);

/* What has been written to it is durable afterwards.  false: or it is not
 * there. */
bool qm__state_sync(const char *path);

/* Owner and group of a file that is there stay. @uid, @gid: else.  Missing
 * directories are made.  @aside: what was there is kept as PATH.old. */
bool qm__state_write(const char *path, GBytes *data, uid_t uid, gid_t gid,
                     bool aside, GError **error);

/* Has an swtpm the TPM of which @path is the state?  On any host that sees the
 * same directory: no other one gets in before it has ended. */
bool qm__state_tpm_is_taken(const char *path);

/* As whom libvirt runs swtpm. */
void qm__state_swtpm_user(uid_t *ret_uid, gid_t *ret_gid);

/* Makes the directory that holds @path durable. */
bool qm__sync_parent(const char *path, GError **error);

#endif
