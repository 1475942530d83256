/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Which of two states counts: the files of this node, or the copy in the vault.
 *
 * The files of the node that ran the VM last are never older than the copy.  A
 * label tells them, which is set when that node's guest uses them, and which
 * everybody sees who sees the same files.  All others need the copy.  That one
 * is as new as the VM's last run if it is of that run's generation, which each
 * owner sees to before the guest's first instruction.  An older copy means that
 * the vault could not get a newer one: it did not fit, or a node ran the VM
 * whose quickmig knows nothing of this, or libvirt did by itself.  It is still
 * the best there is: a guest gets on with old variables, and an old TPM opens
 * its disks, which a new one never does.  What it replaces is kept beside it.
 */
#include "firmware-choose.h"

static bool
is_current(const qm_fw_facts *f)
{
    return f->kept && !f->outdated && f->kept_at >= f->record_at;
}

/* Are this node's files those that the guest wrote last?  Where the vault has
 * nothing of the last run, either no guest ran in it, or its quickmig knows
 * neither copies nor labels; it may share these files. */
static bool
is_latest(const qm_fw_facts *f)
{
    if (!f->here)
        return false;
    if (f->same_run)
        return true;
    return is_current(f) ? f->ran_here && !f->labels
                         : f->ran_here || f->no_older;
}

qm_fw_source
qm__fw_choose(const qm_fw_facts *f, bool *ret_doubt)
{
    bool latest = is_latest(f);

    *ret_doubt = !is_current(f) && (f->record_at > 0 || f->outdated) &&
                 !(latest && (f->same_run || f->ran_here));
    if (latest)
        return QM_FW_HERE;
    return f->kept ? QM_FW_VAULT : f->here ? QM_FW_HERE : QM_FW_NOTHING;
}
