/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What a scratch domain keeps of a definition, and pinning the machine type.
 * cluster/verify and cluster/rehearsals give such domains to libvirt.
 */
#include "config.h"
#include <string.h>
#include <quickmig/names.h>
#include "domain/disks.h"
#include "domain/edit/machine-type.h"
#include "domain/scratch/scratch.h"
#include "unit.h"
#include "vault/vm-disks.h"

#define UUID       "20f401fb-b88f-41c7-9b9b-a5dfac7b1db0"
#define DEVICES(x) "<devices>" x "</devices>"
#define ARGS(a, b)                                                             \
    "<q:commandline><q:arg value='" a "'/><q:arg value='" b                    \
    "'/></q:commandline>"
#define PCI "<source><address bus='0x03' slot='0x00' function='0x1'/></source>"

#pragma GCC diagnostic ignored "-Wmissing-field-initializers"

/* "OWN" marks what belongs to the VM. */
static const struct {
    const char *xml;
    qm_check_kind check;
    const char *subject, *inspected, *unchecked, *kept;
} cases[] = {
    {"<metadata><a>OWN</a></metadata><sysinfo><system><entry name='uuid'>" UUID
     "</entry></system></sysinfo>"},
    {"<os><kernel>/OWN &amp; x</kernel></os>", QM_CHECK_COPY, "/OWN & x", NULL,
     NULL, "<kernel>/d&amp;/file-1<"},
    {"<os><varstore template='/t' path='/OWN'/></os>", 0, NULL, NULL, NULL,
     "/t"},
    {"<os><initrd>/OWN</initrd></os>", QM_CHECK_SIZE, "/OWN"},
    {"<os><loader type='pflash'>/OWN</loader></os>", QM_CHECK_COPY, "/OWN"},
    {"<os><loader type='pflash' readonly='yes'>/code</loader></os>", 0, NULL,
     NULL, NULL, "/code"},
    {"<sysinfo type='fwcfg'><entry name='a' file='/OWN'/></sysinfo>",
     QM_CHECK_COPY, "/OWN", NULL, NULL, "file=\"/d&amp;/file-1\""},
    {"<memoryBacking><hugepages>OWN</hugepages></memoryBacking>", 0, NULL,
     "huge pages"},
    {"<memoryBacking><locked>OWN</locked></memoryBacking>", 0, NULL,
     "preallocated memory"},
    {DEVICES(
         "<memory model='nvdimm'><source><path>/OWN</path></source></memory>"),
     QM_CHECK_EXISTS, "/OWN", "memory device /OWN"},
    {DEVICES("<disk type='dir'><source dir='/OWN'/></disk>"), QM_CHECK_EXISTS,
     "/OWN", "disk /OWN"},
    {DEVICES("<hostdev type='pci' OWN=''>" PCI "</hostdev>"), QM_CHECK_PCI,
     ":0x03:0x00:0x1", "PCI device :0x03:0x00:0x1"},
    {DEVICES("<interface type='hostdev' OWN=''>" PCI "</interface>"),
     QM_CHECK_PCI, ":0x03:0x00:0x1", "PCI device :0x03:0x00:0x1"},
    {DEVICES("<hostdev type='scsi_host' OWN=''/>"), 0, NULL, NULL,
     "the device hostdev"},
    {DEVICES("<interface type='bridge'><mac address='OWN'/><target dev='tOWN'/>"
             "<virtualport type='openvswitch'><parameters interfaceid='OWN'/>"
             "</virtualport><link state='up'/></interface>"),
     QM_CHECK_NO_LINK, "tOWN", NULL, NULL, "<link state=\"down\"/>"},
    {DEVICES("<interface type='network' OWN=''><source network='vfs'/>"
             "</interface>"),
     0, NULL, "network vfs"},
    {DEVICES("<interface type='direct'><source dev='OWN' mode='passthrough'/>"
             "</interface>"),
     QM_CHECK_LINK, "OWN", "network device OWN"},
    {DEVICES("<interface type='ethernet'><script path='/OWN'/></interface>"),
     QM_CHECK_EXISTS, "/OWN", "network interface /OWN"},
    {DEVICES("<serial type='pty'><log file='/OWN'/></serial>"),
     QM_CHECK_CREATABLE, "/OWN", NULL, NULL, "pty"},
    {DEVICES("<console type='file'><source path='/OWN'/></console>"),
     QM_CHECK_CREATABLE, "/OWN", NULL, NULL, "null"},
    {DEVICES("<channel type='unix'><source mode='bind' path='/OWN'/>"
             "<target type='virtio'/></channel>"),
     QM_CHECK_CREATABLE, "/OWN", NULL, NULL, "unix"},
    {DEVICES("<channel type='unix'><source mode='bind' "
             "path='/run/libvirt/qemu/channel/1-OWN/a'/></channel>")},
    {DEVICES("<serial type='tcp'><source mode='bind' host='OWN' service='23'/>"
             "</serial>"),
     QM_CHECK_PORT, "23 OWN"},
    {DEVICES("<serial type='pipe'><source path='/OWN'/></serial>"), 0, NULL,
     NULL, "a character device of type pipe"},
    {DEVICES("<graphics type='vnc' port='5901'><listen address='OWN'/>"
             "</graphics>"),
     QM_CHECK_PORT, "5901 OWN", NULL, NULL, "<listen type=\"none\"/>"},
    {DEVICES(
         "<graphics type='spice' port='5901' autoport='yes' listen='OWN'/>"),
     QM_CHECK_PORT, "0 OWN"},
    {DEVICES("<tpm><backend type='emulator' persistent_state='OWN'>"
             "<source path='/OWN'/></backend></tpm>"),
     0, NULL, NULL, NULL, "emulator"},
    {DEVICES("<lease><target path='/OWN'/></lease>"), QM_CHECK_EXISTS, "/OWN",
     "lease /OWN"},
    {DEVICES("<vsock><cid address='OWN'/></vsock>"), 0, NULL, NULL, NULL,
     "auto=\"yes\""},
    {DEVICES("<pstore><path>/OWN</path></pstore>"), 0, NULL, NULL,
     "the device pstore"},
    {ARGS("-drive", "file=/OWN"), 0, NULL, NULL, "the QEMU argument -drive"},
    {ARGS("-device", "vfio-pci,host=OWN"), 0, NULL, NULL,
     "the QEMU argument -device"},
    {ARGS("-object", "memory-backend-ram,id=OWN,prealloc=on"), 0, NULL, NULL,
     "the QEMU argument -object"},
    {ARGS("-cpu", "host,+x"), 0, NULL, NULL, NULL, "host,+x"},
};

