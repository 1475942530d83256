/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The vault itself moves in one commit (vault/vault-relocate.h).  Pacemaker
 * would restart a VM whose address changes, so its resource is in maintenance
 * meanwhile, and is probed again afterwards.  A meta attribute keeps the old
 * address until the end: with it, a repeated command or quickmigd finds how far
 * this came.
 */
#include "config.h"
#include <string.h>
#include "base/crash.h"
#include "base/url.h"
#include "engine/action/reclaim.h"
#include "ops/handover/handover.h"
#include "ops/remote/local-vm.h"
#include "ops/lookup/pool.h"
#include "ops/check/preflight.h"
#include "ops/registry.h"
#include "ops/cluster/resource-wait.h"
#include "ops/resource/storage-deps.h"
#include "ops/cluster/storage-owner.h"
#include "vault-move.h"
#include "vault/vault-backend.h"
#include "vault/vault-pool.h"
#include "vault/vault-relocate.h"
#include "vault/vault-storage.h"
#include "ops/check/weak-locks.h"
#include "erase-progress.h"
#include "vault/vault-erase.h"

#define MARKER       "quickmig-vault-from"
#define MOVER        "quickmig-vault-mover" /* the node that runs the command */
#define OPERATION    "vault move"
#define CLUSTER_TIME (600 * QM_S)

typedef struct {
    const qm_op_context *ctx;
    const qm_vault_move_request *request;
    qm_vm_ref *target; /* as the CIB has it */
    qm_node self;
    bool marked;     /* its resource is in maintenance for a move */
    bool committed;  /* or may be: the move can only be finished */
    bool resumed;    /* an earlier command has committed it */
    bool recovering; /* only finish or undo an earlier command */
    char *from, *to;
    qm_vault_info info;
    qm_lock *lock;
} relocation;

static bool
log_in(const relocation *r, const char *address, qm_vault_login *ret,
       GError **error)
{
    return qm__vault_login(r->ctx, address, r->target->hypervisor,
                           (uint16_t) r->self.id, ret, error);
}

static bool
open_at(const relocation *r, const char *address, qm_vault **ret,
        GError **error)
{
    g_auto(qm_vault_login) login = {0};

    return log_in(r, address, &login, error) &&
           qm_vault_open(&login.params, qm__op_deadline(r->ctx), ret, error);
}

/* @ret_to NULL: it was not forwarded. */
static bool
read_forward(const relocation *r, char **ret_to, qm_vault_info *ret_info,
             GError **error)
{
    g_auto(qm_vault_login) login = {0};

    return log_in(r, r->from, &login, error) &&
           qm__vault_forwarded(&login.params, qm__op_deadline(r->ctx), ret_to,
                               ret_info, error);
}

/* --- how far did an earlier command come? -------------------------------- */

static bool
find_state(relocation *r, GError **error)
{
    g_autoptr(qm_cib) cib = NULL;
    const qm_cib_rsc *resource;

    if (!qm__vm_ref_find(r->ctx, r->request->vm, &r->target, error) ||
        !qm__this_node(&r->self, error) || !qm__op_cib(r->ctx, &cib, error))
        return false;
    resource = r->target->resource != NULL && r->target->vault != NULL
                   ? qm__cib_primitive(cib, r->target->resource)
                   : NULL;
    if (resource == NULL)
        return qm__refuse(error,
                          "%s is not a resource of this cluster that names a "
                          "vault",
                          r->request->vm);
    r->from = g_strdup(qm__attr(resource->meta, MARKER));
    r->marked = r->from != NULL;
    if (!r->marked && qm__resource_is_held(cib, r->target->resource))
        return qm__refuse(error, "%s is in maintenance: end that first",
                          r->target->resource);
    if (!r->marked)
        r->from = g_strdup(r->target->vault);
    if (strcmp(r->from, r->target->vault) != 0) {
        r->to = g_strdup(r->target->vault);
    } else if (!read_forward(r, &r->to, &r->info, error)) {
        r->committed = true; /* it is not known */
        return false;
    }
    r->committed = r->resumed = r->to != NULL;
    return true;
}

