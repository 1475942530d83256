/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * protect's own steps check the VM, create its vault and adopt its guest.  Only
 * the last one differs: the resource exists, so the plan is merged into it.
 * Nothing is written before all checks have passed.
 */
#include "config.h"
#include <string.h>
#include "base/share-files.h"
#include "base/strv.h"
#include "config/param-table.h"
#include "define-file.h"
#include "define.h"
#include "engine/action/adopt.h"
#include "engine/local.h"
#include "engine/state/found-guest.h"
#include "events/event-log.h"
#include "hints/hints.h"
#include "interrupted.h"
#include "new-qemu.h"
#include "ops/check/preflight.h"
#include "pacemaker/cib.h"
#include "pacemaker/edit/vm-complete.h"
#include "pacemaker/probe-history.h"
#include "pacemaker/simulate/simulation.h"
#include "vault/part.h"
#include "virt/vm-define.h"

#define ATTEMPTS     4 /* another node may do the same */
#define AGAIN        (500 * QM_MS)
#define LOCK_TIME    (3600 * QM_S) /* an adoption may save the guest */
#define OCF_DEGRADED 190

typedef struct {
    qm_op_context ctx; /* with the resource's hypervisor */
    const qm_define_request *request;
    const char *id;
    qm_node self;
    qm_cib *cib;
    qm_config *config;
    const qm_params *params;
    qm_vm_completeness completeness;
    qm_origin *origin;  /* NULL: no config, or @unreadable */
    GError *unreadable; /* why */
    char *address;      /* of its vault; NULL: it has none */
    bool exists;        /* that vault; then these are read from it: */
    qm_vault_info info;
    qm_record record;
    char *stored, *secret;
    char *xml; /* for protect */
    qm_protect_request protect;
    qm_protect_result p;
    qm_newcomers others;
    bool contested; /* a failure may be another node's success */
    bool unfit; /* after a failure, it has no vault that it could start from */
    GStrv chosen; /* its parameters, as NAME=VALUE */
    bool lacks_params;
} definition;

static void
clear_definition(definition *d)
{
    qm__protect_result_clear(&d->p);
    qm__cib_unref(d->cib);
    qm__config_unref(d->config);
    qm__origin_free(d->origin);
    g_clear_error(&d->unreadable);
    g_free(d->address);
    qm__secret_free(d->stored);
    g_free(d->secret);
    qm__secret_free(d->xml);
    g_strfreev(d->chosen);
}

G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(definition, clear_definition)

static char *
started_here(const char *id)
{
    char *address = NULL;

    (void) qm__local_find(id, &address, NULL); /* the others are tried */
    return address;
}

/* A probe adopts a running guest only for a resource that is incomplete. */
static bool
is_probed(const qm_cib *cib, const char *id)
{
    QM_EACH (state, cib->states) {
        bool known = !state->online || state->remote;

        QM_EACH (a, state->history)
            known |= qm__same(a->resource, id) && a->status != QM_EXEC_PENDING;
        if (!known)
            return false;
    }
    return true;
}

/* A command that removes a VM deletes its constraints first.  By then the VM is
 * stopped or unmanaged. */
GStrv
qm__defines_due(const qm_cib *cib)
{
    g_autoptr(GStrvBuilder) ids = g_strv_builder_new();

    QM_EACH (r, cib->primitives) {
        qm_vm_completeness state;
        g_autofree char *here = NULL;

        if (!r->vm || !qm__cib_is_managed(cib, r))
            continue;
        state = qm__vm_completeness(cib, r);
        if (state != QM_VM_COMPLETE && !qm__cib_is_stopped(cib, r))
            here = started_here(r->id);
        if ((state == QM_VM_BARE && is_probed(cib, r->id)) || here != NULL ||
            qm__found_guest_get(r->id, NULL))
            g_strv_builder_add(ids, r->id);
    }
    return g_strv_builder_end(ids);
}

