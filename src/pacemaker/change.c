/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The CIB is changed with Pacemaker's tools, which validate their input and,
 * unlike its libraries, can be killed at a deadline.
 */
#include "config.h"
#include <errno.h>
#include <unistd.h>
#include <glib/gstdio.h>
#include "change.h"
#include "internal.h"

#define CALL      (30 * QM_S)
#define NODE_CALL (20 * QM_S)

#define NO_SUCH    105 /* CRM_EX_NOSUCH */
#define NO_SUCH_XP 6   /* ENXIO, as cibadmin 2.1 has it */

static bool
run(const char *const *argv, int64_t deadline, bool may_be_gone,
    const char *what, GError **error)
{
    g_autofree char *out = NULL, *err = NULL;
    int code;

    if (!qm__tool_run(argv, NULL, deadline, &code, &out, &err, error)) {
        g_prefix_error(error, "cannot %s: ", what);
        return false;
    }
    if (code == 0 || (may_be_gone && (code == NO_SUCH || code == NO_SUCH_XP)))
        return true;
    return qm__spawn_failed(argv[0], what, code, err, error);
}

static bool
change(const char *const *argv, bool may_be_gone, const char *what,
       GError **error)
{
    return run(argv, qm__deadline_in(CALL), may_be_gone, what, error);
}

bool
qm__cib_apply(const char *xml, GError **error)
{
    const char *argv[] = {"cibadmin",
                          "--modify",
                          "--allow-create",
                          "--scope",
                          "configuration",
                          "--sync-call",
                          "--xml-text",
                          xml,
                          NULL};

    return change(argv, false, "change the cluster's configuration", error);
}

/* crm_diff reads files.  There may be passwords of fence devices in them. */
static bool
write_temporary(const char *text, char **ret_path, GError **error)
{
    g_autoptr(GError) why = NULL;
    int fd = g_file_open_tmp("quickmig-cib-XXXXXX", ret_path, &why);

    if (fd >= 0 && close(fd) == 0 &&
        g_file_set_contents_full(*ret_path, text, -1,
                                 G_FILE_SET_CONTENTS_CONSISTENT, 0600, &why))
        return true;
    g_set_error(error, QM_ERROR, QM_ERROR_IO,
                "cannot serialize the cluster's configuration: %s",
                why != NULL ? why->message : g_strerror(errno));
    return false;
}

static bool
make_patch(const char *before, const char *after, char **ret_patch,
           GError **error)
{
    const char *argv[] = {"crm_diff", "--original",   before, "--new",
                          after,      "--no-version", NULL};
    g_autofree char *err = NULL;
    int code;

    if (!qm__tool_run(argv, NULL, qm__deadline_in(CALL), &code, ret_patch, &err,
                      error))
        return false;
    return code == 0 || code == 1 || /* there is a difference */
           qm__spawn_failed(argv[0], "compare configurations", code, err,
                            error);
}

static bool
apply_patch(const char *patch, GError **error)
{
    static const char *const argv[] = {"cibadmin", "--patch", "--xml-pipe",
                                       "--sync-call", NULL};

    return qm__tool_check(argv, patch, "change the cluster's configuration",
                          qm__deadline_in(CALL), error);
}

bool
qm__cib_patch(const char *before, const char *after, GError **error)
{
    g_autofree char *old = NULL, *new = NULL, *patch = NULL;
    bool ok = write_temporary(before, &old, error) &&
              write_temporary(after, &new, error) &&
              make_patch(old, new, &patch, error) && apply_patch(patch, error);

    if (old != NULL)
        (void) g_unlink(old); /* at worst a private file stays */
    if (new != NULL)
        (void) g_unlink(new);
    return ok;
}

bool
qm__cib_remove(const char *element, const char *id, GError **error)
{
    g_autofree char *path =
        g_strdup_printf("/cib/configuration//%s[@id='%s']", element, id);
    const char *argv[] = {"cibadmin", "--delete",    "--force", "--xpath",
                          path,       "--sync-call", NULL};

    return change(argv, true, "remove it from the cluster's configuration",
                  error);
}

bool
qm__resource_set(const char *id, bool meta, const char *name, const char *value,
                 GError **error)
{
    const char *argv[] = {"crm_resource",
                          "--resource",
                          id,
                          "--set-parameter",
                          name,
                          "--parameter-value",
                          value,
                          meta ? "--meta" : NULL,
                          NULL};

    return change(argv, false, "set a parameter of the resource", error);
}

bool
qm__resource_unset(const char *id, const char *name, GError **error)
{
    const char *argv[] = {
        "crm_resource", "--resource", id,  "--delete-parameter",
        name,           "--meta",     NULL};

    return change(argv, false, "remove a parameter of the resource", error);
}

bool
qm__resource_refresh(const char *id, int64_t deadline, GError **error)
{
    const char *argv[] = {"crm_resource", "--refresh", "--resource", id, NULL};

    return qm__tool_check(argv, NULL, "clean up old failures", deadline, error);
}

bool
qm__resource_reprobe(const char *id, int64_t deadline, GError **error)
{
    const char *argv[] = {"crm_resource", "--refresh", "--resource", id,
                          "--force",      NULL};

    return qm__tool_check(argv, NULL, "have the nodes probe it", deadline,
                          error);
}

bool
qm__node_set_standby(const char *node, bool on, GError **error)
{
    const char *argv[] = {
        "crm_attribute", "--type",  "nodes",    "--node",          node,
        "--name",        "standby", "--update", on ? "on" : "off", NULL};

    return qm__tool_check(argv, NULL, "change its standby",
                          qm__deadline_in(NODE_CALL), error);
}
