/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The commands, and how one is run: one table, one place that prints errors
 * and chooses the exit code.
 */
#include "config.h"
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include <quickmig/error.h>
#include "base/plain.h"
#include "cli.h"
#include "send/commands.h"

#define REACH (CLI_OPT_CONNECT | CLI_OPT_SECRET_FILE | CLI_OPT_TIMEOUT)
#define POWER                                                                  \
    (CLI_OPT_CONNECT | CLI_OPT_SECRET_FILE | CLI_OPT_MOVE_TIMEOUT |            \
     CLI_OPT_JSON)

const cli_command cli_commands[] = {
    {"vault create", "VAULT --xml FILE",
     "Create a vault for a VM, with its domain XML",
     "Checks the XML, the vault's size against the VM's memory, and that the\n"
     "disks' LUNs can be reserved; then formats, and prints the commands\n"
     "that create the cluster resource, for crm and for pcs.  Changes\n"
     "nothing when a check fails.",
     1, 1,
     REACH | CLI_OPT_XML_FILE | CLI_OPT_FORCE | CLI_OPT_NO_CHECK |
         CLI_OPT_UNFENCED | CLI_OPT_JSON,
     cli_vault_create},
    {"vault rebuild", "VM", "Recreate a lost or rolled-back vault",
     "Uses this node's copy of the VM's definition, or --xml.  Run it on the\n"
     "node that runs the VM: the guest is not touched.  A stopped VM can be\n"
     "recovered on any node; its saved memory is lost.",
     1, 1,
     REACH | CLI_OPT_XML_FILE | CLI_OPT_ANYWAY | CLI_OPT_NO_CHECK |
         CLI_OPT_JSON,
     cli_vault_rebuild},
    {"vault show", "VM", "Print what a vault holds", NULL, 1, 1,
     REACH | CLI_OPT_SHOW_XML | CLI_OPT_JSON, cli_vault_show},
    {"vault edit", "VM", "Change a VM's domain XML",
     "Opens $VISUAL or $EDITOR, or takes the XML from --xml.  The VM must be\n"
     "off, or run on this node.  A change takes effect at the VM's next cold\n"
     "boot.  --new-disks leaves the XML as it is, and accepts other LUNs at\n"
     "the addresses of the VM's disks.  --old-disks lets a VM start that has\n"
     "newer data in a snapshot which is lost; --noted-disks one of which\n"
     "nobody can tell whether its snapshot was merged: it was not.\n"
     "--from-running takes over devices that were changed while it ran.",
     1, 1,
     REACH | CLI_OPT_XML_FILE | CLI_OPT_NO_CHECK | CLI_OPT_NEW_DISKS |
         CLI_OPT_JSON,
     cli_vault_edit},
    {"vault set-cpu", "VM --baseline",
     "Give a VM the best CPU that every node can offer",
     "Sets the CPU model in the VM's domain XML; topology, NUMA and cache\n"
     "stay.  It takes effect at the VM's next cold boot.",
     1, 1, REACH | CLI_OPT_BASELINE | CLI_OPT_JSON, cli_vault_set_cpu},
    {"status", "[VM]...", "Show every VM, its state and its owner",
     "Reads the vaults of all cluster resources, or of the VMs that are\n"
     "named.  Exit code 1: a vault could not be read; its line shows the\n"
     "error.",
     0, G_MAXUINT, REACH | CLI_OPT_VAULT | CLI_OPT_WATCH | CLI_OPT_JSON,
     cli_status},
    {"history", "[VM]", "Show what happened to a VM, or to all",
     "Without VM: all VMs of the cluster, in the order of time.  Exit code\n"
     "1: a vault could not be read.",
     0, 1, REACH | CLI_OPT_LIMIT | CLI_OPT_JSON, cli_history},
    {"start", "VM", "Start a VM",
     "Through Pacemaker; it goes on with its saved memory, if it has any.\n"
     "Waits until it runs.  Exit code 4: no node could start it.",
     1, 1, POWER, cli_start},
    {"stop", "VM", "Stop a VM until it is started again",
     "Through Pacemaker.  Its memory is saved, unless its resource's\n"
     "stop_action says otherwise.  Waits until it is stopped.  Before you\n"
     "change or restore its disks, use shutdown or poweroff instead.",
     1, 1, POWER, cli_stop},
    {"shutdown", "VM", "Shut a VM's guest down and leave it off",
     "Through Pacemaker, from any node.  A saved or paused guest is resumed\n"
     "first.  One that does not shut down in time is powered off, with a\n"
     "warning.  The next start is a cold boot.",
     1, 1, POWER, cli_shutdown},
    {"poweroff", "VM", "Power a VM off at once and leave it off",
     "Like pulling the plug: the guest is not asked, and saved memory is\n"
     "discarded.  Through Pacemaker, from any node.",
     1, 1, POWER, cli_poweroff},
    {"reboot", "VM", "Shut a VM's guest down and boot it on the same node",
     "Through Pacemaker, from any node.  Its domain XML is read anew.  A\n"
     "guest that does not shut down is switched off when its time is over.",
     1, 1, POWER, cli_reboot},
    {"move", "VM [NODE]", "Move a running VM to another node",
     "Copies the guest's memory first, while it runs, and then asks\n"
     "Pacemaker for the move.  Without NODE: to the one with most left.  "
     "Shows\n"
     "the progress; on a terminal it shows the plan and asks first.  Ctrl-C\n"
     "cancels the move: the guest goes on where it was.",
     1, 2,
     CLI_OPT_CONNECT | CLI_OPT_SECRET_FILE | CLI_OPT_MOVE_TIMEOUT |
         CLI_OPT_NO_PRECOPY | CLI_OPT_MODE | CLI_OPT_YES | CLI_OPT_JSON,
     cli_move_vm},
    {"hosts", "[VM]", "Show the nodes, and how well they suit a VM",
     "Stars and rating: how much room the node has left with the VM on it.\n"
     "MAY RUN: yes, or why not; and the first choice of a move.",
     0, 1, REACH | CLI_OPT_JSON, cli_hosts},
    {"plan", "VM [NODE]", "Show what a move would cost, without making it",
     "Without NODE: to the one with most left.  Exit code 4: the VM cannot\n"
     "be moved there now.",
     1, 2, REACH | CLI_OPT_SCRIPT | CLI_OPT_JSON, cli_plan},
    {"attach", "VM --disk URL", "Give a VM another disk, while it runs",
     "Puts the LUN behind a gate and into the VM's domain XML, and the disk\n"
     "into the guest.  The VM must run on this node, or be off.",
     1, 1,
     CLI_OPT_CONNECT | CLI_OPT_SECRET_FILE | CLI_OPT_TIMEOUT | CLI_OPT_ATTACH |
         CLI_OPT_UNFENCED | CLI_OPT_JSON,
     cli_attach},
    {"detach", "VM DISK", "Take a disk away from a VM, while it runs",
     "DISK is its name in the domain XML: vdb.  Its LUN is free afterwards.\n"
     "The guest has to let go of it: unmount it there first.",
     2, 2, REACH | CLI_OPT_JSON, cli_detach},
    {"resize", "VM DISK [SIZE]", "Show a running VM that a disk has grown",
     "Let its LUN grow at the storage first.  DISK is its name in the domain\n"
     "XML: vdb.  Refuses if the LUN is smaller than SIZE (20G).  Where "
     "libvirt\n"
     "is older than 9.1 the guest stands still for a moment.",
     2, 3, REACH | CLI_OPT_JSON, cli_resize},
    {"drain", "NODE", "Empty a node for maintenance",
     "Spreads its VMs over the other nodes, puts it into standby, and says\n"
     "when it is safe to switch it off.",
     1, 1,
     CLI_OPT_CONNECT | CLI_OPT_SECRET_FILE | CLI_OPT_MOVE_TIMEOUT |
         CLI_OPT_PARALLEL | CLI_OPT_YES | CLI_OPT_JSON,
     cli_drain},
    {"undrain", "NODE", "Take a node out of standby, and give its VMs back",
     "Moves those back that a drain took away.  Exit code 4: one of them did\n"
     "not come; the same command tries it again.",
     1, 1, REACH | CLI_OPT_STAY | CLI_OPT_PARALLEL | CLI_OPT_JSON, cli_undrain},
    {"balance", "", "Even out the load of the nodes",
     "Moves as few VMs as it can, none against a constraint, and none as long\n"
     "as the fullest and the emptiest node are not more than 20 % apart.",
     0, 0,
     CLI_OPT_CONNECT | CLI_OPT_SECRET_FILE | CLI_OPT_MOVE_TIMEOUT |
         CLI_OPT_DRY_RUN | CLI_OPT_PARALLEL | CLI_OPT_YES | CLI_OPT_JSON,
     cli_balance},
    {"jobs", "[VM]...", "Show the moves that are going on, on all nodes", NULL,
     0, G_MAXUINT,
     CLI_OPT_WATCH | CLI_OPT_UNTIL_DONE | CLI_OPT_TIMEOUT | CLI_OPT_JSON,
     cli_jobs},
    {"cancel", "VM", "Cancel a move",
     "The guest goes on where it was, without a restart.  Exit code 4: too\n"
     "late, its state is saved already, and the move completes.  Also ends\n"
     "what quickmig send does on this host, or has left.",
     1, 1, CLI_OPT_TIMEOUT | CLI_OPT_LOST | CLI_OPT_JSON, cli_cancel},
    {"protect", "VM", "Hand a VM of libvirt's to the cluster",
     "Creates its vault, moves its definition from libvirt into it, and\n"
     "creates the cluster resource with its constraints and the node\n"
     "daemon.  --dry-run prints the commands for crm and pcs.",
     1, 1,
     CLI_OPT_CONNECT | CLI_OPT_SECRET_FILE | CLI_OPT_MOVE_TIMEOUT |
         CLI_OPT_NEW_VAULT | CLI_OPT_XML_FILE | CLI_OPT_PROTECT |
         CLI_OPT_ANYWAY | CLI_OPT_NO_CHECK | CLI_OPT_UNFENCED | CLI_OPT_JSON,
     cli_protect},
    {"unprotect", "VM", "Hand a VM back to libvirt on this node",
     "Removes its resource and constraints, releases its LUNs, and defines it\n"
     "in libvirt.  A running guest keeps its memory, unless --restart is\n"
     "given.  The VM must be off, or run on this node.",
     1, 1,
     CLI_OPT_CONNECT | CLI_OPT_SECRET_FILE | CLI_OPT_MOVE_TIMEOUT |
         CLI_OPT_PROTECT | CLI_OPT_JSON,
     cli_unprotect},
    {"capacity", "", "Show which nodes have room for VMs",
     "What each node has, what its VMs take, and which VMs would find no\n"
     "room if the node died.  Exit code 5: there are such VMs.",
     0, 0, CLI_OPT_TIMEOUT | CLI_OPT_JSON, cli_capacity},
    {"doctor", "", "Check the whole installation",
     "Checks the cluster, this node, and every VM's resource, vault and\n"
     "LUNs.  Shows what is wrong, what it means, and the command that mends\n"
     "it.  Changes nothing.  With --all every node is examined, by its\n"
     "quickmigd.  Exit code 5: warnings; 6: errors.",
     0, 0, REACH | CLI_OPT_ALL | CLI_OPT_JSON, cli_doctor},
    {"discover", "[URI]...", "List hypervisors and VMs, protected or not",
     "Shows each VM's hardware, and what keeps it from being protected.  URI:\n"
     "a hypervisor's libvirt address; default: this host.  Changes nothing.",
     0, G_MAXUINT, REACH | CLI_OPT_JSON, cli_discover},
    {"send", "VM [URI]...", "Send a VM to another host, its disks with it",
     "For hosts in no cluster: URI is the other one's libvirt address; of\n"
     "several the one that suits it best, without: of those in\n"
     "/etc/quickmig/hosts.  Its\n"
     "disks are copied while it runs, then it goes on there, without a\n"
     "restart.  If anything fails it goes on here.  The same command again\n"
     "finishes or clears what was cut off.",
     1, G_MAXUINT,
     CLI_OPT_TIMEOUT | CLI_OPT_SEND | CLI_OPT_MODE | CLI_OPT_SCRIPT |
         CLI_OPT_NEW_VAULT | CLI_OPT_ANYWAY | CLI_OPT_YES | CLI_OPT_JSON,
     cli_send},
    {"import", "SOURCE [NAME]", "Take over a VM of another hypervisor",
     "SOURCE: an OVA, VMX, VHDX, VHD, VMDK or other disk image, or a libvirt\n"
     "URI of ESX, vCenter or Xen with the VM's name.  The VM must be off.\n"
     "virt-v2v gives its system the drivers that it needs here.",
     1, 2,
     CLI_OPT_TIMEOUT | CLI_OPT_IMPORT | CLI_OPT_NEW_VAULT | CLI_OPT_ANYWAY |
         CLI_OPT_YES | CLI_OPT_JSON,
     cli_import},
    {"discard", "VM", "Discard a VM's saved state",
     "Its memory is lost, and its next start is a cold boot.  On a terminal\n"
     "it asks first; a script needs --yes.",
     1, 1, REACH | CLI_OPT_YES | CLI_OPT_JSON, cli_discard},
};
const size_t cli_n_commands = G_N_ELEMENTS(cli_commands);

