/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The device tells a host that lacks a CPU feature from a bad saved state.
 * libvirt 11 with QEMU 10.0 leaves it out of the error.
 */
#include "config.h"
#include <fcntl.h>
#include <string.h>
#include <unistd.h>
#include "base/fd.h"
#include "qemu-log.h"

#define STARTED  ": starting up libvirt"
#define TAIL     8192
#define TEXT_MAX 120

/* The line of the last QEMU; NULL: none. */
static char *
find_device(const char *path)
{
    g_auto(qm_fd) fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    off_t size = fd >= 0 ? lseek(fd, 0, SEEK_END) : -1;
    char text[TAIL + 1];
    const char *run, *line;
    ssize_t n = size > 0 ? pread(fd, text, TAIL, MAX(size - TAIL, 0)) : -1;

    if (n <= 0)
        return NULL;
    text[n] = '\0';
    run = g_strrstr(text, STARTED);
    line = strstr(run != NULL ? run : text, QM_QEMU_BAD_DEVICE);
    return line != NULL ? g_utf8_make_valid(
                              line, (gssize) MIN(strcspn(line, "\n"), TEXT_MAX))
                        : NULL;
}

void
qm__qemu_log_name_device(const char *dir, const char *name, GError *error)
{
    g_autofree char *path = g_strdup_printf("%s/%s.log", dir, name);
    g_autofree char *message = NULL, *device = NULL;
    const char *at = strstr(error->message, QM_QEMU_LOAD_FAILED);

    if (at == NULL || strstr(error->message, QM_QEMU_BAD_DEVICE) != NULL ||
        (device = find_device(path)) == NULL)
        return;
    message = error->message;
    error->message = g_strdup_printf("%.*s%s: %s", (int) (at - message),
                                     message, device, at);
}
