/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_VM_TPM_H
#define QM_VM_TPM_H

/*
 * On worker threads: an end of a domain that takes no TPM's state with it,
 * also where the domain was started by something that did not ask for that: an
 * earlier quickmig, virsh create.
 */
#include "vm-internal.h"

/* Before it ends.  True: qm__vm_tpm_release() is owed afterwards. */
bool qm__vm_tpm_hold(virConnectPtr conn, virDomainPtr domain);
/* After it has ended; also after a hold that was cut off.  Does nothing to a
 * definition that is not ours. */
void qm__vm_tpm_release(virConnectPtr conn, virDomainPtr domain);
/* Takes a definition away, and nothing that belongs to the guest. */
int qm__vm_forget(virConnectPtr conn, virDomainPtr domain);
/* The same, with more flags of virDomainUndefineFlags(). */
int qm__vm_forget_with(virConnectPtr conn, virDomainPtr domain, unsigned more);

#endif
