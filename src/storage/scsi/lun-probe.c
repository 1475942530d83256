/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What the LUN is: there, a disk, ready; its size, block size, limits and
 * identity.  Nothing that a target says is trusted before it is checked.
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include "alua.h"
#include "base/fail.h"
#include "lun-internal.h"

#define TRANSFER_MAX (1024 * 1024) /* bytes: more gained nothing */
#define ANSWER_MAX   252           /* bytes */
#define AT_THIN      14            /* in READ CAPACITY's answer */
#define AT_TPGS      5             /* in INQUIRY's answer … */
#define TPGS         0x30
#define AT_VENDOR    8 /* … of 8 bytes */

enum {
    LUN_NOT_SUPPORTED = 0x2500, /* ASC << 8 | ASCQ */
    WRITE_PROTECTED = 0x2700,
    PAGE_SERIAL = 0x80,
    PAGE_IDENTIFICATION = 0x83,
    PAGE_BLOCK_LIMITS = 0xB0,
    PAGE_PROVISIONING = 0xB2,
    MODE_CACHING = 0x08,
    MODE_ALL_PAGES = 0x3F,
    MODE_SUBPAGE = 0x40,
    CACHING_WCE = 0x04, /* write cache enabled */
    MODE_DPOFUA = 0x10,
    MODE_WRITE_PROTECT = 0x80
};

static bool
missing(const qm_lun *lun, GError **error)
{
    return qm__fail(error, QM_ERROR_NOT_FOUND,
                    "there is no %s: check the LUN's number", lun->name);
}

/* Unit attentions of the login (29/00, LUNs changed …) end here. */
static bool
wait_ready(qm_lun *lun, int64_t deadline, GError **error)
{
    const qm_scsi_request ready = {.cdb_length = 6,
                                   .direction = SCSI_XFER_NONE};
    qm_scsi_status status;

    if (!qm__scsi_execute(lun, "waiting for", &ready, NULL, deadline, &status,
                          NULL, error))
        return false;
    if (status.ascq == LUN_NOT_SUPPORTED)
        return missing(lun, error);
    /* Reserved by somebody: it is there, and that is not asked here. */
    return status.result == QM_SCSI_GOOD || status.result == QM_SCSI_FENCED ||
           qm__scsi_fail(lun, "waiting for", &status, error);
}

/* Asks for something that may be missing.  @ret_length: 0 then. */
static bool
ask(qm_lun *lun, const qm_scsi_request *request, uint8_t *buf, int64_t deadline,
    size_t *ret_length, GError **error)
{
    qm_scsi_status status;
    uint32_t length = 0;

    memset(buf, 0, request->length);
    if (!qm__scsi_execute(lun, "asking", request, buf, deadline, &status,
                          &length, error))
        return false;
    *ret_length = status.result == QM_SCSI_GOOD ? length : 0;
    return true;
}

static bool
inquire(qm_lun *lun, int page, uint8_t *buf, int64_t deadline,
        size_t *ret_length, GError **error)
{
    const qm_scsi_request request = {
        .cdb = {SCSI_OPCODE_INQUIRY, page >= 0 ? 1 : 0,
                page >= 0 ? (uint8_t) page : 0, 0, ANSWER_MAX},
        .cdb_length = 6,
        .direction = SCSI_XFER_READ,
        .length = ANSWER_MAX,
        .short_ok = true};

    return ask(lun, &request, buf, deadline, ret_length, error);
}

/* tgt calls itself IET, the name of the target that it took its place of. */
static bool
is_tgt(const uint8_t *inquiry, size_t length)
{
    return length >= AT_VENDOR + 4 &&
           memcmp(inquiry + AT_VENDOR, "IET", 3) == 0 &&
           !g_ascii_isalnum(inquiry[AT_VENDOR + 3]);
}

static bool
check_disk(qm_lun *lun, int64_t deadline, GError **error)
{
    uint8_t buf[ANSWER_MAX];
    size_t length;

    if (!inquire(lun, -1, buf, deadline, &length, error))
        return false;
    if (length < 5 || buf[0] >> 5 != 0)
        return missing(lun, error);
    lun->forgets_resets = is_tgt(buf, length);
    if (length < 6 || (buf[AT_TPGS] & TPGS) == 0)
        lun->port_group = -1; /* all paths are alike */
    if ((buf[0] & 0x1f) == 0)
        return true;
    return qm__fail(
        error, QM_ERROR_INVALID,
        "%s is not a disk but a device of type %#x: check the LUN's "
        "number (many targets begin at 1)",
        lun->name, buf[0] & 0x1f);
}

