/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CLI_FOR_NOW_H
#define QM_CLI_FOR_NOW_H

/*
 * Settings of a VM's resource that end by themselves: whatever becomes of the
 * command that made them, or of its host, Pacemaker soon goes by what the
 * administrator has configured again.
 */
#include "base/xml-walk.h"
#include "options.h"

typedef enum {
    CLI_FOR_NOW_SHUTDOWN = 1 << 0, /* a stop shuts the guest down */
    CLI_FOR_NOW_STOPPED = 1 << 1,
    CLI_FOR_NOW_HERE = 1 << 2,     /* it is started on one node */
    CLI_FOR_NOW_POWEROFF = 1 << 3, /* a stop powers the guest off */
    CLI_FOR_NOW_BRIEF = 1 << 4,    /* only for as long as a reload may take */
} cli_for_now_bit;

/* @what: cli_for_now_bit; those that are not in it end now.  @node: HERE. */
bool cli_for_now(const cli_options *o, const char *resource, unsigned what,
                 const char *node, GError **error);
/* The pure part: changes @cib.  @end: in UTC, as Pacemaker writes it. */
bool cli_for_now_edit(xmlNode *cib, const char *resource, unsigned what,
                      const char *node, const char *end, GError **error);

#endif
