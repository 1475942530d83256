/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_DOMAIN_RENAME_H
#define QM_DOMAIN_RENAME_H

/*
 * A definition for a site with other networks and paths.  Both are given as
 * lists of "OLD=NEW", which may be NULL.  Pure.
 */
#include <glib.h>

/* The NEW of the longest OLD that is a directory or pool above @location.
 * @ret_rest: what follows OLD.  NULL: there is none. */
const char *
qm__storage_renamed(GStrv storage, const char *location, const char **ret_rest);
/* NULL: @xml does not parse.  The caller frees. */
char *qm__domain_rename(const char *xml, GStrv networks, GStrv storage);

#endif
