/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The lifecycle table.  Read it row by row: the first row that matches state,
 * event, owner, domain, image and restore policy decides.  It keeps these:
 * a node acts on a record only when it owns it, or nobody does, or the owner
 * surely is gone; generation rises exactly when ownership changes; the image
 * id rises at every entry to SAVING; after the commit the source never
 * resumes; what was loaded counts only while the record is about that image.
 */
#include "config.h"
#include <string.h>
#include <quickmig/lifecycle.h>

#define OFF       QM_STATE_OFF
#define RUNNING   QM_STATE_RUNNING
#define SAVING    QM_STATE_SAVING
#define SAVED     QM_STATE_SAVED
#define RESTORING QM_STATE_RESTORING

/* Owners. */
#define ANY   QM_OWNER_ANY
#define SELF  QM_OWNER_SELF
#define OLD   QM_OWNER_OLD_BOOT
#define GONE  QM_OWNER_GONE
#define ALIVE QM_OWNER_ALIVE
#define OTHER (GONE | ALIVE)

/* Domains. */
#define D_ANY    QM_DOMAIN_ANY
#define D_NONE   QM_DOMAIN_NONE
#define D_RUN    QM_DOMAIN_RUNNING
#define D_PAUSED QM_DOMAIN_PAUSED
#define D_HERE   (D_RUN | D_PAUSED)

/* Images. */
#define I_ANY   QM_IMAGE_ANY
#define I_WHOLE QM_IMAGE_COMPLETE
#define I_PART  QM_IMAGE_INCOMPLETE

/* Restore policies. */
#define R_ANY   QM_RESTORE_ANY
#define R_MAY   QM_RESTORE_ALLOWED
#define R_BOOT  QM_RESTORE_BOOT
#define R_BLOCK QM_RESTORE_BLOCK

/* Shapes of rows: stay as it is; go on; change owner; enter SAVING. */
#define STAY(from, ev, own, dom, img, res, act, why)                           \
    {                                                                          \
        from, QM_EVENT_##ev, own, dom, img, res, from, false, false,           \
            QM_ACTION_##act, why                                               \
    }
#define GO(from, ev, own, dom, img, res, to, act, why)                         \
    {                                                                          \
        from, QM_EVENT_##ev, own, dom, img, res, to, false, false,             \
            QM_ACTION_##act, why                                               \
    }
#define TAKE(from, ev, own, dom, img, res, to, act, why)                       \
    {                                                                          \
        from, QM_EVENT_##ev, own, dom, img, res, to, true, false,              \
            QM_ACTION_##act, why                                               \
    }
#define IMAGE(from, ev, own, dom, why)                                         \
    {                                                                          \
        from, QM_EVENT_##ev, own, dom, I_ANY, R_ANY, SAVING, false, true,      \
            QM_ACTION_SAVE, why                                                \
    }
#define REFUSE(from, ev, why)                                                  \
    STAY(from, ev, ANY, D_ANY, I_ANY, R_ANY, REFUSE, why)

