/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Are Pacemaker's limits and libvirt's workers enough for all VMs of a node at
 * once?
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include <unistd.h>
#include "base/timeouts.h"
#include "ops/lookup/resource-defaults.h"
#include "ops/resource/resource-plan.h"
#include "doctor.h"
#include "rating/evacuation-time.h"

#define THRESHOLD   80 /* %: Pacemaker's default */
#define THROTTLED   2  /* times that, likewise */
#define WORKERS     20 /* libvirtd's default */
#define CONF_DIR    "/etc/libvirt/"
#define MODULAR     "/run/libvirt/virtqemud-sock"
#define MAX_WORKERS "max_workers"

static bool
is_saved(const qm_vm_report *look)
{
    return look->dom->bound == NULL &&
           qm__vm_params(look->target)->stop_action == QM_STOP_SAVE;
}

static void
read_load(const cli_patient *p, const char *node, qm_node_load *l)
{
    qm__node_load_init(l, p->cib, node);
    QM_EACH_IN (const qm_vm_report, look, p->looks)
        if (look->error == NULL && look->dom != NULL &&
            look->record.state == QM_STATE_RUNNING &&
            strcmp(look->record.owner.name, node) == 0 && is_saved(look))
            qm__node_load_add(l, p->cib, look->target->resource,
                              look->dom->memory, look->dom->teardown);
}

/* 0: as many as it likes. */
static unsigned
limit_of(const cli_patient *p, const char *property)
{
    const char *text = qm__cib_property(p->cib, property);
    gint64 value = text != NULL ? g_ascii_strtoll(text, NULL, 10) : 0;

    return (unsigned) CLAMP(value, 0, G_MAXINT);
}

/* That one alone does not come in time, the check "timeouts" says. */
static void
check_way(cli_examination *x, const qm_node_load *l, size_t way)
{
    const qm_copy_action *action = &qm__copy_actions[way];
    unsigned all =
        qm__node_load_launched(l, limit_of(x->patient, "node-action-limit"));
    unsigned own = limit_of(x->patient, action->property);
    unsigned n = own > 0 ? MIN(own, all) : all;
    unsigned good = qm__node_load_fitting(l, way, n);
    int64_t need = qm__node_load_time(l, n);
    g_autofree char *speed = qm__speed(l->rate, QM_S);

    if (good == n)
        return;
    cli_find(x, CLI_WARNING, l->name,
             g_strdup_printf("when all of its VMs %s, %u of them run "
                             "concurrently; copying their memory takes %" PRIi64
                             " s at %s, and the timeout is %" PRIi64
                             " s: the last ones lose their memory",
                             action->what, n, need / QM_S, speed,
                             l->work[way] / QM_S),
             g_strdup_printf(
                 "crm_attribute --type crm_config --name %s --update %u   # "
                 "the others are queued, and their timeouts start later",
                 action->property, good));
}

/* Then the controller leaves, and the node is fenced with what still runs. */
static void
check_escalation(cli_examination *x, const qm_node_load *l)
{
    const char *text = qm__cib_property(x->patient->cib, QM_ESCALATION);
    int64_t ms =
        text != NULL ? qm__cib_time(text) : QM_ESCALATION_DEFAULT * 1000;
    int64_t need = qm__node_load_time(l, l->memory->len);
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
check_threshold(cli_examination *x, const qm_node_load *l)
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
        g_auto(qm_node_load) l = {0};

        read_load(x->patient, n->name, &l);
        check_threshold(x, &l);
        if (l.rate > 0 && l.memory->len > 0) {
            for (size_t i = 0; i < QM_COPY_ACTIONS; i++)
                check_way(x, &l, i);
            check_escalation(x, &l);
        }
    }
}

/* --- libvirt's workers ---------------------------------------------------- */

/* "max_workers = 20"; 0: it says nothing. */
static unsigned
read_setting(const char *text)
{
    g_auto(GStrv) lines = g_strsplit(text, "\n", -1);
    unsigned found = 0;

    QM_EACH_STRING (line, lines) {
        g_auto(GStrv) parts = g_strsplit(line, "=", 2);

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
