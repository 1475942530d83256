/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_STOP_STEPS_H
#define QM_STOP_STEPS_H

/*
 * The steps of stop-table.h that act on the guest.  Each updates the facts.
 */
#include "engine/engine-private.h"
#include "stop-table.h"

typedef struct {
    qm_engine *e;
    qm_engine unopened;
    qm_local vm; /* only its UUID and generation; zero: never seen here */
    qm_obstacle obstacle;
    unsigned facts;
    char awaited[PATH_MAX], cause[1024]; /* of the last obstacle */
    bool lasting;          /* no attempt will change the last step's failure */
    bool expendable;       /* whatever QEMU is left has no memory to lose */
    bool opened;           /* in any attempt */
    bool declined;         /* the guest is saved because it has not shut down */
    bool requested;        /* by a command that overrides stop_action */
    qm_kill_reason reason; /* of a power-off */
    const char *ended;     /* how, for the record; NULL: not by this stop */
    unsigned attempts, failed_saves, space_waits, deaths;
    bool done;
} qm_stopping;

bool qm__stop_open(qm_stopping *s, GError **error);
bool qm__stop_save(qm_stopping *s, GError **error);
bool qm__stop_shut_down(qm_stopping *s, GError **error);
bool qm__stop_power_off(qm_stopping *s, GError **error);
bool qm__stop_record(qm_stopping *s, GError **error);
bool qm__stop_release(qm_stopping *s, GError **error);
/* The VM's lock, also without its vault. */
bool qm__stop_lock(qm_stopping *s, GError **error);
/* How long a save should take, µs. */
int64_t qm__stop_save_time(qm_engine *e);
/* True also if that cannot be determined. */
bool qm__stop_has_qemu(const qm_stopping *s);

/* without-vault.c.  Afterwards e->vm is NULL unless libvirt has answered. */
bool qm__engine_find_state(qm_engine *e, const qm_local *note, qm_vm_state *ret,
                           GError **error);
/* Can libvirt still start a guest for an interrupted action? */
bool qm__may_start_late(const qm_local *note);
/* Is it running, or paused by an administrator? */
bool qm__guest_is_live(const uint8_t *uuid, qm_vm_state state);

#endif
