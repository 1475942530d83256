/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The protocol's safety steps, for "without this one": read by the model and
 * by the program around it.  What each one is: the place where it is asked
 * for, STEP(NAME), and doc/internals/model.md.
 */
#ifndef QM_MODEL_STEPS_H
#define QM_MODEL_STEPS_H

/* Reservations. */
#define LUN_RESET        1
#define COMPARE          2
#define RIGHT_AFTER_LOOK 3
#define VERIFY           4
#define OTHERS_OUT       5
#define READ_AGAIN       6
#define DISKS_FIRST      7
#define GATE_RIGHT       8
#define GATE_QUORUM      9

/* The record. */
#define INTERLOCK       20
#define FENCED_SINCE    21
#define RELEASED_WHICH  22
#define IMAGE_ID        23
#define ROLLBACK_FIRST  26
#define ASK_UNKNOWN     27
#define RESTORING_STATE 28
#define WHICH_IMAGE     29

/* The image. */
#define LAST_AFTER_PAUSE 40
#define LAST_AT_COMMIT   41
#define FLUSH            42
#define KEEP_MEMORY      43
#define AWAIT_LOAD       44

/* Actions on a node. */
#define GATES_HOLD     60
#define DESTROY_BEFORE 61
#define TOMBSTONE      62
#define WORKER_IMAGE   64
#define STOP_BARRIER   65
#define WORKER_RIGHT   66
#define CLEAR_BEFORE   67

/* UEFI variables and TPM state: firmware.pml. */
#define SYNC_FILES  80
#define KEEP_FIRST  81
#define RENEW       82
#define LABEL       83
#define WHOSE_FILES 84
#define OUTDATE     85

/* Between two hosts: send.pml. */
#define ASKED_FIRST  90
#define HAS_LEFT     91
#define NO_AUTOSTART 92

/* protect and unprotect: handover.pml. */
#define VAULT_FIRST    100
#define UNDEFINE_IN    101
#define HOLD_FIRST     102
#define DURABLE_NOTE   103
#define UNGATED_IMAGE  104
#define DEFINED_AGAIN  105
#define UNDEFINE_OUT   106
#define BACK_TO_SAVED  107
#define PROBE_SAVED    108
#define SAVE_AGAIN     109
#define FREE_DISKS     110
#define RECORD_FIRST   111
#define BOOT_LOST      112
#define DEFINE_FIRST   113
#define FREE_IN_USE    114
#define OWN_FIRST      115
#define FENCE_ADOPTED  116
#define RESUME_ADOPTED 117
#define SPARE_GUEST    118
#define ONLY_DELETED   119
#define NO_LEFTOVER    130

/* Direct migration: direct.pml. */
#define ARRIVES_PAUSED 120
#define SOURCE_GONE    121
#define STILL_LINKED   122
#define SURE_NOTE      123
#define RECOVER        124
#define AWAIT_JOB      125
#define AWAIT_SOURCE   126

#endif
