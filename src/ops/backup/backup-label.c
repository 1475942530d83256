/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Release 0.3.0 reads these labels too: it ignores the keys that it does not
 * know, and the comment with the checksum.  That comes first, so that a
 * truncated label cannot pass for an old one.
 */
#include "config.h"
#include "backup-label.h"
#include <inttypes.h>
#include <string.h>
#include "base/crc32c.h"
#include "base/fail.h"
#include "base/key-file.h"
#include "pacemaker/model/list.h"

#define LABEL_VERSION 1
#define GROUP         "backup"
/* Limits the average load that verifying one VM's chain causes. */
#define VERIFY_BYTES_PER_HOUR (UINT64_C(4) << 30)
#define VERIFY_HOURS_MAX      (7 * 24)

static const qm_key keys[] = {
    QM_KEY("time", qm_backup_label, time_us),
    QM_KEY("verified", qm_backup_label, verified_us),
    QM_KEY("uuid", qm_backup_label, uuid, .required = true),
    QM_KEY("lineage", qm_backup_label, lineage),
    QM_KEY("stamp", qm_backup_label, stamp),
    QM_KEY("data", qm_backup_label, data),
    QM_KEY("other", qm_backup_label, other),
    QM_KEY("definition", qm_backup_label, definition, .required = true),
    {0},
};

char *
qm__listed_file_format(const qm_listed_file *file)
{
    return g_strdup_printf("%" PRIu64 " %" PRIi64 " %08" PRIx32 " %s",
                           file->size, file->mtime_ns, file->checksum,
                           file->name);
}

bool
qm__listed_file_parse(const char *text, qm_listed_file *ret)
{
    char *at;

    ret->size = g_ascii_strtoull(text, &at, 10);
    ret->mtime_ns = g_ascii_strtoll(at, &at, 10);
    ret->checksum = (uint32_t) g_ascii_strtoull(at, &at, 16);
    ret->name = at + 1;
    return at[0] == ' ' && g_ascii_isalnum(at[1]) && strchr(at, '/') == NULL;
}

static char *
with_checksum(const char *body)
{
    return g_strdup_printf("# crc32c %08" PRIx32 "\n%s",
                           qm__crc32c(0, body, strlen(body)), body);
}

char *
qm__backup_label_format(const qm_backup_label *label)
{
    g_autoptr(GKeyFile) file = g_key_file_new();
    g_autofree char *body = NULL;

    g_key_file_set_integer(file, GROUP, "version", LABEL_VERSION);
    qm__keys_put(file, GROUP, keys, label);
    body = g_key_file_to_data(file, NULL, NULL);
    return with_checksum(body);
}

static bool
is_whole(const char *text, size_t length)
{
    g_autofree char *expected = NULL;

    if (strlen(text) != length || !g_str_has_suffix(text, "\n"))
        return false;
    expected = with_checksum(strchr(text, '\n') + 1);
    return g_str_has_prefix(text, "[" GROUP "]\n") ||
           strcmp(text, expected) == 0;
}

static bool
is_file_list(GStrv list)
{
    qm_listed_file file;

    QM_EACH_STRING (word, list)
        if (!qm__listed_file_parse(word, &file))
            return false;
    return true;
}

bool
qm__backup_label_parse(const char *text, size_t length, qm_backup_label *ret,
                       GError **error)
{
    g_autoptr(GKeyFile) file = g_key_file_new();
    qm_backup_label label = {0};
    int version = 0;

    if (is_whole(text, length) &&
        g_key_file_load_from_data(file, text, length, G_KEY_FILE_NONE, NULL))
        version = g_key_file_get_integer(file, GROUP, "version", NULL);
    if (version > LABEL_VERSION)
        return qm__fail(error, QM_ERROR_FORMAT,
                        "its label was written by a newer quickmig");
    if (version != LABEL_VERSION || !qm__keys_get(file, GROUP, keys, &label) ||
        !is_file_list(label.data) || !is_file_list(label.other)) {
        qm__backup_label_clear(&label);
        return qm__fail(error, QM_ERROR_CORRUPT, "its label is corrupt");
    }
    *ret = label;
    return true;
}

bool
qm__backup_label_is_due(const qm_backup_label *label, int64_t now_us)
{
    uint64_t bytes = 0;
    qm_listed_file file;

    QM_EACH_STRING (entry, label->data)
        if (qm__listed_file_parse(entry, &file))
            bytes += file.size;
    return label->verified_us <= 0 || label->verified_us > now_us ||
           (uint64_t) ((now_us - label->verified_us) / G_TIME_SPAN_HOUR) >=
               MIN(bytes / VERIFY_BYTES_PER_HOUR, VERIFY_HOURS_MAX);
}

void
qm__backup_label_clear(qm_backup_label *label)
{
    qm__keys_clear(keys, label);
}
