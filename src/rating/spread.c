/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Any difference of scores outweighs Pacemaker's own balancing, so scores that
 * say how good a node is send every VM to the best one.  Here the VMs of a node
 * are given to the others one by one, each where least is in use with it: by
 * share, so that a node of twice the size gets twice as much.  Only the node
 * that was chosen tells a score.
 *
 * All nodes plan the same from the same CIB; where they have not all told yet,
 * Pacemaker's counting fills the gap.
 */
#include "config.h"
#include <string.h>
#include "spread.h"

#define FULL      0.8 /* consolidating fills up to here */
#define USUAL_CPU 1   /* of a VM that does not say; and nobody does */
#define USUAL_MIB 1024
/* VMs of that size: where no node says what it has, all count the same. */
#define USUAL_HOST 64
#define CHOSEN     1

typedef struct {
    int64_t cpu, memory;
} size;

typedef struct {
    const qm_spread *s;
    int from;          /* nobody goes there; -1: they run nowhere */
    size usual;        /* of a VM that does not say */
    size host;         /* of a node that does not say */
    size *used;        /* of each node */
    unsigned *choices; /* of each VM that leaves */
} round;

static const qm_capacity_node *
node_at(const qm_spread *s, guint i)
{
    return s->c->nodes->pdata[i];
}

static const qm_capacity_user *
user_at(const qm_spread *s, guint i)
{
    return s->c->users->pdata[i];
}

/* --- sizes --------------------------------------------------------------- */

static size
usual_user(const qm_spread *s)
{
    size sum = {0, 0};
    int64_t n = 0;

    for (guint i = 0; i < s->c->users->len; i++) {
        const qm_capacity_user *u = user_at(s, i);

        if (u->vm && u->memory > 0) {
            sum.cpu += MAX(u->cpu, 1);
            sum.memory += u->memory;
            n++;
        }
    }
    return n > 0 ? (size){sum.cpu / n, MAX(sum.memory / n, 1)}
                 : (size){USUAL_CPU, USUAL_MIB};
}

static size
usual_host(const qm_spread *s, size user)
{
    size sum = {0, 0};
    int64_t cpus = 0, memories = 0;

    for (guint i = 0; i < s->c->nodes->len; i++) {
        const qm_capacity_node *n = node_at(s, i);

        if (n->cpu > 0) {
            sum.cpu += n->cpu;
            cpus++;
        }
        if (n->memory > 0) {
            sum.memory += n->memory;
            memories++;
        }
    }
    return (size){cpus > 0 ? sum.cpu / cpus : USUAL_HOST * user.cpu,
                  memories > 0 ? sum.memory / memories
                               : USUAL_HOST * user.memory};
}

static size
size_of(const round *r, const qm_capacity_user *u)
{
    if (!u->vm || u->memory > 0)
        return (size){u->cpu, u->memory};
    return (size){u->cpu > 0 ? u->cpu : r->usual.cpu, r->usual.memory};
}

/* Of what a node has, 0 to 1 and beyond; processors and memory as the weights
 * of ratings say. */
static double
share(const round *r, guint node, size used)
{
    const qm_capacity_node *n = node_at(r->s, node);
    double cpu = r->s->rules.weights[QM_PART_CPU];
    double memory = r->s->rules.weights[QM_PART_MEMORY];

    if (cpu + memory == 0)
        cpu = memory = 1;
    return (cpu * (double) used.cpu /
                (double) (n->cpu > 0 ? n->cpu : r->host.cpu) +
            memory * (double) used.memory /
                (double) (n->memory > 0 ? n->memory : r->host.memory)) /
           (cpu + memory);
}

/* --- the choice of one --------------------------------------------------- */

static size
with(const round *r, guint node, size more)
{
    return (size){r->used[node].cpu + more.cpu,
                  r->used[node].memory + more.memory};
}

static bool
has_room(const round *r, guint node, size all)
{
    const qm_capacity_node *n = node_at(r->s, node);

    return (n->memory == QM_CAPACITY_UNKNOWN || all.memory <= n->memory) &&
           (n->cpu == QM_CAPACITY_UNKNOWN || all.cpu <= n->cpu ||
            !qm__capacity_is_counted(r->s->c));
}

/* The less the better. */
static double
cost(const round *r, guint node, size all)
{
    double used = share(r, node, all);

    if (!has_room(r, node, all))
        return used + 2;
    if (r->s->rules.policy == QM_POLICY_CONSOLIDATE && used <= FULL)
        return -used;
    return used;
}

static int64_t
score_of(const qm_spread *s, guint user, guint node)
{
    return s->scores[user * s->c->nodes->len + node];
}

static unsigned
told_by(const qm_spread *s, guint user, guint node)
{
    return s->told[user * s->c->nodes->len + node];
}

static bool
may_take(const round *r, guint user, guint node)
{
    return (int) node != r->from && node_at(r->s, node)->usable &&
           score_of(r->s, user, node) > QM_SPREAD_NEVER;
}