static void
assert_text(const char *got, const char *expected, const char *xml)
{
    if (g_strcmp0(got, expected) != 0)
        fail_msg("%s: \"%s\", not \"%s\"", xml, got != NULL ? got : "",
                 expected != NULL ? expected : "");
}

static void
nothing_of_the_vm_remains(void **state)
{
    static const char *const exclusive[] = {"vfs", NULL};
    static const qm_scratch_host host = {"/d&", exclusive, false};

    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        g_autofree char *xml = g_strconcat(
            "<domain xmlns:q='q:'><name>OWN</name><uuid>" UUID "</uuid>",
            cases[i].xml, "</domain>", NULL);
        g_autoptr(qm_scratch) s = NULL;
        g_autofree char *text = NULL;
        const qm_scratch_check *check;

        CHECK_OK(qm__scratch_new(xml, &host, &s, &err));
        text = qm__scratch_text(s);
        if (strstr(text, "OWN") != NULL || strstr(text, UUID) != NULL ||
            (cases[i].kept != NULL && strstr(text, cases[i].kept) == NULL))
            fail_msg("%s became %s", cases[i].xml, text);
        check = s->checks->len > 0 ? s->checks->pdata[0] : NULL;
        assert_text(check != NULL ? check->subject : NULL, cases[i].subject,
                    xml);
        assert_int_equal(check != NULL ? check->kind : 0, cases[i].check);
        assert_text(s->inspected->len > 0 ? s->inspected->pdata[0] : NULL,
                    cases[i].inspected, xml);
        assert_text(s->unchecked, cases[i].unchecked, xml);
    }
}

