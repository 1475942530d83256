/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_DOMXML_H
#define QM_DOMXML_H

/*
 * The domain XML as far as quickmig reads and changes it (libxml2).
 */
#include <sys/types.h>
#include <quickmig/error.h>
#include <quickmig/names.h>
#include "disks.h"

#define QM_XML_MAX (512 * 1024) /* bytes; the vault has room for that much */

typedef struct qm_domxml {
    char *name;
    uint8_t uuid[QM_UUID_LEN];
    uint64_t memory; /* bytes: maximum memory */
    unsigned vcpus;
    char *type;         /* "kvm", "qemu" */
    GPtrArray *disks;   /* qm_disk *: the gated ones */
    GPtrArray *devices; /* qm_disk *: type='block', for writing */
    unsigned n_disks;   /* all disks that are not cdrom/floppy */
    bool plain_disks;   /* QEMU reads nothing of them when it opens them: raw,
                           not encrypted */
    char *first_disk;   /* target of the first such disk */
    bool has_agent;     /* a channel for the QEMU guest agent */
    int64_t teardown;   /* see qm__teardown_time() */
    char *bound;        /* why its memory cannot be saved; NULL: it can.  See
                           also qm__ask_bound(). */
    bool teamed;        /* the guest has to run, to release a failover NIC,
                           when a copy of its memory begins */
    GStrv networks;     /* libvirt's, of its other NICs; may be NULL */
} qm_domxml;

/* INVALID: does not parse, is not a domain, names no disk, two disks on one
 * LUN.  A missing <uuid> is INVALID: the vault needs it. */
bool qm__domxml_parse(const char *xml, qm_domxml **ret, GError **error);
void qm__domxml_free(qm_domxml *d);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_domxml, qm__domxml_free)

/* Why its memory cannot be saved while the guest is paused; NULL: it can. */
const char *qm__domxml_why_unsaved(const qm_domxml *d);

/* As it is to be started: rewrites every gated disk to NBD on its gate's socket
 * (qm__gate_socket()), with reconnect, and error policies `stop` unless the
 * user chose others; and has libvirt keep a TPM's state (tpm.h).
 * Refuses what qm__domxml_parse() refuses. */
bool qm__domxml_for_gates(const char *xml, char **ret_xml, GError **error);

#endif
