/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Reads the CIB, and lists the VMs in it.  Pacemaker's scheduler evaluates
 * their parameters (cib-given.h).
 */
#include "config.h"
#include <string.h>
#include "base/fail.h"
#include "backup-failure.h"
#include "internal.h"
#include "backup-schedule.h"
#include "base/strv.h"

static void
resource_free(void *data)
{
    qm_resource *r = data;

    g_free(r->id);
    g_free(r->backup_failure);
    g_free(r->restore_test);
    qm__config_unref(r->config);
    g_free(r);
}

static qm_resource *
resource_new(const qm_cib_rsc *rsc, const qm_given *given)
{
    qm_resource *r = g_new0(qm_resource, 1);

    r->id = g_strdup(rsc->id);
    r->backup_failure = g_strdup(qm__attr(rsc->meta, QM_META_BACKUP_FAILED));
    r->restore_test = g_strdup(qm__attr(rsc->meta, QM_META_RESTORE_TEST));
    r->config = qm__given_config(given, rsc->id);
    r->params = qm__config_params(r->config);
    r->vault = r->params->vault;
    return r;
}

GPtrArray *
qm__cib_vms(const qm_cib *cib, const qm_given *given)
{
    GPtrArray *list = g_ptr_array_new_with_free_func(resource_free);
    g_auto(qm_backup_schedule) schedule = {0};
    int64_t owed_us;

    QM_EACH (r, cib->primitives)
        if (r->vm)
            g_ptr_array_add(list, resource_new(r, given));
    if (!qm__backup_schedule_read(cib, &schedule))
        return list;
    owed_us = qm__backup_schedule_owed(&schedule, g_get_real_time());
    QM_EACH_IN (qm_resource, r, list)
        if (!qm__strv_has(schedule.exclude, r->id))
            r->backup_owed_us = owed_us;
    return list;
}

bool
qm__cib_query(int64_t deadline, char **ret_xml, GError **error)
{
    static const char *const request[] = {"query", NULL};

    qm__read_cache_flush();
    return qm__library_call(request, NULL, "read the cluster's configuration",
                            deadline, ret_xml, error);
}

bool
qm__cluster_given(const char *node, int64_t deadline, qm_cib **ret_cib,
                  qm_given **ret, GError **error)
{
    g_autoptr(qm_cluster) cluster = NULL;
    g_autoptr(qm_cib) cib = NULL;

    if (node == NULL) {
        if (!qm__cluster_open(deadline, &cluster, error))
            return false;
        node = qm__cluster_self(cluster)->name;
    }
    if (!qm__cib_snapshot(deadline, &cib, error) ||
        !qm__given_of(cib, node, deadline, ret, error))
        return false;
    if (ret_cib != NULL)
        *ret_cib = g_steal_pointer(&cib);
    return true;
}

bool
qm__cluster_resources(const char *node, int64_t deadline, GPtrArray **ret,
                      GError **error)
{
    g_autoptr(qm_given) given = NULL;
    g_autoptr(qm_cib) cib = NULL;

    qm__read_cache_renew();
    if (!qm__cluster_given(node, deadline, &cib, &given, error))
        return false;
    *ret = qm__cib_vms(cib, given);
    return true;
}

bool
qm__resource_environment(const char *resource, int64_t deadline, GStrv *ret,
                         GError **error)
{
    g_autoptr(qm_given) given = NULL, literal = NULL;
    g_autoptr(qm_cib) part = NULL;

    if (!qm__cib_load_resource(resource, deadline, &part, error))
        return false;
    literal = qm__given_literal(part);
    *ret = literal != NULL ? qm__given_environment(literal, resource) : NULL;
    if (*ret != NULL || part->primitives == NULL)
        return true;
    qm__read_cache_renew();
    if (!qm__cluster_given(NULL, deadline, NULL, &given, error))
        return false;
    *ret = qm__given_environment(given, resource);
    return true;
}

bool
qm__cluster_config(const char *resource, int64_t deadline, qm_config **ret,
                   GError **error)
{
    g_autoptr(qm_config) config = NULL;
    g_auto(GStrv) environment = NULL;

    if (!qm__resource_environment(resource, deadline, &environment, error))
        return false;
    if (environment == NULL)
        return qm__fail(error, QM_ERROR_NOT_FOUND,
                        "the cluster has no resource \"%s\"", resource);
    config = qm__config_new(environment, QM_RESKEY);
    if (!qm__config_check_vault(config, error))
        return false;
    *ret = g_steal_pointer(&config);
    return true;
}