static bool
hold(relocation *r, GError **error)
{
    const char *id = r->target->resource;

    qm__op_begin_changes(r->ctx);
    if (!qm__resource_set(id, true, MOVER, r->self.name, error) ||
        !qm__resource_set(id, true, MARKER, r->from, error))
        return false;
    r->marked = true;
    return qm__resource_hold(r->ctx, id, qm__deadline_in(CLUSTER_TIME), error);
}

static bool
release(relocation *r, GError **error)
{
    if (!qm__resource_release(r->target->resource, error) ||
        !qm__resource_unset(r->target->resource, MARKER, error))
        return false;
    r->marked = false;
    return qm__resource_unset(r->target->resource, MOVER, error);
}

/* --- up to the commit ---------------------------------------------------- */

static bool
may_move(const qm_record *record, void *opaque, GError **error)
{
    const relocation *r = opaque;
    const char *id = r->target->resource;

    if (record->state == QM_STATE_OFF)
        return true;
    if (record->state == QM_STATE_RUNNING)
        return record->owner.id == r->self.id ||
               qm__refuse(error, "%s runs on %s now: repeat the command", id,
                          record->owner.name);
    return qm__refuse(error,
                      record->state == QM_STATE_SAVED
                          ? "%s is %s: start it first, or discard its memory"
                          : "%s is %s: wait until that has ended",
                      id, qm_state_name(record->state));
}

/* Only the owner can give its gates the new address. */
static bool
check_node(const relocation *r, const qm_record *record, GError **error)
{
    g_autoptr(qm_cluster) cluster = NULL;
    bool member;

    if (!qm__has_owner(record) || record->owner.id == r->self.id)
        return true;
    if (!qm__cluster_open(qm__op_deadline(r->ctx), &cluster, error) ||
        !qm__cluster_is_member(cluster, record->owner.id, &member, error))
        return false;
    return !member || qm__refuse(error, "run the command on %s, which owns %s",
                                 record->owner.name, r->target->resource);
}

/* @ret_space: whose size counts, the new vault or its pool. */
static bool
choose_address(relocation *r, const char *xml, qm_url **ret_space,
               GError **error)
{
    g_autoptr(GPtrArray) pools = NULL;
    g_auto(GStrv) vaults = NULL;
    const qm_pool *pool;
    const char *why;

    if (r->request->vault != NULL) {
        if (!qm__parse_address(r->request->vault, ret_space, error))
            return false;
        r->to = g_strdup((*ret_space)->text);
        why = qm__vault_backend(*ret_space)->needs_pool;
        return why == NULL || qm__refuse(error, "%s", why);
    }
    if (!qm__pools_load(r->ctx, &pools, error))
        return false;
    pool = qm__pool_choose(pools, r->request->pool, xml, error);
    if (pool == NULL || !qm__pool_vaults(r->ctx, pool, NULL, &vaults, error))
        return false;
    r->to = qm__pool_contains(pool->address, r->from)
                ? g_strdup(r->from)
                : qm__pool_new_address(pool, r->info.name, r->info.uuid);
    return qm_url_parse(pool->address, ret_space, error);
}

/* Another address may lead to the same storage, or to another VM's. */
static bool
check_destination(const relocation *r, const char *xml, const qm_url *space,
                  const qm_record *record, GError **error)
{
    g_autoptr(qm_vault) there = NULL;
    g_autoptr(qm_domxml) dom = NULL;
    g_autoptr(GPtrArray) checks = NULL;
    g_autoptr(qm_url) url = NULL;
    g_autofree char *warning = NULL;
    unsigned flags = qm__preflight_flags(qm__vm_params(r->target),
                                         record->state == QM_STATE_SAVED);
    qm_record its;

    if (open_at(r, r->to, &there, NULL) &&
        qm_vault_read_record(there, &its, NULL) &&
        memcmp(qm_vault_get_info(there)->uuid, r->info.uuid, QM_UUID_LEN) ==
            0 &&
        !qm__record_is_later(record, &its))
        return qm__refuse(error, "%s is the same vault as %s, or a newer one",
                          r->to, r->from);
    if (!qm__domxml_parse(xml, &dom, error) ||
        !qm_url_parse(r->to, &url, error) ||
        !qm__preflight_disks(r->ctx, QM_PREFLIGHT_SKIP, dom, url, &checks,
                             error) ||
        !qm__check_owner(r->ctx, xml, r->to, false, error) ||
        !qm__preflight_size(r->ctx, flags, dom, space, &warning, error))
        return false;
    if (warning != NULL)
        qm__op_warn(r->ctx, "%s", warning);
    qm__weak_warn(r->ctx, dom->name, "<domain/>", qm__vault_path(url));
    return true;
}

