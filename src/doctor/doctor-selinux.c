/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A denial is logged only after a VM has failed to start, which may be in a
 * failover.  So the loaded policy is queried beforehand, through selinuxfs.  A
 * policy that lacks a boolean or type named here yields no finding.
 */
#include "config.h"
#include <fcntl.h>
#include <mntent.h>
#include <stdio.h>
#include <string.h>
#include <sys/xattr.h>
#include <unistd.h>
#include "doctor-selinux.h"

#define VIRTQEMUD  "system_u:system_r:virtqemud_t:s0"
#define PERMISSIVE 1u /* flag of a decision: the domain is not enforced */

static const struct {
    const char *type, *boolean;
} file_systems[] = {
    {"nfs", "virt_use_nfs"},
    {"cifs", "virt_use_samba"},
    {"smb3", "virt_use_samba"},
    {"fuse", "virt_use_fusefs"},
};

/* The first number in a file; -1: it cannot be read. */
static int
read_number(const char *selinuxfs, const char *dir, const char *name)
{
    g_autofree char *path = g_build_filename(selinuxfs, dir, name, NULL);
    g_autofree char *text = NULL;

    return g_file_get_contents(path, &text, NULL, NULL)
               ? (int) g_ascii_strtoll(text, NULL, 10)
               : -1;
}

/* The booleans apply only to files that have their file system's label. */
static const char *
missing_boolean(const char *selinuxfs, const struct mntent *m)
{
    if (hasmntopt(m, "context") != NULL || hasmntopt(m, "seclabel") != NULL)
        return NULL;
    for (size_t i = 0; i < G_N_ELEMENTS(file_systems); i++)
        if (g_str_has_prefix(m->mnt_type, file_systems[i].type) &&
            read_number(selinuxfs, "booleans", file_systems[i].boolean) == 0)
            return file_systems[i].boolean;
    return NULL;
}

static GHashTable *
read_mounts(const char *selinuxfs, const char *table)
{
    GHashTable *mounts =
        g_hash_table_new_full(g_str_hash, g_str_equal, g_free, NULL);
    FILE *file = setmntent(table, "re");
    struct mntent m;
    char line[8192];

    if (file == NULL)
        return mounts;
    while (getmntent_r(file, &m, line, sizeof line) != NULL)
        g_hash_table_insert(mounts, g_strdup(m.mnt_dir),
                            (char *) missing_boolean(selinuxfs, &m));
    (void) endmntent(file); /* always 1 */
    return mounts;
}

static bool
denies_execution(const char *selinuxfs, const char *label)
{
    int class = read_number(selinuxfs, "class/file", "index");
    int bit = read_number(selinuxfs, "class/file/perms", "execute") - 1;
    g_autofree char *path = g_build_filename(selinuxfs, "access", NULL);
    g_autofree char *query = g_strdup_printf(VIRTQEMUD " %s %d", label, class);
    unsigned allowed, flags;
    char reply[128] = "";
    bool answered;
    int fd;

    if (bit < 0 || bit > 31 || (fd = open(path, O_RDWR | O_CLOEXEC)) < 0)
        return false;
    answered = write(fd, query, strlen(query)) > 0 &&
               read(fd, reply, sizeof reply - 1) > 0 &&
               sscanf(reply, "%x %*x %*x %*x %*u %x", &allowed, &flags) == 2;
    (void) close(fd); /* nothing is stored */
    return answered && !(allowed & 1u << bit) && !(flags & PERMISSIVE);
}

cli_selinux *
cli_selinux_read(const char *selinuxfs, const char *mount_table,
                 const char *hook_label)
{
    cli_selinux *s;

    if (read_number(selinuxfs, ".", "enforce") != 1)
        return NULL;
    s = g_new0(cli_selinux, 1);
    s->mounts = read_mounts(selinuxfs, mount_table);
    s->hook_denied =
        hook_label != NULL && denies_execution(selinuxfs, hook_label);
    return s;
}

cli_selinux *
cli_selinux_of_host(void)
{
    char label[256] = "";
    bool hook =
        getxattr(CLI_HOOK, "security.selinux", label, sizeof label - 1) > 0;

    return cli_selinux_read("/sys/fs/selinux", "/proc/self/mounts",
                            hook ? label : NULL);
}

void
cli_selinux_free(cli_selinux *s)
{
    if (s != NULL)
        g_hash_table_unref(s->mounts);
    g_free(s);
}

/* By its name alone: the file server may hang. */
static const char *
boolean_for(const cli_selinux *s, const char *file)
{
    g_autofree char *path = g_strdup(file);
    void *boolean = NULL;
    char *slash;

    while (!g_hash_table_lookup_extended(s->mounts, path, NULL, &boolean) &&
           (slash = strrchr(path, '/')) != NULL)
        *slash = '\0';
    return boolean;
}

static void
check_files(cli_examination *x, const cli_selinux *s, const qm_vm_report *vm)
{
    QM_EACH_STRING (file, vm->files) {
        const char *boolean = boolean_for(s, file);

        if (boolean == NULL || vm->target->resource == NULL)
            continue;
        cli_find(x, CLI_ERROR, vm->target->resource,
                 g_strdup_printf("it cannot start on %s: SELinux does not let "
                                 "QEMU open %s while %s is off",
                                 cli_self_name(x->patient), file, boolean),
                 g_strdup_printf("setsebool -P %s on", boolean));
        return;
    }
}

void
cli_check_selinux(cli_examination *x, const cli_selinux *s, bool virtqemud)
{
    if (s == NULL)
        return;
    QM_EACH_IN (const qm_vm_report, vm, x->patient->looks)
        check_files(x, s, vm);
    if (virtqemud && s->hook_denied)
        cli_find(
            x, CLI_ERROR, cli_self_name(x->patient),
            g_strdup("SELinux does not let virtqemud run the hook " CLI_HOOK
                     ": no VM can start here"),
            g_strdup("semanage permissive -a virtqemud_t   # or allow "
                     "the hook with audit2allow -M"));
}
