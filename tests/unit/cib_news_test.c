/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What is worth a look among the changes that Pacemaker tells, as crm_diff
 * prints them.
 */
#include "config.h"
#include <string.h>
#include "pacemaker/cib-news.h"
#include "unit.h"
#include "pacemaker/internal.h"

#define PATH(path) "/cib/status/node_state[@id=&apos;1&apos;]" path
#define RES(id)                                                                \
    "/lrm[@id=&apos;1&apos;]/lrm_resources/lrm_resource[@id=&apos;" id "&apos" \
    ";]"
#define CHANGE(operation, path, inside)                                        \
    "<notify><cib_update_result><diff format='2'><change "                     \
    "operation='" operation "' path='" path "'>" inside                        \
    "</change></diff></cib_update_result></notify>"
#define OP(operation, rc)                                                      \
    "<lrm_rsc_op id='x' operation='" operation "' rc-code='" rc "'/>"
#define ATTR(name)                                                             \
    "<change-list><change-attr name='" name                                    \
    "' operation='set' value='1'/></change-list>"

static const struct {
    const char *what, *message;
    bool any, resources;
    const char *acted; /* NULL: none */
} table[] = {
    {"a start ended",
     CHANGE(
         "modify", PATH(RES("vm1") "/lrm_rsc_op[@id=&apos;x&apos;]"),
         ATTR("rc-code") "<change-result>" OP("start", "0") "</change-result>"),
     true, false, "vm1"},
    {"a start began on a node that did not know it",
     CHANGE("create", PATH("/lrm[@id=&apos;1&apos;]/lrm_resources"),
            "<lrm_resource id='vm2'>" OP("start", "193") "</lrm_resource>"),
     true, false, "vm2"},
    {"a probe finds nothing",
     CHANGE("create", PATH("/lrm[@id=&apos;1&apos;]/lrm_resources"),
            "<lrm_resource id='vm2'>" OP("monitor", "7") "</lrm_resource>"),
     false, false, NULL},
    {"a monitor finds it dead",
     CHANGE("create", PATH(RES("vm1")), OP("monitor", "1")), true, false,
     "vm1"},
    {"what was known is forgotten", CHANGE("delete", PATH(RES("vm1")), ""),
     true, false, NULL},
    {"a node is gone", CHANGE("modify", PATH(""), ATTR("crmd")), true, false,
     NULL},
    {"a node's state is written anew",
     CHANGE("modify", PATH(""), ATTR("crm-debug-origin")), false, false, NULL},
    {"an attribute",
     CHANGE("modify",
            PATH("/transient_attributes[@id=&apos;1&apos;]/"
                 "instance_attributes[@id=&apos;s&apos;]/nvpair[@id=&apos;n"
                 "&apos;]"),
            ATTR("value")),
     false, false, NULL},
    {"the first attribute",
     CHANGE("create", PATH(""), "<transient_attributes id='1'/>"), false, false,
     NULL},
    {"a VM's storage is another one",
     CHANGE("modify",
            PATH("/transient_attributes[@id=&apos;1&apos;]/"
                 "instance_attributes[@id=&apos;s&apos;]/nvpair[@id=&apos;"
                 "status-1-quickmig-storage&apos;]"),
            ATTR("value")),
     true, false, NULL},
    {"a node tells how its VMs' storage is",
     CHANGE("create",
            PATH("/transient_attributes[@id=&apos;1&apos;]/"
                 "instance_attributes[@id=&apos;s&apos;]"),
            "<nvpair id='n' name='quickmig-storage' value='open'/>"),
     true, false, NULL},
    {"a ban",
     CHANGE("create", "/cib/configuration/constraints",
            "<rsc_location id='cli-ban-vm1-on-n1'/>"),
     true, false, NULL},
    {"a move's constraint is cleared",
     CHANGE("delete",
            "/cib/configuration/constraints/"
            "rsc_location[@id=&apos;cli-prefer-vm1&apos;]",
            ""),
     false, false, NULL},
    {"a move's constraint",
     CHANGE("create", "/cib/configuration/constraints", "<rsc_location/>"),
     false, false, NULL},
    {"it is stopped on request",
     CHANGE("create",
            "/cib/configuration/resources/primitive[@id=&apos;vm1&apos;]",
            "<meta_attributes id='m'/>"),
     true, false, NULL},
    {"the result of a rehearsed restore",
     CHANGE(
         "create", "/cib/configuration/resources/primitive/meta_attributes",
         "<nvpair id='m-quickmig-restore-test' name='quickmig-restore-test'/>"),
     true, true, NULL},
    {"a new VM",
     CHANGE("create", "/cib/configuration/resources", "<primitive id='vm3'/>"),
     true, true, NULL},
    {"a standby",
     CHANGE("create", "/cib/configuration/nodes/node[@id=&apos;1&apos;]",
            "<instance_attributes/>"),
     true, false, NULL},
    {"its number", CHANGE("modify", "/cib", ATTR("num_updates")), false, false,
     NULL},
    {"all of it", "<notify><cib_update_result/></notify>", true, true, NULL},
};

static void
what_is_news(void **state)
{
    for (size_t i = 0; i < G_N_ELEMENTS(table); i++) {
        g_autoptr(xmlDoc) doc = NULL;
        qm_cib_news news = {0};
        guint acted;

        CHECK_OK(qm__walk_parse(table[i].message, "it", &doc, &err));
        qm__cib_news_read(xmlDocGetRootElement(doc), &news);
        acted = news.acted != NULL ? g_hash_table_size(news.acted) : 0;
        if (news.any != table[i].any || news.resources != table[i].resources ||
            acted != (table[i].acted != NULL) ||
            (acted > 0 && !g_hash_table_contains(news.acted, table[i].acted)))
            fail_msg("%s: any %d, resources %d, %u acted", table[i].what,
                     news.any, news.resources, acted);
        qm__cib_news_clear(&news);
    }
}

static void
readiness_is_news_of_its_own(void **state)
{
    static const char *const messages[] = {
        CHANGE("create", PATH("/transient_attributes"),
               "<nvpair name='quickmig-reason-vm1'/>"),
        CHANGE("create", PATH("/transient_attributes"),
               "<nvpair name='quickmig-rehearsals'/>")};

    for (size_t i = 0; i < G_N_ELEMENTS(messages); i++) {
        g_autoptr(xmlDoc) doc = NULL;
        qm_cib_news news = {0};

        CHECK_OK(qm__walk_parse(messages[i], "it", &doc, &err));
        qm__cib_news_read(xmlDocGetRootElement(doc), &news);
        assert_true(news.readiness);
        assert_false(news.any);
    }
}

/* They are added up until somebody takes them. */
static void
several_at_once(void **state)
{
    qm_cib_news news = {0};

    for (size_t i = 0; i < 2; i++) {
        g_autoptr(xmlDoc) doc = NULL;

        CHECK_OK(qm__walk_parse(table[i].message, "it", &doc, &err));
        qm__cib_news_read(xmlDocGetRootElement(doc), &news);
    }
    assert_int_equal(g_hash_table_size(news.acted), 2);
    qm__cib_news_clear(&news);
    assert_null(news.acted);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_news),
        cmocka_unit_test(readiness_is_news_of_its_own),
        cmocka_unit_test(several_at_once),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
