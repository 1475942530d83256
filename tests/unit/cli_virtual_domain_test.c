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
#include "base/strv.h"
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

/* --- what the site has set ----------------------------------------------- */

#define PAIR(id, name, value)                                                  \
    "<nvpair id='" id "' name='" name "' value='" value "'/>"
#define SET(kind, id, pairs) "<" kind " id='" id "'>" pairs "</" kind ">"
#define META(id, pairs)      SET("meta_attributes", id, pairs)
#define OPS(ops)             "<operations>" ops "</operations>"
#define OP(id, name, rest)   "<op id='" id "' name='" name "' " rest "/>"
#define AGENT                "class='ocf' provider='heartbeat' type='VirtualDomain'"
#define FOR_AGENT(type)                                                        \
    "<rule id='r' score='INFINITY'><rsc_expression id='e' type='" type         \
    "'/></rule>"
#define PLAIN(inside) "<primitive id='vm' " AGENT ">" inside "</primitive>"
#define DERIVED(shared, own)                                                   \
    "<template id='t' " AGENT ">" shared "</template>"                         \
    "<primitive id='vm' template='t'>" own "</primitive>"

typedef struct {
    const char *resources, *rest; /* of the configuration */
    const char *expected;         /* part of the summary after the conversion */
} site;

static const site sites[] = {
    {PLAIN(""), "",
     "migrate=true sticky=200 memory=1024 start=180 stop=300 monitor=30"},
    {PLAIN(OPS(OP("a", "stop", "interval='0' timeout='900s'")
                   OP("b", "start", "interval='0' timeout='40s'"))),
     "", "start=40 stop=900"},
    {PLAIN(OPS(OP("a", "stop", "interval='0' on-fail='block'"))), "",
     "stop=300"},
    {PLAIN(META("m", PAIR("a", "allow-migrate", "false")
                         PAIR("b", "resource-stickiness", "0"))),
     "", "migrate=false sticky=0"},
    {"<group id='g'>" META("m", PAIR("b", "resource-stickiness", "5"))
         PLAIN("") "</group>",
     "", "sticky=5"},
    {PLAIN(""),
     "<rsc_defaults>" META(
         "m", PAIR("a", "allow-migrate", "false")
                  PAIR("b", "resource-stickiness", "0")) "</rsc_defaults>",
     "migrate=false sticky=0"},
    {PLAIN(""),
     "<op_defaults>" META("m", PAIR("a", "timeout", "10min")) "</op_defaults>",
     "start=600 stop=600 monitor=600"},
    {PLAIN(""),
     "<op_defaults>" META("m", FOR_AGENT("VirtualDomain") PAIR(
                                   "a", "timeout", "700")) "</op_defaults>",
     "start=700 stop=700"},
    {PLAIN(""),
     "<op_defaults>" META("m", FOR_AGENT("IPaddr2")
                                   PAIR("a", "timeout", "5")) "</op_defaults>",
     "start=180 stop=300"},
    {PLAIN(""),
     "<rsc_defaults>" META(
         "m", FOR_AGENT("VirtualDomain")
                  PAIR("b", "resource-stickiness", "9")) "</rsc_defaults>",
     "sticky=9"},
    {PLAIN(""),
     "<crm_config>" SET("cluster_property_set", "o",
                        PAIR("a", "placement-strategy", "balanced")
                            PAIR("b", "load-threshold", "90%")) "</crm_config>",
     "memory=- "},
    {DERIVED(META("m", PAIR("a", "allow-migrate", "false")
                           PAIR("b", "resource-stickiness", "3"))
                 SET("utilization", "u", PAIR("c", "memory", "7"))
                     OPS(OP("d", "stop", "interval='0' timeout='900s'")
                             OP("e", "start", "interval='0' timeout='800s'")),
             META("n", PAIR("f", "resource-stickiness", "4"))
                 OPS(OP("g", "start", "interval='0' timeout='500s'"))),
     "", "migrate=false sticky=4 memory=7 start=500 stop=900"},
    {DERIVED("", "") "<primitive id='other' template='t'/>", "", "start=180"},
    {"<primitive id='other' " AGENT "><operations id='all'>" OP(
         "a", "stop",
         "interval='0' timeout='900s'") "</operations>"
                                        "<instance_attributes "
                                        "id-ref='i'/></primitive>" PLAIN(
                                            SET("instance_attributes", "i",
                                                PAIR("b", "force_stop",
                                                     "1")) "<operations "
                                                           "id-ref='all'/>"),
     "", "stop=900"},
};

