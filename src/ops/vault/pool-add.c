/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The storage is tested, not judged by its type.  This node formats a trial
 * vault, and every other node's quickmigd tries to write to it, twice:
 *
 * 1. while this node holds it.  Either they are locked out, or this node is
 *    from then on.  Otherwise locking does not work between the nodes;
 * 2. after this node has let it go.  Each must succeed, and this node must read
 *    what each has written.  Otherwise the storage is not shared.
 */
#include "config.h"
#include <poll.h>
#include <string.h>
#include <uuid/uuid.h>
#include "ops/check/attached-disks.h"
#include "hints/peer.h"
#include "pool-add.h"
#include "ops/lookup/pool.h"
#include "ops/registry.h"
#include "ops/cluster/resource-wait.h"
#include "vault/vault-backend.h"
#include "vault/vault-pool.h"
#include "vault/vault-storage.h"
#include "ops/check/weak-locks.h"
#include "ops/resource/resource-plan.h"

#define NAME_PATTERN "^[A-Za-z0-9][A-Za-z0-9_.-]{0,31}$"
#define TRIAL        ".trial-"
#define LOCK_TIME    (300 * QM_MS)
#define DAEMON_TIME  (60 * QM_S)
#define RELEASE_TIME (60 * QM_S)
#define POLL_MS      200

/* --- on each node -------------------------------------------------------- */

typedef struct {
    const char *vault;
    uint64_t question; /* to be written */
} trial_request;

static bool
anybody_may(const qm_record *record, void *opaque, GError **error)
{
    return true;
}

/* Each node has one entry of the history. */
static bool
sign(qm_vault *vault, uint32_t node_id, uint64_t question, GError **error)
{
    const qm_history entry = {
        .sequence = node_id, .node_id = node_id, .bytes = question};

    return qm_vault_append_history(vault, &entry, error);
}

static bool
is_locked_out(const GError *why)
{
    return g_error_matches(why, QM_ERROR, QM_ERROR_BUSY) ||
           g_error_matches(why, QM_ERROR, QM_ERROR_CONFLICT);
}

static bool
write_trial(const qm_op_context *ctx, const void *in, void *unused,
            GError **error)
{
    const trial_request *request = in;
    g_autoptr(qm_vm_ref) ref = qm__vm_ref_new(NULL, request->vault, NULL);
    g_autoptr(qm_vault) vault = NULL;
    qm_record record;
    qm_node self;

    /* A file lock is waited for; other storage needs the time to answer. */
    return qm__this_node(&self, error) &&
           qm__vm_ref_open(ctx, ref, (uint16_t) self.id, &vault, error) &&
           qm_vault_acquire(vault, anybody_may, NULL,
                            g_path_is_absolute(ref->vault)
                                ? qm__deadline_in(LOCK_TIME)
                                : qm__op_deadline(ctx),
                            &record, error) &&
           sign(vault, self.id, request->question, error);
}

const qm_remote_op qm__remote_try_pool = {
    .name = "try-pool",
    .run = write_trial,
    .request = QM_FIELDS(QM_FIELD(TEXT, trial_request, vault),
                         QM_FIELD(PLAIN, trial_request, question)),
    .result = (const qm_field[]){{0}},
    .request_size = sizeof(trial_request),
    .timeout_s = 60,
};

/* --- on the node that adds it -------------------------------------------- */

typedef struct {
    char *name;
    uint32_t id;
} witness;

typedef struct {
    const qm_op_context *ctx;
    const qm_pool_add_request *request;
    qm_pool_add_result *result;
    qm_node self;
    GArray *witnesses;
    qm_vm_ref *ref; /* the trial vault */
} trial;

void
qm__pool_add_result_clear(qm_pool_add_result *result)
{
    g_free(result->address);
    g_clear_pointer(&result->checked, g_ptr_array_unref);
    g_clear_pointer(&result->skipped, g_ptr_array_unref);
}

static void
clear_witness(gpointer data)
{
    g_free(((witness *) data)->name);
}

static bool
keep_waiting(const trial *t, GError **error)
{
    (void) poll(NULL, 0, POLL_MS);
    if (!qm__op_cancelled(t->ctx))
        return true;
    return qm__fail(error, QM_ERROR_CANCELLED, "cancelled");
}

static bool
check_request(trial *t, const qm_cib *cib, GError **error)
{
    g_autoptr(GPtrArray) pools = qm__pools_of(cib);
    const char *name = t->request->name, *address = t->result->address;

    t->result->added = qm__pool_named(pools, name) == NULL;
    QM_EACH_IN (const qm_pool, p, pools)
        if ((strcmp(p->name, name) == 0) != (strcmp(p->address, address) == 0))
            return qm__refuse(error, "the cluster already has pool %s at %s",
                              p->name, p->address);
    return true;
}

