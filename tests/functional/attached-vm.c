/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * attached-vm VAULT DEVICE NODE STEP…: what the engine does with a VM whose
 * disk the host has attached, without a cluster.  The guest is that of
 * libvirt's test driver.
 *
 *   create      the vault
 *   own         takes the vault, and writes that the VM runs here
 *   take        reserves the disk
 *   stale       ends a guest whose disk another node has
 *   watch       the same, as quickmigd does it without the cluster
 *   mend        as a monitor does
 *   off         writes that the VM is off, and gives the disk back
 *   image       writes a saved state, and reads it again
 *   owner N     the vault says that node N has it
 *   expect CODE the next step fails, with this error
 */
#include "config.h"
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <uuid/uuid.h>
#include "base/boot.h"
#include "engine/fencing/fencing.h"
#include "engine/access/iscsi/reserved.h"

#define LIMIT  (60 * QM_S)
#define DOMAIN "6695eb01-f6a4-8304-79aa-97f2502e193f"
#define PIECE  (512 * 1024)
#define PIECES 24

typedef struct {
    qm_engine e;
    qm_node self; /* what there is of a cluster */
    const char *device;
    char **arg; /* what is left of the command line */
} tool;

static void
report(void *opaque, const char *step, const char *text)
{
    printf("  %s: %s\n", step, text);
}

static bool
yes(const qm_record *record, void *opaque, GError **error)
{
    return true;
}

static bool
open_all(tool *t, GError **error)
{
    const qm_vault_params params = {.url = t->e.params.vault,
                                    .node_id = (uint16_t) t->self.id};
    uint8_t uuid[QM_UUID_LEN];

    (void) uuid_parse(DOMAIN, uuid);
    return t->e.vault != NULL ||
           (qm__runtime_prepare(uuid, error) &&
            qm_vault_open(&params, qm__deadline_in(LIMIT), &t->e.vault,
                          error) &&
            qm__vm_open("test:///default", uuid, qm__deadline_in(LIMIT),
                        &t->e.vm, error) &&
            qm_vault_read_record(t->e.vault, &t->e.record, error) &&
            qm__engine_need_xml(&t->e, error));
}

static bool
step_create(tool *t, GError **error)
{
    const qm_vault_params params = {.url = t->e.params.vault,
                                    .node_id = (uint16_t) t->self.id};
    g_autofree char *xml = g_strdup_printf(
        "<domain type='kvm'><name>vm</name><uuid>" DOMAIN "</uuid>"
        "<memory>1024</memory><devices><disk type='block' device='disk'>"
        "<source dev='%s'/><target dev='vda'/></disk></devices></domain>",
        t->device);
    uint8_t uuid[QM_UUID_LEN];

    (void) uuid_parse(DOMAIN, uuid);
    return qm_vault_format(&params, uuid, "vm", xml, false,
                           qm__deadline_in(LIMIT), error);
}

static bool
write_state(tool *t, qm_state state, GError **error)
{
    qm_record *r = &t->e.record;

    if (!qm_vault_acquire(t->e.vault, yes, NULL, qm__deadline_in(LIMIT), r,
                          error))
        return false;
    r->state = state;
    r->owner = t->self;
    r->generation += state == QM_STATE_RUNNING;
    return qm_vault_write_record(t->e.vault, r, error);
}

static bool
step_own(tool *t, GError **error)
{
    return open_all(t, error) && write_state(t, QM_STATE_RUNNING, error);
}

static bool
step_take(tool *t, GError **error)
{
    return open_all(t, error) &&
           qm__fencing_attached.identify(&t->e, qm__deadline_in(LIMIT),
                                         error) &&
           qm__fencing_attached.acquire(&t->e, false, qm__deadline_in(LIMIT),
                                        error);
}

static bool
step_mend(tool *t, GError **error)
{
    return open_all(t, error) &&
           qm__fencing_attached.check(&t->e, 0, qm__deadline_in(LIMIT), error);
}

static bool
step_stale(tool *t, GError **error)
{
    if (!open_all(t, error))
        return false;
    qm__fencing_attached.kill_stale(&t->e);
    return true;
}

static bool
step_watch(tool *t, GError **error)
{
    uint8_t uuid[QM_UUID_LEN];

    (void) uuid_parse(DOMAIN, uuid);
    return qm__reserved_end_stale(uuid, qm__deadline_in(LIMIT), error);
}

static bool
step_off(tool *t, GError **error)
{
    if (!open_all(t, error) || !write_state(t, QM_STATE_OFF, error))
        return false;
    qm__fencing_attached.release(&t->e, qm__deadline_in(LIMIT));
    return true;
}

static bool
step_owner(tool *t, GError **error)
{
    uint32_t id = (uint32_t) atoi(*t->arg++);

    if (!open_all(t, error))
        return false;
    printf("  state %s, owner %u\n", qm_state_name(t->e.record.state),
           t->e.record.owner.id);
    if (t->e.record.owner.id != id)
        g_set_error(error, QM_ERROR, QM_ERROR_MISMATCH, "not node %u", id);
    return t->e.record.owner.id == id;
}

