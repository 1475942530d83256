/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_MODEL_GLUE_H
#define QM_MODEL_GLUE_H

/*
 * What the model asks the real code and its surroundings.  Included by the
 * verifier that Spin makes, too.
 */

/* One decision of src/vault/lifecycle.c; values are the C ones. */
typedef struct {
    unsigned char to;        /* qm_state */
    unsigned char action;    /* qm_action */
    unsigned char takes;     /* generation rises, the decider is owner */
    unsigned char new_image; /* image id rises */
    unsigned char writes;    /* the record changes */
    unsigned char row;       /* of the table */
} model_decision;

/* Masks of one bit each, as in qm_facts. */
const model_decision *model_decide(int state, int event, int owner, int domain,
                                   int image, int restore);

/* qm__fw_choose() of src/engine/firmware/firmware-choose.c: its answer, + 4: in
 * doubt. Files and copies: 0: none.  @label: 0: none, or there are no @labels;
 * @own: by the record's owner. */
int model_firmware(int file, int copy, int copy_gen, int outdated, int rec_gen,
                   int ran_here, int labels, int label, int own);

/* send_decide() of src/send/who-runs.c: its action, + 8 * the state after it.
 * Numbers of the bits; @wrote: 0 or 1. */
int model_send(int state, int event, int here, int there, int wrote);

/* qm__switchover_next() of src/vault/switchover.c.  Nodes by their IDs. */
int model_switchover(int state, int owner, int target, int self, int role,
                     int guest);

/* A number from the environment; @otherwise where it is not set. */
int model_option(const char *name, int otherwise);

/* The record in words, when a counter-example is replayed. */
void
model_say_record(int state, int owner, int target, int generation, int image);
void model_say_decision(int node, int event, const model_decision *d);

#endif
