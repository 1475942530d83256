/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_DISK_STORAGE_H
#define QM_DISK_STORAGE_H

/*
 * Storage that a disk is to get: a file, a device, a LUN or any other source
 * that libvirt knows.  Pure.
 */
#include "sources.h"
#include "domxml.h"

typedef struct {
    char *element;     /* <disk>, as it was given */
    qm_source *source; /* without a target of its own */
    qm_url *lun;       /* NULL: it gets no gate */
    char *format;      /* "raw", "qcow2" */
    bool file;
} qm_storage;

/* INVALID: @element is not a hard disk with a source. */
bool qm__storage_parse(const char *element, qm_storage **ret, GError **error);
void qm__storage_free(qm_storage *storage);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_storage, qm__storage_free)

/* The disk of the domain @xml that is on @storage; NULL: none.  The caller
 * frees. */
char *qm__storage_user(const qm_storage *storage, const char *xml);
/* @xml with disk @target on @storage.  The caller frees. */
char *qm__storage_apply(const qm_storage *storage, const char *xml,
                        const char *target);

#endif
