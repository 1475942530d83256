/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CLI_MOVES_H
#define QM_CLI_MOVES_H

/*
 * The moves under way in the cluster, as both sides of each tell them.
 */
#include <json-glib/json-glib.h>
#include "hints/peer.h"
#include "ops/vault-access.h"

/* One move: what its two sides told last. */
typedef struct {
    qm_job source, target;
    bool has_source, has_target;
    int64_t heard; /* when it was told */
    bool over;     /* its end was shown: that is enough */
} cli_move;

/* GArray of cli_move. */
GArray *cli_moves_new(void);
/* Takes what has come; waits for it until @deadline at most, or until
 * @enough(@opaque) (NULL: never).  IO: corosync is gone. */
bool cli_moves_hear(GArray *moves, qm_peer *peer, int64_t deadline,
                    bool (*enough)(const GArray *moves, void *opaque),
                    void *opaque, GError **error);
/* The move of the resource with this name, or else of the VM, or NULL. */
cli_move *cli_moves_find(const GArray *moves, const char *name);
/* The move of this VM, or NULL. */
cli_move *cli_moves_of(const GArray *moves, const uint8_t *uuid);

/* The side that tells more at this moment. */
const qm_job *cli_move_lead(const cli_move *m);
/* Neither side goes on. */
bool cli_move_ended(const cli_move *m);
/* Pacemaker is at rest with the VM on @node: is that how the move that was
 * @asked for has ended?  @m: what was heard of it; or NULL.  @waited: Pacemaker
 * had time to act since a side told something. */
bool cli_move_is_outcome(const cli_move *m, const qm_job *asked,
                         const char *node, bool waited);
/* "[#####.....] 45 %", without a terminal's codes. */
char *cli_move_bar(const cli_move *m);
/* One line about where it stands. */
char *cli_move_line(const cli_move *m);
void cli_move_json(JsonBuilder *b, const cli_move *m);
/* How the move of @vm has ended: on @node (NULL: nowhere), after @took µs.
 * @m: what was heard of it; or NULL. */
void cli_move_result(const cli_move *m, const char *vm, const char *node,
                     bool moved, int64_t took, bool json, GString *out);
/* There was nothing to move: @vm runs on @node already. */
void cli_move_none(const char *vm, const char *node, bool json, GString *out);

/* Would it leave @node, where it was moved to, as soon as the move's constraint
 * is gone, for the home that others give it?  Says so, but not to a drain.  Not
 * known: no. */
bool
cli_arrival_is_held(const qm_vm_ref *target, const char *vm, const char *node);

#endif
