/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * PID 1 of a guest that does nothing but use its disk, /dev/vda, and tells on
 * its console.  The kernel's command line says how:
 *
 *   mode=check   writes and reads back for ever: "ROUND n" after each round,
 *                "BAD …" when something is not as it was written
 *   mode=bench   requests a second: "BENCH size:depth direction n disk", for
 *                each of its disks; seconds=S for each; rows=size:depth,…
 *                only these; rounds=N times
 */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <pthread.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/reboot.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define THREADS   4
#define PART      (8u << 20) /* bytes that a thread has for itself */
#define PIECES    12         /* of a round */
#define PIECE_MAX (256u * 1024)
#define DEPTH_MAX 16

static int disk;

static void
load_modules(void)
{
    FILE *list = fopen("/modules", "re");
    char path[128];

    while (list != NULL && fgets(path, sizeof path, list) != NULL) {
        int fd;

        path[strcspn(path, "\n")] = '\0';
        fd = open(path, O_RDONLY | O_CLOEXEC);
        (void) syscall(SYS_finit_module, fd, "", 0);
        close(fd);
    }
}

static double
now(void)
{
    struct timespec t;

    (void) clock_gettime(CLOCK_MONOTONIC, &t);
    return (double) t.tv_sec + (double) t.tv_nsec / 1e9;
}

static void *
pages(size_t size)
{
    void *p = NULL;

    if (posix_memalign(&p, 4096, size) != 0)
        exit(1);
    return p;
}

static uint32_t
next(uint32_t *seed)
{
    *seed = *seed * 1103515245u + 12345u;
    return *seed >> 8;
}

/* --- check --------------------------------------------------------------- */

static void
fill(uint32_t *data, size_t size, uint32_t seed)
{
    for (size_t i = 0; i < size / 4; i++)
        data[i] = next(&seed);
}

/* Pieces side by side, so that the last one at a place is known. */
static void
check_round(unsigned me, unsigned round, uint32_t *out, uint32_t *in)
{
    uint32_t seed = round * THREADS + me + 1, sizes[PIECES];
    off_t at = (off_t) me * PART;

    for (unsigned i = 0; i < PIECES; i++) {
        sizes[i] = 4096 * (1 + next(&seed) % (PIECE_MAX / 4096));
        fill(out, sizes[i], round * 1000 + i);
        if (pwrite(disk, out, sizes[i], at) != (ssize_t) sizes[i])
            printf("BAD write: %s\n", strerror(errno));
        at += sizes[i];
    }
    if (fdatasync(disk) != 0)
        printf("BAD flush: %s\n", strerror(errno));
    at = (off_t) me * PART;
    for (unsigned i = 0; i < PIECES; i++) {
        fill(out, sizes[i], round * 1000 + i);
        if (pread(disk, in, sizes[i], at) != (ssize_t) sizes[i])
            printf("BAD read: %s\n", strerror(errno));
        else if (memcmp(in, out, sizes[i]) != 0)
            printf("BAD data of round %u at %lld\n", round, (long long) at);
        at += sizes[i];
    }
}

static void *
check(void *data)
{
    unsigned me = (unsigned) (uintptr_t) data;
    void *out = pages(PIECE_MAX), *in = pages(PIECE_MAX);

    for (unsigned round = 1;; round++) {
        uint64_t size = 0;

        check_round(me, round, out, in);
        if (me != 0)
            continue;
        (void) ioctl(disk, BLKGETSIZE64, &size);
        printf("ROUND %u SIZE %llu\n", round, (unsigned long long) size);
    }
    return NULL;
}

static void
check_all(void)
{
    pthread_t t;

    for (uintptr_t i = 1; i < THREADS; i++)
        (void) pthread_create(&t, NULL, check, (void *) i);
    (void) check(NULL);
}

/* --- bench --------------------------------------------------------------- */

static size_t block;
static int writes;
static double end;

static void *
work(void *data)
{
    uint32_t seed = (uint32_t) (uintptr_t) data * 7919 + 1;
    uintptr_t n = 0;
    void *b = pages(block);

    memset(b, 0, block);
    for (; now() < end; n++) {
        off_t at = (off_t) (next(&seed) % ((64u << 20) / block) * block);
        ssize_t done =
            writes ? pwrite(disk, b, block, at) : pread(disk, b, block, at);

        if (done != (ssize_t) block) {
            printf("BAD: %s\n", strerror(errno));
            break;
        }
    }
    free(b);
    return (void *) n;
}

/* Requests a second. */
static double
measure(int depth, double seconds)
{
    pthread_t t[DEPTH_MAX];
    double begun = now();
    uintptr_t sum = 0;
    void *n;

    end = begun + seconds;
    for (int k = 0; k < depth; k++)
        (void) pthread_create(&t[k], NULL, work, (void *) (uintptr_t) k);
    for (int k = 0; k < depth; k++) {
        (void) pthread_join(t[k], &n);
        sum += (uintptr_t) n;
    }
    return (double) sum / (now() - begun);
}

/* The disks take turns, and each round begins with the next one, so that a
 * disturbance or a warm cache favours none of them. */
static void
measure_disks(const char *row, int depth, double seconds, int round)
{
    char path[] = "/dev/vda";
    int disks = 0;

    for (; access(path, F_OK) == 0; path[7]++)
        disks++;
    for (int i = 0; i < disks; i++) {
        path[7] = (char) ('a' + (i + round) % disks);
        close(disk);
        disk = open(path, O_RDWR | O_DIRECT | O_CLOEXEC);
        printf("BENCH %s %s %.0f %s\n", row, writes ? "write" : "read",
               measure(depth, seconds), path + strlen("/dev/"));
    }
}

static void
bench(double seconds)
{
    static const struct {
        const char *name;
        size_t block;
        int depth;
    } rows[] = {{"4k:1", 4096, 1},
                {"4k:16", 4096, 16},
                {"64k:8", 65536, 8},
                {"1M:4", 1048576, 4}};

    const char *only = getenv("rows"), *rounds = getenv("rounds");

    puts("BEGIN");
    for (int round = 0; round < (rounds != NULL ? atoi(rounds) : 1); round++)
        for (unsigned i = 0; i < 2 * sizeof rows / sizeof rows[0]; i++) {
            if (only != NULL && strstr(only, rows[i / 2].name) == NULL)
                continue;
            block = rows[i / 2].block;
            writes = i & 1;
            measure_disks(rows[i / 2].name, rows[i / 2].depth, seconds, round);
        }
}

int
main(void)
{
    const char *mode = getenv("mode"), *seconds = getenv("seconds");
    int console;

    (void) mkdir("/dev", 0755);
    (void) mount("dev", "/dev", "devtmpfs", 0, "");
    console = open("/dev/console", O_RDWR);
    (void) dup2(console, 1);
    (void) dup2(console, 2);
    setvbuf(stdout, NULL, _IOLBF, 0);
    load_modules();
    for (int i = 0; i < 100 && access("/dev/vda", F_OK) != 0; i++)
        usleep(100000);
    disk = open("/dev/vda", O_RDWR | O_DIRECT | O_CLOEXEC);
    if (disk < 0)
        printf("BAD: no disk: %s\n", strerror(errno));
    else if (mode != NULL && strcmp(mode, "bench") == 0)
        bench(seconds != NULL ? atof(seconds) : 2);
    else
        check_all();
    puts("DONE");
    sync();
    reboot(RB_AUTOBOOT);
    return 0;
}
