/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A mark is an empty file with a random name, so nodes that begin at the same
 * time need not agree on one.  Each vault lists the marks that its VM has used.
 * The other VMs' lists protect the first backup of a new VM.
 */
#include "config.h"
#include "backup-destination.h"
#include <mntent.h>
#include <string.h>
#include "base/share-files.h"
#include "base/share.h"
#include "base/strv.h"
#include "engine/integrity/shared-paths.h"
#include "vault/vault-address.h"
#include "virt/disk-host.h"

#define MARK      ".quickmig-"
#define ALL_NODES "*"
#define LIST_MAX  4096 /* bytes in the vault */

/* An entry of the list has these, separated by tabs. */
enum { ID, NODE, MOUNT, PATH, FIELDS };

typedef struct {
    qm_destination *d;
    const char *node;
    GStrv names;   /* in the directory; NULL: it does not exist */
    bool expected; /* it should have a known mark */
} search;

/* Would a file system at @mount hold it, if that were mounted? */
static bool
lacks_mount(const qm_destination *d, const char *mount)
{
    size_t length = strlen(mount);

    return length > strlen(d->mount) && strncmp(d->real, mount, length) == 0 &&
           (d->real[length] == '/' || d->real[length] == '\0');
}

static void
locate(const qm_session *s, qm_destination *d)
{
    const char *vault = s->local.target->vault;
    qm_disk_host host =
        qm__disk_host(s->local.target->hypervisor, qm__op_deadline(s->ctx));
    g_autofree char *own = g_build_filename(d->dir, s->name, NULL);
    const qm_disk place = {.local = true, .path = own};

    d->real = qm__path_resolve_new(d->dir);
    if (d->real == NULL)
        d->real = g_strdup(d->dir);
    (void) qm__fs_locks_at(d->real, NULL, &d->mount); /* it needs no locks */
    if (d->mount == NULL)
        d->mount = g_strdup("/");
    d->local =
        qm__place_of(&place, qm__vault_in_file_system(vault) ? vault : NULL,
                     s->definition, &host) == QM_SOURCE_HOST;
}

static bool
fstab_expects_mount(const qm_destination *d)
{
    FILE *table = setmntent(_PATH_MNTTAB, "re");
    const struct mntent *m;
    bool found = false;

    while (table != NULL && (m = getmntent(table)) != NULL) {
        g_autofree char *dir = g_canonicalize_filename(m->mnt_dir, "/");

        found |= lacks_mount(d, dir);
    }
    if (table != NULL)
        (void) endmntent(table);
    return found;
}

/* NULL: none. */
static char *
first_mark(GStrv names)
{
    QM_EACH_STRING (name, names)
        if (g_str_has_prefix(name, MARK) &&
            g_uuid_string_is_valid(name + strlen(MARK)))
            return g_strdup(name + strlen(MARK));
    return NULL;
}

/* Does the vault of @vm know it? */
static bool
consult(search *x, const char *vm, const qm_data_note *note)
{
    /* Release 0.3.0 records only the path. */
    if (note->destinations == NULL) {
        bool used = g_strcmp0(note->backup_dir, x->d->dir) == 0;

        x->expected |= used;
        return used && x->names != NULL && qm__strv_has(x->names, vm) &&
               !fstab_expects_mount(x->d);
    }
    QM_EACH_STRING (entry, note->destinations) {
        g_auto(GStrv) f = g_strsplit(entry, "\t", FIELDS);
        g_autofree char *mark = g_strconcat(MARK, f[ID], NULL);

        if (g_strv_length(f) != FIELDS)
            continue;
        x->expected |= lacks_mount(x->d, f[MOUNT]);
        if (strcmp(f[PATH], x->d->dir) != 0)
            continue;
        if (x->names != NULL && qm__strv_has(x->names, mark)) {
            g_free(x->d->id);
            x->d->id = g_strdup(f[ID]);
            return true;
        }
        x->expected |=
            strcmp(f[NODE], ALL_NODES) == 0 || strcmp(f[NODE], x->node) == 0;
    }
    return false;
}

