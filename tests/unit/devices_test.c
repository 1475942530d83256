/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What people plug into a running domain is told and can be kept; what libvirt
 * makes up by itself is neither.  Disks are added and removed by name.
 */
#include "config.h"
#include <string.h>
#include "domain/edit/devices.h"
#include "domain/edit/disk-edit.h"
#include "unit.h"

#define DOMAIN(cpus, devices)                                                  \
    "<domain type='kvm'><name>web</name>"                                      \
    "<uuid>6c1a7a5e-5b0f-4c39-9a83-0d3c4f1a2b10</uuid>"                        \
    "<memory unit='GiB'>1</memory>" cpus "<devices>"                           \
    "<disk type='file'><source file='/s/a'/><target dev='vda' bus='virtio'/>"  \
    "</disk>" devices "</devices></domain>"
#define NIC(mac, more)                                                         \
    "<interface type='bridge'><mac address='" mac                              \
    "'/><source bridge='br0'/>" more "</interface>"
#define RUN "<target dev='vnet3'/><alias name='net0'/><address type='pci'/>"

static const char vault[] = DOMAIN(
    "<vcpu>4</vcpu>", NIC("52:54:00:AA:00:01", "") "<interface type='user'/>");

static void
what_libvirt_adds_is_no_change(void **state)
{
    static const char live[] =
        DOMAIN("<vcpu placement='static'>4</vcpu>",
               NIC("52:54:00:aa:00:01", RUN)
                   NIC("52:54:00:12:34:56",
                       RUN) "<controller type='pci'/><input type='mouse'/>");
    g_auto(GStrv) lines = qm__devices_changed(vault, live);

    assert_null(lines[0]);
}

static void
what_people_change_is_told_and_kept(void **state)
{
    static const char live[] =
        DOMAIN("<vcpu placement='static' current='2'>4</vcpu>",
               NIC("52:54:00:12:34:56", RUN) NIC("52:54:00:aa:00:02", RUN)
                   NIC("52:54:00:aa:00:03", RUN) "<rng model='virtio'/>");
    g_auto(GStrv) lines = qm__devices_changed(vault, live);
    g_auto(GStrv) after = NULL;
    g_autofree char *text = g_strjoinv("\n", lines);
    g_autofree char *xml = NULL;

    assert_string_equal(text, "interface 52:54:00:aa:00:02 is new\n"
                              "interface 52:54:00:aa:00:03 is new\n"
                              "interface 52:54:00:AA:00:01 is gone\n"
                              "rng is new\n"
                              "it has 2 vCPUs, not 4");
    CHECK_OK(qm__devices_adopt(vault, live, &xml, &err));
    after = qm__devices_changed(xml, live);
    assert_null(after[0]);
    assert_null(strstr(xml, "vnet3"));
    assert_null(strstr(xml, "alias"));
}

/* As libvirt writes it of a guest that may get more of them. */
static void
processors_named_one_by_one(void **state)
{
    static const char one[] =
        DOMAIN("<vcpu current='1'>2</vcpu><vcpus><vcpu id='0' enabled='yes'/>"
               "<vcpu id='1' enabled='no'/></vcpus>",
               "");
    static const char two[] = DOMAIN("<vcpu current='2'>2</vcpu>", "");
    g_autofree char *xml = NULL, *same = NULL;

    CHECK_OK(qm__devices_adopt(one, two, &xml, &err));
    assert_non_null(strstr(xml, "<vcpu current=\"2\">2</vcpu><devices>"));
    CHECK_OK(qm__devices_adopt(one, one, &same, &err));
    assert_non_null(strstr(same, "<vcpu id=\"1\" enabled=\"no\"/>"));
}

static void
disks_come_and_go(void **state)
{
    g_autoptr(qm_url) url = NULL;
    g_autoptr(qm_domxml) dom = NULL;
    g_autofree char *xml = NULL, *target = NULL, *text = NULL, *less = NULL;
    g_autofree char *element = NULL;
    char *none = NULL;
    const qm_disk *disk;

    CHECK_OK(qm_url_parse("iscsi://me@[fd00::1]/iqn.2026-01.org.example:x/3",
                          &url, &err));
    element = qm__disk_at(url, NULL, "raw");
    CHECK_OK(qm__disk_add(vault, element, &xml, &target, &err));
    assert_string_equal(target, "vdb");
    CHECK_OK(qm__domxml_parse(xml, &dom, &err));
    assert_int_equal(dom->disks->len, 1);
    disk = dom->disks->pdata[0];
    assert_string_equal(disk->url->portal, url->portal);
    assert_string_equal(disk->url->iqn, url->iqn);
    assert_string_equal(disk->url->user, "me");
    assert_int_equal(disk->url->lun, 3);
    text = qm__disk_text(xml, "vdb");
    assert_non_null(strstr(text, "discard=\"unmap\""));
    CHECK_OK(qm__disk_remove(xml, "vdb", &less, &err));
    assert_null(qm__disk_text(less, "vdb"));
    CHECK_FAILS(qm__disk_remove(less, "vdb", &none, &err), QM_ERROR_NOT_FOUND);
}

/* Whoever has written it finds all of it again. */
static void
the_rest_stays_as_it_was_written(void **state)
{
    static const char xml[] =
        "<!-- the shop -->\n<domain><name>B\303\274cher</name><devices>"
        "<disk device=\"cdrom\"><target dev=\"sda\" bus=\"usb\"/></disk>"
        "<disk type=\"file\"><source file=\"/s/B\303\274cher, neu\"/>"
        "<target dev=\"vda\" bus=\"virtio\"/></disk></devices></domain>";
    static const char same[] = "<domain><devices/></domain>";
    g_autoptr(qm_url) url = NULL;
    g_autofree char *more = NULL, *target = NULL, *less = NULL, *kept = NULL;
    g_autofree char *element = NULL;

    CHECK_OK(qm_url_parse("iscsi://a/iqn.2026-01.org.example:x/3", &url, &err));
    element = qm__disk_at(url, NULL, "raw");
    CHECK_OK(qm__disk_add(xml, element, &more, &target, &err));
    assert_string_equal(target, "vdb"); /* not where the CDs are */
    CHECK_OK(qm__disk_remove(more, target, &less, &err));
    assert_string_equal(g_strchomp(less), xml);
    CHECK_OK(qm__devices_adopt(xml, same, &kept, &err));
    assert_string_equal(g_strchomp(kept), xml);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_libvirt_adds_is_no_change),
        cmocka_unit_test(what_people_change_is_told_and_kept),
        cmocka_unit_test(processors_named_one_by_one),
        cmocka_unit_test(disks_come_and_go),
        cmocka_unit_test(the_rest_stays_as_it_was_written),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
