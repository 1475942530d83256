/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef SIM_LOCAL_H
#define SIM_LOCAL_H

#include <sys/types.h>

bool sim_is_local(dev_t device);

/* These set errno if they return true. */

/* @name in the directory @fd, or @fd itself if @name is empty. */
bool sim_is_read_only(int fd, const char *name);
bool sim_refuses_open(int dir, const char *name, int flags);
bool sim_log_fails(int fd);

#endif
