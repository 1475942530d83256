/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The message that announces a request is only a hint, which anybody may send.
 * It costs a process that ends unless the caller proves to be root on a node.
 */
#include "config.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include "base/log.h"
#include "doctor/doctor.h"
#include "node.h"
#include "ops/definition/baseline-cpu.h"
#include "ops/vm/console.h"
#include "ops/vault/discard.h"
#include "ops/vault/pool-add.h"
#include "ops/vm/disks.h"
#include "ops/data/move-disk.h"
#include "ops/protect/convert.h"
#include "ops/protect/protect-anywhere.h"
#include "ops/unprotect/config-file.h"
#include "ops/unprotect/release-disks.h"
#include "ops/unprotect/remove.h"
#include "ops/unprotect/unprotect-anywhere.h"
#include "ops/remote/vault-contents.h"
#include "ops/definition/vault-edit.h"
#include "ops/vault/vault-move.h"
#include "ops/vault/vault-rebuild.h"
#include "ops/status/vm-details.h"
#include "requests.h"
#include "ops/backup/backup.h"
#include "ops/data/clone.h"
#include "ops/remote/holder.h"
#include "ops/remote/other-guests.h"
#include "ops/backup/restore.h"
#include "ops/data/snapshot.h"
#include "ops/backup/restore-test.h"

#define CHANNEL       "QM_CHANNEL" /* its ID and the caller's node */
#define ACCEPT_WITHIN (30 * QM_S)

static const qm_remote_op *const operations[] = {
    &qm__remote_attach,
    &qm__remote_cancel_disk_move,
    &qm__remote_config_file,
    &qm__remote_test_file,
    &qm__remote_console,
    &qm__remote_detach,
    &qm__remote_details,
    &qm__remote_discard,
    &qm__remote_edit,
    &qm__remote_grow,
    &qm__remote_guests,
    &qm__remote_move_disk,
    &qm__remote_protect,
    &qm__remote_rebuild,
    &qm__remote_release,
    &qm__remote_remove,
    &qm__remote_resize,
    &qm__remote_set_cpu,
    &qm__remote_unprotect,
    &qm__remote_vault_contents,
    &qm__remote_vault_move,
    &qm__remote_backup,
    &qm__remote_clone,
    &qm__remote_hold,
    &qm__remote_restore,
    &qm__remote_snapshot,
    &qm__remote_restore_test,
    &qm__remote_erase,
    &qm__remote_doctor,
    &qm__remote_try_pool,
    NULL,
};

int
qm__request_main(void)
{
    const char *text = getenv(CHANNEL);
    g_autoptr(qm_channel) channel = NULL;
    g_autoptr(GError) why = NULL;
    uint64_t id;
    uint32_t node;

    if (text == NULL || sscanf(text, "%" SCNu64 " %" SCNu32, &id, &node) != 2)
        return EXIT_FAILURE;
    if (!qm__channel_accept(id, node, qm__deadline_in(ACCEPT_WITHIN), &channel,
                            &why)) {
        qm__warning("request from node %" PRIu32 ": %s", node, why->message);
        return EXIT_FAILURE;
    }
    qm__remote_serve(channel, operations);
    return EXIT_SUCCESS;
}

void
qm__requests_handle(uint32_t self, const qm_message *m)
{
    char text[48];
    const char *const settings[] = {CHANNEL, text, NULL};

    if (m->kind != QM_MESSAGE_REQUEST || m->job.target != self ||
        m->from == self)
        return;
    g_snprintf(text, sizeof text, "%" PRIu64 " %" PRIu32, m->job.image_id,
               m->from);
    (void) qm__role_spawn(QM_ROLE_REQUEST,
                          &(qm_role_order){.settings = settings});
}
