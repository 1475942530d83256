/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The note is what keeps a node from blocklisting its own running guest, so an
 * address is written here before it is recorded in the image.
 */
#include "config.h"
#include <string.h>
#include <unistd.h>
#include "base/boot.h"
#include "engine/engine-private.h"
#include "virt/disk-host.h"
#include "rbd-note.h"
#include "base/key-file.h"
#include "engine/job-record.h"

#define NOTE      "rbd"
#define UNWATCHED (15 * QM_S) /* monitors run every 10 s by default */

GKeyFile *
qm__rbd_note_read(const uint8_t *uuid)
{
    g_autofree char *path = qm__vm_path(uuid, NOTE);
    GKeyFile *note = g_key_file_new();

    /* Without it, nothing is blocklisted while a QEMU runs here. */
    (void) g_key_file_load_from_file(note, path, G_KEY_FILE_NONE, NULL);
    return note;
}

bool
qm__rbd_note_write(const uint8_t *uuid, GKeyFile *note, GError **error)
{
    g_autofree char *path = qm__vm_path(uuid, NOTE);

    return qm__store_key_file(path, note, error);
}

void
qm__rbd_note_remove(const uint8_t *uuid)
{
    g_autofree char *path = qm__vm_path(uuid, NOTE);

    (void) unlink(path); /* absent is what is wanted */
}

bool
qm__rbd_note_exists(const uint8_t *uuid)
{
    g_autofree char *path = qm__vm_path(uuid, NOTE);

    return access(path, F_OK) == 0;
}

/* --- a guest that was fenced --------------------------------------------- */

/* Even if the VM has stopped there since.  By the boot, because a node's name
 * and ID can change. */
bool
qm__is_taken_over(const qm_record *record, const qm_local *vm)
{
    uint8_t boot[QM_UUID_LEN];

    return vm->generation != 0 && record->generation > vm->generation &&
           qm__boot_identity(boot, NULL) &&
           memcmp(record->owner.boot, boot, QM_UUID_LEN) != 0;
}

bool
qm__rbd_is_unwatched(const qm_local *vm)
{
    return qm__rbd_note_exists(vm->uuid) && qm__seen_ago(vm->uuid) > UNWATCHED;
}

static bool
read_record(const char *address, const uint8_t *uuid, int64_t deadline,
            qm_record *ret_record, GError **error)
{
    qm_disk_host host = qm__disk_host(NULL, deadline);
    g_autoptr(qm_vault) vault = NULL;
    bool ok = qm__host_open_vault(address, &host, &vault, error);

    if (!ok || memcmp(qm_vault_get_info(vault)->uuid, uuid, QM_UUID_LEN) != 0)
        return ok; /* another VM's vault says nothing */
    return qm_vault_read_record(vault, ret_record, error);
}

/* The vault is read without the lock, so that a slow one delays no action.  The
 * note is read under it: the VM may have come back here meanwhile. */
bool
qm__rbd_end_stale(const qm_local *vm, int64_t deadline, char **ret_owner,
                  GError **error)
{
    g_autofree char *path = qm__slot_path(vm->uuid, QM_SLOT_GUEST),
                    *address = NULL;
    g_autoptr(qm_lock) lock = NULL;
    qm_record record = {0};
    g_auto(qm_local) now = {0};

    *ret_owner = NULL;
    if (!qm__local_find(vm->resource, &address, error) ||
        (address != NULL &&
         !read_record(address, vm->uuid, deadline, &record, error)))
        return false;
    if (!qm__is_taken_over(&record, vm))
        return true;
    if (!qm__lock_take(path, "a check of its owner", 0, &lock, error) ||
        !qm__local_read(address, &now, error))
        return false;
    if (qm__is_taken_over(&record, &now) &&
        qm__vm_kill(vm->uuid, QM_KILL_NOT_OWNER) > 0)
        *ret_owner = g_strdup(record.owner.name);
    return true;
}
