/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What is read from a domain XML, and what is refused, with a message that
 * names the culprit.
 */
#include "config.h"
#include <string.h>
#include "domain/domxml.h"
#include "unit.h"

#define UUID            "<uuid>aaaaaaaa-bbbb-4ccc-8ddd-eeeeeeeeeeee</uuid>"
#define HEAD            "<domain type='kvm'><name>web1</name>" UUID "<memory>1024</memory>"
#define DOMAIN(devices) HEAD "<devices>" devices "</devices></domain>"
#define SOURCE(lun)                                                            \
    "<source protocol='iscsi' name='iqn.2026-01.org.example:web1/" lun "'>"    \
    "<host name='192.0.2.1'/></source>"
#define ISCSI(dev, lun)                                                        \
    "<disk type='network' device='disk'>" SOURCE(lun) "<target dev='" dev      \
                                                      "'/></disk>"
#define FILE_DISK                                                              \
    "<disk type='file'><source file='/a'/><target dev='vda'/></disk>"

static void
test_whole(void **state)
{
    static const char xml[] =
        "<?xml version='1.0'?>\n"
        "<domain type='qemu'><name> web1 </name>" UUID
        "<memory unit='MiB'>512</memory><vcpu placement='static'>4</vcpu>"
        "<devices>"
        "<disk type='file' device='cdrom'><target dev='sda'/></disk>"
        "<disk type='network' device='disk'>"
        "<source protocol='iscsi' name='iqn.2026-01.org.example:web1/3'>"
        "<host name='storage.example.org' port='3261'/></source>"
        "<auth username='web'><secret type='iscsi' usage='web-chap'/></auth>"
        "<target dev='vda'/></disk>"
        "<disk type='network'>"
        "<source protocol='iscsi' name='iqn.2026-01.org.example:web2'>"
        "<host name='2001:db8::1' port='3260'/>"
        "<auth username='x'><secret type='iscsi' "
        "uuid='11111111-2222-4333-8444-555555555555'/></auth></source>"
        "<target dev='vdb'/><readonly/></disk>"
        "<disk type='network'><source protocol='rbd' name='a/b'/>"
        "<target dev='vdc'/></disk>"
        "</devices></domain>";
    g_autoptr(qm_domxml) d = NULL;
    const qm_disk *disk;

    CHECK_OK(qm__domxml_parse(xml, &d, &err));
    assert_string_equal(d->name, "web1");
    assert_string_equal(d->type, "qemu");
    assert_int_equal(d->uuid[0], 0xaa);
    assert_int_equal(d->uuid[15], 0xee);
    assert_int_equal(d->memory, 512u << 20);
    assert_int_equal(d->vcpus, 4);
    assert_int_equal(d->n_disks, 3);
    assert_false(d->has_agent);
    assert_string_equal(d->first_disk, "vda");
    assert_int_equal(d->disks->len, 2);

    disk = g_ptr_array_index(d->disks, 0);
    assert_string_equal(disk->target, "vda");
    assert_string_equal(disk->url->portal, "storage.example.org:3261");
    assert_string_equal(disk->url->iqn, "iqn.2026-01.org.example:web1");
    assert_int_equal(disk->url->lun, 3);
    assert_string_equal(disk->url->user, "web");
    assert_string_equal(disk->url->secret, "web-chap");
    assert_false(disk->read_only);

    disk = g_ptr_array_index(d->disks, 1);
    assert_string_equal(disk->target, "vdb");
    assert_string_equal(disk->url->portal, "[2001:db8::1]:3260");
    assert_int_equal(disk->url->lun, 0);
    assert_string_equal(disk->url->secret,
                        "11111111-2222-4333-8444-555555555555");
    assert_true(disk->read_only);
}

