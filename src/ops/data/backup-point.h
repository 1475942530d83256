/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Backups on disk.  DIR/VM/CHAIN is a directory of virtnbdbackup: a full backup
 * and its increments.  For each of them quickmig adds what virtnbdbackup leaves
 * out; the label comes last, and marks it as complete.
 */
#ifndef QM_BACKUP_POINT_H
#define QM_BACKUP_POINT_H

#include "engine/firmware/firmware.h"
#include "session.h"
#include "virt/vm-checkpoints.h"
#define QM_PARTIAL ".partial" /* ends the name of what is being written */

typedef struct {
    char *dir;       /* of its chain */
    unsigned number; /* 0: the full backup */
    bool copy;       /* a full backup that can have no increments */
    char *id;        /* "CHAIN/NUMBER" */

    /* Its label; a backup by virtnbdbackup alone has only the time. */
    int64_t time_us;
    char *uuid;
    char *definition;
    char *lineage; /* an increment can follow only while this is unchanged */
} qm_backup_point;

qm_backup_point *qm__point_new(const char *dir, unsigned number, bool copy);
void qm__point_free(void *point);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_backup_point, qm__point_free)

/* The complete backups, oldest first.  @dir is DIR, DIR/VM or a chain. */
bool qm__points_find(const char *dir, const char *vm, GPtrArray **ret,
                     GError **error);

/* Paths; the caller frees.  @number: of a backup in the same chain. */
char *
qm__point_data(const qm_backup_point *p, const qm_disk *disk, unsigned number);
char *qm__point_file(const qm_backup_point *p, const char *prefix,
                     const char *suffix);
char *qm__point_firmware(const qm_backup_point *p, int item);

/* Stores this node's firmware state of the domain @xml, and then the label. */
bool
qm__point_complete(const qm_backup_point *p, const char *xml, GError **error);

/* UEFI variables and TPM state, in the order of qm__fw_items(); NULL: none. */
typedef struct {
    GBytes *items[QM_FW_ITEMS];
} qm_firmware_state;

extern const char *const qm__firmware_names[QM_FW_ITEMS];

bool qm__firmware_state_read(const char *xml, qm_firmware_state *ret,
                             GError **error);
bool qm__firmware_state_write(const char *xml, const qm_firmware_state *state,
                              GError **error);
void qm__firmware_state_clear(qm_firmware_state *state);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_firmware_state, qm__firmware_state_clear)

/* --- backup-extract.c --- */

typedef struct {
    const qm_backup_point *point;
    char *xml;        /* the domain as it ran */
    GPtrArray *disks; /* qm_disk: those that it has data of */
    uint64_t bytes;
    qm_firmware_state firmware;
} qm_backup_contents;

/* REFUSED: a file is missing.  Clear @ret in any case. */
bool qm__backup_open(const qm_backup_point *p, qm_backup_contents *ret,
                     GError **error);
void qm__backup_contents_clear(qm_backup_contents *contents);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_backup_contents, qm__backup_contents_clear)

/* Writes @disk, one of the backup's, to the new file @path. */
bool
qm__backup_extract(qm_session *s, const qm_backup_point *p, const qm_disk *disk,
                   const char *path, const char *format, GError **error);

#endif