/* Once, however often it is tried. */
static void
report_problem(const definition *d, const char *what, const GError *why)
{
    g_autofree char *text = g_strconcat(what, ": ", why->message, NULL);
    g_autofree char *key = qm__ev_key(QM_EV_CONFIG_REJECTED, d->id);
    g_autoptr(GPtrArray) log = qm__ev_log_load();
    g_autoptr(GHashTable) open = qm__ev_open(log);
    const qm_ev *last = g_hash_table_lookup(open, key);

    qm__op_warn(&d->ctx, "%s", text);
    if (last == NULL || !g_str_has_prefix(text, last->detail))
        (void) qm__ev_post(QM_EV_CONFIG_REJECTED, d->id, d->self.name, text);
}

static void
report_change(const definition *d, const char *verb, const char *what)
{
    g_autofree char *text = g_strconcat(verb, " ", what, NULL);

    qm__op_progress(&d->ctx, "%s", text);
    (void) qm__ev_log_init(d->self.name, NULL); /* quickmigd may be new */
    (void) qm__ev_post(QM_EV_VM_CONFIGURED, d->id, d->self.name, text);
}

/* --- what is there ------------------------------------------------------- */

static bool
read_resource(definition *d, GError **error)
{
    g_autoptr(qm_given) given = NULL;
    const qm_cib_rsc *r;

    qm__read_cache_flush(); /* it may have waited for the lock */
    if (!qm__this_node(&d->self, error) ||
        !qm__cluster_given(d->self.name, qm__op_deadline(&d->ctx), &d->cib,
                           &given, error))
        return false;
    r = qm__cib_primitive(d->cib, d->id);
    if (r == NULL || !r->vm)
        return qm__fail(error, QM_ERROR_NOT_FOUND,
                        "the cluster has no resource %s", d->id);
    if (r->clone != NULL)
        return qm__refuse(error, "a VM runs only once; take %s out of clone %s",
                          d->id, r->clone->id);
    d->config = qm__given_config(given, d->id);
    d->params = qm__config_params(d->config);
    d->ctx.connect = (char *) qm__config_given(d->config, "hypervisor");
    d->completeness = qm__vm_completeness(d->cib, r);
    if (d->params->config != NULL)
        (void) qm__origin_load(d->params->config, &d->origin, &d->unreadable);
    return true;
}

static bool
read_vault(definition *d, GError **error)
{
    g_autoptr(qm_vault) vault = NULL;
    g_autoptr(GError) why = NULL;

    if (!qm__vault_open_at(&d->ctx, d->address, 0, &vault, &why))
        /* A vault that has been used is away or lost, and is not made anew. */
        return (d->params->config != NULL &&
                !qm__address_vm(d->address, d->info.uuid) &&
                qm__attr(qm__cib_primitive(d->cib, d->id)->meta,
                         QM_META_VAULT) == NULL &&
                (why->code == QM_ERROR_UNFORMATTED ||
                 why->code == QM_ERROR_NOT_FOUND)) ||
               qm__propagate(error, &why);
    d->exists = true;
    d->info = *qm_vault_get_info(vault);
    return qm_vault_read_record(vault, &d->record, error) &&
           qm_vault_read_xml(vault, &d->stored, error) &&
           qm__vault_read_secret(vault, &d->secret, error);
}

static bool
find_vault(definition *d, GError **error)
{
    d->address = d->params->vault != NULL ? g_strdup(d->params->vault)
                                          : started_here(d->id);
    if (d->address == NULL && d->origin != NULL &&
        !qm__origin_find_vault(&d->ctx, d->cib, d->id, d->origin, &d->address,
                               error))
        return false;
    QM_EACH (r, d->params->vault == NULL ? d->cib->primitives : NULL)
        if (r->vm && d->address != NULL &&
            qm__same(qm__rsc_param(r, "vault"), d->address))
            return qm__refuse(error,
                              "config describes the VM of resource %s; give "
                              "this one its own name, UUID and disks",
                              r->id);
    return d->address == NULL || read_vault(d, error);
}

/* --- the resource -------------------------------------------------------- */

/* With a placement strategy, a node over its capacity loses resources. */
static bool
utilization_fits(const qm_cib *cib, const qm_vm_config *plan, unsigned flags)
{
    g_autoptr(qm_simulation) s = NULL;

    if (!qm__cib_counts_capacity(cib))
        return true;
    if (!qm__simulation_new(cib, &s, NULL))
        return false;
    g_free(qm__vm_complete(qm__simulation_edit(s), cib, plan,
                           flags | QM_COMPLETE_UTILIZATION));
    if (!qm__simulation_run(s, NULL))
        return false;
    QM_EACH_IN (const qm_effect, e, qm__simulation_effects(s))
        if (e->kind != QM_EFFECT_START)
            return false;
    return true;
}

