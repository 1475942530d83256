/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What a LUN can do with its blocks, out of what it says of itself.  Pure.
 * Targets of different ages say it in different places; what none of them says
 * is not used, except for writing, which all can.
 */
#include "config.h"
#include "lun-internal.h"

#define PIECE_MAX (1024 * 1024 * 1024u) /* bytes: some count in 32 bits */
#define UNIT_MAX  (64 * 1024 * 1024u)   /* larger ones are taken for nonsense */
#define BLOCK_MIN 512                   /* bytes … */
#define BLOCK_MAX (64 * 1024)

enum { /* READ CAPACITY (16) */
       AT_EXPONENT = 13,
       AT_THIN = 14,
       THIN = 0x80,
       READS_ZEROES = 0x40
};

enum { /* page B0, block limits */
       AT_UNIT_OF_TRANSFER = 6,
       AT_TRANSFER_MAX = 8,
       AT_UNMAP_BLOCKS = 20,
       AT_UNIT = 28,
       AT_UNIT_ALIGNMENT = 32,
       AT_SAME_BLOCKS = 36,
       LIMITS_OLD = 16, /* bytes of the page before thin provisioning */
       LIMITS = 44
};
#define ALIGNMENT_VALID UINT32_C(0x80000000)

enum { /* page B2, logical block provisioning */
       AT_COMMANDS = 5,
       BY_UNMAP = 0x80,
       BY_SAME = 0x40,
       ZEROES_MASK = 0x1c,
       ZEROES = 0x04,
       PROVISIONING = 8
};

const qm_scsi_request qm__lun_ask_capacity = {
    .cdb = {SCSI_OPCODE_SERVICE_ACTION_IN, 0x10, [13] = QM_LUN_CAPACITY},
    .cdb_length = 16,
    .direction = SCSI_XFER_READ,
    .length = QM_LUN_CAPACITY,
    .short_ok = true};

bool
qm__lun_take_capacity(const uint8_t *answer, size_t length, uint32_t *ret_block,
                      uint64_t *ret_size)
{
    uint64_t last = length >= 12 ? qm__get_be64(answer) : 0;
    uint32_t block = length >= 12 ? qm__get_be32(answer + 8) : 0;

    if (block < BLOCK_MIN || block > BLOCK_MAX || (block & (block - 1)) != 0 ||
        last >= (uint64_t) INT64_MAX / block)
        return false;
    *ret_block = block;
    *ret_size = (last + 1) * block;
    return true;
}

static bool
has(const qm_lun_page *p, size_t length)
{
    return p->length >= length;
}

/* A power of two, at least a block. */
static void
take_best_size(qm_lun_info *info, const qm_lun_page *capacity,
               const qm_lun_page *limits)
{
    uint64_t best = info->block_size, unit = 0;

    if (has(capacity, AT_EXPONENT + 1))
        best <<= capacity->page[AT_EXPONENT] & 0x0f;
    info->physical = (uint32_t) best;
    if (has(limits, LIMITS_OLD))
        unit = (uint64_t) info->block_size *
               qm__get_be16(limits->page + AT_UNIT_OF_TRANSFER);
    if (unit > best && (unit & (unit - 1)) == 0)
        best = unit;
    info->best_size =
        best <= info->max_transfer ? (uint32_t) best : info->block_size;
}

static void
take_unit(qm_lun_info *info, const uint8_t *page)
{
    uint64_t unit = (uint64_t) qm__get_be32(page + AT_UNIT) * info->block_size;
    uint32_t alignment = qm__get_be32(page + AT_UNIT_ALIGNMENT);

    if (unit == 0 || unit > UNIT_MAX)
        return;
    info->thin.unit = (uint32_t) unit;
    if (alignment & ALIGNMENT_VALID)
        info->thin.unit_at =
            (uint32_t) ((uint64_t) (alignment & ~ALIGNMENT_VALID) *
                        info->block_size % unit);
}

/* The page B2 is younger than the commands: without it a limit tells. */
static void
take_commands(qm_lun_thin *thin, const qm_lun_page *capacity,
              const qm_lun_page *limits, const qm_lun_page *provisioning)
{
    uint8_t says = has(capacity, AT_THIN + 1) ? capacity->page[AT_THIN] : 0;
    bool zeroes = (says & READS_ZEROES) != 0, unmap, same;

    if (!(says & THIN))
        return;
    if (has(provisioning, PROVISIONING)) {
        uint8_t commands = provisioning->page[AT_COMMANDS];

        unmap = (commands & BY_UNMAP) != 0;
        same = (commands & BY_SAME) != 0;
        zeroes |= (commands & ZEROES_MASK) == ZEROES;
    } else {
        unmap = has(limits, LIMITS) &&
                qm__get_be32(limits->page + AT_UNMAP_BLOCKS) > 0;
        same = !unmap;
    }
    thin->unmap = unmap || same;
    thin->by_same = !unmap;
    thin->zero = same && zeroes;
}

/* Bytes.  @blocks: 0: no limit is known. */
static uint64_t
piece_max(const qm_lun_info *info, uint64_t blocks)
{
    uint64_t most = PIECE_MAX;

    if (blocks > 0 && blocks < most / info->block_size)
        most = blocks * info->block_size;
    return most;
}

void
qm__lun_take_limits(qm_lun_info *info, uint32_t transfer_max,
                    const qm_lun_page *capacity, const qm_lun_page *limits,
                    const qm_lun_page *provisioning)
{
    uint64_t most = transfer_max, blocks = 0;

    if (has(limits, AT_TRANSFER_MAX + 4))
        blocks = qm__get_be32(limits->page + AT_TRANSFER_MAX);
    if (blocks > 0)
        most = MIN(most, blocks * info->block_size);
    info->max_transfer = (uint32_t) (most - most % info->block_size);
    take_best_size(info, capacity, limits);
    info->thin = (qm_lun_thin){.unmap_max = piece_max(info, 0)};
    take_commands(&info->thin, capacity, limits, provisioning);
    if (!has(limits, LIMITS))
        return;
    take_unit(info, limits->page);
    info->thin.unmap_max =
        piece_max(info, qm__get_be32(limits->page + AT_UNMAP_BLOCKS));
    blocks = qm__get_be64(limits->page + AT_SAME_BLOCKS);
    if (blocks > 0)
        info->thin.same_max = piece_max(info, blocks);
}