/* --- image --------------------------------------------------------------- */

typedef struct {
    int pending;
    GError *why;
} transfers;

static void
on_done(void *opaque, const GError *error)
{
    transfers *all = opaque;

    all->pending--;
    if (error != NULL && all->why == NULL)
        all->why = g_error_copy(error);
}

static bool
finish(qm_store *s, transfers *all, GError **error)
{
    while (all->pending > 0) {
        struct pollfd p = {.fd = s->ops->get_fd(s),
                           .events = s->ops->events(s)};

        (void) poll(&p, 1, 100);
        if (!s->ops->service(s, p.revents, error))
            return false;
    }
    if (all->why != NULL)
        g_propagate_error(error, all->why);
    return all->why == NULL;
}

static bool
move(qm_store *s, uint8_t *buf, bool write, GError **error)
{
    transfers all = {0};

    for (int i = 0; i < PIECES; i++) {
        struct iovec iov = {buf + (size_t) i * PIECE, PIECE};
        uint64_t at = (uint64_t) i * PIECE;

        if (!(write ? s->ops->write(s, at, &iov, 1, on_done, &all, error)
                    : s->ops->read(s, at, iov.iov_base, PIECE, on_done, &all,
                                   error)))
            return false;
        all.pending++;
    }
    return finish(s, &all, error);
}

static bool
step_image(tool *t, GError **error)
{
    g_autofree uint8_t *out = g_malloc(PIECES * PIECE);
    g_autofree uint8_t *in = g_malloc0(PIECES * PIECE);
    int64_t began = qm__now();
    qm_store *s;

    for (size_t i = 0; i < PIECES * PIECE; i++)
        out[i] = (uint8_t) (i * 31 + i / 4096);
    if (!open_all(t, error) || !write_state(t, QM_STATE_SAVING, error) ||
        !qm__vault_image(t->e.vault, 1, true, &s, error) ||
        !move(s, out, true, error) ||
        !s->ops->flush(s, qm__deadline_in(LIMIT), error) ||
        !move(s, in, false, error))
        return false;
    printf("  %d MB out and in: %d ms\n", PIECES * PIECE / 1000000,
           (int) ((qm__now() - began) / QM_MS));
    if (memcmp(out, in, PIECES * PIECE) != 0)
        g_set_error(error, QM_ERROR, QM_ERROR_CORRUPT, "it comes back changed");
    return memcmp(out, in, PIECES * PIECE) == 0;
}

/* --- steps --------------------------------------------------------------- */

static const struct {
    const char *name;
    bool (*run)(tool *t, GError **error);
} steps[] = {
    {"create", step_create}, {"own", step_own},     {"take", step_take},
    {"mend", step_mend},     {"stale", step_stale}, {"off", step_off},
    {"owner", step_owner},   {"image", step_image}, {"watch", step_watch},
};

static bool
run(tool *t, const char *name, GError **error)
{
    for (size_t i = 0; i < G_N_ELEMENTS(steps); i++)
        if (strcmp(steps[i].name, name) == 0)
            return steps[i].run(t, error);
    fprintf(stderr, "attached-vm: no step \"%s\"\n", name);
    exit(2);
}

int
main(int argc, char **argv)
{
    tool t = {0};
    int code = 0;

    if (argc < 5) {
        fprintf(stderr, "usage: attached-vm VAULT DEVICE NODE STEP…\n");
        return 2;
    }
    t.device = argv[2];
    t.self.id = (uint32_t) atoi(argv[3]);
    g_snprintf(t.self.name, sizeof t.self.name, "node%u", t.self.id);
    t.arg = argv + 4;
    t.e.params.vault = argv[1];
    t.e.params.reserve_disks = getenv("RESERVE") == NULL;
    t.e.cluster = (qm_cluster *) (void *) &t.self; /* its first member */
    t.e.report = report;
    qm__timeouts_for(LIMIT / QM_MS, qm__now(), &t.e.t);
    if (!qm__boot_identity(t.self.boot, NULL) ||
        !qm_url_parse(argv[1], &t.e.url, NULL))
        return 2;
    while (code == 0 && *t.arg != NULL) {
        g_autoptr(GError) why = NULL;
        const char *name = *t.arg++, *expected = "ok", *is;

        if (strcmp(name, "expect") == 0 && t.arg[0] != NULL) {
            expected = *t.arg++;
            name = *t.arg++;
        }
        (void) run(&t, name, &why);
        is = why == NULL ? "ok" : qm_error_name(why->code);
        printf("%s: %s %s\n", name, is, why != NULL ? why->message : "");
        code = strcmp(is, expected) == 0 ? 0 : 1;
    }
    qm_vault_close(t.e.vault);
    return code;
}
