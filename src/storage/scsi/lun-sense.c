/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What a target's answer means for us.  Pure.  The rule that matters: what
 * tells a holder that somebody else took the LUN is never swallowed
 * (RESERVATION CONFLICT, reservations preempted), and what may tell it so is
 * looked into (a reset that it did not ask for, commands aborted by another).
 * Everything a healthy target says in passing is sent again.  Nothing counts as
 * done that the target does not call done.
 */
#include "config.h"
#include "base/fail.h"
#include "lun-internal.h"

#define ASC(ascq) ((ascq) >> 8 & 0xff)

enum { /* response codes of errors of commands that were answered before */
       DEFERRED_FIXED = 0x71,
       DEFERRED_DESCRIPTORS = 0x73
};

enum { /* ASC << 8 | ASCQ */
       WRITE_PROTECTED = 0x2700,
       SPACE_ALLOCATION_FAILED = 0x2707,
       RESERVATIONS_PREEMPTED = 0x2A03,
       RESERVATIONS_RELEASED = 0x2A04,
       REGISTRATIONS_PREEMPTED = 0x2A05,
       PATH_STANDBY = 0x040B,
       PATH_UNAVAILABLE = 0x040C,
       NO_SUCH_LUN = 0x2500,
       ASC_RESET = 0x29,
       ASC_COMMANDS_CLEARED = 0x2F
};

/* NOT READY, and it passes: ASC << 8 | ASCQ. */
static const int passing[] = {
    0x0401,                   /* becoming ready */
    0x0405,                   /* rebuild */
    0x0406,                   /* recalculation */
    0x0407,                   /* operation in progress */
    0x0409,                   /* self-test */
    0x040A,                   /* asymmetric access: in transition … */
    PATH_STANDBY,             /* another path works, or this one will */
    PATH_UNAVAILABLE, 0x0414, /* space allocation in progress */
    0x041A,                   /* it is being started */
    0x041D,                   /* configuration in progress */
};

static qm_verdict
done(qm_scsi_status *status, qm_scsi_result result)
{
    status->result = result;
    return QM_VERDICT_DONE;
}

static bool
tells_of_another(int ascq)
{
    return ascq == RESERVATIONS_PREEMPTED || ascq == RESERVATIONS_RELEASED ||
           ascq == REGISTRATIONS_PREEMPTED;
}

/* By anybody, for whatever reason; commands in flight may be gone with it,
 * unanswered. */
static bool
tells_of_reset(int ascq)
{
    return ASC(ascq) == ASC_RESET || ASC(ascq) == ASC_COMMANDS_CLEARED;
}

static bool
passes(int ascq)
{
    for (size_t i = 0; i < G_N_ELEMENTS(passing); i++)
        if (passing[i] == ascq)
            return true;
    return false;
}

static qm_verdict
judge_sense(bool armed, qm_scsi_status *status)
{
    status->result = QM_SCSI_ERROR; /* should "again" never end */
    switch (status->key) {
    case SCSI_SENSE_RECOVERED_ERROR:
        return done(status, QM_SCSI_GOOD);
    case SCSI_SENSE_UNIT_ATTENTION:
        if (armed && tells_of_another(status->ascq))
            return done(status, QM_SCSI_FENCED);
        if (armed && tells_of_reset(status->ascq))
            return done(status, QM_SCSI_RESET);
        return QM_VERDICT_AGAIN;
    case SCSI_SENSE_COMMAND_ABORTED:
        if (armed && tells_of_reset(status->ascq))
            return done(status, QM_SCSI_RESET);
        return QM_VERDICT_AGAIN;
    case SCSI_SENSE_NO_SENSE: /* it does not say that it was done */
        return QM_VERDICT_AGAIN;
    case SCSI_SENSE_NOT_READY:
        return passes(status->ascq) ? QM_VERDICT_LATER : QM_VERDICT_DONE;
    default: /* a holder's LUN was there: it may come back */
        if (armed && status->ascq == NO_SUCH_LUN)
            return done(status, QM_SCSI_LOST);
        return done(status, status->ascq == SPACE_ALLOCATION_FAILED
                                ? QM_SCSI_NO_SPACE
                                : QM_SCSI_ERROR);
    }
}

