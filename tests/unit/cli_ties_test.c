/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What protect makes of storage that Pacemaker moves.
 */
#include "config.h"
#include <string.h>
#include <unistd.h>
#include "unit.h"
#include "ops/lookup/remote-vault.h"
#include "ops/resource/resource-plan.h"
#include "ops/resource/storage-deps.h"
#include "models.h"
#include "base/xml-walk.h"

#define RESOURCES                                                              \
    "<resources><clone id='ms'><meta_attributes id='m'><nvpair id='p' "        \
    "name='promotable' value='true'/></meta_attributes><primitive id='drbd' "  \
    "class='ocf' provider='linbit' type='drbd'><instance_attributes id='i'>"   \
    "<nvpair id='r' name='drbd_resource' value='web'/></instance_attributes>"  \
    "</primitive></clone><primitive id='fs' class='ocf' provider='heartbeat' " \
    "type='Filesystem'><instance_attributes id='f'><nvpair id='d' "            \
    "name='directory' value='/no/vm'/></instance_attributes></primitive>"      \
    "</resources>"
#define DRBD "/dev/drbd/by-res/web/0"

static bool
has(const char *text, const char *what)
{
    return strstr(text, what) != NULL;
}

static GPtrArray *
find(const char *cib, const char *const *paths)
{
    return qm__storage_deps_find(cib_of(cib), "web", paths);
}

static void
both_are_made(void **state)
{
    static const char *const paths[] = {"/no/vm/vault", "/no/vm/web.img", NULL};
    g_autoptr(GPtrArray) ties = find("<cib>" RESOURCES "</cib>", paths);
    g_autoptr(GString) xml = g_string_new("<constraints>");
    g_autoptr(GString) crm = g_string_new(NULL), pcs = g_string_new(NULL);
    g_autoptr(xmlDoc) doc = NULL;

    assert_int_equal(ties->len, 1);
    qm__storage_deps_xml(ties, "web", xml);
    qm__storage_deps_crm(ties, "web", crm);
    qm__storage_deps_pcs(ties, "web", pcs);
    g_string_append(xml, "</constraints>");
    CHECK_OK(qm__walk_parse(xml->str, "xml", &doc, &err));
    assert_true(
        has(xml->str, "rsc=\"web\" with-rsc=\"fs\" score=\"INFINITY\""));
    assert_true(
        has(xml->str, "first=\"fs\" first-action=\"start\" then=\"web"));
    assert_string_equal(
        crm->str, "crm configure colocation quickmig-web-with-fs inf: web "
                  "fs\ncrm configure order quickmig-web-after-fs \\\n"
                  "    Mandatory: fs:start web:start\n");
    assert_string_equal(pcs->str,
                        "pcs constraint colocation add web with fs INFINITY "
                        "\\\n    id=quickmig-web-with-fs\n"
                        "pcs constraint order start fs then start web \\\n"
                        "    kind=Mandatory id=quickmig-web-after-fs\n");
    assert_true(qm__is_storage_dep("quickmig-web-with-fs", "web"));
    assert_true(qm__is_storage_dep("quickmig-web-after-fs", "web"));
    assert_false(qm__is_storage_dep("quickmig-web-never", "web"));
    assert_false(qm__is_storage_dep("quickmig-web2-with-fs", "web"));
}

static void
links_are_followed(void **state)
{
    g_autofree char *dir = g_dir_make_tmp(NULL, NULL);
    g_autofree char *link = g_build_filename(dir, "disk", NULL);
    const char *const paths[] = {link, NULL};
    g_autoptr(GPtrArray) ties = NULL;

    assert_int_equal(symlink("/proc/version", link), 0);
    ties = find("<cib><resources><primitive id='fs' class='ocf' "
                "provider='heartbeat' type='Filesystem'><instance_attributes "
                "id='f'><nvpair id='d' name='directory' value='/proc'/>"
                "</instance_attributes></primitive></resources></cib>",
                paths);
    assert_int_equal(unlink(link), 0);
    assert_int_equal(rmdir(dir), 0);
    assert_int_equal(ties->len, 1);
    assert_string_equal(((qm_storage_dep *) ties->pdata[0])->id, "fs");
}

