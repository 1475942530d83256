/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_DISK_USERS_H
#define QM_DISK_USERS_H

/*
 * Who else on the source host needs a file or device of the VM that is sent.
 */
#include "send.h"

typedef struct send_users send_users;

/* Searches the source host.  Never NULL; @job outlives it. */
send_users *send_users_find(const send_job *job);
void send_users_free(send_users *users);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(send_users, send_users_free)

/* Why @path must be kept: "VM db uses it", or that the search was incomplete.
 * NULL: nobody else needs it.  The caller frees. */
char *send_users_of(const send_users *users, const char *path);

#endif
