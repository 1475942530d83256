/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The doctor's checks of LUNs that hosts have attached: what this node does not
 * see, paths that are broken or not registered when they come back, one LUN for
 * two purposes, and disks that could be reserved.
 */
#include "config.h"
#include <string.h>
#include "unit.h"
#include "doctor/doctor.h"

#define WWN "/dev/disk/by-id/wwn-0x6001405"

/* "severity of subject: text", a line each, of what one check finds. */
static char *
found(const cli_patient *p, void (*run)(cli_examination *x))
{
    const cli_check check = {.name = "x", .run = run};
    g_autoptr(GPtrArray) findings =
        g_ptr_array_new_with_free_func(cli_finding_free);
    cli_examination x = {.patient = p, .check = &check, .findings = findings};
    GString *text = g_string_new(NULL);

    run(&x);
    for (guint i = 0; i < findings->len; i++) {
        const cli_finding *f = findings->pdata[i];

        assert_true(f->severity == CLI_INFO || f->mend != NULL);
        g_string_append_printf(text, "%s of %s: %s\n",
                               cli_severity_name(f->severity), f->subject,
                               f->text);
    }
    return g_string_free(text, FALSE);
}

static void
expect(const cli_patient *p, void (*run)(cli_examination *x), const char *text)
{
    g_autofree char *is = found(p, run);

    assert_string_equal(is, text);
}

static char *sda[] = {(char *) "sda", NULL};

static void
what_this_node_sees(void **state)
{
    GError absent = {QM_ERROR, QM_ERROR_NOT_FOUND, (char *) "it is not here"};
    GError volume = {QM_ERROR, QM_ERROR_UNSUPPORTED, (char *) "a volume"};
    qm_attached whole = {.name = (char *) WWN, .paths = sda};
    const struct {
        cli_attached_lun lun;
        const char *text;
    } cases[] = {
        {{.path = (char *) WWN, .at = &whole}, ""},
        {{.path = (char *) WWN, .error = &absent},
         "warning of web: disk vda: it is not here: the VM cannot run here\n"},
        /* Pacemaker brings it along */
        {{.path = (char *) "/dev/drbd0", .error = &absent}, ""},
        {{.path = (char *) "/dev/vg/web", .error = &volume}, ""},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        cli_attached_lun lun = cases[i].lun;
        g_autoptr(GPtrArray) all = g_ptr_array_new();
        cli_patient p = {.attached = all};

        lun.resource = (char *) "web";
        lun.what = (char *) "disk vda";
        g_ptr_array_add(all, &lun);
        expect(&p, cli_check_attached, cases[i].text);
    }
}

static void
paths(void **state)
{
    qm_attached map = {.name = (char *) WWN,
                       .map = (char *) "mpatha",
                       .paths = sda,
                       .broken = 1};
    cli_attached_lun lun = {.resource = (char *) "web",
                            .what = (char *) "disk vda",
                            .path = (char *) WWN,
                            .at = &map};
    g_autoptr(GPtrArray) all = g_ptr_array_new();
    cli_patient p = {.attached = all};

    g_ptr_array_add(all, &lun);
    expect(&p, cli_check_attached,
           "warning of web: disk vda: 1 of 2 paths to " WWN " are broken\n");
    map.broken = 0;
    expect(&p, cli_check_attached, "");
    lun.reserved = true;
    expect(&p, cli_check_attached,
           "warning of web: disk vda: multipathd does not know its reservation "
           "key, so a restored path rejects writes until "
           "the next monitor\n");
    p.takes_keys = true;
    expect(&p, cli_check_attached, "");
}

static void
one_lun_for_two_purposes(void **state)
{
    qm_attached a = {.wwid = (char *) "naa.1", .paths = sda};
    qm_attached b = {.wwid = (char *) "naa.2", .paths = sda};
    cli_attached_lun luns[] = {
        {.resource = (char *) "web", .what = (char *) "vault", .at = &a},
        {.resource = (char *) "web", .what = (char *) "disk vda", .at = &b},
        {.resource = (char *) "db", .what = (char *) "disk vda", .at = &a},
        {.resource = (char *) "db", .what = (char *) "disk vdb"},
    };
    g_autoptr(GPtrArray) all = g_ptr_array_new();
    cli_patient p = {.attached = all};

    for (size_t i = 0; i < G_N_ELEMENTS(luns); i++)
        g_ptr_array_add(all, &luns[i]);
    expect(&p, cli_check_one_lun_one_vm,
           "error of db: its disk vda is the same LUN (naa.1) as the vault of "
           "web: one of them destroys the other\n");
}

static void
disks_that_could_be_reserved(void **state)
{
    qm_attached at = {.paths = sda};
    cli_attached_lun lun = {
        .resource = (char *) "web", .what = (char *) "vault", .at = &at};
    g_autoptr(GPtrArray) all = g_ptr_array_new();
    g_autoptr(GPtrArray) looks =
        g_ptr_array_new_with_free_func((GDestroyNotify) qm__vm_report_free);
    cli_patient p = {.attached = all, .looks = looks};
    const cli_check check = {.name = "x"};
    qm_vm_report *look = qm__vm_report_new(qm__vm_ref_new("web", WWN, NULL));

    g_ptr_array_add(all, &lun);
    g_ptr_array_add(looks, look);
    expect(&p, cli_check_ungated, "");
    look->ungated_disks = 1;
    for (int i = 0; i < 2; i++) {
        g_autoptr(GPtrArray) findings =
            g_ptr_array_new_with_free_func(cli_finding_free);
        cli_examination x = {&p, &check, findings};
        const cli_finding *f;

        lun.what = (char *) (i == 0 ? "vault" : "disk vda");
        cli_check_ungated(&x);
        assert_int_equal(findings->len, 1);
        f = findings->pdata[0];
        if (i == 0)
            assert_null(f->mend); /* a file, say */
        else
            assert_non_null(strstr(f->mend, "quickmig move web"));
    }
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_this_node_sees),
        cmocka_unit_test(paths),
        cmocka_unit_test(one_lun_for_two_purposes),
        cmocka_unit_test(disks_that_could_be_reserved),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