static bool
plan(relocation *r, GError **error)
{
    g_autoptr(qm_vault) vault = NULL;
    g_autoptr(qm_url) space = NULL;
    g_autofree char *xml = NULL;
    qm_record record;

    if (!open_at(r, r->from, &vault, error) ||
        !qm_vault_read_record(vault, &record, error) ||
        !qm_vault_read_xml(vault, &xml, error))
        return false;
    r->info = *qm_vault_get_info(vault);
    /* The owner may be in the middle of it: leave the resource as it is. */
    if (r->marked && !check_node(r, &record, error)) {
        r->committed = true;
        return false;
    }
    return choose_address(r, xml, &space, error) &&
           (strcmp(r->from, r->to) == 0 ||
            (may_move(&record, r, error) &&
             check_destination(r, xml, space, &record, error)));
}

static bool
commit(relocation *r, GError **error)
{
    g_auto(qm_vault_login) to = {0};
    g_autoptr(qm_vault) vault = NULL;
    qm_record record;

    if (!hold(r, error))
        return false;
    QM_CRASH_POINT("vault-held");
    qm__op_progress(r->ctx, "Copying the vault");
    if (!qm__lock_vm(r->ctx, r->info.uuid, &r->lock, error) ||
        !log_in(r, r->to, &to, error) || !open_at(r, r->from, &vault, error) ||
        !qm_vault_acquire(vault, may_move, r, qm__op_deadline(r->ctx), &record,
                          error) ||
        (r->request->vault == NULL &&
         !qm__vault_make(&to.params, qm__op_deadline(r->ctx), error)) ||
        !qm__vault_copy(vault, &record, &to.params, r->request->force,
                        qm__op_deadline(r->ctx), error))
        return false;
    QM_CRASH_POINT("vault-copied");
    r->committed = true;
    qm__vault_set_deadline(vault, qm__op_deadline(r->ctx));
    return qm__vault_forward(vault, r->to, error);
}

/* --- after the commit ---------------------------------------------------- */

static bool
activate(relocation *r, GError **error)
{
    g_autofree char *cause = g_strconcat("vault moved from ", r->from, NULL);
    g_auto(qm_vault_login) to = {0};
    g_autoptr(qm_vault) vault = NULL;
    qm_record record;

    if (!log_in(r, r->to, &to, error) ||
        (!open_at(r, r->to, &vault, NULL) &&
         (!qm__vault_activate(&to.params, &r->info, qm__op_deadline(r->ctx),
                              error) ||
          !open_at(r, r->to, &vault, error))))
        return false;
    QM_CRASH_POINT("vault-activated");
    if (memcmp(qm_vault_get_info(vault)->uuid, r->info.uuid, QM_UUID_LEN) != 0)
        return qm__refuse(error, "%s is the vault of VM \"%s\" by now", r->to,
                          qm_vault_get_info(vault)->name);
    if (!qm_vault_read_record(vault, &record, error) ||
        !check_node(r, &record, error))
        return false;
    /* The history does without the entry. */
    if (qm_vault_acquire(vault, may_move, r, qm__op_deadline(r->ctx), &record,
                         NULL))
        (void) qm__vault_amend(vault, &r->self, &record, cause, NULL);
    return true;
}

static bool
update_node(relocation *r, GError **error)
{
    qm_local_vm node = {.ctx = r->ctx, .target = qm__vm_ref_copy(r->target)};
    bool ok;

    g_free(node.target->vault);
    node.target->vault = g_strdup(r->to);
    ok = (r->lock != NULL ||
          qm__lock_vm(r->ctx, r->info.uuid, &r->lock, error)) &&
         qm__local_vm_engine(&node, "vault move", error);
    if (ok) {
        qm__engine_set_lock(node.engine, g_steal_pointer(&r->lock));
        ok = qm__engine_follow_vault(node.engine, r->from, error);
    }
    qm__local_vm_clear(&node);
    QM_CRASH_POINT("vault-followed");
    return ok;
}

