/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_DEFINITION_H
#define QM_DEFINITION_H

/*
 * A node's own copy of a VM's definition, from which a lost vault is rebuilt:
 * /var/lib/quickmig/definitions/UUID-HASH, readable by root only.
 */
#include "vault-backend.h"

typedef struct {
    uint8_t uuid[QM_UUID_LEN];
    char name[QM_NAME_MAX];
    char *vault;    /* its address */
    char *resource; /* "": not known */
    char *xml;
    char *sources;     /* the text of source-note.h; "": nothing noted */
    GArray *disks;     /* qm_disk_note */
    char *file_system; /* qm__definition_file_system() of the vault */
    qm_record record;  /* the vault's, when it was copied */
    int64_t checked_s; /* last compared with the vault, seconds since 1970 */
} qm_definition;

/* Without any content. */
qm_definition *qm__definition_new(void);
void qm__definition_free(qm_definition *d);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_definition, qm__definition_free)

/* What @vault holds now.  @resource may be NULL. */
bool qm__definition_read(qm_vault *vault, const char *resource,
                         qm_definition **ret, GError **error);
/* Makes it this node's copy, unless it comes from a rolled-back vault. */
bool qm__definition_store(const qm_definition *d, GError **error);
/* All of this node's valid copies, the most recently checked first. */
GPtrArray *qm__definitions(void);
/* Those of one VM. */
GPtrArray *qm__definitions_of(const uint8_t *uuid);
/* The copy for @resource (may be NULL), or else for this address; NULL: none.
 */
qm_definition *qm__definition_find(const char *vault, const char *resource);
void qm__definition_remove(const qm_definition *d);

/* Was @record written before the one that @d was copied with? */
bool qm__definition_is_newer(const qm_definition *d, const qm_record *record);
/* Equal for copies that boot the same VM on the same disks.  Caller frees. */
char *qm__definition_digest(const qm_definition *d);
/* Tells a mounted file system from its empty mount point; "": @path is not a
 * directory.  Caller frees. */
char *qm__definition_file_system(const char *path);
/* Writes what @d knows about the disks into @vault, which is acquired. */
bool qm__definition_write_notes(const qm_definition *d, qm_vault *vault,
                                uint64_t generation, GError **error);

/* --- vault-create.c ------------------------------------------------------- */

typedef struct {
    const qm_definition *definition;
    qm_record record; /* to be written; sequence and image id are chosen */
    const qm_node *self;
    bool force;        /* overwrite data that is not a vault */
    qm_right_fn right; /* asked if a record of this VM is still there */
    void *opaque;
} qm_rebuild;

/* REFUSED: the storage holds another VM's vault, or unknown data. */
bool qm__vault_rebuild(const qm_vault_params *params, const qm_rebuild *how,
                       int64_t deadline, GError **error);

#endif
