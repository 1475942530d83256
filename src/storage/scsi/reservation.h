/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_RESERVATION_H
#define QM_RESERVATION_H

/*
 * SCSI-3 persistent reservations: who may write to a LUN
 * (doc/internals/protocol.md, "Acquire").
 * Keys: 0x514D ("QM") | node id (16 bits) | 32 random bits.
 */
#include "lun.h"

#define QM_KEY_MAGIC UINT64_C(0x514D)
#define QM_PR_TYPE   5 /* write exclusive, registrants only */

bool qm__key_is_ours(uint64_t key);  /* made by any quickmig node */
uint16_t qm__key_node(uint64_t key); /* its node id */
/* A fresh key, never zero, not among @listed. */
bool qm__key_draw(uint16_t node_id, const uint64_t *listed, size_t n_listed,
                  uint64_t *ret_key, GError **error);

typedef struct {
    uint64_t holder;     /* key of the reservation's holder; 0: none */
    int type;            /* reservation type; 0: none */
    uint32_t generation; /* PRgeneration */
    GArray *keys;        /* uint64_t, all registered */
} qm_pr_state;

bool qm__pr_read(qm_lun *lun, int64_t deadline, qm_pr_state *ret_state,
                 GError **error);
void qm__pr_state_clear(qm_pr_state *state);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_pr_state, qm__pr_state_clear)

/* Asked between observing the holder and preempting it. */
typedef bool (*qm_pr_right)(void *opaque, GError **error);
bool qm__pr_always(void *opaque, GError **error); /* grants it */

/*
 * Steps 1 to 6 of doc/internals/protocol.md, "Acquire", on a session that is
 * logged in (WRITER nexus): draw a key, register, observe the holder, ask
 * @right, reserve or preempt(new <- observed), LUN RESET as barrier, absorb own
 * unit attentions, verify holder and keys, remove other registrants.  While
 * other nodes are about to take the LUN it waits, a second at most. Errors:
 * @right's; CONFLICT (lost the race: log in anew and try again), LOST, FOREIGN
 * (a holder that is not quickmig's, or another type), UNSUPPORTED, TIMEOUT, IO.
 */
bool
qm__pr_acquire(qm_lun *lun, uint16_t node_id, qm_pr_right right, void *opaque,
               int64_t deadline, uint64_t *ret_key, GError **error);

/* Is @key still the holder?  false + CONFLICT when not. */
bool qm__pr_verify(qm_lun *lun, uint64_t key, int64_t deadline, GError **error);
/* LUN RESET, waited for, own unit attentions absorbed. */
bool qm__lun_reset(qm_lun *lun, int64_t deadline, GError **error);
/* Gives the LUN up for good (unprotect, tests): release and unregister. */
bool
qm__pr_release(qm_lun *lun, uint64_t key, int64_t deadline, GError **error);
/* The same for one that no gate has any more: takes it first, so that no
 * earlier write can come.  @params: of a WRITER. */
bool
qm__pr_give_up(const qm_lun_params *params, int64_t deadline, GError **error);

/* --- a LUN that this host's kernel has attached (attached.h) --- */

/* This path gets the same @key as the one that has acquired the LUN.  0: it has
 * none any more, and a reservation that was held by it is over. */
bool qm__pr_join(qm_lun *lun, uint64_t key, int64_t deadline, GError **error);

/* FOREIGN: the LUN's holder is not quickmig.  @ret_keys: its registrations.
 * @ret_held: quickmig has it reserved.  Calls qm__lun_find_protection(). */
bool qm__pr_check_usable(qm_lun *lun, int64_t deadline, uint32_t *ret_keys,
                         bool *ret_held, GError **error);

#endif