G_DEFINE_QUARK(quickmig - findings - quark, cli_findings)

int
cli_exit_code(const GError *error)
{
    if (error == NULL)
        return CLI_EXIT_OK;
    if (error->domain == QM_USAGE_ERROR)
        return CLI_EXIT_USAGE;
    if (error->domain == CLI_FINDINGS)
        return error->code;
    if (error->domain != QM_ERROR)
        return CLI_EXIT_FAILURE;
    switch ((qm_error_code) error->code) {
    case QM_ERROR_NOT_FOUND:
    case QM_ERROR_UNFORMATTED:
        return CLI_EXIT_NOT_FOUND;
    case QM_ERROR_REFUSED:
    case QM_ERROR_BUSY:
    case QM_ERROR_CONFLICT:
    case QM_ERROR_FOREIGN:
    case QM_ERROR_MISMATCH:
    case QM_ERROR_CANCELLED:
        return CLI_EXIT_REFUSED;
    default:
        return CLI_EXIT_FAILURE;
    }
}

/* The error as the document on standard output, for --json. */
static void
print_json_error(const GError *error, bool line, GString *out)
{
    g_autoptr(JsonBuilder) b = json_builder_new();
    g_autofree char *text = NULL;

    json_builder_begin_object(b);
    cli_json_error(b, "error", error);
    json_builder_end_object(b);
    if (!line) {
        cli_json_print(b, out);
        return;
    }
    text = cli_json_line(b);
    g_string_append_printf(out, "%s\n", text);
}

