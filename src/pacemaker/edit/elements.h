/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_EDIT_ELEMENTS_H
#define QM_EDIT_ELEMENTS_H

/*
 * The elements of a draft, for src/pacemaker only.  Pure.
 */
#include "base/xml-walk.h"
#include "draft.h"

xmlNode *qm__draft_root(const qm_draft *d);

/* The arguments after @element or @name are pairs of attribute name and value,
 * up to NULL. */
void qm__edit_set(xmlNode *element, ...) G_GNUC_NULL_TERMINATED;
xmlNode *
qm__edit_add(xmlNode *parent, const char *name, ...) G_GNUC_NULL_TERMINATED;
/* The child element @name whose @attribute is @value; or NULL.  @parent may be
 * NULL. */
xmlNode *qm__edit_child(const xmlNode *parent, const char *name,
                        const char *attribute, const char *value);
/* The child element @name, which is added if it is missing.  @id NULL: any. */
xmlNode *qm__edit_ensure(xmlNode *parent, const char *name, const char *id);
/* The nvpair @name in @owner's first set of this @kind; or NULL. */
xmlNode *
qm__edit_pair(const xmlNode *owner, const char *kind, const char *name);
/* Of the configuration: "constraints", "nodes" … */
xmlNode *qm__edit_section(xmlNode *cib, const char *name);

/* The <node> of that name, in any case. */
xmlNode *qm__edit_node(xmlNode *root, const char *name);
/* Overrides a meta attribute of a primitive or group. */
void qm__edit_meta(xmlNode *resource, const char *name, const char *value);

#endif
