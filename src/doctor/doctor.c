/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The table of checks.  A check is a row here and a function that looks into
 * what was gathered; it asks nobody, so that it can be tested with any
 * cluster that can be written down.
 */
#include "config.h"
#include "doctor.h"

const cli_check cli_checks[] = {
    {"cluster", "Pacemaker runs on this node, with quorum", CLI_NEEDS_NOTHING,
     .run = cli_check_cluster},
    {"stonith-enabled",
     "a failed node's VMs start elsewhere only after it is fenced",
     CLI_NEEDS_CLUSTER, .run = cli_check_stonith_enabled},
    {"stonith-devices", "there is a fence device, and it works",
     CLI_NEEDS_CLUSTER, .run = cli_check_stonith_devices},
    {"stonith-nodes", "each node can be fenced by some device",
     CLI_NEEDS_CLUSTER, .run = cli_check_stonith_nodes},
    {"sbd", "nodes self-fence where the cluster relies on it",
     CLI_NEEDS_CLUSTER, .run = cli_check_sbd},
    {"management-boards", "a node that lost all power can be fenced, too",
     CLI_NEEDS_CLUSTER, .run = cli_check_boards},
    {"quorum", "a partition without quorum starts nothing", CLI_NEEDS_CLUSTER,
     .run = cli_check_quorum},
    {"maintenance", "Pacemaker manages the VMs", CLI_NEEDS_CLUSTER,
     .run = cli_check_maintenance},
    {"detection", "how long it takes to detect a node failure",
     CLI_NEEDS_CLUSTER, .run = cli_check_detection},
    {"links", "the failure of one network fences no node", CLI_NEEDS_CLUSTER,
     .run = cli_check_links},
    {"nodes", "all nodes are online and may run VMs", CLI_NEEDS_CLUSTER,
     .run = cli_check_nodes},
    {"attributes", "Pacemaker's attribute manager runs on every node",
     CLI_NEEDS_CLUSTER, .run = cli_check_attributes},
    {"node-daemon", "quickmigd runs on every node: fast moves, ratings",
     CLI_NEEDS_CLUSTER, .run = cli_check_node_daemon},
    {"leftover-constraints", "no constraint is left over from a move or ban",
     CLI_NEEDS_CLUSTER, .run = cli_check_leftovers},
    {"ordering", "no VM waits for quickmigd, or for itself", CLI_NEEDS_CLUSTER,
     .run = cli_check_ordering},
    {"capacity", "the VMs fit if any one node fails", CLI_NEEDS_CLUSTER,
     .run = cli_check_capacity},
    {"utilization", "node capacity and VM utilization are configured",
     CLI_NEEDS_CLUSTER, .run = cli_check_utilization},
    {"stickiness", "a VM stays where it is when a node comes back",
     CLI_NEEDS_CLUSTER, .each_resource = cli_check_stickiness},
    {"allow-migrate", "a VM is migrated, not stopped and started",
     CLI_NEEDS_CLUSTER, .each_resource = cli_check_allow_migrate},
    {"operations",
     "each VM has all its operations (crmsh creates none by itself)",
     CLI_NEEDS_CLUSTER, .each_resource = cli_check_operations},
    {"timeouts", "the timeouts are enough for the VM's memory",
     CLI_NEEDS_CLUSTER, .each_resource = cli_check_timeouts},
    {"all-at-once", "all VMs of a node can be stopped or moved in time",
     CLI_NEEDS_CLUSTER, .run = cli_check_load},
    {"on-fail", "failed actions are recovered from", CLI_NEEDS_CLUSTER,
     .each_resource = cli_check_on_fail},
    {"guest-agent", "VMs with guest health checks have a channel for the agent",
     CLI_NEEDS_CLUSTER, .each_resource = cli_check_guest_agent},
    {"storage-loss", "each guest waits for its storage",
     CLI_NEEDS_CLUSTER | CLI_NEEDS_VMS, .each_vm = cli_check_storage_loss},
    {"failures", "no VM is down, has failed, is blocked or unmanaged",
     CLI_NEEDS_CLUSTER, .run = cli_check_failures},
    {"failover", "every running VM can start on another node", CLI_NEEDS_VMS,
     .run = cli_check_failover},
    {"guest-health", "no guest has crashed or fails its health check",
     CLI_NEEDS_VMS, .run = cli_check_guest_health},
    {"uplinks", "the uplinks of guest networks have carrier", CLI_NEEDS_VMS,
     .run = cli_check_uplinks},
    {"vaults", "every vault can be read", CLI_NEEDS_CLUSTER,
     .run = cli_check_vaults},
    {"vault-size", "every vault has space for its VM's memory", CLI_NEEDS_VMS,
     .each_vm = cli_check_vault_size},
    {"vault-pools", "each vault pool has space for a drain and a shutdown",
     CLI_NEEDS_VMS, .run = cli_check_pools},
    {"reservations", "each LUN supports reservations, and has no foreign one",
     CLI_NEEDS_VMS, .each_lun = cli_check_reservations},
    {"unfenced-disks", "no disk is used that cannot be reserved", CLI_NEEDS_VMS,
     .each_vm = cli_check_unfenced},
    {"target-limits", "the iSCSI targets accept large bursts", CLI_NEEDS_VMS,
     .each_lun = cli_check_target},
    {"one-lun-one-vm", "no two VMs share a LUN", CLI_NEEDS_VMS,
     .run = cli_check_one_lun_one_vm},
    {"ungated-disks", "each disk is behind a gate, or reserved", CLI_NEEDS_VMS,
     .run = cli_check_ungated},
    {"rbd-disks", "a takeover can blocklist each RBD disk's client",
     CLI_NEEDS_VMS, .run = cli_check_rbd},
    {"attached-disks", "this node sees the LUNs that VMs need attached",
     CLI_NEEDS_VMS, .run = cli_check_attached},
    {"shared-lvm", "shared volume groups are locked, active and fenced",
     CLI_NEEDS_VMS, .run = cli_check_volumes},
    {"drbd", "DRBD with two primaries can fence its peer", CLI_NEEDS_CLUSTER,
     .run = cli_check_drbd},
    {"snapshots", "every node can reach every VM's newest data", CLI_NEEDS_VMS,
     .each_vm = cli_check_snapshots},
    {"moving-storage", "VMs are colocated with their storage resources",
     CLI_NEEDS_VMS, .each_vm = cli_check_moving_storage},
    {"file-locks", "a failed node's file locks do not keep VMs down",
     CLI_NEEDS_VMS, .run = cli_check_file_locks},
    {"nfs-leases", "no failover waits for an NFS lease", CLI_NEEDS_VMS,
     .run = cli_check_nfs},
    {"image-secrets", "saved memory is encrypted, and this node can read it",
     CLI_NEEDS_VMS, .run = cli_check_image_secret},
    {"direct-migration",
     "this node reaches the others where VMs migrate directly",
     CLI_NEEDS_CLUSTER, .run = cli_check_direct},
    {"migration-test",
     "migration works with each node's libvirt, QEMU and Pacemaker",
     CLI_NEEDS_CLUSTER, .run = cli_check_migration},
    {"libvirt", "libvirt responds on this node", CLI_NEEDS_NOTHING,
     .run = cli_check_libvirt},
    {"libvirt-daemons", "libvirt is enabled at boot, with only one daemon",
     CLI_NEEDS_NOTHING, .run = cli_check_daemons},
    {"libvirt-workers", "libvirt can copy several VMs at once",
     CLI_NEEDS_NOTHING, .run = cli_check_workers},
    {"initiator-name", "each node has an initiator name of its own",
     CLI_NEEDS_NOTHING, .run = cli_check_initiator},
    {"permissions", "only root can access state, sockets and secrets",
     CLI_NEEDS_NOTHING, .run = cli_check_permissions},
    {"shutdown-order", "at a reboot, VMs are saved before anything kills them",
     CLI_NEEDS_NOTHING, .run = cli_check_shutdown_order},
    {"runtime-directory", "QEMU's user can reach the gates' sockets",
     CLI_NEEDS_NOTHING, .run = cli_check_runtime_directory},
    {"local-space", "this node has free space for state and logs",
     CLI_NEEDS_NOTHING, .run = cli_check_local_space},
    {"security-module", "AppArmor and SELinux let VMs have what they need",
     CLI_NEEDS_NOTHING, .run = cli_check_security_module},
    {"clock", "this node's clock is synchronized", CLI_NEEDS_NOTHING,
     .run = cli_check_clock},
    {"clocks", "the nodes' clocks agree", CLI_NEEDS_CLUSTER,
     .run = cli_check_clocks},
    {"versions", "all nodes have the same software versions", CLI_NEEDS_CLUSTER,
     .run = cli_check_versions},
    {"gates", "the gates of the VMs that run here are open", CLI_NEEDS_VMS,
     .each_vm = cli_check_gates},
    {"definitions", "no protected VM can be started outside the cluster",
     CLI_NEEDS_CLUSTER | CLI_NEEDS_HOST, .run = cli_check_definitions},
    {"backups", "no backup or snapshot has failed or is overdue", CLI_NEEDS_VMS,
     .each_vm = cli_check_backups},
    {"notifications", "somebody is notified of failures", CLI_NEEDS_CLUSTER,
     .run = cli_check_notifications},
    {"incidents", "every outage has been acknowledged", CLI_NEEDS_CLUSTER,
     .run = cli_check_incidents},
};
const size_t cli_n_checks = G_N_ELEMENTS(cli_checks);

