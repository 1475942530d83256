/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <uuid/uuid.h>
#include "base/each.h"
#include "base/runtime.h"
#include "base/timeouts.h"
#include "queue.h"

#define DIR     "turn"
#define NOTE    "turn"
#define DECIDE  "decide" /* locked by who looks; no UUID */
#define AT_MOST QM_S     /* for that lock: each look is short */

struct qm_turn {
    uint8_t uuid[QM_UUID_LEN];
    qm_lock *lock;
};

/* --- whose turn ---------------------------------------------------------- */

static bool
is_before(const qm_wish *a, const qm_wish *b)
{
    return a->deadline != b->deadline ? a->deadline < b->deadline
                                      : a->need < b->need;
}

/* It is late only if it is so at best: those that copy now end at once, and
 * copies that go side by side take no longer than alone. */
qm_turn_verdict
qm__turn_judge(const qm_wish *mine, const GArray *others, int64_t now)
{
    unsigned before = 0;
    int64_t work = 0;

    QM_EACH_ITEM (const qm_wish, o, others) {
        if (!o->going && !is_before(o, mine))
            continue;
        before++;
        work += o->going ? 0 : o->need;
    }
    if (before < QM_TURNS)
        return QM_TURN_GO;
    return now + work / QM_TURNS > mine->deadline - mine->need ? QM_TURN_LATE
                                                               : QM_TURN_WAIT;
}

/* --- this node's queue --------------------------------------------------- */

static char *
path_of(const char *name)
{
    return g_build_filename(qm__run_dir(), DIR, name, NULL);
}

/* The lock alone makes it count: one without a note is just beginning. */
static void
read_wish(const uint8_t *uuid, qm_wish *ret)
{
    g_autofree char *text = qm__note_read(uuid, NOTE);
    int going = 1;

    *ret = (qm_wish){.going = true};
    if (text != NULL &&
        sscanf(text, "%d %" SCNi64 " %" SCNi64 " %" SCNi64, &going,
               &ret->deadline, &ret->need, &ret->urgent_at) >= 3)
        ret->going = going != 0;
}

static bool
write_wish(const uint8_t *uuid, const qm_wish *wish, GError **error)
{
    g_autofree char *text =
        g_strdup_printf("%d %" PRIi64 " %" PRIi64 " %" PRIi64 "\n", wish->going,
                        wish->deadline, wish->need, wish->urgent_at);

    return qm__note_write(uuid, NOTE, text, error);
}

/* Those of others whose processes live. */
static GArray *
read_others(const qm_turn *turn)
{
    GArray *others = g_array_new(FALSE, FALSE, sizeof(qm_wish));
    g_autofree char *path = path_of(NULL);

    QM_EACH_FILE (name, path) {
        g_autofree char *file = path_of(name);
        uint8_t uuid[QM_UUID_LEN];
        qm_wish wish;
        pid_t pid;

        if (uuid_parse(name, uuid) != 0 ||
            memcmp(uuid, turn->uuid, QM_UUID_LEN) == 0 ||
            !qm__lock_holder(file, &pid, NULL) || pid == 0)
            continue;
        read_wish(uuid, &wish);
        g_array_append_val(others, wish);
    }
    return others;
}

bool
qm__turn_ask(const uint8_t *uuid, qm_turn **ret, GError **error)
{
    g_autoptr(qm_turn) turn = g_new0(qm_turn, 1);
    g_autofree char *path = NULL;
    char text[UUID_STR_LEN];
    static const qm_wish last = {.deadline = INT64_MAX, .urgent_at = INT64_MAX};

    memcpy(turn->uuid, uuid, QM_UUID_LEN);
    uuid_unparse_lower(uuid, text);
    path = path_of(text);
    if (!write_wish(uuid, &last, error) ||
        !qm__lock_take(path, "its turn", 0, &turn->lock, error))
        return false;
    *ret = g_steal_pointer(&turn);
    return true;
}

bool
qm__turn_look(qm_turn *turn, const qm_wish *wish, qm_turn_verdict *ret_verdict,
              GError **error)
{
    g_autofree char *path = path_of(DECIDE);
    g_autoptr(qm_lock) lock = NULL;
    g_autoptr(GArray) others = NULL;
    qm_wish mine = *wish;

    if (!qm__lock_take(path, "the queue", qm__deadline_in(AT_MOST), &lock,
                       error))
        return false;
    others = read_others(turn);
    *ret_verdict = qm__turn_judge(&mine, others, qm__now());
    mine.going = *ret_verdict == QM_TURN_GO;
    return write_wish(turn->uuid, &mine, error);
}

unsigned
qm__turn_sharers(const qm_turn *turn)
{
    g_autoptr(GArray) others = read_others(turn);
    unsigned count = 1;

    QM_EACH_ITEM (const qm_wish, o, others) {
        if (!o->going && qm__passed(o->urgent_at))
            return 0;
        count += o->going;
    }
    return count;
}

void
qm__turn_end(qm_turn *turn)
{
    if (turn == NULL)
        return;
    qm__lock_release(turn->lock);
    g_free(turn);
}
