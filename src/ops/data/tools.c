/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "tools.h"
#include <string.h>
#include "base/fail.h"
#include "base/share-files.h"
#include "base/spawn.h"

#define REPORT_EVERY (3 * QM_S)

typedef struct {
    qm_session *session;
    const char *doing;
    int64_t due;
} progress;

void
qm__report_percent(const qm_session *s, const char *doing, uint64_t percent,
                   int64_t *due)
{
    if (*due != 0 && !qm__passed(*due))
        return;
    if (*due != 0 && percent == 0)
        qm__op_progress(s->ctx, "%s: in progress", doing);
    else if (*due != 0)
        qm__op_progress(s->ctx, "%s: %u %%", doing,
                        (unsigned) MIN(percent, 100));
    *due = qm__deadline_in(REPORT_EVERY);
}

/* qemu-img prints "(12.34/100%)", and virtnbdbackup " 12%|". */
static bool
on_poll(void *opaque, const char *output, GError **error)
{
    const char *at = strrchr(output, '%');
    progress *p = opaque;

    while (at != NULL && at > output && strchr("0123456789./", at[-1]) != NULL)
        at--;
    if (at != NULL)
        qm__report_percent(p->session, p->doing, g_ascii_strtoull(at, NULL, 10),
                           &p->due);
    return qm__session_poll(p->session, error);
}

/* The first errors of a log, or else the last line. */
static char *
find_reason(const char *output)
{
    g_autoptr(GRegex) noise =
        g_regex_new("\\e\\[[0-9;]*m| '?json:\\{.*\\}'?", 0, 0, NULL);
    g_autofree char *plain =
        g_regex_replace_literal(noise, output, -1, 0, "", 0, NULL);
    g_auto(GStrv) lines =
        g_strsplit_set(plain != NULL ? plain : output, "\r\n", 0);
    GString *errors = g_string_new(NULL);
    const char *last = "no reason given";

    for (char **line = lines; *line != NULL && errors->len < 300; line++) {
        char *text = strstr(*line, "]: ");

        if (*g_strchomp(*line) != '\0')
            last = *line;
        if (text != NULL && strstr(text, "CMD: ") == NULL &&
            (strstr(*line, "ERROR") != NULL ||
             strstr(*line, "CRITICAL") != NULL))
            g_string_append_printf(errors, "%s%s", errors->len > 0 ? "; " : "",
                                   g_strchug(text + 2));
    }
    return g_string_free(
        errors->len > 0 ? errors : g_string_append(errors, last), FALSE);
}

bool
qm__run_tool(qm_session *s, const char *doing, const char *const *argv,
             char **ret_output, GError **error)
{
    g_autofree char *output = NULL, *reason = NULL;
    progress p = {.session = s, .doing = doing};
    g_auto(GStrv) command = NULL;
    int code;

    /* systemd gives a service none, and virtnbdrestore fails without it. */
    if (g_getenv("HOME") == NULL)
        qm__strv_extend(&command, QM_ARGV("env", "HOME=/"));
    qm__strv_extend(&command, argv);
    if (!qm__spawn_polled((const char *const *) command, s->bandwidth, on_poll,
                          &p, &code, &output, error))
        return false;
    if (code != 0) {
        reason = find_reason(output);
        return qm__fail(error, QM_ERROR_IO, "%s has failed: %s", doing, reason);
    }
    if (ret_output != NULL)
        *ret_output = g_steal_pointer(&output);
    return true;
}

bool
qm__program_offers(qm_session *s, const char *program, const char *word,
                   bool *ret, GError **error)
{
    g_autofree char *help = NULL;

    if (!qm__run_tool(s, program, QM_ARGV(program, "--help"), &help, error))
        return false;
    *ret = strstr(help, word) != NULL;
    return true;
}

char *
qm__path_with_wrappers(void)
{
    const char *path = g_getenv("PATH");

    return g_strconcat("PATH=" QM_LIBEXECDIR "/quickmig:",
                       path != NULL ? path : "/usr/bin", NULL);
}

bool
qm__need_tool(const char *program, const char *package, GError **error)
{
    g_autofree char *path = g_find_program_in_path(program);

    return path != NULL ||
           qm__fail(error, QM_ERROR_NOT_FOUND,
                    "%s is missing on %s: install %s on every node", program,
                    g_get_host_name(), package);
}

bool
qm__image_convert(qm_session *s, const char *target, const qm_tool_image *from,
                  const char *const *options, const char *to, GError **error)
{
    g_autofree char *doing = g_strconcat("copying disk ", target, NULL);
    g_auto(GStrv) argv = NULL;

    /* Without a lock on @from: it must not keep the VM from starting. */
    qm__strv_extend(&argv, QM_ARGV("qemu-img", "convert", "-p", "-U"));
    qm__strv_extend(&argv, (const char *const *) from->options);
    qm__strv_extend(&argv, options);
    qm__strv_extend(&argv, QM_ARGV(from->name, to));
    return qm__run_tool(s, doing, (const char *const *) argv, NULL, error) ||
           qm__tool_image_failed(from, error);
}

bool
qm__image_copy(qm_session *s, const qm_disk *from, const char *to,
               const char *format, GError **error)
{
    g_auto(qm_tool_image) image = {0};

    qm__tool_image_add_file(&image, from->path, from->format);
    qm__session_fills(s, to);
    return qm__image_convert(s, from->target, &image, QM_ARGV("-O", format), to,
                             error);
}

static bool
keep_waiting(void *session, GError **error)
{
    return qm__session_poll(session, error);
}

bool
qm__image_finish(qm_session *s, const char *path, const char *model,
                 GError **error)
{
    struct stat like = {0};

    return (model == NULL || qm__file_stat(model, &like, error)) &&
           qm__file_flush(path, S_ISREG(like.st_mode) ? &like : NULL,
                          keep_waiting, s, error);
}

char *
qm__unused_path(const char *dir, const char *stem, const char *extension)
{
    char *path = g_strdup_printf("%s/%s.%s", dir, stem, extension);
    struct stat st;

    for (unsigned n = 2; qm__file_stat(path, &st, NULL) && st.st_mode != 0;
         n++) {
        g_free(path);
        path = g_strdup_printf("%s/%s-%u.%s", dir, stem, n, extension);
    }
    return path;
}
