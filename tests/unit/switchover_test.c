/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The record's steps in a direct migration, and the addresses that it uses.
 */
#include "config.h"
#include "unit.h"
#include "base/cause.h"
#include "virt/virt-migrate.h"
#include "vault/switchover.h"

static const qm_node a = {1, "a", {1}}, b = {2, "b", {2}}, c = {3, "c", {3}};

static qm_record
saving(void)
{
    return (qm_record){.state = QM_STATE_SAVING,
                       .generation = 4,
                       .image_id = 9,
                       .owner = a,
                       .target = b,
                       .suspended = true};
}

static qm_decision
decide(qm_record record, qm_event event, const qm_node *self,
       qm_image_state image)
{
    const qm_facts facts = {.self = *self, .image = image, .fenced_us = 7};
    qm_decision d;

    qm__switchover_decide(&record, event, &facts, &d);
    return d;
}

static qm_record
committed(void)
{
    return decide(saving(), QM_EVENT_COMMIT, &a, QM_IMAGE_COMPLETE).next;
}

static void
assert_refused(qm_decision d)
{
    assert_int_equal(d.row->action, QM_ACTION_REFUSE);
    assert_false(d.write);
}

static void
test_commit_and_takeover(void **state)
{
    qm_record off = committed();
    qm_decision d = decide(off, QM_EVENT_RESUMED, &b, QM_IMAGE_COMPLETE), again;

    assert_true(qm__switchover_is_committed(&off));
    assert_int_equal(off.generation, 4);
    assert_int_equal(qm__cause_of_record(off.cause), QM_CAUSE_MIGRATED);
    assert_true(d.write);
    assert_int_equal(d.next.state, QM_STATE_RUNNING);
    assert_int_equal(d.next.generation, 5);
    assert_int_equal(d.next.owner.id, b.id);
    assert_int_equal(d.next.target.id, 0);
    assert_int_equal(d.next.fenced_us, 7);
    assert_true(d.next.suspended);
    again = decide(d.next, QM_EVENT_RESUMED, &b, QM_IMAGE_COMPLETE);
    assert_false(again.write);
    assert_int_equal(again.row->action, QM_ACTION_NONE);
}

static void
test_only_its_own_nodes_act(void **state)
{
    assert_refused(decide(saving(), QM_EVENT_COMMIT, &b, QM_IMAGE_COMPLETE));
    assert_refused(decide(saving(), QM_EVENT_RESUMED, &b, QM_IMAGE_COMPLETE));
    assert_refused(
        decide(committed(), QM_EVENT_RESUMED, &c, QM_IMAGE_COMPLETE));
    assert_refused(
        decide(committed(), QM_EVENT_RESUMED, &b, QM_IMAGE_INCOMPLETE));
}

/* By the lifecycle table, which is all that an older release has. */
static void
test_a_boot_voids_the_claim(void **state)
{
    qm_facts facts = {.self = c,
                      .owner = QM_OWNER_NOBODY,
                      .domain = QM_DOMAIN_NONE,
                      .image = QM_IMAGE_INCOMPLETE,
                      .restore = QM_RESTORE_BLOCK};
    qm_record record = committed();
    qm_decision d;

    qm_lifecycle_decide(&record, QM_EVENT_START, &facts, &d);
    assert_int_equal(d.row->action, QM_ACTION_COLD_BOOT);
    record = d.next;
    assert_refused(decide(record, QM_EVENT_RESUMED, &b, QM_IMAGE_COMPLETE));
    facts.owner = QM_OWNER_SELF;
    qm_lifecycle_decide(&record, QM_EVENT_POWERED_OFF, &facts, &d);
    assert_int_equal(d.next.state, QM_STATE_OFF);
    assert_refused(decide(d.next, QM_EVENT_RESUMED, &b, QM_IMAGE_COMPLETE));
}

