/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The resource's parameters, as one table.
 */
#include "config.h"
#include <stddef.h>
#include <string.h>
#include "migration-uri.h"
#include "param-table.h"
#include "param-value.h"

/* The field that takes the value.  A flag is set by the second choice; an enum
 * is followed by its value for each choice. */
#define FIELD(member, c_type, as, ocf_type)                                    \
    .type = ocf_type, .kind = as,                                              \
    .offset = _Generic(((qm_params *) NULL)->member, c_type                    \
                       : offsetof(qm_params, member))
#define TEXT(member)   FIELD(member, const char *, QM_PARAM_TEXT, "string")
#define NUMBER(member) FIELD(member, unsigned, QM_PARAM_NUMBER, "integer")
#define FLAG(member)   FIELD(member, bool, QM_PARAM_FLAG, "select")
#define ENUM(member, ...)                                                      \
    FIELD(member, unsigned, QM_PARAM_ENUM, "select"),                          \
        .values = ((const unsigned[]){__VA_ARGS__})

static const qm_parameter parameters[] = {
    {.name = "vault",
     .unique = true,
     .check = qm__param_check_vault,
     .salvage = g_strdup,
     .if_invalid = "this node cannot start the VM",
     .shortdesc = "location of the VM's vault",
     .longdesc =
         "The VM's vault, created by \"quickmig protect\" or \"quickmig vault "
         "create\". It is required unless config is set. It is an iSCSI LUN "
         "(iscsi://[user@]portal[:port]/iqn/lun[?secret=NAME]), a LUN that is "
         "attached to every node (/dev/disk/by-id/NAME), a directory on a "
         "shared file system, or objects in a Ceph pool "
         "(ceph://user@monitor/pool/vault[?secret=NAME]). The CHAP password is "
         "the libvirt secret whose "
         "UUID or usage is NAME, by default the iscsi secret whose usage is "
         "the iSCSI target's IQN.",
     TEXT(vault)},
    {.name = "config",
     .unique = true,
     .reloadable = true,
     .applies = "cold boot",
     .if_invalid = "the file is ignored",
     .shortdesc = "file with the VM's domain XML",
     .longdesc =
         "The absolute path of the VM's libvirt domain XML. The first start "
         "stores it in a new vault: the one that vault names, or else one in "
         "the cluster's vault pool. A guest that already runs from it is "
         "adopted without a reboot. If the file is edited, the change applies "
         "at the next start after a shutdown. An outdated copy on another "
         "node is ignored.",
     TEXT(config)},
    {.name = "hypervisor",
     .default_value = "qemu:///system",
     .shortdesc = "libvirt connection URI",
     .longdesc = "The libvirt connection URI of the hypervisor on each node.",
     TEXT(hypervisor)},
    {.name = "stop_action",
     .default_value = "auto",
     .choices = "auto save shutdown poweroff",
     .reloadable = true,
     .safest = "save",
     .shortdesc = "how the VM is stopped",
     .longdesc =
         "auto: if the resource is disabled, restarted or deleted, shut the "
         "guest down, and save it if it does not react; at any other stop, "
         "save it. save: always save the VM's memory to the vault; the next "
         "start resumes it on any node. shutdown: shut the guest down cleanly, "
         "and power it off after shutdown_timeout. poweroff: power it off "
         "immediately. If a save would exceed the stop timeout, the guest is "
         "shut down instead, and this is logged.",
     ENUM(stop_action, QM_STOP_SAVE, QM_STOP_SAVE, QM_STOP_SHUTDOWN,
          QM_STOP_POWEROFF)},
    {.name = "on_restore_failure",
     .default_value = "boot",
     .choices = "boot block",
     .reloadable = true,
     .safest = "block",
     .shortdesc = "what to do if the saved state cannot be restored",
     .longdesc =
         "Applies if the saved state is damaged, or if QEMU has failed to "
         "load it restore_attempts times. boot: discard it and cold-boot the "
         "VM. block: do not start the VM until you fix the cause or run "
         "\"quickmig discard\". If a node merely lacks something that the VM "
         "needs, the saved state is always kept and the next node is tried.",
     ENUM(on_restore_failure, QM_FAILURE_BOOT, QM_FAILURE_BLOCK)},
    {.name = "restore_attempts",
     .default_value = "2",
     .min = 1,
     .max = 100,
     .reloadable = true,
     .shortdesc = "failed restores before on_restore_failure applies",
     .longdesc =
         "How many times QEMU may fail to load the saved state, counted "
         "across all nodes, before on_restore_failure applies.",
     NUMBER(restore_attempts)},
    {.name = "on_lost_snapshot",
     .default_value = "block",
     .choices = "block boot",
     .reloadable = true,
     .safest = "block",
     .shortdesc = "what to do if an external snapshot is unavailable",
     .longdesc =
         "After an external snapshot, the guest writes to an overlay file, "
         "which often exists on one host only. This parameter applies if that "
         "host fails. block: do not start the VM on outdated disks; wait for "
         "the host, or for \"quickmig vault edit VM --old-disks\". boot: "
         "cold-boot the VM from the disks in its domain XML, losing "
         "everything written since the snapshot.",
     ENUM(on_lost_snapshot, QM_FAILURE_BLOCK, QM_FAILURE_BOOT)},
    {.name = "on_guest_shutdown",
     .default_value = "restart",
     .choices = "restart stop",
     .reloadable = true,
     .shortdesc = "what to do if the guest shuts itself down",
     .longdesc =
         "Applies to a shutdown from inside the guest or by \"virsh "
         "shutdown\". restart: treat it as a failure, like a crash, and boot "
         "the VM again. stop: leave the VM off by setting the resource's "
         "target-role to Stopped. This requires quickmigd; without it the VM "
         "is restarted. To start the VM again, use \"quickmig start\", \"crm "
         "resource start\" or \"pcs resource enable\".",
     FLAG(stays_off)},
    {.name = "on_guest_crash",
     .default_value = "restart",
     .choices = "restart preserve ignore",
     .reloadable = true,
     .safest = "preserve",
     .shortdesc = "what to do if the guest has crashed",
     .longdesc =
         "Applies to a guest that cannot continue although its QEMU still "
         "runs: its kernel has panicked or halted, its watchdog has paused "
         "it, or QEMU has stopped it on an internal error. restart: the "
         "monitor fails, and the VM is powered off and booted again. "
         "preserve: report the crash, and keep the VM as it is for debugging. "
         "In both cases its memory is never saved or migrated, and a core dump "
         "in progress is waited for. ignore: do not check for crashes.",
     ENUM(on_guest_crash, QM_ON_CRASH_RESTART, QM_ON_CRASH_PRESERVE,
          QM_ON_CRASH_IGNORE)},
    {.name = "shutdown_timeout",
     .default_value = "0",
     .min = 0,
     .max = 3600,
     .reloadable = true,
     .unit = QM_UNIT_SECONDS,
     .shortdesc = "seconds to wait for a guest to shut down",
     .longdesc =
         "How many seconds to wait for the guest to shut down before powering "
         "it off. With 0, the limit is the stop timeout, or 60 seconds for a "
         "guest that has failed its health checks. Raise the stop timeout for "
         "guests that install updates at shutdown, which can take many "
         "minutes. A save that is much slower than expected is aborted early "
         "enough to leave this much time for a shutdown, up to half of the "
         "stop timeout.",
     NUMBER(shutdown_timeout_s)},
    {.name = "boot_time",
     .default_value = "0",
     .min = 0,
     .max = 3600,
     .reloadable = true,
     .unit = QM_UNIT_SECONDS,
     .shortdesc = "seconds that later VMs wait after a cold boot",
     .longdesc =
         "After a cold boot, the start action takes this much longer, so that "
         "resources that are ordered after the VM wait for its guest. The "
         "start timeout limits it. A restore or migration is not delayed. "
         "The wait ends early if a failover is waiting.",
     NUMBER(boot_time_s)},
    {.name = "mode",
     .default_value = "auto",
     .choices = "auto quick live direct",
     .reloadable = true,
     .shortdesc = "migration mode",
     .longdesc =
         "live: live migration through the vault. Memory is copied while the "
         "guest runs, changed pages are copied again until few remain, and "
         "the guest is paused only for those. quick: memory is copied once "
         "while the guest runs, and the guest is then paused while all "
         "changed pages are copied. This takes a bounded time and transfers "
         "at most twice the memory size, but the downtime can be longer. "
         "direct: live migration from QEMU to QEMU (see migration_uri); fail "
         "if that is not possible. "
         "auto: direct if migration_uri is set and works; otherwise live if "
         "QEMU can do it safely and the vault is large enough "
         "(see quickmig-vault(5)), otherwise quick. If live migration is not "
         "possible, quick mode is used and the reason is logged.",
     ENUM(mode, QM_MODE_AUTO, QM_MODE_QUICK, QM_MODE_LIVE, QM_MODE_DIRECT)},
    {.name = "downtime_limit",
     .default_value = "300",
     .min = 1,
     .max = 60000,
     .reloadable = true,
     .unit = QM_UNIT_MS,
     .shortdesc = "maximum live migration downtime in milliseconds",
     .longdesc = "The maximum downtime of a live migration, in milliseconds. A "
                 "migration starts with a goal of 20 ms, or 3 ms if it is "
                 "direct. If the guest dirties "
                 "memory as fast as it can be copied, the guest is throttled "
                 "and the goal is raised up to this limit. If the migration "
                 "still does not converge, on_downtime_exceeded applies.",
     NUMBER(downtime_limit_ms)},
    {.name = "max_throttle",
     .default_value = "99",
     .min = 0,
     .max = 99,
     .reloadable = true,
     .unit = QM_UNIT_PERCENT,
     .shortdesc = "maximum CPU throttling in percent",
     .longdesc = "If a live migration does not converge, the guest's vCPUs "
                 "lose up to this percentage of their time until it ends. The "
                 "throttle is computed from the dirty rate and the bandwidth. "
                 "With 0, the guest is never throttled.",
     NUMBER(max_throttle)},
    {.name = "on_downtime_exceeded",
     .default_value = "pause",
     .choices = "pause cancel",
     .reloadable = true,
     .shortdesc = "what to do if downtime_limit cannot be met",
     .longdesc =
         "pause: pause the guest for the rest of the copy. cancel: cancel the "
         "migration, and keep the guest running on its node. This does not "
         "apply to mode=quick or to a stop. If Pacemaker insists on the move, "
         "as it does for a node in standby, it then stops and starts the VM.",
     FLAG(keep_downtime_limit)},
    {.name = "migration_uri",
     .reloadable = true,
     .check = qm__migration_uri_check,
     .if_invalid = "migrating through the vault",
     .shortdesc = "libvirt URI of the other nodes, for direct migration",
     .longdesc =
         "Enables direct migration, which sends the memory from QEMU to QEMU "
         "instead of through the vault. The value is the libvirt URI by which "
         "root reaches another node, with %n for that node's name: "
         "qemu+ssh://%n/system or qemu+tls://%n/system. The memory is "
         "encrypted, unless the URI says qemu+tcp; see migration_tls. If the "
         "destination fails in the moment of the switchover, the VM is "
         "cold-booted.",
     TEXT(migration_uri)},
    {.name = "migration_address",
     .reloadable = true,
     .check = qm__migration_address_check,
     .if_invalid = "migrating through the vault",
     .shortdesc = "host name of the other nodes on the migration network",
     .longdesc = "The host name to which a direct migration sends the memory, "
                 "with %n for the destination node's name, for example "
                 "%n-migration. By default, an SSH tunnel uses the host of "
                 "migration_uri. Otherwise libvirt uses migration_host in the "
                 "destination's qemu.conf, or else its host name.",
     TEXT(migration_address)},
    {.name = "migration_tls",
     .default_value = "auto",
     .choices = "auto false true",
     .reloadable = true,
     .safest = "true",
     .shortdesc = "encrypt direct migrations",
     .longdesc =
         "auto: with qemu+ssh, the memory goes through an SSH tunnel; with "
         "qemu+tcp, it is unencrypted; otherwise as true. true: QEMU encrypts "
         "it with TLS, using the certificates that qemu.conf names (by "
         "default in /etc/pki/qemu). false: it is unencrypted. Without a "
         "tunnel it goes to a TCP port from 49152 to 49215. A VM with "
         "image_secret is always encrypted.",
     ENUM(migration_tls, QM_TLS_AUTO, QM_TLS_OFF, QM_TLS_ON)},
    {.name = "migration_channels",
     .default_value = "0",
     .min = 0,
     .max = 64,
     .reloadable = true,
     .shortdesc = "parallel connections of a direct migration",
     .longdesc = "The number of connections over which a direct migration "
                 "sends the memory. With 0, quickmig uses one. With more than "
                 "one, QEMU can crash on the source if the migration fails.",
     NUMBER(migration_channels)},
    {.name = "migration_speed",
     .default_value = "0",
     .min = 0,
     .max = 1000000,
     .reloadable = true,
     .unit = QM_UNIT_MIB_PER_S,
     .shortdesc = "bandwidth limit of a migration in MiB/s",
     .longdesc =
         "Limits how fast a migration copies the memory while the guest runs, "
         "through the vault or directly. 0: no limit. ocf:quickmig:Node has "
         "the same parameter for all of a node's migrations together. Stops "
         "and paused guests are not limited. The limit is raised or lifted if "
         "the migration would otherwise time out or miss downtime_limit.",
     NUMBER(migration_speed)},
    {.name = "compress",
     .default_value = "auto",
     .choices = "auto none lz4 zstd",
     .reloadable = true,
     .shortdesc = "compression of the saved state",
     .longdesc =
         "How to compress the saved state. auto: with zstd, at a level that "
         "follows the speed of the storage and the free CPU time, or not at "
         "all if that is faster. zstd: always, at level 1. lz4: always, with "
         "less CPU time and to a larger size. none: never. With auto or zstd, "
         "a direct migration with several migration_channels uses zstd, too, "
         "if both nodes have libvirt 9.4 or later.",
     ENUM(compress, QM_CODEC_AUTO, QM_CODEC_NONE, QM_CODEC_LZ4, QM_CODEC_ZSTD)},
    {.name = "threads",
     .default_value = "0",
     .min = 0,
     .max = 16,
     .reloadable = true,
     .shortdesc = "number of threads for save and restore",
     .longdesc =
         "The number of threads that copy, compress and encrypt the saved "
         "state. With 0, quickmig uses one per spare CPU, up to 7, or a "
         "single thread on nodes with fewer than four CPUs.",
     NUMBER(threads)},
    {.name = "image_secret",
     .reloadable = true,
     .check = qm__param_check_uuid,
     .salvage = g_strdup,
     .if_invalid = "its memory is neither saved nor migrated",
     .shortdesc = "libvirt secret that encrypts the saved state",
     .longdesc =
         "The UUID of a libvirt secret of at least 32 bytes, with the same "
         "value on all nodes. Without it, the saved state is encrypted for the "
         "nodes' own keys. With it, the UEFI variables and the TPM state are "
         "encrypted too, and any other saved state "
         "is rejected. A node on which the secret is missing, too short "
         "or different cannot save or restore the VM: a stop shuts the guest "
         "down, and an existing saved state is kept. Change this parameter "
         "only while the VM is running; it applies from the next save. Disks "
         "and the domain XML are not encrypted.",
     TEXT(image_secret)},
    {.name = "network_map",
     .reloadable = true,
     .check = qm__param_check_netmap,
     .salvage = qm__param_salvage_netmap,
     .if_invalid = "using only its valid entries",
     .applies = "start or migration",
     .shortdesc = "per-node network names",
     .longdesc =
         "A space-separated list of NODE:NETWORK=NAME entries, for networks "
         "whose name differs between nodes. On NODE, interfaces on the "
         "libvirt network, bridge or host interface NETWORK use NAME instead. "
         "Takes effect at the next start or migration.",
     TEXT(network_map)},
    {.name = "protect_networks",
     .default_value = "true",
     .choices = "false true",
     .reloadable = true,
     .shortdesc = "migrate away from a node whose uplink is down",
     .longdesc =
         "true: if the uplink of one of the VM's networks loses its carrier on "
         "the VM's node, the VM migrates to a node on which all its networks "
         "are connected. It stays if there is no such node. This requires "
         "quickmigd.",
     FLAG(protect_networks)},
    {.name = "on_storage_loss",
     .default_value = "failover",
     .choices = "auto failover wait",
     .reloadable = true,
     .safest = "wait",
     .shortdesc = "what to do if the VM's node loses a disk",
     .longdesc =
         "failover: after reconnect_limit, cold-boot the VM on a node that has "
         "reached its storage for the last minute. If there is none, the guest "
         "waits and keeps its memory. For disk files, the old node is fenced "
         "after its other VMs have migrated. This requires quickmigd. wait: "
         "always wait. auto: power the guest off if an iSCSI disk is lost, and "
         "wait for other disks.",
     ENUM(on_storage_loss, QM_ON_LOSS_AUTO, QM_ON_LOSS_FAILOVER,
          QM_ON_LOSS_WAIT)},
    {.name = "reconnect_limit",
     .default_value = "120",
     .min = 5,
     .max = 3600,
     .reloadable = true,
     .unit = QM_UNIT_SECONDS,
     .shortdesc = "seconds that a disk may be unreachable",
     .longdesc =
         "While a disk is unreachable, the guest's I/O stalls without errors. "
         "After this many seconds, on_storage_loss applies.",
     NUMBER(reconnect_limit_s)},
    {.name = "allow_unfenced",
     .default_value = "false",
     .choices = "false true",
     .reloadable = true,
     .safest = "false",
     .applies = "start or migration",
     .shortdesc = "accept disks without persistent reservations",
     .longdesc =
         "By default, a disk whose iSCSI target does not support SCSI-3 "
         "persistent reservations is refused, because the storage could not "
         "block a failed node's writes. true: accept such disks and rely on "
         "node fencing alone; \"quickmig status\" and \"quickmig doctor\" "
         "warn about this. Disks that support reservations are still "
         "reserved. A vault on a LUN always needs reservations. Takes effect "
         "at the next start or migration.",
     FLAG(allow_unfenced)},
    {.name = "disk_protocol",
     .default_value = "nbd",
     .choices = "nbd vhost-user",
     .reloadable = true,
     .applies = "cold boot",
     .shortdesc = "protocol between QEMU and the gates",
     .longdesc =
         "nbd: QEMU forwards each disk request to the gate. vhost-user: the "
         "gate serves the guest's virtio queues directly from shared guest "
         "memory, which is faster. It applies only to virtio disks without "
         "settings that QEMU implements (an error_policy other than stop, "
         "iotune, encryption and so on); other disks use nbd. "
         "With vhost-user, libvirt cannot take snapshots or backups "
         "of the disk, and \"quickmig unprotect\" "
         "has to reboot the VM. Takes effect at the next cold boot.",
     FLAG(guest_queues)},
    {.name = "reserve_disks",
     .default_value = "true",
     .choices = "false true",
     .reloadable = true,
     .safest = "true",
     .applies = "start or migration",
     .shortdesc = "reserve host-attached LUNs",
     .longdesc =
         "true: block disks that are whole SCSI LUNs (Fibre Channel, SAS or "
         "open-iscsi, with or without multipath) get a persistent reservation "
         "for the node that runs the VM, so that the storage rejects a failed "
         "node's writes. Disks that cannot be reserved (partitions, logical "
         "volumes, LUNs without persistent reservations) rely on node fencing "
         "alone. Takes effect at the next start or migration.",
     FLAG(reserve_disks)},
    {.name = "health_check",
     .default_value = "report",
     .choices = "off report restart",
     .reloadable = true,
     .safest = "report",
     .shortdesc = "health checks of the guest",
     .longdesc =
         "report: the monitor pings the QEMU guest agent and runs "
         "health_command and monitor_scripts about every 20 seconds, and "
         "\"quickmig status\" shows "
         "the result. restart: in addition, restart a guest that fails "
         "health_misses checks in a row, unless its agent has not answered "
         "since it booted. off: the health is unknown, unless the resource has "
         "a monitor operation with OCF_CHECK_LEVEL=10, which checks the guest "
         "and restarts it even if its agent has never answered. If the "
         "parameter is not set, such an operation implies off.",
     ENUM(health_check, QM_CHECK_OFF, QM_CHECK_REPORT, QM_CHECK_RESTART)},
    {.name = "health_misses",
     .default_value = "3",
     .min = 1,
     .max = 1000,
     .reloadable = true,
     .shortdesc = "consecutive failed health checks that count as a failure",
     .longdesc =
         "After this many consecutive failed health checks, the guest is "
         "reported as unresponsive or unhealthy. If it is restarted for that "
         "(see health_check), it is shut down or powered off, not saved, and "
         "booted again. A successful check, a start or a migration resets the "
         "count.",
     NUMBER(health_misses)},
    {.name = "health_timeout",
     .default_value = "5",
     .min = 1,
     .max = 600,
     .reloadable = true,
     .unit = QM_UNIT_SECONDS,
     .shortdesc = "timeout of one health check in seconds",
     .longdesc =
         "How many seconds the guest has to pass a health check, including "
         "health_command and monitor_scripts. The monitor operation's timeout "
         "must be at least 10 "
         "seconds longer.",
     NUMBER(health_timeout_s)},
    {.name = "health_grace",
     .default_value = "300",
     .min = 0,
     .max = 86400,
     .reloadable = true,
     .unit = QM_UNIT_SECONDS,
     .shortdesc = "grace period for a booting guest in seconds",
     .longdesc =
         "A booting guest cannot respond yet. Failed health checks are "
         "therefore ignored until the first successful one, or until this "
         "many seconds have passed since the first check after a start or "
         "migration. With health_check=restart, a guest that has stopped its "
         "agent, as it does to reboot, also gets this much time.",
     NUMBER(health_grace_s)},
    {.name = "health_command",
     .reloadable = true,
     .check = qm__param_check_command,
     .if_invalid = "checking only the guest agent",
     .shortdesc = "health check command to run in the guest",
     .longdesc =
         "The path and arguments of a program in the guest. Quotes group "
         "words, but no shell is involved. Each health check runs it through "
         "the guest agent, which must allow guest-exec, and succeeds if it "
         "exits with status 0 within health_timeout. A program that takes "
         "longer is not killed, so it should limit its own run time.",
     TEXT(health_command)},
    {.name = "monitor_scripts",
     .reloadable = true,
     .check = qm__param_check_paths,
     .if_invalid = "they are not run",
     .shortdesc = "health check programs to run on the host",
     .longdesc =
         "Space-separated absolute paths of programs on the VM's node. Each "
         "health check (see health_check) runs them as root, with DOMAIN_NAME "
         "and OCF_RESOURCE_INSTANCE set, and succeeds if all exit with status "
         "0 within health_timeout. The guest agent is then needed only for "
         "health_command. A program is not run if it is on a shared file "
         "system, or if anyone but root can change it or a directory above "
         "it. That, a missing program and exit status 126 or 127 are logged, "
         "and do not count against the guest.",
     TEXT(monitor_scripts)},
};

const qm_parameter *
qm__parameters(size_t *ret_count)
{
    *ret_count = G_N_ELEMENTS(parameters);
    return parameters;
}

const qm_parameter *
qm__parameter_find(const char *name)
{
    for (size_t i = 0; i < G_N_ELEMENTS(parameters); i++)
        if (strcmp(parameters[i].name, name) == 0)
            return &parameters[i];
    return NULL;
}
