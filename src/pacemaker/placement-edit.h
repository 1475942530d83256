/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PACEMAKER_PLACEMENT_EDIT_H
#define QM_PACEMAKER_PLACEMENT_EDIT_H

/*
 * Edits a copy of the CIB, for a simulation or a patch.  Pure.
 */
#include "base/xml-walk.h"

#define QM_MOVE_PREFIX      "cli-prefer-" /* crm_resource's constraint ids */
#define QM_SIMULATED_PREFIX "quickmig-simulated-"

/* The arguments after @element or @name are pairs of attribute name and value,
 * up to NULL. */
void qm__edit_set(xmlNode *element, ...) G_GNUC_NULL_TERMINATED;
xmlNode *
qm__edit_add(xmlNode *parent, const char *name, ...) G_GNUC_NULL_TERMINATED;
/* The child element @name whose @attribute is @value; or NULL.  @parent may be
 * NULL. */
xmlNode *qm__edit_child(const xmlNode *parent, const char *name,
                        const char *attribute, const char *value);
/* Of the configuration: "constraints", "nodes" … */
xmlNode *qm__edit_section(xmlNode *cib, const char *name);

/* As crm_resource --move.  @prefix: of the constraint's id. */
void qm__edit_move(xmlNode *cib, const char *prefix, const char *resource,
                   const char *node);
/* Removes the constraint of such a move. */
void qm__edit_release(xmlNode *cib, const char *resource);
/* As crm_attribute.  Does nothing if there is no such node. */
void qm__edit_standby(xmlNode *cib, const char *node, bool on);
/* Overrides a meta attribute of a primitive or group. */
void qm__edit_meta(xmlNode *resource, const char *name, const char *value);

#endif
