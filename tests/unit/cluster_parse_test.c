/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What Pacemaker's tools print of attributes, parsed; and this host's boot
 * identity.
 */
#include "config.h"
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <cmocka.h>
#include <regex.h>
#include <string.h>
#include "base/boot.h"
#include "pacemaker/internal.h"

#define PRINTED(attributes)                                                    \
    "<pacemaker-result api-version=\"2.38\" request=\"attrd_updater\">"        \
    "" attributes "<status code=\"0\" message=\"OK\"/></pacemaker-result>\n"

static void
attribute_values(void **state)
{
    char *value = NULL;

    assert_true(qm__attribute_value(
        PRINTED("<attribute name='quickmig-boot' value='00ff@5' host='n1'/>"),
        &value));
    assert_string_equal(value, "00ff@5");
    g_clear_pointer(&value, g_free);
    assert_true(qm__attribute_value(
        PRINTED("<attribute name='x' value='' host='n1'/>"), &value));
    assert_string_equal(value, "");
    g_clear_pointer(&value, g_free);
    assert_false(qm__attribute_value("", &value));
    assert_false(qm__attribute_value(PRINTED(""), &value));
    assert_false(qm__attribute_value("<attribute name='x' value='cut", &value));
    assert_null(value);
}

static void
attributes_of_all_hosts(void **state)
{
    g_autoptr(GHashTable) hosts = NULL, none = NULL;
    g_autoptr(GError) error = NULL;

    assert_true(qm__attribute_hosts(
        PRINTED("<attribute name='x' value='says &quot;no&quot; &lt;' "
                "host='n1'/><attribute name='x' value='' host='n2'/>"),
        &hosts, NULL));
    assert_int_equal(g_hash_table_size(hosts), 2);
    assert_string_equal(g_hash_table_lookup(hosts, "n1"), "says \"no\" <");
    assert_string_equal(g_hash_table_lookup(hosts, "n2"), "");
    assert_false(qm__attribute_hosts("name=\"x\"", &none, &error));
    assert_true(g_error_matches(error, QM_ERROR, QM_ERROR_CORRUPT));
}

static void
boot_values(void **state)
{
    static const char *const bad[] = {
        "",
        "00",
        "00112233445566778899aabbccddeeff",
        "00112233445566778899aabbccddeeff@",
        "00112233445566778899aabbccddeeff@0",
        "00112233445566778899aabbccddeeff@-5",
        "00112233445566778899aabbccddeeff@12x",
        "00112233445566778899aabbccddeeff@99999999999999999999",
        "00112233445566778899aabbccddeef@12",
        "00112233445566778899aabbccddeefg@12",
        "00112233445566778899aabbccddeeff00@12"};
    uint8_t boot[QM_UUID_LEN] = {9};
    int64_t time_us = 3;

    for (size_t i = 0; i < G_N_ELEMENTS(bad); i++)
        assert_false(qm__boot_value_parse(bad[i], boot, &time_us));
    assert_int_equal(boot[0], 9); /* untouched */
    assert_int_equal(time_us, 3);
    assert_true(qm__boot_value_parse("00112233445566778899aabbccddeeff@1234567",
                                     boot, &time_us));
    assert_int_equal(boot[1], 0x11);
    assert_int_equal(boot[15], 0xff);
    assert_int_equal(time_us, 1234567);
}

static bool
matches(const char *pattern, const char *name)
{
    regex_t compiled;
    bool found;

    assert_int_equal(regcomp(&compiled, pattern, REG_EXTENDED | REG_NOSUB), 0);
    found = regexec(&compiled, name, 0, NULL, 0) == 0;
    regfree(&compiled);
    return found;
}

/* As pacemaker-attrd reads it. */
static void
several_attributes_and_no_others(void **state)
{
    char *names[] = {(char *) "vm-1", (char *) "web.a", (char *) "db", NULL};
    g_autofree char *pattern = qm__attribute_pattern("quickmig-x-", names);

    assert_true(matches(pattern, "quickmig-x-vm-1"));
    assert_true(matches(pattern, "quickmig-x-web.a"));
    assert_true(matches(pattern, "quickmig-x-db"));
    assert_false(matches(pattern, "quickmig-x-web_a"));
    assert_false(matches(pattern, "quickmig-x-db2"));
    assert_false(matches(pattern, "quickmig-y-db"));
    assert_false(matches(pattern, "my-quickmig-x-db"));
}

static void
boot_identity_stays_within_a_boot(void **state)
{
    static const uint8_t zero[QM_UUID_LEN];
    uint8_t one[QM_UUID_LEN] = {0}, two[QM_UUID_LEN] = {0};

    assert_true(qm__boot_identity(one, NULL));
    assert_true(qm__boot_identity(two, NULL));
    assert_memory_equal(one, two, QM_UUID_LEN);
    assert_memory_not_equal(one, zero, QM_UUID_LEN);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(attribute_values),
        cmocka_unit_test(attributes_of_all_hosts),
        cmocka_unit_test(boot_values),
        cmocka_unit_test(several_attributes_and_no_others),
        cmocka_unit_test(boot_identity_stays_within_a_boot),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
