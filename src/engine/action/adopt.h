/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_ADOPT_H
#define QM_ADOPT_H

/*
 * A running guest on its way from libvirt into the cluster, or out of it, with
 * its memory.  It passes through the vault: between two steps its record says
 * SAVED, and whoever starts it next continues it.  Each step can be repeated
 * after it was cut off; an engine is for one step.
 */
#include "engine/engine.h"

/* The ID of the image that this node saves from libvirt's guest, until the
 * guest is resumed; otherwise 0.  It survives a reboot. */
uint64_t qm__adopt_image(const uint8_t *uuid);
/* A protect has begun: until it saves the guest, that ID matches no image. */
bool qm__adopt_begin(const uint8_t *uuid, GError **error);
void qm__adopt_forget(const uint8_t *uuid);

/* Where a guest is. */
typedef enum {
    QM_GUEST_NOWHERE, /* not here; the record tells more */
    QM_GUEST_PLAIN,   /* libvirt runs it, or has it paused: no gates */
    QM_GUEST_GATED,   /* quickmig does */
} qm_guest;

/* @e is open.  Reads the record, too. */
bool qm__engine_find_guest(qm_engine *e, qm_guest *ret_guest, GError **error);

/* Corrects the record if this node owns the VM but has lost its guest.  The
 * result is OFF or SAVED. */
bool qm__engine_recover(qm_engine *e, GError **error);

/* A guest that runs here without gates becomes a saved one, which goes on
 * behind them.  libvirt has no domain of it afterwards, so that it must have no
 * lasting definition before.  Failed: the guest runs on as before, and the
 * record says OFF, unless @e->record says something else. */
bool qm__engine_adopt(qm_engine *e, GError **error);

/* The saved guest goes on here, behind gates.  It does so already: success. */
bool qm__engine_go_on(qm_engine *e, GError **error);

/* A guest of this node's, behind gates, becomes a saved one.  Saved already, or
 * OFF since it last ran here: success.  Failed: it runs on. */
bool qm__engine_put_by(qm_engine *e, GError **error);
/* A saved guest goes on here without gates, as libvirt's own, on disks that
 * nobody has reserved any more; the record says OFF.  Failed: it is saved as
 * before, unless @e->record says something else. */
bool qm__engine_let_go(qm_engine *e, GError **error);
/* Frees the disks of a VM that is OFF, so that libvirt can boot it. */
bool qm__engine_release(qm_engine *e, GError **error);

/* The guest is libvirt's alone: writes OFF, past the table, into the acquired
 * vault. */
bool qm__engine_disown(qm_engine *e, const char *cause, GError **error);

#endif
