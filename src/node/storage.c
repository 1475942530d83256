/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Tells the cluster how the disks of the VMs are that run here: only this
 * node's gates know, and people look from any node.  It is one attribute for
 * all of them.  Each change of it makes Pacemaker think, so there are few: a
 * move makes none, and storage that comes and goes is told now and then.
 */
#include "config.h"
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>
#include "base/daemon.h"
#include "base/log.h"
#include "base/timeouts.h"
#include "pacemaker/cluster.h"
#include "engine/fencing/iscsi/gate-client.h"
#include "hints/storage-word.h"
#include "node.h"
#include "pacemaker/deferred.h"

#define LOOK_EVERY (5 * QM_S)
#define TELL_EVERY (10 * QM_S)
#define TELL_AGAIN (300 * QM_S) /* Pacemaker may have been started anew */
#define GATE       (200 * QM_MS)
#define GATES      QM_S /* all that hang */
#define CALL       (20 * QM_S)
#define END        (2 * QM_S)

static struct {
    GPtrArray *words; /* of this look */
    char *told;       /* NULL: nothing yet */
    GHashTable *mute; /* set of VMs with a gate that did not answer last time */
    int64_t look_at, until, tell_at, again_at;
    int64_t again; /* µs until the same is told once more */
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
    if (s->state == QM_GATE_RECONNECTING)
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

/* In a child: Pacemaker may take its time. */
static void
publish(const char *text)
{
    g_autoptr(GError) why = NULL;

    if (fork() != 0)
        return;
    (void) signal(SIGCHLD, SIG_DFL);
    (void) signal(SIGUSR1, SIG_DFL);
    if (!qm__cluster_tell(QM_ATTRIBUTE_STORAGE, text, qm__deadline_in(CALL),
                          &why))
        qm__info("%s", why->message);
    _exit(EXIT_SUCCESS);
}

void
qm__storage_tell(void)
{
    g_autofree char *text = qm__storage_text(now.words);
    bool same = g_strcmp0(text, now.told) == 0;

    if (!qm__passed(same ? now.again_at : now.tell_at))
        return;
    if (!same)
        qm__reconcile_request();
    now.tell_at = qm__deadline_in(TELL_EVERY);
    /* Pacemaker may not have heard it, and a watcher that ends late takes back
     * what this one has told. */
    now.again = same ? MIN(2 * now.again, TELL_AGAIN) : TELL_EVERY;
    now.again_at = qm__deadline_in(now.again);
    g_free(now.told);
    now.told = g_steal_pointer(&text);
    publish(now.told);
}

void
qm__storage_end(void)
{
    if (now.told == NULL)
        return;
    (void) signal(SIGCHLD, SIG_DFL);
    (void) qm__cluster_tell_now(QM_ATTRIBUTE_STORAGE, NULL,
                                qm__deadline_in(END),
                                NULL); /* it may be Pacemaker's end, too */
}
