/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Does the time suffice when all VMs of a node are stopped, moved or started at
 * once?  They share the link, and Pacemaker's timeouts count from the moment in
 * which it begins an action: so it must not begin more than come in time.
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include <unistd.h>
#include "base/timeouts.h"
#include "ops/lookup/resource-defaults.h"
#include "ops/resource/resource-plan.h"
#include "doctor.h"
#include "rating/facts.h"

#define FACTS       "quickmig-facts" /* told by quickmigd */
#define ESCALATION  "20min"          /* Pacemaker's default */
#define AT_ONCE_CPU 2                /* actions a processor, likewise */
#define THRESHOLD   80               /* %, likewise */
#define THROTTLED   2                /* times that, likewise */
#define WORKERS     20               /* libvirtd's default */
#define CONF_DIR    "/etc/libvirt/"
#define MODULAR     "/run/libvirt/virtqemud-sock"
#define MAX_WORKERS "max_workers"

/* What runs on a node and is saved when it is stopped. */
typedef struct {
    const char *name;
    uint64_t rate;   /* bytes/s that it makes */
    unsigned cpus;   /* 0: not known */
    unsigned busy;   /* its load average, per cent of them */
    GArray *memory;  /* uint64_t: bytes of each VM, the largest first */
    uint64_t all;    /* their sum */
    int64_t work[2]; /* µs that the least of them has: stop, migrate_to */
} load;

/* In both, what moves the memory out of a node. */
static const struct {
    const char *operation, *property, *what;
} ways[] = {
    {"stop", "node-action-limit", "are stopped"},
    {"migrate_to", "migration-limit", "are moved"},
};

static gint
largest_first(gconstpointer a, gconstpointer b)
{
    uint64_t x = *(const uint64_t *) a, y = *(const uint64_t *) b;

    return (x < y) - (x > y);
}

static bool
is_saved(const qm_vm_report *look)
{
    return look->dom->bound == NULL &&
           qm__vm_params(look->target)->stop_action == QM_STOP_SAVE;
}

/* How long such an action copies before it gives up. */
static int64_t
work_of(const cli_patient *p, const qm_cib_rsc *vm, const char *operation,
        int64_t teardown)
{
    const qm_cib_op *op = qm__rsc_op(vm, operation);
    int64_t ms = op != NULL ? qm__cib_op_timeout(p->cib, op) : -1;
    qm_timeouts t;

    if (ms <= 0)
        return INT64_MAX; /* the check "operations" says so */
    qm__timeouts_for(ms, 0, &t);
    qm__timeouts_reserve(&t, teardown);
    return t.work;
}

static void
add_vm(const cli_patient *p, const qm_vm_report *look, load *l)
{
    const qm_cib_rsc *vm = qm__cib_primitive(p->cib, look->target->resource);

    if (vm == NULL || !is_saved(look))
        return;
    g_array_append_val(l->memory, look->dom->memory);
    l->all += look->dom->memory;
    for (size_t i = 0; i < G_N_ELEMENTS(ways); i++)
        l->work[i] = MIN(
            l->work[i], work_of(p, vm, ways[i].operation, look->dom->teardown));
}

static void
read_load(const cli_patient *p, const char *node, load *l)
{
    const char *text = qm__cib_transient(p->cib, node, FACTS);
    g_autoptr(qm_node_facts) facts = qm__facts_published(text);

    *l = (load){.name = node, .work = {INT64_MAX, INT64_MAX}};
    l->memory = g_array_new(FALSE, FALSE, sizeof(uint64_t));
    if (facts != NULL) {
        l->rate = qm__rate_of_storage(UINT64_C(1000000) * facts->storage_mbs);
        l->cpus = facts->cpus;
        l->busy = facts->load;
    }
    QM_EACH_IN (const qm_vm_report, look, p->looks)
        if (look->error == NULL && look->dom != NULL &&
            look->record.state == QM_STATE_RUNNING &&
            strcmp(look->record.owner.name, node) == 0)
            add_vm(p, look, l);
    g_array_sort(l->memory, largest_first);
}

/* 0: as many as it likes. */
static unsigned
limit_of(const cli_patient *p, const char *property)
{
    const char *text = qm__cib_property(p->cib, property);
    gint64 value = text != NULL ? g_ascii_strtoll(text, NULL, 10) : 0;

    return (unsigned) CLAMP(value, 0, G_MAXINT);
}

/* So many actions does Pacemaker begin at once. */
static unsigned
at_once(const cli_patient *p, const load *l, const char *property)
{
    unsigned actions = limit_of(p, "node-action-limit");
    unsigned own = limit_of(p, property);

    if (actions == 0)
        actions = l->cpus > 0 ? AT_ONCE_CPU * l->cpus : G_MAXUINT;
    return own > 0 ? MIN(own, actions) : actions;
}

/* For the largest @n, at worst. */
static int64_t
time_for(const load *l, unsigned n)
{
    uint64_t bytes = 0;

    for (guint i = 0; i < MIN(n, l->memory->len); i++)
        bytes += g_array_index(l->memory, uint64_t, i);
    return qm__transfer_time(bytes, l->rate);
}

