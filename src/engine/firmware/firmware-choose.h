/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_FIRMWARE_CHOOSE_H
#define QM_FIRMWARE_CHOOSE_H

/*
 * A guest is about to be booted: with this node's UEFI variables and TPM state,
 * or with the vault's copy?  Pure; tests/model/firmware.pml asks it, too.
 */
#include <stdint.h>

typedef struct {
    bool here;          /* this node has a file */
    bool kept;          /* the vault has a copy */
    uint64_t kept_at;   /* its generation */
    bool outdated;      /* the VM has run on in it without storing */
    uint64_t record_at; /* the record's, of the VM's last run */
    bool ran_here;      /* this node had the VM last, and its CPUs ran */
    bool labels;        /* this node's file system keeps them */
    bool same_run;      /* the file's label is that of the VM's last run */
    bool no_older; /* it is of the run that the copy is of, or a later one */
} qm_fw_facts;

typedef enum {
    QM_FW_NOTHING, /* libvirt makes new ones */
    QM_FW_HERE,
    QM_FW_VAULT
} qm_fw_source;

/* Pure.  @ret_doubt: it may be old: the VM has run since, and what changed then
 * did not get into the vault. */
qm_fw_source qm__fw_choose(const qm_fw_facts *facts, bool *ret_doubt);

#endif
