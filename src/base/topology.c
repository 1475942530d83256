/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <stdio.h>
#include <string.h>
#include <glib.h>
#include "each.h"
#include "proc.h"
#include "topology.h"

#define CPUS  "/sys/devices/system/cpu/online"
#define NODES "/sys/devices/system/node/online"
#define PAGES "/sys/kernel/mm/hugepages"

char *
qm__host_cpus(void)
{
    return qm__read_text(CPUS);
}

/* A kernel without NUMA has one node, as libvirt sees it. */
char *
qm__host_nodes(void)
{
    char *text = qm__read_text(NODES);

    return text != NULL ? text : g_strdup("0");
}

static uint64_t
number(const char *dir, const char *name)
{
    g_autofree char *text = qm__read_text(PAGES "/%s/%s", dir, name);

    return text != NULL ? g_ascii_strtoull(text, NULL, 10) : 0;
}

void
qm__host_pages(qm_pages *ret)
{
    g_autoptr(GDir) dir = g_dir_open(PAGES, 0, NULL);
    const char *name;
    unsigned n = 0;

    memset(ret, 0, QM_PAGE_SIZES * sizeof *ret);
    while (dir != NULL && n < QM_PAGE_SIZES - 1 &&
           (name = g_dir_read_name(dir)) != NULL) {
        qm_pages *p = &ret[n];
        uint64_t more, reserved;
        unsigned long size;

        if (sscanf(name, "hugepages-%lukB", &size) != 1)
            continue;
        more = number(name, "nr_overcommit_hugepages");
        reserved = number(name, "resv_hugepages");
        p->size = size;
        p->total = number(name, "nr_hugepages") + more;
        p->free = number(name, "free_hugepages") + more;
        p->free -= MIN(p->free, reserved);
        n++;
    }
}

uint64_t
qm__host_page_size(void)
{
    return qm__read_labelled("/proc/meminfo", "Hugepagesize:");
}

static bool
usb_has(const char *device, const char *file, guint base, unsigned value)
{
    g_autofree char *text = qm__read_text("%s/%s", device, file);

    return text != NULL && g_ascii_strtoull(text, NULL, base) == value;
}

bool
qm__host_has_usb(const char *sysfs, qm_usb_id id)
{
    g_autofree char *top = g_build_filename(sysfs, "bus/usb/devices", NULL);

    QM_EACH_FILE (name, top) {
        g_autofree char *at = g_build_filename(top, name, NULL);

        if (id.vendor != 0 ? usb_has(at, "idVendor", 16, id.vendor) &&
                                 usb_has(at, "idProduct", 16, id.product)
                           : usb_has(at, "busnum", 10, id.bus) &&
                                 usb_has(at, "devnum", 10, id.device))
            return true;
    }
    return false;
}