/* Both cost as good as the same: who has told that it takes it goes on doing
 * so, else the rating decides. */
static bool
is_preferred(const qm_spread *s, guint user, guint node, guint other)
{
    bool tells = told_by(s, user, node) > 0;

    if (tells != (told_by(s, user, other) > 0))
        return tells;
    return s->ratings[node] > s->ratings[other];
}

/* The best score that constraints give it; NEVER: no node is left. */
static int64_t
top_score(const round *r, guint user)
{
    int64_t top = QM_SPREAD_NEVER;

    for (guint i = 0; i < r->s->c->nodes->len; i++)
        if (may_take(r, user, i))
            top = MAX(top, score_of(r->s, user, i));
    return top;
}

/* What makes no difference: half of the VM's size; to fill a node up, less. */
static double
tie(const round *r, guint node, size own)
{
    return share(r, node, own) /
           (r->s->rules.policy == QM_POLICY_CONSOLIDATE ? 100 : 2);
}

/* Among the nodes that the constraints prefer: the one that costs least. */
static int
choose(const round *r, guint user)
{
    size own = size_of(r, user_at(r->s, user));
    int64_t top = top_score(r, user);
    double least = G_MAXDOUBLE;
    int best = -1;

    for (guint i = 0; i < r->s->c->nodes->len; i++)
        if (may_take(r, user, i) && score_of(r->s, user, i) == top)
            least = MIN(least, cost(r, i, with(r, i, own)));
    for (guint i = 0; i < r->s->c->nodes->len; i++)
        if (may_take(r, user, i) && score_of(r->s, user, i) == top &&
            cost(r, i, with(r, i, own)) < least + tie(r, i, own) &&
            (best < 0 || is_preferred(r->s, user, i, (guint) best)))
            best = (int) i;
    return best;
}

/* --- all of them --------------------------------------------------------- */

/* Between how many nodes is there a choice? */
static unsigned
choices(const round *r, guint user)
{
    int64_t top = top_score(r, user);
    unsigned n = 0;

    for (guint i = 0; i < r->s->c->nodes->len; i++)
        n += may_take(r, user, i) && score_of(r->s, user, i) == top;
    return n;
}

/* As Pacemaker does it: by priority.  Then those with the least choice, and the
 * largest: the others fill the gaps. */
static gint
first_to_go(gconstpointer a, gconstpointer b, gpointer data)
{
    const round *r = data;
    guint ix = *(const guint *) a, iy = *(const guint *) b;
    const qm_capacity_user *x = user_at(r->s, ix), *y = user_at(r->s, iy);
    size sx = size_of(r, x), sy = size_of(r, y);

    if (x->wanted != y->wanted)
        return x->wanted ? -1 : 1;
    if (x->priority != y->priority)
        return x->priority > y->priority ? -1 : 1;
    if (r->choices[ix] != r->choices[iy])
        return r->choices[ix] < r->choices[iy] ? -1 : 1;
    if (sx.memory != sy.memory)
        return sx.memory > sy.memory ? -1 : 1;
    if (sx.cpu != sy.cpu)
        return sx.cpu > sy.cpu ? -1 : 1;
    return g_strcmp0(x->id, y->id);
}

/* @at: where the users are; NULL: where they run. */
static void
begin(round *r, const qm_spread *s, int from, const int *at)
{
    *r = (round){.s = s, .from = from, .usual = usual_user(s)};
    r->host = usual_host(s, r->usual);
    r->used = g_new0(size, s->c->nodes->len + 1);
    r->choices = g_new0(unsigned, s->c->users->len + 1);
    for (guint i = 0; i < s->c->users->len; i++) {
        const qm_capacity_user *u = user_at(s, i);
        int node = at != NULL ? at[i] : u->node;

        if (node >= 0)
            r->used[node] = with(r, (guint) node, size_of(r, u));
    }
}

static void
end(round *r)
{
    g_free(r->used);
    g_free(r->choices);
}

/* A member of a group goes where the first one of it went. */
static int
follow(const round *r, const GArray *gone, guint user)
{
    const char *group = user_at(r->s, user)->group;

    for (guint i = 0; group != NULL && i < gone->len; i++) {
        guint other = g_array_index(gone, guint, i);

        if (other == user)
            break;
        if (g_strcmp0(user_at(r->s, other)->group, group) == 0)
            return r->s->next[other];
    }
    return -1;
}

static bool
are_alike(const round *r, guint a, guint b)
{
    const qm_capacity_user *x = user_at(r->s, a), *y = user_at(r->s, b);
    gsize nodes = r->s->c->nodes->len;

    return x->vm && y->vm && x->cpu == y->cpu && x->memory == y->memory &&
           x->wanted == y->wanted && x->priority == y->priority &&
           x->group == NULL && y->group == NULL &&
           memcmp(&r->s->scores[a * nodes], &r->s->scores[b * nodes],
                  nodes * sizeof *r->s->scores) == 0;
}

