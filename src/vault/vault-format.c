/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Disk formats of superblock, history and domain XML.  Everything read is
 * checked: magic, version, length, checksum, texts that must end.
 */
#include "config.h"
#include <uuid/uuid.h>
#include <string.h>
#include "base/codec.h"
#include "base/crc32c.h"
#include "base/plain.h"
#include "base/reason.h"
#include "base/uuid-text.h"
#include "vault-format.h"

#define FORMAT_VERSION 1
#define SUPER_MAGIC    UINT64_C(0x31544c5541564d51) /* "QMVAULT1" */
#define HISTORY_MAGIC  UINT32_C(0x53484d51)         /* "QMHS" */
#define XML_MAGIC      UINT64_C(0x4c4d584d4f444d51) /* "QMDOMXML" */

enum {
    SUPER_AT_MAGIC = 0,
    SUPER_AT_VERSION = 8,
    SUPER_AT_LENGTH = 12,
    SUPER_AT_CRC = QM_SUPERBLOCK_SIZE - 4
};

enum {
    HIST_AT_MAGIC = 0,
    HIST_AT_FROM = 4,
    HIST_AT_TO = 6,
    HIST_AT_CAUSE = 128,
    HIST_AT_REST = 256, /* earlier releases write zeros, and ignore it */
    HIST_AT_CRC = QM_HISTORY_SIZE - 4
};

enum {
    XML_AT_MAGIC = 0,
    XML_AT_VERSION = 8,
    XML_AT_LENGTH = 12,
    XML_AT_SEQUENCE = 16,
    XML_AT_TEXT_CRC = 24,
    XML_AT_CRC = QM_XML_HEADER - 4
};

static const qm_stored superblock_layout[] = {
    QM_STORED(16, qm_vault_info, uuid),
    QM_STORED(32, qm_vault_info, name),
    QM_STORED(96, qm_vault_info, size),
    {0},
};

static const qm_stored history_layout[] = {
    QM_STORED(8, qm_history, time_us),
    QM_STORED(16, qm_history, sequence),
    QM_STORED(24, qm_history, generation),
    QM_STORED(32, qm_history, bytes),
    QM_STORED(40, qm_history, duration_us),
    QM_STORED(48, qm_history, pause_us),
    QM_STORED(56, qm_history, node_id),
    QM_STORED(64, qm_history, node),
    QM_STORED(HIST_AT_CAUSE, qm_history, cause),
    {0},
};

void
qm__superblock_out(const qm_vault_info *info, uint8_t *buf)
{
    memset(buf, 0, QM_SUPERBLOCK_SIZE);
    qm__put64(buf + SUPER_AT_MAGIC, SUPER_MAGIC);
    qm__put32(buf + SUPER_AT_VERSION, FORMAT_VERSION);
    qm__put32(buf + SUPER_AT_LENGTH, QM_SUPERBLOCK_SIZE);
    qm__layout_out(superblock_layout, info, buf);
    qm__put32(buf + SUPER_AT_CRC, qm__crc32c(0, buf, SUPER_AT_CRC));
}

bool
qm__superblock_in(const uint8_t *buf, qm_vault_info *ret_info, GError **error)
{
    qm_vault_info info = {0};

    if (qm__get64(buf + SUPER_AT_MAGIC) != SUPER_MAGIC)
        return qm__fail(error, QM_ERROR_UNFORMATTED,
                        "there is no vault (if it was lost, run quickmig vault "
                        "rebuild; for a new VM, quickmig vault create)");
    if (qm__get32(buf + SUPER_AT_CRC) != qm__crc32c(0, buf, SUPER_AT_CRC))
        return qm__fail(error, QM_ERROR_CORRUPT,
                        "superblock: checksum is wrong");
    info.format = qm__get32(buf + SUPER_AT_VERSION);
    if (info.format != FORMAT_VERSION)
        return qm__fail(
            error, QM_ERROR_FORMAT,
            "vault format version %u, this program knows %u; update "
            "quickmig on this node",
            info.format, FORMAT_VERSION);
    qm__layout_in(superblock_layout, buf, &info);
    if (qm__get32(buf + SUPER_AT_LENGTH) != QM_SUPERBLOCK_SIZE ||
        info.name[QM_NAME_MAX - 1] != '\0')
        return qm__fail(error, QM_ERROR_CORRUPT,
                        "superblock: a field is wrong");
    *ret_info = info;
    return true;
}

void
qm__history_out(const qm_history *entry, uint8_t *buf)
{
    memset(buf, 0, QM_HISTORY_SIZE);
    qm__put32(buf + HIST_AT_MAGIC, HISTORY_MAGIC);
    qm__put16(buf + HIST_AT_FROM, (uint16_t) entry->from);
    qm__put16(buf + HIST_AT_TO, (uint16_t) entry->to);
    qm__layout_out(history_layout, entry, buf);
    qm__put32(buf + HIST_AT_CRC, qm__crc32c(0, buf, HIST_AT_CRC));
}

bool
qm__history_in(const uint8_t *buf, qm_history *ret_entry)
{
    qm_history e = {.from = qm__get16(buf + HIST_AT_FROM),
                    .to = qm__get16(buf + HIST_AT_TO)};

    if (qm__get32(buf + HIST_AT_MAGIC) != HISTORY_MAGIC ||
        qm__get32(buf + HIST_AT_CRC) != qm__crc32c(0, buf, HIST_AT_CRC) ||
        e.from >= QM_STATE_COUNT || e.to >= QM_STATE_COUNT)
        return false;
    qm__layout_in(history_layout, buf, &e);
    e.node[QM_NAME_MAX - 1] = e.cause[QM_CAUSE_MAX - 1] = '\0';
    *ret_entry = e;
    return true;
}

