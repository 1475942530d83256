/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <sys/inotify.h>
#include "vault_fixture.h"
#include "vault/definition.h"

static int
set_up(void **state)
{
    g_autoptr(qm_definition) d = NULL;
    g_autoptr(qm_vault) vault = NULL;

    (void) fixture_set_up(state);
    g_setenv("QM_STATE_DIR", ((fixture *) *state)->dir, TRUE);
    vault = fixture_open(*state);
    CHECK_OK(qm__definition_read(vault, NULL, &d, &err));
    for (int i = 0; i < 10; i++) {
        g_free(d->vault);
        g_free(d->resource);
        d->vault = g_strdup_printf("/vaults/%d", i);
        d->resource = g_strdup_printf("vm%d", i);
        CHECK_OK(qm__definition_store(d, &err));
    }
    return 0;
}

static void
expect_found(const char *vault, const char *resource, const char *expected)
{
    g_autoptr(qm_definition) d = qm__definition_find(vault, resource);

    assert_string_equal(d != NULL ? d->resource : "", expected);
}

static void
resource_outranks_address(void **state)
{
    expect_found("/vaults/1", "vm1", "vm1");
    expect_found("/vaults/1", "vm2", "vm2");
    expect_found("", "vm2", "vm2");
    expect_found("/vaults/1", "renamed", "vm1");
    expect_found("/elsewhere", NULL, "");
}

static void
other_copies_are_not_read(void **state)
{
    g_autofree char *dir = fixture_path(*state, "definitions");
    struct inotify_event events[256];
    int fd = inotify_init1(IN_NONBLOCK), files = 0;
    ssize_t n;

    assert_true(inotify_add_watch(fd, dir, IN_OPEN) >= 0);
    expect_found("/vaults/3", NULL, "vm3");
    n = read(fd, events, sizeof events);
    assert_true(n > 0);
    for (size_t i = 0; i < (size_t) n / sizeof *events;
         i += 1 + events[i].len / sizeof *events)
        files += !(events[i].mask & IN_ISDIR);
    assert_int_equal(files, 1);
    assert_int_equal(close(fd), 0);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(resource_outranks_address),
        cmocka_unit_test(other_copies_are_not_read),
    };

    return cmocka_run_group_tests(tests, set_up, fixture_tear_down);
}
