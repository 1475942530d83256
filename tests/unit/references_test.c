/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What a domain XML refers to, and whether this host has it.  libvirt's own
 * objects are covered by cluster/references.
 */
#include "config.h"
#include <string.h>
#include "base/timeouts.h"
#include "pacemaker/carrier.h"
#include "rating/resolve.h"
#include "scratch_dir.h"

static const char *const kinds[QM_REF_KINDS] = {
    "path",   "file",   "directory", "pipe",    "device", "usb",
    "secret", "filter", "volume",    "network", "bridge", "link"};

static GPtrArray *
references_of(const char *devices)
{
    g_autofree char *xml =
        g_str_has_prefix(devices, "<os>") || g_str_has_prefix(devices, "<meta")
            ? g_strdup_printf("<domain>%s</domain>", devices)
            : g_strdup_printf("<domain><devices>%s</devices></domain>",
                              devices);
    GPtrArray *references = qm__references_new();

    CHECK_OK(qm__references_of_domain(xml, references, &err));
    return references;
}

static char *
describe(const GPtrArray *references)
{
    GString *text = g_string_new(NULL);

    for (guint i = 0; i < references->len; i++) {
        const qm_reference *r = references->pdata[i];

        g_string_append_printf(text, "%s%s %s%s%s%s", i > 0 ? "; " : "",
                               kinds[r->kind], r->name,
                               r->detail[0] != '\0' ? " " : "", r->detail,
                               r->flags & QM_REF_QCOW2 ? " (qcow2)" : "");
    }
    return g_string_free(text, FALSE);
}

