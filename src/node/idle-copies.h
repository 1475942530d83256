/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_IDLE_COPIES_H
#define QM_IDLE_COPIES_H

#include <libvirt/libvirt.h>
#include "task.h"

/* For the watching process, every few seconds. */
void qm__idle_copies_poll(virConnectPtr conn);
qm_task_function qm__task_idle_copies;
/* It ends, and nobody would look after them. */
void qm__idle_copies_end(void);
/* The VM's vault has changed. */
void qm__idle_copies_expire(const uint8_t *uuid);

#endif
