/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_ENGINE_H
#define QM_ENGINE_H

/*
 * Starts, stops, monitors and migrates one VM on this node, using its vault,
 * libvirt domain and gates as the lifecycle table decides.  One engine serves
 * one action.
 */
#include <quickmig/record.h>
#include "base/runtime.h"
#include "base/timeouts.h"
#include "engine/job-record.h"
#include "hints/job.h"
#include "pacemaker/cluster.h"
#include "config/params.h"

typedef struct qm_engine qm_engine;

/* One step done, for the log.  @step: one word; @text: with figures. */
typedef void (*qm_report)(void *opaque, const char *step, const char *text);

/* Strings must outlive the engine. */
typedef struct {
    const qm_params *params;
    const char *action;   /* "start" */
    const char *resource; /* NULL: none */
    int64_t began;        /* monotonic µs; 0: now */
    int64_t timeout_ms;   /* 0: the default */
    qm_report report;     /* may be NULL */
    void *report_opaque;
    bool urgent;    /* a source waits for this node to get ready */
    bool names_log; /* once open, log lines name the VM and this node */
    bool routine; /* a recurring monitor, while quickmigd watches for changes */
    bool scheduled; /* it is one of Pacemaker's actions */
} qm_engine_setup;

qm_engine *qm__engine_new(const qm_engine_setup *setup);
void qm__engine_free(qm_engine *e);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_engine, qm__engine_free)

/* Connects to the cluster, the vault and libvirt. */
bool qm__engine_open(qm_engine *e, GError **error);
/* The same, but waits for what is unreachable; see base/patience.h. */
bool qm__engine_open_patiently(qm_engine *e, GError **error);

/* --- state --------------------------------------------------------------- */

typedef enum {
    QM_ENGINE_HAS_CLUSTER = 1 << 0, /* connected, even if the open failed */
    QM_ENGINE_UNMOUNTED = 1 << 1,   /* Pacemaker has not mounted the vault */
    QM_ENGINE_TOO_LATE = 1 << 2,    /* the start's turn would come too late */
    QM_ENGINE_WAS_RUNNING = 1 << 3, /* the start found the VM running here */
    QM_ENGINE_RESTORED = 1 << 4,    /* the guest has kept its memory */
} qm_engine_flag;

bool qm__engine_has(const qm_engine *e, qm_engine_flag flag);
/* @e is open. */
const uint8_t *qm__engine_uuid(const qm_engine *e);
/* A node of the cluster, by its name. */
bool
qm__engine_node(qm_engine *e, const char *name, qm_node *ret, GError **error);
bool qm__engine_read_record(qm_engine *e, GError **error);
/* As it was last read or written. */
const qm_record *qm__engine_record(const qm_engine *e);
/* Is that SAVED or RESTORING? */
bool qm__engine_is_saved(const qm_engine *e);
/* How long the guest that this action has resumed was paused, µs; 0: none. */
int64_t qm__engine_pause(const qm_engine *e);
const qm_timeouts *qm__engine_timeouts(const qm_engine *e);
/* Unreachable storage is waited for until @deadline. */
void qm__engine_wait_for_storage(qm_engine *e, int64_t deadline);
/* The action has @timeout_ms from now on. */
void qm__engine_restart_timeout(qm_engine *e, int64_t timeout_ms);
/* Keeps the time that the VM's QEMU needs to exit.  Its size is that of the
 * note, which needs no vault, or of the XML if that has been read. */
void qm__engine_reserve_teardown(qm_engine *e);
/* Reads XML and note again, as the vault has them now. */
bool qm__sources_reload(qm_engine *e, GError **error);
/* Overrides the resource's migration mode. */
void qm__engine_set_mode(qm_engine *e, qm_mode mode);
void qm__engine_report(qm_engine *e, const char *step, const char *format, ...)
    G_GNUC_PRINTF(3, 4);

/* Takes the VM's node lock, if this engine has not got it.  @who decides what
 * happens to the job that has it; see job-table.h. */
bool qm__engine_lock(qm_engine *e, qm_newcomer who, int64_t deadline,
                     GError **error);
/* Takes it only if it is free, and reads the record.  @ret_owner: it was free,
 * and this node owns the VM. */
