/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Discards exactly the saved state that was confirmed.  If another save has
 * replaced it meanwhile, nothing happens.
 */
#include "config.h"
#include <quickmig/lifecycle.h>
#include "base/units.h"
#include "discard.h"
#include "ops/registry.h"
#include "hints/hints.h"
#include "ops/lookup/vm-report.h"
#include "erase-progress.h"
#include "image/image-scrub.h"

typedef struct {
    qm_facts facts;
    const qm_vault_info *info;
    uint64_t image_id; /* the one shown; 0: none shown yet */
} attempt;

static bool
may_discard(const qm_record *record, void *opaque, GError **error)
{
    const attempt *r = opaque;
    qm_facts facts = r->facts;
    qm_decision d;

    facts.owner = qm_lifecycle_owner(record, &facts.self, false);
    qm_lifecycle_decide(record, QM_EVENT_DISCARD, &facts, &d);
    if (d.row->action == QM_ACTION_REFUSE)
        return qm__fail(
            error, QM_ERROR_REFUSED, "%s is %s%s%s, nothing was discarded: %s",
            r->info->name, qm_state_name(record->state),
            qm__has_owner(record) ? " on " : "",
            qm__has_owner(record) ? record->owner.name : "", d.row->why);
    if (r->image_id != 0 && record->image_id != r->image_id)
        return qm__fail(error, QM_ERROR_CONFLICT,
                        "%s was started and saved again meanwhile, nothing was "
                        "discarded: check its status, then try again",
                        r->info->name);
    return true;
}

static bool
confirm(const qm_op_context *ctx, const char *name, const qm_record *record,
        GError **error)
{
    g_autofree char *size = qm__bytes(record->image_length);
    g_autofree char *time = qm__local_time(record->time_us);
    g_autofree char *question =
        g_strdup_printf("Discard the saved state of %s (%s, saved %s)?  What "
                        "its memory held is "
                        "lost;\nits next start is a cold boot.",
                        name, size, time);
    qm_answer answer = qm__op_confirm(ctx, question);

    if (answer == QM_ANSWER_NOBODY)
        return qm__fail(error, QM_ERROR_REFUSED,
                        "not asked for confirmation, this is no terminal: use "
                        "--yes to discard the saved state of %s",
                        name);
    if (answer == QM_ANSWER_YES)
        return true;
    return qm__fail(error, QM_ERROR_CANCELLED, "nothing was discarded");
}

static void
fill_history(const attempt *r, const qm_record *from, const qm_record *to,
             qm_history *entry)
{
    *entry = (qm_history){
        .time_us = to->time_us,
        .sequence = to->sequence,
        .generation = to->generation,
        .from = from->state,
        .to = to->state,
        .node_id = r->facts.self.id,
        .bytes = from->image_length,
    };
    g_strlcpy(entry->node, r->facts.self.name, sizeof entry->node);
    g_strlcpy(entry->cause, to->cause, sizeof entry->cause);
}

static bool
drop(const qm_op_context *ctx, qm_vault *vault, attempt *r,
     qm_record *ret_dropped, GError **error)
{
    g_autoptr(qm_lock) lock = NULL;
    qm_record record;
    g_autoptr(GError) why = NULL;
    qm_decision d;
    qm_history entry;

    if (!qm__lock_vm(ctx, r->info->uuid, &lock, error) ||
        !qm_vault_acquire(vault, may_discard, r, qm__op_deadline(ctx), &record,
                          error))
        return false;
    r->facts.owner = qm_lifecycle_owner(&record, &r->facts.self, false);
    r->facts.now_us = g_get_real_time();
    qm_lifecycle_decide(&record, QM_EVENT_DISCARD, &r->facts, &d);
    if (!qm_vault_write_record(vault, &d.next, error))
        return false;
    fill_history(r, &record, &d.next, &entry);
    *ret_dropped = record;
    if (!qm_vault_append_history(vault, &entry, &why))
        qm__op_warn(ctx, "its history will not show this: %s", why->message);
    return true;
}

/* A start on another node takes the vault, and so ends this. */
static void
scrub(const qm_op_context *ctx, qm_vault *vault)
{
    qm_erase_progress progress = {.ctx = ctx};
    g_autoptr(GError) why = NULL;
    uint64_t left;

    if (!qm__image_scrub(vault, qm__erase_progress, &progress, &left, &why))
        qm__op_warn(ctx, "the next save erases the unencrypted memory: %s",
                    why->message);
}

static bool
run_here(const qm_op_context *ctx, const void *in, void *out, GError **error)
{
    const qm_discard_request *request = in;
    qm_discard_result *ret = out;
    g_autoptr(qm_op_entry) entry = qm__op_register("discard", request->vm);
    attempt r = {
        .facts = {.domain = QM_DOMAIN_NONE,
                  .image = QM_IMAGE_COMPLETE,
                  .restore = QM_RESTORE_ALLOWED,
                  .cause = "saved state discarded by an administrator"}};
    g_autoptr(qm_vm_ref) target = NULL;
    g_autoptr(qm_vault) vault = NULL;
    qm_record record, dropped;

    if (!qm__vm_ref_find(ctx, request->vm, &target, error) ||
        !qm__this_node(&r.facts.self, error) ||
        !qm__vm_ref_open(ctx, target, (uint16_t) r.facts.self.id, &vault,
                         error) ||
        !qm_vault_read_record(vault, &record, error))
        return false;
    r.info = qm_vault_get_info(vault);
    if (!may_discard(&record, &r, error) ||
        (!request->confirmed && !confirm(ctx, r.info->name, &record, error)))
        return false;
    r.image_id = record.image_id;
    if (!drop(ctx, vault, &r, &dropped, error))
        return false;
    qm__hints_changed(r.info->uuid, r.info->name, target->resource);
    scrub(ctx, vault);
    *ret = (qm_discard_result){.info = *r.info, .dropped = dropped};
    return true;
}

const qm_remote_op qm__remote_discard = {
    .name = "discard",
    .run = run_here,
    .request = QM_FIELDS(QM_FIELD(TEXT, qm_discard_request, vm),
                         QM_FIELD(PLAIN, qm_discard_request, confirmed)),
    .result =
        QM_FIELDS(QM_FIELDS_INFO(qm_discard_result),
                  QM_FIELD(PLAIN, qm_discard_result, dropped.image_id),
                  QM_FIELD(PLAIN, qm_discard_result, dropped.image_length)),
    .request_size = sizeof(qm_discard_request),
    .result_size = sizeof(qm_discard_result),
    .flags = QM_REMOTE_FOR_VAULT,
};

bool
qm__op_discard(const qm_op_context *ctx, const qm_discard_request *request,
               qm_discard_result *ret, GError **error)
{
    return qm__remote_run(ctx, &qm__remote_discard, request->vm, request, ret,
                          error);
}
