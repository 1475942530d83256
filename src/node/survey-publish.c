/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include "base/log.h"
#include "base/plain.h"
#include "pacemaker/cluster.h"
#include "rating/eligible.h"
#include "rating/verdict.h"
#include "rehearsals.h"
#include "survey-publish.h"
#include "pacemaker/deferred.h"

#define CALL (10 * QM_S)

/* What did not get through is different the next time, too. */
static bool
publish(const survey *s, const char *attribute, const char *value)
{
    g_autoptr(GError) why = NULL;

    s->pace->changes++;
    if (qm__cluster_tell(attribute, value,
                         MIN(qm__deadline_in(CALL), s->deadline), &why))
        return true;
    qm__warning("%s", why->message);
    return false;
}

void
survey_tell(const survey *s, const char *prefix, const char *name,
            const char *value)
{
    g_autofree char *attribute = g_strconcat(prefix, name, NULL);

    if (g_strcmp0(qm__told_get(s->told, s->self, prefix, name), value) != 0)
        (void) publish(s, attribute, value);
}

void
survey_tell_facts(const survey *s)
{
    g_autofree char *text = qm__facts_to_json(s->view->facts);
    const char *before = qm__told_get(s->told, s->self, QM_TOLD_FACTS, NULL);
    g_autoptr(qm_node_facts) told = qm__facts_published(before);

    if (g_strcmp0(before, text) == 0 ||
        (told != NULL && !qm__facts_worth_telling(told, s->view->facts,
                                                  survey_facts_age(s->dir))))
        return;
    if (publish(s, QM_TOLD_FACTS, text))
        survey_facts_told(s->dir);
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

static bool
is_stranded(const survey *s, const char *resource)
{
    for (guint i = 0; s->plan != NULL && i < s->plan->c->users->len; i++) {
        const qm_capacity_user *user = s->plan->c->users->pdata[i];

        if (g_strcmp0(user->id, resource) == 0)
            return user->wanted && user->node < 0;
    }
    return false;
}

static const char *
verdict_of(const survey *s, const char *resource, qm_finding finding)
{
    return is_stranded(s, resource)
               ? qm__verdict_stranded(s->told, s->self, resource, finding)
               : qm__verdict(s->told, s->self, resource, finding);
}

static void
tell_verdict(const survey *s, const char *resource, const char *verdict,
             const char *why)
{
    /* A verdict is never there without its reason. */
    if (why != NULL)
        survey_tell(s, QM_TOLD_REASON, resource, why);
    survey_tell(s, QM_TOLD_ELIGIBLE, resource, verdict);
    if (why == NULL)
        survey_tell(s, QM_TOLD_REASON, resource, NULL);
}

bool
survey_said_no(const survey *s, const char *resource)
{
    return g_strcmp0(qm__told_get(s->told, s->self, QM_TOLD_ELIGIBLE, resource),
                     "no") == 0;
}

/* Nothing new is known of it, and a "no" ends all the same when no other node
 * is left. */
static void
reconsider(const survey *s, const char *resource)
{
    if (survey_said_no(s, resource))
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
    const char *verdict;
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
    verdict = verdict_of(s, vm->resource, finding);
    tell_verdict(s, vm->resource, verdict, why);
    /* A start that has begun meanwhile may succeed, and a ban would stop it. */
    if (g_strcmp0(verdict, "no") == 0 && survey_vm_look(vm, &here)) {
        g_autofree char *name =
            g_strconcat(QM_TOLD_ELIGIBLE, vm->resource, NULL);
        g_autoptr(GError) failed = NULL;

        if (!qm__cluster_tell_now(name, "last", qm__deadline_in(CALL), &failed))
            qm__warning("%s", failed->message);
    }
}

static bool
may_continue(const survey *s)
{
    return qm__attr_rate_allows(s->pace, s->deadline);
}

static void
tell_vms(const survey *s, bool here)
{
    for (guint i = 0; i < s->vms->len; i++)
        if (((const survey_vm *) s->vms->pdata[i])->here == here &&
            may_continue(s))
            tell_vm(s, i);
}

void
survey_reconsider(const survey *s)
{
    g_auto(GStrv) names = qm__told_names(s->told, s->self, QM_TOLD_ELIGIBLE);

    for (guint i = 0; names[i] != NULL && may_continue(s); i++)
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
            if (!is_there(s, names[i]) && may_continue(s))
                survey_tell(s, prefixes[p], names[i], NULL);
    }
}

/* VMs that run here come first: the other nodes' verdicts depend on them. */
void
survey_tell_verdicts(const survey *s)
{
    tell_vms(s, true);
    tell_vms(s, false);
    forget_old(s);
}