bool qm__engine_try_as_owner(qm_engine *e, bool *ret_owner, GError **error);
/* The engine owns @lock, which the caller has taken.  NULL: releases its lock.
 */
void qm__engine_set_lock(qm_engine *e, qm_lock *lock);

/* --- the actions --------------------------------------------------------- */

bool qm__engine_start(qm_engine *e, GError **error);
bool qm__engine_migrate_from(qm_engine *e, GError **error);
bool qm__engine_migrate_to(qm_engine *e, const char *target, GError **error);
/* The source's side, ahead of migrate_to: copies the guest's memory while it
 * runs, and waits until migrate_to asks for the end; without it, a minute at
 * most.  REFUSED: it cannot be moved live. */
bool qm__engine_precopy(qm_engine *e, const char *target, GError **error);
/* The target's side of a move, ahead of migrate_from: follows the image while
 * it is written, and takes over when it is committed. */
bool qm__engine_receive(qm_engine *e, const qm_message *offer, GError **error);
/* Instead, if @e could not be opened: tells the source, whose guest runs on. */
void
qm__engine_decline(qm_engine *e, const qm_message *offer, const GError *why);
/* On the source: commits or rolls back a direct migration whose agent was
 * killed.  Does nothing if there is none, or if an action is running. */
bool qm__engine_finish_switchover(qm_engine *e, GError **error);
/* Under the VM's lock, with a record that is SAVING here: rolls that back. */
bool qm__engine_undo_save(qm_engine *e, GError **error);
/* Was it quickmig that migrated this node's run of @generation directly? */
bool qm__switchover_is_ours(const uint8_t *uuid, uint64_t generation);
/* Opens @e itself, as often as it needs to. */
bool qm__engine_stop(qm_engine *e, GError **error);
/* For a stop whose engine could not be opened, because the vault is away: was
 * the VM started here in this boot at all? */
bool qm__engine_started_here(qm_engine *e);
/* The same: it was, and libvirt does not have it any more.  Then there is
 * nothing that waiting for the vault could save. */
bool qm__engine_ended_here(qm_engine *e);
/* LOST: waiting for its storage is pointless. */
bool qm__engine_may_reach_storage(qm_engine *e, GError **error);
/* The vault is away: do libvirt and all gates vouch for a running VM? */
bool qm__engine_vouched(qm_engine *e, GError **error);
/* A full monitor passed a moment ago, and libvirt and the gates, which would
 * have been fenced, still vouch for the VM: so that 100 VMs do not log in to
 * the storage ten times a second.  Only where quickmigd watches what else a
 * monitor notes. */
bool qm__engine_seen_lately(qm_engine *e);
/* For a probe where something is missing (libvirt, the storage, a secret):
 * nothing of the VM was started on this node in this boot, and nothing that
 * could be of it runs.  BUSY: not surely. */
bool qm__engine_never_here(qm_engine *e, GError **error);
/* Without a vault that would probably hang: the guest runs and waits for a
 * disk, or a migration is still loading it. */
bool qm__engine_knows_at_once(qm_engine *e, bool probe, bool *ret_running);
/* @ret_running: false: surely not running here. */
bool
qm__engine_monitor(qm_engine *e, bool probe, bool *ret_running, GError **error);

/* After a monitor that saw it run, also one of qm__engine_seen_lately(): checks
 * the guest itself.  @interval_ms: the monitor's.  UNSUPPORTED: @level_10, and
 * it has no agent channel.  Other errors: it has to be restarted. */
bool qm__engine_health(qm_engine *e, bool level_10, int64_t interval_ms,
                       GError **error);

/* After a probe: publishes this node's image key and watermark. */
void qm__engine_probed(qm_engine *e);
/* After a failed migrate_to: if the guest still runs here, keeps Pacemaker from
 * restarting it.  Logs the result.  True: it stays. */
bool qm__engine_settle_move(qm_engine *e);
/* validate-all: checks the vault's size and the health check's channel, and
 * logs a warning if @timeout_ms (0: unknown) is too short for the VM. */
bool qm__engine_validate(qm_engine *e, int64_t timeout_ms, GError **error);

/* Sets the guest's clock through its agent, if that responds. */
void qm__engine_correct_clock(qm_engine *e);

#endif