/* clang-format off */
static const qm_transition table[] = {
    /* --- OFF: runs nowhere, nothing saved ------------------------------- */
    TAKE(OFF, START, ANY, D_ANY, I_ANY, R_ANY, RUNNING, COLD_BOOT,
         "booted: VM was off"),
    STAY(OFF, STOP, ANY, D_ANY, I_ANY, R_ANY, DESTROY, "VM is off"),
    STAY(OFF, PROBE, ANY, D_NONE, I_ANY, R_ANY, NONE, "VM is off"),
    STAY(OFF, PROBE, ANY, D_PAUSED, I_ANY, R_ANY, DESTROY,
         "a paused leftover of a VM that is off"),
    REFUSE(OFF, PROBE, "a domain runs here although the record says OFF"),
    REFUSE(OFF, MOVE, "there is nothing to move"),
    REFUSE(OFF, COMMIT, "nothing is being saved"),
    STAY(OFF, ROLLBACK, ANY, D_NONE, I_ANY, R_ANY, NONE, "VM is off"),
    REFUSE(OFF, ROLLBACK, "a domain is here although the record says OFF"),
    REFUSE(OFF, LOADED, "there is no saved state"),
    REFUSE(OFF, RESUMED, "nothing is being restored"),
    REFUSE(OFF, RESTORE_FAILED, "nothing is being restored"),
    STAY(OFF, POWERED_OFF, ANY, D_ANY, I_ANY, R_ANY, NONE, "VM is off"),
    REFUSE(OFF, DISCARD, "there is no saved state"),

    /* --- RUNNING: owner runs it, or is starting it ---------------------- */
    STAY(RUNNING, START, SELF, D_RUN, I_ANY, R_ANY, OPEN_GATES,
         "VM runs here"),
    STAY(RUNNING, START, SELF, D_PAUSED, I_ANY, R_ANY, RESUME,
         "paused after a save that failed"),
    TAKE(RUNNING, START, SELF, D_NONE, I_ANY, R_ANY, RUNNING, COLD_BOOT,
         "booted: guest had ended"),
    TAKE(RUNNING, START, OLD | GONE, D_ANY, I_ANY, R_ANY, RUNNING, COLD_BOOT,
         "booted: owner lost"),
    REFUSE(RUNNING, START, "another node may still run it"),
    GO(RUNNING, STOP, SELF, D_NONE, I_ANY, R_ANY, OFF, NONE,
       "guest had ended"),
    STAY(RUNNING, STOP, SELF, D_HERE, I_ANY, R_ANY, POWER_DOWN,
         "VM runs here"),
    GO(RUNNING, STOP, OLD, D_ANY, I_ANY, R_ANY, OFF, DESTROY_FIRST,
       "lost with this node's last boot"),
    STAY(RUNNING, STOP, OTHER, D_ANY, I_ANY, R_ANY, DESTROY,
         "another node owns it"),
    STAY(RUNNING, PROBE, SELF, D_HERE, I_ANY, R_ANY, NONE, "VM runs here"),
    GO(RUNNING, PROBE, SELF | OLD, D_NONE, I_ANY, R_ANY, OFF, NONE,
       "guest had ended, or this node was rebooted"),
    STAY(RUNNING, PROBE, OTHER, D_NONE, I_ANY, R_ANY, NONE,
         "another node owns it"),
    STAY(RUNNING, PROBE, OTHER, D_PAUSED, I_ANY, R_ANY, DESTROY,
         "a paused leftover of a VM that another node owns"),
    REFUSE(RUNNING, PROBE, "a domain is here that this node does not own"),
    IMAGE(RUNNING, MOVE, SELF, D_HERE, "saving state"),
    STAY(RUNNING, MOVE, OTHER, D_ANY, I_ANY, R_ANY, DESTROY,
         "VM has moved already"),
    REFUSE(RUNNING, MOVE, "it does not run here"),
    REFUSE(RUNNING, COMMIT, "the save has failed"),
    STAY(RUNNING, ROLLBACK, SELF, D_HERE, I_ANY, R_ANY, RESUME,
         "the save has failed already"),
    GO(RUNNING, ROLLBACK, SELF, D_NONE, I_ANY, R_ANY, OFF, NONE,
       "the save has failed, and the guest is gone"),
    REFUSE(RUNNING, ROLLBACK, "another node owns it"),
    REFUSE(RUNNING, LOADED, "it was started elsewhere"),
    STAY(RUNNING, RESUMED, SELF, D_ANY, I_ANY, R_ANY, OPEN_GATES,
         "VM runs here"),
    REFUSE(RUNNING, RESUMED, "another node owns it"),
    REFUSE(RUNNING, RESTORE_FAILED, "it was started meanwhile"),
    GO(RUNNING, POWERED_OFF, SELF, D_NONE, I_ANY, R_ANY, OFF, NONE,
       "guest shut down"),
    REFUSE(RUNNING, POWERED_OFF, "it is not this node's, or not off"),
    REFUSE(RUNNING, DISCARD, "it runs: there is no saved state"),

    /* --- SAVING: the owner is saving it; not committed ------------------ */
    GO(SAVING, START, SELF, D_HERE, I_ANY, R_ANY, RUNNING, RESUME,
       "save interrupted: guest resumed"),
    GO(SAVING, START, SELF | OLD | GONE, D_ANY, I_WHOLE, R_ANY, SAVED, AGAIN,
       "state saved: the interrupted save was complete"),
    TAKE(SAVING, START, SELF | OLD | GONE, D_ANY, I_PART, R_ANY, RUNNING,
         COLD_BOOT, "booted: lost while its state was being saved"),
    REFUSE(SAVING, START, "another node is saving it and may still run it"),
    GO(SAVING, STOP, SELF, D_PAUSED, I_WHOLE, R_ANY, SAVED, DESTROY,
       "state saved: the interrupted save was complete"),
    GO(SAVING, STOP, SELF, D_HERE, I_ANY, R_ANY, RUNNING, POWER_DOWN,
       "save interrupted: incomplete state discarded"),
    GO(SAVING, STOP, SELF | OLD, D_ANY, I_WHOLE, R_ANY, SAVED, DESTROY_FIRST,
       "state saved: the interrupted save was complete"),
    GO(SAVING, STOP, SELF | OLD, D_ANY, I_PART, R_ANY, OFF, DESTROY_FIRST,
       "lost while its state was being saved"),
    STAY(SAVING, STOP, OTHER, D_ANY, I_ANY, R_ANY, DESTROY,
         "another node owns it"),
    STAY(SAVING, PROBE, SELF, D_HERE, I_ANY, R_ANY, NONE,
         "being saved here, or the save was interrupted"),
    GO(SAVING, PROBE, SELF | OLD, D_NONE, I_WHOLE, R_ANY, SAVED, NONE,
       "state saved: the interrupted save was complete"),
    GO(SAVING, PROBE, SELF | OLD, D_NONE, I_PART, R_ANY, OFF, NONE,
       "lost while its state was being saved"),
    STAY(SAVING, PROBE, OTHER, D_NONE | D_PAUSED, I_ANY, R_ANY, NONE,
         "another node is saving it"),
    REFUSE(SAVING, PROBE, "a domain runs here that this node does not own"),
    IMAGE(SAVING, MOVE, SELF, D_HERE, "save interrupted: saving state again"),
    REFUSE(SAVING, MOVE, "it does not run here"),
    GO(SAVING, COMMIT, SELF, D_NONE | D_PAUSED, I_ANY, R_ANY, SAVED, DESTROY,
       "state saved"),
    REFUSE(SAVING, COMMIT, "another node owns it, or the guest still runs"),
    GO(SAVING, ROLLBACK, SELF, D_HERE, I_ANY, R_ANY, RUNNING, RESUME,
       "save failed: guest resumed here"),
    GO(SAVING, ROLLBACK, SELF, D_NONE, I_WHOLE, R_ANY, SAVED, NONE,
       "state saved: the guest is gone, but its state is complete"),
    GO(SAVING, ROLLBACK, SELF, D_NONE, I_PART, R_ANY, OFF, NONE,
       "lost while its state was being saved"),
    REFUSE(SAVING, ROLLBACK, "another node owns it"),
    REFUSE(SAVING, LOADED, "its state is not completely saved"),
    REFUSE(SAVING, RESUMED, "nothing is being restored"),
    REFUSE(SAVING, RESTORE_FAILED, "nothing is being restored"),
    GO(SAVING, POWERED_OFF, SELF, D_NONE, I_ANY, R_ANY, OFF, NONE,
       "save failed, guest shut down"),
    REFUSE(SAVING, POWERED_OFF, "it is not this node's, or not off"),
    REFUSE(SAVING, DISCARD, "its state is not completely saved"),

    /* --- SAVED: the image is complete, and the only truth --------------- */
    STAY(SAVED, START, ANY, D_ANY, I_ANY, R_MAY, RESTORE, "restoring state"),
    TAKE(SAVED, START, ANY, D_ANY, I_ANY, R_BOOT, RUNNING, COLD_BOOT,
         "booted: state could not be restored"),
    REFUSE(SAVED, START, "its state could not be restored, and "
           "on_restore_failure=block: fix the cause, or use quickmig discard"),
    STAY(SAVED, STOP, ANY, D_ANY, I_ANY, R_ANY, DESTROY, "VM is saved"),
    STAY(SAVED, PROBE, ANY, D_NONE, I_ANY, R_ANY, NONE, "VM is saved"),
    STAY(SAVED, PROBE, ANY, D_PAUSED, I_ANY, R_ANY, DESTROY,
         "a paused leftover of a VM that is saved"),
    REFUSE(SAVED, PROBE, "a domain runs here although the record says SAVED"),
    STAY(SAVED, MOVE, ANY, D_ANY, I_ANY, R_ANY, DESTROY,
         "state is saved already"),
    STAY(SAVED, COMMIT, ANY, D_ANY, I_ANY, R_ANY, DESTROY,
         "state is saved already"),
    STAY(SAVED, ROLLBACK, ANY, D_NONE, I_ANY, R_ANY, NONE,
         "state is saved already"),
    REFUSE(SAVED, ROLLBACK, "state is saved: the guest must not resume here"),
    TAKE(SAVED, LOADED, ANY, D_PAUSED, I_WHOLE, R_ANY, RESTORING, TAKE_DISKS,
         "state loaded"),
    REFUSE(SAVED, LOADED,
           "the loaded domain is gone, or of an older state"),
    REFUSE(SAVED, RESUMED, "it is saved, not restored"),
    GO(SAVED, RESTORE_FAILED, ANY, D_ANY, I_WHOLE, R_ANY, SAVED, AGAIN,
       "state could not be restored on this node"),
    REFUSE(SAVED, RESTORE_FAILED, "the state was replaced meanwhile"),
    STAY(SAVED, POWERED_OFF, ANY, D_ANY, I_ANY, R_ANY, NONE, "VM is saved"),
    GO(SAVED, DISCARD, ANY, D_ANY, I_ANY, R_ANY, OFF, NONE,
       "saved state discarded"),

    /* --- RESTORING: loaded, its disks not yet written ------------------- */
    STAY(RESTORING, START, SELF | OLD | GONE, D_ANY, I_ANY, R_MAY, RESTORE,
         "restore interrupted: restoring again"),
    TAKE(RESTORING, START, SELF | OLD | GONE, D_ANY, I_ANY, R_BOOT, RUNNING,
         COLD_BOOT, "booted: state could not be restored"),
    GO(RESTORING, START, SELF | OLD | GONE, D_NONE, I_ANY, R_BLOCK, SAVED,
       AGAIN, "restore interrupted: saved state kept"),
    STAY(RESTORING, START, SELF | OLD | GONE, D_HERE, I_ANY, R_BLOCK, REFUSE,
         "its state could not be restored, and on_restore_failure=block: "
         "stop it, then fix the cause or use quickmig discard"),
    REFUSE(RESTORING, START,
           "another node is restoring it and may still run it"),
    GO(RESTORING, STOP, SELF | OLD, D_ANY, I_ANY, R_ANY, SAVED,
       DESTROY_FIRST, "restore interrupted: saved state kept"),
    STAY(RESTORING, STOP, OTHER, D_ANY, I_ANY, R_ANY, DESTROY,
         "another node owns it"),
    STAY(RESTORING, PROBE, SELF, D_HERE, I_ANY, R_ANY, NONE,
         "being restored here, or the restore was interrupted"),
    GO(RESTORING, PROBE, SELF | OLD, D_NONE, I_ANY, R_ANY, SAVED, NONE,
       "restore interrupted: saved state kept"),
    STAY(RESTORING, PROBE, OTHER, D_NONE | D_PAUSED, I_ANY, R_ANY, NONE,
         "another node is restoring it"),
    REFUSE(RESTORING, PROBE, "a domain runs here that this node does not own"),
    STAY(RESTORING, MOVE, OTHER, D_ANY, I_ANY, R_ANY, DESTROY,
         "VM has moved already"),
    REFUSE(RESTORING, MOVE, "it is not restored yet"),
    REFUSE(RESTORING, COMMIT,
           "state is saved already, and another node has taken over"),
    REFUSE(RESTORING, ROLLBACK,
           "state is saved: the guest must not resume here"),
    TAKE(RESTORING, LOADED, SELF | OLD | GONE, D_PAUSED, I_WHOLE, R_ANY,
         RESTORING, TAKE_DISKS, "state loaded again"),
    REFUSE(RESTORING, LOADED,
           "another node is restoring it, or its state was replaced"),
    GO(RESTORING, RESUMED, SELF, D_HERE, I_ANY, R_ANY, RUNNING, OPEN_GATES,
       "restored: guest runs"),
    REFUSE(RESTORING, RESUMED,
           "another node has taken over, or the guest is gone"),
    GO(RESTORING, RESTORE_FAILED, SELF | OLD | GONE, D_ANY, I_WHOLE, R_ANY,
       SAVED, AGAIN, "state could not be restored on this node"),
    REFUSE(RESTORING, RESTORE_FAILED,
           "another node is restoring it, or its state was replaced"),
    REFUSE(RESTORING, POWERED_OFF, "it is being restored"),
    REFUSE(RESTORING, DISCARD, "it is being restored"),
};
/* clang-format on */

