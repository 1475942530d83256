/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Which two VMs conflict over their storage, and which of them wins.
 */
#include "config.h"
#include "base/timeouts.h"
#include "pacemaker/cluster.h"
#include "engine/integrity/ownership.h"
#include "scratch_dir.h"

#define DISK(type, inner)                                                      \
    "<domain><devices><disk type='" type "'><target dev='vda'/>" inner         \
    "</disk></devices></domain>"
#define IMAGE(name, more) DISK("file", "<source file='@/" name "'/>" more)
#define QCOW2(name)       IMAGE(name, "<driver type='qcow2'/>")
#define NET(protocol, name, host)                                              \
    DISK("network", "<source protocol='" protocol "' name='" name              \
                    "'><host " host "/></source>")

static const uint8_t owner_uuid[QM_UUID_LEN] = {1}, new_uuid[QM_UUID_LEN] = {2};

static bool
always(const qm_record *record, void *opaque, GError **error)
{
    return true;
}

static void
create_owner(const char *definition, qm_record record)
{
    g_autofree char *xml = in_scratch(definition), *dir = in_scratch("@/vault");
    qm_vault_params params = {.url = dir, .node_id = 1};
    int64_t deadline = qm__deadline_in(60 * QM_S);
    g_autoptr(qm_vault) vault = NULL;
    qm_record old;

    sh("rm -rf vault && mkdir vault");
    CHECK_OK(qm_vault_format(&params, owner_uuid, "web", xml, false, deadline,
                             &err));
    CHECK_OK(qm_vault_open(&params, deadline, &vault, &err));
    CHECK_OK(qm_vault_acquire(vault, always, NULL, deadline, &old, &err));
    record.owner.id = 1;
    CHECK_OK(qm_vault_write_record(vault, &record, &err));
}

/* In a cluster large enough for the cache. */
static bool
allowed(qm_claim claim)
{
    g_autofree char *xml = in_scratch(claim.xml), *dir = in_scratch("@/vault");
    const qm_params params = {0};
    qm_resource web = {.id = (char *) "web", .params = &params, .vault = dir},
                self = {.id = (char *) "new", .params = &params};
    g_autoptr(GPtrArray) resources = g_ptr_array_new();
    g_autofree char *unchecked = NULL;
    g_autoptr(GError) why = NULL;

    for (int i = 0; i < 20; i++)
        g_ptr_array_add(resources, i == 0 ? &web : &self);
    claim.xml = xml;
    claim.uuid = claim.uuid != NULL ? claim.uuid : new_uuid;
    if (!qm__ownership_check(&claim, resources, qm__deadline_in(60 * QM_S),
                             &unchecked, &why))
        assert_true(g_error_matches(why, QM_ERROR, QM_ERROR_REFUSED));
    assert_null(unchecked);
    return why == NULL;
}

static void
disks(void **state)
{
    static const struct {
        const char *owner, *newcomer;
        bool allowed;
    } rows[] = {
        {IMAGE("a", ""), IMAGE("copy", ""), true},
        {IMAGE("a", ""), IMAGE("./a", ""), false},
        {IMAGE("a", ""), IMAGE("soft", ""), false},
        {IMAGE("a", ""), IMAGE("hard", ""), false},
        {IMAGE("missing", ""), IMAGE("/./missing", ""), false},
        {IMAGE("a", ""), IMAGE("a", "<readonly/>"), true},
        {IMAGE("a", ""), IMAGE("a", "<shareable/>"), false},
        {IMAGE("a", "<shareable/>"), IMAGE("soft", "<shareable/>"), true},
        {IMAGE("a", ""), QCOW2("one"), false},
        {QCOW2("one"), IMAGE("hard", ""), false},
        {QCOW2("one"), QCOW2("two"), true},
        {NET("rbd", "p/a", "name='m1'"), NET("rbd", "p/a", "name='m2'"), false},
        {NET("rbd", "p/a", "name='m1'"), NET("rbd", "p/b", "name='m1'"), true},
        {NET("nbd", "a", "name='127.0.0.1'"),
         NET("nbd", "a", "name='127.1' port='10809'"), false},
        {NET("nbd", "a", "name='127.0.0.1'"),
         NET("nbd", "a", "name='127.0.0.1' port='10810'"), true},
    };

    sh("truncate -s 1M a && cp a copy && ln a hard && ln -s a soft &&"
       "qemu-img create -q -f qcow2 -b a -F raw one && cp one two");
    for (size_t i = 0; i < G_N_ELEMENTS(rows); i++) {
        create_owner(rows[i].owner, (qm_record){0});
        if (allowed((qm_claim){.xml = rows[i].newcomer}) != rows[i].allowed)
            fail_msg("row %zu: %s", i, rows[i].newcomer);
    }
}

static void
vaults(void **state)
{
    g_autofree char *link = in_scratch("@/link/");
    qm_claim claim = {.xml = IMAGE("b", ""), .vault = link};
    qm_record record = {0};

    create_owner(IMAGE("a", ""), record);
    sh("ln -s vault link");
    assert_false(allowed(claim));
    claim.replaces = true;
    assert_true(allowed(claim));
    claim = (qm_claim){.xml = IMAGE("a", ""), .uuid = owner_uuid};
    assert_true(allowed(claim)); /* an edit of the owner itself */
    claim.resource = "new";
    claim.record = &record;
    assert_false(allowed(claim)); /* a second resource for it */
}

static void
exactly_one_starts(void **state)
{
    static const qm_record ascending[] = {
        {.image_id = 2},
        {.image_id = 1},
        {.image_id = 3, .generation = 1},
        {.image_id = 4, .generation = 1, .state = QM_STATE_SAVED},
        {.image_id = 5, .generation = 1, .state = QM_STATE_RUNNING},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(ascending); i++) {
        create_owner(IMAGE("a", ""), ascending[i]);
        for (size_t j = 0; j < G_N_ELEMENTS(ascending); j++) {
            qm_claim claim = {.xml = IMAGE("a", ""),
                              .resource = "new",
                              .record = &ascending[j]};

            assert_int_equal(allowed(claim), j > i);
        }
    }
    sh("rm -r vault"); /* a VM without a conflict does not read it again */
    assert_true(
        allowed((qm_claim){.xml = IMAGE("b", ""), .record = &ascending[2]}));
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        IN_SCRATCH(disks),
        IN_SCRATCH(vaults),
        IN_SCRATCH(exactly_one_starts),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
