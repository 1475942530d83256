/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A resource of VirtualDomain's becomes quickmig's where it is, and what it
 * was: nothing else in the configuration is touched.
 */
#include "config.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <cmocka.h>
#include "ops/resource/virtual-domain.h"
#include "pacemaker/edit/elements.h"
#include "models.h"
#include "base/xml-walk.h"

#define VM                                                                     \
    "<primitive id=\"vm-web\" class=\"ocf\" provider=\"heartbeat\" "           \
    "type=\"VirtualDomain\">"                                                  \
    "<meta_attributes id=\"m\"><nvpair id=\"p\" name=\"priority\" "            \
    "value=\"7\"/><nvpair id=\"s\" name=\"resource-stickiness\" "              \
    "value=\"900\"/></meta_attributes>"                                        \
    "<instance_attributes id=\"vm-web-instance_attributes\"><nvpair "          \
    "id=\"vm-web-instance_attributes-hypervisor\" name=\"hypervisor\" "        \
    "value=\"qemu:///system\"/><nvpair id=\"c\" name=\"config\" "              \
    "value=\"/etc/libvirt/qemu/web.xml\"/></instance_attributes>"              \
    "<operations><op id=\"op\" name=\"monitor\" interval=\"30s\"/>"            \
    "</operations></primitive>"
#define CIB                                                                    \
    "<cib><configuration><crm_config><cluster_property_set id=\"o\"><nvpair "  \
    "id=\"o-x\" name=\"x\" value=\"1\"/></cluster_property_set></crm_config>"  \
    "<resources><group id=\"g\"><primitive id=\"ip\"/>" VM                     \
    "<primitive id=\"after\"/></group></resources><constraints>"               \
    "<rsc_order id=\"mine\" first=\"vm-web\" then=\"x\"/>"                     \
    "<rsc_location id=\"cli-prefer-vm-web\" rsc=\"vm-web\"/>"                  \
    "</constraints></configuration></cib>"

static xmlNode *
tree(qm_draft **d)
{
    *d = qm__draft_new(cib_of(CIB));
    return qm__draft_root(*d);
}

static char *
name_of(const char *config)
{
    return strcmp(config, "/etc/libvirt/qemu/web.xml") == 0 ? g_strdup("shop")
                                                            : NULL;
}

static void
found_by_both_names(void **state)
{
    const qm_cib *cib = cib_of(CIB);
    g_autoptr(qm_vd) by_id = qm__vd_find(cib, "vm-web", name_of);
    g_autoptr(qm_vd) by_vm = qm__vd_find(cib, "shop", name_of);
    g_autoptr(qm_vd) by_file = qm__vd_find(cib, "web", NULL);

    assert_string_equal(by_id->vm, "shop");
    assert_string_equal(by_vm->id, "vm-web");
    assert_string_equal(by_file->config, "/etc/libvirt/qemu/web.xml");
    assert_null(qm__vd_find(cib, "ip", name_of));
}

static void
replace(qm_draft *d)
{
    g_autoptr(qm_vm_config) plan = NULL;

    assert_true(qm__vm_config_plan_for(cib_of(CIB), "vm-web", "/srv/v", NULL, 2,
                                       UINT64_C(1) << 30, false, &plan, NULL));
    assert_true(qm__vd_replace(d, plan, NULL));
}

/* No id twice: the CIB would be refused. */
static void
ids_are_unique(xmlNode *cib)
{
    g_autoptr(GHashTable) seen =
        g_hash_table_new_full(g_str_hash, g_str_equal, g_free, NULL);

    for (xmlNode *n = cib; n != NULL; n = qm__walk_next(cib, n)) {
        char *id = n->type == XML_ELEMENT_NODE ? qm__walk_get(n, "id") : NULL;

        if (id != NULL && !g_hash_table_add(seen, id))
            fail_msg("twice: %s", id);
    }
}

static void
there(void **state)
{
    g_autoptr(qm_draft) doc = NULL;
    xmlNode *cib = tree(&doc), *resource;
    g_autoptr(qm_vd) before = NULL;
    g_autofree char *text = NULL;

    replace(doc);
    ids_are_unique(cib);
    resource = qm__walk_find(cib, "primitive", "vm-web");
    text = qm__walk_text(cib->doc, resource);
    assert_true(qm__walk_has(resource->parent, "id", "g"));
    assert_true(qm__walk_has(resource->next, "id", "after"));
    assert_true(qm__walk_has(resource, "provider", "quickmig"));
    assert_non_null(strstr(text, "name=\"vault\" value=\"/srv/v\""));
    assert_non_null(strstr(text, "name=\"priority\" value=\"7\""));
    assert_non_null(strstr(text, "name=\"resource-stickiness\" value=\"900\""));
    assert_non_null(strstr(text, "name=\"allow-migrate\" value=\"true\""));
    assert_non_null(strstr(text, "name=\"memory\" value=\"1024\""));
    assert_null(strstr(text, "config"));
    assert_null(strstr(text, "qemu:///system"));
    assert_non_null(qm__walk_find(cib, "rsc_location", "quickmig-vm-web"));
    assert_non_null(qm__walk_find(cib, "clone", "quickmigd-clone"));
    assert_non_null(qm__walk_find(cib, "nvpair", "o-load-threshold"));
    assert_non_null(qm__walk_find(cib, "nvpair", "o-x"));
    before = qm__vd_before(keep_reachable(qm__draft_model(doc)), "vm-web");
    assert_string_equal(before->config, "/etc/libvirt/qemu/web.xml");
}

static void
and_back(void **state)
{
    g_autoptr(qm_draft) doc = NULL, old_doc = NULL;
    xmlNode *cib = tree(&doc), *old = tree(&old_doc);
    static const char *const same[] = {"constraints", "group"};

    assert_false(qm__vd_restore(doc, "vm-web", NULL));
    replace(doc);
    assert_true(qm__vd_restore(doc, "vm-web", NULL));
    /* What was added for quickmig alone, and does no harm, may stay. */
    qm__walk_drop(qm__walk_child(qm__walk_find(cib, "primitive", "vm-web"),
                                 "utilization"));
    for (size_t i = 0; i < G_N_ELEMENTS(same); i++) {
        xmlNode *a = cib, *b = old;
        g_autofree char *now = NULL, *was = NULL;

        while (!qm__walk_is(a, same[i]))
            a = qm__walk_next(cib, a);
        while (!qm__walk_is(b, same[i]))
            b = qm__walk_next(old, b);
        now = qm__walk_text(cib->doc, a);
        was = qm__walk_text(old->doc, b);
        assert_string_equal(now, was);
    }
}

/* Pacemaker indents the CIB. */
static void
back_from_indented_cib(void **state)
{
    g_autoptr(qm_draft) doc = NULL;
    xmlNode *cib = tree(&doc), *meta;

    replace(doc);
    meta = qm__walk_child(qm__walk_element(cib, NULL, "template"),
                          "meta_attributes");
    xmlAddPrevSibling(meta->children, xmlNewText(BAD_CAST "\n  "));
    xmlAddChild(meta, xmlNewText(BAD_CAST "\n"));
    assert_true(qm__vd_restore(doc, "vm-web", NULL));
    ids_are_unique(cib);
    assert_int_equal(
        xmlChildElementCount(qm__walk_find(cib, "meta_attributes", "m")), 2);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(found_by_both_names),
        cmocka_unit_test(there),
        cmocka_unit_test(and_back),
        cmocka_unit_test(back_from_indented_cib),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