static void
test_several_hosts(void **state)
{
    g_autoptr(qm_domxml) d = NULL;
    const qm_disk *disk;

    CHECK_OK(
        qm__domxml_parse(DOMAIN("<disk type='network'><source protocol='iscsi' "
                                "name='iqn.2026-01.a:b/1'><host name='a'/>"
                                "<host name='2001:db8::1' port='3261'/>"
                                "</source><target dev='vda'/></disk>"),
                         &d, &err));
    disk = g_ptr_array_index(d->disks, 0);
    assert_string_equal(disk->url->portal, "a:3260");
    assert_int_equal(g_strv_length(disk->url->more), 1);
    assert_string_equal(disk->url->more[0], "[2001:db8::1]:3261");
}

/* libvirt takes any text for them. */
static void
test_logins(void **state)
{
    static const struct {
        const char *user, *secret, *says; /* NULL: taken */
    } cases[] = {
        {"iqn.1993-08.org.debian:01:a1b2", "web chap", NULL},
        {"web@example.org", "a?b&amp;c#d", NULL},
        {"100%/m\303\274ller", "s", NULL},
        {"", "s", "<auth>"},
        {"u", "", "<auth>"},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        g_autofree char *xml = g_strdup_printf(
            HEAD "<devices><disk type='network'><auth username='%s'>"
                 "<secret type='iscsi' usage='%s'/></auth>" SOURCE(
                     "1") "<target dev='vda'/></disk></devices></domain>",
            cases[i].user, cases[i].secret);
        g_autoptr(qm_domxml) d = NULL;
        g_autoptr(GError) error = NULL;
        const qm_disk *disk;

        if (cases[i].says != NULL) {
            assert_false(qm__domxml_parse(xml, &d, &error));
            assert_non_null(strstr(error->message, cases[i].says));
            continue;
        }
        CHECK_OK(qm__domxml_parse(xml, &d, &err));
        disk = g_ptr_array_index(d->disks, 0);
        assert_string_equal(disk->url->user, cases[i].user);
        assert_string_equal(disk->url->secret,
                            i == 1 ? "a?b&c#d" : cases[i].secret);
        assert_string_equal(disk->url->portal, "192.0.2.1:3260");
    }
}

static void
test_memory_units(void **state)
{
    static const struct {
        const char *element;
        uint64_t bytes; /* 0: refused */
    } cases[] = {
        {"<memory>2048</memory>", 2048 * 1024},
        {"<memory> 2048\n</memory>", 2048 * 1024},
        {"<memory unit='b'>4096</memory>", 4096},
        {"<memory unit='KB'>3</memory>", 3000},
        {"<memory unit='k'>3</memory>", 3072},
        {"<memory unit='GiB'>2</memory>", UINT64_C(2) << 30},
        {"<memory unit='G'>2</memory>", UINT64_C(2) << 30},
        {"<memory unit='TB'>1</memory>", UINT64_C(1000000000000)},
        {"<memory unit='TiB'>99999999999</memory>", 0}, /* overflows */
        {"<memory unit='furlong'>1</memory>", 0},
        {"<memory>0</memory>", 0},
        {"<memory>-1</memory>", 0},
        {"<memory>much</memory>", 0},
        {"<memory/>", 0},
        {"", 0},
        /* libvirt adds them up. */
        {"<cpu><numa><cell cpus='0' memory='2' unit='GiB'/><cell cpus='1' "
         "memory='1048576'/></numa></cpu>",
         UINT64_C(3) << 30},
        {"<cpu><numa><cell cpus='0' memory='x'/></numa></cpu>", 0},
        {"<cpu><numa><cell memory='10000000' unit='TiB'/>"
         "<cell memory='10000000' unit='TiB'/></numa></cpu>",
         0},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        g_autoptr(qm_domxml) d = NULL;
        g_autofree char *xml =
            g_strdup_printf("<domain type='kvm'><name>a</name>" UUID
                            "%s<devices>" FILE_DISK "</devices></domain>",
                            cases[i].element);

        if (cases[i].bytes == 0) {
            CHECK_FAILS(qm__domxml_parse(xml, &d, &err), QM_ERROR_INVALID);
            continue;
        }
        CHECK_OK(qm__domxml_parse(xml, &d, &err));
        assert_int_equal(d->memory, cases[i].bytes);
        assert_int_equal(d->vcpus, 1);
    }
}

