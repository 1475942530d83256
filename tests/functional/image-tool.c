/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * image-tool URL PROGRAM ARGUMENT…: runs a program as backups, restores and
 * clones do, with "@" replaced by its name for the LUN.  As in a disk's XML, a
 * CHAP login is not in the URL: see IMAGE_TOOL_USER and IMAGE_TOOL_SECRET.
 */
#include "config.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "base/spawn.h"
#include "base/strv.h"
#include "base/timeouts.h"
#include "disk/tool-image.h"

static bool
get_secret(const qm_disk_host *host, const char *name, char **ret,
           GError **error)
{
    *ret = g_strdup(getenv("IMAGE_TOOL_SECRET"));
    return true;
}

static bool
run(char **words, GError **error)
{
    qm_disk_host host = {.secret = get_secret,
                         .deadline = qm__deadline_in(120 * QM_S)};
    g_auto(qm_tool_image) image = {0};
    g_autofree char *said = NULL;
    g_autoptr(qm_url) url = NULL;
    g_auto(GStrv) argv = NULL;
    int code;

    if (!qm_url_parse(words[0], &url, error))
        return false;
    url->user = g_strdup(getenv("IMAGE_TOOL_USER"));
    if (!qm__tool_image_add(&image, &(qm_disk){.url = url}, &host, error))
        return false;
    while (*++words != NULL)
        qm__strv_append(&argv, strcmp(*words, "@") == 0 ? image.name : *words);
    return qm__spawn((const char *const *) argv, host.deadline, &code, NULL,
                     &said, error) &&
           (code == 0 || qm__spawn_failed(argv[0], "run", code, said, error) ||
            qm__tool_image_failed(&image, error));
}

int
main(int argc, char **argv)
{
    g_autoptr(GError) why = NULL;

    if (argc > 2 && run(argv + 1, &why))
        return 0;
    fprintf(stderr, "%s\n", why != NULL ? why->message : "too few arguments");
    return 1;
}
