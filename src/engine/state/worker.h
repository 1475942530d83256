/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_WORKER_H
#define QM_WORKER_H

/*
 * A worker acts for quickmigd on one VM, under the VM's node lock, to spare
 * the agent time.  The agent's actions come first: they end a worker that is
 * in their way.  It may be killed at any line.
 *
 * /run/quickmig/vm/UUID/worker: "PID START-TIME [TARGET [SECRET]]", touched
 * while it goes on; TARGET: the node that it saves the VM for, SECRET: that
 * encrypts it. /run/quickmig/vm/UUID/go: migrate_to asks that worker to come to
 * the end.
 */
#include <quickmig/error.h>
#include <quickmig/record.h>

/* This process is the VM's worker from now on; under the VM's lock.
 * @target: NULL unless it saves the VM for that node.  @secret: image_secret;
 * NULL: none. */
bool qm__worker_register(const uint8_t *uuid, const char *target,
                         const char *secret, GError **error);
/* It goes on. */
void qm__worker_alive(const uint8_t *uuid);
/* The same, and for @time µs from now its silence means nothing. */
void qm__worker_busy(const uint8_t *uuid, int64_t time);
/* Any action may kill it from now on. */
void qm__worker_give_way(const uint8_t *uuid);
/* It is none any more. */
void qm__worker_unregister(const uint8_t *uuid);

/* Has a worker registered?  It may have died since. */
bool qm__worker_exists(const uint8_t *uuid);
/* Kills the VM's worker if it has not been heard of for @silence µs (0: in
 * any case), and waits until it is gone, 2 s at most.  Its whole process group
 * is not touched: a worker has no children.  True: there was one. */
bool qm__worker_reap(const uint8_t *uuid, int64_t silence);

/* Asks the worker that saves the VM for @target, with @secret, to come to the
 * end.  false: there is none: image_secret may have been set since it began. */
bool qm__worker_go(const uint8_t *uuid, const char *target, const char *secret);
/* Has this worker been asked? */
bool qm__worker_asked(const uint8_t *uuid);

#endif
