/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Changes the CIB through libcib, and with Pacemaker's tools where its public
 * API has no equivalent (doc/internals/decisions/0017-pacemaker-libraries.md).
 */
#include "config.h"
#include "base/fail.h"
#include "change.h"
#include "internal.h"

#define CALL      (30 * QM_S)
#define NODE_CALL (20 * QM_S)

bool
qm__cib_apply(const char *xml, GError **error)
{
    static const char *const request[] = {"modify", NULL};

    return qm__library_call(request, xml, "change the cluster's configuration",
                            qm__deadline_in(CALL), NULL, error);
}

bool
qm__cib_remove(const char *element, const char *id, GError **error)
{
    g_autofree char *path =
        g_strdup_printf("/cib/configuration//%s[@id='%s']", element, id);
    g_autofree char *what =
        g_strdup_printf("remove %s from the cluster's configuration", id);
    const char *request[] = {"delete", path, NULL};

    return qm__library_call(request, NULL, what, qm__deadline_in(CALL), NULL,
                            error);
}

char *
qm__xpath_of_all(const char *path, const char *key, const GPtrArray *values)
{
    GString *xpath;

    if (values->len == 0)
        return NULL;
    xpath = g_string_new(path);
    g_string_append(xpath, "[contains(' ");
    QM_EACH_IN (const char, value, values)
        g_string_append_printf(xpath, "%s ", value);
    g_string_append_printf(xpath, "', concat(' ', %s, ' '))]", key);
    return g_string_free(xpath, FALSE);
}

bool
qm__cib_remove_matches(const char *xpath, int64_t deadline, GError **error)
{
    const char *request[] = {"delete-all", xpath, NULL};

    return xpath == NULL ||
           qm__library_call(request, NULL, "change the cluster's configuration",
                            deadline, NULL, error);
}

bool
qm__cib_remove_all(const char *path, const char *key, const GPtrArray *values,
                   int64_t deadline, GError **error)
{
    g_autofree char *xpath = qm__xpath_of_all(path, key, values);

    return qm__cib_remove_matches(xpath, deadline, error);
}

bool
qm__resource_delete(const char *id, GStrv constraints, GError **error)
{
    QM_EACH_STRING (constraint, constraints)
        if (!qm__cib_remove("constraints/*", constraint, error))
            return false;
    return qm__cib_remove("primitive", id, error);
}

bool
qm__resource_set(const char *id, bool meta, const char *name, const char *value,
                 GError **error)
{
    const char *argv[] = {"crm_resource",
                          "--resource",
                          id,
                          "--set-parameter",
                          name,
                          "--parameter-value",
                          value,
                          meta ? "--meta" : NULL,
                          NULL};

    return qm__tool_check(argv, NULL, "set a parameter of the resource",
                          qm__deadline_in(CALL), error);
}

bool
qm__resource_unset(const char *id, const char *name, GError **error)
{
    const char *argv[] = {
        "crm_resource", "--resource", id,  "--delete-parameter",
        name,           "--meta",     NULL};
    g_autofree char *err = NULL;
    int code;

    /* Pacemaker 3 fails if it is not set. */
    return qm__tool_run(argv, NULL, qm__deadline_in(CALL), &code, NULL, &err,
                        error) &&
           (code == 0 || code == QM_EXIT_NO_SUCH ||
            qm__spawn_failed(argv[0], "remove a parameter of the resource",
                             code, err, error));
}

bool
qm__resource_refresh(const char *id, int64_t deadline, GError **error)
{
    const char *argv[] = {"crm_resource", "--refresh", "--resource", id, NULL};

    return qm__tool_check(argv, NULL, "clean up old failures", deadline, error);
}

bool
qm__resource_reprobe(const char *id, int64_t deadline, GError **error)
{
    const char *argv[] = {"crm_resource", "--refresh", "--resource", id,
                          "--force",      NULL};

    return qm__tool_check(argv, NULL, "reprobe the resource", deadline, error);
}

bool
qm__resource_fail(const char *node, const char *resource, int64_t deadline,
                  GError **error)
{
    const char *request[] = {"fail", node, resource, NULL};

    return qm__library_call(request, NULL, "report the failure to Pacemaker",
                            deadline, NULL, error);
}

static bool
set_on_node(const char *node, const char *kind, const char *name,
            const char *value, int64_t deadline, GError **error)
{
    const char *request[] = {"node-attribute", node, kind, name, value, NULL};
    g_autofree char *what =
        g_strdup_printf("%s %s %s of node %s", value != NULL ? "set" : "delete",
                        kind, name, node);

    return qm__library_call(request, NULL, what, deadline, NULL, error);
}

bool
qm__node_set_attribute(const char *node, const char *name, const char *value,
                       int64_t deadline, GError **error)
{
    return set_on_node(node, "attribute", name, value, deadline, error);
}

bool
qm__node_set_utilization(const char *node, const char *name, const char *value,
                         int64_t deadline, GError **error)
{
    return set_on_node(node, "utilization", name, value, deadline, error);
}

bool
qm__node_set_standby(const char *node, bool on, GError **error)
{
    return qm__node_set_attribute(node, "standby", on ? "on" : "off",
                                  qm__deadline_in(NODE_CALL), error);
}
