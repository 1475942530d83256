/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PACEMAKER_CHANGE_H
#define QM_PACEMAKER_CHANGE_H

/*
 * Changing the cluster's configuration and the state of its resources.
 */
#include <stdint.h>
#include <quickmig/error.h>

/* Adds or updates what the <configuration> in @xml contains. */
bool qm__cib_apply(const char *xml, GError **error);
/* In one update, removes the elements at the XPath @path whose @key, such as
 * "@id", is one of the strings @values.  These have no spaces or quotes. */
bool
qm__cib_remove_all(const char *path, const char *key, const GPtrArray *values,
                   int64_t deadline, GError **error);
/* Its two halves.  NULL: there are no values.  The caller frees. */
char *
qm__xpath_of_all(const char *path, const char *key, const GPtrArray *values);
bool
qm__cib_remove_matches(const char *xpath, int64_t deadline, GError **error);
/* Removes one element of the configuration; succeeds if it is missing. */
bool qm__cib_remove(const char *element, const char *id, GError **error);
/* Removes the @constraints (IDs) of a primitive, and then the primitive. */
bool qm__resource_delete(const char *id, GStrv constraints, GError **error);

/* Sets a parameter or a meta attribute of a resource. */
bool qm__resource_set(const char *id, bool meta, const char *name,
                      const char *value, GError **error);
/* Removes a meta attribute, if it is set. */
bool qm__resource_unset(const char *id, const char *name, GError **error);
/* Clears the history and failures of a resource and its group; all nodes probe
 * them again. */
bool qm__resource_refresh(const char *id, int64_t deadline, GError **error);
/* The same for this resource only, not for its group. */
bool qm__resource_reprobe(const char *id, int64_t deadline, GError **error);
/* Marks the resource as failed on @node. */
bool qm__resource_fail(const char *node, const char *resource, int64_t deadline,
                       GError **error);

/* Sets a permanent node attribute; @value NULL deletes it. */
bool
qm__node_set_attribute(const char *node, const char *name, const char *value,
                       int64_t deadline, GError **error);
bool
qm__node_set_utilization(const char *node, const char *name, const char *value,
                         int64_t deadline, GError **error);
bool qm__node_set_standby(const char *node, bool on, GError **error);

#endif
