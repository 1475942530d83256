/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef GATE_SANDBOX_H
#define GATE_SANDBOX_H

/*
 * What a gate gives up once it serves: it reads what a guest's QEMU and a
 * target on the network send.
 */
#include <sys/resource.h>
#include <quickmig/error.h>

/* The gate's own user, which the installation makes. */
#define GATE_USER "quickmig"

/* To @wanted, or else to the hard limit. */
void gate_raise_limit(int resource, rlim_t wanted);
/* For all threads, for good.  Failed: part of it may be done, and the gate can
 * serve nevertheless.  NOT_FOUND: all is done, but it is still root, as there
 * is no such user. */
bool gate_sandbox_enter(GError **error);
/* The same for its keeper, which stays root. */
bool gate_sandbox_keeper(GError **error);

#endif
