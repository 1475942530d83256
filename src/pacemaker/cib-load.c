/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The CIB and the cluster's status as models.
 */
#include "config.h"
#include <string.h>
#include "base/fail.h"
#include "internal.h"
#include "base/xml-walk.h"
#include "status-cache.h"

bool
qm__cib_load(int64_t deadline, qm_cib **ret, GError **error)
{
    g_autofree char *text = NULL;

    if (!qm__cib_query(deadline, &text, error) ||
        !qm__cib_parse(text, ret, error))
        return false;
    qm__read_cache_put("cib", *ret, (GBoxedCopyFunc) qm__cib_ref,
                       (GDestroyNotify) qm__cib_unref);
    return true;
}

bool
qm__cib_snapshot(int64_t deadline, qm_cib **ret, GError **error)
{
    *ret = qm__read_cache_get("cib");
    return *ret != NULL || qm__cib_load(deadline, ret, error);
}

/* @condition: an XPath predicate for primitives and templates. */
static bool
load_part(const char *condition, int64_t deadline, qm_cib **ret, GError **error)
{
    g_autofree char *xpath = g_strdup_printf(
        "/cib/configuration/crm_config | /cib/configuration/nodes | "
        "/cib/configuration/fencing-topology | "
        "/cib/configuration/resources/*[(. | .//primitive)[%s]]",
        condition);
    const char *request[] = {
        "select", xpath, "/cib/status/node_state | /cib/status/node_state/lrm",
        NULL};
    g_autofree char *text = NULL;

    return qm__library_call(request, NULL, "read the cluster's configuration",
                            deadline, &text, error) &&
           qm__cib_parse(text, ret, error);
}

bool
qm__cib_load_resource(const char *id, int64_t deadline, qm_cib **ret,
                      GError **error)
{
    g_autofree char *condition =
        g_strdup_printf("@id='%s'", strchr(id, '\'') == NULL ? id : "");

    return load_part(condition, deadline, ret, error);
}

bool
qm__cib_load_without_vms(int64_t deadline, qm_cib **ret, GError **error)
{
    g_autoptr(qm_cib) part = NULL;

    if (!load_part("not(@type='VirtualMachine')", deadline, &part, error))
        return false;
    if (strstr(part->text, " id-ref=") != NULL)
        return qm__cib_load(deadline, ret, error);
    *ret = g_steal_pointer(&part);
    return true;
}

bool
qm__cib_may_match(const char *condition, int64_t deadline)
{
    g_autofree char *xpath = g_strdup_printf("/cib[%s]/status", condition);
    const char *request[] = {"select", "/none", xpath, NULL};
    g_autofree char *text = NULL;

    return !qm__library_call(request, NULL, "query the CIB", deadline, &text,
                             NULL) ||
           strstr(text, "<status") != NULL;
}

bool
qm__cib_load_nodes(int64_t deadline, qm_cib **ret, GError **error)
{
    static const char *const request[] = {"query", "nodes", NULL};
    g_autofree char *text = NULL;

    return qm__library_call(request, NULL, "read the cluster's nodes", deadline,
                            &text, error) &&
           qm__cib_parse(text, ret, error);
}

/* Once its output is set up, crm_mon reports errors there, not on stderr. */
static char *
failure_cause(const char *xml, char *err)
{
    g_autoptr(xmlDoc) doc = NULL;
    const xmlNode *first =
        qm__walk_parse(xml, "crm_mon's output", &doc, NULL)
            ? qm__walk_element(xmlDocGetRootElement(doc), NULL, "error")
            : NULL;

    if (first != NULL)
        return qm__walk_content(first);
    return g_strdup(*g_strstrip(err) != '\0' ? err : "no answer");
}

/* crm_mon 2.1 also exits with 0, and prints no status, while Pacemaker starts
 * or the CIB manager does not answer.  That must not read as "nothing runs". */
static bool
run_crm_mon(bool brief, int64_t deadline, char **ret_xml, GError **error)
{
    const char *const argv[] = {"crm_mon",
                                "--one-shot",
                                "--output-as=xml",
                                "--inactive",
                                brief ? "--include=none,nodes,resources" : NULL,
                                NULL};
    g_autofree char *out = NULL, *err = NULL;
    int code;

    if (!qm__tool_run(argv, NULL, deadline, &code, &out, &err, error))
        return false;
    if (code != 0 || strstr(out, "<nodes") == NULL) {
        g_autofree char *cause = failure_cause(out, err);

        return qm__fail(
            error, QM_ERROR_IO,
            "cannot read the cluster's status: %s (crm_mon, exit %d); "
            "is Pacemaker running on this node?",
            cause, code);
    }
    *ret_xml = g_steal_pointer(&out);
    return true;
}

bool
qm__status_query(bool brief, int64_t deadline, char **ret_xml, GError **error)
{
    const char *key = brief ? "brief status" : "status";
    g_autofree char *xml = NULL, *stamp = NULL;

    qm__read_cache_renew();
    if ((xml = qm__read_cache_get(key)) == NULL) {
        stamp = qm__status_cache_stamp(deadline);
        xml = qm__status_cache_get(brief, stamp);
        if (xml == NULL) {
            if (!run_crm_mon(brief, deadline, &xml, error))
                return false;
            qm__status_cache_put(brief, stamp, xml);
        }
        qm__read_cache_put(key, xml, (GBoxedCopyFunc) g_strdup, g_free);
    }
    *ret_xml = g_steal_pointer(&xml);
    return true;
}

bool
qm__status_load(int64_t deadline, qm_status **ret, GError **error)
{
    g_autofree char *text = NULL;

    return qm__status_query(false, deadline, &text, error) &&
           qm__status_parse(text, ret, error);
}
