/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/* Preloaded into sbd: any device passes for a watchdog, which never fires. */
#include <linux/watchdog.h>
#include <sys/syscall.h>
#include <unistd.h>

int ioctl(int fd, unsigned long request, void *argument);

int
ioctl(int fd, unsigned long request, void *argument)
{
    if (_IOC_TYPE(request) == WATCHDOG_IOCTL_BASE)
        return 0;
    return (int) syscall(SYS_ioctl, fd, request, argument);
}
