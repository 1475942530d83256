/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * "SECONDS ID ID …", the seconds since 1970.
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include "base/timeouts.h"
#include "change.h"
#include "placement.h"
#include "drain-record.h"

#define ATTRIBUTE "quickmig-drained"
#define LATELY    86400 /* seconds */
#define CALL      (20 * QM_S)

/* @ret_since: 0: no record. */
static GStrv
parse(const char *text, int64_t *ret_since)
{
    g_auto(GStrv) words = g_strsplit(text != NULL ? text : "", " ", -1);

    *ret_since = words[0] != NULL ? g_ascii_strtoll(words[0], NULL, 10) : 0;
    return *ret_since > 0 ? g_strdupv(words + 1) : g_new0(char *, 1);
}

GStrv
qm__drain_record_read(const qm_cib *cib, const char *node)
{
    const char *text = qm__cib_permanent(cib, node, ATTRIBUTE);
    int64_t since;

    return parse(text, &since);
}

char *
qm__drain_record_text(const char *before, const GPtrArray *resources,
                      int64_t now_s)
{
    GString *text = g_string_new(NULL);
    g_autoptr(GPtrArray) all = g_ptr_array_new();
    int64_t since;
    g_auto(GStrv) old = parse(before, &since);

    g_ptr_array_extend(all, (GPtrArray *) resources, NULL, NULL);
    for (char **id = old; now_s - since < LATELY && *id != NULL; id++)
        if (!qm__ids_contain(all, *id))
            g_ptr_array_add(all, *id);
    g_string_append_printf(text, "%" PRIi64, now_s);
    QM_EACH_IN (const char, id, all)
        g_string_append_printf(text, " %s", id);
    return g_string_free(text, all->len == 0);
}

bool
qm__drain_record_write(const qm_cib *cib, const char *node,
                       const GPtrArray *resources, bool anew, GError **error)
{
    const char *before = qm__cib_permanent(cib, node, ATTRIBUTE);
    g_autofree char *text = qm__drain_record_text(
        anew ? NULL : before, resources, g_get_real_time() / QM_S);

    if (text == NULL && before == NULL)
        return true;
    return qm__node_set_attribute(node, ATTRIBUTE, text, qm__deadline_in(CALL),
                                  error);
}

/* --- coming back --------------------------------------------------------- */

qm_location
qm__resource_location(const qm_status *state, const char *resource,
                      const char *node)
{
    const qm_status_rsc *r = qm__status_primitive(state, resource);

    if (r == NULL || r->nodes == NULL)
        return QM_IS_NOWHERE;
    return qm__same(r->nodes->name, node) ? QM_IS_THERE : QM_IS_ELSEWHERE;
}

unsigned
qm__drain_count_returned(const GStrv noted, const char *node,
                         const qm_status *before, const qm_status *after,
                         GPtrArray *stayed)
{
    unsigned back = 0;

    QM_EACH_STRING (id, noted) {
        bool was_away =
            qm__resource_location(before, id, node) == QM_IS_ELSEWHERE;
        qm_location now = qm__resource_location(after, id, node);

        if (now == QM_IS_ELSEWHERE || (was_away && now == QM_IS_NOWHERE))
            g_ptr_array_add(stayed, id);
        else
            back += was_away;
    }
    return back;
}
