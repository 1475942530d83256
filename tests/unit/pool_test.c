/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The pure parts of vault pools and of Ceph: addresses, space, and the list of
 * an image's clients.
 */
#include "config.h"
#include <string.h>
#include "base/url.h"
#include "disk/rbd/rbd.h"
#include "image/room.h"
#include "ops/lookup/pool.h"
#include "unit.h"
#include "vault/vault-pool.h"

#define GIB (UINT64_C(1) << 30)

static void
test_addresses(void **state)
{
    g_autofree char *ceph = qm__pool_address("ceph://u@m/p?secret=s", "web");

    assert_string_equal(ceph, "ceph://u@m/p/web?secret=s");
    assert_true(qm__pool_contains("ceph://u@m/p?secret=s", ceph));
    assert_false(qm__pool_contains("ceph://u@m/p", ceph));
    assert_true(qm__pool_contains("/a?b", "/a?b/web"));
    assert_false(qm__pool_contains("/a", "/ab/web"));
    assert_false(qm__pool_contains("/a", "/a/b/web"));
}

static void
test_ceph_urls(void **state)
{
    static const char *const bad[] = {
        "ceph://",          "ceph://m",         "ceph://m/p/v/x",
        "ceph://m//v",      "ceph://u:key@m/p", "ceph://m/p?secret=s",
        "ceph://u@m/p?x=1", "ceph://m:0/p",     "ceph://m/p q"};
    g_autoptr(qm_url) url = NULL, bare = NULL;
    g_auto(GStrv) path = NULL;

    assert_true(qm_url_parse("ceph://u@a,[::1]:3300/p/v/", &url, NULL));
    path = qm__url_pool_path(url);
    assert_string_equal(url->portal, "a");
    assert_string_equal(url->more[0], "[::1]:3300");
    assert_string_equal(qm__url_secret_name(url), "ceph:client.u secret");
    assert_string_equal(path[0], "p");
    assert_string_equal(path[1], "v");
    assert_true(qm_url_parse("ceph:///p", &bare, NULL));
    assert_null(bare->portal);
    for (size_t i = 0; i < G_N_ELEMENTS(bad); i++) {
        g_autoptr(GError) why = NULL;
        qm_url *none = NULL;

        assert_false(qm_url_parse(bad[i], &none, &why));
        assert_null(strstr(why->message, "key@"));
    }
}

static void
add_vm(GPtrArray *vms, const char *vault, const char *node, uint64_t gib)
{
    g_autofree char *id = g_strdup_printf("vm%u", vms->len);
    qm_vm_report *vm = qm__vm_report_new(qm__vm_ref_new(id, vault, NULL));

    vm->dom = g_new0(qm_domxml, 1);
    vm->dom->memory = gib * GIB;
    vm->record.state = node != NULL ? QM_STATE_RUNNING : QM_STATE_SAVED;
    g_strlcpy(vm->record.owner.name, node != NULL ? node : "n1", QM_NAME_MAX);
    g_ptr_array_add(vms, vm);
}

static void
test_demand(void **state)
{
    g_autoptr(GPtrArray) vms = g_ptr_array_new();
    char address[] = "/p";
    qm_pool_report r = {.address = address};

    add_vm(vms, "/p/a", "n2", 7);
    ((qm_vm_report *) vms->pdata[0])->target->config =
        qm__config_with(NULL, "stop_action", "shutdown");
    add_vm(vms, "/p/b", "n1", 1);
    for (int i = 0; i < 4; i++)
        add_vm(vms, "/p/c", "n1", 2);
    add_vm(vms, "/p/saved", NULL, 64);
    add_vm(vms, "/other/d", "n1", 64);
    qm__pool_demand(&r, vms);
    assert_int_equal(r.used, 7);
    assert_string_equal(r.drain_node, "n1");
    assert_int_equal(r.drain, 4 * qm__room_to_save(2 * GIB));
    assert_int_equal(r.shutdown, r.drain + qm__room_to_save(GIB));
    r.free = r.shutdown;
    assert_null(qm__pool_shortage(&r));
    g_free(r.drain_node);
    for (guint i = 0; i < vms->len; i++) {
        g_clear_pointer(&((qm_vm_report *) vms->pdata[i])->dom, g_free);
        qm__vm_report_free(vms->pdata[i]);
    }
}

/* Whoever writes the list must not get a whole host blocklisted. */
static void
test_clients(void **state)
{
    g_autoptr(GArray) clients = qm__rbd_clients_in(
        "version\n1 1 10.0.0.1:0/0\n1 1 10.0.0.1\n1 1 10.0.0.0/24\n"
        "1 1 10.0.0.1:0/1\",\"x\n\xff \xff \xff\n"
        "7 2 10.0.0.2:0/55\n8 3 [fd00::1]:0/4294967295 later\n");
    g_autofree char *once = qm__rbd_clients_out(clients);
    g_autofree char *twice = qm__rbd_clients_out(clients);

    assert_string_equal(strchr(once, '\n'),
                        "\n7 2 10.0.0.2:0/55\n8 3 [fd00::1]:0/4294967295");
    assert_string_not_equal(once, twice);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_addresses), cmocka_unit_test(test_ceph_urls),
        cmocka_unit_test(test_demand), cmocka_unit_test(test_clients)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
