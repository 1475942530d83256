/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Until the resource exists, only this node knows of the command.  So its
 * request is kept in /var/lib/quickmig/protecting, and repeated from there.
 * Afterwards the ID of is-managed=false shows any node that protect has set it.
 */
#include "config.h"
#include <unistd.h>
#include "base/key-file.h"
#include "ops/handover/handover.h"
#include "interrupted.h"
#include "ops/lookup/vault-access.h"
#include "ops/lookup/vm-report.h"
#include "ops/cluster/resource-wait.h"
#include "pacemaker/change.h"
#include "pacemaker/cib.h"
#include "pacemaker/fail-count.h"

#define GROUP   "protect"
#define VALID_S 86400 /* later, somebody has probably dealt with the VM */

typedef struct {
    char *resource, *vm, *vault, *health_check, *migration_uri, *stop_action;
    unsigned preflight;
    bool force, ignore_warnings, restart, stopped;
    bool converts; /* or holds its resource for a new QEMU */
    int64_t time_s;
} journal;

#define KEY(member, ...) QM_KEY(#member, journal, member, __VA_ARGS__)

static const qm_key keys[] = {
    KEY(resource, .required = true),
    KEY(vm, .required = true),
    KEY(vault, .required = true),
    KEY(health_check),
    KEY(migration_uri),
    KEY(stop_action),
    KEY(preflight),
    KEY(force),
    KEY(ignore_warnings),
    KEY(restart),
    KEY(stopped),
    KEY(converts),
    KEY(time_s),
    {0},
};

static void
clear_journal(journal *j)
{
    qm__keys_clear(keys, j);
}

G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(journal, clear_journal)

/* @resource NULL: the directory. */
static char *
journal_path(const char *resource)
{
    return g_build_filename(qm__state_dir(), "protecting", resource, NULL);
}

static char *
lock_path(const char *resource)
{
    return g_strdup_printf("%s/protecting-%s.lock", qm__run_dir(), resource);
}

bool
qm__protect_journal_begin(const qm_protect_result *p, qm_lock **ret_lock,
                          GError **error)
{
    const qm_protect_request *r = p->request;
    const journal j = {.resource = p->plan->id,
                       .vm = p->dom->name,
                       .vault = p->url->text,
                       .health_check = (char *) r->health_check,
                       .migration_uri = (char *) r->migration_uri,
                       .stop_action = (char *) r->stop_action,
                       .preflight = r->preflight,
                       .force = r->force,
                       .ignore_warnings = r->ignore_warnings,
                       .restart = r->restart,
                       .stopped = r->stopped,
                       .converts = p->before != NULL ||
                                   p->handover.new_qemu != QM_NEW_QEMU_NOT,
                       .time_s = time(NULL)};
    g_autofree char *path = journal_path(j.resource),
                    *lock = lock_path(j.resource);
    g_autoptr(GError) why = NULL;

    if (!qm__runtime_prepare(NULL, error) ||
        !qm__lock_take(lock, "another protect of this VM", 0, ret_lock, error))
        return false;
    if (!qm__keys_save(path, GROUP, keys, &j, &why))
        qm__op_warn(p->ctx, "%s; if this command is interrupted, repeat it",
                    why->message);
    return true;
}

void
qm__protect_journal_end(const char *resource)
{
    g_autofree char *path = journal_path(resource);

    (void) unlink(path); /* there may be none */
}

static bool
load_abandoned(const char *resource, journal *ret)
{
    g_autofree char *path = journal_path(resource), *lock = lock_path(resource);
    pid_t holder = 0;

    (void) qm__lock_holder(lock, &holder, NULL); /* a reboot removes the file */
    return holder == 0 && qm__keys_load(path, GROUP, keys, ret) &&
           qm__same(ret->resource, resource) &&
           time(NULL) - ret->time_s < VALID_S;
}

GStrv
qm__protects_interrupted(void)
{
    g_autoptr(GStrvBuilder) names = g_strv_builder_new();
    g_autofree char *dir = journal_path(NULL);

    QM_EACH_FILE (name, dir) {
        g_auto(journal) j = {0};

        if (load_abandoned(name, &j))
            g_strv_builder_add(names, name);
    }
    return g_strv_builder_end(names);
}

static bool
is_probed(const qm_cib *cib, const char *resource, const char *running_on)
{
    bool done;

    return qm__check_expected(
               cib, &(qm_expected_probe){.id = resource, .node = running_on},
               &done, NULL) &&
           done;
}

static bool
is_guarded(const qm_cib *cib, const char *resource)
{
    g_autofree char *guard = g_strconcat(resource, QM_GUARD_SUFFIX, NULL);

    return g_hash_table_contains(cib->ids, guard) && cib->quorum;
}

/* The command itself would now do the same, so it need not have died. */
bool
qm__protect_is_unreleased(const qm_cib *cib, const char *resource,
                          const char *self)
{
    return is_guarded(cib, resource) &&
           (is_probed(cib, resource, self) || is_probed(cib, resource, NULL));
}

bool
qm__protect_awaits_probe(const qm_cib *cib, const char *resource,
                         const char *self)
{
    return is_guarded(cib, resource) && qm__probe_failed(cib, resource, self);
}

/* Only with its own vault: the address may have been reused. */
static bool
repeat(const qm_op_context *ctx, const journal *j, GError **error)
{
    const qm_protect_request request = {.vm = j->vm,
                                        .vault = j->vault,
                                        .health_check = j->health_check,
                                        .migration_uri = j->migration_uri,
                                        .stop_action = j->stop_action,
                                        .preflight = j->preflight,
                                        .force = j->force,
                                        .ignore_warnings = j->ignore_warnings,
                                        .restart = j->restart,
                                        .stopped = j->stopped,
                                        .approved = true};
    g_auto(qm_protect_result) result = {0};
    g_autoptr(qm_vault) vault = NULL;
    qm_record record;
    bool wanted;

    if (!qm__vault_open_at(ctx, j->vault, 0, &vault, error) ||
        !qm_vault_read_record(vault, &record, error))
        return false;
    wanted = qm__same(qm_vault_get_info(vault)->name, j->vm) &&
             !qm__is_unprotected(&record);
    g_clear_pointer(&vault, qm_vault_close);
    return !wanted || qm__op_protect(ctx, &request, &result, error);
}

bool
qm__protect_recover(const qm_op_context *ctx, const char *resource,
                    GError **error)
{
    g_autoptr(qm_cib) cib = NULL;
    g_auto(journal) j = {0};
    const qm_cib_rsc *r;
    qm_node self;

    if (!qm__this_node(&self, error) ||
        !qm__cib_load(qm__op_deadline(ctx), &cib, error))
        return false;
    r = qm__cib_primitive(cib, resource);
    if (load_abandoned(resource, &j)) {
        if ((r == NULL ||
             (j.converts && qm__resource_is_held(cib, resource))) &&
            !repeat(ctx, &j, error))
            return false;
        qm__protect_journal_end(resource);
    }
    return !qm__protect_is_unreleased(cib, resource, self.name) ||
           qm__resource_unset(resource, "is-managed", error);
}