/* Without what only the administrator may choose.  It owns nothing. */
static qm_vm_config
own_plan(const definition *d)
{
    qm_vm_config plan = *d->p.plan;

    plan.more = NULL;
    plan.hypervisor = NULL;
    plan.unfenced = false;
    return plan;
}

static bool
complete_once(definition *d, unsigned flags, GError **error)
{
    qm_vm_config plan = own_plan(d);
    g_autoptr(qm_cib) cib = NULL;
    g_autoptr(qm_draft) draft = NULL;
    g_autofree char *added = NULL;

    if (!qm__draft_load(qm__op_deadline(&d->ctx), &cib, &draft, error))
        return false;
    plan.daemon &= !g_hash_table_contains(cib->ids, plan.clone);
    if (qm__cib_property(cib, "load-threshold") != NULL)
        plan.properties = NULL;
    if (utilization_fits(cib, &plan, flags))
        flags |= QM_COMPLETE_UTILIZATION;
    added = qm__vm_complete(draft, cib, &plan, flags);
    if (added != NULL && !qm__draft_commit(draft, error))
        return false;
    if (added != NULL)
        report_change(d, "added", added);
    return true;
}

/* The CIB rejects what another node has just added, by its IDs. */
static bool
complete(definition *d, unsigned flags, GError **error)
{
    for (unsigned i = 1; i < ATTEMPTS; i++) {
        if (complete_once(d, flags, NULL))
            return true;
        g_usleep(AGAIN);
    }
    return complete_once(d, flags, error);
}

/* A probe that finds the VM running turns a new parameter into a restart
 * (probe-history.h), so those wait unless it is being started. */
static bool
record_plan(definition *d, bool with_params, GError **error)
{
    qm_vm_config plan = own_plan(d);
    bool now = with_params && d->request->starts;

    d->chosen = qm__vm_config_assignments(&plan);
    for (guint i = 1; with_params && !now && d->chosen[i] != NULL; i++) {
        g_autofree char *name =
            g_strndup(d->chosen[i], strcspn(d->chosen[i], "="));

        d->lacks_params |= qm__config_given(d->config, name) == NULL;
    }
    while (!with_params && d->chosen[1] != NULL) /* the vault is the first */
        g_clear_pointer(&d->chosen[g_strv_length(d->chosen) - 1], g_free);
    return complete(d, QM_COMPLETE_VAULT | (now ? QM_COMPLETE_PARAMS : 0),
                    error);
}

/* --- protect's steps ----------------------------------------------------- */

static bool
plan(definition *d, GError **error)
{
    d->protect.resource = d->others.resource = d->id;
    d->protect.vault = d->address;
    d->protect.image_secret = d->params->image_secret;
    d->protect.migration_uri = d->params->migration_uri;
    d->protect.preflight =
        d->params->allow_unfenced ? QM_PREFLIGHT_UNFENCED : 0;
    d->p.others = &d->others;
    d->ctx.input = d->xml;
    qm__protect_plan(&d->ctx, &d->protect, &d->p);
    if (d->p.before != NULL)
        return qm__refuse(error,
                          "resource %s runs this VM with VirtualDomain; delete "
                          "%s, and run quickmig protect",
                          d->p.before->id, d->id);
    if (d->p.error != NULL)
        return qm__propagate(error, &d->p.error);
    return d->p.completed == NULL ||
           qm__refuse(error, "resource %s has this VM", d->p.completed);
}

