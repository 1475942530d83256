/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The resource's parameters, as one table.
 */
#include "config.h"
#include <stdlib.h>
#include <string.h>
#include "agent.h"
#include "domain/netmap.h"

static unsigned
to_number(const char *value)
{
    return (unsigned) strtoul(value, NULL, 10); /* checked before */
}

static void
set_vault(qm_params *p, const char *value)
{
    p->vault = value;
}

static void
set_hypervisor(qm_params *p, const char *value)
{
    p->hypervisor = value;
}

static void
set_stop_action(qm_params *p, const char *value)
{
    p->stop_action = strcmp(value, "shutdown") == 0   ? QM_STOP_SHUTDOWN
                     : strcmp(value, "poweroff") == 0 ? QM_STOP_POWEROFF
                                                      : QM_STOP_SAVE;
}

static void
set_on_restore_failure(qm_params *p, const char *value)
{
    p->on_restore_failure =
        strcmp(value, "block") == 0 ? QM_FAILURE_BLOCK : QM_FAILURE_BOOT;
}

static void
set_restore_attempts(qm_params *p, const char *value)
{
    p->restore_attempts = to_number(value);
}

static void
set_shutdown_timeout(qm_params *p, const char *value)
{
    p->shutdown_timeout_s = to_number(value);
}

static void
set_compress(qm_params *p, const char *value)
{
    p->compress = strcmp(value, "lz4") == 0    ? QM_CODEC_LZ4
                  : strcmp(value, "none") == 0 ? QM_CODEC_NONE
                                               : QM_CODEC_AUTO;
}

static void
set_threads(qm_params *p, const char *value)
{
    p->threads = to_number(value);
}

static void
set_reconnect_limit(qm_params *p, const char *value)
{
    p->reconnect_limit_s = to_number(value);
}

static void
set_allow_unfenced(qm_params *p, const char *value)
{
    p->allow_unfenced = strcmp(value, "true") == 0;
}

static void
set_disk_protocol(qm_params *p, const char *value)
{
    p->guest_queues = strcmp(value, "vhost-user") == 0;
}

static void
set_reserve_disks(qm_params *p, const char *value)
{
    p->reserve_disks = strcmp(value, "true") == 0;
}

static void
set_on_lost_snapshot(qm_params *p, const char *value)
{
    p->on_lost_snapshot =
        strcmp(value, "boot") == 0 ? QM_FAILURE_BOOT : QM_FAILURE_BLOCK;
}

/* quickmigd reads it by itself, when it hears that a guest has shut down. */
static void
set_on_guest_shutdown(qm_params *p, const char *value)
{
}

static void
set_mode(qm_params *p, const char *value)
{
    p->mode = strcmp(value, "quick") == 0  ? QM_MODE_QUICK
              : strcmp(value, "live") == 0 ? QM_MODE_LIVE
                                           : QM_MODE_AUTO;
}

static void
set_downtime_limit(qm_params *p, const char *value)
{
    p->downtime_limit_ms = to_number(value);
}

static void
set_image_secret(qm_params *p, const char *value)
{
    p->image_secret = value;
}

static void
set_network_map(qm_params *p, const char *value)
{
    p->network_map = value;
}

static void
set_protect_networks(qm_params *p, const char *value)
{
    p->protect_networks = strcmp(value, "true") == 0;
}

static void
set_on_guest_crash(qm_params *p, const char *value)
{
    p->on_guest_crash = strcmp(value, "preserve") == 0 ? QM_ON_CRASH_PRESERVE
                        : strcmp(value, "ignore") == 0 ? QM_ON_CRASH_IGNORE
                                                       : QM_ON_CRASH_RESTART;
}

static void
set_health_check(qm_params *p, const char *value)
{
    p->health_check = strcmp(value, "report") == 0    ? QM_CHECK_REPORT
                      : strcmp(value, "restart") == 0 ? QM_CHECK_RESTART
                                                      : QM_CHECK_OFF;
}

static void
set_health_misses(qm_params *p, const char *value)
{
    p->health_misses = to_number(value);
}

static void
set_health_timeout(qm_params *p, const char *value)
{
    p->health_timeout_s = to_number(value);
}

static void
set_health_grace(qm_params *p, const char *value)
{
    p->health_grace_s = to_number(value);
}

static void
set_health_command(qm_params *p, const char *value)
{
    p->health_command = value;
}

static bool
check_network_map(const char *value, GError **error)
{
    g_autoptr(qm_netmap) map = NULL;

    return qm__netmap_parse(value, &map, error);
}

