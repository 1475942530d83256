/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A probe on a node that does not have the vault: "not running" only when
 * nothing of this boot speaks for it.
 */
#include "config.h"
#include <stdlib.h>
#include <string.h>
#include <uuid/uuid.h>
#include "unit.h"
#include <glib/gstdio.h>
#include "engine/engine-private.h"

#define VAULT "/vm/vault"

static const uint8_t own[QM_UUID_LEN] = {1}, other[QM_UUID_LEN] = {2};
static const uint8_t *running; /* the VM of the only QEMU; NULL: none */
static bool answers = true;    /* the cluster takes what is published */
static unsigned published;

bool __wrap_qm__vm_processes(GArray **ret, GError **error);
bool __wrap_qm__cluster_publish_boot(qm_cluster *c, int64_t deadline,
                                     GError **error);

bool
__wrap_qm__vm_processes(GArray **ret, GError **error)
{
    *ret = g_array_new(FALSE, FALSE, QM_UUID_LEN);
    if (running != NULL)
        g_array_append_vals(*ret, running, 1);
    return true;
}

/* So that another node learns that this one was booted anew. */
bool
__wrap_qm__cluster_publish_boot(qm_cluster *c, int64_t deadline, GError **error)
{
    published++;
    if (!answers)
        g_set_error(error, QM_ERROR, QM_ERROR_IO, "no attributes");
    return answers;
}

static bool
never_here(GError **error)
{
    /* Never looked into: all that is asked of it is replaced. */
    static int nobody;
    qm_engine e = {.params = {.vault = VAULT},
                   .resource = "web",
                   .cluster = (qm_cluster *) &nobody};

    return qm__engine_never_here(&e, error);
}

static void
started(const char *vault, const char *resource)
{
    qm_local note = {.generation = 1, .resource = (char *) resource};

    memcpy(note.uuid, own, QM_UUID_LEN);
    CHECK_OK(qm__local_write(vault, &note, &err));
}

static void
nothing_is_known(void **state)
{
    published = 0;
    CHECK_OK(never_here(&err));
    assert_int_equal(published, 1);
    answers = false;
    CHECK_FAILS(never_here(&err), QM_ERROR_IO);
    answers = true;
}

static void
it_was_started(void **state)
{
    started(VAULT, "web");
    CHECK_FAILS(never_here(&err), QM_ERROR_BUSY);
    qm__local_remove(VAULT); /* a stop does that */
    CHECK_OK(never_here(&err));
}

/* Its resource had another vault then. */
static void
with_another_vault(void **state)
{
    started("/vm/old", "web");
    CHECK_FAILS(never_here(&err), QM_ERROR_BUSY);
    qm__local_remove("/vm/old");
    started("/vm/old", "db");
    CHECK_OK(never_here(&err));
    qm__local_remove("/vm/old");
}

/* Which VM the vault is of is known if it was open here once. */
static void
a_qemu_runs(void **state)
{
    running = other;
    CHECK_FAILS(never_here(&err), QM_ERROR_BUSY);
    qm__address_note(VAULT, own);
    CHECK_OK(never_here(&err));
    running = own;
    CHECK_FAILS(never_here(&err), QM_ERROR_BUSY);
    running = NULL;
}

/* Other VMs run here, which nobody has to know. */
static void
its_file_system_is_elsewhere(void **state)
{
    static int nobody;
    qm_engine e = {.params = {.vault = "/vm/new"},
                   .resource = "web",
                   .cluster = (qm_cluster *) &nobody};

    running = other;
    CHECK_FAILS(qm__engine_never_here(&e, &err), QM_ERROR_BUSY);
    e.unmounted = true;
    CHECK_OK(qm__engine_never_here(&e, &err));
    running = own;
    qm__address_note("/vm/new", own);
    CHECK_FAILS(qm__engine_never_here(&e, &err), QM_ERROR_BUSY);
    running = NULL;
}

static void
an_action_is_under_way(void **state)
{
    g_autofree char *path = qm__vm_path(own, "lock");
    g_autoptr(qm_lock) lock = NULL;

    qm__address_note(VAULT, own);
    CHECK_OK(qm__runtime_prepare(own, &err));
    CHECK_OK(qm__lock_take(path, "start", 0, &lock, &err));
    CHECK_FAILS(never_here(&err), QM_ERROR_BUSY);
    g_clear_pointer(&lock, qm__lock_release);
    CHECK_OK(never_here(&err));
}

static void
no_cluster(void **state)
{
    qm_engine e = {.params = {.vault = VAULT}, .resource = "web"};

    CHECK_FAILS(qm__engine_never_here(&e, &err), QM_ERROR_BUSY);
}

int
main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(nothing_is_known),
        cmocka_unit_test(it_was_started),
        cmocka_unit_test(with_another_vault),
        cmocka_unit_test(a_qemu_runs),
        cmocka_unit_test(its_file_system_is_elsewhere),
        cmocka_unit_test(an_action_is_under_way),
        cmocka_unit_test(no_cluster),
    };
    g_autofree char *dir = g_dir_make_tmp("qm-probe-XXXXXX", NULL);
    g_autofree char *remove = g_strdup_printf("rm -rf '%s'", dir);
    int failed;

    assert_true(g_setenv("QM_RUN_DIR", dir, TRUE));
    assert_true(g_setenv("QM_STATE_DIR", dir, TRUE));
    failed = cmocka_run_group_tests(tests, NULL, NULL);
    return failed + (system(remove) != 0);
}
