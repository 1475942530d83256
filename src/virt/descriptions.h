/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_VIRT_DESCRIPTIONS_H
#define QM_VIRT_DESCRIPTIONS_H

/*
 * libvirt's descriptions of a host, a storage pool and a volume.  Pure.  What
 * the XML lacks is NULL or 0; so is everything if it is NULL or does not parse.
 */
#include <stdint.h>
#include <quickmig/error.h>

typedef struct {
    char *uuid, *cpu_vendor, *cpu_model; /* of the host */
    GStrv types, emulators, machines;    /* of its guests */
    GStrv aliases; /* machines that stand for another one */
} qm_capabilities;

/* CORRUPT. */
bool
qm__capabilities_parse(const char *xml, qm_capabilities *ret, GError **error);
void qm__capabilities_clear(qm_capabilities *c);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_capabilities, qm__capabilities_clear)

typedef struct {
    char *dir;      /* in which its volumes appear under their names */
    bool devices;   /* they are not files */
    bool startable; /* starting it mounts and activates nothing */
} qm_pool_description;

/* The caller frees its dir. */
qm_pool_description qm__pool_describe(const char *xml);

typedef struct {
    uint64_t size, allocated; /* bytes on the host */
    char *ctime, *mtime;
    char *device_key; /* identifies a block device */
} qm_volume_description;

qm_volume_description qm__volume_describe(const char *xml);
void qm__volume_description_clear(qm_volume_description *v);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_volume_description,
                                 qm__volume_description_clear)

#endif
