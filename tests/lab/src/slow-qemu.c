/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * For a node's /etc/ld.so.preload: the QEMU of a domain sleeps before main().
 * A wrapper script would make libvirt probe QEMU again, and a hook would sleep
 * with the domain locked, which a slow QEMU does not cause.
 */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

__attribute__((constructor)) static void
delay_start(int argc, char **argv)
{
    unsigned seconds;
    FILE *file;

    if (argc < 2 || strstr(argv[0], "qemu-system") == NULL ||
        strcmp(argv[1], "-name") != 0)
        return;
    file = fopen("/etc/slow-qemu", "re");
    if (file == NULL)
        return;
    if (fscanf(file, "%u", &seconds) == 1)
        sleep(seconds);
    fclose(file);
}
