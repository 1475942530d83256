/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Which disks leave NBD, what becomes of them, and which stay.
 */
#include "config.h"
#include <string.h>
#include "domain/iscsi/vhost-disks.h"
#include "domain/sources.h"
#include "unit.h"

#define UUID "aaaaaaaa-bbbb-4ccc-8ddd-eeeeeeeeeeee"
#define DOMAIN(head, disk)                                                     \
    "<domain type=\"kvm\"><name>web1</name><uuid>" UUID                        \
    "</uuid><memory>1024</memory>" head "<devices>" disk "</devices></domain>"
#define ISCSI                                                                  \
    "<source protocol=\"iscsi\" name=\"iqn.2026-01.org.example:web1/1\">"      \
    "<host name=\"192.0.2.1\" port=\"3260\"/></source>"
#define DISK(driver, more)                                                     \
    "<disk type=\"network\" device=\"disk\"><driver name=\"qemu\" "            \
    "type=\"raw\" " driver "/>" ISCSI                                          \
    "<target dev=\"vda\" bus=\"virtio\"/>" more "</disk>"
#define PLAIN DISK("", "")

static bool
can(void *opaque, const char *target)
{
    return strstr(opaque, target) != NULL;
}

/* As the engine does it; NULL: nothing changes over. */
static char *
change(const char *xml, const char *able)
{
    g_autofree char *gates = NULL;
    char *out;

    CHECK_OK(qm__domxml_for_gates(xml, &gates, &err));
    CHECK_OK(qm__domxml_for_queues(gates, can, (void *) able, &out, &err));
    return out;
}

static void
changes_over(void **state)
{
    static const char expected[] =
        "<memoryBacking><hugepages/><source type=\"memfd\"/>"
        "<access mode=\"shared\"/></memoryBacking><devices>"
        "<disk type=\"vhostuser\" device=\"disk\" snapshot=\"no\">"
        "<driver name=\"qemu\" type=\"raw\" queues=\"4\"/>"
        "<source type=\"unix\" path=\"/run/qm/gate/" UUID "-vda.vhost.sock\">"
        "<reconnect enabled=\"yes\" timeout=\"1\"/></source>"
        "<target dev=\"vda\" bus=\"virtio\"/><boot order=\"1\"/></disk>"
        "</devices>";
    g_autofree char *out =
        change(DOMAIN("<memoryBacking><hugepages/></memoryBacking>",
                      DISK("cache=\"none\" io=\"native\" discard=\"unmap\" "
                           "queues=\"4\"",
                           "<serial>42</serial><boot order=\"1\"/>")),
               "vda");

    assert_non_null(out);
    assert_non_null(strstr(out, expected));
}

static void
stays_behind_nbd(void **state)
{
    static const char *const all[] = {
        DOMAIN("", DISK("error_policy=\"report\"", "")),
        DOMAIN("", DISK("cache=\"writethrough\"", "")),
        DOMAIN("", DISK("packed=\"on\"", "")),
        DOMAIN("", DISK("", "<readonly/>")),
        DOMAIN("", DISK("", "<iotune/>")),
        DOMAIN("", DISK("", "<blockio logical_block_size=\"4096\"/>")),
        DOMAIN(
            "",
            "<disk type=\"network\"><driver name=\"qemu\" type=\"raw\"/>" ISCSI
            "<target dev=\"sda\" bus=\"sata\"/></disk>"),
        DOMAIN("", "<disk type=\"network\"><driver name=\"qemu\" "
                   "type=\"qcow2\"/>" ISCSI
                   "<target dev=\"vda\" bus=\"virtio\"/></disk>"),
        DOMAIN("", "<disk type=\"file\"><driver name=\"qemu\" type=\"raw\"/>"
                   "<source file=\"/a\"/><target dev=\"vda\" bus=\"virtio\"/>"
                   "</disk>"),
        DOMAIN("<memoryBacking><access mode=\"private\"/></memoryBacking>",
               PLAIN),
        DOMAIN("<memoryBacking><source type=\"file\"/></memoryBacking>", PLAIN),
        DOMAIN("<maxMemory slots=\"4\">4096</maxMemory>", PLAIN),
        DOMAIN("<launchSecurity type=\"sev\"/>", PLAIN),
        DOMAIN("<cpu><numa><cell id=\"0\" memAccess=\"private\"/></numa></cpu>",
               PLAIN),
    };

    for (size_t i = 0; i < G_N_ELEMENTS(all); i++) {
        g_autofree char *out = change(all[i], "vda sda");

        if (out != NULL)
            fail_msg("%s became %s", all[i], out);
    }
    assert_null(change(DOMAIN("", PLAIN), "vdb")); /* its gate cannot */
}

/* Whoever compares what runs with what was started finds no difference. */
static void
is_the_same_disk(void **state)
{
    g_autofree char *gates = NULL, *out = NULL;
    g_autoptr(GPtrArray) a = NULL, b = NULL, changed = NULL;

    CHECK_OK(qm__domxml_for_gates(DOMAIN("", PLAIN), &gates, &err));
    out = change(DOMAIN("", PLAIN), "vda");
    CHECK_OK(qm__sources_read(gates, &a, &err));
    CHECK_OK(qm__sources_read(out, &b, &err));
    changed = qm__sources_changed(a, b);
    assert_int_equal(changed->len, 0);
    assert_int_equal(b->len, 1);
}

static int
set_up(void **state)
{
    return setenv("QM_RUN_DIR", "/run/qm", 1);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(changes_over),
        cmocka_unit_test(stays_behind_nbd),
        cmocka_unit_test(is_the_same_disk),
    };

    return cmocka_run_group_tests(tests, set_up, NULL);
}
