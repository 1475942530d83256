/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Media and displays of a domain that comes to another host.
 */
#include "config.h"
#include <string.h>
#include "domain/edit/fit.h"
#include "unit.h"

#define XML(devices, metadata)                                                 \
    "<domain><name>web</name><devices>" devices "</devices>" metadata          \
    "</domain>"
#define DRIVE(kind, inside) TYPED("file", kind, inside)
#define TYPED(type, kind, inside)                                              \
    "<disk type=\"" type "\" device=\"" kind "\">" inside                      \
    "<target dev=\"sda\" bus=\"sata\"/></disk>"
#define MEDIUM(path) "<source file=\"" path "\" index=\"1\"/><backingStore/>"
#define VNC(address)                                                           \
    "<graphics type=\"vnc\" port=\"5900\" listen=\"" address                   \
    "\"><listen type=\"address\" address=\"" address "\"/></graphics>"
#define WAS(place, value, now)                                                 \
    "<quickmig:was place=\"" place "\" value=\"" value "\" now=\"" now "\"/>"
#define FITTED(inside)                                                         \
    "<metadata><quickmig:fitted "                                              \
    "xmlns:quickmig=\"urn:quickmig:fitted:1\">" inside                         \
    "</quickmig:fitted></metadata>"
#define MEMORY(address, now) FITTED(WAS("graphics 0", address, now))

static bool
is_missing(const qm_disk *medium, void *opaque)
{
    return strstr(medium->name, "missing") != NULL;
}

static const char *const n1_has[] = {"127.0.0.1/8", "10.77.0.1/24",
                                     "fd00::1/64", NULL};
static const char *const n2_has[] = {"127.0.0.1/8", "192.168.1.2/24",
                                     "10.77.0.2/24", "fd00::2/64", NULL};
static const char *const n3_has[] = {"127.0.0.1/8", "10.77.0.1/0",
                                     "172.16.0.3/12", NULL};
static const qm_fit_host n1 = {"n1", n1_has, is_missing, "0-7", "0-1", NULL};
static const qm_fit_host n2 = {"n2", n2_has, is_missing, "0-3", "0", NULL};
static const qm_fit_host n3 = {"n3", n3_has, is_missing, NULL, NULL, NULL};

/* @want NULL: nothing to change. */
static void
check(const char *xml, const qm_fit_host *host, const char *want,
      const char *changes)
{
    g_autofree char *got = NULL, *text = NULL;
    g_auto(GStrv) lines = NULL;

    CHECK_OK(qm__fit(xml, host, &got, &lines, &err));
    if (want == NULL)
        assert_null(got);
    else
        assert_string_equal(got, want);
    text = g_strjoinv("; ", lines);
    assert_string_equal(text, changes);
}

static void
media(void **state)
{
    check(XML(DRIVE("cdrom", MEDIUM("/there.iso")), ""), &n2, NULL, "");
    check(XML(DRIVE("cdrom", ""), ""), &n2, NULL, "");
    check(XML(DRIVE("cdrom", MEDIUM("/missing.iso")), ""), &n2,
          XML(DRIVE("cdrom", ""), ""), "sda ejected: n2 has no /missing.iso");
    check(XML(TYPED("block", "floppy", "<source dev=\"/dev/missing\"/>"), ""),
          &n2, XML(TYPED("block", "floppy", ""), ""),
          "sda ejected: n2 has no /dev/missing");
    check(XML(TYPED("dir", "floppy", "<source dir='/missing'/>"), ""), &n2,
          XML(DRIVE("floppy", ""), ""), "sda ejected: n2 has no /missing");
    check(XML(TYPED("volume", "cdrom", "<source pool='p' volume='missing'/>"),
              ""),
          &n2, XML(DRIVE("cdrom", ""), ""), "sda ejected: n2 has no p/missing");
    check(XML(TYPED("network", "cdrom",
                    "<auth/><source protocol='rbd' name='missing'/>"),
              ""),
          &n2, XML(DRIVE("cdrom", ""), ""),
          "sda ejected: n2 has no rbd:/missing");
    /* A hard disk is never left out. */
    check(XML(DRIVE("disk", MEDIUM("/missing.img")), ""), &n2, NULL, "");
}

