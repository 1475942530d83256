/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <unistd.h>
#include "base/runtime.h"
#include "permit.h"
#include "virt/vm-scratch.h"

#define PERMIT "permit"

bool
qm__permit_grant(const uint8_t *uuid, GError **error)
{
    g_autofree char *pid = g_strdup_printf("%d\n", (int) getpid());

    return qm__note_write(uuid, PERMIT, pid, error);
}

void
qm__permit_revoke(const uint8_t *uuid)
{
    qm__note_remove(uuid, PERMIT); /* else it ends with this process */
}

bool
qm__hook_is_active(void)
{
    g_autofree char *path = g_build_filename(qm__run_dir(), "hook", NULL);
    g_autofree char *hook = NULL;

    return g_file_get_contents(path, &hook, NULL, NULL) &&
           access(g_strchomp(hook), X_OK) == 0;
}

bool
qm__hook_activate(const char *uri, const char *xml, int64_t deadline)
{
    g_autoptr(GPtrArray) none = g_ptr_array_new();

    if (!qm__hook_is_active()) /* only the attempt matters */
        (void) qm__probe_disks(uri, xml, none, deadline, NULL);
    return qm__hook_is_active();
}
