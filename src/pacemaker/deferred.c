/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * /run/quickmig/deferred has an empty file for each attribute to be deleted,
 * and one for all updates.
 */
#include "config.h"
#include <string.h>
#include <unistd.h>
#include "base/runtime.h"
#include "base/timeouts.h"
#include "deferred.h"
#include "internal.h"

#define UPDATES "updates" /* attributes begin with "quickmig-" */

static char *
path_of(const char *name)
{
    return g_build_filename(qm__run_dir(), "deferred", name, NULL);
}

bool
qm__cluster_is_migrating(int64_t deadline)
{
    static const char xpath[] =
        "/cib/status/node_state[@crmd!='offline' and @crmd!='0']/lrm/"
        "lrm_resources/lrm_resource[@provider='quickmig']/"
        "lrm_rsc_op[@operation='migrate_to' and @op-status='-1']";
    const char *argv[] = {"cibadmin", "--query", "--xpath", xpath, NULL};
    g_autofree char *out = NULL, *err = NULL;
    g_autoptr(GError) why = NULL;
    int code;

    if (!qm__tool_run(argv, NULL, deadline, &code, &out, &err, &why))
        return g_error_matches(why, QM_ERROR, QM_ERROR_TIMEOUT);
    return code == 0 && strstr(out, "migrate_to") != NULL;
}

bool
qm__deferred_add(const char *name, const char *value, int64_t deadline)
{
    g_autofree char *dir = path_of(NULL);
    g_autofree char *deletion = path_of(name), *updates = path_of(UPDATES);

    if (!qm__cluster_is_migrating(deadline)) {
        (void) unlink(deletion); /* superseded, if there is one */
        return false;
    }
    return qm__runtime_prepare(NULL, NULL) &&
           g_mkdir_with_parents(dir, 0700) == 0 &&
           g_file_set_contents_full(value != NULL ? updates : deletion, "", 0,
                                    G_FILE_SET_CONTENTS_NONE, 0600, NULL);
}

static GDir *
open_dir(void)
{
    g_autofree char *path = path_of(NULL);

    return g_dir_open(path, 0, NULL);
}

bool
qm__deferred_exist(void)
{
    g_autoptr(GDir) dir = open_dir();

    return dir != NULL && g_dir_read_name(dir) != NULL;
}

bool
qm__deferred_catch_up(int64_t deadline)
{
    g_autoptr(GDir) dir = open_dir();
    bool updates = false;
    const char *name;

    while (dir != NULL && (name = g_dir_read_name(dir)) != NULL &&
           !qm__cluster_is_migrating(deadline)) {
        g_autofree char *path = path_of(name);

        if (unlink(path) != 0)
            continue;
        if (strcmp(name, UPDATES) == 0)
            updates = true;
        else /* if attrd is down, the attribute is gone as well */
            (void) qm__cluster_tell_now(name, NULL, deadline, NULL);
    }
    return updates;
}
