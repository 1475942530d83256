/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Editing a text, and asking.  The copy is private to the user: a domain XML
 * can hold passwords of displays.
 */
#include "config.h"
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>
#include <glib/gstdio.h>
#include <quickmig/error.h>
#include "base/plain.h"
#include "base/share-files.h"
#include "editor.h"
#include "terminal/terminal.h"

struct cli_edit {
    char *path;
    bool done;
    bool ran;
};

bool
cli_edit_begin(const char *text, cli_edit **ret, GError **error)
{
    g_autoptr(cli_edit) edit = g_new0(cli_edit, 1);
    g_autoptr(GError) why = NULL;
    int fd;

    edit->path = g_build_filename(g_get_tmp_dir(), "quickmig-XXXXXX.xml", NULL);
    edit->done = true; /* nothing to keep yet */
    fd = g_mkstemp_full(edit->path, O_RDWR | O_CLOEXEC, 0600);
    if (fd < 0)
        return qm__fail(error, QM_ERROR_IO, "cannot create %s: %s", edit->path,
                        g_strerror(errno));
    if (!g_close(fd, &why) ||
        !g_file_set_contents_full(edit->path, text, -1,
                                  G_FILE_SET_CONTENTS_CONSISTENT, 0600, &why))
        return qm__fail(error, QM_ERROR_IO, "cannot write %s: %s", edit->path,
                        why->message);
    edit->done = false;
    *ret = g_steal_pointer(&edit);
    return true;
}

static const char *
editor_name(void)
{
    const char *visual = g_getenv("VISUAL");
    const char *editor = g_getenv("EDITOR");

    if (visual != NULL && visual[0] != '\0')
        return visual;
    return editor != NULL && editor[0] != '\0' ? editor : "vi";
}

bool
cli_edit_run(cli_edit *edit, char **ret_text, GError **error)
{
    const char *editor = editor_name();
    /* The shell splits "emacs -nw"; the path is an argument, never code. */
    g_autofree char *script = g_strconcat(editor, " \"$1\"", NULL);
    char *argv[] = {(char *) "sh", (char *) "-c", script,
                    (char *) "sh", edit->path,    NULL};
    g_autoptr(GError) e = NULL;
    gint status;

    if (!g_spawn_sync(NULL, argv, NULL,
                      G_SPAWN_SEARCH_PATH | G_SPAWN_CHILD_INHERITS_STDIN, NULL,
                      NULL, NULL, NULL, &status, &e) ||
        status != 0)
        return qm__fail(error, QM_ERROR_IO, "editor %s: %s", editor,
                        e != NULL ? e->message : "it exited with an error");
    edit->ran = true;
    if (!qm__file_load(edit->path, ret_text, NULL, &e))
        return qm__fail(error, QM_ERROR_IO, "cannot read the edited text: %s",
                        e->message);
    return true;
}

bool
cli_edit_again(cli_edit *edit, const GError *what)
{
    g_autofree char *text = g_strdup(what->message);

    (void) edit;
    if (!cli_can_ask())
        return false;
    g_printerr("quickmig: %s\n", qm__one_line(text));
    return cli_ask("Edit again?");
}

void
cli_edit_done(cli_edit *edit)
{
    edit->done = true;
}

void
cli_edit_free(cli_edit *edit)
{
    if (edit == NULL)
        return;
    if (edit->done || !edit->ran)
        (void) g_unlink(edit->path); /* at worst a private file stays */
    else
        g_printerr("quickmig: your text is kept in %s\n", edit->path);
    g_free(edit->path);
    g_free(edit);
}