/* The new vault may be on storage that Pacemaker mounts. */
static bool
update_resource(const relocation *r, GError **error)
{
    const char *const paths[] = {r->to, NULL}, *id = r->target->resource;
    g_autoptr(GString) xml = g_string_new("<configuration><constraints>");
    g_autoptr(GPtrArray) ties = NULL;
    g_autoptr(qm_cib) cib = NULL;
    const qm_cib_rsc *own;
    bool chosen;

    if (!qm__op_cib(r->ctx, &cib, error))
        return false;
    own = qm__cib_primitive(cib, id);
    chosen = own != NULL &&
             qm__same(qm__attr(own->meta, QM_META_VAULT), r->from) &&
             qm__attr(own->params, "vault") == NULL;
    ties = qm__storage_deps_find(cib, id, paths);
    qm__storage_deps_xml(ties, id, xml);
    g_string_append(xml, "</constraints></configuration>");
    if ((ties->len > 0 && !qm__cib_apply(xml->str, error)) ||
        !qm__resource_set(id, chosen, chosen ? QM_META_VAULT : "vault", r->to,
                          error))
        return false;
    QM_CRASH_POINT("vault-configured");
    return true;
}

/* With its history, Pacemaker forgets the old address.  The VM may be found
 * where it ran, or nowhere if its node has failed meanwhile. */
static bool
probe(const relocation *r, GError **error)
{
    const char *id = r->target->resource;
    int64_t deadline = qm__deadline_in(CLUSTER_TIME);
    g_autoptr(qm_vault) vault = NULL;
    qm_record record;

    if (!open_at(r, r->to, &vault, error) ||
        !qm_vault_read_record(vault, &record, error))
        return false;
    g_clear_pointer(&vault, qm_vault_close);
    if (qm__has_owner(&record) &&
        qm__reprobe(r->ctx, id, "quickmig", record.owner.name, deadline, NULL))
        return true;
    return qm__reprobe(r->ctx, id, "quickmig", NULL, deadline, error);
}

/* Only if it still says that it moved here: its storage may be in use again. */
static void
remove_old(const relocation *r)
{
    g_auto(qm_vault_login) from = {0};
    qm_erase_progress progress = {.ctx = r->ctx};
    g_autoptr(GError) why = NULL;
    g_autofree char *to = NULL;
    qm_vault_info info;
    bool known = read_forward(r, &to, &info, &why);

    /* An earlier attempt may have removed it. */
    if (known ? g_strcmp0(to, r->to) != 0 : why->code == QM_ERROR_NOT_FOUND)
        return;
    if (!known || !log_in(r, r->from, &from, &why) ||
        !qm__vault_wipe_moved(&from.params, r->to, qm__op_deadline(r->ctx),
                              qm__erase_progress, &progress, &why) ||
        !qm__vault_remove(&from.params, qm__op_deadline(r->ctx), &why) ||
        !qm__vault_release(&from.params, qm__op_deadline(r->ctx), &why))
        qm__op_warn(r->ctx,
                    "cannot erase the old vault, which may hold the guest's "
                    "memory and TPM state: %s",
                    why->message);
}

static bool
finish(relocation *r, GError **error)
{
    if (strcmp(r->target->vault, r->to) != 0 &&
        (!activate(r, error) || !update_node(r, error) ||
         !update_resource(r, error)))
        return false;
    if (!probe(r, error))
        return false;
    QM_CRASH_POINT("vault-probed");
    /* The VM can fail over again while a large LUN is erased. */
    g_clear_pointer(&r->lock, qm__lock_release);
    if (!qm__resource_release(r->target->resource, error))
        return false;
    remove_old(r);
    return release(r, error);
}

/* --- the operation ------------------------------------------------------- */

static bool
run(relocation *r, GError **error)
{
    if (!find_state(r, error))
        return false;
    if (r->committed)
        return hold(r, error) && finish(r, error);
    if (r->recovering)
        return r->marked
                   ? release(r, error)
                   : qm__resource_unset(r->target->resource, MOVER, error);
    if (!plan(r, error))
        return false;
    if (strcmp(r->from, r->to) == 0)
        return !r->marked || release(r, error);
    return commit(r, error) && finish(r, error);
}

