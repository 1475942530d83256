/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_VM_BOUND_H
#define QM_VM_BOUND_H

/*
 * What keeps a VM from being saved or migrated, and does not show in its
 * definition.
 */
#include "domain/domxml.h"
#include "vm.h"

/* Sets @dom->bound, unless it is set, from the libvirt at @uri: from the VM's
 * networks, and from its QEMU if it runs there.  What cannot be asked counts as
 * no obstacle; libvirt refuses the migration then.  True: it was set. */
bool qm__ask_bound(const char *uri, qm_domxml *dom, int64_t deadline);
/* A warning of @dom's libvirt networks that end at their host, as the libvirt
 * at
 * @uri has them; NULL: none, or unknown.  The caller frees. */
char *
qm__local_network_text(const char *uri, const qm_domxml *dom, int64_t deadline);
/* The first migration blocker of its running domain; NULL: none, or unknown.
 * The caller frees. */
char *qm__vm_blocker(qm_vm *vm, int64_t deadline);
/* Why the guest is paused for the whole copy of its memory; NULL: it can keep
 * running. */
bool qm__vm_why_paused(qm_vm *vm, const qm_domxml *dom, int64_t deadline,
                       char **ret_why, GError **error);

#endif
