/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PACEMAKER_PARAM_EDIT_H
#define QM_PACEMAKER_PARAM_EDIT_H

/*
 * Changing a resource's parameters in a copy of the CIB.  Pure.
 */
#include "base/xml-walk.h"

/* Sets it in @primitive's own sets that have no rule; @value NULL removes it
 * from them.  Inherited values and rules stay, and may take precedence. */
void
qm__edit_parameter(xmlNode *primitive, const char *name, const char *value);

#endif
