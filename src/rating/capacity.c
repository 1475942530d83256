/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Capacity is Pacemaker's "utilization": cpu in vCPUs, memory in MiB.
 *
 * Only the scheduler says what Pacemaker does with it.  By default it ignores
 * capacity, and tries one node after the other until the agent accepts the VM's
 * memory (engine/boot/admission.c); that is what is estimated here.
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include "capacity.h"

#define MIB          UINT64_C(1048576)
#define VCPUS_A_CPU  4 /* guests seldom all compute at the same time */
#define RESERVE_LOW  (1024 * MIB) /* for the host itself: at least … */
#define RESERVE_HIGH (16384 * MIB)
#define RESERVE_PART 16 /* … a sixteenth … */

static void
free_node(gpointer p)
{
    g_free(((qm_capacity_node *) p)->name);
    g_free(p);
}

static void
free_user(gpointer p)
{
    g_free(((qm_capacity_user *) p)->id);
    g_free(((qm_capacity_user *) p)->group);
    g_free(p);
}

void
qm__capacity_free(qm_capacity *c)
{
    if (c == NULL)
        return;
    g_ptr_array_unref(c->nodes);
    g_ptr_array_unref(c->users);
    g_free(c->strategy);
    g_free(c);
}

/* --- reading ------------------------------------------------------------- */

static int64_t
number(const char *text, int64_t otherwise)
{
    gint64 value = otherwise;

    if (text == NULL ||
        !g_ascii_string_to_signed(text, 10, 0, G_MAXINT32, &value, NULL))
        value = otherwise;
    return value;
}

static void
read_nodes(qm_capacity *c, const qm_cib *cib, const qm_status *monitor)
{
    QM_EACH (n, monitor->hosts) {
        qm_capacity_node *node = g_new0(qm_capacity_node, 1);
        const qm_cib_node *configured = qm__cib_node(cib, n->name);

        node->name = g_strdup(n->name);
        node->usable = n->online && !n->standby && !n->maintenance &&
                       !n->pending && !n->unclean && !n->shutdown;
        node->cpu = node->memory = QM_CAPACITY_UNKNOWN;
        if (configured != NULL) {
            node->cpu = number(qm__attr(configured->utilization, "cpu"),
                               QM_CAPACITY_UNKNOWN);
            node->memory = number(qm__attr(configured->utilization, "memory"),
                                  QM_CAPACITY_UNKNOWN);
        }
        g_ptr_array_add(c->nodes, node);
    }
}

static int
node_index(const qm_capacity *c, const char *name)
{
    for (guint i = 0; i < c->nodes->len; i++) {
        const qm_capacity_node *node = c->nodes->pdata[i];

        if (g_strcmp0(node->name, name) == 0)
            return (int) i;
    }
    return -1;
}

/* Where crm_mon says that it is active. */
static int
find_place(const qm_capacity *c, const qm_status *monitor, const char *id)
{
    const qm_status_rsc *r = qm__status_primitive(monitor, id);

    return r != NULL && r->nodes != NULL ? node_index(c, r->nodes->name) : -1;
}

static qm_capacity_user *
read_user(const qm_capacity *c, const qm_cib *cib, const qm_status *monitor,
          const qm_cib_rsc *n)
{
    qm_capacity_user *user = g_new0(qm_capacity_user, 1);
    const char *priority = qm__cib_meta(cib, n, "priority");

    user->id = g_strdup(n->id);
    user->group = g_strdup(n->group);
    user->cpu = number(qm__rsc_utilization(n, "cpu"), 0);
    user->memory = number(qm__rsc_utilization(n, "memory"), 0);
    user->priority = qm__cib_score(priority);
    user->vm = n->vm;
    user->wanted = !qm__cib_is_stopped(cib, n);
    user->node = find_place(c, monitor, user->id);
    return user;
}

