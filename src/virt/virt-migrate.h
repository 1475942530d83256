/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_VIRT_MIGRATE_H
#define QM_VIRT_MIGRATE_H

/*
 * libvirt's migration of one domain, in the background, for cluster nodes and
 * for quickmig send.  The domain arrives paused.
 *
 * libvirt resumes the source if the destination's last reply is lost, although
 * the domain has arrived.  So the caller may resume it only after it has left.
 */
#include "virt-remote.h"

typedef struct {
    const char *xml;            /* on the destination; NULL: the same */
    const char *persistent_xml; /* NULL: it is not defined there */
    const char *uri;            /* for the memory; NULL: libvirt chooses */
    const char *disks_uri;
    bool copy_disks; /* else the caller knows that they are shared */
    bool live;
    bool tls;
    unsigned channels; /* parallel connections; 0: a single stream */
    bool zstd;         /* needs channels */
    bool source_here;  /* the source's QEMU is a process of this host */
    bool leaves_early; /* … and has left once libvirt is bound to end it */
} qm_migrate_options;

typedef struct {
    int64_t paused_at;   /* on the source, monotonic µs; 0: it was not */
    bool arrived;        /* the destination has all of it */
    bool left;           /* it has arrived, and the source's QEMU has ended */
    bool done;           /* libvirt's call has returned */
    const GError *error; /* of that call; belongs to the migration */
} qm_migrate_state;

typedef struct qm_virt_migration qm_virt_migration;

/* Both connections are from qm__virt_connect().  Takes its own references. */
bool qm__virt_migrate(virDomainPtr domain, virConnectPtr there,
                      const qm_migrate_options *options,
                      qm_virt_migration **ret, GError **error);
/* For the destination, which only learns that the domain has arrived. */
qm_virt_migration *
qm__virt_migration_expect(virConnectPtr here, const uint8_t *uuid);
/* Does not end a migration. */
void qm__virt_migration_free(qm_virt_migration *m);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_virt_migration, qm__virt_migration_free)

/* Until its state is another than the last call returned, or @deadline. */
void qm__virt_migration_wait(qm_virt_migration *m, int64_t deadline,
                             qm_migrate_state *ret);
/* Asks libvirt to end it, which may be too early or too late: repeat this until
 * it is done.  @lost: the destination may never answer again. */
void qm__virt_migration_abort(qm_virt_migration *m, bool lost);
/* BUSY: QEMU may crash if a migration with @options sends @bytes of memory. The
 * caller aborts one that has sent so much. */
bool qm__virt_migration_may_send(const qm_migrate_options *options,
                                 uint64_t bytes, GError **error);
/* Can this libvirt compress a migration with zstd?  Calls it without a
 * deadline. */
bool qm__virt_has_zstd(virConnectPtr conn);
/* What a migration of @domain is expected to send, bytes; 0: unknown.  Calls
 * libvirt without a deadline. */
uint64_t qm__virt_resident_memory(virDomainPtr domain);
/* Whether the text of libvirt's status file says that this domain has migrated.
 */
bool qm__virt_status_is_confirmed(const char *status, const uint8_t *uuid);

#endif