/* A disk that is a DRBD device is there where that is promoted. */
static void
the_promoted_one(void **state)
{
    static const char *const paths[] = {DRBD, NULL};
    g_autoptr(GPtrArray) new =
        find("<cib validate-with='pacemaker-3.9'>" RESOURCES "</cib>", paths);
    g_autoptr(GPtrArray) old =
        find("<cib validate-with='pacemaker-3.2'>" RESOURCES "</cib>", paths);
    g_autoptr(GString) xml = g_string_new(NULL), crm = g_string_new(NULL);
    g_autoptr(GString) pcs = g_string_new(NULL), before = g_string_new(NULL);

    qm__storage_deps_xml(new, "web", xml);
    qm__storage_deps_crm(new, "web", crm);
    qm__storage_deps_pcs(new, "web", pcs);
    qm__storage_deps_xml(old, "web", before);
    assert_true(has(xml->str, "with-rsc=\"ms\" with-rsc-role=\"Promoted\""));
    assert_true(has(xml->str, "first=\"ms\" first-action=\"promote\""));
    assert_true(has(crm->str, "inf: web ms:Promoted\n"));
    assert_true(has(crm->str, "Mandatory: ms:promote web:start\n"));
    assert_true(has(pcs->str, "add web with Promoted ms INFINITY"));
    assert_true(has(pcs->str, "order promote ms then start web"));
    assert_true(has(before->str, "with-rsc-role=\"Master\""));
}

/* A secondary's device cannot be opened. */
static void
two_primaries(void **state)
{
    static const char *const paths[] = {DRBD, NULL};
    g_autoptr(GString) cib = g_string_new("<cib>" RESOURCES "</cib>");
    g_autoptr(GPtrArray) ties = NULL;
    const qm_storage_dep *dep;

    (void) g_string_replace(cib, "</meta_attributes>",
                            "<nvpair id='max' name='promoted-max' value='2'/>"
                            "</meta_attributes>",
                            1);
    ties = find(cib->str, paths);
    assert_int_equal(ties->len, 1);
    dep = ties->pdata[0];
    assert_true(dep->cloned);
    assert_string_equal(dep->role, "Promoted");
}

static void
what_is_there_is_not_made_again(void **state)
{
    static const char *const paths[] = {"/no/vm/web.img", NULL};
    g_autoptr(GPtrArray) ties =
        find("<cib>" RESOURCES "<constraints><rsc_colocation id='mine' "
             "rsc='web' with-rsc='fs' score='INFINITY'/></constraints></cib>",
             paths);
    g_autoptr(GString) xml = g_string_new(NULL);

    qm__storage_deps_xml(ties, "web", xml);
    assert_false(has(xml->str, "rsc_colocation"));
    assert_true(has(xml->str, "rsc_order"));
}

/* It cannot migrate: its storage does not either. */
static void
it_is_stopped_and_started(void **state)
{
    static const char *const paths[] = {"/no/vm/web.img", NULL};
    static const char cib[] =
        "<cib><configuration>" RESOURCES "</configuration></cib>";
    g_autoptr(qm_vm_config) p = NULL;
    g_autofree char *xml = NULL, *crm = NULL, *pcs = NULL;

    CHECK_OK(qm__vm_config_plan(cib_of(cib), "web", "/no/vm/vault", NULL, 1,
                                1 << 30, false, &p, &err));
    p->ties = find(cib, paths);
    xml = qm__vm_config_xml(p, false);
    crm = qm__vm_config_crm(p);
    pcs = qm__vm_config_pcs(p);
    assert_true(has(xml, "name=\"allow-migrate\" value=\"false\""));
    assert_true(has(xml, "id=\"quickmig-web-with-fs\""));
    assert_false(has(xml, "stop_action"));
    assert_true(has(crm, "meta allow-migrate=false"));
    assert_true(has(crm, "quickmig-web-after-fs"));
    assert_true(has(pcs, "meta allow-migrate=false"));
    assert_true(has(pcs, "quickmig-web-after-fs"));
}

