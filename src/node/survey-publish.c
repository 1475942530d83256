/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include "base/plain.h"
#include "pacemaker/cluster.h"
#include "rating/eligible.h"
#include "rating/verdict.h"
#include "rehearsals.h"
#include "survey-publish.h"

void
survey_tell(const survey *s, const char *prefix, const char *name,
            const char *value)
{
    g_autofree char *attribute = g_strconcat(prefix, name, NULL);

    qm__attr_batch_add(s->batch, attribute, value, NULL);
}

bool
survey_tell_facts(const survey *s)
{
    g_autofree char *text = qm__facts_to_json(s->view->facts);
    const char *before = qm__told_get(s->told, s->self, QM_TOLD_FACTS, NULL);
    g_autoptr(qm_node_facts) told = qm__facts_published(before);
    const qm_node_facts *now = s->view->facts;
    int64_t age = survey_facts_age(s->dir);

    if (g_strcmp0(before, text) == 0 ||
        (told != NULL && !qm__facts_worth_telling(told, now, age)))
        return false;
    survey_tell(s, QM_TOLD_FACTS, NULL, text);
    return true;
}

qm_node_facts *
survey_facts_of(const survey *s, const char *node)
{
    return qm__facts_published(
        qm__told_get(s->told, node, QM_TOLD_FACTS, NULL));
}

/* What speaks against it here; @ret_why: NULL: nothing. */
static qm_finding
examine(const survey *s, guint i, char **ret_why)
{
    static const qm_needs unknown = {0};
    const survey_vm *vm = s->vms->pdata[i];
    const char *where = qm__told_where(s->told, vm->resource);
    g_autoptr(qm_node_facts) owner = survey_facts_of(s, where);
    qm_candidate c = {
        .needs = vm->needs != NULL ? vm->needs : &unknown,
        .host = &s->view->host,
        .facts = &s->steady,
        .owner = owner,
        .runs_as = qm__told_get(s->told, where, TOLD_MACHINE, vm->resource),
        .cpu = s->view->cpu_problems->pdata[i],
        .storage_problem = vm->problem};
    const qm_rehearsal *last = g_hash_table_lookup(s->rehearsals, vm->resource);
    bool failed =
        last != NULL && last->state == QM_REHEARSAL_FAILED && !last->outdated;
    const struct {
        const char *why;
        qm_finding finding;
    } others[] = {{vm->missing, QM_FINDING_LIKELY},
                  {vm->no_carrier, QM_FINDING_LIKELY},
                  {failed ? last->reason : NULL, QM_FINDING_REHEARSAL},
                  {vm->doubt, QM_FINDING_DOUBT}};
    qm_finding finding;
    bool certain;

    *ret_why = qm__ineligible(&c, &certain, NULL);
    finding = certain            ? QM_FINDING_CERTAIN
              : *ret_why != NULL ? QM_FINDING_DOUBT
                                 : QM_FINDING_NOTHING;
    for (size_t n = 0; !certain && n < G_N_ELEMENTS(others); n++) {
        if (others[n].why == NULL)
            continue;
        if (others[n].finding != finding) {
            g_free(*ret_why);
            *ret_why = g_strdup(others[n].why);
        }
        finding = others[n].finding;
        break;
    }
    if (*ret_why != NULL)
        g_strdelimit(qm__one_line(*ret_why), "\t\"", ' ');
    return finding;
}

bool
survey_has_stranded(const survey *s, const char *resource)
{
    for (guint i = 0; s->plan != NULL && i < s->plan->c->users->len; i++) {
        const qm_capacity_user *user = s->plan->c->users->pdata[i];

        if ((resource != NULL ? qm__same(user->id, resource) : user->vm) &&
            user->wanted && user->node < 0)
            return true;
    }
    return false;
}

static const char *
verdict_of(const survey *s, const char *resource, qm_finding finding)
{
    return survey_has_stranded(s, resource)
               ? qm__verdict_stranded(s->told, s->self, resource, finding)
               : qm__verdict(s->told, s->self, resource, finding);
}