bool
qm__scsi_is_shut(const qm_scsi_status *status)
{
    return status->key == SCSI_SENSE_NOT_READY &&
           (status->ascq == PATH_STANDBY || status->ascq == PATH_UNAVAILABLE);
}

bool
qm__sense_is_deferred(const struct scsi_sense *sense)
{
    return sense->error_type == DEFERRED_FIXED ||
           sense->error_type == DEFERRED_DESCRIPTORS;
}

qm_verdict
qm__scsi_judge(int status, const struct scsi_sense *sense, bool armed,
               qm_scsi_status *ret_status)
{
    *ret_status = (qm_scsi_status){.result = QM_SCSI_ERROR};
    switch (status) {
    case SCSI_STATUS_GOOD:
    case SCSI_STATUS_CONDITION_MET:
        return done(ret_status, QM_SCSI_GOOD);
    case SCSI_STATUS_RESERVATION_CONFLICT:
        return done(ret_status, QM_SCSI_FENCED);
    case SCSI_STATUS_TASK_ABORTED: /* by another initiator */
        if (armed)
            return done(ret_status, QM_SCSI_RESET);
        return QM_VERDICT_AGAIN;
    case SCSI_STATUS_BUSY:
    case SCSI_STATUS_TASK_SET_FULL:
    case SCSI_STATUS_ACA_ACTIVE:
        return QM_VERDICT_LATER;
    case SCSI_STATUS_CHECK_CONDITION:
        ret_status->key = sense->key;
        ret_status->ascq = sense->ascq;
        /* About an earlier write: this command was not carried out. */
        return qm__sense_is_deferred(sense) ? QM_VERDICT_AGAIN
                                            : judge_sense(armed, ret_status);
    default: /* cancelled, timed out, rejected: libiscsi's own */
        return done(ret_status, QM_SCSI_LOST);
    }
}

const char *
qm__ascq_text(int ascq)
{
    const char *text = scsi_sense_ascq_str(ascq);

    return text != NULL ? text : "additional sense";
}

/* libiscsi 1.19 has no name for some keys, such as MEDIUM ERROR. */
static const char *
key_text(int key)
{
    const char *text = scsi_sense_key_str(key);

    return text != NULL ? text : "an error";
}

bool
qm__scsi_fail(const qm_lun *lun, const char *what, const qm_scsi_status *status,
              GError **error)
{
    switch (status->result) {
    case QM_SCSI_FENCED:
        return qm__fail(error, QM_ERROR_CONFLICT,
                        "%s %s: refused, another initiator holds it", what,
                        lun->name);
    case QM_SCSI_RESET:
        return qm__fail(
            error, QM_ERROR_CONFLICT,
            "%s %s: another initiator has reset it, maybe to take it over",
            what, lun->name);
    case QM_SCSI_LOST:
        return qm__fail(error, QM_ERROR_LOST, "%s %s: session lost%s%s", what,
                        lun->name, lun->why != NULL ? ": " : "",
                        lun->why != NULL ? lun->why : "");
    case QM_SCSI_NO_SPACE:
        return qm__fail(
            error, QM_ERROR_NO_SPACE,
            "%s %s: the target has no space left (thin provisioning)", what,
            lun->name);
    default:
        if (status->key == 0 && status->ascq == 0)
            return qm__fail(
                error, QM_ERROR_IO,
                "%s %s: the target did not complete the command, and "
                "gave no reason",
                what, lun->name);
        return qm__fail(error,
                        status->ascq == WRITE_PROTECTED ? QM_ERROR_READ_ONLY
                                                        : QM_ERROR_IO,
                        "%s %s: the target reports %s, %s (%x/%04x)", what,
                        lun->name, key_text(status->key),
                        qm__ascq_text(status->ascq), status->key, status->ascq);
    }
}