bool
cli_check_possible(const cli_patient *p, const cli_check *check)
{
    return (!(check->needs & CLI_NEEDS_CLUSTER) || p->cib != NULL) &&
           (!(check->needs & CLI_NEEDS_HOST) || p->host != NULL) &&
           (!(check->needs & CLI_NEEDS_VMS) || p->looks != NULL);
}

static void
run_check(cli_examination *x)
{
    const cli_patient *p = x->patient;
    const cli_check *check = x->check;

    if (check->run != NULL) {
        check->run(x);
    } else if (check->each_resource != NULL) {
        QM_EACH (r, p->cib->primitives)
            if (r->vm)
                check->each_resource(x, r);
    } else if (check->each_vm != NULL) {
        QM_EACH_IN (const qm_vm_report, vm, p->looks)
            check->each_vm(x, vm);
    } else {
        QM_EACH_IN (const cli_lun, lun, p->luns)
            check->each_lun(x, lun);
    }
}

GPtrArray *
cli_examine(const cli_patient *p, unsigned *ret_skipped)
{
    cli_examination x = {.patient = p,
                         .findings =
                             g_ptr_array_new_with_free_func(cli_finding_free)};

    *ret_skipped = 0;
    for (size_t i = 0; i < cli_n_checks; i++) {
        x.check = &cli_checks[i];
        if (cli_check_possible(p, x.check))
            run_check(&x);
        else
            (*ret_skipped)++;
    }
    return x.findings;
}
