/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * QEMU's words tell a host that lacks a CPU feature from a bad saved state.
 * libvirt 11 with QEMU 10.0 leaves the device out of the error, and any libvirt
 * leaves out everything if it notices QEMU's exit first.
 */
#include "config.h"
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "base/fd.h"
#include "qemu-log.h"

#define TAIL     8192
#define TEXT_MAX 120

static char *
log_path(const char *dir, const char *name)
{
    return g_strdup_printf("%s/%s.log", dir, name);
}

off_t
qm__qemu_log_size(const char *dir, const char *name)
{
    g_autofree char *path = log_path(dir, name);
    struct stat st;

    return stat(path, &st) == 0 ? st.st_size : 0;
}

/* The end of what was written after @from; NULL: nothing. */
static char *
read_since(const char *path, off_t from)
{
    g_auto(qm_fd) fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    off_t size = fd >= 0 ? lseek(fd, 0, SEEK_END) : -1;
    char text[TAIL];
    ssize_t n;

    if (size < from) /* rotated */
        from = 0;
    n = size > 0 ? pread(fd, text, TAIL, MAX(size - TAIL, from)) : -1;
    return n > 0 ? g_utf8_make_valid(text, n) : NULL;
}

/* The rest of the line of @log from @words, unless @message has them. */
static char *
missing_line(const char *log, const char *words, const char *message)
{
    const char *line = strstr(log, words);

    if (line == NULL || strstr(message, words) != NULL)
        return NULL;
    return g_utf8_make_valid(line, (gssize) MIN(strcspn(line, "\n"), TEXT_MAX));
}

void
qm__qemu_log_explain(const char *dir, const char *name, off_t from,
                     GError *error)
{
    g_autofree char *path = log_path(dir, name);
    g_autofree char *log = read_since(path, from);
    g_autofree char *line = NULL, *message = NULL;
    const char *at = strstr(error->message, QM_QEMU_LOAD_FAILED);

    if (log == NULL || strstr(error->message, QM_QEMU_BAD_DEVICE) != NULL)
        return;
    line = missing_line(log, QM_QEMU_BAD_DEVICE, error->message);
    if (line == NULL)
        line = missing_line(log, QM_QEMU_LOAD_FAILED, error->message);
    if (line == NULL)
        return;
    message = error->message;
    error->message = at != NULL
                         ? g_strdup_printf("%.*s%s: %s", (int) (at - message),
                                           message, line, at)
                         : g_strdup_printf("%s: %s", message, line);
}