/* NULL: it can be asked. */
static const char *
await_daemon(const trial *t, qm_peer *peer, const qm_status_node *node,
             int64_t until)
{
    if (!node->online)
        return "it is offline";
    while (!qm__peer_has_daemon(peer, node->id)) {
        if (node->standby)
            return "it is in standby";
        if (qm__passed(until) || !keep_waiting(t, NULL))
            return "quickmigd does not run there";
    }
    return NULL;
}

static bool
find_witnesses(trial *t, GError **error)
{
    int64_t until = qm__deadline_in(DAEMON_TIME);
    g_autoptr(qm_status) status = NULL;
    g_autoptr(qm_peer) peer = NULL;

    if (!qm__peer_open(false, qm__op_deadline(t->ctx), &peer, error) ||
        !qm__status_load(qm__op_deadline(t->ctx), &status, error))
        return false;
    QM_EACH (node, status->hosts) {
        witness w = {.id = node->id};
        const char *why =
            w.id == t->self.id ? NULL : await_daemon(t, peer, node, until);

        if (why != NULL && !t->request->force)
            return qm__refuse(error,
                              "cannot check the pool on %s: %s; --force skips "
                              "that node",
                              node->name, why);
        if (why != NULL)
            qm__op_warn(t->ctx,
                        "%s was not checked: %s; repeat this command later",
                        node->name, why);
        g_ptr_array_add(why != NULL ? t->result->skipped : t->result->checked,
                        g_strdup(node->name));
        if (why != NULL || w.id == t->self.id)
            continue;
        w.name = g_strdup(node->name);
        g_array_append_val(t->witnesses, w);
    }
    return true;
}

/* @ret_written false: it was locked out. */
static bool
ask(const trial *t, const witness *w, uint64_t question, bool *ret_written,
    GError **error)
{
    const qm_remote_op *op = &qm__remote_try_pool;
    g_autoptr(GError) why = NULL;
    g_autoptr(qm_channel) channel = qm__remote_begin(
        t->ctx, op, w->id, &(trial_request){t->ref->vault, question}, &why);

    *ret_written =
        channel != NULL && qm__remote_end(t->ctx, op, channel, NULL, &why);
    return *ret_written || is_locked_out(why) ||
           qm__refuse(error,
                      "%s cannot use the test vault that %s has created there: "
                      "%s",
                      w->name, t->self.name, why->message);
}

static bool
check_exclusion(const trial *t, GError **error)
{
    g_autoptr(qm_vault) vault = NULL;
    g_autoptr(GError) why = NULL;
    const char *writer = NULL;
    qm_record record;

    if (!qm__vm_ref_open(t->ctx, t->ref, (uint16_t) t->self.id, &vault,
                         error) ||
        !qm_vault_acquire(vault, anybody_may, NULL, qm__op_deadline(t->ctx),
                          &record, error))
        return false;
    QM_EACH_ITEM (witness, w, t->witnesses) {
        bool written;

        if (!ask(t, w, 0, &written, error))
            return false;
        writer = written ? w->name : writer;
    }
    qm__vault_set_deadline(vault, qm__op_deadline(t->ctx));
    if (sign(vault, t->self.id, 0, &why))
        return writer == NULL ||
               qm__refuse(error,
                          "%s and %s could both lock the same file: mount it "
                          "with locking (no nolock, local_lock or nobrl)",
                          t->self.name, writer);
    if (is_locked_out(why))
        return true;
    return qm__propagate(error, &why);
}

static bool
await_write(const trial *t, const witness *w, uint64_t question, GError **error)
{
    int64_t until = qm__deadline_in(RELEASE_TIME);
    bool written;

    while (ask(t, w, question, &written, error)) {
        if (written)
            return true;
        if (qm__passed(until))
            return qm__refuse(error, "%s does not get a lock that was released",
                              w->name);
        if (!keep_waiting(t, error))
            break;
    }
    return false;
}

static bool
check_sharing(const trial *t, GError **error)
{
    uint64_t question = (uint64_t) g_get_real_time();
    g_autoptr(qm_vault) vault = NULL;

    QM_EACH_ITEM (witness, w, t->witnesses)
        if (!await_write(t, w, question, error))
            return false;
    if (!qm__vm_ref_open(t->ctx, t->ref, 0, &vault, error))
        return false;
    QM_EACH_ITEM (witness, w, t->witnesses) {
        qm_history entry;

        if (!qm__vault_history_at(vault, w->id, &entry) ||
            entry.bytes != question)
            return qm__refuse(error,
                              "%s does not see what %s has written there",
                              t->self.name, w->name);
    }
    return true;
}

