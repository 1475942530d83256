/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Neither the vault nor libvirt is used: both may hang with the file server.
 */
#include "config.h"
#include <uuid/uuid.h>
#include "domain/sources.h"
#include "engine/engine-private.h"
#include "engine/give-way.h"
#include "virt/stall.h"
#include "share-outage.h"
#include "vault/definition.h"
#include "pacemaker/failover.h"

/* Writes fail before a file system reports its last blocks as used. */
#define FULL_BELOW (16 << 20) /* bytes */

static qm_mount *
outage_at(const char *path)
{
    return path[0] != '/' || qm__path_responds(path, NULL)
               ? NULL
               : qm__remote_mount(path);
}

static qm_mount *
full_at(const char *path)
{
    struct statfs fs;

    return qm__path_statfs(path, &fs) == 0 &&
                   qm__space_available(&fs) < FULL_BELOW
               ? qm__remote_mount(path)
               : NULL;
}

bool
qm__has_space(const char *path, uint64_t bytes)
{
    struct statfs fs;

    return qm__path_statfs(path, &fs) == 0 &&
           qm__space_available(&fs) >= bytes + FULL_BELOW;
}

/* Applies @check once to each remote mount that the guest uses. */
static qm_mount *
find_for_guest(const uint8_t *uuid, bool only_writable,
               qm_mount *(*check)(const char *path))
{
    g_autoptr(GPtrArray) mounts = qm__mounts_read();
    g_autoptr(GHashTable) checked = g_hash_table_new(NULL, NULL);
    g_auto(GStrv) files = qm__vm_open_files(uuid, only_writable);
    qm_mount *found = NULL;

    for (char **f = files; f != NULL && *f != NULL && found == NULL; f++) {
        qm_mount *m = qm__mounts_find(mounts, *f);

        if (m != NULL && g_hash_table_add(checked, m))
            found = check(m->dir);
    }
    return found;
}

qm_mount *
qm__outage_of_guest(const uint8_t *uuid)
{
    return find_for_guest(uuid, false, outage_at);
}

qm_mount *
qm__full_mount_of_guest(const uint8_t *uuid)
{
    return find_for_guest(uuid, true, full_at);
}

/* A QEMU that is starting or exiting waits for files that it does not list. */
static qm_mount *
find_for_definition(const char *vault, qm_mount *(*check)(const char *path))
{
    g_autoptr(qm_definition) d = qm__definition_find(vault, NULL);
    g_autoptr(GPtrArray) disks = NULL;
    qm_mount *hung = NULL;

    if (d == NULL || !qm__sources_read(d->xml, &disks, NULL))
        return NULL;
    for (guint i = 0; i < disks->len && hung == NULL; i++)
        hung = check(((const qm_disk *) disks->pdata[i])->source);
    return hung;
}

qm_mount *
qm__outage_of_vm(const uint8_t *uuid, const char *vault)
{
    qm_mount *hung = qm__outage_of_guest(uuid);

    if (hung == NULL)
        hung = outage_at(vault);
    return hung != NULL ? hung : find_for_definition(vault, outage_at);
}

bool
qm__guest_is_in_transit(const qm_local *vm)
{
    g_autofree char *action = qm__marker_get(vm->uuid);

    return vm->generation == 0 || g_strcmp0(action, "start") == 0 ||
           qm__vm_is_exiting(vm->uuid);
}

/* QEMU also writes logs and backups, and a definition also has read-only disks.
 */
qm_mount *
qm__outage_of_disks(const qm_local *vm, const char *vault)
{
    g_autoptr(qm_mount) written = find_for_guest(vm->uuid, true, outage_at);

    return written != NULL || qm__guest_is_in_transit(vm)
               ? find_for_definition(vault, outage_at)
               : NULL;
}

static qm_mount *
outage_without_locks_at(const char *path)
{
    g_autofree char *mount = NULL;

    return qm__fs_locks_at(path, NULL, &mount) == QM_LOCKS_OWN ? outage_at(path)
                                                               : NULL;
}

qm_mount *
qm__outage_without_locks(const char *vault)
{
    return find_for_definition(vault, outage_without_locks_at);
}

qm_mount *
qm__outage_of_node(void)
{
    g_autoptr(GPtrArray) mounts = qm__mounts_read();
    qm_mount *hung = NULL;

    for (guint i = 0; i < mounts->len && hung == NULL; i++) {
        const qm_mount *m = mounts->pdata[i];

        if (m->kind != QM_FS_LOCAL)
            hung = outage_at(m->dir);
    }
    return hung;
}

bool
qm__engine_identify(const qm_engine *e, qm_local *ret)
{
    g_auto(qm_local) note = {0};

    *ret = (qm_local){0};
    if (!qm__local_read(e->params.vault, &note, NULL))
        return qm__address_vm(e->params.vault, ret->uuid);
    uuid_copy(ret->uuid, note.uuid);
    ret->generation = note.generation;
    return true;
}

bool
qm__engine_awaits_fencing(const qm_engine *e)
{
    return e->cluster != NULL &&
           qm__node_wants_fencing(qm__cluster_self(e->cluster)->name,
                                  qm__engine_call(e, e->t.end));
}

/* A guest whose disks hang cannot shut down, so the stop would end no sooner,
 * unless a save has paused it: then it is not asked to. */
static bool
can_hasten_failover(qm_engine *e)
{
    g_autoptr(qm_mount) hung = NULL;
    qm_local vm;

    if (!qm__engine_delays_fencing(e))
        return false;
    if (e->record.state != QM_STATE_SAVING && qm__engine_identify(e, &vm))
        hung = qm__outage_of_guest(vm.uuid);
    return hung == NULL || qm__engine_awaits_fencing(e);
}

/* A stop that cannot be postponed costs the guest its memory, so it waits for
 * longer.  While it waits, it makes no room for a failover. */
bool
qm__engine_is_patient(qm_engine *e)
{
    if (e->params.stop_action == QM_STOP_POWEROFF)
        return false;
    if (!qm__passed(e->began + MIN(QM_OUTAGE_PATIENCE, e->t.call)))
        return (qm__engine_no_failover(e, NULL) && !e->job.makes_room) ||
               (!qm__engine_is_repeatable(e) && !qm__engine_awaits_fencing(e));
    return e->scheduled && !qm__passed(e->t.storage) &&
           !qm__engine_is_repeatable(e) && !can_hasten_failover(e);
}

bool
qm__engine_outage_lasts(qm_engine *e)
{
    g_autoptr(qm_mount) hung = NULL;
    qm_local vm;

    if (!qm__engine_is_patient(e) && qm__engine_identify(e, &vm))
        hung = qm__outage_of_vm(vm.uuid, e->params.vault);
    return hung != NULL;
}