/* That one alone does not come in time, the check "timeouts" says. */
static void
check_way(cli_examination *x, const load *l, size_t way)
{
    unsigned n =
        MIN(at_once(x->patient, l, ways[way].property), l->memory->len);
    unsigned good = n;
    int64_t need = time_for(l, n);
    g_autofree char *speed = qm__speed(l->rate, QM_S);

    while (good > 1 && time_for(l, good) > l->work[way])
        good--;
    if (good == n)
        return;
    cli_find(x, CLI_WARNING, l->name,
             g_strdup_printf("when all of its VMs %s, %u of them run "
                             "concurrently; copying their memory takes %" PRIi64
                             " s at %s, and the timeout is %" PRIi64
                             " s: the last ones lose their memory",
                             ways[way].what, n, need / QM_S, speed,
                             l->work[way] / QM_S),
             g_strdup_printf(
                 "crm_attribute --type crm_config --name %s --update %u   # "
                 "the others are queued, and their timeouts start later",
                 ways[way].property, good));
}

/* Then the controller leaves, and the node is fenced with what still runs. */
static void
check_escalation(cli_examination *x, const load *l)
{
    const char *text = qm__cib_property(x->patient->cib, "shutdown-escalation");
    int64_t ms = qm__cib_time(text != NULL ? text : ESCALATION);
    int64_t need = time_for(l, l->memory->len);
    g_autofree char *bytes = qm__bytes(l->all);

    if (ms <= 0 || need <= ms * QM_MS)
        return;
    cli_find(x, CLI_WARNING, l->name,
             g_strdup_printf(
                 "saving all of its VMs (%s) takes %" PRIi64
                 " s, and Pacemaker's node shutdown times out after %" PRIi64
                 " s",
                 bytes, need / QM_S, ms / 1000),
             g_strdup_printf("crm_attribute --type crm_config --name "
                             "shutdown-escalation --update %" PRIi64 "s",
                             need / QM_S * 3 / 2));
}

/* Also when a node has died. */
static void
check_threshold(cli_examination *x, const load *l)
{
    unsigned usual = (unsigned) g_ascii_strtoull(QM_LOAD_THRESHOLD, NULL, 10);
    unsigned set = limit_of(x->patient, "load-threshold");

    if (set == 0)
        set = THRESHOLD;
    if (set >= usual || l->busy <= THROTTLED * set)
        return;
    cli_find(
        x, CLI_INFO, l->name,
        g_strdup_printf("its load average is %.1f per CPU; as long as any "
                        "node's is above %.1f, Pacemaker moves and starts only "
                        "half as many VMs at a time as there are nodes",
                        l->busy / 100.0, THROTTLED * set / 100.0),
        g_strdup("crm_attribute --type crm_config --name load-threshold "
                 "--update " QM_LOAD_THRESHOLD));
}

void
cli_check_load(cli_examination *x)
{
    QM_EACH (n, x->patient->monitor->hosts) {
        load l;

        read_load(x->patient, n->name, &l);
        check_threshold(x, &l);
        if (l.rate > 0 && l.memory->len > 0) {
            for (size_t i = 0; i < G_N_ELEMENTS(ways); i++)
                check_way(x, &l, i);
            check_escalation(x, &l);
        }
        g_array_unref(l.memory);
    }
}

/* --- libvirt's workers ---------------------------------------------------- */

/* "max_workers = 20"; 0: it says nothing. */
static unsigned
read_setting(const char *text)
{
    g_auto(GStrv) lines = g_strsplit(text, "\n", -1);
    unsigned found = 0;

    for (char **line = lines; *line != NULL; line++) {
        g_auto(GStrv) parts = g_strsplit(*line, "=", 2);

        if (parts[0] != NULL && parts[1] != NULL &&
            strcmp(g_strstrip(parts[0]), MAX_WORKERS) == 0)
            found = (unsigned) g_ascii_strtoull(parts[1], NULL, 10);
    }
    return found;
}

void
cli_patient_workers(cli_patient *p)
{
    g_autofree char *text = NULL;
    unsigned set = 0;

    p->libvirt_conf = access(MODULAR, F_OK) == 0 ? CONF_DIR "virtqemud.conf"
                                                 : CONF_DIR "libvirtd.conf";
    if (g_file_get_contents(p->libvirt_conf, &text, NULL, NULL))
        set = read_setting(text);
    p->workers = set > 0 ? set : WORKERS;
}

/* Each copy has one of them to its end, out of this node or into it; what is
 * left answers everybody else. */
void
cli_check_workers(cli_examination *x)
{
    const cli_patient *p = x->patient;

    if (p->workers == 0 || p->workers >= WORKERS)
        return;
    cli_find(
        x, CLI_WARNING, cli_self_name(p),
        g_strdup_printf("libvirt has %u workers, and each save or restore "
                        "occupies one: %u are needed for concurrent migrations",
                        p->workers, WORKERS),
        g_strdup_printf(
            "set " MAX_WORKERS
            " = %u in %s, then restart that daemon; VMs keep running",
            WORKERS, p->libvirt_conf));
}
