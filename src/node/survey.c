/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * `quickmigd --survey`: one look at this host, and at what each VM of the
 * cluster needs; what came out is told to the cluster where it has changed
 * enough.  The daemon runs it now and then, as a process of its own: one that
 * hangs or dies hurts nobody.
 *
 * It is gentle: after the first time a few vaults are read, those whose copies
 * here are oldest, and attributes change seldom, since each change makes
 * Pacemaker think.
 */
#include "config.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <glib/gstdio.h>
#include <uuid/uuid.h>
#include "definitions.h"
#include "engine/rehearsal/migration-test.h"
#include "rating/uplinks.h"
#include "pacemaker/cib.h"
#include "domain/cpu.h"
#include "rating/host-memory.h"
#include "rating/host.h"
#include "base/log.h"
#include "node.h"
#include "base/runtime.h"
#include "rehearsals.h"
#include "storage/scsi/lun.h"
#include "survey-publish.h"
#include "pacemaker/model/published.h"
#include "metrics.h"
#include "base/daemon.h"
#include "backups.h"

#define AT_MOST  (40 * QM_S)
#define WAIT     (45 * QM_S) /* for another survey */
#define GIVE_WAY (60 * QM_S) /* to migrations and failovers */
#define POLL     (500 * QM_MS)
#define CALL     (10 * QM_S)
#define SPREAD   (5 * QM_S) /* VMs may wait for it */
#define END      (2 * QM_S) /* a stop waits for it */

static int64_t
call_deadline(const survey *s)
{
    return MIN(qm__deadline_in(CALL), s->deadline);
}

/* The next survey finds what is left. */
static void
publish(const survey *s)
{
    (void) qm__attr_batch_apply(s->batch, s->deadline);
}

static void
spread(survey *s)
{
    g_autoptr(GError) why = NULL;

    if (!survey_spread(s, &why))
        qm__warning("%s", why->message);
}

/* What everybody has told. */
static bool
listen(survey *s, GError **error)
{
    if (!qm__cluster_open(call_deadline(s), &s->cluster, error) ||
        !qm__cib_load(call_deadline(s), &s->cib, error))
        return false;
    s->told = qm__told_read(s->cib);
    s->self = g_strdup(qm__cluster_self(s->cluster)->name);
    s->batch = qm__attr_batch_new(s->cib, s->self);
    return true;
}

static void
tell_initiator(const survey *s)
{
    g_autofree char *name = NULL;
    g_autoptr(GError) why = NULL;

    if (qm__initiator_name(&name, &why))
        survey_tell(s, QM_TOLD_INITIATOR, NULL, name);
    else
        qm__info("%s", why->message);
}

/* A guest can be continued where there is a CPU that has as much as its own.
 * With its host's own CPU it may have all of that.  NULL: not known, or it runs
 * nowhere else.  The caller frees. */
static char *
running_cpu(const survey *s, const survey_vm *vm)
{
    const char *owner = qm__told_where(s->told, vm->resource);
    const char *line = NULL;
    char *xml = NULL;
    qm_cpu cpu = {0};

    if (vm->needs == NULL || owner == NULL || strcmp(owner, s->self) == 0)
        return NULL;
    line = qm__told_get(s->told, owner, TOLD_GUEST_CPU, vm->resource);
    if (line == NULL && vm->needs->host_cpu)
        line = qm__told_get(s->told, owner, QM_TOLD_CPU, NULL);
    if (line == NULL || !qm__cpu_parse(line, &cpu, NULL))
        return NULL;
    if (g_strcmp0(cpu.type, vm->needs->type) == 0)
        xml = g_steal_pointer(&cpu.xml);
    qm__cpu_clear(&cpu);
    return xml;
}

/* The message about a changed definition may be lost, or arrive while a survey
 * reads the old one.  The attribute that backs it up stays. */
static void
expire_changed(const survey *s)
{
    g_autoptr(GString) now = g_string_new(NULL);
    /* There is none after a boot. */
    g_autofree char *seen = survey_read(s->dir, "changes", "");

    for (const char *const *n = qm__told_nodes(s->told); *n != NULL; n++) {
        g_auto(GStrv) ids = qm__told_names(s->told, *n, QM_TOLD_DEFINITION);

        for (char **id = ids; *id != NULL; id++) {
            g_autofree char *line = g_strdup_printf(
                "%s %s\n", *id,
                qm__told_get(s->told, *n, QM_TOLD_DEFINITION, *id));
            uuid_t uuid;

            if (seen != NULL && strstr(seen, line) == NULL &&
                uuid_parse(*id, uuid) == 0)
                qm__definitions_expire(uuid);
            g_string_append(now, line);
        }
    }
    survey_write(s->dir, "changes", "", now->str);
}

