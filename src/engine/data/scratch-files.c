/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * QEMU can only pass through the directory.  libvirt creates the files in it,
 * and grants each of them to that one QEMU.
 */
#include "config.h"
#include "scratch-files.h"
#include <errno.h>
#include <string.h>
#include <unistd.h>
#include "base/fail.h"
#include "base/share-files.h"
#include "base/share.h"
#include "base/socket-label.h"
#include "base/uuid-text.h"
#include "data-job.h"
#include "virt/confinement.h"

#define PARENT    "/var/tmp"
#define PREFIX    "quickmig-backup.libvirt-" /* see quickmig.apparmor.in */
#define FLOOR_MIN (UINT64_C(8) << 20)

/* The name of QEMU's directory contains the VM's, and the socket's path goes
 * into URIs and shell commands.  So it leads through a link. */
static bool
link_qemu_directory(const char *dir, const char *running)
{
    g_autofree char *own = running != NULL ? qm__qemu_directory(running) : NULL;
    g_autofree char *link = g_build_filename(dir, "qemu", NULL);

    return symlink(own != NULL ? own : ".", link) == 0;
}

bool
qm__scratch_files_prepare(const uint8_t *uuid, const char *running,
                          char **ret_dir, char **ret_socket, GError **error)
{
    g_autofree char *dir =
        g_strconcat(PARENT "/" PREFIX, QM_UUID_TEXT(uuid), ".XXXXXX", NULL);
    bool ok;

    qm__socket_label_begin();
    ok = (g_mkdtemp(dir) != NULL && chmod(dir, 0711) == 0 &&
          link_qemu_directory(dir, running)) ||
         qm__fail(error, errno == ENOSPC ? QM_ERROR_NO_SPACE : QM_ERROR_IO,
                  "cannot create a directory in " PARENT ": %s",
                  g_strerror(errno));
    qm__socket_label_end();
    if (!ok)
        return false;
    *ret_socket = g_build_filename(dir, "qemu", "backup.sock", NULL);
    *ret_dir = g_steal_pointer(&dir);
    return true;
}

/* Any user can create such a name. */
static void
remove_if_unused(const char *name)
{
    g_autofree char *path = g_build_filename(PARENT, name, NULL);
    g_autofree char *id = g_strndup(name + strlen(PREFIX), UUID_STR_LEN - 1);
    struct stat st;
    uuid_t uuid;

    if (uuid_parse(id, uuid) == 0 && qm__path_lstat(path, &st) == 0 &&
        st.st_uid == geteuid() && !qm__data_job_is_locked(uuid))
        (void) qm__file_remove(path, NULL); /* else the next sweep does */
}

void
qm__scratch_files_sweep(void)
{
    g_auto(GStrv) names = NULL;

    if (qm__dir_list(PARENT, &names, NULL))
        for (char **name = names; *name != NULL; name++)
            if (g_str_has_prefix(*name, PREFIX))
                remove_if_unused(*name);
}

static uint64_t
free_bytes(void)
{
    struct statfs fs;

    return qm__path_statfs(PARENT, &fs) == 0 ? qm__space_available(&fs) : 0;
}

uint64_t
qm__scratch_files_floor(void)
{
    uint64_t quarter = free_bytes() / 4;

    return MAX(quarter, FLOOR_MIN);
}

bool
qm__scratch_files_fit(uint64_t floor, GError **error)
{
    return free_bytes() >= floor ||
           qm__fail(error, QM_ERROR_NO_SPACE,
                    PARENT " on %s has too little space for what the guest "
                           "overwrites meanwhile: enlarge it, or choose "
                           "a quieter time",
                    g_get_host_name());
}
