/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Preloaded into libvirtd, it stands for a future libvirt that buffers more of
 * a restore's stream before it looks at it.  /run/buffered-restore has two
 * numbers: the size of that buffer in MiB, and which open of the FIFO gets it.
 */
#include "config.h"
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#pragma GCC visibility push(default)

typedef struct {
    int from, to;
    size_t size;
} relay;

static size_t
fill(int fd, char *buffer, size_t size)
{
    size_t have = 0;
    ssize_t n;

    while (have < size && (n = read(fd, buffer + have, size - have)) > 0)
        have += (size_t) n;
    return have;
}

static void *
run_relay(void *data)
{
    relay *r = data;
    char *buffer = malloc(r->size);
    ssize_t n = buffer != NULL ? (ssize_t) fill(r->from, buffer, r->size) : 0;

    while (n > 0 && write(r->to, buffer, (size_t) n) == n)
        n = read(r->from, buffer, 1 << 20);
    close(r->from);
    close(r->to);
    free(buffer);
    free(r);
    return NULL;
}

/* MiB to buffer for this open of @path. */
static unsigned
buffer_for(const char *path)
{
    static char last[256];
    static unsigned opens;
    FILE *file = fopen("/run/buffered-restore", "re");
    unsigned size, which;

    opens = strcmp(last, path) == 0 ? opens + 1 : 1;
    snprintf(last, sizeof last, "%s", path);
    if (file == NULL)
        return 0;
    if (fscanf(file, "%u %u", &size, &which) != 2 || which != opens)
        size = 0;
    fclose(file);
    return size;
}

/* libvirt's own, through which the QEMU driver opens a saved state. */
int virFileOpenAs(const char *path, int flags, mode_t mode, uid_t user,
                  gid_t group, unsigned options);

int
virFileOpenAs(const char *path, int flags, mode_t mode, uid_t user, gid_t group,
              unsigned options)
{
    __typeof__(virFileOpenAs) *next = dlsym(RTLD_NEXT, "virFileOpenAs");
    int fd = next(path, flags, mode, user, group, options), ends[2];
    unsigned size = strstr(path, "/restore-") != NULL ? buffer_for(path) : 0;
    pthread_t thread;
    relay *r;

    if (fd < 0 || size == 0)
        return fd;
    r = malloc(sizeof *r);
    if (r == NULL || pipe2(ends, O_CLOEXEC) != 0)
        abort();
    *r = (relay){fd, ends[1], (size_t) size << 20};
    if (pthread_create(&thread, NULL, run_relay, r) != 0)
        abort();
    pthread_detach(thread);
    return ends[0];
}