static void
test_refused(void **state)
{
    static const struct {
        const char *xml;
        const char *says;
    } cases[] = {
        {"", "line"},
        {"<domain", "line 1"},
        {"<network/>", "<network>"},
        {"<domain><name>a</name></domain>", "type"},
        {"<domain type='kvm'>" UUID "</domain>", "<name>"},
        {"<domain type='kvm'><name>a</name></domain>", "<uuid> is missing"},
        {"<domain type='kvm'><name>a</name><uuid>1-2</uuid></domain>",
         "\"1-2\""},
        {"<domain type='kvm'><name>a</name>"
         "<uuid>00000000-0000-0000-0000-000000000000</uuid></domain>",
         "not a UUID"},
        {"<domain type='kvm'><name>a</name>" UUID "<vcpu>0</vcpu></domain>",
         "<vcpu>"},
        {HEAD "</domain>", "<devices>"},
        {DOMAIN(""), "no disk"},
        {DOMAIN("<disk device='cdrom'><target dev='sda'/></disk>"), "no disk"},
        {DOMAIN("<disk type='file'/>"), "<target"},
        {DOMAIN("<disk type='file'><target dev='../x'/></disk>"), "<target"},
        {DOMAIN(FILE_DISK FILE_DISK), "target vda"},
        {DOMAIN(ISCSI("vda", "1") ISCSI("vdb", "1")), "vda and vdb"},
        {DOMAIN(ISCSI("vda", "16384")), "vda"},
        {DOMAIN("<disk type='network' device='lun'>" SOURCE(
             "1") "<target dev='sdb'/></disk>"),
         "sdb: device='lun'"},
        {DOMAIN("<disk type='network'>" SOURCE(
             "1") "<target dev='vdb'/><shareable/></disk>"),
         "vdb"},
        {DOMAIN("<disk type='network'><source protocol='iscsi' "
                "name='iqn.2026-01.a:b/1'/><target dev='vda'/></disk>"),
         "<host>"},
        {DOMAIN("<disk type='network'><source protocol='iscsi' "
                "name='iqn.2026-01.a:b/1'><host name='a'/><host port='1'/>"
                "</source><target dev='vda'/></disk>"),
         "vda"},
        {DOMAIN("<disk type='network'><source protocol='nbd'/>" SOURCE(
             "1") "<target dev='vda'/></disk>"),
         "several <source>"},
        {DOMAIN(FILE_DISK "</devices><devices>" ISCSI("vda", "1")),
         "several <devices>"},
        {DOMAIN("<disk type='network'><source protocol='iscsi'>"
                "<host name='a'/></source><target dev='vda'/></disk>"),
         "vda"},
        {DOMAIN("<disk type='volume'><source pool='p' volume='v' "
                "mode='direct'/><target dev='vda'/></disk>"),
         "mode='direct'"},
        {"<!DOCTYPE domain [<!ENTITY a 'b'>]>" DOMAIN(FILE_DISK), "DOCTYPE"},
        {"<!DOCTYPE d [<!ENTITY a SYSTEM 'file:///etc/passwd'>]>"
         "<domain type='&a;'/>",
         ""},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        qm_domxml *d = (void *) 1;
        g_autoptr(GError) error = NULL;

        assert_false(qm__domxml_parse(cases[i].xml, &d, &error));
        assert_ptr_equal(d, (void *) 1);
        if (!g_error_matches(error, QM_ERROR, QM_ERROR_INVALID) ||
            strstr(error->message, cases[i].says) == NULL)
            fail_msg("%s: expected \"%s\", got: %s", cases[i].xml,
                     cases[i].says, error->message);
    }
}

