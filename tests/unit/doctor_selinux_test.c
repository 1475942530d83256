/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The doctor's SELinux checks, against files that stand in for selinuxfs.
 */
#include "config.h"
#include <string.h>
#include "doctor/doctor-selinux.h"
#include "scratch_dir.h"

/* In a plain file, the reply follows the bytes that the query overwrites. */
#define DECISION(allowed, flags)                                               \
    "printf '%80s' '' >access; echo " allowed " ffffffff 0 ffffffff 1 " flags  \
    " >>access"

/* @fix NULL: no finding. */
static void
check(const char *file, bool virtqemud, const char *fix)
{
    cli_selinux *s = cli_selinux_read(".", "mounts", "u:r:virt_hook_t:s0");
    g_autoptr(GPtrArray) found =
        g_ptr_array_new_with_free_func(cli_finding_free);
    g_autoptr(GPtrArray) vms = g_ptr_array_new();
    char *files[] = {(char *) file, NULL};
    qm_vm_ref ref = {.resource = (char *) "web"};
    qm_vm_report vm = {.target = &ref, .files = files};
    cli_patient patient = {.looks = vms};
    cli_examination x = {&patient, NULL, found};

    g_ptr_array_add(vms, &vm);
    cli_check_selinux(&x, s, virtqemud);
    cli_selinux_free(s);
    assert_int_equal(found->len, fix != NULL);
    if (fix != NULL)
        assert_non_null(strstr(((cli_finding *) found->pdata[0])->mend, fix));
}

static void
booleans(void **state)
{
    sh("mkdir booleans; echo 1 >enforce;"
       "echo 0 0 >booleans/virt_use_nfs; echo 0 0 >booleans/virt_use_fusefs;"
       "printf 's %s 0 0\\n' '/vm nfs4 rw' '/vm/local xfs rw' "
       "'/labelled nfs4 rw,context=x' '/g fuse.glusterfs rw' >mounts");
    check("/vm/a/disk", false, "setsebool -P virt_use_nfs on");
    check("/g/disk", false, "virt_use_fusefs");
    check("/vm/local/disk", false, NULL);
    check("/vm2/disk", false, NULL);
    check("/labelled/disk", false, NULL);
    sh("echo 1 1 >booleans/virt_use_nfs");
    check("/vm/a/disk", false, NULL);
    sh("echo 0 >enforce");
    check("/g/disk", false, NULL);
}

static void
hook(void **state)
{
    sh("mkdir -p class/file/perms; echo 1 >enforce; echo 6 >class/file/index;"
       "echo 15 >class/file/perms/execute");
    check(NULL, true, NULL);
    sh(DECISION("40053", "0"));
    check(NULL, true, "virtqemud_t");
    check(NULL, false, NULL);
    sh(DECISION("40053", "1"));
    check(NULL, true, NULL);
    sh(DECISION("44053", "0"));
    check(NULL, true, NULL);
}

static bool
counts(const char *record)
{
    return g_regex_match_simple(CLI_DENIAL_PATTERN, record, 0, 0);
}

static void
only_enforced_denials_count(void **state)
{
    assert_true(counts("avc:  denied  { execute } name=quickmig permissive=0"));
    assert_false(
        counts("avc:  denied  { execute } name=quickmig permissive=1"));
    assert_true(counts("apparmor=\"DENIED\" name=\"/run/quickmig/gate\""));
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        IN_SCRATCH(booleans),
        IN_SCRATCH(hook),
        cmocka_unit_test(only_enforced_denials_count),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
