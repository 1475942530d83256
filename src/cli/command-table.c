/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The commands and their options.  This drives parsing, --help and completion.
 */
#include "config.h"
#include "cli.h"
#include "cmd-vm.h"
#include "ops/data/snapshot.h"
#include "ops/vm/power.h"
#include "cmd-events.h"
#include "shared-options.h"

const cli_command cli_commands[] = {
    {"vault create", "VAULT --xml FILE",
     "Create a vault for a VM, with its domain XML",
     "Checks the XML, the vault's size against the VM's memory, and that the\n"
     "disks' LUNs support reservations. Then formats the vault, and prints\n"
     "the crm and pcs commands that create the cluster resource. Changes\n"
     "nothing if a check fails.",
     1, 1,
     CLI_OPTIONS(
         CLI_OPT_XML_FILE,
         CLI_FLAG("force", force,
                  "overwrite an old vault (its VM must be off) or other data"),
         NO_CHECK, SECRETS, CLI_OPT_TIMEOUT, UNFENCED, CLI_OPT_JSON),
     .handler = cli_vault_create},
    {"vault rebuild", "VM", "Recreate a lost or rolled-back vault",
     "Uses a node's copy of the VM's definition, or --xml. A running guest is\n"
     "not touched. A stopped VM's saved memory is lost.",
     1, 1,
     CLI_OPTIONS(CLI_OPT_XML_FILE, NO_CHECK, SECRETS, CLI_OPT_TIMEOUT, FORCE,
                 CLI_OPT_JSON),
     .handler = cli_vault_rebuild},
    {"vault show", "VM", "Show a vault's contents", NULL, 1, 1,
     CLI_OPTIONS(CLI_FLAG("xml", show_xml, "print only the domain XML"),
                 SECRETS, CLI_OPT_TIMEOUT, CLI_OPT_JSON),
     .handler = cli_vault_show},
    {"vault edit", "VM", "Change what a vault records about its VM",
     "Without options, the same as quickmig edit. Use --old-disks if a\n"
     "snapshot with newer data is lost, and --noted-disks if quickmig cannot\n"
     "determine whether a snapshot was merged, and it was not.",
     1, 1,
     CLI_OPTIONS(
         CLI_OPT_XML_FILE, NO_CHECK, SECRETS, CLI_OPT_TIMEOUT,
         CLI_FLAG("new-disks", new_disks,
                  "accept different LUNs at the disks' addresses"),
         CLI_FLAG("old-disks", old_disks,
                  "discard the data that was written to a snapshot"),
         CLI_FLAG("noted-disks", noted_disks,
                  "confirm that the disks are as the vault recorded them"),
         CLI_FLAG("from-running", from_running,
                  "keep the running guest's device changes"),
         CLI_FLAG("new-firmware", new_firmware,
                  "discard the stored UEFI variables and TPM state"),
         CLI_OPT_YES, CLI_OPT_JSON),
     .handler = cli_vault_edit},
    {"vault set-cpu", "VM --baseline",
     "Give a VM the best CPU model that all nodes support",
     "Sets the CPU model in the VM's domain XML, and keeps topology, NUMA\n"
     "and cache settings. It takes effect at the VM's next cold boot.",
     1, 1,
     CLI_OPTIONS(SECRETS, CLI_OPT_TIMEOUT,
                 CLI_FLAG("baseline", baseline,
                          "use the CPU model that all nodes support"),
                 CLI_FLAG("force", force, "ignore nodes whose CPU is unknown"),
                 CLI_OPT_JSON),
     .handler = cli_vault_set_cpu},
    {"vault move", "VM", "Move a VM's vault to other storage",
     "The VM must run or be off; the guest keeps running.\n"
     "Pacemaker does not manage it meanwhile. After an interruption,\n"
     "quickmigd or a repeated command finishes it.",
     1, 1,
     CLI_OPTIONS(CLI_TEXT("pool", pool, "POOL", "the vault pool to move it to"),
                 CLI_TEXT("vault", vault, "VAULT", "the new address instead"),
                 CLI_FLAG("force", force, "overwrite other data there"),
                 CLI_OPT_TIMEOUT, CLI_OPT_JSON),
     .handler = cli_vault_move},
    {"pool add", "NAME ADDRESS", "Add a place for the vaults of all VMs",
     "ADDRESS is a directory that all nodes share, or a Ceph pool:\n"
     "ceph://USER@MONITOR,.../POOL. Every node tests that it can write there,\n"
     "and that locking works. Repeat the command to test a pool again.",
     2, 2,
     CLI_OPTIONS(CLI_FLAG("force", force, "skip nodes that cannot be asked"),
                 CLI_OPT_TIMEOUT, CLI_OPT_JSON),
     .handler = cli_pool_add},
    {"pool list", "", "Show the vault pools",
     "Shows their free space, whether a drain and a cluster shutdown would\n"
     "fit, and the vaults that have no resource.",
     0, 0, CLI_OPTIONS(CLI_OPT_TIMEOUT, CLI_OPT_JSON),
     .handler = cli_pool_list},
    {"pool remove", "NAME", "Remove an unused vault pool",
     "Its storage is not changed.", 1, 1,
     CLI_OPTIONS(CLI_OPT_TIMEOUT, CLI_OPT_JSON), .handler = cli_pool_remove},
    {"pool recover", "[NAME]", "Recreate lost resources from a pool's vaults",
     "For use after the loss of the CIB. VMs that were running or saved are\n"
     "started; a guest that is still running is not disturbed.",
     0, 1, CLI_OPTIONS(DRY_RUN, CLI_OPT_MOVE_TIMEOUT, CLI_OPT_JSON),
     .handler = cli_pool_recover},
    {"status", "[VM]...", "Show the state of the cluster and its VMs",
     "On a terminal it shows the cluster's condition and the main columns.\n"
     "With --wide, it prints one table with all columns. Exit\n"
     "code 1: a vault could not be read.",
     0, G_MAXUINT,
     CLI_OPTIONS(
         CLI_TEXT("vault", vault, "VAULT",
                  "show this vault instead of the cluster's resources"),
         CLI_FLAG("wide", wide, "print all columns, also on a terminal"),
         SECRETS, CLI_OPT_TIMEOUT, CLI_OPT_WATCH, CLI_OPT_JSON),
     .handler = cli_status},
    {"history", "[VM]", "Show what happened to a VM, or to all",
     "Without VM: all VMs of the cluster, in chronological order. Exit code\n"
     "1: a vault could not be read.",
     0, 1,
     CLI_OPTIONS(CLI_OPTION("limit", 'n', INT, limit, "N",
                            "print only the last N entries"),
                 SECRETS, CLI_OPT_TIMEOUT, CLI_OPT_JSON),
     .handler = cli_history},
    {"events", "[NAME]...", "Show what has happened in the cluster",
     "NAME selects a VM, node or user. Every node has all events.", 0,
     G_MAXUINT,
     CLI_OPTIONS(CLI_TEXT("since", since, "TIME",
                          "such as 2h, 7d or \"2027-01-31 03:00\""),
                 CLI_OPTION("follow", 'f', NONE, watch, NULL,
                            "keep printing new events"),
                 CLI_OPT_JSON),
     .handler = cli_events},
    {"incidents", "", "Summarize failures and their recovery", NULL, 0, 0,
     CLI_OPTIONS(
         CLI_OPTION("all", 'a', NONE, all, NULL, "also the acknowledged ones"),
         CLI_OPT_WATCH, CLI_OPT_JSON),
     .handler = cli_incidents},
    {"acknowledge", "[ID]...", "Hide incidents from status, on all nodes",
     "The default is all. An incident returns if it gets a new problem.", 0,
     G_MAXUINT, CLI_OPTIONS(CLI_OPT_JSON), .handler = cli_acknowledge},
    {"notify add", "URL", "Send incidents by mail or to a webhook",
     "URL is mailto:ADDRESS, or an http or https URL, such as a webhook of\n"
     "Slack or Mattermost. Use - to read one with a token from standard input.",
     1, 1,
     CLI_OPTIONS(
         CLI_FLAG("heartbeat", heartbeat, "instead, call URL every minute"),
         CLI_OPT_TIMEOUT, CLI_OPT_JSON),
     .handler = cli_notify_add},
    {"notify list", "", "Show who is notified", NULL, 0, 0,
     CLI_OPTIONS(CLI_OPT_JSON), .handler = cli_notify_list},
    {"notify remove", "ID", "Remove a receiver, by its ID or URL", NULL, 1, 1,
     CLI_OPTIONS(CLI_OPT_TIMEOUT, CLI_OPT_JSON), .handler = cli_notify_remove},
    {"notify test", "[ID]", "Send a test message from this node", NULL, 0, 1,
     CLI_OPTIONS(CLI_OPT_TIMEOUT, CLI_OPT_JSON), .handler = cli_notify_test},
    {"start", "VM", "Start a VM",
     "Pacemaker starts it, and it resumes from its saved memory if it has\n"
     "any. Waits until it runs. Exit code 4: no node could start it.",
     1, 1,
     CLI_OPTIONS(SECRETS, CLI_OPT_MOVE_TIMEOUT, OVERRIDE, DRY_RUN,
                 CLI_OPT_JSON),
     .handler = cli_power, .action = QM_POWER_START},
    {"stop", "VM", "Stop a VM until it is started again",
     "Pacemaker stops it. By default its memory is saved if all its disks\n"
     "are files; otherwise the guest is shut down. Waits until it is stopped.\n"
     "Before you change or restore its disks, use shutdown or poweroff.",
     1, 1,
     CLI_OPTIONS(SECRETS, CLI_OPT_MOVE_TIMEOUT, OVERRIDE, DRY_RUN,
                 CLI_OPT_JSON),
     .handler = cli_power, .action = QM_POWER_STOP},
    {"shutdown", "VM", "Shut a VM's guest down and leave it off",
     "Works through Pacemaker, from any node. A saved or paused guest is\n"
     "resumed first. One that does not shut down in time is powered off,\n"
     "with a warning. The next start is a cold boot.",
     1, 1,
     CLI_OPTIONS(SECRETS, CLI_OPT_MOVE_TIMEOUT, OVERRIDE, DRY_RUN,
                 CLI_OPT_JSON),
     .handler = cli_power, .action = QM_POWER_SHUTDOWN},
    {"poweroff", "VM", "Power a VM off at once and leave it off",
     "Like pulling the plug: the guest is not notified, and saved memory is\n"
     "discarded. Works through Pacemaker, from any node.",
     1, 1,
     CLI_OPTIONS(SECRETS, CLI_OPT_MOVE_TIMEOUT, OVERRIDE, DRY_RUN,
                 CLI_OPT_JSON),
     .handler = cli_power, .action = QM_POWER_POWEROFF},
    {"reboot", "VM", "Shut a VM's guest down and boot it on the same node",
     "Works through Pacemaker, from any node, and applies changes of the\n"
     "domain XML. A guest that does not shut down in time is powered off.",
     1, 1,
     CLI_OPTIONS(SECRETS, CLI_OPT_MOVE_TIMEOUT, OVERRIDE, DRY_RUN,
                 CLI_OPT_JSON),
     .handler = cli_power, .action = QM_POWER_REBOOT},
    {"move", "VM [NODE]", "Migrate a running VM to another node",
     "Pre-copies the guest's memory while it runs, then asks Pacemaker for\n"
     "the migration. The default NODE is the one with most free capacity. On\n"
     "a terminal it shows the plan and asks first. Ctrl-C cancels the\n"
     "migration: the guest keeps running on the source. Exit code 4: refused,\n"
     "for example because another resource would stop.",
     1, 2,
     CLI_OPTIONS(SECRETS, CLI_OPT_MOVE_TIMEOUT, CLI_OPT_YES, CLI_OPT_MODE,
                 CLI_FLAG("no-precopy", no_precopy,
                          "call Pacemaker without copying memory first"),
                 BANDWIDTH, OVERRIDE, CLI_OPT_JSON),
     .handler = cli_move_vm},
    {"hosts", "[VM]", "Show the nodes, and how well they suit a VM",
     "Stars and rating: the node's free capacity with the VM on it. MAY RUN:\n"
     "yes if the VM can migrate and fail over there, or why not. The first\n"
     "choice is the default destination of a migration.",
     0, 1, CLI_OPTIONS(SECRETS, CLI_OPT_TIMEOUT, CLI_OPT_JSON),
     .handler = cli_hosts},
    {"verify", "[VM]...", "Rehearse the failover of VMs on the other nodes",
     "Each node builds the VM, paused and under another name, and reads its\n"
     "disks and vault. The VM keeps running. The default is all VMs.\n"
     "Exit code 1: a rehearsal failed or was inconclusive.",
     0, G_MAXUINT,
     CLI_OPTIONS(CLI_TEXT("node", node, "NODE", "rehearse only on NODE"),
                 SECRETS, CLI_OPT_TIMEOUT, CLI_OPT_JSON),
     .handler = cli_verify},
    {"plan", "VM [NODE]", "Check a migration and estimate its downtime",
     "Changes nothing. The default NODE is the one with most free capacity.\n"
     "Exit code 4: the VM cannot migrate there now.",
     1, 2, CLI_OPTIONS(SECRETS, CLI_OPT_TIMEOUT, SCRIPT, CLI_OPT_JSON),
     .handler = cli_plan},
    {"show", "VM", "Show a VM's hardware, usage and placement policy", NULL, 1,
     1, CLI_OPTIONS(SECRETS, CLI_OPT_TIMEOUT, CLI_OPT_JSON),
     .handler = cli_show},
    {"set", "VM [NAME=VALUE]...",
     "Set a VM's parameters, placement or start order",
     "Validates resource parameters, such as downtime_limit=500ms, and "
     "applies\n"
     "them without a restart. After --priority, --home or --apart, Pacemaker\n"
     "migrates VMs as needed. An empty value removes a setting. Exit code 4:\n"
     "refused, for example because a resource would stop or restart.",
     1, G_MAXUINT,
     CLI_OPTIONS(
         CLI_FLAG("list", list, "print all parameters and their values"),
         DRY_RUN,
         CLI_TEXT("priority", priority, "N",
                  "higher ones run first if capacity is short"),
         CLI_TEXT("home", home, "NODE", "the node to run on and return to"),
         CLI_TEXT("apart", apart, "VMS",
                  "the VMs to avoid, separated by commas"),
         CLI_TEXT("after", after, "VMS",
                  "the VMs that start first, separated by commas"),
         SECRETS, CLI_OPT_TIMEOUT, OVERRIDE, CLI_OPT_JSON),
     .handler = cli_set_any},
    {"edit", "VM", "Change a VM's domain XML",
     "Opens $VISUAL or $EDITOR, or reads the XML from --xml. A change takes\n"
     "effect at the VM's next cold boot.",
     1, 1,
     CLI_OPTIONS(CLI_OPT_XML_FILE, NO_CHECK, SECRETS, CLI_OPT_TIMEOUT,
                 CLI_OPT_JSON),
     .handler = cli_vault_edit},
    {"uri", "VM", "Print the libvirt URI of the node that has a VM",
     "For virsh, virt-viewer and backup programs. A VM that is off is defined\n"
     "on one node. Exit code 4: the VM is saved, or is being migrated.",
     1, 1,
     CLI_OPTIONS(CLI_TEXT("transport", transport, "NAME",
                          "libvirt transport, such as tls (default: ssh)"),
                 SECRETS, CLI_OPT_TIMEOUT, CLI_OPT_JSON),
     .handler = cli_uri},
    {"console", "VM", "Open a VM's serial console",
     "Reconnects after a migration, reboot or failover. Ctrl-] ends it.", 1, 1,
     CLI_OPTIONS(
         CLI_FLAG("force", force, "take the console from another client"),
         SECRETS, CLI_OPT_TIMEOUT),
     .handler = cli_console},
    {"attach", "VM --disk ADDRESS", "Add a disk to a VM, also while it runs",
     "Adds it to the VM's domain XML, and hot-plugs it. A LUN gets a gate.\n"
     "Describe other storage, such as Ceph RBD, with --xml.",
     1, 1,
     CLI_OPTIONS(SECRETS, CLI_OPT_TIMEOUT, UNFENCED, NEW_STORAGE,
                 CLI_TEXT("disk", disk, "ADDRESS",
                          "iscsi://host/iqn/lun, a file or a device"),
                 CLI_TEXT("size", size, "SIZE",
                          "create the file with this size, such as 20G"),
                 CLI_OPT_JSON),
     .handler = cli_attach},
    {"detach", "VM DISK", "Remove a disk from a VM, also while it runs",
     "DISK is its name in the domain XML, such as vdb. Unmount it in the\n"
     "guest first. Its data is kept, and a LUN's reservation is released.",
     2, 2, CLI_OPTIONS(SECRETS, CLI_OPT_TIMEOUT, CLI_OPT_JSON),
     .handler = cli_detach},
    {"resize", "VM DISK [SIZE]", "Grow a disk, also while the VM runs",
     "An image grows to SIZE (20G), or by it (+5G). Enlarge a LUN or device\n"
     "on the storage first; SIZE then only checks that. With libvirt older\n"
     "than 9.1, the guest is paused briefly for a LUN.",
     2, 3, CLI_OPTIONS(SECRETS, CLI_OPT_TIMEOUT, CLI_OPT_JSON),
     .handler = cli_resize},
    {"move-disk", "VM DISK [ADDRESS]", "Move a VM's disk to other storage",
     "ADDRESS is a new file or iscsi://host/iqn/lun. Describe other storage,\n"
     "such as Ceph RBD, with --xml. The guest is paused briefly at the end,\n"
     "and the old disk is kept. Ctrl-C or quickmig cancel cancels the copy.",
     2, 3,
     CLI_OPTIONS(SECRETS, CLI_OPT_TIMEOUT, UNFENCED, NEW_STORAGE, CLI_OPT_JSON),
     .handler = cli_move_disk},
    {"snapshot create", "VM [NAME]", "Take a snapshot",
     "It is internal, with a running guest's memory, if the VM has qcow2\n"
     "disks and no UEFI. Otherwise it is external: disks only, quiesced by\n"
     "the guest agent. NAME defaults to the time.",
     1, 2,
     CLI_OPTIONS(
         CLI_TEXT("description", description, "TEXT", "shown in the list"),
         CLI_FLAG("no-memory", no_memory,
                  "disks only: pause the guest only briefly"),
         CLI_OPT_TIMEOUT, CLI_OPT_JSON),
     .handler = cli_snapshot, .action = QM_SNAPSHOT_CREATE},
    {"snapshot list", "VM", "List a VM's snapshots",
     "Includes those taken with libvirt's tools.", 1, 1,
     CLI_OPTIONS(CLI_OPT_TIMEOUT, CLI_OPT_JSON), .handler = cli_snapshot,
     .action = QM_SNAPSHOT_LIST},
    {"snapshot revert", "VM NAME", "Return to a snapshot",
     "What the guest has written since is lost. A running guest resumes from\n"
     "the snapshot's memory, or else is powered off and booted.",
     2, 2,
     CLI_OPTIONS(
         CLI_FLAG("force", force, "delete later snapshots if necessary"),
         CLI_FLAG("no-memory", no_memory,
                  "boot the guest instead of resuming it"),
         CLI_OPT_YES, DRY_RUN, CLI_OPT_MOVE_TIMEOUT, CLI_OPT_JSON),
     .handler = cli_snapshot, .action = QM_SNAPSHOT_REVERT},
    {"snapshot delete", "VM NAME", "Delete a snapshot",
     "The VM keeps its current data, and a running guest keeps running.", 2, 2,
     CLI_OPTIONS(CLI_OPT_YES, CLI_OPT_TIMEOUT, CLI_OPT_JSON),
     .handler = cli_snapshot, .action = QM_SNAPSHOT_DELETE},
    {"backup", "VM DIR", "Back up VMs",
     "Writes to DIR/VM on each VM's node, so all nodes should share DIR. The\n"
     "backup is incremental if possible; otherwise a new chain begins.\n"
     "VM may be repeated, or replaced by --all. With --keep options, it then\n"
     "deletes the backups that none of them keeps.",
     1, 1000,
     CLI_OPTIONS(
         CLI_OPTION("all", 'a', NONE, all, NULL, "every protected VM"),
         CLI_FLAG("local", local, "only those that this node has, for a timer"),
         CLI_FLAG("forget", forget,
                  "without DIR: stop reporting the last backup"),
         CLI_FLAG("full", full, "begin a new chain"),
         CLI_FLAG("no-compress", no_compress, "no lz4, as virtnbdmap requires"),
         RETENTION, BANDWIDTH,
         CLI_FLAG("verify", verify, "read the chain even if it is not due"),
         CLI_FLAG("new-destination", new_destination,
                  "accept new or replaced storage at DIR"),
         DRY_RUN, CLI_OPT_TIMEOUT, CLI_OPT_JSON),
     .handler = cli_backup},
    {"schedule set", "DIR", "Back up all VMs regularly",
     "Replaces the cluster's schedule. Each node backs up the VMs that it "
     "has,\n"
     "and catches up on a missed backup. All nodes must share DIR.",
     1, 1,
     CLI_OPTIONS(
         CLI_TEXT("at", at, "TIME", "local time (default 01:30)"),
         CLI_TEXT("days", days, "DAYS", "such as mon-fri (default: daily)"),
         RETENTION, BANDWIDTH, EXCLUDE,
         CLI_FLAG("rehearse", rehearse, "test each VM's restore weekly"),
         SCRATCH, DRY_RUN, CLI_OPT_TIMEOUT, CLI_OPT_JSON),
     .handler = cli_schedule_set},
    {"schedule show", "", "Show the backup schedule", NULL, 0, 0,
     CLI_OPTIONS(CLI_OPT_TIMEOUT, CLI_OPT_JSON), .handler = cli_schedule_show},
    {"schedule remove", "", "End the scheduled backups", NULL, 0, 0,
     CLI_OPTIONS(DRY_RUN, CLI_OPT_TIMEOUT, CLI_OPT_JSON),
     .handler = cli_schedule_set},
    {"restore", "VM [DIR]", "Restore a VM, or all VMs, from a backup",
     "Replaces its disks and its firmware state. The old data is kept, except\n"
     "on LUNs and devices. A running guest is powered off and booted: on a\n"
     "terminal it asks first; a script needs --yes.\n"
     "With --all in place of VM, it brings back the VMs that the cluster "
     "lacks.",
     1, 2,
     CLI_OPTIONS(
         CLI_FLAG("list", list, "only list the backups"),
         CLI_FLAG("verify", verify, "only read all backups, and list them"),
         CLI_TEXT("point", point, "ID", "this backup instead of the newest"),
         CLI_TEXT("as", as, "NAME", "make a new VM instead"), NEW_VM,
         CLI_FLAG("rehearse", rehearse, "only boot an isolated copy"), SCRATCH,
         CLI_OPTION("all", 'a', NONE, all, NULL,
                    "all missing VMs, with their settings"),
         EXCLUDE, CLI_LIST("map-node", node_map, "MAP", "with --all: OLD=NEW"),
         CLI_LIST("map-network", networks, "MAP",
                  "with --all: OLD=NEW, of a bridge or network"),
         CLI_LIST("map-storage", storage_map, "MAP",
                  "with --all: OLD=PLACE, of a directory or pool"),
         CLI_FLAG("start", start, "with --all: start those that ran"), DRY_RUN,
         CLI_FLAG("delete-old", delete_old,
                  "delete replaced files; without DIR, do only that"),
         CLI_FLAG("force", force,
                  "ignore mismatches, and overwrite data on --disk"),
         CLI_OPT_YES, CLI_OPT_MOVE_TIMEOUT, CLI_OPT_JSON),
     .handler = cli_restore},
    {"clone", "VM NAME", "Copy a VM, also while it runs",
     "The clone has the current data, and its own UUID and MAC addresses. It\n"
     "is protected, and off.",
     2, 2,
     CLI_OPTIONS(
         NEW_VM,
         CLI_FLAG("force", force, "accept a local --to, or data on --disk"),
         CLI_OPT_MOVE_TIMEOUT, CLI_OPT_JSON),
     .handler = cli_clone},
    {"release", "VM", "Release the LUNs of a VM that is off",
     "Afterwards another program can write to them, to restore a backup. The\n"
     "VM's next start reserves them again.",
     1, 1, CLI_OPTIONS(SECRETS, CLI_OPT_TIMEOUT, CLI_OPT_JSON),
     .handler = cli_release},
    {"drain", "NODE", "Evacuate a node for maintenance",
     "Migrates its VMs to the other nodes, puts it into standby, and reports\n"
     "when it is safe to switch it off. Exit code 4: refused, for example\n"
     "because a resource would stop.",
     1, 1,
     CLI_OPTIONS(SECRETS, CLI_OPT_MOVE_TIMEOUT, CLI_OPT_YES, PARALLEL, DRY_RUN,
                 BANDWIDTH, OVERRIDE, CLI_OPT_JSON),
     .handler = cli_drain},
    {"undrain", "NODE", "Take a node out of standby, and migrate its VMs back",
     "Migrates back the VMs that a drain moved away. Exit code 4: one of\n"
     "them did not return; repeat the command to retry.",
     1, 1,
     CLI_OPTIONS(SECRETS, CLI_OPT_MOVE_TIMEOUT, PARALLEL,
                 CLI_FLAG("stay", stay, "do not migrate the VMs back"),
                 CLI_OPT_YES, DRY_RUN, BANDWIDTH, OVERRIDE, CLI_OPT_JSON),
     .handler = cli_undrain},
    {"balance", "", "Even out the load of the nodes",
     "Migrates as few VMs as possible, and none against a constraint. Does\n"
     "nothing while the load of the busiest and the idlest node differs by\n"
     "20 % or less.",
     0, 0,
     CLI_OPTIONS(SECRETS, CLI_OPT_MOVE_TIMEOUT, CLI_OPT_YES, DRY_RUN, PARALLEL,
                 OVERRIDE, CLI_OPT_JSON),
     .handler = cli_balance},
    {"cluster stop", "", "Stop all resources, before all nodes are shut down",
     "Each VM is saved once, on its node, unless its stop_action says\n"
     "otherwise. Several nodes may run this at once, as for a UPS:\n"
     "  quickmig cluster stop --yes --for 10min; systemctl poweroff\n"
     "Exit code 4: a resource is still active.",
     0, 0,
     CLI_OPTIONS(
         CLI_TEXT("for", hold, "TIME", "start again after TIME, such as 10min"),
         CLI_OPT_YES, SECRETS, CLI_OPT_MOVE_TIMEOUT, CLI_OPT_JSON),
     .handler = cli_cluster_stop},
    {"cluster start", "", "Start the resources again after cluster stop",
     "VMs that had been stopped before stay stopped. Exit code 4: a VM did\n"
     "not start.",
     0, 0, CLI_OPTIONS(SECRETS, CLI_OPT_MOVE_TIMEOUT, CLI_OPT_JSON),
     .handler = cli_cluster_start},
    {"jobs", "[VM]...", "Show the migrations and operations in progress",
     "Lists those of all nodes, with their progress.", 0, G_MAXUINT,
     CLI_OPTIONS(CLI_OPT_TIMEOUT, CLI_OPT_WATCH,
                 CLI_FLAG("until-done", until_done,
                          "keep updating until all migrations have finished"),
                 CLI_OPT_JSON),
     .handler = cli_jobs},
    {"cancel", "VM", "Cancel a migration or another operation",
     "The guest keeps running on the source, without a restart. Exit code 4:\n"
     "too late, its state is already saved, and the migration completes.\n"
     "Also cancels a backup, restore, clone or drain on any node: give its "
     "VM,\n"
     "node, or ID from quickmig jobs. Or cleans up a quickmig send on this "
     "host.",
     1, 1,
     CLI_OPTIONS(CLI_OPT_TIMEOUT,
                 CLI_FLAG("target-lost", target_lost,
                          "the destination of a send is permanently lost"),
                 CLI_OPT_JSON),
     .handler = cli_cancel},
    {"protect", "[VM]", "Make a libvirt VM highly available",
     "Creates its vault, moves its definition there from libvirt, and\n"
     "creates the cluster resource with its constraints and the node daemon.\n"
     "The vault goes into a vault pool, unless --vault gives its address.\n"
     "--dry-run prints the commands for crm and pcs.",
     0, 1,
     CLI_OPTIONS(
         CLI_OPT_XML_FILE, NO_CHECK, SECRETS, CLI_OPT_MOVE_TIMEOUT, VAULT,
         FORCE, RESTART, STOPPED, DRY_RUN, UNFENCED, CLI_OPT_YES,
         CLI_TEXT("pool", pool, "POOL", "the vault pool, if there are several"),
         CLI_OPTION("all", 'a', NONE, all, NULL,
                    "all VirtualDomain resources, and this host's VMs"),
         CLI_TEXT("health-check", health_check, "MODE",
                  "if the guest hangs: report (default), restart, off"),
         CLI_TEXT("migration-uri", migration_uri, "URI",
                  "migrate directly, for example qemu+ssh://%n/system"),
         CLI_TEXT("stop-action", stop_action, "ACTION",
                  "at a stop: save (default), shutdown, poweroff"),
         CLI_OPT_JSON),
     .handler = cli_protect},
    {"unprotect", "VM", "Return a VM to libvirt",
     "Removes its resource and constraints, releases its LUNs, and defines\n"
     "it in libvirt. A running guest keeps its memory, unless --restart is\n"
     "given. It stays on its node; a VM that is off is defined on this one.\n"
     "A VM that came from VirtualDomain returns to that agent instead.",
     1, 1,
     CLI_OPTIONS(SECRETS, CLI_OPT_MOVE_TIMEOUT, RESTART, STOPPED, DRY_RUN,
                 CLI_OPT_JSON),
     .handler = cli_unprotect},
    {"remove", "VM", "Delete a VM's resource, constraints and vault",
     "Shuts the guest down first. Lists the disks, which it leaves. On a\n"
     "terminal it asks first; a script needs --yes.",
     1, 1,
     CLI_OPTIONS(CLI_OPT_YES, SECRETS, CLI_OPT_MOVE_TIMEOUT,
                 CLI_FLAG("force", force, "power the guest off at once"),
                 CLI_OPT_JSON),
     .handler = cli_remove},
    {"capacity", "", "Show the nodes' free capacity",
     "Shows each node's capacity, how much of it is allocated, and which VMs\n"
     "would be down or would not fit elsewhere if the node failed. Exit code\n"
     "5: there are such VMs, or a vault pool has too little free space.",
     0, 0, CLI_OPTIONS(CLI_OPT_TIMEOUT, CLI_OPT_JSON), .handler = cli_capacity},
    {"doctor", "", "Check the whole installation",
     "Checks the cluster, this node, and every VM's resource, vault and\n"
     "LUNs. Shows each problem and the command that fixes it. Changes\n"
     "nothing. With --all, each node's quickmigd checks its node, too. Exit\n"
     "code 5: warnings; 6: errors.",
     0, 0,
     CLI_OPTIONS(SECRETS, CLI_OPT_TIMEOUT,
                 CLI_OPTION("all", 'a', NONE, all, NULL, "check all nodes"),
                 CLI_FLAG("verbose", verbose, "list the passed checks, too"),
                 CLI_OPT_JSON),
     .handler = cli_doctor},
    {"discover", "[URI]...", "List hypervisors and VMs, protected or not",
     "Shows each VM's hardware, and what prevents protecting it. URI is a\n"
     "libvirt URI; the default is this host. Changes nothing.",
     0, G_MAXUINT, CLI_OPTIONS(SECRETS, CLI_OPT_TIMEOUT, CLI_OPT_JSON),
     .handler = cli_discover},
    {"send", "VM [URI]...", "Migrate a VM and its disks to another host",
     "For hosts without a cluster. URI is the destination's libvirt URI. Of\n"
     "several, the best is chosen; the default is those in\n"
     "/etc/quickmig/hosts. The disks are copied while the guest runs, then\n"
     "it resumes there without a restart. If anything fails, it keeps\n"
     "running here. Repeat the command to finish or clean up after an\n"
     "interruption.",
     1, G_MAXUINT,
     CLI_OPTIONS(
         CLI_OPT_YES, CLI_OPT_TIMEOUT, CLI_OPT_MODE, VAULT, FORCE, SCRIPT,
         CLI_TEXT("pool", pool, "POOL",
                  "storage pool for its disks on the destination"),
         CLI_OPTION("network", 0, STRING_ARRAY, networks, "MAP",
                    "map a network or bridge, as OLD=NEW; may be repeated"),
         CLI_FLAG("undefine", undefine, "undefine it on the source afterwards"),
         CLI_FLAG("delete-disks", delete_disks,
                  "undefine it and delete its disks on the source"),
         CLI_FLAG("offline", offline, "send a VM that is off"),
         CLI_FLAG("live", live,
                  "use libvirt's live migration, from host to host"),
         CLI_TEXT("from", from, "URI",
                  "libvirt URI of the source (default: this host)"),
         CLI_FLAG("verify", verify,
                  "read the copied disks back and compare them"),
         CLI_FLAG("protect", to_cluster,
                  "protect it in the destination's cluster"),
         DRY_RUN, CLI_OPT_JSON),
     .handler = cli_send, .json_lines = true},
    {"import", "SOURCE [NAME]", "Import a VM from another hypervisor",
     "SOURCE is an OVA, VMX, VHDX, VHD, VMDK or other disk image, or a\n"
     "libvirt URI of ESX, vCenter or Xen with the VM's name. The VM must be\n"
     "off. virt-v2v installs the drivers that the guest needs.",
     1, 2,
     CLI_OPTIONS(
         CLI_OPT_YES, CLI_OPT_TIMEOUT, VAULT, FORCE,
         CLI_TEXT("pool", pool, "POOL",
                  "storage pool for its disks (default: default)"),
         CLI_OPTION("network", 0, STRING_ARRAY, networks, "MAP",
                    "map a network or bridge, as OLD=NEW; may be repeated"),
         CLI_OPTION("password-file", 0, FILENAME, op.secret_file, "FILE",
                    "file with the source hypervisor's password"),
         CLI_FLAG("protect", to_cluster, "protect it in the cluster"), DRY_RUN,
         CLI_OPT_JSON),
     .handler = cli_import},
    {"discard", "VM", "Discard a VM's saved state",
     "Its memory is lost, and its next start is a cold boot. On a terminal\n"
     "it asks first; a script needs --yes.",
     1, 1, CLI_OPTIONS(CLI_OPT_YES, SECRETS, CLI_OPT_TIMEOUT, CLI_OPT_JSON),
     .handler = cli_discard},
};
const size_t cli_n_commands = G_N_ELEMENTS(cli_commands);