static const char *const found[][2] = {
    {"<disk type='file'><driver type='qcow2'/><source file='/a'/></disk>",
     "path /a (qcow2)"},
    {"<disk type='file'><driver type='qcow2'/><source file='/a'/><backingStore "
     "type='block'><format type='qcow2'/><source dev='/b'/></backingStore>"
     "<mirror file='/m'><source file='/m'/></mirror></disk>",
     "path /a; path /b (qcow2)"},
    {"<disk type='file'><source file='/a'><encryption format='luks'><secret "
     "type='passphrase' uuid='U'/></encryption></source></disk>",
     "path /a; secret U"},
    {"<disk type='network'><auth username='u'><secret type='ceph' usage='c'/>"
     "</auth><source protocol='rbd' name='/p/i'><config file='/c'/></source>"
     "</disk>",
     "secret c; path /c"},
    {"<disk type='volume' device='cdrom'><source pool='p' volume='v'/></disk>",
     ""},
    {"<disk type='volume'><source pool='p' volume='v'/></disk>", "volume p v"},
    {"<disk type='file' device='cdrom'><source file='/iso'/></disk>", ""},
    {"<disk type='file'><source file='/a' startupPolicy='optional'/></disk>",
     ""},
    {"<disk type='block'><source dev='/d'><reservations managed='yes'><source "
     "type='unix' path='/pr' mode='client'/></reservations></source></disk>",
     "path /d"},
    {"<tpm><backend type='emulator'><encryption secret='T'/></backend></tpm>",
     "secret T"},
    {"<tpm><backend type='passthrough'><device path='/dev/tpm0'/></backend>"
     "</tpm>",
     "path /dev/tpm0"},
    {"<interface type='network'><source network='n' portgroup='g' bridge='b'/>"
     "<filterref filter='f'><parameter name='IP' value='/x'/></filterref>"
     "<rom file='/r'/><target dev='vnet0'/></interface>",
     "network n g; filter f; file /r"},
    {"<interface type='bridge'><source bridge='b'/><rom enabled='no' "
     "file='/r'/></interface><interface type='direct'><source dev='e'/>"
     "</interface><interface type='vdpa'><source dev='/dev/v'/></interface>"
     "<interface type='ethernet'><target dev='t' managed='no'/></interface>",
     "bridge b; link e; path /dev/v; link t"},
    {"<interface type='vhostuser'><source type='unix' path='/s/a' "
     "mode='server'/></interface><interface type='vhostuser'><source "
     "type='unix' path='/s/b' mode='client'/></interface>",
     "directory /s; path /s/b"},
    {"<filesystem><binary path='/v'/><source dir='/d'/><target dir='/guest'/>"
     "</filesystem>",
     "path /v; path /d"},
    {"<serial type='file'><source path='/l/s'/><log file='/m/s'/></serial>"
     "<serial type='dev'><source path='/dev/ttyS9'/></serial>"
     "<serial type='pipe'><source path='/p'/></serial>"
     "<console type='pty' tty='/dev/pts/3'><source path='/dev/pts/3'/>"
     "</console><channel type='unix'><source mode='bind' "
     "path='/var/lib/libvirt/qemu/channel/target/domain-1-a/x'/></channel>",
     "directory /l; directory /m; path /dev/ttyS9; pipe /p"},
    {"<channel type='unix'><source mode='connect' path='/s'><reconnect "
     "enabled='yes' timeout='1'/></source></channel>",
     ""},
    {"<rng><backend model='random'>/dev/hwrng</backend></rng>"
     "<graphics type='vnc' passwd='/SESAME'><listen type='network' "
     "network='n'/></graphics>",
     "path /dev/hwrng; network n"},
    {"<hostdev type='pci'><source><address bus='0x3' slot='0x1f' "
     "function='0x1'/></source><address type='pci' slot='4'/></hostdev>",
     "device PCI device 0000:03:1f.1 /sys/bus/pci/devices/0000:03:1f.1"},
    {"<hostdev type='usb'><source><vendor id='0x46d'/><product id='0xc52b'/>"
     "</source></hostdev><hostdev type='usb'><source><address bus='1' "
     "device='12'/></source></hostdev>",
     "usb USB device 046d:c52b 046d:c52b; device USB device 001/012 "
     "/dev/bus/usb/001/012"},
    {"<hostdev type='scsi'><source><adapter name='scsi_host3'/><address "
     "bus='0' target='1' unit='2'/></source></hostdev><hostdev type='mdev'>"
     "<source><address uuid='M'/></source></hostdev>",
     "device SCSI device 3:0:1:2 /sys/bus/scsi/devices/3:0:1:2; device "
     "mediated device M /sys/bus/mdev/devices/M"},
    {"<os><loader>/code</loader><nvram template='/vars'>/n/a</nvram>"
     "<kernel>/k</kernel><initrd>/i</initrd><cmdline>/SESAME</cmdline></os>",
     "file /code; file /vars; directory /n; file /k; file /i"},
    {"<os><nvram>/var/lib/libvirt/qemu/nvram/a</nvram></os>", ""},
    {"<metadata><a path='/SESAME'/></metadata><q:arg xmlns:q='urn:q' "
     "path='/SESAME'/><title>/SESAME</title>",
     ""},
    {"<future><source socket='/s'/></future>", "path /s"},
};

static void
each_kind_is_found(void **state)
{
    for (size_t i = 0; i < G_N_ELEMENTS(found); i++) {
        g_autoptr(GPtrArray) references = references_of(found[i][0]);
        g_autofree char *stored = qm__references_format(references);
        g_autoptr(GPtrArray) again = qm__references_parse(stored);
        g_autofree char *text = describe(again);

        assert_string_equal(text, found[i][1]);
    }
}

static void
odd_names_and_lines(void **state)
{
    g_autoptr(GPtrArray) references = qm__references_new();
    g_autoptr(GPtrArray) again = NULL;
    g_autofree char *line = NULL, *text = NULL;

    qm__references_add(references, QM_REF_PATH, 0, "/a\tb\nc\\ü", NULL, "x");
    line = qm__references_format(references);
    text = g_strconcat("99\t0\ta\tb\tc\nshort\n", line, NULL);
    again = qm__references_parse(text);
    assert_int_equal(again->len, 1);
    assert_string_equal(((qm_reference *) again->pdata[0])->name,
                        "/a\tb\nc\\ü");
}

/* Returns the state.  "@" stands for the scratch directory; @problem NULL:
 * none. */
