/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Whoever may edit the CIB chooses these programs, and they run as root.
 * Invariant: only root can change a program that is run, or the path to it.
 */
#include "config.h"
#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "base/fail.h"
#include "base/mounts.h"
#include "base/spawn.h"
#include "monitor-scripts.h"

#define LINKS_MAX 40
#define PATH      "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

/* From the root down, so that a file server that hangs is never asked.  In a
 * sticky directory, others cannot replace root's entries. */
static bool
check_path(const char *path, unsigned *links, GError **error)
{
    g_autofree char *dir = g_path_get_dirname(path);
    g_autofree char *link = NULL, *target = NULL;
    g_autoptr(qm_mount) mount = NULL;
    struct stat st;

    if (strcmp(dir, path) == 0)
        return true;
    if (!check_path(dir, links, error))
        return false;
    mount = qm__remote_mount(path);
    if (mount != NULL)
        return qm__fail(error, QM_ERROR_REFUSED,
                        "%s is on a shared file system", path);
    if (lstat(path, &st) != 0)
        return qm__fail(error, QM_ERROR_REFUSED, "%s: %s", path,
                        g_strerror(errno));
    if ((st.st_uid != 0 && st.st_uid != geteuid()) ||
        (!S_ISLNK(st.st_mode) && (st.st_mode & (S_IWGRP | S_IWOTH)) != 0 &&
         !(S_ISDIR(st.st_mode) && (st.st_mode & S_ISVTX) != 0)))
        return qm__fail(error, QM_ERROR_REFUSED,
                        "users other than root can change %s", path);
    if (!S_ISLNK(st.st_mode))
        return true;
    link = ++*links <= LINKS_MAX ? g_file_read_link(path, NULL) : NULL;
    if (link == NULL)
        return qm__fail(error, QM_ERROR_REFUSED, "cannot follow the link %s",
                        path);
    target = g_build_filename(*link == '/' ? "/" : dir, link, NULL);
    return check_path(target, links, error);
}

static bool
check_program(const char *path, GError **error)
{
    unsigned links = 0;

    return check_path(path, &links, error) &&
           ((g_file_test(path, G_FILE_TEST_IS_REGULAR) &&
             access(path, X_OK) == 0) ||
            qm__fail(error, QM_ERROR_REFUSED, "%s is not executable", path));
}

bool
qm__scripts_check(const char *scripts, GError **error)
{
    g_auto(GStrv) paths = g_strsplit_set(scripts, " \t\r\n", -1);

    for (char **path = paths; *path != NULL; path++)
        if (**path != '\0' && !check_program(*path, error))
            return qm__fail_prefixed(error, "monitor_scripts: ");
    return true;
}

/* A shell exits with 126 or 127 if it cannot run a command. */
static bool
run(const char *path, char **environment, int64_t deadline, GError **error)
{
    g_autofree char *out = NULL, *err = NULL, *shown = NULL;
    g_autoptr(GError) why = NULL;
    char *text;
    int code;

    if (!qm__spawn_tied_in(environment, (const char *[]){path, NULL}, deadline,
                           &code, &out, &err, &why))
        return g_error_matches(why, QM_ERROR, QM_ERROR_TIMEOUT)
                   ? qm__fail(error, QM_ERROR_IO, "%s timed out", path)
                   : qm__fail(error, QM_ERROR_REFUSED, "%s", why->message);
    if (code == 0)
        return true;
    text = g_strstrip(*err != '\0' ? err : out);
    text[MIN(strcspn(text, "\n"), 200)] = '\0';
    shown = g_strescape(text, "\"");
    return qm__fail(
        error, code == 126 || code == 127 ? QM_ERROR_REFUSED : QM_ERROR_IO,
        "%s exited with %d%s%s", path, code, *text != '\0' ? ": " : "", shown);
}

bool
qm__scripts_run(const char *scripts, const char *resource, const char *vm,
                int64_t deadline, GError **error)
{
    g_auto(GStrv) paths = g_strsplit_set(scripts, " \t\r\n", -1);
    g_autofree char *name = g_strconcat("DOMAIN_NAME=", vm, NULL);
    g_autofree char *id = g_strconcat("OCF_RESOURCE_INSTANCE=", resource, NULL);
    char search[] = PATH, home[] = "HOME=/root";
    char *environment[] = {search, home, name, id, NULL};

    if (!qm__scripts_check(scripts, error))
        return false;
    for (char **path = paths; *path != NULL; path++)
        if (**path != '\0' && !run(*path, environment, deadline, error))
            return qm__fail_prefixed(error, "monitor_scripts: ");
    return true;
}