/* Also those that a killed command has left. */
static bool
remove_trials(const trial *t, const qm_vault_params *pool, GError **error)
{
    g_auto(GStrv) names = NULL;

    if (!qm__pool_names(pool, "", qm__op_deadline(t->ctx), &names, error))
        return false;
    QM_EACH_STRING (name, names) {
        g_autofree char *address = qm__pool_address(pool->url, name);
        qm_vault_params params = *pool;

        params.url = address;
        if (g_str_has_prefix(name, TRIAL) &&
            !qm__vault_remove(&params, qm__op_deadline(t->ctx), error))
            return false;
    }
    return true;
}

static bool
create_trial(trial *t, const qm_vault_params *pool, GError **error)
{
    g_autofree char *name = g_strdup_printf(TRIAL "%08x", g_random_int());
    g_autofree char *address = qm__pool_address(pool->url, name);
    qm_vault_params params = *pool;
    uuid_t uuid;

    t->ref = qm__vm_ref_new(NULL, address, t->ctx->connect);
    params.url = address;
    uuid_generate(uuid);
    return qm__vault_make(&params, qm__op_deadline(t->ctx), error) &&
           qm_vault_format(&params, uuid, name, "<domain/>", false,
                           qm__op_deadline(t->ctx), error);
}

static bool
prove(trial *t, const qm_vault_params *pool, GError **error)
{
    g_autoptr(GError) why = NULL;
    bool ok;

    qm__op_begin_changes(t->ctx);
    qm__op_progress(t->ctx, "Testing the pool from every node");
    ok = create_trial(t, pool, error) && check_exclusion(t, error) &&
         check_sharing(t, error);
    if (!remove_trials(t, pool, &why))
        qm__op_warn(t->ctx, "cannot remove the test vault: %s", why->message);
    return ok;
}

static bool
parse_request(const qm_pool_add_request *request, char **ret_address,
              GError **error)
{
    g_autoptr(qm_url) url = NULL;

    if (!g_regex_match_simple(NAME_PATTERN, request->name,
                              G_REGEX_DOLLAR_ENDONLY, 0))
        return qm__fail_usage(
            error, "a pool's name has up to 32 letters, digits and _.-");
    if (!qm__parse_address(request->address, &url, error))
        return false;
    if (!qm__pool_is_possible(url))
        return qm__fail_usage(error, "%s is a LUN, which holds only one vault",
                              url->text);
    *ret_address =
        g_strdup(qm__vault_path(url) != NULL ? qm__vault_path(url) : url->text);
    return true;
}

static bool
add(trial *t, GError **error)
{
    const char *address = t->result->address;
    g_auto(qm_vault_login) login = {0};
    g_autoptr(qm_cib) cib = NULL;

    if (!qm__op_cib(t->ctx, &cib, error) || !check_request(t, cib, error) ||
        !qm__this_node(&t->self, error) ||
        !qm__vault_login(t->ctx, address, NULL, (uint16_t) t->self.id, &login,
                         error) ||
        !qm__pool_init(&login.params, qm__op_deadline(t->ctx), error) ||
        !qm__need_daemons(t->ctx, cib, error) || !find_witnesses(t, error) ||
        !prove(t, &login.params, error))
        return false;
    if (g_path_is_absolute(address))
        qm__weak_warn(t->ctx, "a VM", "<domain/>", address);
    return qm__pool_set(t->request->name, address, error);
}

bool
qm__op_pool_add(const qm_op_context *ctx, const qm_pool_add_request *request,
                qm_pool_add_result *ret, GError **error)
{
    g_autoptr(qm_op_entry) entry = qm__op_register("pool add", request->name);
    g_autoptr(GArray) witnesses = qm__items_new(sizeof(witness), clear_witness);
    trial t = {
        .ctx = ctx, .request = request, .result = ret, .witnesses = witnesses};
    bool ok;

    ret->checked = g_ptr_array_new_with_free_func(g_free);
    ret->skipped = g_ptr_array_new_with_free_func(g_free);
    if (!parse_request(request, &ret->address, error))
        return false;
    ok = add(&t, error);
    if (!ok)
        g_prefix_error(error,
                       "%s is not usable as a vault pool: ", ret->address);
    qm__vm_ref_free(t.ref);
    return ok;
}