static void
test_accepted(void **state)
{
    static const char *const cases[] = {
        DOMAIN(FILE_DISK "<hostdev mode='subsystem' type='usb'/>"),
        DOMAIN("<disk type='file'><target dev='vda'/><shareable/></disk>"),
        DOMAIN(ISCSI("vda", "1") ISCSI("vdb", "2")),
        /* A CD that QEMU reads by itself: nobody writes it. */
        DOMAIN(FILE_DISK "<disk type='network' device='cdrom'>" SOURCE(
            "9") "<target dev='sda'/></disk>"),
        "<!-- mine --> <domain xmlns:q='http://libvirt.org/schemas/domain/qemu/"
        "1.0' type='kvm'><name>a</name>" UUID "<memory>1</memory><devices>"
        "<!-- <disk/> -->" FILE_DISK "</devices><q:commandline/></domain>",
    };

    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        g_autoptr(qm_domxml) d = NULL;

        CHECK_OK(qm__domxml_parse(cases[i], &d, &err));
        assert_true(d->n_disks > 0);
    }
}

#define INVTSC(policy)                                                         \
    "<cpu mode='host-model'><feature policy='require' name='ssse3'/>"          \
    "<feature policy='" policy "' name='invtsc'/></cpu>"
#define HYPERV(mode, features)                                                 \
    "<features><hyperv mode='" mode "'>" features "</hyperv></features>"
#define REENLIGHTEN(state) "<reenlightenment state='" state "'/>"
#define TSC                "<clock><timer name='tsc' frequency='2600000000'/></clock>"
#define TEAMING            "<teaming type='transient' persistent='ua-net'/>"
#define PLAIN              "<devices>" FILE_DISK "</devices></domain>"

