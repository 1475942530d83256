/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Preloaded into libvirtd, it stands for a future libvirt or QEMU.  The file
 * /run/buffered-restore has two numbers:
 *
 * - the MiB of a restore's stream that are buffered before libvirt looks at it;
 *   -1: instead, a device's state is made unacceptable;
 * - which open of the FIFO that applies to.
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

#define PIECE (1 << 20)

typedef struct {
    int from, to;
    size_t size; /* 0: it damages */
} relay;

typedef struct {
    int size, open;
} settings;

static settings
read_settings(void)
{
    FILE *file = fopen("/run/buffered-restore", "re");
    settings s = {0};

    if (file == NULL)
        return s;
    if (fscanf(file, "%d %d", &s.size, &s.open) != 2)
        abort();
    fclose(file);
    return s;
}

/* Renames a device that follows the memory. */
static void
damage(char *data, size_t length)
{
    char *name = memmem(data, length, "\012cpu_common", 11);

    if (name != NULL)
        name[1] = 'x';
}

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
    char *buffer = malloc(r->size + PIECE);
    ssize_t n = buffer != NULL ? (ssize_t) fill(r->from, buffer, r->size) : -1;

    while (n >= 0 && write(r->to, buffer, (size_t) n) == n &&
           (n = read(r->from, buffer, PIECE)) > 0)
        if (r->size == 0)
            damage(buffer, (size_t) n);
    close(r->from);
    close(r->to);
    free(buffer);
    free(r);
    return NULL;
}

/* The first setting, for this open of @path. */
static int
buffer_for(const char *path)
{
    static char last[256];
    static int opens;
    settings s = read_settings();

    opens = strcmp(last, path) == 0 ? opens + 1 : 1;
    snprintf(last, sizeof last, "%s", path);
    return s.open == opens ? s.size : 0;
}

/* libvirt's own, through which the QEMU driver opens a saved state. */
int virFileOpenAs(const char *path, int flags, mode_t mode, uid_t user,
                  gid_t group, unsigned options);

int
virFileOpenAs(const char *path, int flags, mode_t mode, uid_t user, gid_t group,
              unsigned options)
{
    typeof(virFileOpenAs) *next = dlsym(RTLD_NEXT, "virFileOpenAs");
    int fd = next(path, flags, mode, user, group, options), ends[2];
    int size = strstr(path, "/restore-") != NULL ? buffer_for(path) : 0;
    pthread_t thread;
    relay *r;

    if (fd < 0 || size == 0)
        return fd;
    r = malloc(sizeof *r);
    if (r == NULL || pipe2(ends, O_CLOEXEC) != 0)
        abort();
    *r = (relay){fd, ends[1], size > 0 ? (size_t) size << 20 : 0};
    if (pthread_create(&thread, NULL, run_relay, r) != 0)
        abort();
    pthread_detach(thread);
    return ends[0];
}
