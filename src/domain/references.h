/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_REFERENCES_H
#define QM_REFERENCES_H

/*
 * Everything outside of itself that a domain XML refers to, and that a host
 * must therefore have.  References hold names, never secrets.  Pure.
 */
#include <quickmig/error.h>

/* The numbers are stored in files below /run: append only. */
typedef enum {
    QM_REF_PATH,      /* a disk image, device, directory or socket */
    QM_REF_FILE,      /* a file whose content matters: kernel, firmware, ROM */
    QM_REF_DIRECTORY, /* in which a start creates something */
    QM_REF_PIPE,      /* NAME, or NAME.in and NAME.out */
    QM_REF_DEVICE,    /* a host device; detail: its path in sysfs or /dev */
    QM_REF_USB,       /* detail: "vvvv:pppp" */
    QM_REF_SECRET,    /* its UUID or usage */
    QM_REF_FILTER,    /* an nwfilter */
    QM_REF_VOLUME,    /* name: the pool; detail: the volume */
    QM_REF_NETWORK,   /* libvirt's; detail: a port group, or "" */
    QM_REF_BRIDGE,
    QM_REF_LINK, /* a network device */
    QM_REF_KINDS
} qm_reference_kind;

typedef enum {
    QM_REF_QCOW2 = 1 << 0,     /* only the image names its backing file */
    QM_REF_READABLE = 1 << 1,  /* a secret that quickmig itself reads */
    QM_REF_TEMPLATE = 1 << 2,  /* needed only until the VM has its own copy */
    QM_REF_INTERFACE = 1 << 3, /* the guest's network; network_map applies */
} qm_reference_flag;

typedef struct {
    qm_reference_kind kind;
    unsigned flags; /* qm_reference_flag */
    char *name;
    char *detail; /* never NULL */
    char *user;   /* for messages: "disk vda", "kernel" */
} qm_reference;

/* An empty array that owns its qm_reference. */
GPtrArray *qm__references_new(void);
/* @detail may be NULL. */
void qm__references_add(GPtrArray *references, qm_reference_kind kind,
                        unsigned flags, const char *name, const char *detail,
                        const char *user);
/* Appends those of @xml, except what a start does without: removable media,
 * and sources with startupPolicy='optional'.  CORRUPT: not XML. */
bool qm__references_of_domain(const char *xml, GPtrArray *references,
                              GError **error);

/* One line for each.  The caller frees. */
char *qm__references_format(const GPtrArray *references);
/* The reverse; skips other lines. */
GPtrArray *qm__references_parse(const char *text);

#endif