/* Started anywhere, but never with its memory. */
static void
test_bound(void **state)
{
    static const struct {
        const char *xml, *why; /* NULL: it can be saved */
    } cases[] = {
        {DOMAIN(FILE_DISK), NULL},
        {DOMAIN(FILE_DISK "<hostdev mode='subsystem' type='usb'/>"), NULL},
        {DOMAIN(FILE_DISK "<hostdev mode='subsystem' type='pci'/>"), "'pci'"},
        {DOMAIN(FILE_DISK "<hostdev mode='subsystem' type='mdev'/>"), "'mdev'"},
        {DOMAIN(FILE_DISK "<interface type='hostdev'/>"), "'hostdev'"},
        {DOMAIN(FILE_DISK "<interface type='hostdev'>" TEAMING "</interface>"),
         NULL},
        {DOMAIN(FILE_DISK "<hostdev type='pci'>" TEAMING "</hostdev>"), NULL},
        {DOMAIN(FILE_DISK "<controller type='nvme'/>"), "NVMe"},
        {DOMAIN("<disk type='file'><source file='/a'/>"
                "<target dev='nvme0n1' bus='nvme'/></disk>"),
         "NVMe"},
        {DOMAIN(FILE_DISK "<interface type='vdpa'/>"), "'vdpa'"},
        {DOMAIN(FILE_DISK "<interface type='bridge'/>"), NULL},
        {DOMAIN(FILE_DISK "<filesystem type='mount'/>"), "<filesystem>"},
        {DOMAIN(FILE_DISK "<tpm><backend type='passthrough'/></tpm>"), "TPM"},
        {DOMAIN(FILE_DISK "<tpm><backend type='emulator'/></tpm>"), NULL},
        {DOMAIN(FILE_DISK "<shmem name='a'/>"), "<shmem>"},
        {DOMAIN(FILE_DISK "<shmem name='a' role='master'/>"), NULL},
        {DOMAIN("<disk type='file'><source file='/a'/><target dev='vda'/>"
                "<transient/></disk>"),
         "<transient/>"},
        {DOMAIN(FILE_DISK "<video><model type='virtio'><acceleration "
                          "accel3d='yes'/></model></video>"),
         "accel3d"},
        {DOMAIN(FILE_DISK "<video><model type='virtio'><acceleration "
                          "accel3d='no'/></model></video>"),
         NULL},
        {DOMAIN("<disk type='nvme'><source type='pci'/><target dev='vda'/>"
                "</disk>"),
         "'nvme'"},
        {DOMAIN("<disk type='vhostuser'><source type='unix'/>"
                "<target dev='vda'/></disk>"),
         "'vhostuser'"},
        {HEAD "<launchSecurity type='sev'/><devices>" FILE_DISK
              "</devices></domain>",
         "encrypts"},
        {HEAD HYPERV("custom", "<relaxed state='on'/>") PLAIN, NULL},
        {HEAD HYPERV("custom", REENLIGHTEN("on")) PLAIN, "reenlightenment"},
        {HEAD HYPERV("custom", REENLIGHTEN("on")) TSC PLAIN, NULL},
        {HEAD HYPERV("host-model", "") PLAIN, "reenlightenment"},
        {HEAD HYPERV("host-model", REENLIGHTEN("off")) PLAIN, NULL},
        {HEAD HYPERV("passthrough", "") TSC PLAIN, "passthrough"},
        /* As SAP HANA wants it. */
        {HEAD INVTSC("require") PLAIN, "invtsc"},
        {HEAD "<cpu><feature name='invtsc'/></cpu>" PLAIN, "invtsc"},
        {HEAD INVTSC("disable") PLAIN, NULL},
        {HEAD INVTSC("require") "<clock><timer name='hpet'/></clock>" PLAIN,
         "frequency"},
        {HEAD INVTSC("require") "<clock><timer name='hpet'/><timer name='tsc' "
                                "frequency='2600000000'/></clock>" PLAIN,
         NULL},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        g_autoptr(qm_domxml) d = NULL;

        CHECK_OK(qm__domxml_parse(cases[i].xml, &d, &err));
        if (cases[i].why == NULL)
            assert_null(d->bound);
        else
            assert_non_null(strstr(d->bound, cases[i].why));
        assert_int_equal(d->teamed, strstr(cases[i].xml, TEAMING) != NULL);
        assert_int_equal(qm__domxml_why_unsaved(d) != NULL,
                         d->teamed || cases[i].why != NULL);
        if (d->teamed || strstr(cases[i].xml, "type='pci'") != NULL)
            assert_true(d->teardown > 0);
    }
}

static void
test_uuids_as_people_write_them(void **state)
{
    static const char *const texts[] = {
        "aaaaaaaa-bbbb-4ccc-8ddd-eeeeeeeeeeee",
        "aaaaaaaabbbb4ccc8dddeeeeeeeeeeee",
        " AAAAAAAA-BBBB-4CCC-8DDD-EEEEEEEEEEEE\n",
    };
    static const char *const bad[] = {"aaaaaaaabbbb4ccc8dddeeeeeeeeeee",
                                      "aaaaaaaabbbb4ccc8dddeeeeeeeeeeeef",
                                      "gaaaaaaabbbb4ccc8dddeeeeeeeeeeee"};
    static const char head[] =
        "<domain type='kvm'><name>a</name><uuid>%s"
        "</uuid><memory>1</memory><devices>" FILE_DISK "</devices></domain>";

    for (size_t i = 0; i < G_N_ELEMENTS(texts); i++) {
        g_autofree char *xml = g_strdup_printf(head, texts[i]);
        g_autoptr(qm_domxml) d = NULL;

        CHECK_OK(qm__domxml_parse(xml, &d, &err));
        assert_int_equal(d->uuid[0], 0xaa);
        assert_int_equal(d->uuid[6], 0x4c);
        assert_int_equal(d->uuid[15], 0xee);
    }
    for (size_t i = 0; i < G_N_ELEMENTS(bad); i++) {
        g_autofree char *xml = g_strdup_printf(head, bad[i]);
        g_autoptr(qm_domxml) d = NULL;

        CHECK_FAILS(qm__domxml_parse(xml, &d, &err), QM_ERROR_INVALID);
    }
}

