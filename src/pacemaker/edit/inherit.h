/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_EDIT_INHERIT_H
#define QM_EDIT_INHERIT_H

/*
 * What a primitive has through its agent: the settings and constraints of its
 * template, and the defaults whose rules name the agent.  Copies keep them in
 * force under another agent.  For src/pacemaker only.  Pure.
 */
#include "elements.h"

/* Gives @primitive the agent and the settings of its template, if it has one.
 * Constraints on the template name a tag of its resources instead. */
void qm__inherit_template(xmlNode *primitive);
/* Gives it the defaults that it has lost by changing from the agent of @was. */
void qm__inherit_defaults(xmlNode *primitive, const xmlNode *was);
/* Undoes both.  Values that were changed since stay, and so does everything if
 * @template (may be NULL) is gone. */
void qm__inherit_undo(xmlNode *primitive, const char *template);
/* Takes resource @id out of the tag that stands for @template. */
void qm__inherit_leave(xmlNode *cib, const char *id, const char *template);

/* Its <operations>, as an element of its own even if it was a reference. */
xmlNode *qm__inherit_operations(xmlNode *primitive);
/* Does the site give it this meta attribute, in any way? */
bool qm__inherit_has_meta(const xmlNode *primitive, const char *name);
/* Does op_defaults give @op a timeout? */
bool qm__inherit_has_timeout(const xmlNode *primitive, const xmlNode *op);

#endif
