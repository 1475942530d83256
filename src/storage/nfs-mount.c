/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <mntent.h>
#include <stdio.h>
#include <string.h>
#include <sys/utsname.h>
#include "base/each.h"
#include "base/mounts.h"
#include "base/proc.h"
#include "nfs-mount.h"

#define NFS_PORT      2049
#define USUAL_LEASE_S 90
#define PARAMETERS    "/sys/module/nfs/parameters/"

static void
free_mount(void *data)
{
    qm_nfs_mount *m = data;

    g_free(m->dir);
    g_free(m->address);
    g_free(m);
}

/* "": it is not set. */
static char *
option(const struct mntent *entry, const char *name)
{
    const char *at = hasmntopt(entry, name);

    if (at == NULL || at[strlen(name)] != '=')
        return g_strdup("");
    at += strlen(name) + 1;
    return g_strndup(at, strcspn(at, ","));
}

static unsigned
number(const char *text, unsigned otherwise)
{
    guint64 n = g_ascii_strtoull(text, NULL, 10);

    return n > 0 && n <= G_MAXUINT16 ? (unsigned) n : otherwise;
}

static unsigned
lease_of(const char *dir, const char *stats)
{
    g_autofree char *head = g_strdup_printf(" mounted on %s with ", dir);
    const char *block = g_strrstr(stats, head), *end, *at;

    if (block == NULL)
        return USUAL_LEASE_S;
    end = strstr(block, "\ndevice ");
    at = g_strstr_len(block, end != NULL ? end - block : -1, "lease_time=");
    return at != NULL ? number(strchr(at, '=') + 1, USUAL_LEASE_S)
                      : USUAL_LEASE_S;
}

static qm_nfs_mount *
new_mount(const struct mntent *entry, const char *stats)
{
    g_autofree char *version = option(entry, "vers");
    g_autofree char *port = option(entry, "port");
    g_autofree char *security = option(entry, "sec");
    g_autofree char *protocol = option(entry, "proto");
    const char *dot = strchr(version, '.');
    qm_nfs_mount *m = g_new0(qm_nfs_mount, 1);

    m->dir = g_strdup(entry->mnt_dir);
    m->address = option(entry, "addr");
    /* A server for RDMA usually listens on TCP, too. */
    m->port =
        g_str_has_prefix(protocol, "rdma") ? NFS_PORT : number(port, NFS_PORT);
    m->major = number(version, 0);
    m->minor = dot != NULL ? number(dot + 1, 0) : 0;
    m->lease_s = lease_of(m->dir, stats);
    if (m->major < 4 || m->minor == 0)
        m->obstacle = "the mount uses an NFS version before 4.1";
    else if (g_str_has_prefix(security, "krb5"))
        m->obstacle = "the mount uses Kerberos";
    return m;
}

GPtrArray *
qm__nfs_mounts_parse(const char *mounts, const char *stats)
{
    GPtrArray *list = g_ptr_array_new_with_free_func(free_mount);
    g_autofree char *table = g_strdup(mounts);
    g_autofree char *unescaped = g_strcompress(stats);
    FILE *file = fmemopen(table, strlen(table), "r");
    struct mntent entry;
    char line[8192];

    if (file == NULL)
        return list;
    while (getmntent_r(file, &entry, line, sizeof line) != NULL)
        if (strcmp(entry.mnt_type, "nfs") == 0 ||
            strcmp(entry.mnt_type, "nfs4") == 0)
            g_ptr_array_add(list, new_mount(&entry, unescaped));
    (void) fclose(file); /* only read */
    return list;
}

/* "": missing or unset. */
static char *
read_kernel(const char *path)
{
    g_autofree char *text = qm__read_text("%s", path);

    return text == NULL || strcmp(text, "(null)") == 0 ? g_strdup("")
                                                       : g_steal_pointer(&text);
}

GPtrArray *
qm__nfs_mounts(const GPtrArray *paths)
{
    g_autofree char *mounts = read_kernel("/proc/self/mounts");
    g_autofree char *stats = read_kernel("/proc/self/mountstats");
    g_autoptr(GHashTable) used =
        g_hash_table_new_full(g_str_hash, g_str_equal, g_free, NULL);
    GPtrArray *list = qm__nfs_mounts_parse(mounts, stats);

    if (paths == NULL || list->len == 0)
        return list;
    QM_EACH_IN (const char, path, paths) {
        g_autoptr(qm_mount) mount = path != NULL && g_path_is_absolute(path)
                                        ? qm__remote_mount(path)
                                        : NULL;

        if (mount != NULL)
            (void) g_hash_table_add(used, g_strdup(mount->dir));
    }
    /* Of two mounts in one place, the later one counts. */
    for (guint i = list->len; i-- > 0;)
        if (!g_hash_table_remove(used, ((qm_nfs_mount *) list->pdata[i])->dir))
            (void) g_ptr_array_remove_index(list, i);
    return list;
}

/* The kernel does not show an owner, and uses the host name of the time of
 * mounting.  So this can be wrong; the server then does not know it. */
GStrv
qm__nfs_own_owners(void)
{
    g_autofree char *recovers = read_kernel(PARAMETERS "recover_lost_locks");
    g_autofree char *net_id =
        read_kernel("/sys/fs/nfs/net/nfs_client/identifier");
    g_autofree char *module_id = read_kernel(PARAMETERS "nfs4_unique_id");
    const char *id = *net_id != '\0' ? net_id : module_id;
    g_autoptr(GPtrArray) mounts = qm__nfs_mounts(NULL);
    GPtrArray *owners = g_ptr_array_new();
    struct utsname host;

    (void) uname(&host); /* cannot fail */
    for (guint i = 0; *recovers != 'Y' && i < mounts->len; i++) {
        const qm_nfs_mount *m = mounts->pdata[i];
        g_autofree char *owner =
            g_strdup_printf("Linux NFSv4.%u %.63s%s%s", m->minor, id,
                            *id != '\0' ? "/" : "", host.nodename);

        if (m->obstacle == NULL &&
            !g_ptr_array_find_with_equal_func(owners, owner, g_str_equal, NULL))
            g_ptr_array_add(owners, g_steal_pointer(&owner));
    }
    g_ptr_array_add(owners, NULL);
    return (GStrv) g_ptr_array_free(owners, FALSE);
}
