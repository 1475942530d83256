/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/* The resource's parameters: what is taken, what is refused, and how. */
#include "config.h"
#include <string.h>
#include "unit.h"
#include "config/param-value.h"

#define VAULT "OCF_RESKEY_vault=/srv/vaults/vm1"

/* The last one that was read; its strings are in use. */
static qm_config *config;

/* False: there is a problem, which validate-all would report. */
static bool
read_params(qm_params *ret_params, GError **error, const char *first, ...)
{
    g_autoptr(GPtrArray) environment = g_ptr_array_new();
    va_list args;

    g_ptr_array_add(environment, (char *) "PATH=/bin");
    va_start(args, first);
    for (const char *p = first; p != NULL; p = va_arg(args, const char *))
        g_ptr_array_add(environment, (char *) p);
    va_end(args);
    g_ptr_array_add(environment, NULL);
    qm__config_unref(config);
    config = qm__config_new((char *const *) environment->pdata, QM_RESKEY);
    *ret_params = *qm__config_params(config);
    if (qm__config_problem(config, 0) == NULL)
        return true;
    g_set_error_literal(error, QM_ERROR, QM_ERROR_INVALID,
                        qm__config_problem(config, 0)->cause);
    return false;
}

/* Refused with INVALID, and the message names it. */
static void
check_refused(const char *variable, const char *named)
{
    GError *error = NULL;
    qm_params p;

    assert_false(read_params(&p, &error, VAULT, variable, NULL));
    assert_non_null(error);
    assert_true(g_error_matches(error, QM_ERROR, QM_ERROR_INVALID));
    if (strstr(error->message, named) == NULL)
        fail_msg("\"%s\" does not name %s", error->message, named);
    g_error_free(error);
}

static void
test_defaults(void **state)
{
    qm_params p;

    CHECK_OK(read_params(&p, &err, VAULT, NULL));
    assert_string_equal(p.vault, "/srv/vaults/vm1");
    assert_string_equal(p.hypervisor, "qemu:///system");
    assert_int_equal(p.stop_action, QM_STOP_SAVE);
    assert_int_equal(p.on_restore_failure, QM_FAILURE_BOOT);
    assert_int_equal(p.restore_attempts, 2);
    assert_int_equal(p.shutdown_timeout_s, 0);
    assert_int_equal(p.compress, QM_CODEC_AUTO);
    assert_int_equal(p.reconnect_limit_s, 120);
    assert_false(p.allow_unfenced);
    assert_null(p.image_secret);
    assert_int_equal(p.health_misses, 3);
    assert_int_equal(p.health_timeout_s, 5);
    assert_int_equal(p.health_grace_s, 300);
    assert_null(p.health_command);
}

static void
test_migration_speed(void **state)
{
    qm_params p;

    CHECK_OK(read_params(&p, &err, VAULT, NULL));
    assert_int_equal(qm__params_speed(&p, NULL, 2), 0);
    assert_int_equal(qm__params_speed(&p, "typo", 2), 0);
    assert_int_equal(qm__params_speed(&p, "3", 4), 1 << 20);
    CHECK_OK(read_params(&p, &err, VAULT, "OCF_RESKEY_migration_speed=0.5GiB/s",
                         NULL));
    assert_int_equal(qm__params_speed(&p, NULL, 2), 512 << 20);
    assert_int_equal(qm__params_speed(&p, "800", 1), 512 << 20);
    assert_int_equal(qm__params_speed(&p, "800", 2), 400 << 20);
    check_refused("OCF_RESKEY_migration_speed=100K", "migration_speed");
    check_refused("OCF_RESKEY_migration_speed=100Mb/s", "migration_speed");
}

#define SECRET "5ca1ab1e-0000-4000-8000-00000000beef"

/* Malformed, it must never count as "none": also not for a stop. */
static void
test_image_secret(void **state)
{
    qm_params p;

    CHECK_OK(
        read_params(&p, &err, VAULT, "OCF_RESKEY_image_secret=" SECRET, NULL));
    assert_string_equal(p.image_secret, SECRET);
    check_refused("OCF_RESKEY_image_secret=", "image_secret");
    check_refused("OCF_RESKEY_network_map=br0=br1", "network_map");
    check_refused("OCF_RESKEY_image_secret=my-key", "image_secret");
    assert_string_equal(qm__config_params(config)->image_secret, "my-key");
}