#define DOMAIN                                                                 \
    "<domain type='kvm'><name>web</name>"                                      \
    "<uuid>11111111-1111-4111-8111-111111111111</uuid>"                        \
    "<memory unit='MiB'>512</memory><vcpu>1</vcpu>"                            \
    "<os><type arch='x86_64'>hvm</type></os><devices><disk type='block'>"      \
    "<source dev='" DRBD "'/><target dev='vda'/></disk><disk type='file'>"     \
    "<source file='%s'/><target dev='vdb'/></disk></devices></domain>"

static qm_obstacle_kind
worst(const char *file, const char *cib)
{
    g_autofree char *xml = g_strdup_printf(DOMAIN, file);
    g_autoptr(GPtrArray) carriers = NULL;
    g_autoptr(qm_hardware) h = NULL;

    if (cib != NULL) {
        carriers = qm__carriers(cib_of(cib));
    }
    CHECK_OK(qm__local_hardware(xml, carriers, &h, &err));
    return qm__hardware_worst(h);
}

static void
no_obstacle(void **state)
{
    static const char cib[] = "<cib>" RESOURCES "</cib>";

    assert_int_equal(worst("/no/vm/b.img", cib), QM_OBSTACLE_NOTE);
    assert_int_equal(worst("/no/other/b.img", cib), QM_OBSTACLE_DOUBT);
    assert_int_equal(worst("/no/vm/b.img", NULL), QM_OBSTACLE_DOUBT);
}

/* --- a vault that another node has --------------------------------------- */

#define MONITOR(fs, web)                                                       \
    "<pacemaker-result><nodes><node name='n1' online='true'/></nodes>"         \
    "<resources><resource id='fs'>" fs "</resource><resource id='web'>" web    \
    "</resource></resources></pacemaker-result>"

static void
where_it_is(void **state)
{
    static const struct {
        const char *monitor, *node, *runs_on;
        bool known;
    } cases[] = {
        {MONITOR("<node name='n1'/>", "<node name='n1'/>"), "n1", "n1", true},
        {MONITOR("<node name='n1'/>", ""), "n1", NULL, true},
        {MONITOR("", ""), NULL, NULL, true},
        {MONITOR("<node name='n1'/><node name='n2'/>", ""), NULL, NULL, true},
        {MONITOR("", "<node name='n1'/><node name='n2'/>"), NULL, NULL, false},
        /* A drain must not take its node for empty then. */
        {"no xml", NULL, NULL, false},
        {NULL, NULL, NULL, false},
    };
    const qm_carrier c = {
        .id = (char *) "g", .own = (char *) "fs", .what = (char *) "/no/vm"};

    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        g_autoptr(qm_remote_vault) a =
            qm__remote_vault_read(&c, "web", status_of(cases[i].monitor));

        assert_int_equal(g_strcmp0(a->node, cases[i].node), 0);
        assert_int_equal(g_strcmp0(a->runs_on, cases[i].runs_on), 0);
        assert_int_equal(a->known, cases[i].known);
        assert_string_equal(a->carrier, "fs");
    }
}

int
main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(both_are_made),
        cmocka_unit_test(links_are_followed),
        cmocka_unit_test(the_promoted_one),
        cmocka_unit_test(two_primaries),
        cmocka_unit_test(what_is_there_is_not_made_again),
        cmocka_unit_test(it_is_stopped_and_started),
        cmocka_unit_test(no_obstacle),
        cmocka_unit_test(where_it_is),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
