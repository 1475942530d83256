/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Whether the guest's writes belong on the disk: asked of the vault at every
 * acquisition, and, when a lost disk is taken again, of the cluster too.
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include "base/fail.h"
#include "base/boot.h"
#include "pacemaker/cluster.h"
#include "right.h"
#include "base/timeouts.h"

#define READ_LIMIT (15 * QM_S) /* opening and reading the vault */

static bool
is_owning_state(qm_state state)
{
    return state == QM_STATE_RUNNING || state == QM_STATE_SAVING ||
           state == QM_STATE_RESTORING;
}

bool
right_in_record(const qm_record *record, uint16_t node_id, const uint8_t *boot,
                uint64_t generation, GError **error)
{
    const char *why;

    if (!is_owning_state(record->state))
        why = "no node owns the VM";
    else if (record->owner.id != node_id)
        why = "another node owns the VM";
    else if (memcmp(record->owner.boot, boot, QM_UUID_LEN) != 0)
        why = "this node owned the VM before it booted";
    else if (record->generation != generation)
        why = "the VM's owner has changed meanwhile";
    else
        return true;
    return qm__fail(
        error, QM_ERROR_REFUSED,
        "cannot reserve the disk: %s (record: %s, owner %s, generation %" PRIu64
        "; asked for generation %" PRIu64 ")",
        why, qm_state_name(record->state),
        record->owner.id != 0 ? record->owner.name : "nobody",
        record->generation, generation);
}

static int64_t
within(int64_t deadline)
{
    return MIN(qm__deadline_in(READ_LIMIT), deadline);
}

static bool
read_record(const gate_settings *s, int64_t deadline, qm_record *ret_record,
            GError **error)
{
    qm_vault_params params = {.url = s->vault,
                              .initiator = s->initiator,
                              .chap_secret = s->vault_secret};
    g_autoptr(qm_vault) vault = NULL;

    if (!qm_vault_open(&params, within(deadline), &vault, error))
        return false;
    if (memcmp(qm_vault_get_info(vault)->uuid, s->vm_uuid, QM_UUID_LEN) != 0)
        return qm__fail(error, QM_ERROR_MISMATCH,
                        "vault %s belongs to VM \"%s\", not to \"%s\"",
                        s->vault, qm_vault_get_info(vault)->name, s->vm_name);
    return qm_vault_read_record(vault, ret_record, error);
}

/* A node that lost its quorum may learn of its loss any moment: it waits. */
bool
right_check_quorum(int64_t deadline, GError **error)
{
    g_autoptr(qm_cluster) cluster = NULL;
    bool quorate;

    if (!qm__cluster_open(within(deadline), &cluster, error) ||
        !qm__cluster_quorate(cluster, &quorate, error))
        return false;
    return quorate ||
           qm__fail(error, QM_ERROR_BUSY,
                    "this node has no quorum: waiting for it before the disk "
                    "is reserved again");
}

bool
right_check(const gate_settings *settings, uint64_t generation,
            bool need_quorum, int64_t deadline, GError **error)
{
    uint8_t boot[QM_UUID_LEN];
    qm_record record;

    return (!need_quorum || right_check_quorum(deadline, error)) &&
           qm__boot_identity(boot, error) &&
           read_record(settings, deadline, &record, error) &&
           right_in_record(&record, settings->node_id, boot, generation, error);
}