static const qm_parameter parameters[] = {
    {.name = "vault",
     .type = "string",
     .required = true,
     .unique = true,
     .shortdesc = "location of the VM's vault",
     .longdesc =
         "The VM's vault, created by \"quickmig protect\" or \"quickmig vault "
         "create\". It is an iSCSI LUN "
         "(iscsi://[user@]portal[:port]/iqn/lun[?secret=NAME]), a LUN that is "
         "attached to every node (/dev/disk/by-id/NAME), or a directory on a "
         "shared file system. The CHAP password is the libvirt secret whose "
         "UUID or usage is NAME, by default the iscsi secret whose usage is "
         "the iSCSI target's IQN.",
     .set = set_vault},
    {.name = "hypervisor",
     .type = "string",
     .default_value = "qemu:///system",
     .shortdesc = "libvirt connection URI",
     .longdesc = "The libvirt connection URI of the hypervisor on each node.",
     .set = set_hypervisor},
    {.name = "stop_action",
     .type = "select",
     .default_value = "save",
     .choices = "save shutdown poweroff",
     .reloadable = true,
     .shortdesc = "how the VM is stopped",
     .longdesc =
         "save: save the VM's memory to the vault; the next start resumes it "
         "on any node. shutdown: shut the guest down cleanly, and power it "
         "off after shutdown_timeout. poweroff: power it off immediately. If "
         "a save would exceed the stop timeout, the guest is shut down "
         "instead, and this is logged.",
     .set = set_stop_action},
    {.name = "on_restore_failure",
     .type = "select",
     .default_value = "boot",
     .choices = "boot block",
     .reloadable = true,
     .shortdesc = "what to do if the saved state cannot be restored",
     .longdesc =
         "Applies if the saved state is damaged, or if QEMU has failed to "
         "load it restore_attempts times. boot: discard it and cold-boot the "
         "VM. block: do not start the VM until you fix the cause or run "
         "\"quickmig discard\". If a node merely lacks something that the VM "
         "needs, the saved state is always kept and the next node is tried.",
     .set = set_on_restore_failure},
    {.name = "restore_attempts",
     .type = "integer",
     .default_value = "2",
     .min = 1,
     .max = 100,
     .reloadable = true,
     .shortdesc = "failed restores before on_restore_failure applies",
     .longdesc =
         "How many times QEMU may fail to load the saved state, counted "
         "across all nodes, before on_restore_failure applies.",
     .set = set_restore_attempts},
    {.name = "on_lost_snapshot",
     .type = "select",
     .default_value = "block",
     .choices = "block boot",
     .reloadable = true,
     .shortdesc = "what to do if an external snapshot is unavailable",
     .longdesc =
         "After an external snapshot, the guest writes to an overlay file, "
         "which often exists on one host only. This parameter applies if that "
         "host fails. block: do not start the VM on outdated disks; wait for "
         "the host, or for \"quickmig vault edit VM --old-disks\". boot: "
         "cold-boot the VM from the disks in its domain XML, losing "
         "everything written since the snapshot.",
     .set = set_on_lost_snapshot},
    {.name = "on_guest_shutdown",
     .type = "select",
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
     .set = set_on_guest_shutdown},
    {.name = "on_guest_crash",
     .type = "select",
     .default_value = "restart",
     .choices = "restart preserve ignore",
     .reloadable = true,
     .shortdesc = "what to do if the guest has crashed",
     .longdesc =
         "Applies to a guest that cannot continue although its QEMU still "
         "runs: its kernel has panicked or halted, its watchdog has paused "
         "it, or QEMU has stopped it on an internal error. restart: the "
         "monitor fails, and the VM is powered off and booted again. "
         "preserve: report the crash, and keep the VM as it is for debugging. "
         "In both cases its memory is never saved or migrated, and a core dump "
         "in progress is waited for. ignore: do not check for crashes.",
     .set = set_on_guest_crash},
    {.name = "shutdown_timeout",
     .type = "integer",
     .default_value = "0",
     .min = 0,
     .max = 3600,
     .reloadable = true,
     .shortdesc = "seconds to wait for a guest to shut down",
     .longdesc =
         "How many seconds to wait for the guest to shut down before powering "
         "it off. With 0, the limit is the stop timeout, or 60 seconds for a "
         "guest that has failed its health checks. Raise the stop timeout for "
         "guests that install updates at shutdown, which can take many "
         "minutes. A save that is much slower than expected is aborted early "
         "enough to leave this much time for a shutdown, up to half of the "
         "stop timeout.",
     .set = set_shutdown_timeout},
    {.name = "mode",
     .type = "select",
     .default_value = "auto",
     .choices = "auto quick live",
     .reloadable = true,
     .shortdesc = "migration mode",
     .longdesc =
         "live: live migration through the vault. Memory is copied while the "
         "guest runs, changed pages are copied again until few remain, and "
         "the guest is paused only for those. quick: memory is copied once "
         "while the guest runs, and the guest is then paused while all "
         "changed pages are copied. This takes a bounded time and transfers "
         "at most twice the memory size, but the downtime can be longer. "
         "auto: live if QEMU can do it safely and the vault is large enough "
         "(see quickmig-vault(5)), otherwise quick. If live migration is not "
         "possible, quick mode is used and the reason is logged.",
     .set = set_mode},
    {.name = "downtime_limit",
     .type = "integer",
     .default_value = "300",
     .min = 1,
     .max = 60000,
     .reloadable = true,
     .shortdesc = "maximum live migration downtime in milliseconds",
     .longdesc =
         "The maximum downtime of a live migration, in milliseconds. A "
         "migration starts with a goal of 20 ms, and raises it up to this "
         "limit if the guest dirties memory as fast as it can be copied. If "
         "the migration still does not converge, the guest is paused for the "
         "rest of the copy, which exceeds the limit.",
     .set = set_downtime_limit},
    {.name = "compress",
     .type = "select",
     .default_value = "auto",
     .choices = "auto none lz4",
     .reloadable = true,
     .shortdesc = "compression of the saved state",
     .longdesc =
         "Whether to compress the saved state. auto: each save measures "
         "whether LZ4 makes it faster, and logs the decision. lz4: always "
         "compress. none: never compress.",
     .set = set_compress},
    {.name = "threads",
     .type = "integer",
     .default_value = "0",
     .min = 0,
     .max = 16,
     .reloadable = true,
     .shortdesc = "number of threads for save and restore",
     .longdesc =
         "The number of threads that copy, compress and encrypt the saved "
         "state. With 0, quickmig uses one per spare CPU, up to 7, or a "
         "single thread on nodes with fewer than four CPUs.",
     .set = set_threads},
    {.name = "image_secret",
     .type = "uuid",
     .reloadable = true,
     .shortdesc = "libvirt secret that encrypts the saved state",
     .longdesc =
         "The UUID of a libvirt secret of at least 32 bytes, with the same "
         "value on all nodes. It encrypts the saved state, the UEFI variables "
         "and the TPM state with AES-256-GCM, and an unencrypted saved state "
         "is then rejected. A node on which the secret is missing, too short "
         "or different cannot save or restore the VM: a stop shuts the guest "
         "down, and an existing saved state is kept. Change this parameter "
         "only while the VM is running; it applies from the next save. Disks "
         "and the domain XML are not encrypted.",
     .set = set_image_secret},
    {.name = "network_map",
     .type = "string",
     .reloadable = true,
     .check = check_network_map,
     .shortdesc = "per-node network names",
     .longdesc =
         "A space-separated list of NODE:NETWORK=NAME entries, for networks "
         "whose name differs between nodes. On NODE, interfaces on the "
         "libvirt network, bridge or host interface NETWORK use NAME instead. "
         "Takes effect at the next start or migration.",
     .set = set_network_map},
    {.name = "protect_networks",
     .type = "select",
     .default_value = "false",
     .choices = "false true",
     .reloadable = true,
     .shortdesc = "migrate away from a node whose uplink is down",
     .longdesc =
         "true: if the uplink of one of the VM's networks loses its carrier on "
         "the VM's node, the VM migrates to a node on which all its networks "
         "are connected. It stays if there is no such node. This requires "
         "quickmigd. \"quickmig protect\" sets it to true.",
     .set = set_protect_networks},
    {.name = "reconnect_limit",
     .type = "integer",
     .default_value = "120",
     .min = 5,
     .max = 3600,
     .reloadable = true,
     .shortdesc = "seconds that a disk may be unreachable",
     .longdesc =
         "While an iSCSI disk is unreachable, the guest's I/O stalls without "
         "errors. After this many seconds the guest is powered off, so that "
         "it can be recovered on another node. Takes effect at the next start "
         "or migration.",
     .set = set_reconnect_limit},
    {.name = "allow_unfenced",
     .type = "select",
     .default_value = "false",
     .choices = "false true",
     .reloadable = true,
     .shortdesc = "accept disks without persistent reservations",
     .longdesc =
         "By default, a disk whose iSCSI target does not support SCSI-3 "
         "persistent reservations is refused, because the storage could not "
         "block a failed node's writes. true: accept such disks and rely on "
         "node fencing alone; \"quickmig status\" and \"quickmig doctor\" "
         "warn about this. Disks that support reservations are still "
         "reserved. A vault on a LUN always needs reservations. Takes effect "
         "at the next start or migration.",
     .set = set_allow_unfenced},
    {.name = "disk_protocol",
     .type = "select",
     .default_value = "nbd",
     .choices = "nbd vhost-user",
     .reloadable = true,
     .shortdesc = "protocol between QEMU and the gates",
     .longdesc =
         "nbd: QEMU forwards each disk request to the gate. vhost-user: the "
         "gate serves the guest's virtio queues directly from shared guest "
         "memory, which is faster. It applies only to virtio disks without "
         "settings that QEMU implements (an error_policy other than stop, "
         "iotune, encryption and so on); other disks use nbd. So does the "
         "whole VM while any online node runs a quickmig without vhost-user "
         "support. With vhost-user, libvirt cannot take snapshots or backups "
         "of the disk, storage errors reach the guest instead of pausing it "
         "(if the storage is full, its I/O waits), and \"quickmig unprotect\" "
         "has to reboot the VM. Takes effect at the next cold boot.",
     .set = set_disk_protocol},
    {.name = "reserve_disks",
     .type = "select",
     .default_value = "false",
     .choices = "false true",
     .reloadable = true,
     .shortdesc = "reserve host-attached LUNs",
     .longdesc =
         "true: block disks that are whole SCSI LUNs (Fibre Channel, SAS or "
         "open-iscsi, with or without multipath) get a persistent reservation "
         "for the node that runs the VM, so that the storage rejects a failed "
         "node's writes. Disks that cannot be reserved (partitions, logical "
         "volumes, LUNs without persistent reservations) rely on node fencing "
         "alone. All nodes must run a quickmig version that supports this "
         "parameter. Takes effect at the next start or migration.",
     .set = set_reserve_disks},
    {.name = "health_check",
     .type = "select",
     .default_value = "off",
     .choices = "off report restart",
     .reloadable = true,
     .shortdesc = "health checks through the guest agent",
     .longdesc =
         "report: the monitor pings the QEMU guest agent and runs "
         "health_command about every 20 seconds, and \"quickmig status\" shows "
         "the result. restart: in addition, restart a guest that fails "
         "health_misses checks in a row, unless its agent has not answered "
         "since it booted. off: the health is unknown, unless the resource has "
         "a monitor operation with OCF_CHECK_LEVEL=10, which checks the guest "
         "and restarts it even if its agent has never answered. \"quickmig "
         "protect\" sets report for a VM with a guest agent channel.",
     .set = set_health_check},
    {.name = "health_misses",
     .type = "integer",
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
     .set = set_health_misses},
    {.name = "health_timeout",
     .type = "integer",
     .default_value = "5",
     .min = 1,
     .max = 600,
     .reloadable = true,
     .shortdesc = "timeout of one health check in seconds",
     .longdesc =
         "How many seconds the guest has to pass a health check, including "
         "health_command. The monitor operation's timeout must be at least 10 "
         "seconds longer.",
     .set = set_health_timeout},
    {.name = "health_grace",
     .type = "integer",
     .default_value = "300",
     .min = 0,
     .max = 86400,
     .reloadable = true,
     .shortdesc = "grace period for a booting guest in seconds",
     .longdesc =
         "A booting guest cannot respond yet. Failed health checks are "
         "therefore ignored until the first successful one, or until this "
         "many seconds have passed since the first check after a start or "
         "migration. With health_check=restart, a guest that has stopped its "
         "agent, as it does to reboot, also gets this much time.",
     .set = set_health_grace},
    {.name = "health_command",
     .type = "string",
     .reloadable = true,
     .shortdesc = "health check command to run in the guest",
     .longdesc =
         "The path and arguments of a program in the guest. Quotes group "
         "words, but no shell is involved. Each health check runs it through "
         "the guest agent, which must allow guest-exec, and succeeds if it "
         "exits with status 0 within health_timeout. A program that takes "
         "longer is not killed, so it should limit its own run time.",
     .set = set_health_command},
};

const qm_parameter *
qm__parameters(size_t *ret_count)
{
    *ret_count = G_N_ELEMENTS(parameters);
    return parameters;
}
