/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Reads the CIB, and lists the VMs in it.  Pacemaker's scheduler evaluates
 * their parameters (cib-given.h).
 */
#include "config.h"
#include <string.h>
#include "cib-read.h"
#include "internal.h"
#include "base/xml-walk.h"

#define CIB_TEXT "the cluster's configuration"

static void
resource_free(void *data)
{
    qm_resource *r = data;

    g_free(r->id);
    qm__config_unref(r->config);
    g_free(r);
}

static qm_resource *
resource_new(const char *id, const qm_given *given)
{
    qm_resource *r = g_new0(qm_resource, 1);

    r->id = g_strdup(id);
    r->config = qm__given_config(given, id);
    r->params = qm__config_params(r->config);
    r->vault = r->params->vault;
    return r;
}

bool
qm__cib_parse(const char *xml, const qm_given *given, GPtrArray **ret,
              GError **error)
{
    g_autoptr(GPtrArray) list = g_ptr_array_new_with_free_func(resource_free);
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *root, *n = NULL;

    if (!qm__walk_parse(xml, CIB_TEXT, &doc, error))
        return false;
    root = xmlDocGetRootElement(doc);
    while ((n = qm__cib_next(root, n, "primitive")) != NULL) {
        g_autofree char *id = qm__walk_get(n, "id");

        if (id != NULL &&
            qm__cib_is_a(root, n, "ocf", "quickmig", "VirtualMachine"))
            g_ptr_array_add(list, resource_new(id, given));
    }
    *ret = g_steal_pointer(&list);
    return true;
}

bool
qm__cib_query(int64_t deadline, char **ret_xml, GError **error)
{
    static const char *const request[] = {"query", NULL};

    return qm__library_call(request, NULL, "read the cluster's configuration",
                            deadline, ret_xml, error);
}

bool
qm__cluster_given(const char *node, int64_t deadline, char **ret_xml,
                  qm_given **ret, GError **error)
{
    g_autoptr(qm_cluster) cluster = NULL;
    g_autofree char *xml = NULL;

    if (node == NULL) {
        if (!qm__cluster_open(deadline, &cluster, error))
            return false;
        node = qm__cluster_self(cluster)->name;
    }
    if (!qm__cib_query(deadline, &xml, error) ||
        !qm__cib_given(xml, node, deadline, ret, error))
        return false;
    if (ret_xml != NULL)
        *ret_xml = g_steal_pointer(&xml);
    return true;
}

bool
qm__cluster_resources(const char *node, int64_t deadline, GPtrArray **ret,
                      GError **error)
{
    g_autoptr(qm_given) given = NULL;
    g_autofree char *xml = NULL;

    return qm__cluster_given(node, deadline, &xml, &given, error) &&
           qm__cib_parse(xml, given, ret, error);
}

bool
qm__cluster_config(const char *resource, int64_t deadline, qm_config **ret,
                   GError **error)
{
    g_autoptr(qm_given) given = NULL;
    g_autoptr(qm_config) config = NULL;

    if (!qm__cluster_given(NULL, deadline, NULL, &given, error))
        return false;
    config = qm__given_config(given, resource);
    if (config == NULL) {
        g_set_error(error, QM_ERROR, QM_ERROR_NOT_FOUND,
                    "the cluster has no resource \"%s\"", resource);
        return false;
    }
    if (!qm__config_check_vault(config, error))
        return false;
    *ret = g_steal_pointer(&config);
    return true;
}
