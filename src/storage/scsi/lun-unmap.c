/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Blocks that are given back, and zeroes that nobody has to send: ranges of any
 * length, cut into commands that the target takes, one after the other.
 *
 * The danger: some targets (tgt) ask for no registration before UNMAP and WRITE
 * SAME.  A reservation then does not keep out those of a former owner, who does
 * not know yet that he is one.  So each of them goes out alone: every earlier
 * command of this session has been answered.  A target that has given the LUN
 * to somebody else tells the first command after that (unit attention:
 * reservations preempted, reset), which is not carried out.  It is this one; or
 * it was an earlier one, and none of these is sent on this session any more.
 * One that came before the new owner's LUN RESET has ended when that is
 * answered, as all do.
 */
#include "config.h"
#include "lun-internal.h"

#define ZEROES      (64 * 1024u) /* bytes; a block at least */
#define ZERO_PIECES 16
/* Bytes: to write them costs less than to wait for a turn. */
#define WRITTEN_MAX (64 * 1024u)
#define UNMAP_LIST  24 /* bytes, with one range */

#define SAME_UNMAP 0x08 /* WRITE SAME: byte 1 */

static uint8_t zeroes[ZEROES];

typedef struct {
    qm_lun *lun;
    qm_lun_op op;
    uint64_t at, end; /* bytes: what is left */
    uint64_t length;  /* of the command under way */
    bool written;     /* it is a plain write */
    uint8_t list[UNMAP_LIST];
    struct iovec iov[ZERO_PIECES];
    qm_lun_cb cb;
    void *opaque;
} range;

static void on_piece(void *opaque, const qm_scsi_status *status, uint32_t n);

/* --- one command --------------------------------------------------------- */

/* Not more than @most, and so that no unit is divided where that can be. */
static uint64_t
piece(const range *r, uint64_t most)
{
    const qm_lun_thin *thin = &r->lun->info.thin;
    uint64_t length = MIN(r->end - r->at, most), over;

    if (length == r->end - r->at || thin->unit == 0)
        return length;
    over = (r->at + length + thin->unit - thin->unit_at) % thin->unit;
    return over < length ? length - over : length;
}

static int
fill_unmap(range *r, qm_scsi_request *request)
{
    uint32_t block = r->lun->info.block_size;

    r->length = piece(r, r->lun->info.thin.unmap_max);
    r->list[1] = UNMAP_LIST - 2;
    r->list[3] = UNMAP_LIST - 8;
    qm__put_be64(r->list + 8, r->at / block);
    qm__put_be32(r->list + 16, (uint32_t) (r->length / block));
    r->iov[0] = (struct iovec){r->list, UNMAP_LIST};
    request->cdb[0] = SCSI_OPCODE_UNMAP;
    request->cdb[8] = UNMAP_LIST;
    request->cdb_length = 10;
    request->length = UNMAP_LIST;
    request->short_ok = true; /* tgt says that it took nothing */
    request->alone = true;
    return 1;
}

static void
fill_place(const range *r, qm_scsi_request *request, uint8_t opcode)
{
    uint32_t block = r->lun->info.block_size;

    request->cdb[0] = opcode;
    request->cdb_length = 16;
    qm__put_be64(request->cdb + 2, r->at / block);
    qm__put_be32(request->cdb + 10, (uint32_t) (r->length / block));
}

static int
fill_same(range *r, qm_scsi_request *request)
{
    const qm_lun_thin *thin = &r->lun->info.thin;

    r->length = piece(r, thin->same_max > 0 ? thin->same_max : thin->unmap_max);
    fill_place(r, request, SCSI_OPCODE_WRITE_SAME16);
    if (r->op == QM_LUN_UNMAP || (r->op == QM_LUN_ZERO && thin->zero))
        request->cdb[1] = SAME_UNMAP;
    r->iov[0] = (struct iovec){zeroes, r->lun->info.block_size};
    request->length = r->lun->info.block_size;
    request->alone = true;
    return 1;
}

/* A write like others: the reservation is asked for it. */
static int
fill_write(range *r, qm_scsi_request *request)
{
    uint64_t most =
        MIN(qm__lun_max_length(&r->lun->info, true), ZERO_PIECES * ZEROES);
    int n = 0;

    r->length = MIN(r->end - r->at, most);
    r->written = true;
    fill_place(r, request, SCSI_OPCODE_WRITE16);
    request->length = (uint32_t) r->length;
    for (uint64_t left = r->length; left > 0; left -= r->iov[n++].iov_len)
        r->iov[n] = (struct iovec){zeroes, MIN(left, ZEROES)};
    return n;
}

/* Is there a command that makes zeroes without any being sent? */
static bool
has_same(const range *r)
{
    const qm_lun_thin *thin = &r->lun->info.thin;

    return !r->lun->no_same && r->end - r->at > WRITTEN_MAX &&
           (thin->same_max > 0 || (r->op == QM_LUN_ZERO && thin->zero));
}

static bool
send_piece(range *r)
{
    qm_scsi_request request = {.direction = SCSI_XFER_WRITE};
    int n;

    r->written = false;
    if (r->op != QM_LUN_UNMAP)
        n = has_same(r) ? fill_same(r, &request) : fill_write(r, &request);
    else if (r->lun->info.thin.by_same)
        n = fill_same(r, &request);
    else
        n = fill_unmap(r, &request);
    return qm__scsi_submit(r->lun, &request, r->iov, n, on_piece, r);
}

/* --- all of them --------------------------------------------------------- */

/* It does not know the command, or not in this form. */
static bool
is_refused(const range *r, const qm_scsi_status *status)
{
    return status->result == QM_SCSI_ERROR && !r->written &&
           status->key == SCSI_SENSE_ILLEGAL_REQUEST;
}

static void
on_piece(void *opaque, const qm_scsi_status *status, uint32_t n)
{
    range *r = opaque;
    qm_scsi_status s = *status;

    if (is_refused(r, &s)) {
        s = (qm_scsi_status){.result = QM_SCSI_GOOD};
        if (r->op == QM_LUN_UNMAP) {
            r->length = r->end - r->at; /* it was an offer */
        } else {
            r->lun->no_same = true;
            r->length = 0; /* written, then */
        }
    }
    if (s.result == QM_SCSI_GOOD) {
        r->at += r->length;
        if (r->at < r->end) {
            if (send_piece(r))
                return;
            s.result = QM_SCSI_LOST;
        }
    }
    r->cb(r->opaque, &s);
    g_free(r);
}

bool
qm__lun_submit_range(qm_lun *lun, qm_lun_op op, uint64_t offset,
                     uint64_t length, qm_lun_cb cb, void *opaque)
{
    uint32_t mask = lun->info.block_size - 1;
    range *r;

    g_return_val_if_fail(((offset | length) & mask) == 0 && length > 0 &&
                             offset <= lun->info.size &&
                             length <= lun->info.size - offset,
                         false);
    r = g_new0(range, 1);
    *r = (range){.lun = lun,
                 .op = op,
                 .at = offset,
                 .end = offset + length,
                 .cb = cb,
                 .opaque = opaque};
    if (send_piece(r))
        return true;
    g_free(r);
    return false;
}
