/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A vault below a mount point: what lies there is opened only when the file
 * system is mounted, and the cluster is asked only where that is worth it.
 */
#include "config.h"
#include <stdlib.h>
#include <string.h>
#include "unit.h"
#include "engine/engine-private.h"
#include "pacemaker/model/cib-model.h"

#define VAULT "/vm/vault"
#define MOUNT(id, directory)                                                   \
    "<primitive id='" id "' class='ocf' provider='heartbeat' "                 \
    "type='Filesystem'><instance_attributes id='" id "-i'><nvpair id='" id     \
    "-d' name='directory' value='" directory                                   \
    "'/></instance_attributes></primitive>"
#define CIB(resources)                                                         \
    "<cib><configuration><resources>" resources                                \
    "</resources></configuration></cib>"

static const char one_node[] = CIB(MOUNT("fs_vm", "/vm"));
static const char all_nodes[] =
    CIB("<clone id='all'>" MOUNT("gfs_vm", "/vm") "</clone>");
static const char elsewhere[] = CIB(MOUNT("fs_web", "/srv/web"));

static const char *cib;                   /* NULL: it cannot be read */
static bool shared;                       /* the vault is on NFS, say */
static unsigned asked, looks, mounted_at; /* look; 0: never */

bool
__wrap_qm__cib_load_without_vms(int64_t deadline, qm_cib **ret, GError **error);
bool __wrap_qm__state_is_shared(const char *path);
bool __wrap_qm__is_mounted(const char *directory, const char *table);

bool
__wrap_qm__cib_load_without_vms(int64_t deadline, qm_cib **ret, GError **error)
{
    asked++;
    if (cib == NULL) {
        g_set_error(error, QM_ERROR, QM_ERROR_IO, "no configuration");
        return false;
    }
    return qm__cib_parse(cib, ret, error);
}

bool
__wrap_qm__state_is_shared(const char *path)
{
    return shared;
}

bool
__wrap_qm__is_mounted(const char *directory, const char *table)
{
    assert_string_equal(directory, "/vm");
    return mounted_at != 0 && ++looks >= mounted_at;
}

static void
begin(qm_engine *e, const char *configuration, unsigned mounted)
{
    memset(e, 0, sizeof *e);
    e->params.vault = VAULT;
    qm__timeouts_for(10000, qm__now(), &e->t);
    CHECK_OK(qm_url_parse(VAULT, &e->url, &err));
    cib = configuration;
    shared = false;
    asked = looks = 0;
    mounted_at = mounted;
}

static void
it_has_to_be_mounted(void **state)
{
    qm_engine e;

    begin(&e, one_node, 0);
    CHECK_OK(qm__engine_find_mount(&e, &err));
    CHECK_FAILS(qm__engine_need_mount(&e, 0, &err), QM_ERROR_REFUSED);
    assert_true(e.unmounted && e.mount_moves);
    assert_string_equal(e.mounted_by, "fs_vm");
    mounted_at = 1;
    CHECK_OK(qm__engine_need_mount(&e, 0, &err));
    assert_false(e.unmounted);
    qm__engine_close(&e);

    /* A cluster file system may be missing on one node, too. */
    begin(&e, all_nodes, 0);
    CHECK_OK(qm__engine_find_mount(&e, &err));
    CHECK_FAILS(qm__engine_need_mount(&e, 0, &err), QM_ERROR_REFUSED);
    assert_false(e.mount_moves);
    qm__engine_close(&e);
}

static void
it_is_waited_for(void **state)
{
    qm_engine e;

    begin(&e, one_node, 3);
    CHECK_OK(qm__engine_find_mount(&e, &err));
    CHECK_OK(qm__engine_need_mount(&e, e.t.end, &err));
    assert_int_equal(looks, 3);
    qm__engine_close(&e);
}

static void
nothing_to_mount(void **state)
{
    qm_engine e;

    begin(&e, elsewhere, 0);
    CHECK_OK(qm__engine_find_mount(&e, &err));
    CHECK_OK(qm__engine_need_mount(&e, 0, &err));
    assert_null(e.mount);
    qm__engine_close(&e);
}

/* An old vault may be below it. */
static void
unknown_is_no_yes(void **state)
{
    qm_engine e;

    begin(&e, NULL, 0);
    CHECK_FAILS(qm__engine_find_mount(&e, &err), QM_ERROR_IO);
    CHECK_FAILS(qm__engine_recall_mount(&e, &err), QM_ERROR_IO);
    qm__engine_close(&e);
}

static void
on_nfs_nobody_is_asked(void **state)
{
    qm_engine e;

    begin(&e, one_node, 0);
    shared = true;
    CHECK_OK(qm__engine_find_mount(&e, &err));
    CHECK_OK(qm__engine_recall_mount(&e, &err));
    CHECK_OK(qm__engine_need_mount(&e, 0, &err));
    assert_int_equal(asked, 0);
    qm__engine_close(&e);
}

/* A monitor every few seconds costs no look at the configuration. */
static void
a_start_leaves_a_note(void **state)
{
    char mount[] = "/vm";
    qm_local note = {.uuid = {1}, .generation = 1, .mount = mount};
    qm_engine e;

    begin(&e, one_node, 0);
    CHECK_OK(qm__engine_recall_mount(&e, &err));
    assert_int_equal(asked, 1); /* never started here */
    qm__engine_close(&e);

    CHECK_OK(qm__local_write(VAULT, &note, &err));
    begin(&e, NULL, 0);
    CHECK_OK(qm__engine_recall_mount(&e, &err));
    CHECK_FAILS(qm__engine_need_mount(&e, 0, &err), QM_ERROR_REFUSED);
    assert_int_equal(asked, 0);
    qm__engine_close(&e);

    note.mount = NULL;
    CHECK_OK(qm__local_write(VAULT, &note, &err));
    begin(&e, NULL, 0);
    CHECK_OK(qm__engine_recall_mount(&e, &err));
    CHECK_OK(qm__engine_need_mount(&e, 0, &err));
    qm__engine_close(&e);
    qm__local_remove(VAULT);
}

int
main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_has_to_be_mounted),
        cmocka_unit_test(it_is_waited_for),
        cmocka_unit_test(nothing_to_mount),
        cmocka_unit_test(unknown_is_no_yes),
        cmocka_unit_test(on_nfs_nobody_is_asked),
        cmocka_unit_test(a_start_leaves_a_note),
    };
    g_autofree char *dir = g_dir_make_tmp("qm-mount-XXXXXX", NULL);
    g_autofree char *remove = g_strdup_printf("rm -rf '%s'", dir);
    int failed;

    assert_true(g_setenv("QM_RUN_DIR", dir, TRUE));
    failed = cmocka_run_group_tests(tests, NULL, NULL);
    return failed + (system(remove) != 0);
}
