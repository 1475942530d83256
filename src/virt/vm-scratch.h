/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_VM_SCRATCH_H
#define QM_VM_SCRATCH_H

/*
 * Asking libvirt about a definition by means of a scratch domain
 * (domain/scratch/scratch.h).  Errors are those of vm.h.
 */
#include "vm.h"

/* Starts @xml paused, and destroys it.  libvirt destroys it, too, if this
 * process dies. */
bool
qm__vm_rehearse(qm_vm *vm, const char *xml, int64_t deadline, GError **error);
/* Removes the scratch domains that a killed process or libvirtd has left. */
bool qm__vm_sweep_scratch(qm_vm *vm, int64_t deadline, GError **error);

/* Boots the domain for a rehearsed restore.  It ends with @vm's connection. */
bool qm__vm_boot_scratch(qm_vm *vm, const char *xml, int64_t deadline,
                         GError **error);

typedef struct {
    uint64_t read, written; /* bytes */
} qm_disk_traffic;

/* Of all disks, since the domain's start. */
bool qm__vm_disk_traffic(qm_vm *vm, int64_t deadline, qm_disk_traffic *ret,
                         GError **error);

/* Has the QEMU of the domain @xml open the network disks @layers (qm_disk),
 * read-only, with libvirt's secrets.  BUSY: other probes took too long. */
bool qm__probe_disks(const char *uri, const char *xml, const GPtrArray *layers,
                     int64_t deadline, GError **error);

/* Does libvirt accept @xml as a definition?  INVALID: no, with its reason. */
bool
qm__vm_validate(qm_vm *vm, const char *xml, int64_t deadline, GError **error);
/* The versioned machine type that @xml gets on this host.  INVALID: QEMU does
 * not have its type.  @ret_machine NULL: the driver has no machine types. */
bool qm__vm_machine_type(qm_vm *vm, const char *xml, int64_t deadline,
                         char **ret_machine, GError **error);

/* Could libvirt create @vm's domain under @name?  CONFLICT: it is active here.
 * MISMATCH: another definition has its name or its UUID. */
bool qm__vm_check_identity(qm_vm *vm, const char *name, int64_t deadline,
                           GError **error);
/* The active networks.  @ret_exclusive: those of them in which an interface
 * takes a host device or a switch port. */
bool qm__vm_networks(qm_vm *vm, int64_t deadline, GStrv *ret_active,
                     GStrv *ret_exclusive, GError **error);
/* LOST: libvirtd has restarted since @vm was opened, or is not running.  Only
 * for a @vm that is used for nothing else. */
bool qm__vm_check_connection(qm_vm *vm, int64_t deadline, GError **error);

#endif