/* From host to host: each time as if at once. */
static void
displays(void **state)
{
    check(XML(VNC("10.77.0.1"), ""), &n1, NULL, "");
    check(XML(VNC("10.77.0.1"), ""), &n2,
          XML(VNC("10.77.0.2"), MEMORY("10.77.0.1", "10.77.0.2")),
          "display on 10.77.0.2");
    check(XML(VNC("10.77.0.2"), MEMORY("10.77.0.1", "10.77.0.2")), &n2, NULL,
          "");
    check(XML(VNC("10.77.0.2"), MEMORY("10.77.0.1", "10.77.0.2")), &n1,
          XML(VNC("10.77.0.1"), "<metadata/>"), "display on 10.77.0.1");
    check(XML(VNC("10.99.0.1"), ""), &n2,
          XML(VNC("127.0.0.1"), MEMORY("10.99.0.1", "127.0.0.1")),
          "display on 127.0.0.1 only: n2 has no address in the network of "
          "10.99.0.1");
    check(XML(VNC("127.0.0.1"), MEMORY("10.77.0.1", "127.0.0.1")), &n2,
          XML(VNC("10.77.0.2"), MEMORY("10.77.0.1", "10.77.0.2")),
          "display on 10.77.0.2");
    check(XML(VNC("fd00::1"), ""), &n2,
          XML(VNC("fd00::2"), MEMORY("fd00::1", "fd00::2")),
          "display on fd00::2");
    check(XML(VNC("fd01::1"), ""), &n3,
          XML(VNC("::1"), MEMORY("fd01::1", "::1")),
          "display on ::1 only: n3 has no address in the network of fd01::1");
    /* As older XML has it. */
    check(XML("<graphics type=\"vnc\" listen=\"172.16.9.9\"/>", ""), &n3,
          XML("<graphics type=\"vnc\" listen=\"172.16.0.3\"/>",
              MEMORY("172.16.9.9", "172.16.0.3")),
          "display on 172.16.0.3");
}

#define PINNED(vcpu, pin, node, metadata)                                      \
    "<domain><vcpu cpuset=\"" vcpu "\">2</vcpu><cputune>"                      \
    "<vcpupin vcpu=\"1\" cpuset=\"" pin "\"/></cputune><numatune>"             \
    "<memory mode=\"strict\" nodeset=\"" node                                  \
    "\"/></numatune><devices/>" metadata "</domain>"
#define ON_N2                                                                  \
    FITTED(WAS("vcpu", "2-5", "2-3") WAS("vcpupin 1", "5", "0-3")              \
               WAS("memory", "1", "0"))

/* To those that there are, or to all. */
static void
pins(void **state)
{
    check(PINNED("2-5", "5", "1", ""), &n1, NULL, "");
    check(PINNED("2-5", "5", "1", ""), &n3, NULL, ""); /* not known */
    check(PINNED("2-5", "5", "1", ""), &n2, PINNED("2-3", "0-3", "0", ON_N2),
          "not pinned as it should be: n2 has only CPUs 0-3; not pinned as it "
          "should be: n2 has only NUMA nodes 0");
    check(PINNED("2-3", "0-3", "0", ON_N2), &n2, NULL, "");
    check(PINNED("2-3", "0-3", "0", ON_N2), &n1,
          PINNED("2-5", "5", "1", "<metadata/>"),
          "pinned to its CPUs again; pinned to its NUMA nodes again");
    /* Somebody has pinned it anew since. */
    check(PINNED("2-3", "1", "0", ON_N2), &n1,
          PINNED("2-5", "1", "1", "<metadata/>"),
          "pinned to its CPUs again; pinned to its NUMA nodes again");
    check(PINNED("auto", "0,1", "0", ""), &n2, NULL, "");
}

static void
displays_that_are_bound_to_nothing(void **state)
{
    static const char *const any[] = {
        XML(VNC("0.0.0.0"), ""),
        XML(VNC("127.0.0.1"), ""),
        XML(VNC("::"), ""),
        XML(VNC("::1"), ""),
        XML(VNC("localhost"), ""),
        XML("<graphics type=\"sdl\"/>", ""),
        XML("<graphics type=\"vnc\"><listen type=\"none\"/></graphics>", ""),
        XML("<graphics type=\"vnc\" listen=\"10.9.9.9\"><listen "
            "type=\"network\" network=\"lan\" address=\"10.9.9.9\"/>"
            "</graphics>",
            "")};

    for (size_t i = 0; i < G_N_ELEMENTS(any); i++) {
        g_auto(GStrv) bound = NULL;

        check(any[i], &n2, NULL, "");
        CHECK_OK(qm__fit_bound(any[i], &bound, &err));
        assert_int_equal(g_strv_length(bound), 0);
    }
}

static void
bound_ones_are_told(void **state)
{
    g_auto(GStrv) bound = NULL;

    CHECK_OK(
        qm__fit_bound(XML(VNC("10.77.0.1") VNC("0.0.0.0"), ""), &bound, &err));
    assert_int_equal(g_strv_length(bound), 1);
    assert_string_equal(bound[0], "10.77.0.1");
}

static void
no_domain(void **state)
{
    char *xml;
    GStrv changes;

    CHECK_FAILS(qm__fit("<domain/>", &n2, &xml, &changes, &err),
                QM_ERROR_INVALID);
    CHECK_FAILS(qm__fit("<domain", &n2, &xml, &changes, &err),
                QM_ERROR_CORRUPT);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(media),
        cmocka_unit_test(displays),
        cmocka_unit_test(pins),
        cmocka_unit_test(displays_that_are_bound_to_nothing),
        cmocka_unit_test(bound_ones_are_told),
        cmocka_unit_test(no_domain),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
