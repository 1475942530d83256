/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * One operation on a VM's data, on the node that runs or holds the VM.  It
 * takes the VM's lock only for short steps, between enter and leave.  Pacemaker
 * comes first: a stop or a start of the VM ends the session.
 */
#ifndef QM_SESSION_H
#define QM_SESSION_H

#include "domain/snapshots.h"
#include "engine/data/journal.h"
#include "ops/registry.h"
#include "ops/remote/local-vm.h"
#include "virt/vm-data.h"
#include "disk/disk.h"

typedef struct {
    qm_local_vm local; /* its engine exists between enter and leave */
    const qm_op_context *ctx;
    const char *job;  /* "backup" */
    const char *name; /* the VM's */
    qm_op_entry *entry;
    qm_lock *lock;
    qm_vm *vm;
    bool begun;             /* and not ended */
    int64_t check_due;      /* for qm__session_poll() */
    char *filling;          /* likewise; a directory, or NULL */
    int64_t reply_due;      /* likewise; of the server of that directory */
    uint64_t scratch_floor; /* likewise; see scratch-files.h; 0: none */
    uint64_t bandwidth;     /* for its tools, bytes a second; 0: no limit */
    bool background;        /* any migration or failover cancels it */
    bool yields;            /* a migration cancels it; set it before opening */
    bool displaced;         /* one has, and cleans up after it */

    /* As of the last enter or refresh. */
    bool running;
    char *definition;     /* with the disks in use */
    char *xml;            /* the running domain's, or the definition */
    GPtrArray *layers;    /* qm_disk: all images of its writable disks */
    GPtrArray *disks;     /* qm_disk: the top ones */
    GPtrArray *snapshots; /* qm_vm_snapshot, parents first */
} qm_session;

/* @s is zeroed, and entered afterwards.  Close it in any case. */
bool qm__session_open(qm_session *s, const qm_op_context *ctx, const char *job,
                      const char *vm, GError **error);
/* Cleans up as after a crash, unless the session has been ended. */
void qm__session_close(qm_session *s);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_session, qm__session_close)

/* Also compares vault, libvirt and images, if it is entered already. */
bool qm__session_enter(qm_session *s, GError **error);
void qm__session_leave(qm_session *s);
/* For a wait: CANCELLED by Ctrl-C, or because the VM has started or stopped. */
bool qm__session_poll(qm_session *s, GError **error);

/* From now on a wait also ends, with NO_SPACE, before the file system of @path
 * is full: that would pause every guest on it. */
void qm__session_fills(qm_session *s, const char *path);

/* For calls to its storage that take up to @time. */
qm_disk_host qm__session_host(const qm_session *s, int64_t time);

/* --- while it is entered --- */

/* Change it, then store or commit it. */
qm_source_note *qm__session_note(qm_session *s);
bool qm__session_store(qm_session *s, GError **error);
/* Records the job in the vault, before its first side effect. */
bool qm__session_begin(qm_session *s, GError **error);
/* The job is complete.  @history may be NULL. */
bool qm__session_end(qm_session *s, const char *history, GError **error);
/* For a VM that is off: runs @journal, which it takes, and stores the session's
 * snapshots. */
bool qm__session_commit(qm_session *s, GStrv journal, GError **error);

/* Powers the guest off or discards its saved memory, and enters again. */
bool qm__session_power_off(qm_session *s, GError **error);
/* The same, but Pacemaker also stops trying to start a VM that is off. */
bool qm__session_keep_off(qm_session *s, GError **error);
bool qm__session_start(qm_session *s, GError **error);

/* --- session-checks.c --- */

/* REFUSED, with @alternative, unless all disks are plain files. */
bool qm__session_need_files(const qm_session *s, const char *alternative,
                            GError **error);
/* The same, but they may be on any storage. */
bool qm__session_need_plain_disks(const qm_session *s, const char *alternative,
                                  GError **error);
/* One that is missing counts. */
bool qm__layer_is_file(const qm_disk *layer);
/* REFUSED: libvirt has another job, or a base image has changed. */
bool qm__session_need_sound_disks(qm_session *s, GError **error);
/* REFUSED: the running guest has a disk that its definition lacks. */
bool qm__session_need_defined_disks(qm_session *s, GError **error);
/* REFUSED: another VM uses @layer, if only as its base. */
bool
qm__session_need_own(const qm_session *s, const qm_disk *layer, GError **error);
/* NO_SPACE: the file system of @path has less than @bytes free. */
bool qm__need_space(const char *path, uint64_t bytes, GError **error);
/* A text that changes if its images do.  The caller frees. */
char *qm__session_images(const qm_session *s);
/* A text that changes if one of the files @layers (qm_disk) is written to. */
bool qm__layers_stamp(const GPtrArray *layers, char **ret, GError **error);
/* About as many bytes as a copy of disk @target takes. */
uint64_t qm__session_disk_bytes(const qm_session *s, const char *target);

/* --- session-guest.c --- */

bool qm__session_change(qm_session *s, qm_vm_change change,
                        const char *argument, GError **error);
/* Enters after a change that has paused the guest, and sets its clock. */
bool qm__session_enter_resumed(qm_session *s, GError **error);
/* True if the guest agent has frozen the file systems. */
bool qm__session_freeze(qm_session *s);
bool qm__session_thaw(qm_session *s, GError **error);
/* Deletes the running domain's checkpoints and bitmaps whose names begin with
 * @prefix.  It is entered. */
bool
qm__session_drop_checkpoints(qm_session *s, const char *prefix, GError **error);

#endif
