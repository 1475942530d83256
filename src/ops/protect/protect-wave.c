/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Creates the resources of prepared VMs in one update of the CIB.  Pacemaker
 * may manage a VM only after all nodes have probed it: otherwise it could stop
 * a copy under another host's libvirt.  A second update allows that.
 */
#include "config.h"
#include <string.h>
#include "base/crash.h"
#include "engine/action/adopt.h"
#include "hints/hints.h"
#include "interrupted.h"
#include "new-qemu.h"
#include "ops/cluster/resource-wait.h"
#include "ops/move/arrival.h"
#include "pacemaker/probe-history.h"
#include "protect-running.h"

#define CALL  (30 * QM_S)
#define OPEN  "<configuration>"
#define CLOSE "</configuration>"

typedef qm_protect_result protection;

static GPtrArray *
list_staged(const GPtrArray *wave)
{
    GPtrArray *staged = g_ptr_array_new();

    QM_EACH_IN (protection, p, wave)
        if (p->staged && p->error == NULL)
            g_ptr_array_add(staged, p);
    return staged;
}

/* Pacemaker merges the repeated sections. */
static bool
create_together(const GPtrArray *staged)
{
    g_autoptr(GString) all = g_string_new(NULL);

    QM_EACH_IN (const protection, p, staged) {
        g_autofree char *xml = qm__vm_config_xml(p->plan, true);

        g_string_append(all, xml);
    }
    (void) g_string_replace(all, CLOSE OPEN, "", 0);
    return qm__cib_apply(all->str, NULL);
}

/* If the update is rejected, the next ones show which VM is the cause. */
void
qm__protect_commit(const GPtrArray *wave)
{
    g_autoptr(GPtrArray) staged = list_staged(wave);
    bool created = staged->len > 1 && create_together(staged);

    QM_EACH_IN (protection, p, staged) {
        g_autofree char *xml = qm__vm_config_xml(p->plan, true);
        GError *why = NULL;

        if (!created && !qm__cib_apply(xml, &why) &&
            !qm__protect_roll_back(p, why, &p->error))
            continue;
        QM_CRASH_POINT("resource-created");
        qm__adopt_forget(p->dom->uuid);
    }
}

static void
await_probes(const GPtrArray *wave)
{
    g_autoptr(GPtrArray) staged = list_staged(wave);
    int64_t began = qm__now();

    QM_EACH_IN (protection, p, staged) {
        const qm_expected_probe probe = {p->plan->id, "quickmig",
                                         qm__protect_place(p)};

        if (!qm__await_expected(p->ctx, &probe,
                                began + p->ctx->move_timeout * QM_S, &p->error))
            (void) qm__protect_fail_unmanaged(probe.id, &p->error);
    }
}

static void
start_managing(const GPtrArray *wave)
{
    g_autoptr(GPtrArray) guards = g_ptr_array_new_with_free_func(g_free);
    g_autoptr(GPtrArray) staged = list_staged(wave);
    g_autoptr(GError) why = NULL;
    g_autofree char *xpath = NULL;

    if (staged->len == 0)
        return;
    QM_EACH_IN (const protection, p, staged)
        g_ptr_array_add(guards,
                        g_strconcat(p->plan->id, QM_GUARD_SUFFIX, NULL));
    QM_CRASH_POINT("resource-probed");
    xpath =
        qm__xpath_of_all("/cib/configuration/resources//nvpair", "@id", guards);
    if (qm__probe_duplicates_remove_with(xpath, qm__deadline_in(CALL), &why))
        QM_CRASH_POINT("resource-managed");
    QM_EACH_IN (protection, p, why != NULL ? staged : NULL) {
        p->error = g_error_copy(why);
        (void) qm__protect_fail_unmanaged(p->plan->id, &p->error);
    }
}

/* Pacemaker's status is not enough: the vault must agree. */
static bool
confirm_start(const protection *p, GError **error)
{
    g_autoptr(qm_vm_ref) target =
        qm__vm_ref_new(p->plan->id, p->url->text, p->ctx->connect);

    return qm__arrival_confirm(p->ctx, target, p->node, error);
}

static bool
await_start(protection *p, GError **error)
{
    int64_t deadline = qm__op_move_deadline(p->ctx);

    /* A VM that was stopped under VirtualDomain stays stopped. */
    p->off = p->request->stopped || (p->before != NULL && !p->resuming &&
                                     !(p->defined & QM_DEFINED_ACTIVE));
    if (p->off)
        return true;
    if (p->others == NULL)
        qm__op_progress(p->ctx, "Waiting for the cluster to start it");
    return qm__await_resource(p->ctx, p->plan->id, QM_AWAIT_STARTED, deadline,
                              &p->node, error) &&
           confirm_start(p, error);
}

static bool
is_new(const protection *p)
{
    return p->error == NULL && p->completed == NULL && !p->request->dry_run;
}

static void
await_starts(const GPtrArray *wave)
{
    g_autoptr(qm_read_cache) cache = qm__read_cache_begin();

    QM_EACH_IN (protection, p, wave)
        if (is_new(p))
            (void) await_start(p, &p->error);
}

void
qm__protect_watch(const GPtrArray *wave)
{
    await_probes(wave);
    start_managing(wave);
    QM_EACH_IN (protection, p, wave) {
        if (p->journal != NULL)
            qm__protect_journal_end(p->plan->id);
        g_clear_pointer(&p->journal, qm__lock_release);
    }
    await_starts(wave);
    QM_EACH_IN (protection, p, wave)
        if (is_new(p)) /* all nodes check it now */
            qm__hints_changed(p->dom->uuid, p->dom->name, p->plan->id);
    qm__protect_new_qemus(wave);
    QM_EACH_IN (protection, p, wave) {
        g_clear_pointer(&p->entry, qm__op_unregister);
        p->ctx = NULL;
    }
}
