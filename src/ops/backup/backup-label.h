/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The label of a backup: what it is of, and which files it needs.  Pure.
 */
#ifndef QM_BACKUP_LABEL_H
#define QM_BACKUP_LABEL_H

#include <glib.h>
#include <stdint.h>

typedef struct {
    int64_t time_us;
    int64_t verified_us; /* when all of @data was last read; 0: unknown */
    char *uuid;
    char *definition;
    char *lineage; /* an increment can follow only while this is unchanged */
    char *stamp;   /* of a stopped VM; it changes if the VM does */
    /* Lists of qm_listed_file as text; NULL in labels of release 0.3.0. */
    GStrv data;  /* the disks' data, of this backup and those before it */
    GStrv other; /* what only this one needs */
} qm_backup_label;

typedef struct {
    uint64_t size;
    int64_t mtime_ns;
    uint32_t checksum;
    const char *name; /* in the chain's directory */
} qm_listed_file;

/* The caller frees. */
char *qm__backup_label_format(const qm_backup_label *label);
char *qm__listed_file_format(const qm_listed_file *file);

/* A NUL follows @text.  CORRUPT, or FORMAT for a later version. */
bool qm__backup_label_parse(const char *text, size_t length,
                            qm_backup_label *ret, GError **error);
/* @ret->name points into @text. */
bool qm__listed_file_parse(const char *text, qm_listed_file *ret);

/* Should its data be read again before a backup at @now_us builds on it? */
bool qm__backup_label_is_due(const qm_backup_label *label, int64_t now_us);

void qm__backup_label_clear(qm_backup_label *label);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_backup_label, qm__backup_label_clear)

#endif
