/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_NODE_H
#define QM_NODE_H

/*
 * quickmigd: one per node.  What it does makes moves faster and failures known
 * sooner; with it stopped, or killed at any time, everything works, slower.
 */
#include "engine/engine.h"
#include "engine/local.h"
#include "hints/peer.h"
#include "roles.h"
#include "task.h"

/* --- worker.c: a process of its own for one side of one move --- */

/* What `quickmigd --receive` and `quickmigd --send` do: one message on
 * standard input, exit code 0: the move came to its end. */
int qm__worker_main(bool send);
/* measure.c: answers a MEASURE. */
bool qm__node_measure(const qm_message *request, GError **error);

/* For crm_mon; @target NULL: it is over. */
void qm__node_show_moving(const char *resource, const char *target);

/* --- survey.c: a process, too --- */

/* What `quickmigd --survey` does; see there. */
int qm__survey_main(void);
/* The next one must not give way to migrations and failovers. */
void qm__survey_hurry(void);
/* When the last one began to read, monotonic µs; 0: never. */
int64_t qm__survey_began(void);
/* quickmigd is ending: lifts this node's bans. */
void qm__survey_end(void);
/* What `quickmigd --spread` does; see survey-spread.c. */
int qm__spread_main(void);

/* --- survey-network.c --- */

/* In the daemon, every few seconds.  True: an uplink has lost or regained
 * carrier, and a survey is due.  @phases: NULL at first; the caller frees. */
bool qm__uplinks_poll(char **phases);

/* --- survey-evacuate.c --- */

/* The VMs that are to leave this node; NULL: none. */
GStrv qm__evacuation_vms(void);
/* NULL: it does not have to leave, or has left. */
GStrv qm__evacuation_destinations(const char *resource);
/* If it is still here: that delays the next attempt. */
void qm__evacuation_count_failure(const char *resource);
/* No further migration begins. */
void qm__evacuate_end(void);

/* --- firmware.c: UEFI variables and TPMs that guests have changed --- */

/* What `quickmigd --firmware` does: stores those that are due. */
int qm__firmware_main(void);
/* In the daemon: from now on somebody looks. */
void qm__firmware_keep(void);
/* Once a second. */
void qm__firmware_poll(void);

/* --- launcher.c: a process that has the libraries loaded --- */

/* An argument of the launcher, which its children overwrite with their own. */
#define QM_TITLE_SPACE                                                         \
    "................................................................"

/* What `quickmigd --launcher` does, until its standard input is closed. */
int qm__launcher_main(void);

/* --- watch.c: a process that looks at the VMs' disks --- */

/* What `quickmigd --watch` does, until its standard input is closed.  SIGUSR1:
 * at once. */
int qm__watch_main(void);
/* Runs a resource's monitor ahead of its time. */
qm_task_function qm__task_monitor;
/* The same for a UUID, after killing the guest if another node has reserved one
 * of its disks. */
qm_task_function qm__task_end_reserved;

/* --- stale-guests.c: in that process --- */

/* For each VM that runs here, at every look. */
void qm__stale_guest_check(const qm_local *vm, const char *uuid);
qm_task_function qm__task_end_rbd;

/* --- storage.c: in that process --- */

/* Is it time to look at gates?  Then each VM that runs here, and tell. */
bool qm__storage_due(void);
void qm__storage_look(const qm_local *vm);
void qm__storage_tell(void);
/* The daemon has ended: nobody would say that it is not so any more. */
void qm__storage_end(void);

/* --- moves.c: starts workers, in the daemon --- */

typedef struct qm_moves qm_moves;

qm_moves *qm__moves_new(uint32_t self);
/* Does a worker run? */
bool qm__moves_are_running(void);
void qm__moves_free(qm_moves *moves); /* workers go on */
/* A message has come: an offer or a pre-copy for this node starts a worker.
 * Each VM has one worker at most; a newer image replaces an older one. */
void qm__moves_handle(qm_moves *moves, const qm_message *message);

#endif
