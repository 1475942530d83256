/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_IO_SPARES_H
#define QM_IO_SPARES_H

/*
 * I/O helpers that one process has finished with, for the next one.  Only forks
 * of one program can share them, because a call names a function's address.
 */
#include <stdint.h>
#include <sys/types.h>

/* What a helper has while it serves a process. */
typedef struct {
    int socket;
    int client; /* a pidfd; -1: the kernel has none */
    void *data; /* QM_IO_DATA_MAX bytes, shared */
} qm_io_link;

/* From now on, this process and its forks share their helpers.  If that fails,
 * each starts its own. */
void qm__io_spares_open(void);

/* The descriptor on which a helper that this thread starts may offer itself.
 * -1: none, or the thread has another priority or file user than the others. */
int qm__io_spares_fd(void);

/* A spare helper, which now serves this process.  False: none has answered. */
bool qm__io_spare_take(pid_t *ret_pid, int *ret_socket, void **ret_data);

/* In a helper that has no descriptor but @spares: waits for its next process.
 * False: none has come before @deadline, in real monotonic µs. */
bool qm__io_spare_offer(int spares, int64_t deadline, qm_io_link *ret);

#endif
