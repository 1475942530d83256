/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_DOMAIN_ORIGIN_H
#define QM_DOMAIN_ORIGIN_H

/*
 * The file that a resource's parameter "config" names.  The definition in the
 * vault has a mark that says which version of the file it was made from.
 */
#include <stdint.h>
#include <quickmig/error.h>
#include <quickmig/names.h>

#define QM_MARK_ORIGIN "urn:quickmig:origin:1"

typedef struct {
    char *xml;  /* in UTF-8; it is well-formed, but not checked otherwise */
    char *name; /* of the domain */
    bool has_uuid;
    uint8_t uuid[QM_UUID_LEN];
    char *digest;
    int64_t mtime_us;
    bool shared; /* all nodes read this same file */
} qm_origin;

/* NOT_FOUND, INVALID.  The messages fit into an exit reason. */
bool qm__origin_load(const char *path, qm_origin **ret, GError **error);
/* Its pure part. */
bool qm__origin_parse(const char *data, size_t length, qm_origin **ret,
                      GError **error);
void qm__origin_free(qm_origin *o);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_origin, qm__origin_free)

/* Is it the file of the VM with this UUID and name? */
bool
qm__origin_is_of(const qm_origin *o, const uint8_t *uuid, const char *name);

typedef enum {
    QM_ORIGIN_SAME,     /* or libvirt's file of our own working copy */
    QM_ORIGIN_UNKNOWN,  /* the definition was not made from any file */
    QM_ORIGIN_OUTDATED, /* it was made from a later version, on another node */
    QM_ORIGIN_EDITED,
    QM_ORIGIN_DIVERGED, /* edited, but it lacks a later change of the disks */
} qm_origin_verdict;

/* How the file on @node relates to the definition @stored. */
qm_origin_verdict
qm__origin_judge(const qm_origin *o, const char *stored, const char *node);
/* @xml with the mark of this file, and with @uuid if it has none.  @stored: the
 * definition that it replaces, or NULL.  The caller frees. */
char *qm__origin_mark(const qm_origin *o, const char *xml, const uint8_t *uuid,
                      const char *stored, const char *node);

#endif
