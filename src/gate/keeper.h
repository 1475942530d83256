/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef GATE_KEEPER_H
#define GATE_KEEPER_H

/*
 * The gate's keeper: a process beside each gate that stays root, and answers
 * what only root can know.  It sees nothing of what the guest sends.
 */
#include "settings.h"

typedef struct keeper keeper;

/* Forks: call it before there are threads.  Afterwards only the keeper has the
 * vault's secret, and only the gate the disk's.  @title: argv[0], for the
 * keeper's name in ps(1). */
bool keeper_start(gate_settings *settings, char *title, keeper **ret_keeper,
                  GError **error);
/* It ends with the gate, however that ends.  NULL ok. */
void keeper_free(keeper *k);
/* Readable: it may have ended. */
int keeper_fd(const keeper *k);
bool keeper_lives(const keeper *k);

/* right_check().  From the session's thread only. */
bool keeper_right(keeper *k, uint64_t generation, bool need_quorum,
                  int64_t deadline, GError **error);
/* right_check_quorum().  From the session's thread only. */
bool keeper_quorum(keeper *k, int64_t deadline, GError **error);
/* qm__portals() of the disk's target, which only root may read; NULL: it does
 * not say.  @learn: asks the target first.  From the session's thread only. */
char **keeper_portals(keeper *k, bool learn, int64_t deadline);
/* admit_is_guest(), as libvirt here says; briefly.  From the loop only. */
bool keeper_knows(keeper *k, pid_t pid, GError **error);
/* Removes the gate's sockets.  From the loop only. */
void keeper_remove_sockets(keeper *k);

#endif