static const char *const event_names[] = {
    [QM_EVENT_START] = "start",
    [QM_EVENT_STOP] = "stop",
    [QM_EVENT_PROBE] = "probe",
    [QM_EVENT_MOVE] = "move",
    [QM_EVENT_COMMIT] = "commit",
    [QM_EVENT_ROLLBACK] = "rollback",
    [QM_EVENT_LOADED] = "loaded",
    [QM_EVENT_RESUMED] = "resumed",
    [QM_EVENT_RESTORE_FAILED] = "restore-failed",
    [QM_EVENT_POWERED_OFF] = "powered-off",
    [QM_EVENT_DISCARD] = "discard",
};

static const char *const action_names[] = {
    [QM_ACTION_NONE] = "none",
    [QM_ACTION_REFUSE] = "refuse",
    [QM_ACTION_AGAIN] = "again",
    [QM_ACTION_COLD_BOOT] = "cold-boot",
    [QM_ACTION_RESTORE] = "restore",
    [QM_ACTION_RESUME] = "resume",
    [QM_ACTION_OPEN_GATES] = "open-gates",
    [QM_ACTION_TAKE_DISKS] = "take-disks",
    [QM_ACTION_SAVE] = "save",
    [QM_ACTION_POWER_DOWN] = "power-down",
    [QM_ACTION_DESTROY] = "destroy",
    [QM_ACTION_DESTROY_FIRST] = "destroy-first",
};

