/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A stop that ends by itself is a property set with a time rule, so it needs no
 * process that survives the power failure.  Each change is one idempotent
 * request that does not depend on an earlier query.
 */
#include "config.h"
#include "change.h"
#include "internal.h"
#include "stop-all.h"

#define NAME  "stop-all-resources"
#define MAIN  "cib-bootstrap-options" /* it overrides every other set */
#define TIMED "quickmig-cluster-stop"
#define SETS  "/cib/configuration/crm_config/cluster_property_set"
#define PAIR  SETS "[not(rule)]/nvpair[@name='" NAME "']"
#define IS_FALSE                                                               \
    "[not(contains('|true|yes|y|on|1|', concat('|', translate(@value, "        \
    "'TRUEYSON', 'trueyson'), '|')))]"

static bool
delete_match(const char *xpath, int64_t deadline, GError **error)
{
    const char *request[] = {"delete", xpath, NULL};

    return qm__library_call(request, NULL, "change the property " NAME,
                            deadline, NULL, error);
}

static char *
format_time(unsigned from_now, const char *format)
{
    g_autoptr(GDateTime) time =
        g_date_time_new_from_unix_utc(g_get_real_time() / QM_S + from_now);

    return g_date_time_format(time, format);
}

bool
qm__stop_all_set(unsigned seconds, int64_t deadline, GError **error)
{
    const char *set = seconds > 0 ? TIMED : MAIN;
    g_autofree char *end = format_time(seconds, "%Y-%m-%dT%H:%M:%SZ");
    g_autofree char *rule =
        g_strdup_printf("<rule id='%s-rule' score='INFINITY'><date_expression "
                        "id='%s-end' operation='lt' end='%s'/></rule>",
                        set, set, end);
    g_autofree char *xml = g_strdup_printf(
        "<configuration><crm_config><cluster_property_set id='%s'>%s<nvpair "
        "id='%s-%s' name='%s' "
        "value='true'/></cluster_property_set></crm_config></configuration>",
        set, seconds > 0 ? rule : "", set, NAME, NAME);

    return delete_match(PAIR IS_FALSE, deadline, error) &&
           qm__cib_apply(xml, error);
}

/* Ours may be beside one that an administrator has set under another ID. */
bool
qm__stop_all_clear(int64_t deadline, GError **error)
{
    return delete_match(SETS "[@id='" TIMED "']", deadline, error) &&
           delete_match(PAIR "[@id='" MAIN "-" NAME "']", deadline, error) &&
           delete_match(PAIR, deadline, error);
}

bool
qm__stop_all_expire(int64_t deadline, GError **error)
{
    g_autofree char *now = format_time(0, "%Y%m%d%H%M%S");
    g_autofree char *xpath = g_strdup_printf(
        "%s[@id='%s'][translate(rule/date_expression/@end, '-T:Z', '') <= %s]",
        SETS, TIMED, now);

    return delete_match(xpath, deadline, error);
}
