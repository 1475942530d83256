/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <inttypes.h>
#include "base/strv.h"
#include "domain/cpuset.h"
#include "eligible.h"

#define MIB      UINT64_C(1048576)
#define OVERHEAD 64 /* MiB that QEMU itself takes */

static char *
check_storage(const qm_candidate *c)
{
    return g_strdup(c->storage_problem);
}

static char *
check_type(const qm_candidate *c)
{
    if (c->needs->type == NULL || c->host->types == NULL ||
        qm__strv_has(c->host->types, c->needs->type))
        return NULL;
    return g_strdup_printf("libvirt does not support domain type %s here",
                           c->needs->type);
}

/* Another emulator has machines of its own. */
static bool
lacks(const qm_candidate *c, const char *machine)
{
    return machine != NULL && c->host->machines != NULL &&
           (c->needs->emulator == NULL || c->host->emulators == NULL ||
            qm__strv_has(c->host->emulators, c->needs->emulator)) &&
           !qm__strv_has(c->host->machines, machine);
}

static char *
check_machine(const qm_candidate *c)
{
    return lacks(c, c->needs->machine)
               ? g_strdup_printf("QEMU does not support machine type %s here",
                                 c->needs->machine)
               : NULL;
}

/* "q35" is another machine to each QEMU.  A guest that runs goes on only where
 * there is its own; it can be booted on any. */
static char *
check_running_machine(const qm_candidate *c)
{
    return lacks(c, c->runs_as)
               ? g_strdup_printf("it runs as machine type %s, which QEMU does "
                                 "not support here",
                                 c->runs_as)
               : NULL;
}

static char *
check_vendor(const qm_candidate *c)
{
    if (!c->needs->host_cpu || c->owner == NULL ||
        c->owner->cpu_vendor == NULL || c->facts->cpu_vendor == NULL ||
        g_strcmp0(c->owner->cpu_vendor, c->facts->cpu_vendor) == 0)
        return NULL;
    return g_strdup_printf(
        "it cannot migrate: CPU of %s here, of %s on its current node",
        c->facts->cpu_vendor, c->owner->cpu_vendor);
}

static char *
check_cpu(const qm_candidate *c)
{
    return c->cpu != NULL ? g_strdup_printf("CPU: %s", c->cpu->text) : NULL;
}

static char *
missing_link(const qm_candidate *c, GStrv wanted, const char *what)
{
    for (unsigned i = 0; wanted != NULL && wanted[i] != NULL; i++)
        if (c->host->links != NULL && !qm__strv_has(c->host->links, wanted[i]))
            return g_strdup_printf("no %s %s here", what, wanted[i]);
    return NULL;
}

static char *
check_bridges(const qm_candidate *c)
{
    return missing_link(c, c->needs->bridges, "bridge");
}

static char *
check_devices(const qm_candidate *c)
{
    return missing_link(c, c->needs->devices, "network device");
}

static char *
check_networks(const qm_candidate *c)
{
    GStrv active = c->host->networks, inactive = c->host->inactive_networks;

    for (char **name = c->needs->networks; name != NULL && *name != NULL;
         name++)
        if (active != NULL && !qm__strv_has(active, *name))
            return g_strdup_printf(
                "libvirt network %s is not %s here", *name,
                inactive != NULL && qm__strv_has(inactive, *name) ? "active"
                                                                  : "defined");
    return NULL;
}

static char *
check_memory(const qm_candidate *c)
{
    uint64_t wanted = c->needs->memory / MIB + OVERHEAD;

    if (c->needs->hugepages || c->facts->memory == 0 ||
        c->facts->memory_free >= wanted)
        return NULL;
    return g_strdup_printf("%" PRIu64 " MiB of memory are free, it needs "
                           "%" PRIu64,
                           c->facts->memory_free, wanted);
}

static uint64_t
page_size(const qm_candidate *c)
{
    return c->needs->page != 0 ? c->needs->page : c->host->page;
}

/* Of the pages that it asks for; NULL: there are none of that size. */
static const qm_pages *
pages_for(const qm_candidate *c)
{
    uint64_t size = page_size(c);

    for (const qm_pages *p = c->host->pages; p->size != 0; p++)
        if (p->size == size)
            return p;
    return NULL;
}