void
qm__history_add_rest(uint8_t *buf, const char *whole)
{
    size_t stored = strnlen((const char *) buf + HIST_AT_CAUSE, QM_CAUSE_MAX);
    size_t size = HIST_AT_CRC - HIST_AT_REST;
    g_autofree char *valid = NULL, *rest = NULL;

    if (strlen(whole) <= stored)
        return;
    valid = qm__one_line(g_strdup(whole + stored));
    rest = qm__reason_fit(valid, size - 1);
    memcpy(buf + HIST_AT_REST, rest, strnlen(rest, size - 1));
    qm__put32(buf + HIST_AT_CRC, qm__crc32c(0, buf, HIST_AT_CRC));
}

char *
qm__history_rest(const uint8_t *buf)
{
    return g_strndup((const char *) buf + HIST_AT_REST,
                     HIST_AT_CRC - HIST_AT_REST - 1);
}

bool
qm__xml_out(const char *xml, uint64_t sequence, uint8_t **ret_buf,
            size_t *ret_length, GError **error)
{
    size_t length = strlen(xml);
    uint8_t *buf;

    if (length == 0 || length > QM_XML_MAX - QM_XML_HEADER)
        return qm__fail(error, QM_ERROR_INVALID,
                        "the domain XML has %zu bytes; 1 to %d are possible",
                        length, QM_XML_MAX - QM_XML_HEADER);
    buf = g_malloc0(QM_XML_HEADER + length);
    qm__put64(buf + XML_AT_MAGIC, XML_MAGIC);
    qm__put32(buf + XML_AT_VERSION, FORMAT_VERSION);
    qm__put32(buf + XML_AT_LENGTH, (uint32_t) length);
    qm__put64(buf + XML_AT_SEQUENCE, sequence);
    qm__put32(buf + XML_AT_TEXT_CRC, qm__crc32c(0, xml, length));
    qm__put32(buf + XML_AT_CRC, qm__crc32c(0, buf, XML_AT_CRC));
    memcpy(buf + QM_XML_HEADER, xml, length);
    *ret_buf = buf;
    *ret_length = QM_XML_HEADER + length;
    return true;
}

size_t
qm__xml_length(const uint8_t *header, uint64_t *ret_sequence)
{
    size_t length = qm__get32(header + XML_AT_LENGTH);

    if (qm__get64(header + XML_AT_MAGIC) != XML_MAGIC ||
        qm__get32(header + XML_AT_CRC) != qm__crc32c(0, header, XML_AT_CRC) ||
        qm__get32(header + XML_AT_VERSION) != FORMAT_VERSION ||
        length > QM_XML_MAX - QM_XML_HEADER)
        return 0;
    *ret_sequence = qm__get64(header + XML_AT_SEQUENCE);
    return length;
}

bool
qm__xml_in(const uint8_t *buf, size_t length, char **ret_xml, GError **error)
{
    uint64_t sequence;
    size_t text;

    if (length < QM_XML_HEADER)
        return qm__fail(error, QM_ERROR_CORRUPT, "domain XML: it is truncated");
    text = qm__xml_length(buf, &sequence);
    if (text == 0 || text > length - QM_XML_HEADER)
        return qm__fail(error, QM_ERROR_CORRUPT,
                        "domain XML: its header is wrong");
    if (qm__get32(buf + XML_AT_TEXT_CRC) !=
            qm__crc32c(0, buf + QM_XML_HEADER, text) ||
        memchr(buf + QM_XML_HEADER, '\0', text) != NULL)
        return qm__fail(error, QM_ERROR_CORRUPT,
                        "domain XML: checksum is wrong");
    *ret_xml = g_strndup((const char *) buf + QM_XML_HEADER, text);
    return true;
}

/* --- the superblock of a vault that has moved ---------------------------- */

#define FORWARD "quickmig vault moved"

enum { LINE_MAGIC, LINE_UUID, LINE_ADDRESS, LINE_NAME, LINE_END, LINES };

char *
qm__forward_in(const uint8_t *superblock, qm_vault_info *ret_info)
{
    g_autofree char *text =
        g_strndup((const char *) superblock, QM_SUPERBLOCK_SIZE);
    g_auto(GStrv) line = g_strsplit(text, "\n", LINES);
    qm_vault_info info = {0};

    if (g_strv_length(line) != LINES ||
        strcmp(line[LINE_MAGIC], FORWARD) != 0 ||
        uuid_parse(line[LINE_UUID], info.uuid) != 0)
        return NULL;
    g_strlcpy(info.name, line[LINE_NAME], sizeof info.name);
    *ret_info = info;
    return g_strcompress(line[LINE_ADDRESS]);
}

bool
qm__forward_out(const qm_vault_info *info, const char *address,
                char *superblock)
{
    g_autofree char *escaped = g_strescape(address, NULL);

    return g_snprintf(superblock, QM_SUPERBLOCK_SIZE, FORWARD "\n%s\n%s\n%s\n",
                      QM_UUID_TEXT(info->uuid), escaped,
                      info->name) < QM_SUPERBLOCK_SIZE;
}
