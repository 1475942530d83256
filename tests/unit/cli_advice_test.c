/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Sizes, timeouts and commands that vault create prints.
 */
#include "config.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <cmocka.h>
#include "base/timeouts.h"
#include "image/room.h"
#include "ops/lookup/resource-defaults.h"
#include "ops/resource/resource-plan.h"

#define GIB (UINT64_C(1) << 30)

static void
image_holds_memory_and_more(void **state)
{
    for (unsigned i = 0; i < 13; i++) {
        uint64_t memory = GIB << i >> 4;

        /* One header block a chunk of 1 MiB, and the device state. */
        assert_true(qm__room_to_save(memory) >=
                    memory + memory / 255 + (16 << 20));
        assert_true(qm__room_to_move_live(memory) >=
                    2 * (memory + memory / 255) + (16 << 20));
    }
}

static void
timeouts_follow_memory(void **state)
{
    assert_int_equal(qm__transfer_timeout(0, 180), 180);
    assert_int_equal(qm__transfer_timeout(2 * GIB, 300), 300);
    assert_int_equal(qm__transfer_timeout(64 * GIB, 300), 920);
    for (unsigned i = 1; i < 256; i++) {
        unsigned t = qm__transfer_timeout(i * GIB, 120);

        /* Four fifths of it carry the memory at 100 MB/s. */
        assert_true((t - 20) * UINT64_C(80000000) >= i * GIB);
        assert_true(t >= qm__transfer_timeout((i - 1) * GIB, 120));
        assert_int_equal(t % 10, 0);
    }
}

/* However fast the storage is, the agent gets all the time that it keeps for
 * QEMU's exit, and can still save the guest. */
static void
a_stop_has_time_to_end_qemu(void **state)
{
    for (uint64_t memory = GIB; memory <= 4096 * GIB; memory *= 2)
        for (uint64_t rate = 200000000; rate < 20 * GIB; rate *= 3)
            for (unsigned devices = 0; devices <= 32; devices += 8) {
                qm_vm_config r = {.memory = memory,
                                  .teardown =
                                      qm__teardown_time(memory, devices)};
                qm_timeouts t;

                qm__vm_config_set_rate(&r, rate);
                qm__timeouts_for((int64_t) r.stop * 1000, 0, &t);
                qm__timeouts_reserve(&t, r.teardown);
                assert_true(t.teardown == r.teardown);
                assert_true(t.work > qm__transfer_time(memory, rate));
            }
}

/* 64 GiB with 200 MiB in them are saved in four minutes: that is 1 MB/s. */
static void
empty_memory_tells_nothing(void **state)
{
    assert_int_equal(qm__transfer_timeout_at(64 * GIB, 300, 1000000), 920);
    assert_int_equal(qm__rate_of_storage(1000000), 0);
    assert_int_equal(qm__rate_of_storage(50000000), 50000000);
}

/* A command does not give up a copy that goes on. */
static void
commands_wait_for_large_guests(void **state)
{
    assert_int_equal(qm__move_time(-1, 0, 0), 600);
    assert_int_equal(qm__move_time(-1, 16 * GIB, 0), 600);
    assert_true(qm__move_time(-1, 256 * GIB, 0) > 2 * 256 * 10);
    assert_true(qm__move_time(-1, 256 * GIB, 1000000000) < 1600);
    assert_int_equal(qm__move_time(30, 256 * GIB, 0), 30);
    assert_int_equal(qm__move_time(-1, GIB << 20, 0), 86400);
}

static void
check_id(const char *name, const char *expected)
{
    g_autofree char *id = qm__resource_id(name);

    assert_string_equal(id, expected);
}

static void
resource_ids_are_xml_ids(void **state)
{
    check_id("web", "web");
    check_id("web-1.example", "web-1.example");
    check_id("1web", "vm-1web");
    check_id("-x", "vm--x");
    check_id("my vm/\303\266", "my_vm_oe");
    check_id("M\303\274ller", "Mueller");
    check_id("M\303\266ller", "Moeller");
    check_id("caf\303\251", "cafe");
    check_id("\346\235\261\344\272\254", "vm-__"); /* "Tokyo" */
    check_id("", "vm-");
}

