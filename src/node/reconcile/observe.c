/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Collects the facts for one pass, without libvirt or a vault.  While all is
 * well, that takes one read of the CIB, and of an attribute in every other
 * pass.
 */
#include "config.h"
#include <uuid/uuid.h>
#include <string.h>
#include "base/daemon.h"
#include "base/each.h"
#include "engine/action/postpone.h"
#include "engine/migrate/dead-worker.h"
#include "ops/protect/interrupted.h"
#include "ops/vault/vault-move.h"
#include "pacemaker/edit/stop-hold.h"
#include "pacemaker/edit/temporary.h"
#include "pacemaker/fail-count.h"
#include "pacemaker/model/published.h"
#include "pacemaker/probe-history.h"
#include "pacemaker/rest.h"
#include "pass.h"
#include "virt/stall.h"
#include "virt/vm.h"
#include "pacemaker/edit/vm-config.h"
#include "engine/outage/share-outage.h"
#include "base/runtime.h"

#define RECORDED (10 * QM_S) /* until Pacemaker has recorded a failure */

static void
free_vm(gpointer data)
{
    qm_pass_vm *vm = data;

    qm__local_clear(&vm->note);
    qm__config_unref(vm->config);
    g_free(vm);
}

void
qm__pass_clear(qm_pass *p)
{
    g_clear_pointer(&p->node.vms, g_ptr_array_unref);
    g_clear_pointer(&p->by_id, g_hash_table_unref);
    g_clear_pointer(&p->reports, g_hash_table_unref);
    g_clear_pointer(&p->waits, g_ptr_array_unref);
    g_clear_pointer(&p->temporary, g_ptr_array_unref);
    qm__status_free(p->status);
    qm__cib_unref(p->cib);
}

static qm_pass_vm *
need_vm(qm_pass *p, const char *resource)
{
    qm_pass_vm *vm = g_hash_table_lookup(p->by_id, resource);

    if (vm != NULL)
        return vm;
    vm = g_new0(qm_pass_vm, 1);
    vm->view.resource = g_intern_string(resource);
    vm->view.memo = qm__memo_load(resource);
    g_ptr_array_add(p->node.vms, vm);
    g_hash_table_insert(p->by_id, (gpointer) vm->view.resource, vm);
    return vm;
}

/* --- this node ----------------------------------------------------------- */

/* A monitor reports an outage sooner, but none runs during other actions. */
static bool
is_suspect(const qm_local *note, bool any_outage)
{
    g_autoptr(qm_mount) hung =
        any_outage ? qm__outage_of_guest(note->uuid) : NULL;

    return hung != NULL || (any_outage && qm__guest_is_in_transit(note)) ||
           qm__stall_get(note->uuid, note->generation, NULL) !=
               QM_GUEST_UNKNOWN ||
           qm__known_loss(note) != QM_LOSS_NONE;
}

/* False: quickmig does not protect it. */
static bool
add_guest(qm_pass *p, const uint8_t *uuid, bool any_outage)
{
    g_auto(qm_local) note = {0};
    qm_pass_vm *vm = NULL;

    if (qm__local_find_vm(uuid, &note) && note.resource != NULL)
        vm = g_hash_table_lookup(p->by_id, note.resource);
    if (vm != NULL && vm->note.resource == NULL) {
        vm->view.here = note.generation != 0; /* else see claim_arrivals() */
        vm->view.suspect = is_suspect(&note, any_outage);
        vm->note = note;
        note = (qm_local){0};
    }
    return vm != NULL;
}

static bool
is_in_transit(const uint8_t *uuid)
{
    g_auto(qm_local) note = {0};

    return qm__local_find_vm(uuid, &note) && qm__guest_is_in_transit(&note);
}

static bool
find_guests(qm_pass *p, bool any_outage, GError **error)
{
    g_autofree char *dir = g_build_filename(qm__run_dir(), "vm", NULL);
    g_autoptr(GArray) uuids = NULL;
    uuid_t uuid;

    if (!qm__vm_processes(&uuids, error))
        return false;
    for (size_t i = 0; i < uuids->len; i++)
        p->strangers += !add_guest(p, (uint8_t *) uuids->data + i * QM_UUID_LEN,
                                   any_outage);
    if (any_outage)
        QM_EACH_FILE (name, dir)
            if (uuid_parse(name, uuid) == 0 && is_in_transit(uuid))
                (void) add_guest(p, uuid, true); /* it has nothing to lose */
    return true;
}

/* These may outlive their resource, or precede it. */
static void
find_unfinished(qm_pass *p)
{
    g_auto(GStrv) stops = qm__postponed_stops();
    g_auto(GStrv) protects = qm__protects_interrupted();

    for (char **id = stops; *id != NULL; id++) {
        need_vm(p, *id)->view.postponed = true;
        need_vm(p, *id)->view.may_stop = qm__postponed_stop_is_ready(*id);
    }
    for (char **id = protects; *id != NULL; id++)
        need_vm(p, *id)->view.abandoned = true;
    p->waits = qm__storage_wait_list(qm__now());
    QM_EACH_IN (const qm_storage_wait, wait, p->waits) {
        qm_pass_vm *vm = need_vm(p, wait->resource);

        if (vm->view.memo.settled != wait->failed_at)
            vm->wait = wait;
    }
}