/* @buf: QM_LUN_CAPACITY bytes, zeros; gets the answer. */
static bool
read_capacity(qm_lun *lun, uint8_t *buf, int64_t deadline, GError **error)
{
    qm_scsi_status status;
    uint32_t length;

    if (!qm__scsi_execute(lun, "reading the capacity of", &qm__lun_ask_capacity,
                          buf, deadline, &status, &length, error))
        return false;
    if (status.result != QM_SCSI_GOOD)
        return qm__scsi_fail(lun, "reading the capacity of", &status, error);
    if (!qm__lun_take_capacity(buf, length, &lun->info.block_size,
                               &lun->info.size))
        return qm__fail(error, QM_ERROR_UNSUPPORTED,
                        "%s: blocks of %" PRIu32 " bytes, last block %" PRIu64
                        ": not supported",
                        lun->name, qm__get_be32(buf + 8), qm__get_be64(buf));
    return true;
}

static bool
inquire_page(qm_lun *lun, uint8_t code, uint8_t *buf, qm_lun_page *page,
             int64_t deadline, GError **error)
{
    size_t length;

    if (!inquire(lun, code, buf, deadline, &length, error))
        return false;
    if (length > 4 && buf[1] == code)
        *page = (qm_lun_page){buf,
                              MIN(length, 4 + ((size_t) buf[2] << 8 | buf[3]))};
    return true;
}

static bool
read_limits(qm_lun *lun, int64_t deadline, GError **error)
{
    uint8_t answer[QM_LUN_CAPACITY] = {0}, buf[ANSWER_MAX], more[ANSWER_MAX];
    const qm_lun_page capacity = {answer, sizeof answer};
    qm_lun_page limits = {0}, provisioning = {0};

    if (!read_capacity(lun, answer, deadline, error) ||
        !inquire_page(lun, PAGE_BLOCK_LIMITS, buf, &limits, deadline, error) ||
        (answer[AT_THIN] != 0 && !inquire_page(lun, PAGE_PROVISIONING, more,
                                               &provisioning, deadline, error)))
        return false;
    qm__lun_take_limits(&lun->info, TRANSFER_MAX, &capacity, &limits,
                        &provisioning);
    return true;
}

/* A mode page out of an answer to MODE SENSE(6).  NULL: not there. */
static const uint8_t *
find_page(const uint8_t *buf, size_t length, int code)
{
    size_t at = length >= 4 ? 4u + buf[3] : length;

    while (at + 2 < length) {
        bool long_form = (buf[at] & MODE_SUBPAGE) != 0;

        if (!long_form && (buf[at] & 0x3f) == code)
            return buf + at;
        if (long_form && at + 4 > length)
            return NULL;
        at += long_form ? 4 + ((size_t) buf[at + 2] << 8 | buf[at + 3])
                        : 2 + (size_t) buf[at + 1];
    }
    return NULL;
}

static bool
sense_mode(qm_lun *lun, uint8_t page, uint8_t *buf, int64_t deadline,
           size_t *ret_length, GError **error)
{
    const qm_scsi_request request = {
        .cdb = {SCSI_OPCODE_MODESENSE6, 0x08, page, 0, ANSWER_MAX},
        .cdb_length = 6,
        .direction = SCSI_XFER_READ,
        .length = ANSWER_MAX,
        .short_ok = true};

    return ask(lun, &request, buf, deadline, ret_length, error);
}

/* All pages may be more than fits into an answer. */
bool
qm__lun_read_mode(qm_lun *lun, int64_t deadline, GError **error)
{
    uint8_t buf[ANSWER_MAX];
    const uint8_t *caching;
    size_t length;

    if (!sense_mode(lun, MODE_ALL_PAGES, buf, deadline, &length, error))
        return false;
    lun->mode_known = length >= 4;
    lun->info.fua = length >= 4 && (buf[2] & MODE_DPOFUA) != 0;
    lun->info.read_only = length >= 4 && (buf[2] & MODE_WRITE_PROTECT) != 0;
    caching = find_page(buf, length, MODE_CACHING);
    if (caching == NULL) {
        if (!sense_mode(lun, MODE_CACHING, buf, deadline, &length, error))
            return false;
        caching = find_page(buf, length, MODE_CACHING);
    }
    lun->info.cached = caching == NULL || (caching[2] & CACHING_WCE) != 0;
    return true;
}