/* As protect's checks, in words that need no option of a command. */
static bool
check_file(definition *d, const GPtrArray *pools, GError **error)
{
    g_autoptr(qm_domxml) dom = NULL;
    g_autoptr(GError) why = NULL;

    if (d->origin == NULL)
        return qm__propagate(error, &d->unreadable);
    qm__origin_choose_uuid(&d->ctx, d->cib, d->origin);
    d->xml = qm__origin_mark(d->origin, d->origin->xml, d->origin->uuid, NULL,
                             d->self.name);
    d->protect.vm = d->origin->name;
    if (!qm__domxml_parse(d->xml, &dom, &why))
        return qm__refuse(error, "%s; correct %s", why->message,
                          d->params->config);
    if (d->address == NULL && pools->len == 0)
        return qm__refuse(error, "the cluster has no vault pool; run quickmig "
                                 "pool add NAME SHARED-DIRECTORY");
    if (d->address == NULL &&
        qm__pool_choose(pools, NULL, d->xml, NULL) == NULL)
        return qm__refuse(error,
                          "the cluster has several vault pools; choose one "
                          "with vault=POOL-ADDRESS/%s",
                          d->id);
    if (!d->exists)
        d->p.pool = qm__pool_of_vault(pools, d->address);
    return qm__origin_check_disks(d->cib, d->xml, NULL, error);
}

/* The adoption needs the resource's own parameters, too. */
static GStrv
own_params(const definition *d)
{
    size_t count;
    const qm_parameter *table = qm__parameters(&count);
    GStrv pairs = NULL;

    for (size_t i = 0; i < count; i++)
        if (qm__config_given(d->config, table[i].name) != NULL)
            qm__strv_extend(
                &pairs, QM_ARGV(table[i].name,
                                qm__config_given(d->config, table[i].name)));
    return pairs;
}

/* libvirt deletes the file of a definition, which may be config. */
static void
keep_file(const definition *d)
{
    g_autoptr(GError) why = NULL;

    if (d->origin != NULL && !qm__file_may_exist(d->params->config) &&
        !qm__file_write(d->params->config, d->origin->xml,
                        strlen(d->origin->xml), &why))
        qm__op_warn(&d->ctx, "%s", why->message);
}

static bool
create(definition *d, GError **error)
{
    g_autoptr(GPtrArray) pools = qm__pools_of(d->cib);
    qm_protect_result *p = &d->p;

    d->unfit = true;
    d->protect.vm = d->info.name;
    if (d->params->config != NULL && !check_file(d, pools, error))
        return false;
    if (d->xml == NULL && !qm__is_unprotected(&d->record))
        d->xml = g_strdup(d->stored);
    d->protect.xml = d->xml != NULL ? "-" : NULL;
    d->contested = !d->exists;
    if (!plan(d, error) || ((p->defined & QM_DEFINED_ACTIVE) &&
                            !qm__found_guest_set(d->id, p->dom->uuid, error)))
        return false;
    /* A stop during the save needs its timeout already. */
    if ((p->defined & QM_DEFINED_ACTIVE) && !p->handover.in_place &&
        !complete(d, 0, error))
        return false;
    p->plan->more = own_params(d);
    qm__protect_prepare(p);
    keep_file(d);
    qm__protect_journal_end(d->id);
    g_clear_pointer(&p->journal, qm__lock_release);
    if (p->error != NULL)
        return qm__propagate(error, &p->error);
    d->contested = false;
    qm__adopt_forget(p->dom->uuid);
    qm__found_guest_clear(d->id);
    if (p->live)
        report_change(d, "adopted", "its running guest");
    if (!record_plan(d, true, error))
        return false;
    qm__hints_changed(p->dom->uuid, p->dom->name, d->id);
    qm__ev_resolve(QM_EV_CONFIG_OK, d->id, NULL);
    return true;
}

/* The VM boots from its stored definition rather than not at all. */
static bool
apply_edits(definition *d, GError **error)
{
    g_autoptr(GError) why = NULL;
    bool changed;

    d->unfit = d->origin != NULL && d->origin->has_uuid &&
               !qm__origin_is_of(d->origin, d->info.uuid, d->info.name);
    if (d->unfit)
        return qm__refuse(error,
                          "config has another UUID than VM %s in its vault; "
                          "restore the UUID, or create a new resource",
                          d->info.name);
    if (d->origin == NULL && d->unreadable->code == QM_ERROR_NOT_FOUND)
        return true;
    if (d->origin == NULL ||
        !qm__origin_apply(&d->ctx, d->cib, d->origin, d->address, d->self.name,
                          &changed, &why)) {
        report_problem(d, "it boots without the edits of its config",
                       why != NULL ? why : d->unreadable);
        return true;
    }
    if (changed)
        report_change(d, "stored the edits of", d->params->config);
    qm__ev_resolve(QM_EV_CONFIG_OK, d->id, NULL);
    return true;
}

