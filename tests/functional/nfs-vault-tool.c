/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A directory vault through two NFS clients.  A and B are one path on each.
 * Nothing is retried: what one client has written, the other must see at once.
 *
 *   create A B       the vault, after B has found it missing
 *   records A B      records and parts, in both directions
 *   image A B        B reads each chunk before and after A writes it
 *   replaced A B     B acquires it after A has renamed new records into place
 *   mtime FILE B     of a disk that the server changes
 *   read A           prints the generation
 *   write A          raises it
 *   late A COMMAND   holds the vault while COMMAND revokes A's lock
 *   recall B COMMAND prevents delegations of a file while COMMAND runs
 */
#include "config.h"
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include "base/timeouts.h"
#include "disk/disk.h"
#include "storage/nfs-delegation.h"
#include "vault/part.h"
#include "vault/vault-backend.h"

#define SOON            qm__deadline_in(60 * QM_S)
#define CHUNK           (256 * 1024)
#define MUST(condition) must(condition, #condition)

static GError *why;

static void
must(bool ok, const char *what)
{
    if (ok)
        return;
    printf("not %s: %s\n", what, why != NULL ? why->message : "");
    exit(1);
}

static qm_vault *
open_vault(const char *path)
{
    const qm_vault_params params = {.url = path, .node_id = 1};
    qm_vault *vault;

    MUST(qm_vault_open(&params, SOON, &vault, &why));
    return vault;
}

static bool
anybody(const qm_record *record, void *opaque, GError **error)
{
    return true;
}

static qm_record
acquire(qm_vault *vault)
{
    qm_record record;

    MUST(qm_vault_acquire(vault, anybody, NULL, SOON, &record, &why));
    return record;
}

static uint64_t
generation(qm_vault *vault)
{
    qm_record record;

    MUST(qm_vault_read_record(vault, &record, &why));
    return record.generation;
}

static uint64_t
raise_generation(qm_vault *vault)
{
    qm_record record = acquire(vault);

    record.generation++;
    MUST(qm_vault_write_record(vault, &record, &why));
    return record.generation;
}

static void
create(const char *a, const char *b)
{
    const qm_vault_params first = {.url = a, .node_id = 1}, second = {.url = b};
    const uint8_t uuid[QM_UUID_LEN] = {1};
    qm_vault *vault;

    MUST(!qm_vault_open(&second, SOON, &vault, NULL));
    MUST(mkdir(a, 0700) == 0);
    MUST(qm_vault_format(&first, uuid, "vm", "<domain/>", false, SOON, &why));
    qm_vault_close(open_vault(b));
}

static uint64_t
part_generation(qm_vault *vault)
{
    g_autoptr(GBytes) data = NULL;
    uint64_t found;

    MUST(qm__part_read(vault, QM_PART_SOURCES, &data, &found, &why));
    return found;
}

static void
records(const char *a, const char *b)
{
    g_autoptr(qm_vault) first = open_vault(a), second = open_vault(b);

    for (int i = 0; i < 4; i++) {
        qm_vault *writer = i % 2 ? second : first,
                 *reader = i % 2 ? first : second;
        uint64_t next = generation(reader) + 1;

        MUST(part_generation(reader) < next);
        MUST(raise_generation(writer) == next);
        MUST(qm__part_write(writer, QM_PART_SOURCES, "x", 1, next, &why));
        qm__vault_yield(writer);
        if (i >= 2)
            MUST(acquire(reader).generation == next);
        MUST(part_generation(reader) == next);
        MUST(generation(reader) == next);
    }
}

static void
on_done(void *done, const GError *error)
{
    must(error == NULL, error != NULL ? error->message : "");
    *(bool *) done = true;
}

static void
transfer(qm_store *s, bool write, int chunk, uint8_t *buf)
{
    struct pollfd p = {.fd = s->ops->get_fd(s), .events = POLLIN};
    const struct iovec iov = {buf, CHUNK};
    uint64_t offset = (uint64_t) chunk * CHUNK;
    bool done = false;

    MUST(write ? s->ops->write(s, offset, &iov, 1, on_done, &done, &why)
               : s->ops->read(s, offset, buf, CHUNK, on_done, &done, &why));
    while (!done)
        MUST(poll(&p, 1, 60000) == 1 && s->ops->service(s, p.revents, &why));
}

