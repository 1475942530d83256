/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Conditions in which Pacemaker starts no resource at all, and fixes for what a
 * host lacks.
 */
#include "config.h"
#include "blocker.h"
#include "pacemaker/failover.h"

qm_blocker *
qm__blocker_new(qm_blocker_kind kind, char *text, char *fix)
{
    qm_blocker *blocker = g_new0(qm_blocker, 1);

    *blocker = (qm_blocker){.kind = kind, .text = text, .fix = fix};
    return blocker;
}

void
qm__blocker_free(qm_blocker *blocker)
{
    if (blocker == NULL)
        return;
    g_free(blocker->text);
    g_free(blocker->fix);
    g_free(blocker->node);
    g_free(blocker);
}

const char *
qm__blocker_name(qm_blocker_kind kind)
{
    static const char *const names[] = {
        [QM_BLOCKER_NO_DC] = "no-dc",
        [QM_BLOCKER_NO_QUORUM] = "no-quorum",
        [QM_BLOCKER_MAINTENANCE] = "maintenance",
        [QM_BLOCKER_STOP_ALL] = "stop-all-resources",
        [QM_BLOCKER_NO_FENCE_DEVICE] = "no-fence-device",
        [QM_BLOCKER_FENCING_FAILED] = "fencing-failed",
        [QM_BLOCKER_FENCING_PENDING] = "fencing-pending",
        [QM_BLOCKER_UNMANAGED] = "unmanaged",
        [QM_BLOCKER_DEPENDENCY] = "dependency",
        [QM_BLOCKER_OFFLINE] = "offline",
        [QM_BLOCKER_STANDBY] = "standby",
        [QM_BLOCKER_CONSTRAINT] = "constraint",
        [QM_BLOCKER_INELIGIBLE] = "ineligible",
        [QM_BLOCKER_CAPACITY] = "capacity",
    };

    return names[kind];
}

bool
qm__blocker_is_transient(const qm_blocker *blocker)
{
    return blocker->kind == QM_BLOCKER_NO_DC ||
           blocker->kind == QM_BLOCKER_FENCING_PENDING;
}

bool
qm__blocker_is_partition(const qm_blocker *blocker)
{
    return blocker != NULL && (blocker->kind == QM_BLOCKER_NO_DC ||
                               blocker->kind == QM_BLOCKER_NO_QUORUM);
}

/* --- fencing ------------------------------------------------------------- */

char *
qm__fencing_fix(const char *node, bool failed)
{
    return failed ? g_strdup_printf("stonith_admin --confirm %s   # only after "
                                    "you have seen that the machine is off",
                                    node)
                  : g_strdup(QM_NO_FIX);
}

static bool
has_fence_device(const qm_cib *cib, const qm_status *monitor)
{
    QM_EACH (r, monitor->resources)
        if (r->fence)
            return true;
    return qm__cib_flag(cib, "have-watchdog", false);
}

/* Every start waits until all lost nodes are fenced. */
static qm_blocker *
unfenced_node(const qm_status *monitor)
{
    const char *node = NULL;
    bool failed = false;
    qm_blocker *blocker;

    QM_EACH (n, monitor->hosts)
        if (n->unclean && !failed) {
            node = n->name;
            failed = qm__cannot_fence(monitor, node);
        }
    if (node == NULL)
        return NULL;
    blocker = qm__blocker_new(
        failed ? QM_BLOCKER_FENCING_FAILED : QM_BLOCKER_FENCING_PENDING,
        g_strdup_printf("fencing of %s %s, and Pacemaker starts nothing until "
                        "it succeeds",
                        node, failed ? "has failed" : "is pending"),
        qm__fencing_fix(node, failed));
    blocker->node = g_strdup(node);
    return blocker;
}

/* --- hosts --------------------------------------------------------------- */

/* Only names that are safe in a shell. */
#define NAME "'?(\\w[\\w.-]*)'?"
#define OR_MAP                                                                 \
    "; or, if it has another name there: quickmig set \\2 "                    \
    "network_map=\\1:\\3=NAME"

/* Reasons are stored as text, also by other releases.  In a fix, \1 is the
 * node, \2 the resource, and \3 what is missing. */
