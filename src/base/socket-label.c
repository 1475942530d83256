/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * libvirt confines each QEMU to its own files (sVirt).  The policy knows one
 * type for sockets that any of them may connect to, and one for what lies below
 * /run for them.  Which QEMU gets in, the gate decides.  The kernel takes the
 * labels as text, so that no library is needed.
 */
#include "config.h"
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/xattr.h>
#include <unistd.h>
#include <glib.h>
#include "fd.h"
#include "base/log.h"
#include "socket-label.h"

#define ENABLED "/sys/fs/selinux/enforce"
#define NONE    "\n" /* as without us */

static const struct {
    const char *path, *label;
} labels[] = {
    {"/proc/thread-self/attr/sockcreate",
     "system_u:object_r:svirt_socket_t:s0"},
    {"/proc/thread-self/attr/fscreate", "system_u:object_r:qemu_var_run_t:s0"},
};

static void
set(const char *path, const char *label)
{
    g_auto(qm_fd) fd = open(path, O_WRONLY | O_CLOEXEC);

    if (fd < 0 || write(fd, label, strlen(label)) < 0)
        qm__warning("cannot label a socket or file for SELinux, which may keep "
                    "QEMU from it: %s: %s",
                    path, g_strerror(errno));
}

void
qm__socket_label_begin(void)
{
    for (size_t i = 0; i < G_N_ELEMENTS(labels); i++)
        if (access(ENABLED, F_OK) == 0)
            set(labels[i].path, labels[i].label);
}

void
qm__socket_label_end(void)
{
    for (size_t i = 0; i < G_N_ELEMENTS(labels); i++)
        if (access(ENABLED, F_OK) == 0)
            set(labels[i].path, NONE);
}

/* Only a process that is given the descriptor can reach it. */
void
qm__memfd_label(int fd)
{
    static const char label[] = "system_u:object_r:svirt_image_t:s0";

    if (access(ENABLED, F_OK) == 0 &&
        fsetxattr(fd, "security.selinux", label, sizeof label, 0) != 0)
        qm__warning("cannot label shared memory for SELinux, which may keep "
                    "QEMU from it: %s",
                    g_strerror(errno));
}
