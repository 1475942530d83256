/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The record's disk format.  A record is believed only when magic, version,
 * length, checksum, VM and every value are right; a torn write never costs
 * more than the copy that was being written.
 */
#include "config.h"
#include <string.h>
#include <quickmig/error.h>
#include "base/codec.h"
#include "base/crc32c.h"
#include "base/fail.h"
#include "base/uuid-text.h"

#include <quickmig/record.h>

#define MAGIC          UINT64_C(0x4443455247494d51) /* "QMIGRECD" */
#define FORMAT_VERSION 1

/* Offsets; the checksum covers everything before it. */
enum {
    AT_MAGIC = 0,
    AT_VERSION = 8,
    AT_LENGTH = 12,
    AT_UUID = 16,
    AT_FLAGS = 400, /* an earlier quickmig wrote zeros here */
    AT_CRC = QM_RECORD_SIZE - 4
};

enum { FLAG_SUSPENDED = 1 }; /* others are for versions to come */

static const qm_stored layout[] = {
    QM_STORED(32, qm_record, sequence),
    QM_STORED(40, qm_record, generation),
    QM_STORED(48, qm_record, image_id),
    QM_STORED(56, qm_record, image_length),
    QM_STORED(64, qm_record, state),
    QM_STORED(68, qm_record, failed_restores),
    QM_STORED(72, qm_record, time_us),
    QM_STORED(80, qm_record, key),
    QM_STORED(88, qm_record, owner.id),
    QM_STORED(96, qm_record, owner.boot),
    QM_STORED(112, qm_record, owner.name),
    QM_STORED(176, qm_record, target.id),
    QM_STORED(184, qm_record, target.boot),
    QM_STORED(200, qm_record, target.name),
    QM_STORED(264, qm_record, cause),
    QM_STORED(392, qm_record, fenced_us), /* an earlier quickmig wrote zeros */
    {0},
};

static_assert(QM_NAME_MAX == 64 && QM_CAUSE_MAX == 128);

static const char *const state_names[] = {
    [QM_STATE_OFF] = "OFF",
    [QM_STATE_RUNNING] = "RUNNING",
    [QM_STATE_SAVING] = "SAVING",
    [QM_STATE_SAVED] = "SAVED",
    [QM_STATE_RESTORING] = "RESTORING",
};

const char *
qm_state_name(qm_state state)
{
    return (unsigned) state < QM_STATE_COUNT ? state_names[state] : "?";
}

void
qm_record_out(const qm_record *record, const uint8_t *vm_uuid, uint8_t *buf)
{
    memset(buf, 0, QM_RECORD_SIZE);
    qm__put64(buf + AT_MAGIC, MAGIC);
    qm__put32(buf + AT_VERSION, FORMAT_VERSION);
    qm__put32(buf + AT_LENGTH, QM_RECORD_SIZE);
    memcpy(buf + AT_UUID, vm_uuid, QM_UUID_LEN);
    qm__layout_out(layout, record, buf);
    qm__put32(buf + AT_FLAGS, record->suspended ? FLAG_SUSPENDED : 0);
    qm__put32(buf + AT_CRC, qm__crc32c(0, buf, AT_CRC));
}

static bool
corrupt(const char *what, GError **error)
{
    return qm__fail(error, QM_ERROR_CORRUPT, "record: %s", what);
}

/* Magic, version, length, checksum and VM: may the rest be looked at? */
static bool
check_envelope(const uint8_t *buf, const uint8_t *vm_uuid, GError **error)
{
    if (qm__get64(buf + AT_MAGIC) != MAGIC)
        return corrupt("not a record (bad magic)", error);
    if (qm__get32(buf + AT_CRC) != qm__crc32c(0, buf, AT_CRC))
        return corrupt("checksum is wrong", error);
    if (qm__get32(buf + AT_VERSION) != FORMAT_VERSION)
        return qm__fail(error, QM_ERROR_FORMAT,
                        "record: format version %u, this program knows %u; "
                        "update quickmig on this node",
                        qm__get32(buf + AT_VERSION), FORMAT_VERSION);
    if (qm__get32(buf + AT_LENGTH) != QM_RECORD_SIZE)
        return corrupt("length is wrong", error);
    if (memcmp(buf + AT_UUID, vm_uuid, QM_UUID_LEN) != 0)
        return qm__fail(error, QM_ERROR_MISMATCH,
                        "record belongs to another VM (%s)",
                        QM_UUID_TEXT(buf + AT_UUID));
    return true;
}

bool
qm_record_in(const uint8_t *buf, const uint8_t *vm_uuid, qm_record *ret_record,
             GError **error)
{
    qm_record r = {0};

    if (!check_envelope(buf, vm_uuid, error))
        return false;
    qm__layout_in(layout, buf, &r);
    if (r.state >= QM_STATE_COUNT)
        return corrupt("unknown state", error);
    r.suspended = (qm__get32(buf + AT_FLAGS) & FLAG_SUSPENDED) != 0;
    if (r.owner.name[QM_NAME_MAX - 1] != '\0' ||
        r.target.name[QM_NAME_MAX - 1] != '\0' ||
        r.cause[QM_CAUSE_MAX - 1] != '\0')
        return corrupt("a text is not terminated", error);
    if (r.owner.id == 0 &&
        (r.state == QM_STATE_RUNNING || r.state == QM_STATE_SAVING ||
         r.state == QM_STATE_RESTORING))
        return corrupt("a state with an owner names none", error);
    *ret_record = r;
    return true;
}

bool
qm_record_pick(const uint8_t *copy0, const uint8_t *copy1,
               const uint8_t *vm_uuid, qm_record *ret_record, int *ret_copy,
               GError **error)
{
    qm_record r[2] = {0};
    g_autoptr(GError) e0 = NULL;
    g_autoptr(GError) e1 = NULL;
    bool ok0 = qm_record_in(copy0, vm_uuid, &r[0], &e0);
    bool ok1 = qm_record_in(copy1, vm_uuid, &r[1], &e1);
    int pick;

    /* A copy of another VM or of a newer program is no torn write: whatever
     * the other copy says, this program must not go on. */
    if (!ok0 && e0->code != QM_ERROR_CORRUPT)
        return qm__propagate(error, &e0);
    if (!ok1 && e1->code != QM_ERROR_CORRUPT)
        return qm__propagate(error, &e1);
    if (!ok0 && !ok1)
        return qm__fail(error, QM_ERROR_CORRUPT,
                        "both copies of the record are damaged (%s; %s)",
                        e0->message, e1->message);
    pick = !ok0 || (ok1 && r[1].sequence > r[0].sequence);
    *ret_record = r[pick];
    if (ret_copy != NULL)
        *ret_copy = pick;
    return true;
}