static void
test_uris(void **state)
{
    static const char *const bad[] = {"",
                                      "qemu+ssh://n2/system",
                                      "qemu:///system?%n",
                                      "xen+ssh://%n/",
                                      "qemu+ssh://root:secret@%n/system",
                                      "%n"};
    g_autofree char *ssh =
        qm__migration_uri("qemu+ssh://u@%n-m/system?keyfile=/k/%n", "n2");
    g_autofree char *tls = qm__migration_uri("qemu+tls://%n/system", "a/b?c");
    g_autofree char *address = qm__migration_address("%n-m", "n2");

    for (size_t i = 0; i < G_N_ELEMENTS(bad); i++)
        assert_false(qm__migration_uri_check(bad[i], NULL));
    assert_true(qm__migration_uri_check("qemu+ssh://root@%n:22/system", NULL));
    assert_string_equal(ssh, "qemu+ssh://u@n2-m/system?keyfile=/k/n2&no_tty=1");
    assert_string_equal(tls, "qemu+tls://a%2Fb%3Fc/system");
    assert_string_equal(address, "tcp://n2-m");
    assert_true(qm__migration_address_check("%n-m.example.org", NULL));
    assert_false(qm__migration_address_check("10.0.0.2", NULL));
    assert_false(qm__migration_address_check("tcp://%n", NULL));
    assert_true(qm__migration_uri_is_encrypted("qemu://%n/system"));
    assert_false(qm__migration_uri_is_encrypted("qemu+tcp://%n/system"));
}

static void
memory_is_clear_only_on_request(void **state)
{
    static const struct {
        const char *uri, *secret;
        qm_tls tls;
        qm_wire wire;
    } cases[] = {
        {"qemu+ssh://%n/system", NULL, QM_TLS_AUTO, QM_WIRE_SSH},
        {"qemu+libssh://root@%n/system", NULL, QM_TLS_AUTO, QM_WIRE_SSH},
        {"qemu+ssh://virt@%n/system", NULL, QM_TLS_AUTO, QM_WIRE_TLS},
        {"qemu+ssh://%n/system", NULL, QM_TLS_ON, QM_WIRE_TLS},
        {"qemu+ssh://%n/system", NULL, QM_TLS_OFF, QM_WIRE_CLEAR},
        {"qemu+ssh://%n/system", "s", QM_TLS_OFF, QM_WIRE_SSH},
        {"qemu+tls://%n/system", NULL, QM_TLS_AUTO, QM_WIRE_TLS},
        {"qemu://%n/system", NULL, QM_TLS_AUTO, QM_WIRE_TLS},
        {"qemu+ext://%n/system?command=x", NULL, QM_TLS_AUTO, QM_WIRE_TLS},
        {"qemu+tcp://%n/system", NULL, QM_TLS_AUTO, QM_WIRE_CLEAR},
        {"qemu+tcp://%n/system", NULL, QM_TLS_ON, QM_WIRE_TLS},
        {"qemu+tcp://%n/system", "s", QM_TLS_AUTO, QM_WIRE_TLS},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        const qm_params params = {.migration_uri = cases[i].uri,
                                  .migration_tls = cases[i].tls,
                                  .image_secret = cases[i].secret};

        assert_int_equal(qm__migration_wire(&params), cases[i].wire);
    }
}

static bool
is_confirmed(const char *phase, uint8_t uuid_start)
{
    const uint8_t uuid[QM_UUID_LEN] = {uuid_start};
    g_autofree char *status = g_strdup_printf(
        "<domstatus state='paused' reason='migration'>\n"
        "  <job type='none' async='migration out' phase='%s' flags='0x21'/>\n"
        "  <domain type='kvm' id='1'>\n"
        "    <uuid>07000000-0000-0000-0000-000000000000</uuid>\n"
        "    <metadata><a> async='migration out' phase='confirm3'</a>",
        phase);

    return qm__virt_status_is_confirmed(status, uuid);
}

static void
test_only_success_confirms(void **state)
{
    assert_true(is_confirmed("confirm3", 7));
    assert_false(is_confirmed("confirm3", 8));
    assert_false(is_confirmed("confirm3_cancelled", 7));
    assert_false(is_confirmed("perform3_done", 7));
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_commit_and_takeover),
        cmocka_unit_test(test_only_its_own_nodes_act),
        cmocka_unit_test(test_a_boot_voids_the_claim),
        cmocka_unit_test(test_uris),
        cmocka_unit_test(test_only_success_confirms),
        cmocka_unit_test(memory_is_clear_only_on_request),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