static void
tell_verdict(const survey *s, const survey_vm *vm, qm_finding finding,
             const char *why)
{
    const char *resource = vm->resource;
    const char *verdict = verdict_of(s, resource, finding);
    g_autofree char *name = g_strconcat(QM_TOLD_ELIGIBLE, resource, NULL);

    if (qm__same(verdict, "no"))
        survey_write(s->dir, "bans", "", resource);
    /* A verdict is never there without its reason. */
    if (why != NULL)
        survey_tell(s, QM_TOLD_REASON, resource, why);
    qm__attr_batch_add(s->batch, name, verdict,
                       qm__same(verdict, "no") ? vm->vault : NULL);
    if (why == NULL)
        survey_tell(s, QM_TOLD_REASON, resource, NULL);
}

static bool
is_banned(const survey *s, const char *resource)
{
    return g_strcmp0(qm__told_get(s->told, s->self, QM_TOLD_ELIGIBLE, resource),
                     "no") == 0;
}

/* Nothing new is known of it, and a "no" ends all the same when no other node
 * is left. */
static void
reconsider(const survey *s, const char *resource)
{
    if (is_banned(s, resource))
        survey_tell(s, QM_TOLD_ELIGIBLE, resource,
                    verdict_of(s, resource, QM_FINDING_CERTAIN));
}

/* The look at this host took its time: whether the VM has come meanwhile is
 * asked last. */
static void
tell_vm(const survey *s, guint i)
{
    const survey_vm *vm = s->vms->pdata[i];
    g_autofree char *why = NULL;
    qm_finding finding = examine(s, i, &why);
    bool here;

    if (vm->here) {
        survey_tell(s, TOLD_MACHINE, vm->resource, s->view->machines->pdata[i]);
        survey_tell(s, TOLD_GUEST_CPU, vm->resource, s->view->cpus->pdata[i]);
    }
    if (survey_vm_look(vm, &here)) {
        finding = here ? QM_FINDING_HERE : QM_FINDING_NOTHING;
        g_clear_pointer(&why, g_free);
    } else if (vm->unread ||
               ((vm->needs == NULL || !vm->checked) && vm->problem == NULL)) {
        reconsider(s, vm->resource);
        return;
    }
    tell_verdict(s, vm, finding, why);
}

static void
tell_vms(const survey *s, bool here)
{
    for (guint i = 0; i < s->vms->len; i++)
        if (((const survey_vm *) s->vms->pdata[i])->here == here)
            tell_vm(s, i);
}

void
survey_reconsider(const survey *s)
{
    g_auto(GStrv) names = qm__told_names(s->told, s->self, QM_TOLD_ELIGIBLE);

    for (guint i = 0; names[i] != NULL; i++)
        reconsider(s, names[i]);
}

static bool
is_there(const survey *s, const char *resource)
{
    QM_EACH_IN (survey_vm, vm, s->vms)
        if (strcmp(vm->resource, resource) == 0)
            return true;
    return false;
}

/* Of resources that the cluster has no more. */
static void
forget_old(const survey *s)
{
    static const char *const prefixes[] = {QM_TOLD_ELIGIBLE, QM_TOLD_REASON,
                                           QM_TOLD_RATING, TOLD_MACHINE,
                                           TOLD_GUEST_CPU};

    for (size_t p = 0; p < G_N_ELEMENTS(prefixes); p++) {
        g_auto(GStrv) names = qm__told_names(s->told, s->self, prefixes[p]);

        for (guint i = 0; names[i] != NULL; i++)
            if (!is_there(s, names[i]))
                survey_tell(s, prefixes[p], names[i], NULL);
    }
}

/* VMs that run here come first: the other nodes' verdicts depend on them. */
void
survey_tell_verdicts(const survey *s)
{
    const char *banned = ""; /* any of them */

    QM_EACH_IN (const survey_vm, vm, s->vms)
        if (is_banned(s, vm->resource))
            banned = vm->resource;
    survey_write(s->dir, "bans", "", banned);
    tell_vms(s, true);
    tell_vms(s, false);
    forget_old(s);
}
