/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_RUNTIME_H
#define QM_RUNTIME_H

/*
 * This node's volatile state below /run/quickmig (QM_RUN_DIR in tests):
 *   vm/UUID/lock       one actor a VM and node; see engine/job-record.c
 *   vm/UUID/action     marker: an action is (or was cut off) under way
 *   vm/UUID/tombstone  image id that must not be revived here
 *   vm/UUID/room       nothing: space for when there is none left
 *   vm/UUID/settled    when a move that failed was settled with Pacemaker
 *   vm/UUID/resume     a save paused the guest, and has to resume it
 *   vm/UUID/health     what the guest's agent answered last; see health.h
 *   vm/UUID/reset      when the guest last rebooted inside its QEMU
 *   vm/UUID/reserved   disks of the host that are reserved; see reserved.h
 *   vm/UUID/firmware   UEFI variables and TPM, as the vault has them
 *   vm/UUID/permit     libvirt's hook admits the VM; see engine/guest/permit.h
 *   vm/UUID/summary    the domain at the last look; see disk-sources.h
 *   vm/UUID/images     the generation in which its images were checked
 *   vm/UUID/disk-move  a disk is being moved; see disk-journal.h
 *   vm/UUID/save-….fifo  libvirt writes the memory to it; see image/stream.h
 *   hook               libvirt has run the hook
 *   gate/UUID-vda.sock      NBD, owned by QEMU's user, 0600
 *   gate/UUID-vda.vhost.sock  the same for vhost-user
 *   gate/UUID-vda.control   control socket, root, 0600
 *   lun/…              one login a node and LUN (lock files)
 *   verdicts/NAME      see pacemaker/cluster-noted.c
 *   copies.lock        which copy has the link; see copy-scheduler.c
 *   turn/UUID          whose memory is copied, or waits for that; see queue.h
 *   stop-params/RESOURCE  see resource-agents/stop-params.c
 *   storage-wait/      see engine/outage/storage-wait.h
 *   status*.xml        see pacemaker/status-cache.h
 *   reconcile/         see node/reconcile/memory.h
 *
 * All of it vanishes at a reboot, as do the processes it speaks of.
 */
#include <stdint.h>
#include <quickmig/error.h>
#include <quickmig/names.h>

/* libvirt writes NAME.xml there before QEMU runs its first instruction. */
#define QM_LIBVIRT_STATUS_DIR "/run/libvirt/qemu"

const char *qm__run_dir(void);
/* What outlives a reboot: /var/lib/quickmig (QM_STATE_DIR in tests). */
const char *qm__state_dir(void);
/* Caller frees.  @file NULL: the directory. */
char *qm__vm_path(const uint8_t *uuid, const char *file);
char *qm__state_path(const char *dir, const uint8_t *uuid); /* STATE/DIR/UUID */
char *qm__gate_socket(const uint8_t *uuid, const char *disk);
char *qm__gate_vhost(const uint8_t *uuid, const char *disk);
#define QM_GATE_VHOST "vhost.sock" /* what its name ends with */
char *qm__gate_control(const uint8_t *uuid, const char *disk);
/* Makes and checks the directories.  @uuid NULL: only the common ones.
 * REFUSED: something there belongs to or is writable by somebody else. */
bool qm__runtime_prepare(const uint8_t *uuid, GError **error);

/* If a save's process dies before libvirt has opened its FIFO, libvirt waits
 * for a reader with the domain locked, and even a lookup hangs.  This makes
 * such a save fail.  It does not disturb a save that has its reader, so it
 * needs no lock.  @uuid NULL: of all VMs. */
void qm__unblock_saves(const uint8_t *uuid);

/* The VM's node lock.  Lock order: this one, then LUN locks. */
typedef struct qm_lock qm_lock;
/* Waits until @deadline (tries at least once).  @what: what it guards, for
 * the message.  BUSY: held by another process (named).  Close-on-exec. */
bool qm__lock_take(const char *path, const char *what, int64_t deadline,
                   qm_lock **ret_lock, GError **error);
void qm__lock_release(qm_lock *lock);
/* Looks, and takes nothing: nobody else finds it held meanwhile.
 * @ret_pid: 0: it is free; -1: held by one that has not said yet who it is. */
bool qm__lock_holder(const char *path, pid_t *ret_pid, GError **error);
/* False also if that cannot be found out. */
bool qm__lock_is_held(const char *path);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_lock, qm__lock_release)

/* The marker "an action is under way": set before the first side effect,
 * cleared at the end; found at the next start: that action was cut off.
 * Set and clear only under the VM's lock.  @action: at most 200 bytes. */
bool qm__marker_set(const uint8_t *uuid, const char *action, GError **error);
void qm__marker_clear(const uint8_t *uuid);
/* NULL: none; "unknown": there is one, but unreadable.  Caller frees. */
char *qm__marker_get(const uint8_t *uuid);

/* This image and all before it must not be revived here (image ids only
 * grow).  Set only under the VM's lock. */
bool qm__tombstone_set(const uint8_t *uuid, uint64_t image_id, GError **error);
bool qm__tombstone_is_set(const uint8_t *uuid, uint64_t image_id);

/* Some room in the file system for the VM's last action here, libvirt's notes
 * included: kept while it runs, so that a full /run costs no guest its
 * memory. */
void qm__room_keep(const uint8_t *uuid);
void qm__room_use(const uint8_t *uuid);

/* A small text (below 256 bytes) of this VM's.  Write only under its lock. */
bool qm__note_write(const uint8_t *uuid, const char *name, const char *text,
                    GError **error);
/* NULL: none, or it cannot be read.  Caller frees. */
char *qm__note_read(const uint8_t *uuid, const char *name);
/* It need not exist. */
void qm__note_remove(const uint8_t *uuid, const char *name);
/* A note that says when something last happened. */
bool qm__note_stamp(const uint8_t *uuid, const char *name, GError **error);
/* The time since then, in µs.  INT64_MAX: never, or it cannot be read. */
int64_t qm__note_age(const uint8_t *uuid, const char *name);

#endif