static const struct {
    const char *pattern, *fix;
} host_fixes[] = {
    {"network " NAME " is not active",
     "virsh net-start \\3 && virsh net-autostart \\3   # on \\1"},
    {"(?|network " NAME
     " is not defined here|no network with matching name " NAME ")",
     "virsh net-define \\3.xml && virsh net-start \\3 && virsh net-autostart "
     "\\3   # on "
     "\\1, with the output of virsh net-dumpxml on another node" OR_MAP},
    {"(?:no bridge|Cannot get interface MTU on) " NAME,
     "ip link add \\3 up type bridge   # on \\1, then add its uplink and make "
     "it permanent" OR_MAP},
    {"storage pool " NAME " is not active",
     "virsh pool-start \\3 && virsh pool-autostart \\3   # on \\1"},
};

char *
qm__host_fix(const char *reason, const char *node, const char *resource)
{
    g_autofree char *all = g_strjoin("\n", node, resource, reason, NULL);

    for (size_t i = 0; reason != NULL && i < G_N_ELEMENTS(host_fixes); i++) {
        g_autofree char *pattern =
            g_strconcat("^(.*)\n(.*)\n.*?", host_fixes[i].pattern, NULL);
        g_autoptr(GRegex) regex = g_regex_new(pattern, 0, 0, NULL);
        g_autoptr(GMatchInfo) match = NULL;

        if (g_regex_match(regex, all, 0, &match))
            return g_match_info_expand_references(match, host_fixes[i].fix,
                                                  NULL);
    }
    return NULL;
}

/* --- the cluster --------------------------------------------------------- */

/* With two_node, a node that boots waits until it has seen the other one.  To
 * end that wait is safe only if Pacemaker then fences the other one. */
static qm_blocker *
no_quorum(const qm_cib *cib, const qm_status *monitor)
{
    unsigned online = 0, all = 0;

    QM_EACH (n, monitor->hosts) {
        all++;
        online += n->online;
    }
    return qm__blocker_new(
        QM_BLOCKER_NO_QUORUM,
        g_strdup_printf("this partition has no quorum (%u of %u nodes online)",
                        online, all),
        g_strdup(all == 2 && online == 1 && monitor->fencing &&
                         qm__cib_flag(cib, "startup-fencing", true)
                     ? "corosync-cmapctl -s quorum.cancel_wait_for_all u8 1   "
                       "# with two_node, if the "
                       "other node cannot be started; Pacemaker fences it first"
                     : "corosync-quorumtool -s   # then start or reconnect the "
                       "missing nodes"));
}

static qm_blocker *
property_is_set(qm_blocker_kind kind, const char *text, const char *property)
{
    return qm__blocker_new(
        kind, g_strdup(text),
        g_strdup_printf(
            "crm_attribute --type crm_config --name %s --update false",
            property));
}

qm_blocker *
qm__blocker_of_cluster(const qm_cib *cib, const qm_status *monitor)
{
    if (monitor == NULL || !monitor->summary)
        return NULL;
    if (!monitor->dc)
        return qm__blocker_new(
            QM_BLOCKER_NO_DC, g_strdup("the cluster has not elected a DC yet"),
            g_strdup("crm_mon -1   # the election takes about 20 s"));
    if (!monitor->quorum && !monitor->ignores_quorum)
        return no_quorum(cib, monitor);
    if (monitor->maintenance)
        return property_is_set(QM_BLOCKER_MAINTENANCE,
                               "the cluster is in maintenance mode",
                               "maintenance-mode");
    if (monitor->stop_all)
        return qm__blocker_new(
            QM_BLOCKER_STOP_ALL,
            g_strdup("the cluster is stopped (stop-all-resources)"),
            g_strdup("quickmig cluster start"));
    if (!monitor->fencing)
        return NULL;
    if (!has_fence_device(cib, monitor))
        return qm__blocker_new(
            QM_BLOCKER_NO_FENCE_DEVICE,
            g_strdup("fencing is enabled, but there is no fence device, so "
                     "Pacemaker starts nothing"),
            g_strdup("stonith_admin --list-installed   # then configure one"));
    return unfenced_node(monitor);
}