static char *
lacks_pages(const qm_candidate *c, const char *what, uint64_t pages,
            uint64_t size)
{
    uint64_t wanted = c->needs->memory / MIB, have = pages * size / 1024;

    if (have >= wanted)
        return NULL;
    return g_strdup_printf("%" PRIu64 " MiB of huge pages (%" PRIu64 " KiB) %s"
                           ", it needs %" PRIu64,
                           have, size, what, wanted);
}

static char *
check_pages(const qm_candidate *c)
{
    const qm_pages *p = pages_for(c);

    if (!c->needs->hugepages || c->host->pages[0].size == 0 ||
        page_size(c) == 0)
        return NULL; /* not known */
    if (p == NULL)
        return g_strdup_printf("no huge pages of %" PRIu64 " KiB here",
                               page_size(c));
    return c->needs->pages ? NULL
                           : lacks_pages(c, "are here", p->total, p->size);
}

static char *
check_free_pages(const qm_candidate *c)
{
    const qm_pages *p = pages_for(c);

    return c->needs->hugepages && p != NULL && !c->needs->pages
               ? lacks_pages(c, "are free", p->free, p->size)
               : NULL;
}

/* It is started all the same, on others: see domain/edit/fit.h. */
static char *
lacks_pins(const char *wanted, const char *here, const char *what)
{
    qm_cpuset all, there, has;

    if (wanted == NULL || here == NULL || !qm__cpuset_parse(wanted, &all) ||
        !qm__cpuset_parse(here, &has))
        return NULL;
    there = all;
    if (qm__cpuset_keep(&there, &has) && qm__cpuset_equal(&there, &all))
        return NULL;
    return g_strdup_printf(
        "it is pinned to %s %s, here are %s: the pinning would be relaxed",
        what, wanted, here);
}

static char *
check_cpus(const qm_candidate *c)
{
    return lacks_pins(c->needs->cpus, c->host->cpus, "CPUs");
}

static char *
check_nodes(const qm_candidate *c)
{
    return lacks_pins(c->needs->nodes, c->host->nodes, "NUMA nodes");
}

/* --- how sure is it? ----------------------------------------------------- */

typedef enum { ALWAYS, NEVER, AS_LIBVIRT_CHECKS, WITHOUT_HOOKS } certainty;

static const struct {
    char *(*find)(const qm_candidate *c);
    certainty certain;
    bool network; /* a bridge, network or network device is missing */
} checks[] = {
    {check_storage, ALWAYS, false},
    {check_type, ALWAYS, false},
    {check_machine, ALWAYS, false},
    {check_cpu, AS_LIBVIRT_CHECKS, false},
    {check_bridges, WITHOUT_HOOKS, true},
    {check_devices, WITHOUT_HOOKS, true},
    {check_networks, WITHOUT_HOOKS, true},
    {check_pages, WITHOUT_HOOKS, false},
    {check_vendor, NEVER, false},
    {check_running_machine, NEVER, false},
    {check_nodes, NEVER, false},
    {check_cpus, NEVER, false},
    {check_free_pages, NEVER, false}, /* last: they change most */
    {check_memory, NEVER, false},
};

/* The first that is as certain as that. */
static char *
find(const qm_candidate *c, bool certain, bool *ret_network)
{
    const bool is_certain[] = {[ALWAYS] = true,
                               [NEVER] = false,
                               [AS_LIBVIRT_CHECKS] =
                                   c->cpu != NULL && c->cpu->certain,
                               [WITHOUT_HOOKS] = !c->host->hooks};

    for (size_t i = 0; i < G_N_ELEMENTS(checks); i++) {
        char *why =
            is_certain[checks[i].certain] == certain ? checks[i].find(c) : NULL;

        if (why != NULL) {
            *ret_network = checks[i].network;
            return why;
        }
    }
    return NULL;
}

char *
qm__ineligible(const qm_candidate *c, bool *ret_certain, bool *ret_network)
{
    bool network = false;
    char *why = c->here ? NULL : find(c, true, &network); /* here: so it can */

    *ret_certain = why != NULL;
    if (why == NULL && !c->here)
        why = find(c, false, &network);
    if (ret_network != NULL)
        *ret_network = network;
    return why;
}