static void
test_too_long(void **state)
{
    g_autofree char *space = g_strnfill(QM_XML_MAX, ' ');
    g_autofree char *xml = g_strconcat(DOMAIN(FILE_DISK), space, NULL);
    g_autofree char *deep = g_strnfill(QM_XML_MAX - 1, '<');
    g_autoptr(qm_domxml) d = NULL;

    CHECK_FAILS(qm__domxml_parse(xml, &d, &err), QM_ERROR_INVALID);
    xml[QM_XML_MAX] = '\0';
    CHECK_OK(qm__domxml_parse(xml, &d, &err));
    g_clear_pointer(&d, qm__domxml_free);
    CHECK_FAILS(qm__domxml_parse(deep, &d, &err), QM_ERROR_INVALID);
}

/* Only of these QEMU reads nothing when it opens them. */
static void
test_plain(void **state)
{
#define DISK(inside, source)                                                   \
    "<disk type='network'>" inside                                             \
    "<source protocol='iscsi' name='iqn.2026-01.org.example:a/1'>"             \
    "<host name='192.0.2.1'/>" source "</source><target dev='vda'/></disk>"
    static const struct {
        const char *disk;
        bool plain;
    } cases[] = {
        {DISK("", ""), true},
        {DISK("<driver name='qemu'/>", ""), true},
        {DISK("<driver name='qemu' type='raw'/>", ""), true},
        {DISK("<driver name='qemu' type='qcow2'/>", ""), false},
        {DISK("<encryption format='luks'/>", ""), false},
        {DISK("", "<encryption format='luks'/>"), false},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        g_autofree char *xml =
            g_strconcat("<domain type='kvm'><name>a</name>"
                        "<uuid>aaaaaaaa-bbbb-4ccc-8ddd-eeeeeeeeeeee</uuid>"
                        "<memory>1024</memory><devices>",
                        cases[i].disk, "</devices></domain>", NULL);
        g_autoptr(qm_domxml) d = NULL;

        CHECK_OK(qm__domxml_parse(xml, &d, &err));
        assert_int_equal(d->plain_disks, cases[i].plain);
    }
}

/* Those that a host attaches for this VM alone, as far as the XML tells. */
static void
devices_are_found(void **state)
{
    g_autoptr(qm_domxml) d = NULL;

    CHECK_OK(qm__domxml_parse(
        "<domain type='kvm'><name>a</name>"
        "<uuid>6695eb01-f6a4-8304-79aa-97f2502e193f</uuid>"
        "<memory>1</memory><devices>"
        "<disk type='block'><source dev='/dev/a'/><target dev='vda'/></disk>"
        "<disk type='block'><source dev='/dev/b'/><target dev='vdb'/>"
        "<readonly/></disk>"
        "<disk type='block'><source dev='/dev/c'/><target dev='vdc'/>"
        "<shareable/></disk>"
        "<disk type='file'><source file='/d'/><target dev='vdd'/></disk>"
        "<disk type='block' device='cdrom'><source dev='/dev/sr0'/>"
        "<target dev='sda'/></disk>"
        "</devices></domain>",
        &d, &err));
    assert_int_equal(d->devices->len, 1);
    assert_string_equal(((qm_disk *) d->devices->pdata[0])->target, "vda");
    assert_string_equal(((qm_disk *) d->devices->pdata[0])->path, "/dev/a");
    assert_int_equal(d->disks->len, 0);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(devices_are_found),
        cmocka_unit_test(test_whole),
        cmocka_unit_test(test_logins),
        cmocka_unit_test(test_several_hosts),
        cmocka_unit_test(test_memory_units),
        cmocka_unit_test(test_refused),
        cmocka_unit_test(test_accepted),
        cmocka_unit_test(test_plain),
        cmocka_unit_test(test_too_long),
        cmocka_unit_test(test_bound),
        cmocka_unit_test(test_uuids_as_people_write_them),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
