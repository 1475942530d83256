/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CLI_STANDBY_H
#define QM_CLI_STANDBY_H

/*
 * What drain and undrain share.
 */
#include <quickmig/error.h>
#include "options.h"
#include "pacemaker/change.h"

/* Has the cluster a node that is called as the first argument?  NOT_FOUND. */
bool cli_check_node(const cli_options *o, GError **error);

#endif