static char *
resolve(const char *devices, const GPtrArray *carriers, const char *problem)
{
    g_autofree char *xml = in_scratch(devices);
    g_autofree char *wanted = in_scratch(problem != NULL ? problem : "");
    g_autoptr(GPtrArray) references = references_of(xml);
    g_autoptr(GPtrArray) none = g_ptr_array_new();
    g_autoptr(GHashTable) catalog = g_hash_table_new(g_str_hash, g_str_equal);
    g_auto(qm_resolver)
        resolver = {.catalog = catalog,
                    .carriers = carriers != NULL ? carriers : none,
                    .sysfs = scratch,
                    .deadline = qm__deadline_in(60 * QM_S)};
    GString *text = g_string_new(NULL);
    qm_resolution result;

    assert_int_equal(references->len, 1);
    assert_true(qm__resolve(&resolver, references->pdata[0], text, &result));
    assert_string_equal(result.problem != NULL ? result.problem : "", wanted);
    g_free(result.problem);
    resolver.deadline = qm__now() - 1;
    assert_false(qm__resolve(&resolver, references->pdata[0], text, &result));
    return g_string_free(text, FALSE);
}

static void
expect(const char *devices, const char *problem)
{
    g_free(resolve(devices, NULL, problem));
}

#define DISK(format)                                                           \
    "<disk type='file'><driver type='" format "'/><source file='@/top'/>"      \
    "<target dev='vda'/></disk>"

static void
backing_chains(void **state)
{
    expect(DISK("qcow2"), "disk vda: @/top does not exist here");
    sh("qemu-img create -q -f qcow2 base 1M && "
       "qemu-img create -q -f qcow2 -F qcow2 -b base middle && "
       "qemu-img create -q -f qcow2 -F qcow2 -b middle top");
    expect(DISK("qcow2"), NULL);
    sh("rm base");
    expect(DISK("qcow2"),
           "disk vda: backing chain: @/base does not exist here");
    expect(DISK("raw"), NULL); /* then the header is the guest's */
}

static void
storage_that_pacemaker_moves(void **state)
{
    qm_carrier mount = {.kind = QM_CARRIER_MOUNT, .what = scratch};
    g_autoptr(GPtrArray) carriers = g_ptr_array_new();

    g_ptr_array_add(carriers, &mount);
    g_free(resolve(DISK("raw"), carriers, NULL));
    mount.everywhere = true;
    g_free(
        resolve(DISK("raw"), carriers, "disk vda: @/top does not exist here"));
}

static void
devices_and_pipes(void **state)
{
    static const char pci[] = "<hostdev><source><address bus='3' slot='0'/>"
                              "</source></hostdev>";
    static const char usb[] = "<hostdev><source><vendor id='0x1'/><product "
                              "id='0xa'/></source></hostdev>";
    static const char fifo[] =
        "<serial type='pipe'><source path='@/p'/></serial>";

    sh("mkdir -p bus/usb/devices/1-1 bus/usb/devices/1-1:1.0 && "
       "cd bus/usb/devices/1-1 && echo 0001 >idVendor && echo 000b >idProduct");
    expect(pci, "hostdev: no PCI device 0000:03:00.0 here");
    expect(usb, "hostdev: no USB device 0001:000a here");
    expect(fifo, "serial: @/p does not exist here");
    sh("mkdir -p bus/pci/devices/0000:03:00.0 && mkfifo p.in p.out && "
       "echo 000a >bus/usb/devices/1-1/idProduct");
    expect(pci, NULL);
    expect(usb, NULL);
    expect(fifo, NULL);
}

static bool
changes(const char *devices, const char *command)
{
    g_autofree char *before = resolve(devices, NULL, NULL);
    g_autofree char *after = NULL;

    sh(command);
    after = resolve(devices, NULL, NULL);
    return strcmp(before, after) != 0;
}

/* Else a running guest would keep its rehearsals out of date. */
static void
state_ignores_what_guests_do(void **state)
{
    sh("touch top");
    assert_false(changes(DISK("raw"), "echo data >>top"));
    assert_true(changes(DISK("raw"), "cp top new && mv new top"));
    assert_true(changes("<os><kernel>@/top</kernel></os>", "echo data >>top"));
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_kind_is_found),
        cmocka_unit_test(odd_names_and_lines),
        IN_SCRATCH(backing_chains),
        IN_SCRATCH(storage_that_pacemaker_moves),
        IN_SCRATCH(devices_and_pipes),
        IN_SCRATCH(state_ignores_what_guests_do),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