static bool
is_published(const qm_spread *s, guint user, int node)
{
    return node >= 0 && told_by(s, user, (guint) node) > 0;
}

/* One VM more or less would shift all that follow it.  Equal VMs swap their
 * destinations back, which leaves each node's load as planned. */
static void
keep_published(qm_spread *s, const round *r, const GArray *leaving)
{
    QM_EACH_ITEM (const guint, a, leaving)
        QM_EACH_ITEM (const guint, b, leaving) {
            int own = s->next[*a], other = s->next[*b];

            if (is_published(s, *a, own))
                break;
            if (is_published(s, *a, other) && !is_published(s, *b, other) &&
                are_alike(r, *a, *b)) {
                s->next[*a] = other;
                s->next[*b] = own;
            }
        }
}

static void
leave(qm_spread *s, int from)
{
    g_autoptr(GArray) leaving = g_array_new(FALSE, FALSE, sizeof(guint));
    round r;

    begin(&r, s, from, NULL);
    for (guint i = 0; i < s->c->users->len; i++)
        if (user_at(s, i)->node == from) {
            r.choices[i] = choices(&r, i);
            g_array_append_val(leaving, i);
        }
    g_array_sort_with_data(leaving, first_to_go, &r);
    for (guint i = 0; i < leaving->len; i++) {
        guint user = g_array_index(leaving, guint, i);
        int node = follow(&r, leaving, user);

        if (node < 0)
            node = choose(&r, user);
        s->next[user] = node;
        if (node >= 0)
            r.used[node] =
                with(&r, (guint) node, size_of(&r, user_at(s, user)));
    }
    keep_published(s, &r, leaving);
    end(&r);
}

void
qm__spread_plan(qm_spread *s)
{
    for (int from = -1; from < (int) s->c->nodes->len; from++)
        leave(s, from);
}

/* --- questions ----------------------------------------------------------- */

static int
find(const qm_spread *s, const char *resource)
{
    for (guint i = 0; i < s->c->users->len; i++)
        if (g_strcmp0(user_at(s, i)->id, resource) == 0)
            return (int) i;
    return -1;
}

int
qm__spread_node(const qm_spread *s, const char *name)
{
    for (guint i = 0; i < s->c->nodes->len; i++)
        if (g_strcmp0(node_at(s, i)->name, name) == 0)
            return (int) i;
    return -1;
}

void
qm__spread_exclude(qm_spread *s, const char *resource, const char *node)
{
    int user = find(s, resource), at = qm__spread_node(s, node);

    if (user >= 0 && at >= 0)
        s->scores[(guint) user * s->c->nodes->len + (guint) at] =
            QM_SPREAD_NEVER;
}

const char *
qm__spread_next(const qm_spread *s, const char *resource)
{
    int user = find(s, resource);

    return user >= 0 && s->next[user] >= 0
               ? node_at(s, (guint) s->next[user])->name
               : NULL;
}

const char *
qm__spread_alone(const qm_spread *s, const char *resource)
{
    int user = find(s, resource), node;
    round r;

    if (user < 0)
        return NULL;
    begin(&r, s, user_at(s, (guint) user)->node, NULL);
    node = choose(&r, (guint) user);
    end(&r);
    return node >= 0 && score_of(s, (guint) user, (guint) node) >
                            QM_SPREAD_DOUBTED / 2
               ? node_at(s, (guint) node)->name
               : NULL;
}

/* --- for a balance ------------------------------------------------------- */

double *
qm__spread_takes(const qm_spread *s)
{
    guint nodes = s->c->nodes->len;
    double *takes = g_new0(double, (gsize) s->c->users->len *nodes + 1);
    round r;

    begin(&r, s, -1, NULL);
    for (guint u = 0; u < s->c->users->len; u++)
        for (guint n = 0; n < nodes; n++)
            takes[u * nodes + n] = share(&r, n, size_of(&r, user_at(s, u)));
    end(&r);
    return takes;
}

bool
qm__spread_may_shift(const qm_spread *s, guint user, guint node, const int *at)
{
    int64_t there = score_of(s, user, node);
    bool fits;
    round r;

    if (there <= QM_SPREAD_DOUBTED / 2 ||
        (at[user] >= 0 && there < score_of(s, user, (guint) at[user])))
        return false;
    begin(&r, s, -1, at);
    fits = has_room(&r, node, with(&r, node, size_of(&r, user_at(s, user))));
    end(&r);
    return fits;
}

/* --- what is told -------------------------------------------------------- */

void
qm__spread_tell(const qm_spread *s, int self, unsigned *ret)
{
    /* Pacemaker shall fill one node after the other. */
    bool silent = g_strcmp0(s->c->strategy, "minimal") == 0;

    for (guint u = 0; u < s->c->users->len; u++)
        if (silent || !user_at(s, u)->vm)
            ret[u] = 0;
        else
            ret[u] =
                user_at(s, u)->node == self || s->next[u] == self ? CHOSEN : 0;
}
