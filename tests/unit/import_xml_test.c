/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig import: what virt-v2v prints becomes a VM that can be here.
 */
#include "config.h"
#include <string.h>
#include "domain/edit/import-xml.h"
#include "unit.h"

#define SAID(nics)                                                             \
    "Source guest information (--print-source option):\n\n"                    \
    "    source name: web\nhypervisor type: vmware\n"                          \
    "         memory: 268435456 (bytes)\n       nr vCPUs: 2\n"                 \
    "disks:\n\t0 [scsi]\nremovable media:\n\nNICs:\n" nics "\n\n"

static const char *const networks[] = {"guests", NULL};
static const char *const map[] = {"lan=br0", "VM Network=guests", NULL};

static char *
fit(const char *xml, bool kvm)
{
    const qm_import_host here = {.kvm = kvm, .networks = networks, .map = map};
    char *made = NULL;

    CHECK_OK(qm__import_fit(xml, &here, &made, &err));
    return made;
}

static void
has(const char *xml, const char *what)
{
    if (strstr(xml, what) == NULL)
        fail_msg("no %s in %s", what, xml);
}

static void
test_guess(void **state)
{
    g_autofree char *xml = qm__import_guess(
        SAID("\tBridge \"lan\" mac: 52:54:00:01:02:03 [vmxnet3]\n"
             "\tNetwork \"VM Network\"\n\tBridge \"a \"b\" & c\""),
        "a<b");
    g_autofree char *made = fit(xml, true);

    has(xml, "<name>a&lt;b</name>");
    has(xml, "<memory unit='KiB'>262144</memory><vcpu>2</vcpu>");
    has(made, "<interface type=\"bridge\"><source bridge=\"br0\"/>");
    has(made, "<interface type=\"network\"><source network=\"guests\"/>");
    has(made, "<source bridge=\"a &quot;b&quot; &amp; c\"/>");
}

/* A host without that device refuses to start the VM. */
static void
test_vsock(void **state)
{
    static const char xml[] = "<domain type='kvm'><devices><vsock "
                              "model='virtio'/><console/></devices></domain>";

    for (int i = 0; i < 2; i++) {
        const qm_import_host here = {.vsock = i == 1, .networks = networks};
        g_autofree char *made = NULL;

        CHECK_OK(qm__import_fit(xml, &here, &made, &err));
        assert_int_equal(strstr(made, "<vsock") != NULL, i == 1);
        has(made, "<console/>");
    }
}

/* Another virt-v2v may say other things. */
static void
test_guess_nothing(void **state)
{
    static const char *const said[] = {"", SAID(""), "\nNICs:\n",
                                       "\nNICs:\nBridge \"", "memory: much"};

    for (size_t i = 0; i < G_N_ELEMENTS(said); i++) {
        g_autofree char *xml = qm__import_guess(said[i], "vm1");
        g_autofree char *made = fit(xml, true);

        has(made, "<vcpu>");
        assert_null(strstr(made, "<interface"));
    }
}

static void
test_fit(void **state)
{
    static const char xml[] =
        "<domain type='kvm'><name>vm1</name><devices>"
        "<interface type='network'><source network='lan'/></interface>"
        "<interface type='network'><source network='other'/></interface>"
        "<interface type='user'/><graphics type='sdl'/></devices></domain>";
    g_autofree char *emulated = fit(xml, false);
    g_autofree char *fast = fit(xml, true);
    g_autofree char *again = fit(fast, true);

    has(emulated, "<domain type=\"qemu\">");
    has(fast, "<domain type=\"kvm\">");
    has(fast, "<uuid>");
    has(fast, "<graphics type=\"vnc\" autoport=\"yes\"/>");
    has(fast, "<interface type=\"bridge\"><source bridge=\"br0\"/>");
    has(fast, "<interface type=\"network\"><source network=\"other\"/>");
    assert_string_equal(again, fast);
}

static void
test_no_xml(void **state)
{
    const qm_import_host here = {.networks = networks};
    char *made = NULL;

    CHECK_FAILS(qm__import_fit("<domain", &here, &made, &err),
                QM_ERROR_CORRUPT);
    assert_null(made);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_guess),         cmocka_unit_test(test_vsock),
        cmocka_unit_test(test_guess_nothing), cmocka_unit_test(test_fit),
        cmocka_unit_test(test_no_xml),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
