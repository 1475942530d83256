/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PERMIT_H
#define QM_PERMIT_H

/*
 * What quickmig and its libvirt hook (contrib/libvirt-hook.in) tell each other.
 * The hook admits the start of a protected VM that has a note on this node
 * (local.h).  An incoming libvirt migration needs a permit.
 */
#include <quickmig/error.h>
#include <quickmig/record.h>

/* Lets this node's libvirt start or receive the VM, until the permit is revoked
 * or this process ends.  Needs the VM's lock. */
bool qm__permit_grant(const uint8_t *uuid, GError **error);
void qm__permit_revoke(const uint8_t *uuid);

/* Has libvirt run the hook in this boot, and is it still installed? */
bool qm__hook_is_active(void);
/* The same, after starting a scratch domain like @xml if necessary: libvirt
 * runs the hook only when some domain starts. */
bool qm__hook_activate(const char *uri, const char *xml, int64_t deadline);

#endif
