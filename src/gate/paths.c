/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A path that fails is a session that is lost: another one takes the LUN anew,
 * with a key of its own, and removes the old registration.  So what was sent by
 * the old path can land no more, even if that comes back, and a takeover has
 * one registration to remove.
 */
#include "config.h"
#include <errno.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>
#include "gate.h"
#include "storage/scsi/alua.h"
#include "storage/scsi/lun-watch.h"
#include "base/timeouts.h"

#define SILENCE       (5 * QM_S)   /* a ping not answered: session lost … */
#define SILENCE_SPARE (2 * QM_S)   /* … where another path is ready */
#define CALM          (300 * QM_S) /* no such haste, after it was for nothing */
#define SHUT          (1 * QM_S)   /* in standby: not in passing */
#define LOOK_EVERY    (10 * QM_S)  /* at the paths that are not used */
#define LOOK_LIMIT    (3 * QM_S)   /* a connection takes no longer */
#define ASK_EVERY     (30 * QM_S)  /* for the target's preference … */
#define ASK_AGAIN     (600 * QM_S) /* … after it could not be followed */

const char *
path_state_name(path_state state)
{
    static const char *const names[] = {"used", "ready", "broken"};

    return names[state];
}

static void
stop_looking(gate_path *p)
{
    if (p->fd >= 0)
        close(p->fd);
    p->fd = -1;
}

void
paths_clear(gate_paths *p)
{
    for (unsigned i = 0; i < p->n; i++) {
        stop_looking(&p->all[i]);
        g_free(p->all[i].way);
    }
    p->n = 0;
}

static const gate_path *
find(const gate_paths *p, const char *way)
{
    for (unsigned i = 0; i < p->n; i++)
        if (strcmp(p->all[i].way, way) == 0)
            return &p->all[i];
    return NULL;
}

static const gate_path *
used(const gate_paths *p)
{
    return p->n > 0 ? &p->all[0] : NULL;
}

void
paths_set(gate *g, char *const *ways)
{
    gate_paths *p = &g->paths, old = *p;

    if (ways == NULL)
        return;
    if (used(p) != NULL && strcmp(used(p)->way, ways[0]) != 0)
        chatter_say(g->chatter, CHATTER_SESSION, QM_LOG_NOTICE,
                    "disk %s: now uses path %s instead of %s",
                    g->settings->disk, ways[0], used(p)->way);
    for (p->n = 0; p->n < QM_WAYS_MAX && ways[p->n] != NULL; p->n++) {
        const gate_path *was = find(&old, ways[p->n]);

        p->all[p->n] = (gate_path){
            .way = g_strdup(ways[p->n]),
            .state = p->n == 0                                  ? PATH_USED
                     : was != NULL && was->state == PATH_BROKEN ? PATH_BROKEN
                                                                : PATH_READY,
            .told = was != NULL && was->told,
            .fd = -1};
    }
    paths_clear(&old);
    p->look_at = 0;
    p->ask_at = qm__deadline_in(g->info.second_best ? ASK_AGAIN : ASK_EVERY);
}

void
paths_lost(gate *g)
{
    if (g->paths.n > 1)
        g->paths.all[0].state = PATH_BROKEN;
}

char *
paths_failed(const gate *g)
{
    const gate_path *last = used(&g->paths);

    return last != NULL && last->state == PATH_BROKEN ? g_strdup(last->way)
                                                      : NULL;
}

/* --- those that are not used --------------------------------------------- */

/* Where the path that was given up takes a connection all the same, the target
 * as a whole is slow, and another path no help. */
static void
judge(gate *g, gate_path *p, bool works, const char *why)
{
    bool was_told = p->told;

    stop_looking(p);
    if (works && p->state == PATH_BROKEN && !was_told)
        g->paths.calm = qm__deadline_in(CALM);
    p->state = works ? PATH_READY : PATH_BROKEN;
    p->told = !works;
    if (p->told == was_told)
        return;
    if (works)
        chatter_say(g->chatter, CHATTER_SESSION, QM_LOG_NOTICE,
                    "disk %s: path %s works again", g->settings->disk, p->way);
    else
        chatter_say(g->chatter, CHATTER_SESSION, QM_LOG_WARNING,
                    "disk %s: path %s is broken: %s", g->settings->disk, p->way,
                    why);
}

static void
look(gate *g, gate_path *p, int64_t now)
{
    struct pollfd fd = {.fd = p->fd, .events = POLLOUT};

    if (poll(&fd, 1, 0) > 0) {
        int code = qm__way_error(p->fd);

        judge(g, p, code == 0, g_strerror(code));
    } else if (now - g->paths.begun > LOOK_LIMIT) {
        judge(g, p, false, "no answer");
    }
}

static void
look_at_others(gate *g, int64_t now)
{
    gate_paths *p = &g->paths;
    bool begin = now >= p->look_at;

    if (begin) {
        p->look_at = now + LOOK_EVERY;
        p->begun = now;
    }
    for (unsigned i = 1; i < p->n; i++) {
        gate_path *other = &p->all[i];

        if (begin) {
            stop_looking(other);
            other->fd = qm__way_begin(other->way);
            if (other->fd < 0)
                judge(g, other, false, g_strerror(errno));
        } else if (other->fd >= 0) {
            look(g, other, now);
        }
    }
}

static bool
has_spare(const gate *g)
{
    for (unsigned i = 1; i < g->paths.n; i++)
        if (g->paths.all[i].state == PATH_READY)
            return true;
    return false;
}

/* --- the one that is used ------------------------------------------------ */

int64_t
paths_patience(const gate *g)
{
    return has_spare(g) && qm__passed(g->paths.calm) ? SILENCE_SPARE : SILENCE;
}

bool
paths_is_shut(const gate *g)
{
    return qm__lun_shut(g->lun) > SHUT && has_spare(g);
}

static void
preference_told(void *opaque, const qm_scsi_status *status,
                uint64_t second_best)
{
    gate *g = opaque;

    g->paths.asking = false;
    if (!second_best || g->lost || !gate_state_owns(g->state))
        return;
    g->paths.ask_at = qm__deadline_in(ASK_AGAIN);
    g->anew = "the target prefers another path";
    g->lost = true;
}

void
paths_tend(gate *g)
{
    int64_t now = qm__now();

    if (g->paths.n < 2 || g->state == QM_GATE_FENCED)
        return;
    look_at_others(g, now);
    if (g->lun != NULL && !g->lost && !g->paths.asking && has_spare(g) &&
        now >= g->paths.ask_at) {
        g->paths.ask_at = now + ASK_EVERY;
        g->paths.asking = qm__alua_ask(g->lun, preference_told, g);
    }
}
