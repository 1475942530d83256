/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig send: a domain's XML on its way to another host and back.
 */
#include "config.h"
#include <string.h>
#include "send/travel-xml.h"
#include "unit.h"

#define DISK(type, dev, driver, more)                                          \
    "<disk type='" type "' device='disk'><driver name='qemu' type='" driver    \
    "' cache='none'/><source file='/a/" dev ".img'/><target dev='" dev         \
    "' bus='virtio'/>" more "</disk>"
#define DOMAIN(devices)                                                        \
    "<domain type='qemu'><name>vm1</name><devices>" devices                    \
    "</devices></domain>"
#define CD                                                                     \
    "<disk type='file' device='cdrom'><source file='/iso/x.iso'/>"             \
    "<target dev='sda'/><readonly/></disk>"
#define NIC                                                                    \
    "<interface type='bridge'><source bridge='br0'/></interface>"              \
    "<interface type='network'><source network='lan'/></interface>"

static GPtrArray *
read_disks(const char *xml)
{
    GPtrArray *disks = g_ptr_array_new_with_free_func(send_copy_free);

    CHECK_OK(send_xml_disks(xml, disks, &err));
    for (guint i = 0; i < disks->len; i++) {
        send_copy *d = disks->pdata[i];

        d->to->pool = g_strdup("default");
        d->dir = g_strdup("/b");
        d->spool = g_strdup("default");
        d->spool_dir = g_strdup("/b");
        d->to->volume = g_path_get_basename(d->from->path);
    }
    return disks;
}

static void
test_there_and_back(void **state)
{
    static const char xml[] =
        DOMAIN(DISK("file", "vda", "raw", "") DISK("file", "vdb", "qcow2", "")
                   DISK("file", "vdc", "raw", "<readonly/>") CD NIC);
    static const char *const missing[] = {"/iso/x.iso", NULL};
    static const char *const networks[] = {"br0=br7", "lan=guests", NULL};
    g_autoptr(GPtrArray) disks = read_disks(xml);
    const send_places there = {disks, true, 2, missing, networks};
    const send_places here = {.disks = disks, .rounds = 1};
    const send_places plain = {.disks = disks};
    g_autofree char *moved = NULL, *covered = NULL, *back = NULL;

    assert_int_equal(disks->len, 3);
    CHECK_OK(send_xml_place(xml, &there, &moved, &err));
    assert_non_null(strstr(
        moved, "<source file=\"/b/vda.img.vda.quickmig2\"/><backingStore "
               "type=\"file\"><format type=\"qcow2\"/><source "
               "file=\"/b/vda.img.vda.quickmig1\"/><backingStore type=\"file\">"
               "<format type=\"raw\"/><source file=\"/b/vda.img\"/>"
               "<backingStore/></backingStore></backingStore>"));
    assert_non_null(strstr(moved, "<source file=\"/b/vdc.img\"/>"));
    assert_null(strstr(moved, "vdc.img.vdc"));
    assert_null(strstr(moved, "x.iso"));
    assert_null(strstr(moved, "/a/"));
    assert_non_null(strstr(moved, "bridge=\"br7\""));
    assert_non_null(strstr(moved, "network=\"guests\""));
    /* On an overlay here, and off it again. */
    CHECK_OK(send_xml_place(xml, &here, &covered, &err));
    assert_non_null(strstr(covered, "/a/vdb.img.quickmig1"));
    CHECK_OK(send_xml_place(covered, &plain, &back, &err));
    assert_null(strstr(back, "quickmig"));
    assert_null(strstr(back, "backingStore"));
    assert_non_null(strstr(back, "type=\"raw\" cache=\"none\""));
}

/* Another disk of that name, for the next boot, is left alone. */
static void
test_other_disk(void **state)
{
    static const char xml[] = DOMAIN(DISK("file", "vda", "raw", ""));
    static const char other[] =
        "<domain><devices><disk type='file'><source file='/c/new.img'/>"
        "<target dev='vda'/></disk></devices></domain>";
    g_autoptr(GPtrArray) disks = read_disks(xml);
    const send_places there = {.disks = disks, .there = true, .rounds = 1};
    g_autofree char *moved = NULL;

    CHECK_OK(send_xml_place(other, &there, &moved, &err));
    assert_non_null(strstr(moved, "/c/new.img"));
}

static void
test_refused(void **state)
{
    static const char *const wrong[] = {
        DOMAIN(DISK("volume", "vda", "raw", "")),
        DOMAIN(DISK("file", "vda", "vmdk", "")),
        DOMAIN(DISK("file", "vda", "raw", "<shareable/>")),
        DOMAIN(DISK("file", "vda", "raw", "<transient/>")),
        DOMAIN(DISK("file", "vda", "raw", "<mirror/>")),
        DOMAIN(DISK("file", "vda", "raw", "<invented/>")),
        DOMAIN(DISK("file", "vda", "raw", "<encryption format='luks'/>")),
        DOMAIN(DISK("file", "vda", "qcow2",
                    "<encryption format='qcow'><secret/></encryption>")),
        DOMAIN(DISK("file", "vda", "qcow2",
                    "<backingStore type='file'><source file='/a/t'>"
                    "<dataStore/></source></backingStore>")),
        DOMAIN("<disk type='file'><source file='/a' fdgroup='g'/></disk>"),
        DOMAIN("<disk type='block' device='lun'><source dev='/a'/></disk>"),
        "<domain><name>vm1</name><commandline><arg value='-drive'/>"
        "</commandline></domain>",
        DOMAIN("<disk type='nvme'><source type='pci' namespace='1'/>"
               "<target dev='vda'/></disk>"),
    };

    for (size_t i = 0; i < G_N_ELEMENTS(wrong); i++) {
        g_autoptr(GPtrArray) disks =
            g_ptr_array_new_with_free_func(send_copy_free);

        CHECK_FAILS(send_xml_disks(wrong[i], disks, &err), QM_ERROR_REFUSED);
    }
}

/* With a template below it, and on a LUN. */
static void
test_taken(void **state)
{
    static const char *const right[] = {
        DOMAIN(DISK("file", "vda", "qcow2",
                    "<backingStore type='file'><source file='/a/t'/>"
                    "</backingStore>")),
        DOMAIN("<disk type='network'><source protocol='iscsi' "
               "name='iqn.2026-11.org.example:web/1'><host name='192.0.2.1'/>"
               "</source><target dev='vda'/></disk>"),
    };

    for (size_t i = 0; i < G_N_ELEMENTS(right); i++) {
        g_autoptr(GPtrArray) disks =
            g_ptr_array_new_with_free_func(send_copy_free);

        CHECK_OK(send_xml_disks(right[i], disks, &err));
        assert_int_equal(disks->len, 1);
    }
}

static void
test_checkpoint(void **state)
{
    static const char xml[] = DOMAIN(DISK("file", "vda", "raw", "") DISK(
        "file", "vdb", "raw", "<readonly/>") CD);
    g_autoptr(GPtrArray) disks = read_disks(xml);
    g_autofree char *text = send_xml_checkpoint(xml, disks, 3);

    assert_string_equal(
        text, "<domainsnapshot><disks><disk name='vda' snapshot='external' "
              "type='file'><driver type='qcow2'/><source "
              "file='/a/vda.img.quickmig3'></source></disk><disk name='vdb' "
              "snapshot='no'/><disk name='sda' snapshot='no'/></disks>"
              "</domainsnapshot>");
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_there_and_back),
        cmocka_unit_test(test_other_disk),
        cmocka_unit_test(test_refused),
        cmocka_unit_test(test_taken),
        cmocka_unit_test(test_checkpoint),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
