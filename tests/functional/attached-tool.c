/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * attached-tool DEVICE NODE STEP…: what quickmig and QEMU do with a LUN that
 * the kernel has attached, step by step.  Ends with 1 at the first step that
 * goes otherwise than expected.
 *
 *   expect CODE         the next step fails, with this error
 *   take, join, leave   its reservation, as node NODE
 *   look                who has it
 *   fill BYTE           writes all blocks, past the caches, as QEMU does
 *   check BYTE          all blocks are so
 *   flood BYTE FILE     writes them again and again, until that is refused;
 *                       makes FILE when it is well under way
 *   log FILE            writes numbers, each of them synced before the next,
 *                       makes FILE likewise, and ends when somebody has removed
 *                       it: then the last number of each block has to be there
 */
#include "config.h"
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "base/timeouts.h"
#include "storage/scsi/attached.h"

#define BLOCKS  64
#define BLOCK   4096
#define WRITERS 8
#define LIMIT   (60 * QM_S)

typedef struct {
    qm_attached *a;
    uint16_t node;
    char **arg; /* what is left of the command line */
} tool;

static const char *
next(tool *t)
{
    if (*t->arg == NULL) {
        fprintf(stderr, "attached-tool: an argument is missing\n");
        exit(2);
    }
    return *t->arg++;
}

static bool
yes(void *opaque, GError **error)
{
    return true;
}

static bool
step_take(tool *t, GError **error)
{
    int64_t began = qm__now();
    uint64_t key;

    if (!qm__attached_take(t->a, t->node, yes, NULL, qm__deadline_in(LIMIT),
                           &key, error))
        return false;
    printf("key=%016" PRIx64 " us=%" PRId64 "\n", key, qm__now() - began);
    return true;
}

static bool
step_look(tool *t, GError **error)
{
    qm_attached_state s;

    if (!qm__attached_look(t->a, qm__deadline_in(LIMIT), &s, error))
        return false;
    printf("holder=%u joined=%u foreign=%d paths=%u broken=%u map=%s wwid=%s\n",
           qm__key_node(s.holder), s.joined, s.foreign,
           g_strv_length(t->a->paths), t->a->broken,
           t->a->map != NULL ? t->a->map : "-",
           t->a->wwid != NULL ? t->a->wwid : "-");
    return true;
}

static bool
step_join(tool *t, GError **error)
{
    qm_attached_state s;

    if (!qm__attached_look(t->a, qm__deadline_in(LIMIT), &s, error))
        return false;
    if (qm__key_node(s.holder) != t->node) /* it has a key of its own */
        s.holder = QM_KEY_MAGIC << 48 | 1;
    return qm__attached_join(t->a, s.holder, qm__deadline_in(LIMIT), error);
}

static bool
step_leave(tool *t, GError **error)
{
    return qm__attached_leave(t->a, qm__deadline_in(LIMIT), error);
}

/* --- data ---------------------------------------------------------------- */

static int
open_device(const tool *t)
{
    int fd = open(t->a->name, O_RDWR | O_DIRECT | O_CLOEXEC);

    if (fd >= 0)
        return fd;
    perror(t->a->name);
    exit(2);
}

static bool
failed(const char *what, GError **error)
{
    g_set_error(error, QM_ERROR,
                errno == EBADE ? QM_ERROR_CONFLICT : QM_ERROR_IO, "%s: %s",
                what, g_strerror(errno));
    return false;
}

static char *
stamp(char byte)
{
    char *block = aligned_alloc(BLOCK, BLOCK);

    memset(block, byte, BLOCK);
    return block;
}

static bool
step_fill(tool *t, GError **error)
{
    char *block = stamp(next(t)[0]);
    int fd = open_device(t);
    bool ok = true;

    for (int i = 0; ok && i < BLOCKS; i++)
        ok = pwrite(fd, block, BLOCK, (off_t) i * BLOCK) == BLOCK;
    if (!ok)
        (void) failed("writing", error);
    free(block);
    (void) close(fd);
    return ok;
}

static bool
step_check(tool *t, GError **error)
{
    char byte = next(t)[0], *block = stamp(0);
    int fd = open_device(t), wrong = 0;

    for (int i = 0; i < BLOCKS; i++)
        wrong += pread(fd, block, BLOCK, (off_t) i * BLOCK) != BLOCK ||
                 block[0] != byte || block[BLOCK - 1] != byte;
    free(block);
    (void) close(fd);
    if (wrong > 0)
        g_set_error(error, QM_ERROR, QM_ERROR_CORRUPT, "%d stale blocks",
                    wrong);
    return wrong == 0;
}

typedef struct {
    int fd;
    const char *block;
    unsigned first;
    int *written; /* by all */
    int error;
} writer;

