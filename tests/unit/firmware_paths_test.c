/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Where a VM's UEFI variables and its TPM's state are, as libvirt has it.
 */
#include "config.h"
#include <stdlib.h>
#include "domain/firmware.h"
#include "unit.h"

#define ID          "11111111-2222-3333-4444-aaaaaaaaaaaa"
#define TPM(inside) "<tpm model='tpm-crb'>" inside "</tpm>"

static const struct {
    const char *os, *devices, *nvram, *tpm;
} cases[] = {
    {"", "", NULL, NULL},
    {"<os><loader type='rom'>/bios</loader></os>", "", NULL, NULL},
    {"<os><nvram template='/t'> /srv/web.fd\n</nvram></os>", "", "/srv/web.fd",
     NULL},
    {"<os><nvram type='file'><source file='/srv/v'/></nvram></os>", "",
     "/srv/v", NULL},
    {"<os><nvram type='network'><source protocol='iscsi'/></nvram></os>", "",
     NULL, NULL},
    {"<os firmware='efi'/>", "", "/lib/qemu/nvram/web_VARS.fd", NULL},
    {"<os firmware='efi'><loader stateless='yes'/></os>", "", NULL, NULL},
    {"<os firmware='efi'><nvram format='qcow2'/></os>", "",
     "/lib/qemu/nvram/web_VARS.qcow2", NULL},
    {"<os><loader readonly='yes' type='pflash'>/code</loader></os>", "",
     "/lib/qemu/nvram/web_VARS.fd", NULL},
    {"<os firmware='efi'><varstore path='/srv/v'/></os>", "", "/srv/v", NULL},
    {"<os><varstore/></os>", "", "/lib/qemu/varstore/web.json", NULL},
    {"<os><nvram>relative</nvram></os>", "", "/lib/qemu/nvram/web_VARS.fd",
     NULL},
    {"", TPM("<backend type='emulator' version='2.0'/>"), NULL,
     "/lib/swtpm/" ID "/tpm2/tpm2-00.permall"},
    {"", TPM("<backend type='emulator' version='1.2'/>"), NULL,
     "/lib/swtpm/" ID "/tpm1.2/tpm-00.permall"},
    /* libvirt's choice, where nothing is said. */
    {"<os><type arch='x86_64'>hvm</type></os>",
     "<tpm><backend type='emulator'/></tpm>", NULL,
     "/lib/swtpm/" ID "/tpm1.2/tpm-00.permall"},
    {"<os><type arch='i686'>hvm</type></os>",
     "<tpm model='tpm-tis'><backend type='emulator'/></tpm>", NULL,
     "/lib/swtpm/" ID "/tpm1.2/tpm-00.permall"},
    {"<os><type arch='aarch64'>hvm</type></os>",
     "<tpm model='tpm-tis'><backend type='emulator'/></tpm>", NULL,
     "/lib/swtpm/" ID "/tpm2/tpm2-00.permall"},
    {"", TPM("<backend type='emulator'/>"), NULL,
     "/lib/swtpm/" ID "/tpm2/tpm2-00.permall"},
    {"", TPM("<backend type='passthrough'/>"), NULL, NULL},
    {"", TPM("<backend type='external'/>"), NULL, NULL},
    {"",
     TPM("<backend type='emulator'><source type='dir' "
         "path='/srv/tpm'/></backend>"),
     NULL, "/srv/tpm/tpm2-00.permall"},
    {"",
     TPM("<backend type='emulator'><source type='file' "
         "path='/srv/tpm'/></backend>"),
     NULL, NULL},
};

static void
paths_are_those_of_libvirt(void **state)
{
    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        g_autofree char *xml = g_strdup_printf(
            "<domain><name>web</name><uuid>%s</uuid>%s<devices>%s</devices>"
            "</domain>",
            ID, cases[i].os, cases[i].devices);
        qm_firmware f;

        CHECK_OK(qm__firmware_parse(xml, &f, &err));
        if (g_strcmp0(f.nvram, cases[i].nvram) != 0 ||
            g_strcmp0(f.tpm, cases[i].tpm) != 0)
            fail_msg("%s%s: %s, %s", cases[i].os, cases[i].devices, f.nvram,
                     f.tpm);
        qm__firmware_clear(&f);
    }
}

/* As people write them; libvirt's directory has the usual form. */
static void
any_uuid_will_do(void **state)
{
    static const char *const texts[] = {"11111111222233334444AAAAAAAAAAAA",
                                        " " ID "\n"};

    for (size_t i = 0; i < G_N_ELEMENTS(texts); i++) {
        g_autofree char *xml = g_strdup_printf(
            "<domain><uuid>%s</uuid><devices>%s</devices></domain>", texts[i],
            TPM("<backend type='emulator' version='2.0'/>"));
        qm_firmware f;

        CHECK_OK(qm__firmware_parse(xml, &f, &err));
        assert_string_equal(f.tpm, "/lib/swtpm/" ID "/tpm2/tpm2-00.permall");
        qm__firmware_clear(&f);
    }
}

static void
no_name_leads_out_of_the_directory(void **state)
{
    qm_firmware f;

    CHECK_OK(
        qm__firmware_parse("<domain><name>../../etc/x</name>"
                           "<uuid>../../../../../../../../../../etc/x</uuid>"
                           "<os firmware='efi'/><devices><tpm><backend "
                           "type='emulator'/></tpm></devices></domain>",
                           &f, &err));
    assert_null(f.nvram);
    assert_null(f.tpm);
    CHECK_FAILS(qm__firmware_parse("no XML", &f, &err), QM_ERROR_CORRUPT);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(paths_are_those_of_libvirt),
        cmocka_unit_test(any_uuid_will_do),
        cmocka_unit_test(no_name_leads_out_of_the_directory),
    };

    (void) setenv("QM_LIBVIRT_DIR", "/lib", 1);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