int
cli_finish(const GString *out, const GError *error)
{
    /* To a program as it is: g_print() would convert it. */
    if (isatty(STDOUT_FILENO))
        (void) fputs(qm__plain_lines(out->str), stdout);
    else
        (void) fwrite(out->str, 1, out->len, stdout);
    if (fflush(stdout) != 0) {
        g_printerr("quickmig: cannot write to standard output\n");
        return CLI_EXIT_FAILURE;
    }
    if (error != NULL) {
        g_autofree char *why = g_strdup(error->message);

        g_printerr("quickmig: %s\n", qm__one_line(why));
    }
    return cli_exit_code(error);
}

static void
run_command(const cli_command *command, char **argv, GString *out,
            GError **error)
{
    g_autoptr(cli_options) options = NULL;
    g_autoptr(GError) e = NULL;

    if (!cli_parse_options(command, argv, &options, error))
        return;
    if (options->help) {
        cli_help_command(command, out);
        return;
    }
    cli_connect_terminal(options);
    if (command->handler(options, out, &e))
        return;
    if (options->json && out->len == 0)
        print_json_error(e, options->watch, out);
    g_propagate_error(error, g_steal_pointer(&e));
}

/* On a command line that may be wrong. */
static bool
is_given(char **argv, const char *option)
{
    for (; *argv != NULL && strcmp(*argv, "--") != 0; argv++)
        if (strcmp(*argv, option) == 0)
            return true;
    return false;
}

int
cli_run(char **argv)
{
    g_autoptr(GString) out = g_string_new(NULL);
    g_autoptr(GError) error = NULL;
    const cli_command *command;
    unsigned words;

    if (argv[0] != NULL && argv[1] == NULL &&
        (strcmp(argv[0], "--help") == 0 || strcmp(argv[0], "-h") == 0))
        cli_help(cli_commands, cli_n_commands, out);
    else if (argv[0] != NULL && argv[1] == NULL &&
             strcmp(argv[0], "--version") == 0)
        g_string_append(out, "quickmig " PACKAGE_VERSION "\n");
    else if (cli_find_command(cli_commands, cli_n_commands, argv, &command,
                              &words, &error))
        run_command(command, argv + words, out, &error);
    if (error != NULL && error->domain == QM_USAGE_ERROR && out->len == 0 &&
        is_given(argv, "--json"))
        print_json_error(
            error, is_given(argv, "--watch") || is_given(argv, "-w"), out);
    return cli_finish(out, error);
}
