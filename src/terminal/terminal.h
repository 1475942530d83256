/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_TERMINAL_TERMINAL_H
#define QM_TERMINAL_TERMINAL_H

/*
 * What the commands share: option values, warnings and
 * prompts, and an operation's context made from them.
 */
#include "ops/op.h"
#include "output.h"

#define CLI_DEFAULT_TIMEOUT 10 /* seconds, for one call */

/* Values of all options; each command uses its own. */
typedef struct {
    qm_op_context op; /* with --connect, --secret-file and --timeout */
    gboolean help;
    gboolean json;
    gboolean force;    /* format over something */
    gboolean no_check; /* skip the checks of LUNs and sizes */
    gboolean yes;      /* do not ask */
    gboolean show_xml;
    gboolean dry_run, restart, stopped;
    gboolean list;
    gboolean baseline;       /* of all nodes\' CPUs */
    gboolean all;            /* what is fine, too */
    gboolean allow_unfenced; /* disks that cannot be reserved are taken */
    gboolean new_disks;      /* the disks' LUNs are others, and that is meant */
    gboolean old_disks;      /* without what was written to a snapshot */
    gboolean noted_disks;    /* with it, whatever was merged since */
    gboolean from_running;   /* as the VM runs now */
    char *disk;              /* address of a disk to attach */
    char *format, *size;     /* of a new disk */
    char *priority, *home, *apart; /* of set */
    char *after;                   /* likewise */
    char *hold;                    /* how long a cluster stays stopped */
    gboolean wide, verbose;
    char *transport;       /* of a libvirt URI */
    gboolean new_firmware; /* the vault's UEFI variables and TPM are dropped */
    char *xml;             /* file with a domain XML */
    char *vault;         /* vault address instead of the cluster's resources */
    gint limit;          /* entries; 0: all */
    gboolean watch;      /* go on showing */
    gboolean until_done; /* … until no move is left */
    char *node;          /* only this one; NULL: all */
    char *mode;          /* of a move; NULL: as configured */
    char *migration_uri, *stop_action; /* of protect */
    char *health_check;                /* of protect; NULL: by the VM's XML */
    gboolean no_precopy;
    gint parallel;   /* moves at a time; 0: default */
    gboolean stay;   /* do not bring back what a drain took away */
    gboolean script; /* print the commands that do the same */
    char *pool;      /* storage pool on the other host */
    GStrv networks;  /* "OLD=NEW" */
    gboolean undefine, delete_disks;
    gboolean offline, live;
    char *from;      /* libvirt URI of the host that has it; NULL: this one */
    gboolean verify; /* read back what was copied */
    gboolean to_cluster;  /* protect it there */
    gboolean target_lost; /* the other host never comes back */
    char *description;    /* of a snapshot */
    gboolean no_memory;
    gboolean full, no_compress, local, forget, new_destination; /* backup */
    gint keep, keep_daily, keep_weekly, keep_monthly;
    char *point, *as, *to; /* of a restore */
    gboolean delete_old, rehearse, start;
    char *scratch;
    GStrv disks, exclude, node_map, storage_map;
    char *at, *days, *bandwidth; /* of the backup schedule */
    char *since;                 /* of events */
    gboolean heartbeat;
    GStrv args;                     /* what is no option */
    const struct cli_option *table; /* the options that were parsed */
    int action;                     /* from the command's row */
} cli_options;

/* Connects @o->op to standard error, standard input and Ctrl-C.  --json
 * suppresses progress, and --yes confirms.  @o must outlive copies of it. */
void cli_connect_terminal(cli_options *o);

/* "quickmig: warning: …" on standard error. */
void cli_warn(const char *format, ...) G_GNUC_PRINTF(1, 2);
/* Asks on standard error, reads standard input: does it begin with y? */
bool cli_ask(const char *question);
/* Can anybody answer? */
bool cli_can_ask(void);

#endif