const char *
qm_event_name(qm_event event)
{
    return (unsigned) event < QM_EVENT_COUNT ? event_names[event] : "?";
}

const char *
qm_action_name(qm_action action)
{
    return (unsigned) action < G_N_ELEMENTS(action_names) ? action_names[action]
                                                          : "?";
}

const qm_transition *
qm_lifecycle_table(size_t *ret_rows)
{
    *ret_rows = G_N_ELEMENTS(table);
    return table;
}

qm_owner
qm_lifecycle_owner(const qm_record *record, const qm_node *self,
                   bool owner_gone)
{
    if (record->state == OFF || record->state == SAVED)
        return QM_OWNER_NOBODY;
    if (record->owner.id == self->id) {
        if (memcmp(record->owner.boot, self->boot, QM_UUID_LEN) == 0)
            return SELF;
        /* Under another name it may be another host, which had this ID. */
        if (record->owner.name[0] == '\0' || self->name[0] == '\0' ||
            g_ascii_strcasecmp(record->owner.name, self->name) == 0)
            return OLD;
    }
    return owner_gone ? GONE : ALIVE;
}

static const qm_transition *
find_row(const qm_record *record, qm_event event, const qm_facts *facts)
{
    static const qm_transition unknown = {.action = QM_ACTION_REFUSE,
                                          .why = "no rule for this: a bug"};

    for (size_t i = 0; i < G_N_ELEMENTS(table); i++) {
        const qm_transition *t = &table[i];

        if (t->from == record->state && t->event == event &&
            (t->owner & facts->owner) && (t->domain & facts->domain) &&
            (t->image & facts->image) && (t->restore & facts->restore))
            return t;
    }
    return &unknown;
}

