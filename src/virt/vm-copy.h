/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_VM_COPY_H
#define QM_VM_COPY_H

/*
 * libvirt's side of a protected VM's working copy
 * (engine/definition/working-copy.h). Texts of definitions contain secrets:
 * free them with qm__secret_free().
 */
#include <libvirt/libvirt.h>
#include "vm.h"

/* The persistent definition; NULL: there is none.  Turns its autostart off. */
bool
qm__vm_read_copy(qm_vm *vm, int64_t deadline, char **ret_xml, GError **error);
/* Defines @xml, and returns it as libvirt prints it.  CONFLICT: the present
 * definition is not @expected (NULL: none). */
bool qm__vm_write_copy(qm_vm *vm, const char *expected, const char *xml,
                       int64_t deadline, char **ret_xml, GError **error);
/* Adds @mark (domain/edit/marks.h) to the running domain; NULL removes it. */
bool qm__vm_mark_running(qm_vm *vm, const char *mark, int64_t deadline,
                         GError **error);

/* A digest of all that libvirt's tools change without an event, and that the
 * vault has to follow.  NULL: libvirt does not answer.  The caller frees. */
char *qm__domain_summary(virDomainPtr domain);
bool qm__vm_summary(qm_vm *vm, int64_t deadline, char **ret, GError **error);

#endif
