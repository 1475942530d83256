/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Leases on the NFS server of PATH.
 *
 *   owner PATH                 prints this client's first owner
 *   test PATH                  with a scratch client; prints the lease time
 *   has PATH OWNER             prints yes or no
 *   end PATH OWNER [COMMAND]   if COMMAND succeeds before the confirmation
 *
 * With QM_NFS_STRANGER set, it has other credentials than the kernel.
 */
#include "config.h"
#include <rpc/rpc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "base/timeouts.h"
#include "storage/nfs-lease.h"

typeof(authunix_create) __real_authunix_create, __wrap_authunix_create;

AUTH *
__wrap_authunix_create(char *name, uid_t uid, gid_t gid, int n, gid_t *groups)
{
    return __real_authunix_create(
        name, getenv("QM_NFS_STRANGER") != NULL ? 1 : uid, gid, n, groups);
}

static bool
run_command(void *command, GError **error)
{
    return command == NULL || system(command) == 0;
}

static bool
run(const qm_nfs_mount *mount, char **argv, GError **error)
{
    int64_t deadline = qm__deadline_in(60 * QM_S);
    g_auto(GStrv) owners = qm__nfs_own_owners();
    g_autoptr(qm_nfs_server) server = NULL;
    bool has;

    if (strcmp(argv[1], "owner") == 0)
        return owners[0] != NULL && puts(owners[0]) >= 0;
    if (strcmp(argv[1], "test") == 0)
        return qm__nfs_test_ending(mount, deadline, error) &&
               printf("%u\n", mount->lease_s) > 0;
    if (argv[3] == NULL || !qm__nfs_connect(mount, deadline, &server, error))
        return false;
    if (strcmp(argv[1], "has") == 0)
        return qm__nfs_has_lease(server, argv[3], &has, error) &&
               puts(has ? "yes" : "no") >= 0;
    return qm__nfs_end_lease(server, argv[3], run_command, argv[4], error);
}

int
main(int argc, char **argv)
{
    g_autoptr(GPtrArray) paths = g_ptr_array_new(), mounts = NULL;
    g_autoptr(GError) why = NULL;

    if (argc < 3)
        return 2;
    g_ptr_array_add(paths, argv[2]);
    mounts = qm__nfs_mounts(paths);
    if (mounts->len == 1 && run(mounts->pdata[0], argv, &why))
        return 0;
    (void) puts(why != NULL ? why->message : "failed");
    return 1;
}
