/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_LOCAL_H
#define QM_LOCAL_H

/*
 * What this node, in this boot, knows of a vault's VM without asking the
 * vault: /run/quickmig/local/HASH-OF-URL.  Written before the first side
 * effect of a start, removed when the VM surely has left.  So: no file, never
 * started here.
 */
#include <quickmig/error.h>
#include <quickmig/record.h>

typedef struct {
    uint8_t uuid[QM_UUID_LEN];
    uint64_t generation; /* 0: not owner yet */
    int64_t teardown;    /* of its domain XML */
    char name[QM_NAME_MAX];
    char *resource;     /* the cluster resource that started it */
    GStrv disks;        /* targets of the gated disks */
    char *image_secret; /* its parameter; NULL: none */
    char *mount;        /* the file system that the vault is in, where Pacemaker
                           mounts it; NULL: none */
} qm_local;

bool qm__local_write(const char *url, const qm_local *local, GError **error);
/* NOT_FOUND: never started here in this boot. */
bool qm__local_read(const char *url, qm_local *ret_local, GError **error);
/* The vault of a VM that @resource started here in this boot, for a stop that
 * is not told; NULL: it started none.  The caller frees. */
bool qm__local_find(const char *resource, char **ret_url, GError **error);
/* The note of this VM; false: none, or it cannot be read. */
bool qm__local_find_vm(const uint8_t *uuid, qm_local *ret_local);
void qm__local_clear(qm_local *local);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_local, qm__local_clear)
void qm__local_remove(const char *url);

/* The guest of @resource was returned to libvirt in its running QEMU.  That
 * holds until a note of the resource is written again. */
bool qm__handed_back_set(const char *resource, GError **error);
bool qm__handed_back_is_set(const char *resource);

/* For qm__vm_path(): while a handover holds it, no failure is reported. */
#define QM_HANDOVER_LOCK "handover"

typedef enum { QM_FOUND_BY_MONITOR, QM_FOUND_BY_DAEMON } qm_finder;

/* Pacemaker counts each report of a failure, so only the first to find one
 * reports it.  True: that is @finder.  A monitor keeps the claim of an earlier
 * monitor, but quickmigd reports once.  Writing the note resets it. */
bool qm__local_claim_failure(const uint8_t *uuid, qm_finder finder);
/* Microseconds since that claim; 0 without one. */
int64_t qm__local_failure_age(const uint8_t *uuid);

/* Has this vault ever been open on this node, in whatever boot?  Then its
 * address is right, and storage that does not answer there is away.  Below
 * /var/lib/quickmig (QM_STATE_DIR in tests). */
bool qm__address_is_known(const char *url);
/* Notes it, and which VM the vault is of.  One that cannot be noted is waited
 * for as long as a new one. */
void qm__address_note(const char *url, const uint8_t *uuid);
/* The VM of this vault when it was open here last; false: not known. */
bool qm__address_vm(const char *url, uint8_t *ret_uuid);
/* The storage was given up here: whoever starts the VM next on this node does
 * not wait long for it, so that another node gets its turn.  Which VM it is of
 * stays known. */
void qm__address_forget(const char *url);

#endif