static void
a_probe_has_only_network_disks(void **state)
{
    static const char xml[] =
        "<domain type='kvm'><name>OWN</name><os><type arch='s390x' "
        "machine='OWN'>hvm</type><kernel>/OWN</kernel></os><devices>"
        "<emulator>/qemu</emulator><disk type='file'><source file='/OWN'/>"
        "<target dev='vda'/><backingStore type='network'><format type='qcow2'/>"
        "<source protocol='gluster' name='v/base'><host name='g1'/>"
        "<host name='g2'/></source></backingStore></disk>"
        "<disk type='network'><auth username='me'><secret uuid='key'/></auth>"
        "<source protocol='rbd' name='p/i'><encryption format='OWN'/></source>"
        "<target dev='sda' bus='sata'/></disk>"
        "<disk type='network' device='cdrom'><target dev='sdb'/>"
        "<source protocol='http' name='OWN'/></disk>"
        "<disk type='network'><readonly/><target dev='vdb'/>"
        "<source protocol='nbd' name='data'/></disk>"
        "<disk type='file' device='cdrom'><target dev='sdc'/>"
        "<source file='/ejected'/></disk></devices></domain>";
    static const char *const kept[] = {"s390x",   "/qemu", "v/base",  "\"g2\"",
                                       "\"key\"", "p/i",   "\"data\""};
    g_autoptr(GPtrArray) layers = NULL;
    g_autofree char *text = NULL;
    g_auto(GStrv) disks = NULL;

    CHECK_OK(qm__vm_disks(xml, NULL, QM_DISKS_READ_ONLY, &layers, &err));
    assert_int_equal(layers->len, 4);
    assert_null(((qm_disk *) layers->pdata[0])->element);
    g_ptr_array_remove_index(layers, 0);
    CHECK_OK(qm__scratch_for_probe(xml, layers, &text, &err));
    assert_null(strstr(text, "OWN"));
    for (size_t i = 0; i < G_N_ELEMENTS(kept); i++)
        if (strstr(text, kept[i]) == NULL)
            fail_msg("no %s in %s", kept[i], text);
    disks = g_strsplit(text, "<disk ", -1);
    assert_int_equal(g_strv_length(disks), 4);
    for (char **disk = disks + 1; *disk != NULL; disk++)
        if (strstr(*disk, "<readonly/>") == NULL ||
            strstr(*disk, "<driver type=\"raw\"/>") == NULL ||
            strstr(*disk, "<backingStore/>") == NULL)
            fail_msg("%s", *disk);
}

static void
identities_are_recognized(void **state)
{
    uint8_t one[QM_UUID_LEN], other[QM_UUID_LEN];

    qm__scratch_uuid(QM_SCRATCH_REHEARSAL, one);
    qm__scratch_uuid(QM_SCRATCH_VALIDATION, other);
    assert_true(qm__is_scratch(one) && qm__is_scratch(other));
    assert_memory_not_equal(one, other, QM_UUID_LEN);
    one[10] ^= 1;
    assert_false(qm__is_scratch(one));
}

static void
pinning_keeps_the_text(void **state)
{
    static const char *const pairs[][2] = {
        {"<d><!-- machine='q35' --><os>\r\n<type  machine = \"q35\">hvm</type>"
         "</os></d>",
         "<d><!-- machine='q35' --><os>\r\n<type  machine = \"pc-7\">hvm</type>"
         "</os></d>"},
        {"<d><m><type>ä</type></m><os><type>hvm</type></os></d>",
         "<d><m><type>ä</type></m><os><type "
         "machine='pc-7'>hvm</type></os></d>"},
        {"<d><os><type machine='q&#51;5'/></os></d>",
         "<d><os><type machine='pc-7'/></os></d>"},
        {"<d><os><type machine='pc-7'>hvm</type></os></d>", NULL},
        {"<d><type>hvm</type></d>", NULL},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(pairs); i++) {
        g_autofree char *got = qm__machine_type_set(pairs[i][0], "pc-7");

        assert_text(got, pairs[i][1], pairs[i][0]);
    }
}

static void
a_varstore_gets_the_stand_in(void **state)
{
    const qm_scratch_host host = {.dir = "/d"};
    g_autoptr(qm_scratch) scratch = NULL;
    g_autofree char *text = NULL;

    CHECK_OK(
        qm__scratch_new("<domain><os><varstore path='/OWN'/></os></domain>",
                        &host, &scratch, &err));
    qm__scratch_set_nvram(scratch, "/d/copy");
    text = qm__scratch_text(scratch);
    assert_non_null(strstr(text, "<varstore path=\"/d/copy\"/>"));
    assert_null(strstr(text, "<nvram"));
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(nothing_of_the_vm_remains),
        cmocka_unit_test(a_varstore_gets_the_stand_in),
        cmocka_unit_test(a_probe_has_only_network_disks),
        cmocka_unit_test(identities_are_recognized),
        cmocka_unit_test(pinning_keeps_the_text),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
