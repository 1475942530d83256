/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Its name has host and process, because the parent may be shared.  QEMU can
 * only pass through it; libvirt grants it the files.
 */
#include "config.h"
#include "work-dir.h"
#include <fcntl.h>
#include <string.h>
#include <unistd.h>
#include "base/fail.h"
#include "base/fd.h"
#include "base/share-files.h"
#include "base/share.h"
#include "pacemaker/model/list.h"

/* Any user can create such a name. */
static void
remove_if_orphaned(const char *parent, const char *name, const char *pid)
{
    g_autofree char *path = g_build_filename(parent, name, NULL);
    g_autofree char *process =
        g_strdup_printf("/proc/%d", (int) g_ascii_strtoll(pid, NULL, 10));
    struct stat st;

    if (!g_file_test(process, G_FILE_TEST_EXISTS) &&
        qm__path_lstat(path, &st) == 0 && st.st_uid == geteuid())
        (void) qm__file_remove(path, NULL); /* else the next one does */
}

bool
qm__work_dir_make(qm_work_dir *work, GError **error)
{
    const char *parent = work->parent != NULL ? work->parent : QM_WORK_PARENT;
    g_autofree char *prefix =
        g_strconcat("quickmig-restore.", g_get_host_name(), "_", NULL);
    g_autofree char *path =
        g_strdup_printf("%s/%s%d.XXXXXX", parent, prefix, (int) getpid());
    g_auto(GStrv) names = NULL;
    g_auto(qm_fd) dir = -1;

    if (work->path != NULL)
        return true;
    if (!qm__dir_list(parent, &names, error))
        return false;
    QM_EACH_STRING (name, names)
        if (g_str_has_prefix(name, prefix))
            remove_if_orphaned(parent, name, name + strlen(prefix));
    if (g_mkdtemp(path) != NULL)
        dir = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (dir < 0 || fchmod(dir, 0711) != 0)
        return qm__fail(error, QM_ERROR_IO,
                        "cannot create a directory in %s: %s", parent,
                        g_strerror(errno));
    work->path = g_steal_pointer(&path);
    return true;
}

void
qm__work_dir_remove(qm_work_dir *work)
{
    if (work->path != NULL)
        (void) qm__file_remove(work->path, NULL); /* else the next one does */
    g_clear_pointer(&work->path, g_free);
}
