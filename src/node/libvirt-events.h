/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_NODE_LIBVIRT_EVENTS_H
#define QM_NODE_LIBVIRT_EVENTS_H

/*
 * Hears libvirt: a VM of ours that ended without being asked to is reported to
 * Pacemaker at once.  On threads of its own: libvirt may hang.
 */

#include "node.h"

typedef struct qm_listener qm_listener;

/* @node: this node's name in the cluster.  It is never freed, because a thread
 * may hang in libvirt. */
qm_listener *qm__listener_new(const char *node);
/* Connects again, unless it is connected or libvirtd hangs. */
void qm__listener_connect(qm_listener *events);

#endif
