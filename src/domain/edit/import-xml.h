/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_IMPORT_XML_H
#define QM_IMPORT_XML_H

/*
 * What virt-v2v tells of a VM, and writes for it, is for any host with KVM and
 * a screen.  This makes it one for this host.  Pure.
 */
#include <glib.h>

typedef struct {
    bool kvm;   /* else it is emulated */
    bool vsock; /* and vhost-vsock, which virt-v2v gives to every VM */
    const char *const *networks; /* of libvirt; not NULL */
    const char *const *map;      /* "OLD=NEW", as the user wants it; or NULL */
} qm_import_host;

/* A domain that needs as much as the one that --print-source has told of in
 * @said.  The caller frees. */
char *qm__import_guess(const char *said, const char *name);

/* CORRUPT: not XML. */
bool qm__import_fit(const char *xml, const qm_import_host *here, char **ret_xml,
                    GError **error);

#endif
