/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_TARGET_HOST_H
#define QM_TARGET_HOST_H

/*
 * Can a host that is only known by its libvirt take a VM, and how well would
 * that suit it?
 */
#include "rating/rating.h"
#include "virt-host.h"

typedef struct {
    char *obstacle; /* NULL: none */
    char *doubt;    /* what may speak against it; NULL: nothing */
    bool network;   /* either is about a missing bridge or network */
    qm_rating rating;
} send_fit;

void send_fit_clear(send_fit *fit);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(send_fit, send_fit_clear)

/* @xml: of the VM as it shall be there.  @running: its guest goes on there,
 * and does not boot. */
bool send_fit_look(const send_host *host, const char *xml, bool running,
                   int64_t deadline, send_fit *ret, GError **error);

/* Are they the same libvirt?  false: not as far as they tell. */
bool send_same_host(const send_host *a, const send_host *b);

#endif