bool
qm_lifecycle_needs_image(const qm_record *record, qm_event event,
                         const qm_facts *facts)
{
    qm_facts whole = *facts, part = *facts;

    whole.image = QM_IMAGE_COMPLETE;
    part.image = QM_IMAGE_INCOMPLETE;
    return find_row(record, event, &whole) != find_row(record, event, &part);
}

/* One line that fits, cut between characters. */
static void
set_cause(qm_record *record, const char *cause)
{
    const char *end;

    memset(record->cause, 0, sizeof record->cause);
    g_strlcpy(record->cause, cause, sizeof record->cause);
    if (!g_utf8_validate(record->cause, -1, &end))
        record->cause[end - record->cause] = '\0';
    g_strdelimit(record->cause, "\r\n\t", ' ');
}

static void
compute_next(const qm_record *now, const qm_transition *row,
             const qm_facts *facts, qm_record *next)
{
    *next = *now;
    next->state = row->to;
    next->time_us = facts->now_us;
    set_cause(next, facts->cause != NULL ? facts->cause : row->why);
    if (row->new_generation) {
        next->generation++;
        next->owner = facts->self;
        next->fenced_us = facts->fenced_us;
    }
    if (row->new_image) {
        next->image_id++;
        next->image_length = 0;
        next->failed_restores = 0;
        next->target = facts->target;
        next->suspended = facts->suspended;
    }
    if (row->action == QM_ACTION_COLD_BOOT || row->to == OFF)
        next->suspended = false;
    if (row->from == SAVING && row->to == SAVED)
        next->image_length = facts->image_length;
    if (row->event == QM_EVENT_RESTORE_FAILED &&
        next->failed_restores < UINT32_MAX)
        next->failed_restores++;
    if (row->to == RUNNING || row->to == OFF) {
        next->failed_restores = 0;
        next->image_length = 0;
        memset(&next->target, 0, sizeof next->target);
    }
}

void
qm_lifecycle_decide(const qm_record *record, qm_event event,
                    const qm_facts *facts, qm_decision *ret_decision)
{
    const qm_transition *row = find_row(record, event, facts);

    ret_decision->row = row;
    ret_decision->write =
        row->to != row->from || row->new_generation || row->new_image ||
        (event == QM_EVENT_RESTORE_FAILED && row->action != QM_ACTION_REFUSE);
    if (ret_decision->write)
        compute_next(record, row, facts, &ret_decision->next);
    else
        ret_decision->next = *record;
}
