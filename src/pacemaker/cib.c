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
    g_free(r->vault);
    g_free(r->hypervisor);
    g_free(r->mode);
    g_free(r->downtime_limit);
    g_free(r->image_secret);
    g_free(r->reconnect_limit);
    g_free(r->network_map);
    g_free(r->allow_unfenced);
    g_free(r->stop_action);
    g_free(r->migration_uri);
    g_free(r->migration_address);
    g_free(r->migration_tls);
    g_free(r);
}

static qm_resource *
resource_new(const char *id, const qm_given *given)
{
    qm_resource *r = g_new0(qm_resource, 1);
    const struct {
        const char *name;
        char **value;
    } parameters[] = {
        {"vault", &r->vault},
        {"hypervisor", &r->hypervisor},
        {"mode", &r->mode},
        {"image_secret", &r->image_secret},
        {"downtime_limit", &r->downtime_limit},
        {"allow_unfenced", &r->allow_unfenced},
        {"reconnect_limit", &r->reconnect_limit},
        {"network_map", &r->network_map},
        {"stop_action", &r->stop_action},
        {"migration_uri", &r->migration_uri},
        {"migration_address", &r->migration_address},
        {"migration_tls", &r->migration_tls},
    };

    r->id = g_strdup(id);
    for (size_t i = 0; i < G_N_ELEMENTS(parameters); i++)
        *parameters[i].value =
            g_strdup(qm__given_get(given, id, parameters[i].name));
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
qm__mode_is_direct(const char *mode, const char *migration_uri)
{
    return mode == NULL || strcmp(mode, "auto") == 0
               ? migration_uri != NULL
               : strcmp(mode, "direct") == 0;
}

bool
qm__resource_needs_image(const qm_resource *r)
{
    return r->stop_action == NULL || strcmp(r->stop_action, "save") == 0 ||
           !qm__mode_is_direct(r->mode, r->migration_uri);
}