static void
find_dead_workers(qm_pass *p)
{
    g_auto(GStrv) resources = qm__dead_workers();

    for (char **id = resources; *id != NULL; id++)
        if (qm__cib_primitive(p->cib, *id) != NULL)
            need_vm(p, *id)->view.abandoned = true;
}

/* --- the CIB ------------------------------------------------------------- */

static qm_failed_start
find_failed_start(const qm_pass *p, qm_pass_vm *vm)
{
    const char *id = vm->view.resource, *self = p->self.name;
    qm_start_result start = qm__failed_start_find(p->cib, id, self, false);
    const qm_storage_wait *wait = vm->wait;

    if (qm__probe_lacked_agent(p->cib, id, self))
        return QM_FAILED_PROBE;
    if (qm__protect_awaits_probe(p->cib, id, self))
        return QM_FAILED_PROTECT;
    if (start == QM_START_UNDECIDED)
        return wait != NULL || vm->view.memo.start.since != 0
                   ? QM_FAILED_UNKNOWN
                   : QM_FAILED_NOT;
    if (wait != NULL) {
        if (qm__failed_start_find(p->cib, id, self, !wait->finished) ==
                QM_START_FAILED ||
            (wait->unsettled && qm__start_may_be_retried(p->cib, id)))
            return QM_FAILED_OUTAGE;
        if (!qm__passed(wait->failed_at + RECORDED))
            return QM_FAILED_UNKNOWN;
        vm->view.memo.settled = wait->failed_at;
    }
    return start == QM_START_FAILED && !qm__retries_are_configured(p->cib, id)
               ? QM_FAILED_OTHER
               : QM_FAILED_NOT;
}

/* Each retry moves on to the next node, so a broken one hides no other. */
static void
find_failed_daemon(qm_pass *p)
{
    g_autoptr(GPtrArray) nodes = g_ptr_array_new();

    p->node.daemon = qm__memo_load(QM_DAEMON_MEMO).start;
    QM_EACH (r, p->cib->primitives)
        if (r->daemon && !qm__retries_are_configured(p->cib, r->id))
            p->daemon = r->id;
    QM_EACH (state, p->daemon != NULL ? p->cib->states : NULL)
        if (state->online &&
            qm__failed_start_find(p->cib, p->daemon, state->name, false) ==
                QM_START_FAILED)
            g_ptr_array_add(nodes, (gpointer) state->name);
    if (nodes->len > 0)
        p->node.no_daemon = nodes->pdata[p->node.daemon.retries % nodes->len];
}

static bool
may_attract(const qm_cib_constraint *c, const qm_cib_rsc *r)
{
    bool ours = c->rules != NULL && c->id != NULL &&
                g_str_has_prefix(c->id, "quickmig-");

    return (c->type == QM_LOCATION || c->type == QM_COLOCATION) && !ours &&
           (c->rsc == NULL || qm__rsc_within(r, c->rsc) ||
            (c->with_rsc != NULL && qm__rsc_within(r, c->with_rsc)));
}

/* Its stickiness outweighs every rating, and no other score concerns it. */
static bool
sticks(const qm_cib *cib, const char *resource)
{
    const qm_cib_rsc *r = qm__cib_primitive(cib, resource);

    if (r == NULL || r->parent != NULL || r->template != NULL ||
        cib->tags != NULL)
        return false;
    QM_EACH (c, cib->constraints)
        if (may_attract(c, r))
            return false;
    return qm__cib_score(qm__cib_meta(cib, r, "resource-stickiness")) >
           QM_STICKINESS / 2;
}

/* Returns whether the VM needs attention. */
static bool
observe_vm(const qm_pass *p, qm_pass_vm *vm, bool any_outage)
{
    qm_vm_view *v = &vm->view;
    const char *id = v->resource, *self = p->self.name;
    g_autofree char *reason = g_strconcat(QM_TOLD_REASON, id, NULL);

    v->duplicate = qm__probe_has_duplicate(p->cib, id, self);
    v->obstacle = qm__cib_transient(p->cib, self, reason) != NULL;
    v->failed = find_failed_start(p, vm);
    v->sticks = v->failed == QM_FAILED_OTHER && sticks(p->cib, id);
    v->abandoned |= qm__protect_is_unreleased(p->cib, id, self) ||
                    qm__vault_move_is_abandoned(p->cib, id, self);
    v->rebooting = qm__temporary_is_here(p->cib, id);
    v->moving = qm__move_is_temporary(p->cib, id);
    v->storage = qm__access_load(id);
    if (v->storage.generation != vm->note.generation)
        v->storage = (qm_access){0};
    v->server_is_back = v->storage.server && !any_outage;
    if (!v->postponed && qm__stop_hold_exists(p->cib, id, &p->self))
        v->postponed = v->may_stop = true; /* its marker is lost */
    return v->duplicate || v->postponed || v->abandoned || v->rebooting ||
           v->moving || v->suspect || v->failed != QM_FAILED_NOT ||
           (v->here && v->storage.loss != QM_LOSS_NONE);
}