static gpointer
write_on(gpointer data)
{
    writer *w = data;

    for (unsigned i = w->first;; i++) {
        off_t at = (off_t) (i * 7 % BLOCKS) * BLOCK;

        if (pwrite(w->fd, w->block, BLOCK, at) != BLOCK)
            break;
        g_atomic_int_inc(w->written);
    }
    w->error = errno;
    return NULL;
}

static bool
step_flood(tool *t, GError **error)
{
    char *block = stamp(next(t)[0]);
    const char *file = next(t);
    int fd = open_device(t), written = 0;
    GThread *threads[WRITERS];
    writer writers[WRITERS];

    for (unsigned i = 0; i < WRITERS; i++) {
        writers[i] = (writer){fd, block, i * BLOCKS / WRITERS, &written, 0};
        threads[i] = g_thread_new("writer", write_on, &writers[i]);
    }
    while (g_atomic_int_get(&written) < BLOCKS)
        g_usleep(1000);
    g_file_set_contents(file, "", 0, NULL);
    for (unsigned i = 0; i < WRITERS; i++)
        g_thread_join(threads[i]);
    printf("%d writes, then %s\n", written, g_strerror(writers[0].error));
    free(block);
    (void) close(fd);
    errno = writers[0].error;
    return failed("flood", error);
}

/* --- steps --------------------------------------------------------------- */

static bool
write_numbers(int fd, uint64_t *block, const char *file, uint64_t *ret_last,
              GError **error)
{
    uint64_t n = 0;

    do {
        for (size_t i = 0; i < BLOCK / sizeof *block; i++)
            block[i] = n;
        if (pwrite(fd, block, BLOCK, (off_t) (n % BLOCKS) * BLOCK) != BLOCK ||
            fdatasync(fd) < 0)
            return failed("writing a number", error);
        if (++n == BLOCKS)
            g_file_set_contents(file, "", 0, NULL);
    } while (n < 2 * BLOCKS || access(file, F_OK) == 0);
    *ret_last = n;
    return true;
}

/* @next: the number that was not written any more. */
static unsigned
count_lost(int fd, uint64_t *block, uint64_t next)
{
    unsigned lost = 0;

    for (uint64_t n = next - BLOCKS; n < next; n++)
        lost +=
            pread(fd, block, BLOCK, (off_t) (n % BLOCKS) * BLOCK) != BLOCK ||
            block[0] != n || block[BLOCK / sizeof *block - 1] != n;
    return lost;
}

static bool
step_log(tool *t, GError **error)
{
    const char *file = next(t);
    uint64_t *block = (uint64_t *) (void *) stamp(0), n = 0;
    int fd = open_device(t);
    bool ok = write_numbers(fd, block, file, &n, error);
    unsigned lost = ok ? count_lost(fd, block, n) : 0;

    free(block);
    (void) close(fd);
    if (!ok)
        return false;
    printf("%" PRIu64 " synced, %u of the last %d lost\n", n, lost, BLOCKS);
    if (lost > 0)
        g_set_error(error, QM_ERROR, QM_ERROR_CORRUPT, "%u blocks are lost",
                    lost);
    return lost == 0;
}

static const struct {
    const char *name;
    bool (*run)(tool *t, GError **error);
} steps[] = {
    {"take", step_take},   {"look", step_look}, {"join", step_join},
    {"leave", step_leave}, {"fill", step_fill}, {"check", step_check},
    {"flood", step_flood}, {"log", step_log},
};

static bool
run(tool *t, const char *name, GError **error)
{
    for (size_t i = 0; i < G_N_ELEMENTS(steps); i++)
        if (strcmp(steps[i].name, name) == 0)
            return steps[i].run(t, error);
    fprintf(stderr, "attached-tool: no step \"%s\"\n", name);
    exit(2);
}

/* 0: as expected. */
static int
judge(const char *name, const GError *error, const char *expected)
{
    const char *code = error == NULL ? "ok" : qm_error_name(error->code);

    printf("%s: %s%s%s\n", name, code, error != NULL ? " " : "",
           error != NULL ? error->message : "");
    fflush(stdout);
    return strcmp(code, expected != NULL ? expected : "ok") == 0 ? 0 : 1;
}

int
main(int argc, char **argv)
{
    tool t = {0};
    int code = 0;

    if (argc < 4) {
        fprintf(stderr, "usage: attached-tool DEVICE NODE STEP…\n");
        return 2;
    }
    t.node = (uint16_t) atoi(argv[2]);
    t.arg = argv + 3;
    while (code == 0 && *t.arg != NULL) {
        g_autoptr(GError) why = NULL;
        const char *name = next(&t), *expected = NULL;

        if (strcmp(name, "expect") == 0) {
            expected = next(&t);
            name = next(&t);
        }
        qm__attached_free(t.a); /* paths come and go */
        t.a = NULL;
        if (qm__attached_find(argv[1], &t.a, &why))
            (void) run(&t, name, &why);
        code = judge(name, why, expected);
    }
    qm__attached_free(t.a);
    return code;
}