qm_capacity *
qm__capacity_read(const qm_cib *cib, const qm_status *monitor)
{
    qm_capacity *c = g_new0(qm_capacity, 1);

    c->nodes = g_ptr_array_new_with_free_func(free_node);
    c->users = g_ptr_array_new_with_free_func(free_user);
    c->strategy = g_strdup(qm__cib_property(cib, "placement-strategy"));
    if (c->strategy == NULL)
        c->strategy = g_strdup("default");
    read_nodes(c, cib, monitor);
    QM_EACH (n, cib->primitives) {
        qm_capacity_user *user;

        if (n->clone != NULL) /* it runs everywhere anyway */
            continue;
        user = read_user(c, cib, monitor, n);
        g_ptr_array_add(c->users, user);
        if (user->node >= 0) {
            qm_capacity_node *node = c->nodes->pdata[user->node];

            node->cpu_used += user->cpu;
            node->memory_used += user->memory;
        }
    }
    return c;
}

/* --- what if ------------------------------------------------------------- */

bool
qm__capacity_is_counted(const qm_capacity *c)
{
    return c->strategy != NULL && strcmp(c->strategy, "default") != 0;
}

static gint
largest_first(gconstpointer a, gconstpointer b)
{
    const qm_capacity_user *const *x = a, *const *y = b;

    return ((*x)->memory < (*y)->memory) - ((*x)->memory > (*y)->memory);
}

/* What is left, or may be taken without counting. */
static int64_t
left(const qm_capacity_node *n)
{
    return n->memory == QM_CAPACITY_UNKNOWN ? G_MAXINT64
                                            : n->memory - n->memory_used;
}

/* The usable node with the most memory left; NULL: none. */
static qm_capacity_node *
emptiest(GArray *nodes, int dead)
{
    qm_capacity_node *best = NULL;

    for (guint i = 0; i < nodes->len; i++) {
        qm_capacity_node *n = &g_array_index(nodes, qm_capacity_node, i);

        if ((int) i != dead && n->usable &&
            (best == NULL || left(n) > left(best)))
            best = n;
    }
    return best;
}

GPtrArray *
qm__capacity_without(const qm_capacity *c, int dead, char **ret_fix)
{
    g_autoptr(GPtrArray) moving = g_ptr_array_new();
    g_autoptr(GArray) nodes =
        g_array_new(FALSE, FALSE, sizeof(qm_capacity_node));
    GPtrArray *stranded = g_ptr_array_new();
    qm_capacity_node *n;
    int64_t missing = 0;

    for (guint i = 0; i < c->nodes->len; i++)
        g_array_append_vals(nodes, c->nodes->pdata[i], 1); /* to count in */
    QM_EACH_IN (qm_capacity_user, user, c->users)
        if (user->node == dead && user->memory > 0 &&
            !qm__capacity_is_counted(c))
            g_ptr_array_add(moving, user);
    g_ptr_array_sort(moving, largest_first);
    QM_EACH_IN (qm_capacity_user, user, moving) {
        n = emptiest(nodes, dead);
        if (n != NULL && left(n) >= user->memory) {
            n->memory_used += user->memory;
        } else {
            g_ptr_array_add(stranded, user->id);
            missing += user->memory;
        }
    }
    n = missing > 0 ? emptiest(nodes, dead) : NULL;
    *ret_fix = n == NULL
                   ? NULL
                   : g_strdup_printf(
                         "crm_attribute --node %s --utilization --name memory "
                         "--update %" PRIi64
                         "   # may overcommit it; or add memory or a node",
                         n->name, n->memory_used + missing);
    return stranded;
}

void
qm__capacity_of_host(unsigned cpus, uint64_t memory, int64_t *ret_cpu,
                     int64_t *ret_memory)
{
    uint64_t reserve = CLAMP(memory / RESERVE_PART, RESERVE_LOW, RESERVE_HIGH);

    if (reserve > memory / 4)
        reserve = memory / 4; /* a small host */
    *ret_cpu = (int64_t) cpus * VCPUS_A_CPU;
    *ret_memory = (int64_t) ((memory - reserve) / MIB);
}
