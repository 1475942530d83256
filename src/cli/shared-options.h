/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CLI_SHARED_OPTIONS_H
#define QM_CLI_SHARED_OPTIONS_H

/*
 * Options that several rows of command-table.c have.
 */
#include "options.h"

#define SECRETS                                                                \
    CLI_OPTION("connect", 'c', STRING, op.connect, "URI",                      \
               "libvirt that has the CHAP secrets (qemu:///system)"),          \
        CLI_OPTION("secret-file", 0, FILENAME, op.secret_file, "FILE",         \
                   "read the vault's CHAP secret from FILE, not libvirt")
#define NO_CHECK                                                               \
    CLI_FLAG("no-check", no_check,                                             \
             "skip the checks of LUNs, vault size and by libvirt")
#define UNFENCED                                                               \
    CLI_FLAG("allow-unfenced", allow_unfenced,                                 \
             "accept disks that do not support reservations")
#define FORCE                                                                  \
    CLI_FLAG("force", force,                                                   \
             "ignore warnings and overwrite other data in the vault")
#define VAULT CLI_TEXT("vault", vault, "VAULT", "the vault to create or reuse")
#define RESTART                                                                \
    CLI_FLAG("restart", restart, "restart a running guest instead of saving it")
#define STOPPED CLI_FLAG("stopped", stopped, "do not start the VM")
#define DRY_RUN                                                                \
    CLI_FLAG("dry-run", dry_run, "show what would be done, and change nothing")
#define SCRIPT                                                                 \
    CLI_FLAG("script", script, "print a shell script that does the same")
#define PARALLEL                                                               \
    CLI_OPTION("parallel", 0, INT, parallel, "N",                              \
               "maximum concurrent migrations (default 4)")
#define NEW_STORAGE                                                            \
    CLI_OPTION("xml", 0, FILENAME, xml, "FILE",                                \
               "a <disk> element instead of ADDRESS"),                         \
        CLI_TEXT("format", format, "FORMAT",                                   \
                 "image format (default: qcow2 for *.qcow2, or raw)"),         \
        CLI_FLAG("force", force,                                               \
                 "accept storage that seems to be in use or local")
#define NEW_VM                                                                 \
    CLI_OPTION("to", 0, FILENAME, to, "PLACE",                                 \
               "directory or Ceph pool for the new disks"),                    \
        CLI_LIST("disk", disks, "MAP",                                         \
                 "vda=ADDRESS of a LUN or device for a new disk"),             \
        CLI_TEXT("pool", pool, "POOL",                                         \
                 "its vault pool, if there are several"),                      \
        CLI_TEXT("vault", vault, "VAULT", "its vault, without a pool")
#define RETENTION                                                              \
    CLI_OPTION("keep", 0, INT, keep, "N", "keep the newest N chains"),         \
        CLI_OPTION("keep-daily", 0, INT, keep_daily, "N",                      \
                   "keep the last backup of N days"),                          \
        CLI_OPTION("keep-weekly", 0, INT, keep_weekly, "N",                    \
                   "keep the last backup of N weeks"),                         \
        CLI_OPTION("keep-monthly", 0, INT, keep_monthly, "N",                  \
                   "keep the last backup of N months")
#define BANDWIDTH                                                              \
    CLI_TEXT("bandwidth", bandwidth, "SIZE", "limit per second, such as 100M")
#define SCRATCH                                                                \
    CLI_OPTION("scratch", 0, FILENAME, scratch, "DIR",                         \
               "for temporary images (default /var/tmp)")
#define EXCLUDE CLI_LIST("exclude", exclude, "VM", "leave this VM out")
#define OVERRIDE                                                               \
    CLI_FLAG("force", force, "proceed even if resources would stop or restart")

#endif
