/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/* Which history entry counts as the duplicate of a probe's result. */
#include "config.h"
#include <libxml/xpath.h>
#include "pacemaker/probe-history.h"
#include "unit.h"
#include "base/xml-walk.h"
#include "models.h"

#define OP(id, operation, status, code, magic)                                 \
    "<lrm_rsc_op id='web_" id "_0' operation='" operation                      \
    "' interval='0' op-status='" status "' rc-code='" code                     \
    "' transition-magic='" magic "'/>"
#define RUNNING(id, magic) OP(id, "monitor", "0", "0", magic)
#define PROBED(magic)      RUNNING("last", magic) RUNNING("last_failure", magic)
#define STATE(node)                                                            \
    "<node_state uname='" node "'><lrm_resource id='web' provider='quickmig' " \
    "type='VirtualMachine'>%s</lrm_resource></node_state>"

/* @history is n2's; n1 has a duplicate of its own. */
static qm_cib *
cib_with(const char *history)
{
    g_autofree char *text = g_strdup_printf("<cib><status>" STATE("n1")
                                                STATE("n2") "</status></cib>",
                                            PROBED("1"), history);

    return cib_of(text);
}

static char *deleted; /* an XPath */

bool __wrap_qm__library_call(const char *const *request, const char *input,
                             const char *what, int64_t deadline, char **ret_out,
                             GError **error);

bool
__wrap_qm__library_call(const char *const *request, const char *input,
                        const char *what, int64_t deadline, char **ret_out,
                        GError **error)
{
    if (ret_out != NULL)
        *ret_out = g_strdup(cib_with(PROBED("2"))->text);
    else
        deleted = g_strdup(request[1]);
    return true;
}

static int
count_matches(const char *xpath, const char *history)
{
    g_autoptr(xmlDoc) tree = xmlParseDoc(BAD_CAST cib_with(history)->text);
    xmlXPathContext *context = xmlXPathNewContext(tree);
    xmlXPathObject *found = xmlXPathEvalExpression(BAD_CAST xpath, context);
    int count = xmlXPathNodeSetGetLength(found->nodesetval);

    xmlXPathFreeObject(found);
    xmlXPathFreeContext(context);
    return count;
}

static void
a_later_failure_is_not_matched(void **state)
{
    g_autofree char *xpath = NULL;

    assert_true(qm__probe_has_duplicate(cib_with(PROBED("2")), "web", "n2"));
    CHECK_OK(qm__probe_duplicates_remove(INT64_MAX, &err));
    xpath = g_steal_pointer(&deleted);
    assert_int_equal(count_matches(xpath, PROBED("2")), 2);
    assert_int_equal(
        count_matches(xpath, RUNNING("last", "2")
                                 OP("last_failure", "monitor", "0", "1", "3")),
        1);
}

static void
other_entries_stay(void **state)
{
    static const char *const histories[] = {
        "",
        RUNNING("last", "2"),
        RUNNING("last_failure", "2"),
        RUNNING("last", "2") OP("last_failure", "monitor", "0", "1", "3"),
        RUNNING("last", "2") OP("last_failure", "monitor", "2", "0", "3"),
        OP("last", "start", "0", "0", "3") RUNNING("last_failure", "2"),
        OP("last", "monitor", "-1", "193", "3") RUNNING("last_failure", "2"),
    };

    for (size_t i = 0; i < G_N_ELEMENTS(histories); i++) {
        const qm_cib *cib = cib_with(histories[i]);

        assert_false(qm__probe_has_duplicate(cib, "web", "n2"));
    }
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_later_failure_is_not_matched),
        cmocka_unit_test(other_entries_stay),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
