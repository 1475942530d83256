/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Direct migration on the destination.  The source's libvirt creates the domain
 * here; the worker only provides the gates, and takes over after the commit.
 *
 * Invariant: a domain is removed only if the record says that the migration has
 * failed.  Until then it may become the only copy of the guest's memory.
 */
#include "config.h"
#include "base/crash.h"
#include "base/poll-interval.h"
#include "base/urgent.h"
#include "switchover.h"
#include "virt/virt-migrate.h"
#include "engine/guest/permit.h"
#include "engine/migrate/transport.h"
#include "engine/job-record.h"

#define LOOK_EVERY    (100 * QM_MS)
#define COMMIT_EVERY  500 /* µs, once the guest has arrived */
#define COMMIT_SOON   QM_S
#define BEGIN_AT_MOST (30 * QM_S)
#define TAKE_AT_MOST  (15 * QM_S)

typedef enum {
    PENDING,
    COMMITTED,
    ABORTED, /* the source has kept the guest */
    UNKNOWN, /* the next action on this node has to find out */
} outcome;

typedef struct {
    qm_engine *e;
    const qm_job *offer;
    int64_t begin_by;
    int64_t arrived_at; /* 0: not yet */
} arrival;

static outcome
because(outcome result, const char *why, GError **error)
{
    g_set_error(error, QM_ERROR, QM_ERROR_REFUSED, "%s", why);
    return result;
}

/* libvirt starts nothing before the record is SAVING. */
static outcome
before_begin(const arrival *a, GError **error)
{
    const qm_job *source;
    int64_t age;

    if (!qm__hints_check(a->e->migration.hints, error))
        return ABORTED;
    source = qm__hints_other(a->e->migration.hints, &age);
    if (qm__passed(a->begin_by) || (source != NULL && !source->direct))
        return because(ABORTED, "the source has not begun a direct migration",
                       error);
    return PENDING;
}

static bool
is_for_us(const arrival *a)
{
    return a->e->record.image_id == a->offer->image_id &&
           a->e->record.target.id == qm__cluster_self(a->e->cluster)->id;
}

static outcome
look(const arrival *a, GError **error)
{
    qm_engine *e = a->e;
    const qm_record *r = &e->record;
    bool member;

    qm__vault_set_deadline(e->vault, qm__engine_call(e, e->t.end));
    qm__job_busy(qm__engine_uuid(e), e->t.call);
    if (qm__passed(e->t.end))
        return because(UNKNOWN, "timed out waiting for the source", error);
    if (!qm_vault_read_record(e->vault, &e->record, NULL))
        return PENDING; /* the storage may be back in time */
    if (r->image_id + 1 == a->offer->image_id)
        return before_begin(a, error);
    if (!is_for_us(a))
        return because(ABORTED, "the migration was aborted", error);
    if (qm__switchover_is_committed(r))
        return COMMITTED;
    if (r->state != QM_STATE_SAVING)
        return because(ABORTED, "the source has used the vault", error);
    if (a->arrived_at != 0 && qm__now() - a->arrived_at < COMMIT_SOON)
        return PENDING;
    (void) qm__hints_check(e->migration.hints,
                           NULL); /* only the record counts now */
    qm__hints_progress(e->migration.hints);
    if (qm__cluster_is_member(e->cluster, a->offer->source, &member, NULL) &&
        !member)
        return because(UNKNOWN, "the source has left the cluster", error);
    return PENDING;
}

static bool
await_unlock(const arrival *a)
{
    qm_engine *e = a->e;

    if (qm__receive_await_unlock(e, qm__right_own) &&
        qm__switchover_is_committed(&e->record) && is_for_us(a))
        return true;
    qm__vault_yield(e->vault);
    return false;
}

static outcome
await_outcome(arrival *a, qm_virt_migration *incoming, GError **error)
{
    qm_migrate_state state;
    outcome result;

    for (int64_t began = qm__now(); (result = look(a, error)) == PENDING;
         began = qm__now()) {
        bool soon =
            a->arrived_at != 0 && qm__now() - a->arrived_at < COMMIT_SOON;

        qm__virt_migration_wait(
            incoming,
            qm__deadline_in(soon ? COMMIT_EVERY
                                 : qm__check_interval(began, LOOK_EVERY)),
            &state);
        if (state.arrived && a->arrived_at == 0) {
            qm__urgent_begin();
            a->arrived_at = qm__now();
            qm__hints_soon(a->e->migration.hints, QM_PHASE_LOADED);
            QM_CRASH_POINT("arrived");
            /* The commit cannot come sooner, and polling would delay it. */
            qm__vm_await_incoming(a->e->vm, a->arrived_at + COMMIT_SOON);
            if (await_unlock(a))
                return COMMITTED;
        }
    }
    return result;
}

/* The source may commit without knowing that its QEMU had crashed. */
static bool
take_over(const arrival *a, GError **error)
{
    qm_engine *e = a->e;
    qm_switchover_guest guest;

    qm__hints_soon(e->migration.hints, QM_PHASE_TAKEOVER);
    qm__job_busy(qm__engine_uuid(e), TAKE_AT_MOST);
    if (!qm__engine_mark(e, error) ||
        !qm__switchover_see_guest(e, &guest, error))
        return false;
    if (guest != QM_GUEST_PAUSED) {
        (void) because(UNKNOWN, "the guest has not arrived", error);
        return false;
    }
    qm__receive_let_source_finish(e);
    return qm__switchover_take_over(e, error);
}

static bool
prepare(qm_engine *e, const qm_message *offer, qm_virt_migration **ret,
        GError **error)
{
    virConnectPtr conn;

    if (!qm__virt_connect(e->params.hypervisor, false,
                          qm__engine_call(e, e->t.work), &conn, error))
        return false;
    *ret = qm__virt_migration_expect(conn, qm__engine_uuid(e));
    (void) virConnectClose(conn); /* it has its own reference */
    return qm__permit_grant(qm__engine_uuid(e), error) &&
           qm__switchover_begin(e, QM_ROLE_DESTINATION, offer->job.image_id,
                                error) &&
           qm__receive_prepare(e, offer, error);
}

bool
qm__receive_direct(qm_engine *e, const qm_message *offer, GError **error)
{
    arrival a = {.e = e,
                 .offer = &offer->job,
                 .begin_by = qm__deadline_in(BEGIN_AT_MOST)};
    g_autoptr(qm_virt_migration) incoming = NULL;
    outcome result = prepare(e, offer, &incoming, error)
                         ? await_outcome(&a, incoming, error)
                         : ABORTED;
    bool ok = result == COMMITTED && take_over(&a, error);

    qm__urgent_end();
    qm__permit_revoke(qm__engine_uuid(e));
    if (result == ABORTED && qm__receive_drop(e, *error))
        qm__switchover_end(qm__engine_uuid(e));
    return ok;
}