static void
explain_failure(relocation *r, GError **error)
{
    g_clear_pointer(&r->lock, qm__lock_release);
    if (r->marked && (r->committed || !release(r, NULL)))
        g_prefix_error(error,
                       "Pacemaker does not manage %s until you repeat this "
                       "command, or quickmigd has finished it: ",
                       r->target->resource);
}

/* @ret_resumed: it only finished an earlier move, wherever that went. */
static bool
move_once(relocation r, qm_vault_move_result *ret, bool *ret_resumed,
          GError **error)
{
    bool ok = run(&r, error);

    if (!ok)
        explain_failure(&r, error);
    *ret_resumed = r.resumed;
    if (ok && ret->from == NULL) {
        ret->resource = g_strdup(r.target->resource);
        ret->from = g_steal_pointer(&r.from);
    }
    g_free(ret->to);
    ret->to = r.to;
    g_clear_pointer(&r.lock, qm__lock_release);
    qm__vm_ref_free(r.target);
    g_free(r.from);
    return ok;
}

static bool
run_here(const qm_op_context *ctx, const void *in, void *ret, GError **error)
{
    const qm_vault_move_request *request = in;
    g_autoptr(qm_op_entry) entry = qm__op_register(OPERATION, request->vm);
    const relocation r = {.ctx = ctx, .request = request};
    bool resumed;

    return move_once(r, ret, &resumed, error) &&
           (!resumed || (request->vault == NULL && request->pool == NULL) ||
            move_once(r, ret, &resumed, error));
}

/* --- without the administrator ------------------------------------------- */

/* The command's own node, or else the first one that runs quickmigd. */
static const char *
responsible_node(const qm_cib *cib, const char *mover)
{
    const char *first = NULL;

    QM_EACH (n, cib->states) {
        if (qm__same(n->name, mover) && (n->online || !n->expected_down))
            return mover;
        if (n->online &&
            qm__attr(n->attributes, QM_ATTRIBUTE_STORAGE) != NULL &&
            (first == NULL || strcmp(n->name, first) < 0))
            first = n->name;
    }
    return first;
}

bool
qm__vault_move_is_abandoned(const qm_cib *cib, const char *resource,
                            const char *self)
{
    const qm_cib_rsc *r = qm__cib_primitive(cib, resource);
    const char *mover = r != NULL ? qm__attr(r->meta, MOVER) : NULL;
    g_autoptr(GArray) running = NULL;

    if (mover == NULL || !cib->quorum ||
        !qm__same(responsible_node(cib, mover), self))
        return false;
    running = qm__ops_running();
    QM_EACH_ITEM (const qm_running_op, op, running)
        if (qm__same(op->operation, OPERATION))
            return false;
    return true;
}

bool
qm__vault_move_recover(const qm_op_context *ctx, const char *resource,
                       GError **error)
{
    const qm_vault_move_request request = {.vm = resource};
    relocation r = {.ctx = ctx, .request = &request, .recovering = true};
    g_auto(qm_vault_move_result) result = {0};
    g_autoptr(qm_op_entry) entry = NULL;
    g_autoptr(qm_cib) cib = NULL;
    bool resumed;

    if (!qm__this_node(&r.self, error) ||
        !qm__cib_load(qm__op_deadline(ctx), &cib, error))
        return false;
    if (!qm__vault_move_is_abandoned(cib, resource, r.self.name))
        return true;
    entry = qm__op_register(OPERATION, resource);
    return move_once(r, &result, &resumed, error);
}

const qm_remote_op qm__remote_vault_move = {
    .name = "vault move",
    .run = run_here,
    .request = QM_FIELDS(QM_FIELD(TEXT, qm_vault_move_request, vm),
                         QM_FIELD(TEXT, qm_vault_move_request, vault),
                         QM_FIELD(TEXT, qm_vault_move_request, pool),
                         QM_FIELD(PLAIN, qm_vault_move_request, force)),
    .result = QM_FIELDS(QM_FIELD(TEXT, qm_vault_move_result, resource),
                        QM_FIELD(TEXT, qm_vault_move_result, from),
                        QM_FIELD(TEXT, qm_vault_move_result, to)),
    .request_size = sizeof(qm_vault_move_request),
    .result_size = sizeof(qm_vault_move_result),
};
