/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Edits of the configuration, with the real crm_diff and cibadmin.
 */
#include "config.h"
#include "unit.h"
#include "models.h"
#include "base/timeouts.h"
#include "pacemaker/edit/draft.h"
#include "pacemaker/patch.h"

#define CIB                                                                    \
    "<cib admin_epoch='0' epoch='1' num_updates='0'>\n <configuration>\n"      \
    "  <constraints>\n"                                                        \
    "   <rsc_location id='home' rsc='db' node='n1' score='500'/>\n"            \
    "  </constraints>\n </configuration>\n <status/>\n</cib>"

static void
the_same_constraint_again_is_not_sent(void **state)
{
    g_autofree char *tool = g_find_program_in_path("crm_diff");
    g_autoptr(qm_draft) d = qm__draft_new(cib_of(CIB));

    if (tool == NULL)
        skip();
    qm__draft_locate(d, "home", "db", "n1", "500");
    CHECK_OK(qm__draft_commit(d, &err));
    qm__draft_locate(d, "home", "db", "n2", "500");
    assert_false(qm__draft_commit(d, NULL));
}

/* A kill would leave one behind, with the passwords of the fence devices. */
static void
a_patch_needs_no_temporary_file(void **state)
{
    g_autofree char *tool = g_find_program_in_path("crm_diff");
    bool slow;

    if (tool == NULL)
        skip();
    CHECK_OK(qm__cib_test_patch(qm__deadline_in(60 * QM_S), &slow, &err));
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_same_constraint_again_is_not_sent),
        cmocka_unit_test(a_patch_needs_no_temporary_file),
    };
    g_autofree char *path =
        g_strconcat(g_getenv("PATH"), ":/usr/sbin:/sbin", NULL);

    g_setenv("PATH", path, TRUE);
    g_setenv("TMPDIR", "/nonexistent", TRUE);
    g_setenv("CIB_file", "/nonexistent", TRUE); /* so cibadmin fails */
    return cmocka_run_group_tests(tests, NULL, NULL);
}