/* tgt refuses MODE SENSE while another initiator holds the LUN, but it rejects
 * PRE-FETCH, which only reads, if the LUN is write-protected. */
bool
qm__lun_find_protection(qm_lun *lun, int64_t deadline, GError **error)
{
    const qm_scsi_request request = {.cdb = {SCSI_OPCODE_PREFETCH10, [8] = 1},
                                     .cdb_length = 10,
                                     .direction = SCSI_XFER_NONE};
    qm_scsi_status status;

    if (lun->mode_known)
        return true;
    if (!qm__scsi_execute(lun, "querying", &request, NULL, deadline, &status,
                          NULL, error))
        return false;
    lun->info.read_only =
        status.result == QM_SCSI_ERROR && status.ascq == WRITE_PROTECTED;
    return true;
}

/* Which paths the target prefers.  One that refuses to say has no preference.
 */
static bool
read_access(qm_lun *lun, int64_t deadline, GError **error)
{
    uint8_t page[ANSWER_MAX], groups[QM_LUN_GROUPS];
    size_t length;

    lun->info.second_best = false;
    if (!inquire(lun, PAGE_IDENTIFICATION, page, deadline, &length, error))
        return false;
    lun->port_group = qm__alua_group(page, length);
    if (lun->port_group < 0)
        return true;
    if (!ask(lun, &qm__lun_ask_groups, groups, deadline, &length, error))
        return false;
    lun->info.second_best =
        qm__alua_prefers_other(groups, length, lun->port_group);
    return true;
}

/* --- identity ------------------------------------------------------------ */

/* Printable text without outer blanks. */
static void
set_serial(qm_lun *lun, const uint8_t *text, size_t length)
{
    char *serial = lun->info.serial;

    length = MIN(length, sizeof lun->info.serial - 1);
    memcpy(serial, text, length);
    serial[length] = '\0';
    for (char *p = serial; *p != '\0'; p++)
        if (!g_ascii_isprint(*p))
            *p = '?';
    g_strstrip(serial);
}

static void
set_serial_hex(qm_lun *lun, const uint8_t *id, size_t length)
{
    length = MIN(length, (sizeof lun->info.serial - 1) / 2);
    for (size_t i = 0; i < length; i++)
        g_snprintf(lun->info.serial + 2 * i, 3, "%02x", id[i]);
}

/* The first designator of the LUN itself that is unique in the world. */
static void
pick_designator(qm_lun *lun, const uint8_t *page, size_t length)
{
    size_t end, at = 4;

    if (length < 4)
        return;
    end = MIN(length, 4 + ((size_t) page[2] << 8 | page[3]));
    while (at + 4 <= end && at + 4 + page[at + 3] <= end) {
        const uint8_t *d = page + at;
        int association = d[1] >> 4 & 3, type = d[1] & 0x0f;

        if (association == 0 && d[3] > 0 && (type == 2 || type == 3)) {
            set_serial_hex(lun, d + 4, d[3]);
            return;
        }
        if (association == 0 && d[3] > 0 && type == 1)
            set_serial(lun, d + 4, d[3]); /* unless a better one follows */
        at += 4 + (size_t) d[3];
    }
}

static bool
read_identity(qm_lun *lun, int64_t deadline, GError **error)
{
    uint8_t buf[ANSWER_MAX];
    size_t length;

    if (!inquire(lun, PAGE_SERIAL, buf, deadline, &length, error))
        return false;
    if (length > 4 && buf[1] == PAGE_SERIAL)
        set_serial(lun, buf + 4, MIN(length - 4, buf[3]));
    if (lun->info.serial[0] != '\0')
        return true;
    if (!inquire(lun, PAGE_IDENTIFICATION, buf, deadline, &length, error))
        return false;
    if (length > 4 && buf[1] == PAGE_IDENTIFICATION)
        pick_designator(lun, buf, length);
    return true;
}

bool
qm__lun_same(const char *serial_then, uint64_t size_then, const char *serial,
             uint64_t size)
{
    if (strcmp(serial_then, serial) != 0)
        return false;
    return serial[0] != '\0' ? size >= size_then : size == size_then;
}

bool
qm__lun_probe(qm_lun *lun, int64_t deadline, GError **error)
{
    return wait_ready(lun, deadline, error) &&
           check_disk(lun, deadline, error) &&
           read_limits(lun, deadline, error) &&
           qm__lun_read_mode(lun, deadline, error) &&
           read_identity(lun, deadline, error) &&
           (lun->port_group < 0 || read_access(lun, deadline, error));
}