static void
test_all_given(void **state)
{
    qm_params p;

    CHECK_OK(read_params(
        &p, &err, "OCF_RESKEY_vault=iscsi://joe@san/iqn.2026-01.x:v/1",
        "OCF_RESKEY_hypervisor=qemu+unix:///system",
        "OCF_RESKEY_stop_action=poweroff",
        "OCF_RESKEY_on_restore_failure=block", "OCF_RESKEY_restore_attempts=7",
        "OCF_RESKEY_shutdown_timeout=3600", "OCF_RESKEY_compress=lz4",
        "OCF_RESKEY_reconnect_limit=5", "OCF_RESKEY_allow_unfenced=true",
        NULL));
    assert_string_equal(p.vault, "iscsi://joe@san/iqn.2026-01.x:v/1");
    assert_string_equal(p.hypervisor, "qemu+unix:///system");
    assert_int_equal(p.stop_action, QM_STOP_POWEROFF);
    assert_int_equal(p.on_restore_failure, QM_FAILURE_BLOCK);
    assert_int_equal(p.restore_attempts, 7);
    assert_int_equal(p.shutdown_timeout_s, 3600);
    assert_int_equal(p.compress, QM_CODEC_LZ4);
    assert_int_equal(p.reconnect_limit_s, 5);
    assert_true(p.allow_unfenced);
    CHECK_OK(
        read_params(&p, &err, VAULT, "OCF_RESKEY_stop_action=shutdown", NULL));
    assert_int_equal(p.stop_action, QM_STOP_SHUTDOWN);
}

static void
test_pacemakers_own_are_ignored(void **state)
{
    qm_params p;

    CHECK_OK(read_params(&p, &err, VAULT, "OCF_RESKEY_CRM_meta_timeout=20000",
                         "OCF_RESKEY_CRM_meta_on_node=n1",
                         "OCF_RESKEY_CRM_meta_anything=x",
                         "OCF_RESKEY_crm_feature_set=3.16.2",
                         "OCF_RESOURCE_INSTANCE=vm1", "OCF_RESKEY", NULL));
}

static void
test_missing(void **state)
{
    GError *error = NULL;
    qm_params p;

    assert_false(read_params(&p, &error, NULL));
    assert_true(g_error_matches(error, QM_ERROR, QM_ERROR_INVALID));
    assert_non_null(strstr(error->message, "vault"));
    assert_non_null(strstr(error->message, "missing"));
    g_error_free(error);
    CHECK_FAILS(read_params(&p, &err, "OCF_RESKEY_vault=", NULL),
                QM_ERROR_INVALID);
}

static void
test_unknown(void **state)
{
    static const struct {
        const char *variable, *unknown; /* NULL: it is known */
    } rows[] = {
        {"OCF_RESKEY_force_stop=true", "force_stop"},
        {"OCF_RESKEY_vaul=x", "vaul"},
        {"OCF_RESKEY_vaultx=x", "vaultx"},
        {"OCF_RESKEY_Vault=x", "Vault"},
        {"OCF_RESKEY_=x", ""},
        {"OCF_RESKEY_trace_ra=1", NULL},
        {"OCF_RESKEY_CRM_meta_timeout=1", NULL},
        {"HOME=/", NULL},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(rows); i++) {
        qm_params p;

        assert_int_equal(read_params(&p, NULL, VAULT, rows[i].variable, NULL),
                         rows[i].unknown == NULL);
        CHECK_OK(qm__config_check_vault(config, &err));
        if (rows[i].unknown == NULL)
            continue;
        assert_true(qm__config_problem(config, 0)->unknown);
        assert_string_equal(qm__config_problem(config, 0)->name,
                            rows[i].unknown);
    }
}

