/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <poll.h>
#include <string.h>
#include "attached-disks.h"
#include "base/timeouts.h"
#include "ops/cluster/resource-wait.h"
#include "rating/facts.h"
#include "storage/scsi/attached.h"
#include "vault/vault-storage.h"
#include "pacemaker/model/published.h"

#define TOLD    (60 * QM_S) /* for a new quickmigd to publish its facts */
#define LOOK_MS 500

static bool
is_lun(const char *path)
{
    g_autoptr(qm_attached) a = NULL;

    return qm__attached_find(path, &a, NULL);
}

void
qm__attached_disks_accept(qm_hardware *hardware)
{
    QM_EACH_IN (qm_obstacle, o, hardware->obstacles) {
        if (o->path == NULL || o->kind != QM_OBSTACLE_DOUBT || !is_lun(o->path))
            continue;
        g_free(o->text);
        o->kind = QM_OBSTACLE_NOTE;
        o->text = g_strdup_printf("%s is a LUN that this host has attached: "
                                  "every node must see it under this name",
                                  o->path);
    }
    qm__hardware_sort(hardware);
}

unsigned
qm__attached_disks_count(const qm_domxml *dom)
{
    unsigned n = 0;

    QM_EACH_IN (const qm_disk, disk, dom->devices)
        n += is_lun(disk->path);
    return n;
}

/* A node that is off or has no quickmigd publishes nothing. */
static bool
knows(const qm_cib *cib, const char *node)
{
    const char *text =
        node != NULL ? qm__cib_transient(cib, node, QM_TOLD_FACTS) : NULL;

    return qm__facts_have(text, QM_FEATURE_RESERVES);
}

bool
qm__attached_disks_reservable(const qm_cib *cib, const qm_domxml *dom)
{
    if (qm__attached_disks_count(dom) == 0)
        return false;
    QM_EACH (n, cib->nodes) {
        if (!knows(cib, n->name))
            return false;
    }
    return true;
}

char *
qm__attached_disks_warning(unsigned luns)
{
    return g_strdup_printf(
        "%u of its disks are host-attached LUNs.  They can be reserved, but "
        "not every node's quickmigd reports support for that: when all do, run "
        "quickmig set VM reserve_disks=true",
        luns);
}

/* Waiting is useless for a node that is off, or that runs an earlier release
 * and has already published its facts. */
static bool
more_will_tell(const qm_cib *cib)
{
    unsigned nodes = 0, up = 0, told = 0;

    QM_EACH (n, cib->nodes)
        nodes++;
    QM_EACH (n, cib->states) {
        const char *text = qm__cib_transient(cib, n->name, QM_TOLD_FACTS);

        up += n->online;
        told += text != NULL;
    }
    return up >= nodes && told < nodes;
}

static bool
bring_daemon(const qm_op_context *ctx, qm_vm_config *plan, GError **error)
{
    g_autofree char *xml = qm__daemon_clone_xml();

    qm__op_progress(ctx, "Asking the nodes whether they can reserve its disks");
    if (!qm__cib_apply(xml, error))
        return false;
    plan->daemon = false;
    plan->daemon_made = true;
    return true;
}

bool
qm__attached_disks_plan(const qm_op_context *ctx, const qm_domxml *dom,
                        bool dry_run, qm_vm_config *plan, GError **error)
{
    unsigned luns = plan->reserve ? 0 : qm__attached_disks_count(dom);
    bool brings = luns > 0 && plan->daemon && !dry_run;
    int64_t deadline = qm__deadline_in(TOLD);
    g_autofree char *warning = NULL;

    if (brings && !bring_daemon(ctx, plan, error))
        return false;
    while (brings && !plan->reserve && !qm__passed(deadline)) {
        g_autoptr(qm_cib) cib = NULL;

        (void) poll(NULL, 0, LOOK_MS);
        if (!qm__cib_load(qm__op_deadline(ctx), &cib, error))
            return false;
        plan->reserve = qm__attached_disks_reservable(cib, dom);
        brings = more_will_tell(cib);
    }
    if (luns == 0 || plan->reserve)
        return true;
    warning = qm__attached_disks_warning(luns);
    qm__op_warn(ctx, "%s", warning);
    return true;
}

/* By the LUN, which has many names. */
static bool
is_same(const char *path, const char *other)
{
    g_autoptr(qm_attached) a = NULL, b = NULL;

    return strcmp(path, other) == 0 ||
           (qm__attached_find(path, &a, NULL) &&
            qm__attached_find(other, &b, NULL) && a->wwid != NULL &&
            g_strcmp0(a->wwid, b->wwid) == 0);
}

bool
qm__attached_disks_check_vault(const qm_domxml *dom, const qm_url *vault,
                               GError **error)
{
    const char *device = qm__vault_device(vault);

    for (guint i = 0; device != NULL && i < dom->devices->len; i++) {
        const qm_disk *d = dom->devices->pdata[i];

        if (!is_same(d->path, device))
            continue;
        return qm__fail(
            error, QM_ERROR_INVALID,
            "disk %s (%s) is the vault's LUN: a vault needs a LUN of "
            "its own",
            d->target, d->path);
    }
    return true;
}
