/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Backups on disk (doc/internals/backup-format.md).  DIR/VM/CHAIN is a
 * directory of virtnbdbackup: a full backup and its increments.  For each of
 * them quickmig adds what virtnbdbackup leaves out; the label comes last, and
 * marks it as complete.  A VM that is not on files gets qcow2 images instead.
 */
#ifndef QM_BACKUP_POINT_H
#define QM_BACKUP_POINT_H

#include "backup-label.h"
#include "ops/data/firmware-state.h"
#include "ops/data/new-vm.h"
#include "virt/vm-checkpoints.h"
#include "work-dir.h"

#define QM_IMAGE_POINT   "image."
#define QM_OWN_FILE      "quickmig."
#define QM_SETTINGS_FILE "quickmig-settings.xml" /* in DIR/VM */
#define QM_INCOMPLETE    ".incomplete" /* exists while an increment is written */

typedef enum {
    QM_POINT_STREAM, /* of virtnbdbackup */
    QM_POINT_COPY,   /* likewise, and can have no increments */
    QM_POINT_IMAGE,  /* qcow2; an increment is an overlay */
} qm_point_kind;

typedef struct {
    char *dir;       /* of its chain */
    unsigned number; /* 0: the full backup */
    qm_point_kind kind;
    char *id;              /* "CHAIN/NUMBER" */
    qm_backup_label label; /* by virtnbdbackup alone: only the time */
    char *damage; /* why it cannot be restored; NULL: nothing is known */
    bool too_new; /* its label is of a later release */
} qm_backup_point;

qm_backup_point *
qm__point_new(const char *dir, unsigned number, qm_point_kind kind);
/* The one to which the file @name in @dir belongs. */
qm_backup_point *qm__point_of_file(const char *dir, const char *name);
void qm__point_free(void *point);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_backup_point, qm__point_free)

/* The complete backups, oldest first.  @dir is DIR, DIR/VM or a chain.  Only
 * their labels are checked. */
bool qm__points_find(const char *dir, const char *vm, GPtrArray **ret,
                     GError **error);

/* Paths; the caller frees.  @number: of a backup in the same chain. */
char *
qm__point_data(const qm_backup_point *p, const qm_disk *disk, unsigned number);
char *qm__point_file(const qm_backup_point *p, const char *prefix,
                     const char *suffix);
char *qm__point_label(const qm_backup_point *p);
char *qm__point_firmware(const qm_backup_point *p, int item);
/* The number of the backup that has the file @name; -1: it names none. */
int64_t qm__point_number_of(const char *name);

/* --- backup-extract.c --- */

typedef struct {
    const qm_backup_point *point;
    char *xml;              /* the domain as it ran */
    const char *definition; /* the label's, or else the same */
    GPtrArray *disks;       /* qm_disk: those that it has data of */
    qm_firmware_state firmware;
    char *firmware_files[QM_FW_ITEMS];
} qm_backup_contents;

/* Clear @ret in any case. */
bool qm__backup_open(const qm_backup_point *p, qm_backup_contents *ret,
                     GError **error);
void qm__backup_contents_clear(qm_backup_contents *contents);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_backup_contents, qm__backup_contents_clear)
/* The least space that its disks need. */
uint64_t qm__backup_bytes(const qm_backup_contents *contents);

/* CORRUPT: @path is not a whole stream of virtnbdbackup for @disk. */
bool qm__stream_check(const char *path, const qm_disk *disk, GError **error);

/* Writes @disk, one of the backup's, to the new file @path. */
bool
qm__backup_extract(qm_session *s, const qm_backup_point *p, const qm_disk *disk,
                   const char *path, const char *format, GError **error);

/* The same as an image that qemu-img reads.  Streams are extracted to @work. */
bool
qm__backup_image(qm_session *s, const qm_backup_point *p, const qm_disk *disk,
                 qm_work_dir *work, qm_tool_image *image, GError **error);
/* Writes all disks of @vm.  @scratch: see qm_work_dir. */
bool qm__backup_write(qm_session *s, const qm_backup_point *p,
                      const qm_new_vm *vm, const char *scratch, GError **error);

#endif