static void
take_status(const qm_pass *p, qm_vm_view *v)
{
    const qm_status_rsc *r = qm__status_primitive(p->status, v->resource);
    const qm_status_node *self = qm__status_host(p->status, p->self.name);

    if (r == NULL || self == NULL)
        return;
    v->active = r->nodes != NULL;
    v->wanted = qm__status_is_wanted(r);
    v->calm = r->managed && !r->failed && !r->blocked && r->doing == NULL &&
              !self->maintenance &&
              (r->nodes == NULL || r->nodes->next == NULL);
}

static bool
need_status(qm_pass *p, GError **error)
{
    return p->status != NULL ||
           qm__status_load(qm__deadline_in(QM_PASS_CALL), &p->status, error);
}

/* A guest that is still arriving belongs to its source, until Pacemaker starts
 * it here.  From then on, only a failover lets it run on another node. */
static bool
claim_arrivals(qm_pass *p, GError **error)
{
    QM_EACH_IN (qm_vm_view, v, p->node.vms) {
        const qm_status_rsc *r;

        if (v->here || !v->suspect)
            continue;
        if (!need_status(p, error))
            return false;
        r = qm__status_primitive(p->status, v->resource);
        v->here = r != NULL && qm__status_runs_on(r, p->self.name);
    }
    return true;
}

/* Only the scheduler can evaluate parameters, so that waits for a loss.  Until
 * then, all guests are watched. */
static bool
read_parameters(qm_pass *p, GError **error)
{
    g_autoptr(qm_given) given = NULL;

    QM_EACH_IN (qm_pass_vm, vm, p->node.vms) {
        qm_vm_view *v = &vm->view;
        const qm_params *params;

        v->fails_over = true;
        if (!v->lost_elsewhere && (!v->here || v->storage.loss == QM_LOSS_NONE))
            continue;
        if (given == NULL &&
            !qm__given_of(p->cib, p->self.name, qm__deadline_in(QM_PASS_CALL),
                          &given, error))
            return false;
        vm->config = qm__given_config(given, v->resource);
        params = qm__config_params(vm->config);
        v->fails_over = params->on_storage_loss == QM_ON_LOSS_FAILOVER;
        v->delay = params->reconnect_limit_s * QM_S;
    }
    return true;
}

/* A quickmigd announces the losses of its node. */
static bool
all_run_daemon(const qm_cib *cib)
{
    g_autoptr(qm_told) told = qm__told_read(cib);

    for (const char *const *n = qm__told_nodes(told); *n != NULL; n++)
        if (qm__told_is_online(told, *n) && !qm__told_has_daemon(told, *n))
            return false;
    return true;
}

bool
qm__pass_observe(qm_pass *p, GError **error)
{
    g_autoptr(qm_cluster) cluster = NULL;
    g_autoptr(qm_mount) hung = NULL;
    bool busy = false;

    p->node.vms = g_ptr_array_new_with_free_func(free_vm);
    p->by_id = g_hash_table_new(g_str_hash, g_str_equal);
    /* First, because these may wait for a file server. */
    hung = qm__outage_of_node();
    find_unfinished(p);
    if (!qm__cluster_open(qm__deadline_in(QM_PASS_CALL), &cluster, error) ||
        !qm__cib_load(qm__deadline_in(QM_PASS_CALL), &p->cib, error))
        return false;
    p->self = *qm__cluster_self(cluster);
    QM_EACH (r, p->cib->primitives)
        if (r->vm)
            (void) need_vm(p, r->id);
    find_dead_workers(p);
    find_failed_daemon(p);
    p->temporary = qm__temporary_list(p->cib);
    if (!find_guests(p, hung != NULL, error) || !claim_arrivals(p, error))
        return false;
    QM_EACH_IN (qm_pass_vm, vm, p->node.vms)
        busy |= observe_vm(p, vm, hung != NULL);
    if (p->routine && !busy && all_run_daemon(p->cib))
        p->reports = g_hash_table_new(g_str_hash, g_str_equal);
    else if (!qm__loss_reports_read(p, error))
        return false;
    QM_EACH_IN (const qm_vm_view, v, p->node.vms)
        busy |= v->lost_elsewhere;
    p->node.now = qm__now();
    p->node.history = qm__migration_history(p->cib, g_get_real_time() / QM_S);
    p->node.migrations = qm__migrations_requested();
    busy |= p->node.history == QM_HISTORY_STALE || p->node.no_daemon != NULL ||
            (p->node.migrations & QM_BALANCING) != 0;
    if (!read_parameters(p, error))
        return false;
    if (!busy && p->temporary->len == 0 && p->node.fence == QM_FENCE_NO)
        return true;
    if (!need_status(p, error) || !qm__pass_find_destinations(p, error))
        return false;
    QM_EACH_IN (qm_vm_view, v, p->node.vms)
        take_status(p, v);
    p->node.idle = qm__dc_state(qm__deadline_in(QM_PASS_CALL)) == QM_DC_IDLE;
    return true;
}