static void
test_malformed(void **state)
{
    static const char *const bad_choices[] = {"", "sav", "savee",
                                              "save shutdown"};
    static const char *const bad_numbers[] = {
        "",   "x", "-1",  "1.5",        "0x2",
        "2s", "0", "101", "4294967297", "99999999999999999999"};

    for (size_t i = 0; i < G_N_ELEMENTS(bad_choices); i++) {
        g_autofree char *v =
            g_strconcat("OCF_RESKEY_stop_action=", bad_choices[i], NULL);

        check_refused(v, "stop_action");
    }
    for (size_t i = 0; i < G_N_ELEMENTS(bad_numbers); i++) {
        g_autofree char *v =
            g_strconcat("OCF_RESKEY_restore_attempts=", bad_numbers[i], NULL);

        check_refused(v, "restore_attempts");
    }
    check_refused("OCF_RESKEY_on_restore_failure=ignore", "boot block");
    check_refused("OCF_RESKEY_compress=gzip", "none lz4");
    check_refused("OCF_RESKEY_hypervisor=", "hypervisor");
}

/* Every number of the table at both ends of its range and just outside. */
static void
test_ranges(void **state)
{
    size_t n;
    const qm_parameter *t = qm__parameters(&n);

    for (size_t i = 0; i < n; i++) {
        const int64_t values[] = {(int64_t) t[i].min - 1, t[i].min, t[i].max,
                                  (int64_t) t[i].max + 1};

        if (strcmp(t[i].type, "integer") != 0)
            continue;
        for (size_t j = 0; j < G_N_ELEMENTS(values); j++) {
            g_autofree char *v = g_strdup_printf(
                "OCF_RESKEY_%s=%" G_GINT64_FORMAT, t[i].name, values[j]);
            g_autofree char *range =
                g_strdup_printf("from %u to %u", t[i].min, t[i].max);
            qm_params p;

            if (j == 0 || j == 3)
                check_refused(v, range);
            else
                CHECK_OK(read_params(&p, &err, VAULT, v, NULL));
        }
    }
}

static void
test_bad_vault(void **state)
{
    qm_params p;

    CHECK_FAILS(read_params(&p, &err, "OCF_RESKEY_vault=vaults/vm1", NULL),
                QM_ERROR_INVALID);
    CHECK_FAILS(read_params(&p, &err, "OCF_RESKEY_vault=iscsi://san/x/1", NULL),
                QM_ERROR_INVALID);
    CHECK_FAILS(read_params(&p, &err,
                            "OCF_RESKEY_vault="
                            "iscsi://joe:pass@san/iqn.2026-01.x:v/1",
                            NULL),
                QM_ERROR_INVALID);
}

/* An invalid value leaves the others alone; only the vault has no fallback. */
static void
test_forgiving(void **state)
{
    qm_params p;

    assert_false(read_params(&p, NULL, VAULT, "OCF_RESKEY_bogus=1",
                             "OCF_RESKEY_shutdown_timeout=soon",
                             "OCF_RESKEY_stop_action=poweroff", NULL));
    assert_int_equal(p.shutdown_timeout_s, 0);
    assert_int_equal(p.stop_action, QM_STOP_POWEROFF);
    CHECK_OK(qm__config_check_vault(config, &err));
    CHECK_FAILS(qm__config_check_vault(NULL, &err), QM_ERROR_INVALID);
}

