/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * libvirt refuses a domain that is pinned to processors or NUMA nodes which the
 * host does not have.  Of those that it has the domain gets its own; if there
 * are none, all.
 */
#include "config.h"
#include <string.h>
#include "base/strv.h"
#include "fit-internal.h"
#include "domain/pins.h"
#include "domain/domxml-internal.h"

typedef struct {
    qm_fitting *f;
    qm_cpuset here;
    bool changed, fits; /* all that was changed is as in the vault again */
} pinning;

/* Of what is wanted, what there is here. */
static char *
pin_here(const pinning *p, const char *wanted)
{
    qm_cpuset all, there;

    if (!qm__cpuset_parse(wanted, &all))
        return g_strdup(wanted); /* libvirt will say */
    there = all;
    if (!qm__cpuset_keep(&there, &p->here))
        there = p->here;
    return qm__cpuset_equal(&there, &all) ? g_strdup(wanted)
                                          : qm__cpuset_text(&there);
}

static void
fit_pin(void *opaque, xmlNode *element, const char *attribute,
        const char *place)
{
    pinning *p = opaque;
    g_autofree char *now = qm__walk_get(element, attribute);
    g_autofree char *wanted = qm__fit_wanted(p->f, place, now);
    g_autofree char *there = pin_here(p, wanted);

    if (strcmp(there, wanted) != 0) {
        qm__fit_keep(p->f, place, wanted, there);
        p->fits = false;
    }
    if (strcmp(there, now) == 0)
        return;
    p->changed = true;
    qm__xml_set(element, attribute, there);
}

static void
fit_kind(qm_fitting *f, qm_pin_kind kind, const char *here, const char *what)
{
    pinning p = {.f = f, .fits = true};

    if (here == NULL || !qm__cpuset_parse(here, &p.here))
        return; /* not known */
    qm__pins_visit(f->root, kind, fit_pin, &p);
    if (p.changed)
        qm__strv_take(&f->changes,
                      p.fits
                          ? g_strdup_printf("pinned to its %s again", what)
                          : g_strdup_printf(
                                "not pinned as it should be: %s has only %s %s",
                                f->host->node, what, here));
}

void
qm__fit_pins(qm_fitting *f)
{
    fit_kind(f, QM_PIN_CPU, f->host->cpus, "CPUs");
    fit_kind(f, QM_PIN_NODE, f->host->nodes, "NUMA nodes");
}
