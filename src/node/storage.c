/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Tells the cluster how the disks of the VMs are that run here: only this
 * node's gates know, and people look from any node.  It is one attribute for
 * all of them.  Each change of it makes Pacemaker think, so there are few: a
 * move makes none, and storage that comes and goes is told now and then.
 */
#include "config.h"
#include "base/daemon.h"
#include "base/timeouts.h"
#include "pacemaker/cluster.h"
#include "engine/access/iscsi/gate-client.h"
#include "hints/storage-word.h"
#include "node.h"
#include "node/reconcile/attributes.h"

#define LOOK_EVERY (5 * QM_S)
#define TELL_EVERY (10 * QM_S)
#define GATE       (200 * QM_MS)
#define GATES      QM_S /* all that hang */
#define END        (2 * QM_S)

static struct {
    GPtrArray *words; /* of this look */
    char *told;       /* NULL: nothing yet */
    GHashTable *mute; /* set of VMs with a gate that did not answer last time */
    int64_t look_at, until, tell_at;
} now;

bool
qm__storage_due(void)
{
    if (!qm__passed(now.look_at))
        return false;
    now.look_at = qm__deadline_in(LOOK_EVERY);
    now.until = qm__deadline_in(GATES);
    if (now.words == NULL) {
        now.words = g_ptr_array_new_with_free_func(g_free);
        now.mute = g_hash_table_new_full(g_str_hash, g_str_equal, g_free, NULL);
    }
    g_ptr_array_set_size(now.words, 0);
    return true;
}

static qm_storage
word_of(const qm_gate_status *s)
{
    if (s->state == QM_GATE_FENCED)
        return QM_STORAGE_FENCED;
    if (s->state == QM_GATE_RECONNECTING || s->failing)
        return QM_STORAGE_RECONNECTING;
    /* Others last as long as a move takes. */
    return s->unfenced ? QM_STORAGE_UNFENCED : QM_STORAGE_OPEN;
}

/* A gate on a busy node may be late once: then all is as it was. */
static qm_storage
believe(const char *resource, qm_storage word)
{
    if (word == QM_STORAGE_UNKNOWN)
        return g_hash_table_add(now.mute, g_strdup(resource))
                   ? qm__storage_find(now.told, resource)
                   : word;
    (void) g_hash_table_remove(now.mute, resource);
    return word;
}

void
qm__storage_look(const qm_local *vm)
{
    qm_storage worst = QM_STORAGE_OPEN;

    for (char **disk = vm->disks; disk != NULL && *disk != NULL; disk++) {
        int64_t deadline = MIN(qm__deadline_in(GATE), now.until);
        qm_gate_status s = {0};
        qm_storage word =
            qm__gate_get_status(vm->uuid, *disk, deadline, &s, NULL)
                ? word_of(&s)
                : QM_STORAGE_UNKNOWN;

        worst = MAX(worst, word);
    }
    qm__storage_add(now.words, vm->resource, believe(vm->resource, worst));
}

void
qm__storage_tell(void)
{
    if (!qm__passed(now.tell_at))
        return;
    g_free(now.told);
    now.told = qm__storage_text(now.words);
    if (!qm__attribute_want(QM_ATTRIBUTE_STORAGE, now.told))
        return;
    now.tell_at = qm__deadline_in(TELL_EVERY);
    qm__reconcile_request();
}

void
qm__storage_end(void)
{
    if (now.told == NULL)
        return;
    qm__attribute_withdraw(QM_ATTRIBUTE_STORAGE, qm__deadline_in(END));
}
