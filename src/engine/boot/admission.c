/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Pacemaker ignores capacity by default, so a failover or a standby could fill
 * a node until its kernel kills guests.  Free memory does not show that in
 * time, because a guest takes its pages only as it uses them.
 *
 * Invariant: no VM comes to a node whose guests would then have more memory
 * than it can give.  A VM may always return to the node where it last ran, and
 * to an empty one.
 */
#include "config.h"
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>
#include <uuid/uuid.h>
#include "admission.h"
#include "base/each.h"
#include "base/refuse.h"
#include "engine/engine-private.h"
#include "engine/job-record.h"
#include "pacemaker/cib.h"
#include "rating/host-memory.h"
#include "virt/guest-memory.h"

#define CLAIM   "memory-claim" /* "PID MIB" */
#define AT_MOST (5 * QM_S)     /* for each step */

static int64_t
step_deadline(const qm_engine *e)
{
    return MIN(qm__deadline_in(AT_MOST), e->t.work);
}

/* The engine must not keep an XML that was read before the vault is acquired.
 */
static uint64_t
memory_of(const qm_engine *e)
{
    g_autoptr(qm_domxml) dom = NULL;
    g_autofree char *xml = NULL;

    if (e->dom != NULL)
        return e->dom->memory >> 20;
    return qm_vault_read_xml(e->vault, &xml, NULL) &&
                   qm__domxml_parse(xml, &dom, NULL)
               ? dom->memory >> 20
               : 0;
}

/* VMs that are being started or received, like qm__guest_memory(). */
static GHashTable *
read_claims(void)
{
    GHashTable *claims =
        g_hash_table_new_full(g_str_hash, g_str_equal, g_free, NULL);
    g_autofree char *dir = g_build_filename(qm__run_dir(), "vm", NULL);

    QM_EACH_FILE (name, dir) {
        uuid_t uuid;
        g_autofree char *note =
            uuid_parse(name, uuid) == 0 ? qm__note_read(uuid, CLAIM) : NULL;
        uint64_t size;
        int pid;

        if (note != NULL && sscanf(note, "%d %" SCNu64, &pid, &size) == 2 &&
            pid == qm__slot_holder(uuid, QM_SLOT_GUEST))
            g_hash_table_insert(claims, g_strdup(name), GSIZE_TO_POINTER(size));
    }
    return claims;
}

/* Of the other guests; 0 if this VM has its memory already.  Claims are read
 * first, because one ends only after its domain exists. */
static bool
committed(const qm_engine *e, uint64_t *ret, GError **error)
{
    g_autoptr(GHashTable) claims = read_claims(), guests = NULL;
    char own[UUID_STR_LEN];
    GHashTableIter i;
    gpointer uuid, size;

    if (!qm__guest_memory(e->vm, step_deadline(e), &guests, error))
        return false;
    uuid_unparse_lower(qm__engine_uuid(e), own);
    *ret = 0;
    if (g_hash_table_contains(guests, own))
        return true;
    (void) g_hash_table_remove(claims, own);
    for (g_hash_table_iter_init(&i, guests);
         g_hash_table_iter_next(&i, &uuid, &size);)
        g_hash_table_insert(claims, g_strdup(uuid), size);
    for (g_hash_table_iter_init(&i, claims);
         g_hash_table_iter_next(&i, NULL, &size);)
        *ret += GPOINTER_TO_SIZE(size);
    return true;
}

/* The CIB is read only if the hardware does not suffice. */
static bool
check_limit(const qm_engine *e, uint64_t others, uint64_t own, GError **error)
{
    const char *self = qm__cluster_self(e->cluster)->name;
    g_autoptr(qm_cib) cib = NULL;
    uint64_t limit;

    if (others == 0 || others + own <= qm__guest_memory_limit(NULL))
        return true;
    if (!qm__cib_snapshot(step_deadline(e), &cib, error))
        return false;
    limit = qm__guest_memory_limit(qm__cib_node(cib, self));
    return others + own <= limit ||
           qm__refuse(error,
                      "not enough memory on %s: the VM needs %" PRIu64
                      " MiB, and other guests have %" PRIu64 " of %" PRIu64
                      ". Stop or move one, or allow overcommit: crm_attribute "
                      "--node %s --utilization --name memory --update %" PRIu64,
                      self, own, others, limit, self, others + own);
}

bool
qm__engine_admit(qm_engine *e, GError **error)
{
    g_autofree char *path =
        g_build_filename(qm__run_dir(), "admission.lock", NULL);
    uint64_t own = memory_of(e), others = 0;
    g_autofree char *claim =
        g_strdup_printf("%d %" PRIu64 "\n", (int) getpid(), own);
    g_autoptr(GError) why = NULL;
    g_autoptr(qm_lock) lock = NULL;

    if (e->record.owner.id != qm__cluster_self(e->cluster)->id &&
        (!qm__lock_take(path, "the node's memory", step_deadline(e), &lock,
                        &why) ||
         !committed(e, &others, &why)))
        qm__engine_report(e, "memory", "not checked: %s", why->message);
    if (!check_limit(e, others, own, error))
        return false;
    /* Without it, a concurrent start may not count this VM. */
    (void) qm__note_write(qm__engine_uuid(e), CLAIM, claim, NULL);
    return true;
}
