/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * This node's permanent attributes.  Its capacity and key are checked once for
 * each start of quickmigd.  Its NFS client names let a survivor end its leases;
 * they stay while nothing is mounted, because each change runs the scheduler.
 * Also the cluster's limits, if this node's survey calculates them.
 */
#include "config.h"
#include <sys/sysinfo.h>
#include <unistd.h>
#include "base/fail.h"
#include "base/key-file.h"
#include "base/log.h"
#include "node/survey.h"
#include "pacemaker/edit/managed-property.h"
#include "pacemaker/nfs-clients.h"
#include "pacemaker/node-keys.h"
#include "pacemaker/rest.h"
#include "pass.h"
#include "rating/capacity.h"
#include "storage/nfs-mount.h"
#include "engine/firmware/firmware-erase.h"

#define CHECKED "host"

static bool
publish_capacity(const char *node, int64_t deadline, GError **error)
{
    struct sysinfo info;
    int64_t cpu, memory;

    if (sysinfo(&info) != 0)
        return true; /* then the capacity stays unknown */
    qm__capacity_of_host((unsigned) get_nprocs(),
                         (uint64_t) info.totalram * info.mem_unit, &cpu,
                         &memory);
    return qm__cluster_publish_capacity(node, cpu, memory, deadline, error);
}

/* While VMs leave a node, it needs the limits that it had. */
static bool
set_limits(const qm_cib *cib, int64_t deadline, GError **error)
{
    g_autofree char *text = survey_read(survey_dir(), QM_SURVEY_LIMITS, "");
    g_auto(GStrv) words = g_strsplit_set(text != NULL ? text : "", " \n", -1);
    g_autoptr(qm_draft) draft = NULL;

    for (char **w = words; w[0] != NULL && w[1] != NULL; w += 2)
        qm__managed_property_set(cib, &draft, w[0],
                                 (unsigned) g_ascii_strtoull(w[1], NULL, 10));
    if (draft == NULL || qm__dc_state(deadline) != QM_DC_IDLE)
        return true;
    qm__notice("updating the cluster properties that you have not set, for the "
               "fullest node (0: Pacemaker's default): %s",
               g_strdelimit(text, "\n", ' '));
    return qm__draft_commit_if(draft, cib->epoch, error);
}

bool
qm__host_attributes_reconcile(const qm_pass *p, GError **error)
{
    const char *self = p->self.name;
    int64_t deadline = qm__deadline_in(QM_PASS_CALL);
    g_autofree char *marker = qm__memory_path("", CHECKED);
    g_autoptr(GPtrArray) mounts = qm__nfs_mounts(NULL);
    g_auto(GStrv) owners = mounts->len > 0 ? qm__nfs_own_owners() : NULL;
    bool named = owners == NULL || qm__nfs_is_published(p->cib, self, owners);
    bool checked = g_file_test(marker, G_FILE_TEST_EXISTS);
    bool erased = !qm__firmware_erase_is_requested(p->cib, self);

    if (!(named && checked && erased) && qm__cluster_is_migrating(deadline))
        return qm__fail(error, QM_ERROR_BUSY, "a VM is migrating");
    return (named || qm__nfs_publish(self, owners, deadline, error)) &&
           (checked || (publish_capacity(self, deadline, error) &&
                        qm__node_key_publish(self, deadline, error) &&
                        qm__store_text(marker, "", error))) &&
           qm__firmware_erase_pending(p->cib, self, deadline, error) &&
           set_limits(p->cib, deadline, error);
}

void
qm__host_attributes_expire(void)
{
    g_autofree char *marker = qm__memory_path("", CHECKED);

    (void) unlink(marker); /* there is none after a boot */
}
