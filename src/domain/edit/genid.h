/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_GENID_H
#define QM_GENID_H

#include <quickmig/error.h>

/* Rewrites the XML of a saved guest so that a restore keeps its VM generation
 * ID.  @ret_xml: the caller frees it; NULL: @xml needs no change. */
bool qm__genid_keep(const char *xml, char **ret_xml, GError **error);

#endif