/* Without a mark, one vault that expects one settles it. */
static bool
consult_others(qm_session *s, search *x)
{
    g_autoptr(GPtrArray) all = NULL;

    if (!qm__vm_refs_all(s->ctx, &all, NULL))
        return false;
    QM_EACH_IN (const qm_vm_ref, ref, all) {
        g_autoptr(qm_source_note) note = NULL;
        g_autoptr(qm_vault) vault = NULL;

        if ((x->expected && x->d->id == NULL) || !qm__session_poll(s, NULL))
            return false;
        if (qm__vm_ref_open(s->ctx, ref, 0, &vault, NULL) &&
            qm__source_note_read(vault, &note, NULL) &&
            consult(x, qm_vault_get_info(vault)->name, &note->data))
            return true;
    }
    return false;
}

bool
qm__destination_check(qm_session *s, const qm_data_note *note, bool is_new,
                      qm_destination *d, GError **error)
{
    search x = {.d = d, .node = s->local.self.name};
    g_auto(GStrv) names = NULL;
    struct stat st;

    if (!qm__file_stat(d->dir, &st, error) ||
        (st.st_mode != 0 && !qm__dir_list(d->dir, &names, error)))
        return false;
    x.names = names;
    d->id = first_mark(names);
    locate(s, d);
    if (!is_new && !consult(&x, s->name, note) && !consult_others(s, &x) &&
        (x.expected || fstab_expects_mount(d)))
        return qm__refuse(
            error,
            "%s is not the expected backup destination: mount it, "
            "or accept it with --new-destination",
            d->dir);
    if (d->local)
        qm__op_warn(
            s->ctx,
            "%s seems to be local to %s; is the backup storage mounted?",
            d->dir, x.node);
    return qm__session_poll(s, error);
}

static char *
mark_path(const qm_destination *d)
{
    return g_strconcat(d->dir, "/" MARK, d->id, NULL);
}

bool
qm__destination_create(qm_destination *d, GError **error)
{
    g_autofree char *path = NULL;

    if (d->id != NULL)
        return qm__destination_confirm(d, error);
    d->id = g_uuid_string_random();
    path = mark_path(d);
    return qm__dir_make(d->dir, error) && qm__file_write(path, "", 0, error);
}

bool
qm__destination_confirm(const qm_destination *d, GError **error)
{
    g_autofree char *path = mark_path(d);
    struct stat st;

    return qm__file_stat(path, &st, error) &&
           (st.st_mode != 0 ||
            qm__refuse(error, "%s was unmounted or replaced during the backup",
                       d->dir));
}

/* The newest first.  Earlier marks at its path stay, for rotated disks. */
void
qm__destination_remember(const qm_destination *d, const char *node,
                         qm_data_note *note)
{
    g_autofree char *newest = g_strjoin(
        "\t", d->id, d->local ? node : ALL_NODES, d->mount, d->dir, NULL);
    g_auto(GStrv) old = g_steal_pointer(&note->destinations);
    size_t bytes = strlen(newest);

    qm__strv_append(&note->destinations, newest);
    QM_EACH_STRING (entry, old) {
        g_auto(GStrv) f = g_strsplit(entry, "\t", FIELDS);

        /* Entries from before a change of the mount points are obsolete. */
        if (g_strv_length(f) == FIELDS && strcmp(entry, newest) != 0 &&
            !lacks_mount(d, f[MOUNT]) &&
            (strcmp(f[PATH], d->dir) != 0 || strcmp(f[MOUNT], d->mount) == 0) &&
            (bytes += strlen(entry)) <= LIST_MAX)
            qm__strv_append(&note->destinations, entry);
    }
}

void
qm__destination_clear(qm_destination *d)
{
    g_free(d->id);
    g_free(d->real);
    g_free(d->mount);
}
