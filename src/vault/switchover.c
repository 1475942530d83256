/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Invariant: the destination resumes the guest only after the source has
 * recorded that its own QEMU has ended without running again.
 */
#include "config.h"
#include <string.h>
#include "base/cause.h"
#include "switchover.h"

static const qm_transition commit = {
    .from = QM_STATE_SAVING,
    .to = QM_STATE_OFF,
    .action = QM_ACTION_DESTROY,
    .why = "memory handed over to the destination"};
static const qm_transition take_over = {.from = QM_STATE_OFF,
                                        .to = QM_STATE_RUNNING,
                                        .new_generation = true,
                                        .action = QM_ACTION_TAKE_DISKS,
                                        .why = "guest runs"};
static const qm_transition written = {.action = QM_ACTION_NONE,
                                      .why = "it is recorded already"};
static const qm_transition refused = {
    .action = QM_ACTION_REFUSE, .why = "the migration was aborted meanwhile"};

bool
qm__switchover_is_committed(const qm_record *record)
{
    return record->state == QM_STATE_OFF && record->target.id != 0;
}

bool
qm__switchover_is_entry(const qm_history *entry)
{
    return entry->from != entry->to &&
           qm__cause_of_record(entry->cause) == QM_CAUSE_MIGRATED;
}

bool
qm__history_is_migration(const qm_history *saving, const qm_history *resumed)
{
    return saving->node_id != resumed->node_id &&
           qm__cause_of_record(saving->cause) != QM_CAUSE_STOPPING;
}

static bool
is_owned(const qm_record *record, qm_state state, const qm_node *self)
{
    return record->state == state &&
           qm_lifecycle_owner(record, self, false) == QM_OWNER_SELF;
}

static qm_switchover_step
next_on_source(const qm_record *record, const qm_node *self,
               qm_switchover_guest guest)
{
    if (!is_owned(record, QM_STATE_SAVING, self))
        return QM_SWITCHOVER_OVER;
    return guest == QM_GUEST_NONE        ? QM_SWITCHOVER_COMMIT
           : guest == QM_GUEST_MIGRATING ? QM_SWITCHOVER_WAIT
                                         : QM_SWITCHOVER_OVER;
}

static qm_switchover_step
next_on_destination(const qm_record *record, const qm_node *self,
                    qm_switchover_guest guest)
{
    bool mine = record->target.id == self->id;

    if (guest == QM_GUEST_NONE || guest == QM_GUEST_RUNS)
        return QM_SWITCHOVER_OVER;
    if (mine && record->state == QM_STATE_SAVING)
        return QM_SWITCHOVER_WAIT;
    if (!(mine && qm__switchover_is_committed(record)) &&
        !is_owned(record, QM_STATE_RUNNING, self))
        return QM_SWITCHOVER_OVER;
    return guest == QM_GUEST_PAUSED ? QM_SWITCHOVER_TAKE_OVER
                                    : QM_SWITCHOVER_WAIT;
}

qm_switchover_step
qm__switchover_next(const qm_record *record, const qm_node *self,
                    qm_switchover_role role, qm_switchover_guest guest)
{
    return role == QM_ROLE_SOURCE ? next_on_source(record, self, guest)
           : role == QM_ROLE_DESTINATION
               ? next_on_destination(record, self, guest)
               : QM_SWITCHOVER_OVER;
}

static const qm_transition *
find_row(const qm_record *record, qm_event event, const qm_facts *facts)
{
    bool committed = qm__switchover_is_committed(record);

    if (facts->image != QM_IMAGE_COMPLETE)
        return &refused;
    if (event == QM_EVENT_COMMIT)
        return is_owned(record, QM_STATE_SAVING, &facts->self) ? &commit
               : committed                                     ? &written
                                                               : &refused;
    return committed && record->target.id == facts->self.id   ? &take_over
           : is_owned(record, QM_STATE_RUNNING, &facts->self) ? &written
                                                              : &refused;
}

void
qm__switchover_decide(const qm_record *record, qm_event event,
                      const qm_facts *facts, qm_decision *ret_decision)
{
    const qm_transition *row = find_row(record, event, facts);
    qm_record *next = &ret_decision->next;

    *ret_decision = (qm_decision){
        .row = row, .write = row->to != row->from, .next = *record};
    if (!ret_decision->write)
        return;
    next->state = row->to;
    next->time_us = facts->now_us;
    memset(next->cause, 0, sizeof next->cause);
    g_snprintf(next->cause, sizeof next->cause, "%s%s",
               qm__cause_text(QM_CAUSE_MIGRATED),
               facts->cause != NULL ? facts->cause : row->why);
    if (!row->new_generation)
        return;
    next->generation++;
    next->owner = facts->self;
    next->fenced_us = facts->fenced_us;
    memset(&next->target, 0, sizeof next->target);
}