static char *
summarize(const qm_cib *cib)
{
    const qm_cib_rsc *r = qm__cib_primitive(cib, "vm");
    const char *memory = qm__rsc_utilization(r, "memory");
    GString *text = g_string_new(NULL);

    g_string_printf(text, "migrate=%s sticky=%s memory=%s",
                    qm__cib_meta(cib, r, "allow-migrate"),
                    qm__cib_meta(cib, r, "resource-stickiness"),
                    memory != NULL ? memory : "-");
    for (const char *const *op = QM_ARGV("start", "stop", "monitor");
         *op != NULL; op++)
        g_string_append_printf(
            text, " %s=%d", *op,
            (int) (qm__cib_op_timeout(cib, qm__rsc_op(r, *op)) / 1000));
    return g_string_free(text, FALSE);
}

/* Whatever the order of attributes, or of a resource's children. */
static char *
facts(xmlNode *cib)
{
    g_autoptr(GPtrArray) lines = g_ptr_array_new_with_free_func(g_free);

    qm__walk_drop(qm__walk_find(cib, "clone", QM_CLONE_ID));
    for (xmlNode *n = cib; n != NULL; n = qm__walk_next(cib, n))
        for (const xmlAttr *a = n->properties; a != NULL; a = a->next) {
            g_autofree char *id = qm__walk_get(n, "id");
            g_autofree char *value = qm__walk_get(n, (const char *) a->name);

            g_ptr_array_add(lines, g_strjoin(" ", (char *) n->name,
                                             id != NULL ? id : "", a->name,
                                             value, NULL));
        }
    g_ptr_array_sort(lines, qm__strv_compare);
    g_ptr_array_add(lines, NULL);
    return g_strjoinv("\n", (char **) lines->pdata);
}

static void
settings_stay(void **state)
{
    for (size_t i = 0; i < G_N_ELEMENTS(sites); i++) {
        g_autofree char *text = g_strconcat(
            "<cib><configuration><resources>", sites[i].resources,
            "</resources><constraints>",
            strstr(sites[i].resources, "<template") != NULL
                ? "<rsc_location id='l' rsc='t' node='n1' score='5'/>"
                : "",
            "</constraints>", sites[i].rest, "</configuration></cib>", NULL);
        const qm_cib *cib = cib_of(text), *converted;
        g_autoptr(qm_draft) d = qm__draft_new(cib);
        g_autofree char *was = facts(qm__draft_root(d)), *is = NULL,
                        *got = NULL;
        g_autoptr(qm_vm_config) plan = NULL;

        assert_true(qm__vm_config_plan_for(cib, "vm", "/srv/v", NULL, 2,
                                           UINT64_C(1) << 30, false, &plan,
                                           NULL));
        assert_true(qm__vd_replace(d, plan, NULL));
        ids_are_unique(qm__edit_section(qm__draft_root(d), "resources"));
        converted = keep_reachable(qm__draft_model(d));
        got = summarize(converted);
        if (strstr(got, sites[i].expected) == NULL)
            fail_msg("site %zu: %s", i, got);
        QM_EACH (c, converted->constraints)
            if (qm__same(c->id, "l"))
                assert_string_equal(c->rsc, converted->tags->id);
        assert_true(qm__vd_restore(d, "vm", NULL));
        is = facts(qm__draft_root(d));
        assert_string_equal(is, was);
    }
}

/* Nothing uses it any more, so the site may well delete it. */
static void
back_without_the_template(void **state)
{
    const qm_cib *cib = cib_of("<cib><configuration><resources>" DERIVED(
        SET("instance_attributes", "i", PAIR("a", "config", "/a.xml")),
        "") "</resources><constraints/></configuration></cib>");
    g_autoptr(qm_draft) d = qm__draft_new(cib);
    g_autoptr(qm_vm_config) plan = NULL;
    g_autoptr(qm_vd) vd = NULL;

    assert_true(qm__vm_config_plan_for(cib, "vm", "/srv/v", NULL, 1, 1, false,
                                       &plan, NULL));
    assert_true(qm__vd_replace(d, plan, NULL));
    qm__walk_drop(qm__walk_find(qm__draft_root(d), "template", "t"));
    assert_true(qm__vd_restore(d, "vm", NULL));
    vd = qm__vd_find(keep_reachable(qm__draft_model(d)), "vm", NULL);
    assert_string_equal(vd->config, "/a.xml");
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(found_by_both_names),
        cmocka_unit_test(there),
        cmocka_unit_test(and_back),
        cmocka_unit_test(back_from_indented_cib),
        cmocka_unit_test(settings_stay),
        cmocka_unit_test(back_without_the_template),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
