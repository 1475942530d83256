/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A save that was cut off counts for nothing only when that is sure, not
 * because the vault could not be read a moment ago.
 */
#include "config.h"
#include "engine/engine-private.h"
#include "vault_fixture.h"

#define XML                                                                    \
    "<domain type='test'><name>vm1</name>"                                     \
    "<uuid>aa010203-0000-0000-0000-000000000000</uuid>"                        \
    "<memory>1024</memory><os><type>hvm</type></os></domain>"

static const qm_node self = {.id = 1, .name = "n1", .boot = {7}};

const qm_node *__wrap_qm__cluster_self(const qm_cluster *c);

const qm_node *
__wrap_qm__cluster_self(const qm_cluster *c)
{
    return &self;
}

static bool
see(const fixture *f, qm_facts *ret, GError **error)
{
    qm_engine e = {.params = {.vault = f->dir}, .vault = fixture_open(f)};
    const qm_record record = {
        .state = QM_STATE_SAVING, .image_id = 1, .owner = self};
    bool ok;

    qm__timeouts_for(120000, qm__now(), &e.t);
    CHECK_OK(
        qm__vm_open("test:///default", fixture_uuid, e.t.end, &e.vm, &err));
    ok = qm__engine_facts(&e, &record, QM_EVENT_PROBE, ret, error);
    g_clear_pointer(&e.dom, qm__domxml_free);
    g_free(e.xml);
    qm__source_note_free(e.sources);
    qm__vm_close(e.vm);
    qm_vault_close(e.vault);
    return ok;
}

static void
unreadable_is_not_incomplete(void **state)
{
    static const char *const copies[] = {"domain.xml.0", "domain.xml.1"};
    fixture *f = *state;
    qm_vault *v = fixture_acquire(f, &(qm_record){0});
    qm_facts facts;

    CHECK_OK(qm_vault_write_xml(v, XML, &err));
    CHECK_OK(qm_vault_write_xml(v, XML, &err));
    qm_vault_close(v);
    CHECK_OK(see(f, &facts, &err));
    assert_int_equal(facts.domain, QM_DOMAIN_NONE);
    assert_int_equal(facts.image, QM_IMAGE_INCOMPLETE); /* never begun */
    for (size_t i = 0; i < G_N_ELEMENTS(copies); i++) {
        g_autofree char *path = fixture_path(f, copies[i]);

        assert_int_equal(unlink(path), 0);
        assert_int_equal(symlink(copies[i], path), 0);
    }
    CHECK_FAILS(see(f, &facts, &err), QM_ERROR_IO);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(unreadable_is_not_incomplete,
                                        fixture_set_up, fixture_tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