static bool
check(survey *s, GError **error)
{
    g_autoptr(GHashTable) catalog = NULL;

    if (!survey_check(s, &catalog, error))
        return false;
    s->uplinks = survey_uplinks(s->vms, catalog, s->deadline);
    return true;
}

static bool
look(survey *s, GError **error)
{
    g_autoptr(GArray) vms = g_array_new(FALSE, FALSE, sizeof(qm_host_vm));
    g_autoptr(GPtrArray) running = g_ptr_array_new_with_free_func(g_free);

    if (!listen(s, error))
        return false;
    /* Vaults and libvirt may take their time, or not answer.  A VM whose other
     * nodes have gone does not wait for that. */
    survey_reconsider(s);
    publish(s);
    tell_initiator(s);
    if (!qm__given_of(s->cib, s->self, call_deadline(s), &s->given, error))
        return false;
    spread(s);
    if (survey_has_stranded(s, NULL))
        publish(s);
    expire_changed(s);
    s->vms = survey_vms_read(s->cib, s->given, s->dir,
                             qm__cluster_self(s->cluster), s->deadline);
    QM_EACH_IN (const survey_vm, vm, s->vms) {
        char *cpu = running_cpu(s, vm);
        qm_host_vm ask = {vm->needs, vm->here ? vm->local.uuid : NULL, cpu};

        g_ptr_array_add(running, cpu);
        g_array_append_val(vms, ask);
    }
    return qm__host_read(NULL, vms, call_deadline(s), &s->view, error) &&
           check(s, error);
}

/* What guests have not used yet is not free: see engine/boot/admission.c. */
static void
deduct_guests(const survey *s)
{
    uint64_t left = qm__guest_memory_limit(qm__cib_node(s->cib, s->self));

    QM_EACH_IN (const survey_vm, vm, s->vms)
        if (vm->here && vm->needs != NULL)
            left -= MIN(left, vm->needs->memory >> 20);
    s->view->facts->memory_free = MIN(s->view->facts->memory_free, left);
}

static void
steady(survey *s)
{
    g_autoptr(qm_node_facts) told = survey_facts_of(s, s->self);

    s->steady = *s->view->facts;
    s->steady.memory_free = qm__facts_steady_memory(told, s->view->facts);
}

static void
write_metrics(const survey *s)
{
    const char *path = qm__given_setting(s->given, "metrics");
    g_autofree char *text = NULL;
    g_autoptr(GError) why = NULL;

    if (path == NULL || path[0] == '\0')
        return;
    text = metrics_collect(s->vms, s->dir, s->view->facts);
    if (!survey_metrics_write(path, text, &why))
        qm__warning("%s", why->message);
}

static void
clear(survey *s)
{
    qm__cluster_close(s->cluster);
    qm__cib_unref(s->cib);
    g_free(s->self);
    qm__attr_batch_free(s->batch);
    qm__told_free(s->told);
    qm__given_free(s->given);
    qm__spread_free(s->plan);
    g_clear_pointer(&s->vms, g_ptr_array_unref);
    g_clear_pointer(&s->uplinks, g_ptr_array_unref);
    qm__host_view_free(s->view);
}

G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(survey, clear)

static void
log_uplinks(const survey *s)
{
    g_autoptr(GPtrArray) before = qm__uplinks_parse(
        qm__told_get(s->told, s->self, QM_TOLD_UPLINKS, NULL));

    QM_EACH_IN (const qm_uplink, now, s->uplinks) {
        const qm_uplink *was = qm__uplinks_find(before, now->network);

        if (g_strcmp0(was != NULL ? was->problem : NULL, now->problem) == 0)
            continue;
        if (now->problem != NULL)
            qm__warning("%s", now->problem);
        else
            qm__notice("the uplink of %s is stable again", now->network);
    }
}

static void
add_migration_test(qm_node_facts *facts)
{
    g_autoptr(qm_rehearsal) r = qm__migration_test_load();

    if (r == NULL || r->outdated)
        return;
    facts->migration_test = r->state;
    facts->migration_problem = g_steal_pointer(&r->reason);
}

