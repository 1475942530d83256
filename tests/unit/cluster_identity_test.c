/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Which records a host takes for its own after node names and IDs have changed.
 */
#include "config.h"
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <cmocka.h>
#include "pacemaker/internal.h"
#include "models.h"

#define NODE(id, name) "<node id='" #id "' uname='" name "'/>"

static const qm_node self = {.id = 3, .name = "new", .boot = "now"};

static const struct {
    const char *what;
    qm_node owner;
    const char *nodes;
    bool expected;
} rows[] = {
    {"renamed", {3, "old", "now"}, NODE(3, "new"), true},
    {"renamed, other case in the CIB", {3, "old", "now"}, NODE(3, "NEW"), true},
    {"renamed in corosync only", {3, "old", "now"}, NODE(3, "old"), false},
    {"new ID", {7, "new", "now"}, NODE(3, "new"), true},
    {"new ID in corosync only", {7, "new", "now"}, NODE(7, "new"), false},
    {"swapped", {2, "old", "now"}, NODE(2, "old") NODE(3, "new"), true},
    {"renamed and rebooted", {3, "old", "then"}, NODE(3, "new"), true},
    {"new ID and rebooted",
     {7, "new", "then"},
     NODE(7, "new") NODE(3, "new"),
     true},
    {"a clone of the owner",
     {2, "old", "then"},
     NODE(2, "old") NODE(3, "new"),
     false},
    {"a clone of a renamed owner",
     {2, "old", "then"},
     NODE(2, "other") NODE(3, "new"),
     false},
};

static void
former_identities(void **state)
{
    for (size_t i = 0; i < G_N_ELEMENTS(rows); i++) {
        g_autofree char *xml =
            g_strconcat("<nodes>", rows[i].nodes, "</nodes>", NULL);

        if (qm__identity_is_former(&rows[i].owner, &self, cib_of(xml)) !=
            rows[i].expected)
            fail_msg("%s", rows[i].what);
    }
}

static qm_owner
owner_of(qm_node node)
{
    const qm_record record = {.state = QM_STATE_RUNNING, .owner = node};

    return qm_lifecycle_owner(&record, &self, false);
}

static void
an_id_alone_is_not_this_host(void **state)
{
    assert_int_equal(owner_of((qm_node){3, "old", "now"}), QM_OWNER_SELF);
    assert_int_equal(owner_of((qm_node){3, "NEW", "then"}), QM_OWNER_OLD_BOOT);
    assert_int_equal(owner_of((qm_node){3, "old", "then"}), QM_OWNER_ALIVE);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(former_identities),
        cmocka_unit_test(an_id_alone_is_not_this_host),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