static void
test_units(void **state)
{
    static const char *const rows[][3] = {
        {"downtime_limit", "500ms", "500"},
        {"downtime_limit", "2s", "2000"},
        {"downtime_limit", "0.07 S", "70"},
        {"downtime_limit", "1min", "60000"},
        {"shutdown_timeout", "1h", "3600"},
        {"shutdown_timeout", "1.5m", "90"},
        {"shutdown_timeout", "1ms", "1"},
        {"max_throttle", "80%", "80"},
        {"max_throttle", " 080 % ", "80"},
        {"shutdown_timeout", "2 minutes", "120"},
        {"restore_attempts", "+010", "10"},
        {"stop_action", " Shutdown", "shutdown"},
        {"protect_networks", "yes", "true"},
        {"allow_unfenced", "Off", "false"},
        {"reserve_disks", "1", "true"},
        {"migration_tls", "N", "false"},
        {"protect_networks", "maybe"},
        {"protect_networks", "2"},
        {"stop_action", "yes"},
        {"disk_protocol", "vhost-user", "vhost-user"},
        {"disk_protocol", "yes"},
        {"downtime_limit", "61s"},
        {"downtime_limit", "1G"},
        {"downtime_limit", "1.5"},
        {"downtime_limit", "1.s"},
        {"downtime_limit", "-1s"},
        {"downtime_limit", "5%"},
        {"shutdown_timeout", "s"},
        {"shutdown_timeout", "18446744073709551617s"},
        {"max_throttle", "%"},
        {"max_throttle", "1s"},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(rows); i++) {
        g_autofree char *plain = NULL;

        (void) qm__parameter_parse(qm__parameter_find(rows[i][0]), rows[i][1],
                                   &plain, NULL);
        if (g_strcmp0(plain, rows[i][2]) != 0)
            fail_msg("%s=%s", rows[i][0], rows[i][1]);
    }
}

static void
test_fallbacks(void **state)
{
    static const char *const rows[][3] = {
        {"downtime_limit", "fast", "300"},
        {"stop_action", "shutdwn", "save"},
        {"on_restore_failure", "blok", "block"},
        {"on_lost_snapshot", "bot", "block"},
        {"on_guest_crash", "keep", "preserve"},
        {"migration_tls", "ture", "true"},
        {"allow_unfenced", "ture", "false"},
        {"reserve_disks", "ture", "true"},
        {"health_check", "on", "report"},
        {"health_command", "/bin/check 'x", NULL},
        {"network_map", "n1:a=b  n2:a n3:a=c", "n1:a=b n3:a=c"},
        {"network_map", "a", NULL},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(rows); i++) {
        g_autoptr(qm_config) c = qm__config_with(NULL, rows[i][0], rows[i][1]);

        if (g_strcmp0(qm__config_value(c, rows[i][0]), rows[i][2]) != 0)
            fail_msg("%s=%s", rows[i][0], rows[i][1]);
    }
}

static void
test_every_fallback_is_valid(void **state)
{
    size_t n;
    const qm_parameter *t = qm__parameters(&n);

    for (size_t i = 0; i < n; i++) {
        assert_true(t[i].default_value != NULL || t[i].if_invalid != NULL);
        if (t[i].safest != NULL)
            CHECK_OK(qm__parameter_parse(&t[i], t[i].safest, NULL, &err));
    }
}

static void
test_need_image(void **state)
{
    static const char *const changes[] = {
        "OCF_RESKEY_mode=live", "OCF_RESKEY_stop_action=save",
        "OCF_RESKEY_migration_uri=ssh://%n",
        "OCF_RESKEY_migration_address=10.0.0.1", NULL};
    qm_params p;

    for (size_t i = 0; i < G_N_ELEMENTS(changes); i++) {
        (void) read_params(&p, NULL, VAULT, "OCF_RESKEY_mode=direct",
                           "OCF_RESKEY_stop_action=shutdown",
                           "OCF_RESKEY_migration_uri=qemu://%n/system",
                           changes[i], NULL);
        assert_int_equal(qm__params_need_image(&p), changes[i] != NULL);
    }
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_defaults),
        cmocka_unit_test(test_migration_speed),
        cmocka_unit_test(test_image_secret),
        cmocka_unit_test(test_all_given),
        cmocka_unit_test(test_pacemakers_own_are_ignored),
        cmocka_unit_test(test_missing),
        cmocka_unit_test(test_unknown),
        cmocka_unit_test(test_malformed),
        cmocka_unit_test(test_ranges),
        cmocka_unit_test(test_bad_vault),
        cmocka_unit_test(test_forgiving),
        cmocka_unit_test(test_units),
        cmocka_unit_test(test_fallbacks),
        cmocka_unit_test(test_every_fallback_is_valid),
        cmocka_unit_test(test_need_image),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
