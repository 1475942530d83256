/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The nodes' migration tests.  This node's is run now, unless it has passed
 * with the installed programs; the others publish theirs.
 */
#include "config.h"
#include <unistd.h>
#include "base/each.h"
#include "base/share.h"
#include "doctor.h"
#include "engine/rehearsal/migration-test.h"
#include "rating/facts.h"

void
cli_patient_migration(const qm_op_context *ctx, cli_patient *p)
{
    g_autoptr(qm_mount) hung = qm__share_past_outage(); /* may block libvirtd */
    g_autoptr(qm_rehearsal) last = NULL;

    if (p->self == NULL || p->host == NULL || ctx->connect != NULL ||
        hung != NULL || geteuid() != 0)
        return;
    last = qm__migration_test_load();
    p->migration =
        last != NULL && qm__rehearsal_is_ready(last) && last->reason == NULL
            ? g_steal_pointer(&last)
            : qm__migration_test_run();
}

static void
report(cli_examination *x, const char *node, qm_rehearsal_state state,
       const char *reason)
{
    bool failed = state == QM_REHEARSAL_FAILED;

    if (reason == NULL)
        return;
    cli_find(x, failed ? CLI_ERROR : CLI_WARNING, node,
             g_strdup_printf("%s: %s",
                             failed ? "migration fails there"
                             : state == QM_REHEARSAL_PASSED
                                 ? "migration is slower there"
                                 : "migration could not be tested there",
                             reason),
             g_strdup("quickmig doctor   # there, to test again after a repair "
                      "or an update of quickmig"));
}

/* An untested node matters once its programs differ from this one's. */
static void
report_published(cli_examination *x, const char *node,
                 const qm_node_facts *ours)
{
    g_autoptr(qm_node_facts) f = cli_facts_of(x->patient, node);

    if (f == NULL)
        return;
    report(x, node, (qm_rehearsal_state) f->migration_test,
           f->migration_problem);
    if (f->migration_test == QM_REHEARSAL_UNVERIFIED &&
        f->migration_problem == NULL && ours != NULL &&
        (f->libvirt != ours->libvirt || f->qemu != ours->qemu))
        cli_find(x, CLI_INFO, node,
                 g_strdup("migration has not been tested with its libvirt and "
                          "QEMU yet"),
                 g_strdup("quickmig doctor --all"));
}

void
cli_check_migration(cli_examination *x)
{
    const cli_patient *p = x->patient;
    g_autoptr(qm_node_facts) ours =
        p->self != NULL ? cli_facts_of(p, p->self) : NULL;

    QM_EACH (n, p->monitor->hosts)
        if (p->migration != NULL && g_strcmp0(n->name, p->self) == 0)
            report(x, n->name, p->migration->state, p->migration->reason);
        else
            report_published(x, n->name, ours);
}