static void
report(survey *s)
{
    g_autofree char *uplinks = qm__uplinks_format(s->uplinks);
    bool new_facts;

    s->view->facts->quickmig = g_strdup(PACKAGE_VERSION);
    s->view->facts->storage_us = survey_latency(s->vms, s->dir);
    s->view->facts->storage_mbs = survey_rate(s->vms, s->dir);
    survey_network(s->dir, s->view->facts);
    add_migration_test(s->view->facts);
    log_uplinks(s);
    survey_tell(s, QM_TOLD_UPLINKS, NULL, uplinks);
    deduct_guests(s);
    steady(s);
    if (s->view->cpu != NULL)
        survey_tell(s, QM_TOLD_CPU, NULL, s->view->cpu);
    s->rehearsals = survey_rehearsals(s);
    survey_tell_verdicts(s);
    new_facts = survey_tell_facts(s);
    if (qm__attr_batch_apply(s->batch, s->deadline) && new_facts)
        survey_facts_told(s->dir);
    g_clear_pointer(&s->rehearsals, g_hash_table_unref);
    write_metrics(s);
    survey_evacuate(s);
    survey_limits(s);
}

/* One at a time, or the slower one would publish its older results last. */
bool
qm__survey_now(const char *const *resources, int64_t deadline, GError **error)
{
    g_autofree char *path = survey_file(survey_dir(), "lock", "");
    g_autoptr(qm_lock) lock = NULL;
    g_auto(survey) s = {.dir = survey_dir()};
    int64_t began = qm__now();
    int64_t fresh_until;
    bool ok;

    if (!qm__runtime_prepare(NULL, error))
        return false;
    (void) g_mkdir(s.dir, 0700); /* it may be there */
    if (!qm__lock_take(path, "the periodic check",
                       MIN(qm__deadline_in(WAIT), deadline), &lock, error))
        return false;
    for (guint i = 0; resources != NULL && resources[i] != NULL; i++)
        survey_vm_expire(s.dir, resources[i]);
    survey_write_time("began", "", began);
    fresh_until = qm__deadline_in(CALL);
    s.deadline = MIN(qm__deadline_in(AT_MOST), deadline);
    ok = look(&s, error);
    /* The ratings go out with the rest, unless they are stale by now. */
    if (s.batch != NULL && (!ok || qm__passed(fresh_until))) {
        qm__attr_batch_drop(s.batch, QM_TOLD_RATING);
        (void) qm__spread_main(); /* it logs a failure */
    }
    if (ok)
        report(&s);
    else if (s.batch != NULL)
        publish(&s);
    if (s.vms != NULL) /* also while libvirt is down */
        qm__backups_poll(s.cib, s.vms);
    return ok;
}

/* A ban that leaves a VM no node cannot wait. */
static void
lift_bans(void)
{
    g_auto(survey) s = {.deadline = qm__deadline_in(CALL)};

    if (!listen(&s, NULL))
        return;
    survey_reconsider(&s);
    publish(&s);
}

void
qm__survey_end(void)
{
    g_auto(survey) s = {.deadline = qm__deadline_in(END)};

    if (listen(&s, NULL)) /* else the attributes end with the cluster */
        qm__attributes_end(s.cib, s.self, s.deadline);
}

/* The file "bans" names a VM that this node bans, or is empty.  Without it, the
 * other nodes need this survey now. */
static void
give_way(void)
{
    int64_t until = qm__deadline_in(GIVE_WAY), lift_at = 0;

    while (qm__rush_lasts() && !qm__passed(until)) {
        g_autofree char *banned = survey_read(survey_dir(), "bans", "");

        if (banned == NULL)
            return;
        if (*banned != '\0' && qm__passed(lift_at)) {
            lift_bans();
            lift_at = qm__deadline_in(SPREAD);
        }
        g_usleep(POLL);
    }
}

void
qm__survey_hurry(void)
{
    survey_write(survey_dir(), "bans", "", NULL);
}

int64_t
qm__survey_began(void)
{
    return survey_read_time("began", "");
}

int
qm__survey_main(void)
{
    g_autoptr(GError) error = NULL;

    give_way();
    qm__role_restart_timeout();
    if (qm__survey_now(NULL, qm__deadline_in(WAIT + AT_MOST), &error))
        return EXIT_SUCCESS;
    qm__warning("cannot rate this node: %s", error->message);
    return EXIT_FAILURE;
}

int
qm__spread_main(void)
{
    g_auto(survey)
        s = {.dir = survey_dir(), .deadline = qm__deadline_in(SPREAD)};
    g_autoptr(GError) why = NULL;

    if (!listen(&s, &why) ||
        !qm__given_of(s.cib, s.self, s.deadline, &s.given, &why) ||
        !survey_spread(&s, &why)) {
        qm__warning("cannot publish the failover destinations: %s",
                    why->message);
        return EXIT_FAILURE;
    }
    if (qm__attr_batch_apply(s.batch, s.deadline))
        return EXIT_SUCCESS;
    qm__warning("published only some of the failover destinations, because "
                "the cluster is busy; the next survey publishes the rest");
    return EXIT_FAILURE;
}