static void
image(const char *a, const char *b)
{
    static alignas(4096) uint8_t sent[CHUNK], seen[CHUNK];
    g_autoptr(qm_vault) source = open_vault(a), destination = open_vault(b);
    uint64_t id = acquire(source).image_id + 1;
    qm_store *out = NULL, *in;

    MUST(qm__vault_image(destination, id, false, &in, &why));
    for (int chunk = 0; chunk < 4; chunk++) {
        transfer(in, false, chunk, seen);
        MUST(seen[0] == 0);
        MUST(out != NULL || qm__vault_image(source, id, true, &out, &why));
        memset(sent, chunk + 1, CHUNK);
        transfer(out, true, chunk, sent);
        transfer(in, false, chunk, seen);
        MUST(memcmp(sent, seen, CHUNK) == 0);
    }
}

static void
mtime(const char *file, const char *b)
{
    const qm_disk_host host = {.deadline = SOON};
    g_autofree char *path = g_strdup(b);
    const qm_disk layer = {.path = path, .name = path};

    for (time_t t = 1000; t < 1003; t++) {
        const struct timespec times[] = {{t, 0}, {t, 0}};
        g_autoptr(qm_open_disk) disk = NULL;

        MUST(utimensat(AT_FDCWD, file, times, 0) == 0);
        MUST(qm__disk_open(&layer, &host, false, &disk, &why));
        MUST(disk->mtime_us == t * QM_S);
    }
}

/* Repeatedly, as monitors do. */
static void
read_only(const char *a, const char *unused)
{
    g_autoptr(qm_vault) vault = open_vault(a);

    MUST(generation(vault) == generation(vault));
    printf("%" PRIu64 "\n", generation(vault));
}

static void
write_once(const char *a, const char *unused)
{
    g_autoptr(qm_vault) vault = open_vault(a);

    printf("%" PRIu64 "\n", raise_generation(vault));
}

/* An older release replaces the files that B has opened in advance. */
static void
replaced(const char *a, const char *b)
{
    g_autoptr(qm_vault) source = open_vault(a), destination = open_vault(b);
    g_autofree char *rename = g_strdup_printf(
        "cd %s && for f in record.?; do cp $f new && mv new $f; done", a);
    uint64_t next;

    qm__vault_prepare(destination);
    MUST(system(rename) == 0);
    next = raise_generation(source) + 1;
    qm__vault_yield(source);
    MUST(raise_generation(destination) == next);
    MUST(generation(source) == next);
}

static void
late(const char *a, const char *command)
{
    g_autoptr(qm_vault) vault = open_vault(a);
    qm_record record = acquire(vault);
    uint64_t before = record.generation;

    MUST(system(command) == 0);
    record.generation += 100;
    qm__vault_set_deadline(vault, SOON);
    MUST(!qm_vault_write_record(vault, &record, &why));
    MUST(why->code == QM_ERROR_LOST);
    g_clear_error(&why);
    MUST(acquire(vault).generation == before + 1);
}

static void
recall(const char *b, const char *command)
{
    qm_nfs_recall *r = qm__nfs_recall(b);

    MUST(r != NULL);
    MUST(system(command) == 0);
    qm__nfs_recall_free(r);
}

int
main(int argc, char **argv)
{
    static const struct {
        const char *name;
        void (*run)(const char *, const char *);
    } steps[] = {
        {"create", create},     {"records", records}, {"image", image},
        {"replaced", replaced}, {"mtime", mtime},     {"read", read_only},
        {"write", write_once},  {"late", late},       {"recall", recall}};

    for (size_t i = 0; argc >= 3 && i < G_N_ELEMENTS(steps); i++)
        if (strcmp(argv[1], steps[i].name) == 0) {
            steps[i].run(argv[2], argv[3]);
            return 0;
        }
    return 2;
}
