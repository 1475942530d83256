/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * In what the other nodes differ from this one, and should not: their clocks,
 * and the programs that run VMs there.
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include "base/each.h"
#include "base/timeouts.h"
#include "doctor.h"
#include "hints/clocks.h"
#include "rating/facts.h"

#define ANSWERS (2 * QM_S) /* a busy node is slow to say */
#define ALLOWED (5 * QM_S) /* what takeovers allow for */
#define APART   QM_S       /* no synchronized clock is so far off */

void
cli_patient_clocks(cli_patient *p)
{
    (void) qm__clocks_ask(qm__deadline_in(ANSWERS), &p->clocks,
                          NULL); /* NULL: the check "cluster" says so */
}

/* --- clocks -------------------------------------------------------------- */

static char *
name_of(const cli_patient *p, uint32_t id)
{
    QM_EACH (n, p->monitor->hosts)
        if (n->id == id)
            return g_strdup(n->name);
    return NULL;
}

void
cli_check_clocks(cli_examination *x)
{
    const GArray *clocks = x->patient->clocks;

    QM_EACH_ITEM (const qm_clock, c, clocks) {
        int64_t off = ABS(c->ahead) - c->within;
        g_autofree char *node = NULL;

        if (off <= APART || (node = name_of(x->patient, c->node)) == NULL)
            continue;
        cli_find(
            x, off > ALLOWED ? CLI_ERROR : CLI_WARNING, node,
            g_strdup_printf("its clock is %.1f s %s that of %s; Pacemaker "
                            "orders actions by "
                            "their nodes' times, so keep the skew below %d s",
                            (double) ABS(c->ahead) / (double) QM_S,
                            c->ahead > 0 ? "ahead of" : "behind",
                            cli_self_name(x->patient), (int) (ALLOWED / QM_S)),
            g_strdup(CLI_SET_NTP "   # on both; with chrony, then: "
                                 "chronyc makestep"));
    }
}

/* --- versions ------------------------------------------------------------ */

qm_node_facts *
cli_facts_of(const cli_patient *p, const char *node)
{
    return qm__facts_published(qm__cib_transient(p->cib, node, QM_TOLD_FACTS));
}

static void
compare_program(cli_examination *x, const char *node, const char *program,
                uint64_t theirs, uint64_t ours)
{
    if (theirs == 0 || ours == 0 || theirs == ours)
        return;
    cli_find(x, CLI_INFO, node,
             g_strdup_printf("it has %s %" PRIu64 ".%" PRIu64 ".%" PRIu64
                             ", and %s has %" PRIu64 ".%" PRIu64 ".%" PRIu64
                             ": a VM that was booted with the newer one may "
                             "not fit the older one",
                             program, theirs / 1000000, theirs / 1000 % 1000,
                             theirs % 1000, cli_self_name(x->patient),
                             ours / 1000000, ours / 1000 % 1000, ours % 1000),
             NULL);
}

static void
compare_quickmig(cli_examination *x, const char *node, const char *theirs)
{
    if (theirs == NULL || strcmp(theirs, PACKAGE_VERSION) == 0)
        return;
    cli_find(x, CLI_WARNING, node,
             g_strdup_printf("it has quickmig %s, and %s has " PACKAGE_VERSION
                             ": VMs can migrate between them, but the older "
                             "one lacks the newer one's safeguards",
                             theirs, cli_self_name(x->patient)),
             g_strdup("install the same package on both; no VM is touched"));
}

void
cli_check_versions(cli_examination *x)
{
    const cli_patient *p = x->patient;
    g_autoptr(qm_node_facts) ours =
        p->self != NULL ? cli_facts_of(p, p->self) : NULL;

    QM_EACH (n, p->monitor->hosts) {
        g_autoptr(qm_node_facts) theirs = NULL;

        if (g_strcmp0(n->name, p->self) == 0)
            continue;
        theirs = cli_facts_of(p, n->name);
        if (theirs == NULL)
            continue; /* its quickmigd does not run */
        compare_quickmig(x, n->name, theirs->quickmig);
        if (ours == NULL)
            continue;
        compare_program(x, n->name, "libvirt", theirs->libvirt, ours->libvirt);
        compare_program(x, n->name, "QEMU", theirs->qemu, ours->qemu);
    }
}
