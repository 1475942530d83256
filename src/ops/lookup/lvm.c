/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * LVM has no library any more, so this runs vgs.  It reads the metadata without
 * lvmlockd, which blocks while a node awaits fencing.
 */
#include "config.h"
#include <stdlib.h>
#include <string.h>
#include "base/spawn.h"
#include "lvm.h"
#include "base/share.h"
#include "pacemaker/model/list.h"

/* @device: as realpath() returns it.  NULL: it is not the device mapper's. */
static char *
mapper_attribute(const char *device, const char *attribute)
{
    g_autofree char *file = NULL;
    char *text = NULL;

    if (device == NULL || !g_str_has_prefix(device, "/dev/dm-"))
        return NULL;
    file = g_build_filename("/sys/class/block", device + strlen("/dev/"), "dm",
                            attribute, NULL);
    return g_file_get_contents(file, &text, NULL, NULL) ? g_strstrip(text)
                                                        : NULL;
}

char *
qm__real_device_name(const char *path)
{
    g_autofree char *real = qm__path_resolve(path);
    g_autofree char *name = mapper_attribute(real, "name");

    return name != NULL ? g_build_filename("/dev/mapper", name, NULL)
                        : g_steal_pointer(&real);
}

bool
qm__is_logical_volume(const char *path)
{
    char *real = g_str_has_prefix(path, "/dev/") ? realpath(path, NULL) : NULL;
    g_autofree char *uuid = mapper_attribute(real, "uuid");

    free(real);
    return uuid != NULL && g_str_has_prefix(uuid, "LVM-");
}

static qm_vg_guard
guard_of(const char *lock_type, const char *system_id)
{
    if (strcmp(lock_type, "dlm") == 0 || strcmp(lock_type, "sanlock") == 0 ||
        strcmp(lock_type, "idm") == 0)
        return QM_VG_LOCKED;
    return *system_id != '\0' ? QM_VG_OWNED : QM_VG_UNGUARDED;
}

GHashTable *
qm__volume_groups_parse(const char *text)
{
    GHashTable *groups =
        g_hash_table_new_full(g_str_hash, g_str_equal, g_free, NULL);
    g_auto(GStrv) lines = g_strsplit(text, "\n", -1);

    QM_EACH_STRING (line, lines) {
        g_auto(GStrv) fields = g_strsplit(g_strstrip(line), ":", 3);

        if (g_strv_length(fields) == 3)
            g_hash_table_insert(
                groups, g_strdup(fields[0]),
                GINT_TO_POINTER(guard_of(fields[1], fields[2])));
    }
    return groups;
}

bool
qm__volume_groups(int64_t deadline, GHashTable **ret, GError **error)
{
    static const char *const argv[] = {
        "vgs",
        "--readonly",
        "--shared",
        "--foreign",
        "--noheadings",
        "--separator=:",
        "--options=vg_name,vg_lock_type,vg_systemid",
        NULL};
    g_autofree char *out = NULL, *err = NULL;
    int code;

    if (!qm__spawn(argv, deadline, &code, &out, &err, error))
        return false;
    if (code != 0)
        return qm__spawn_failed("vgs", "list the volume groups", code, err,
                                error);
    *ret = qm__volume_groups_parse(out);
    return true;
}