/* Completes @config for a VM "web" with 1 GiB. */
static qm_vm_config
web(qm_vm_config config)
{
    config.id = (char *) "web";
    config.memory = GIB;
    qm__vm_config_set_rate(&config, 0);
    return config;
}

static void
commands_name_everything(void **state)
{
    const qm_vm_config r = web((qm_vm_config){.vault = (char *) "/srv/v"});
    g_autofree char *crm = qm__primitive_crm(&r);
    g_autofree char *pcs = qm__primitive_pcs(&r);
    static const char *const words[] = {
        "web",          "ocf:quickmig:VirtualMachine",
        "start",        "stop",
        "monitor",      "interval=10s",
        "migrate_to",   "migrate_from",
        "timeout=180s", "timeout=300s",
        "vault=/srv/v", "meta allow-migrate=true",
    };

    for (size_t i = 0; i < G_N_ELEMENTS(words); i++) {
        assert_non_null(strstr(crm, words[i]));
        assert_non_null(strstr(pcs, words[i]));
    }
    assert_null(strstr(crm, "hypervisor"));
    assert_null(strstr(crm, "reserve_disks"));
}

/* Nobody tries to save what cannot be saved. */
static void
commands_for_one_that_is_only_restarted(void **state)
{
    const qm_vm_config r =
        web((qm_vm_config){.vault = (char *) "/srv/v", .bound = true});
    g_autofree char *crm = qm__primitive_crm(&r);
    g_autofree char *pcs = qm__primitive_pcs(&r);
    const char *const commands[] = {crm, pcs};

    for (size_t i = 0; i < G_N_ELEMENTS(commands); i++) {
        assert_non_null(
            strstr(commands[i], "vault=/srv/v stop_action=shutdown"));
        assert_non_null(strstr(commands[i], "allow-migrate=false"));
    }
}

static void
commands_for_disks_without_reservations(void **state)
{
    const qm_vm_config r =
        web((qm_vm_config){.vault = (char *) "/srv/v", .unfenced = true});
    g_autofree char *crm = qm__primitive_crm(&r);
    g_autofree char *pcs = qm__primitive_pcs(&r);

    assert_non_null(strstr(crm, "vault=/srv/v allow_unfenced=true"));
    assert_non_null(strstr(pcs, "vault=/srv/v allow_unfenced=true"));
}

static void
commands_are_quoted_for_the_shell(void **state)
{
    const qm_vm_config r = web((qm_vm_config){
        .vault =
            (char *) "iscsi://u@h:3260/iqn.2026-01.com.example:x/1?secret=a b",
        .hypervisor = (char *) "qemu+unix:///x"});
    g_autofree char *crm = qm__primitive_crm(&r);
    g_autofree char *pcs = qm__primitive_pcs(&r);

    assert_non_null(
        strstr(crm, "vault='iscsi://u@h:3260/iqn.2026-01.com.example:x/1?"
                    "secret=a b'"));
    assert_non_null(strstr(pcs, "hypervisor=qemu+unix:///x"));
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(image_holds_memory_and_more),
        cmocka_unit_test(timeouts_follow_memory),
        cmocka_unit_test(commands_wait_for_large_guests),
        cmocka_unit_test(a_stop_has_time_to_end_qemu),
        cmocka_unit_test(empty_memory_tells_nothing),
        cmocka_unit_test(resource_ids_are_xml_ids),
        cmocka_unit_test(commands_name_everything),
        cmocka_unit_test(commands_for_one_that_is_only_restarted),
        cmocka_unit_test(commands_for_disks_without_reservations),
        cmocka_unit_test(commands_are_quoted_for_the_shell),
    };

    return cmocka_run_group_tests_name("cli_advice", tests, NULL, NULL);
}
