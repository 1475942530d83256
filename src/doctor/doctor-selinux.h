/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_DOCTOR_SELINUX_H
#define QM_DOCTOR_SELINUX_H

/*
 * What an enforcing SELinux would deny a VM on this node.
 */
#include "doctor.h"

/* Matches audit records about quickmig's files that were enforced. */
#define CLI_DENIAL_PATTERN                                                     \
    "(apparmor=.DENIED|avc: *denied)(?!.*permissive=1).*quickmig"

typedef struct cli_selinux {
    /* Mount point -> the boolean that is off and keeps QEMU out, or NULL. */
    GHashTable *mounts;
    bool hook_denied; /* virtqemud may not run quickmig's hook */
} cli_selinux;

/* NULL: SELinux is not enforcing.  @hook_label NULL: there is no hook. */
cli_selinux *cli_selinux_read(const char *selinuxfs, const char *mount_table,
                              const char *hook_label);
/* The same for this host. */
cli_selinux *cli_selinux_of_host(void);
void cli_selinux_free(cli_selinux *s);
/* @virtqemud: it runs the VMs here, instead of libvirtd. */
void
cli_check_selinux(cli_examination *x, const cli_selinux *s, bool virtqemud);

#endif