/* The cluster's default secret would lock a stopped VM out of what it has
 * saved. */
static bool
complete_existing(definition *d, GError **error)
{
    bool params = d->completeness == QM_VM_BARE;

    d->protect = (qm_protect_request){
        .vm = d->info.name, .recover = true, .dry_run = true};
    if (!plan(d, error) ||
        (d->record.state == QM_STATE_OFF &&
         !qm__check_newcomer(&d->ctx, d->p.xml, d->address, &d->others, error)))
        return false;
    if (d->record.generation != 0 && d->record.state != QM_STATE_RUNNING &&
        d->params->image_secret == NULL && !qm__same(d->p.secret, d->secret))
        params = false;
    return record_plan(d, params, error);
}

static bool
define(definition *d, GError **error)
{
    g_autofree char *here = started_here(d->id);

    if (here != NULL)
        qm__found_guest_clear(d->id);
    if (!read_resource(d, error))
        return false;
    if (!d->request->starts &&
        !qm__cib_is_managed(d->cib, qm__cib_primitive(d->cib, d->id)))
        return true;
    if (d->completeness == QM_VM_COMPLETE && d->params->config == NULL &&
        !qm__found_guest_get(d->id, NULL))
        return true;
    if (!find_vault(d, error))
        return false;
    if (qm__found_guest_get(d->id, NULL) || (d->request->starts && !d->exists))
        return create(d, error);
    if (!d->exists)
        return true;
    if (d->request->starts && d->params->config != NULL &&
        d->record.state == QM_STATE_OFF && !apply_edits(d, error))
        return false;
    if (d->completeness != QM_VM_COMPLETE)
        return complete_existing(d, error);
    d->chosen = g_new0(char *, 2);
    d->chosen[0] = g_strconcat("vault=", d->address, NULL);
    return true;
}

/* Has another node, which starts it too, created the vault meanwhile? */
static bool
has_got_vault(definition *d)
{
    g_clear_pointer(&d->address, g_free);
    return find_vault(d, NULL) && d->exists;
}

/* What has to wait for the end of the agent's action. */
static bool
follow_up(definition *d, GError **error)
{
    const qm_cib_action *probe =
        qm__cib_action(d->cib, d->id, d->self.name, "last_failure");
    g_autoptr(GPtrArray) wave = g_ptr_array_new();

    if (d->p.live && probe != NULL && probe->rc == OCF_DEGRADED &&
        !qm__reprobe(d->p.ctx, d->id, "quickmig", d->self.name,
                     qm__op_move_deadline(d->p.ctx), error))
        return false;
    if (d->lacks_params &&
        (!qm__probe_duplicates_settle(qm__op_move_deadline(d->p.ctx), error) ||
         !complete(d, QM_COMPLETE_PARAMS, error)))
        return false;
    if (!d->p.live)
        return true;
    d->p.node = g_strdup(d->self.name);
    g_ptr_array_add(wave, &d->p);
    qm__protect_new_qemus(wave);
    return d->p.error == NULL || qm__propagate(error, &d->p.error);
}

bool
qm__op_define(const qm_op_context *ctx, const qm_define_request *request,
              bool *ret_may_start, GError **error)
{
    g_autofree char *path = qm__define_lock_path(request->resource);
    g_autoptr(qm_lock) lock = NULL;

    if (!qm__runtime_prepare(NULL, error) ||
        !qm__lock_take(path, "the same resource", qm__deadline_in(LOCK_TIME),
                       &lock, error))
        return false;
    for (unsigned i = 1;; i++) {
        g_auto(definition)
            d = {.ctx = *ctx, .request = request, .id = request->resource};
        g_autoptr(GError) why = NULL;

        if (define(&d, &why)) {
            g_clear_pointer(&lock, qm__lock_release);
            if (request->ready != NULL)
                request->ready(d.chosen);
            return follow_up(&d, error);
        }
        if (d.contested && i == 1 && has_got_vault(&d))
            continue;
        *ret_may_start = !d.unfit;
        if (qm__found_guest_get(d.id, NULL))
            report_problem(&d, "its guest runs unprotected", why);
        return qm__propagate(error, &why);
    }
}
