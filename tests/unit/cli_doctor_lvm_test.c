/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Shared LVM: what doctor finds, and which constraints a VM gets.
 */
#include "config.h"
#include <string.h>
#include "unit.h"
#include "doctor/doctor.h"
#include "ops/resource/storage-deps.h"
#include "models.h"

#define LVM(mode)                                                              \
    "<primitive id='vg' class='ocf' provider='heartbeat' type='LVM-activate'>" \
    "<instance_attributes id='i'><nvpair id='a' name='vgname' value='vms'/>"   \
    "<nvpair id='b' name='vg_access_mode' value='lvmlockd'/>"                  \
    "<nvpair id='c' name='activation_mode' value='" mode "'/>"                 \
    "</instance_attributes></primitive>"
#define CLONE(resource) "<clone id='storage'>" resource "</clone>"
#define SHARED          CLONE(LVM("shared"))
#define SCSI            "<primitive id='scsi' class='stonith' type='fence_scsi'/>"
#define LEVEL(devices)  "<fencing-level id='l' index='1' devices='" devices "'/>"

static qm_cib *
parse(const char *resources, const char *levels)
{
    g_autofree char *text = g_strdup_printf(
        "<cib><configuration><resources>%s</resources><fencing-topology>%s"
        "</fencing-topology></configuration></cib>",
        resources, levels);

    return cib_of(text);
}

static void
findings(void **state)
{
    static const struct {
        const char *resources, *levels;
        qm_vg_guard guard;
        bool active;
        cli_severity severity;
        const char *text; /* of the only finding; NULL: none */
    } cases[] = {
        {SHARED SCSI, LEVEL("scsi,ipmi"), QM_VG_LOCKED, true, CLI_FINE, NULL},
        {"", "", QM_VG_UNGUARDED, true, CLI_ERROR, "has no locking"},
        {SHARED, "", QM_VG_UNGUARDED, true, CLI_ERROR, "has no locking"},
        {SCSI, LEVEL("scsi,ipmi"), QM_VG_LOCKED, true, CLI_ERROR,
         "in shared mode"},
        {CLONE(LVM("exclusive")) SCSI, LEVEL("ipmi,scsi"), QM_VG_LOCKED, true,
         CLI_ERROR, "in shared mode"},
        {SHARED SCSI, LEVEL("scsi,ipmi"), QM_VG_LOCKED, false, CLI_WARNING,
         "not active on this node"},
        {SHARED, "", QM_VG_LOCKED, true, CLI_WARNING, "without fence_scsi"},
        {SHARED SCSI, LEVEL("scsi"), QM_VG_LOCKED, true, CLI_WARNING,
         "no fencing level combines"},
        {SHARED SCSI, LEVEL("scsi2,ipmi"), QM_VG_LOCKED, true, CLI_WARNING,
         "no fencing level combines"},
        {LVM("exclusive"), "", QM_VG_LOCKED, false, CLI_FINE, NULL},
        {"", "", QM_VG_OWNED, true, CLI_FINE, NULL},
        {"", "", QM_VG_UNKNOWN, false, CLI_FINE, NULL},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        cli_volume volume = {(char *) "web", (char *) "vms", (char *) "web",
                             cases[i].active, cases[i].guard};
        g_autoptr(GPtrArray) volumes = g_ptr_array_new();
        g_autoptr(GPtrArray) found =
            g_ptr_array_new_with_free_func(cli_finding_free);
        cli_patient p = {.cib = parse(cases[i].resources, cases[i].levels),
                         .volumes = volumes};
        cli_examination x = {.patient = &p, .findings = found};
        const cli_finding *f;

        g_ptr_array_add(volumes, &volume);
        cli_check_volumes(&x);
        assert_int_equal(found->len, cases[i].text != NULL);
        if (cases[i].text == NULL)
            continue;
        f = found->pdata[0];
        assert_int_equal(f->severity, cases[i].severity);
        assert_non_null(strstr(f->text, cases[i].text));
    }
}

static void
output_of_vgs(void **state)
{
    g_autoptr(GHashTable) groups = qm__volume_groups_parse(
        "  vms:dlm:\n  plain::\n  none:none:\n  own::n1\nWARNING\n");

    assert_int_equal(g_hash_table_size(groups), 4);
    assert_ptr_equal(g_hash_table_lookup(groups, "vms"),
                     GINT_TO_POINTER(QM_VG_LOCKED));
    assert_ptr_equal(g_hash_table_lookup(groups, "plain"),
                     GINT_TO_POINTER(QM_VG_UNGUARDED));
    assert_ptr_equal(g_hash_table_lookup(groups, "none"),
                     GINT_TO_POINTER(QM_VG_UNGUARDED));
    assert_ptr_equal(g_hash_table_lookup(groups, "own"),
                     GINT_TO_POINTER(QM_VG_OWNED));
}

static void
expect_plan(const char *resources, const char *tie, const char *migrate)
{
    static const char *const paths[] = {"/dev/vms/web", NULL};
    g_autoptr(GPtrArray) ties =
        qm__storage_deps_find(parse(resources, ""), "web", paths);
    const qm_vm_config config = {.id = (char *) "web",
                                 .vault = (char *) "/v",
                                 .clone = (char *) "c",
                                 .ties = ties};
    g_autofree char *crm = qm__vm_config_crm(&config);

    assert_non_null(strstr(crm, tie));
    assert_non_null(strstr(crm, migrate));
}

static void
only_a_clone_allows_migration(void **state)
{
    expect_plan(SHARED, "quickmig-web-after-storage", "allow-migrate=true");
    expect_plan(LVM("exclusive"), "quickmig-web-with-vg",
                "allow-migrate=false");
}

static void
two_primaries_need_drbd_8(void **state)
{
#define DRBD(primaries)                                                        \
    "<clone id='c'><meta_attributes id='m'><nvpair id='p' name='promotable' "  \
    "value='true'/><nvpair id='n' name='promoted-max' value='" primaries "'/>" \
    "</meta_attributes><primitive id='d' class='ocf' provider='linbit' "       \
    "type='drbd'>"                                                             \
    "<instance_attributes id='i'><nvpair id='r' name='drbd_resource' "         \
    "value='vms'/>"                                                            \
    "</instance_attributes></primitive></clone>"
    static const struct {
        const char *resources, *proc;
        unsigned errors;
    } cases[] = {
        {DRBD("2"), "version: 9.2.12 (api:2/proto:118-122)\n", 1},
        {DRBD("2"), "version: 8.4.11 (api:1/proto:86-101)\n", 0},
        {DRBD("2"), NULL, 0},
        {DRBD("1"), "version: 9.2.12 (api:2/proto:118-122)\n", 0},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        cli_patient p = {.cib = parse(cases[i].resources, ""),
                         .drbd = (char *) cases[i].proc};
        g_autoptr(GPtrArray) found =
            g_ptr_array_new_with_free_func(cli_finding_free);
        cli_examination x = {.patient = &p, .findings = found};

        cli_check_drbd(&x);
        assert_int_equal(found->len, cases[i].errors);
    }
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(findings),
        cmocka_unit_test(output_of_vgs),
        cmocka_unit_test(two_primaries_need_drbd_8),
        cmocka_unit_test(only_a_clone_allows_migration),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
