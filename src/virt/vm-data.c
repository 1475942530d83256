/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "vm-data.h"
#include "vm-internal.h"

static const char *const doing[] = {
    [QM_VM_SNAPSHOT_INTERNAL] = "taking a snapshot",
    [QM_VM_SNAPSHOT_EXTERNAL] = "taking a snapshot",
    [QM_VM_SNAPSHOT_REDEFINE] = "updating a snapshot's metadata",
    [QM_VM_SNAPSHOT_REVERT] = "reverting to a snapshot",
    [QM_VM_SNAPSHOT_DELETE] = "deleting a snapshot",
    [QM_VM_CHECKPOINT_DELETE] = "deleting a checkpoint",
    [QM_VM_FREEZE] = "freezing its file systems",
    [QM_VM_THAW] = "thawing its file systems",
    [QM_VM_COMMIT] = "merging an overlay",
    [QM_VM_BACKUP] = "exporting its disks",
};

static bool
commit(virDomainPtr domain, const char *argument)
{
    g_auto(GStrv) words = g_strsplit(argument, " ", 2);

    return virDomainBlockCommit(
               domain, words[0], NULL, words[1], 0,
               VIR_DOMAIN_BLOCK_COMMIT_SHALLOW |
                   (words[1] == NULL ? VIR_DOMAIN_BLOCK_COMMIT_ACTIVE : 0)) ==
           0;
}

/* The caller frees @snapshot and @checkpoint: that resets libvirt's error. */
static bool
make(virDomainPtr domain, qm_vm_change change, const char *argument,
     virDomainSnapshotPtr *snapshot, virDomainCheckpointPtr *checkpoint)
{
    switch (change) {
    case QM_VM_SNAPSHOT_INTERNAL:
    case QM_VM_SNAPSHOT_EXTERNAL:
        *snapshot = virDomainSnapshotCreateXML(
            domain, argument,
            VIR_DOMAIN_SNAPSHOT_CREATE_ATOMIC |
                (change == QM_VM_SNAPSHOT_EXTERNAL
                     ? VIR_DOMAIN_SNAPSHOT_CREATE_DISK_ONLY
                     : 0));
        return *snapshot != NULL;
    case QM_VM_SNAPSHOT_REDEFINE:
        *snapshot = virDomainSnapshotCreateXML(
            domain, argument, VIR_DOMAIN_SNAPSHOT_CREATE_REDEFINE);
        return *snapshot != NULL;
    case QM_VM_SNAPSHOT_REVERT:
        *snapshot = virDomainSnapshotLookupByName(domain, argument, 0);
        return *snapshot != NULL &&
               virDomainRevertToSnapshot(
                   *snapshot, VIR_DOMAIN_SNAPSHOT_REVERT_RUNNING |
                                  VIR_DOMAIN_SNAPSHOT_REVERT_FORCE) == 0;
    case QM_VM_SNAPSHOT_DELETE:
        *snapshot = virDomainSnapshotLookupByName(domain, argument, 0);
        return *snapshot != NULL && virDomainSnapshotDelete(*snapshot, 0) == 0;
    case QM_VM_CHECKPOINT_DELETE:
        *checkpoint = virDomainCheckpointLookupByName(domain, argument, 0);
        return *checkpoint != NULL &&
               virDomainCheckpointDelete(*checkpoint, 0) == 0;
    case QM_VM_FREEZE:
        return virDomainFSFreeze(domain, NULL, 0, 0) >= 0;
    case QM_VM_THAW:
        return virDomainFSThaw(domain, NULL, 0, 0) >= 0;
    case QM_VM_COMMIT:
        return commit(domain, argument);
    case QM_VM_BACKUP:
        return virDomainBackupBegin(domain, argument, NULL, 0) == 0;
    }
    g_assert_not_reached();
}

static bool
run_change(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    qm_vm_change change = *(qm_vm_change *) args->data;
    g_autoptr(virDomain) domain = qm__vm_need(vm, conn, doing[change], error);
    g_autoptr(virDomainCheckpoint) checkpoint = NULL;
    g_autoptr(virDomainSnapshot) snapshot = NULL;

    return domain != NULL &&
           (make(domain, change, args->in, &snapshot, &checkpoint) ||
            qm__vm_failed(vm, doing[change], error));
}

bool
qm__vm_change(qm_vm *vm, qm_vm_change change, const char *argument,
              int64_t deadline, GError **error)
{
    static const qm__vm_op op = {"working on its disks", run_change,
                                 QM_CALL_ONCE};

    return qm__vm_query(vm, &op, argument, deadline, NULL, QM_VM_IN(&change),
                        error);
}
