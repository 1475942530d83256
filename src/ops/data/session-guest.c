/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What the operations ask of a running guest and its QEMU.
 */
#include "config.h"
#include "session.h"
#include "domain/objects.h"
#include "virt/confinement.h"
#include "virt/vm-checkpoints.h"
#include "virt/vm-snapshots.h"

#define AGENT_TIME  (60 * QM_S)
#define CHANGE_TIME (4 * 3600 * QM_S) /* it may write all of the memory */

bool
qm__session_change(qm_session *s, qm_vm_change change, const char *argument,
                   GError **error)
{
    return qm__vm_change(
        s->vm, change, argument,
        qm__deadline_in(s->local.engine != NULL ? AGENT_TIME : CHANGE_TIME),
        error);
}

bool
qm__session_enter_resumed(qm_session *s, GError **error)
{
    if (!qm__session_enter(s, error))
        return false;
    if (s->running)
        qm__engine_correct_clock(s->local.engine);
    return true;
}

bool
qm__session_freeze(qm_session *s)
{
    g_autoptr(GError) why = NULL;

    if (!s->running || !qm__domain_agent_connected(s->xml))
        return false;
    if (qm__vm_change(s->vm, QM_VM_FREEZE, "", qm__deadline_in(AGENT_TIME),
                      &why))
        return true;
    qm__op_warn(s->ctx, "the guest is not quiesced: %s", why->message);
    (void) qm__session_thaw(s, NULL); /* some file systems may be frozen */
    return false;
}

bool
qm__session_thaw(qm_session *s, GError **error)
{
    return qm__vm_change(s->vm, QM_VM_THAW, "", qm__deadline_in(AGENT_TIME),
                         error);
}

/* Those of base images stay: QEMU has opened these read-only. */
static bool
drop_bitmaps(qm_session *s, const char *prefix, GError **error)
{
    g_auto(qm_images) images = {0};

    if (!qm__vm_images(s->vm, qm__op_deadline(s->ctx), &images, error))
        return false;
    QM_EACH_IN (const qm_bitmap, b, images.bitmaps)
        if (g_str_has_prefix(b->name, prefix))
            (void) qm__vm_remove_bitmap(s->vm, b, qm__op_deadline(s->ctx),
                                        NULL);
    return true;
}

/* Only the images that its snapshots have frozen; others may be templates. */
static void
unblock_bases(const qm_session *s)
{
    const uint8_t *uuid = s->local.info.uuid;

    QM_EACH_IN (const qm_vm_snapshot, snapshot, s->snapshots)
        QM_EACH_IN (const qm_disk, overlay, snapshot->overlays) {
            const qm_disk *base =
                qm__disks_find(snapshot->disks, overlay->target);

            if (base != NULL && base->path != NULL) /* else its bitmaps stay */
                (void) qm__apparmor_unblock(uuid, base->path, NULL);
        }
}

/* libvirt also removes a checkpoint's bitmaps from the base images. */
bool
qm__session_drop_checkpoints(qm_session *s, const char *prefix, GError **error)
{
    g_auto(GStrv) all = NULL;

    if (!qm__vm_checkpoints(s->vm, qm__op_deadline(s->ctx), &all, error))
        return false;
    if (all[0] == NULL)
        return drop_bitmaps(s, prefix, error);
    qm__session_note(s)->data.rewriting = true;
    if (!qm__session_store(s, error))
        return false;
    unblock_bases(s);
    for (char **c = all; *c != NULL; c++) {
        g_autofree char *name = qm__object_name(*c);

        if (name != NULL && g_str_has_prefix(name, prefix) &&
            !qm__session_change(s, QM_VM_CHECKPOINT_DELETE, name, NULL) &&
            !qm__vm_forget_checkpoint(s->vm, name, qm__op_deadline(s->ctx),
                                      error))
            return false;
    }
    if (!drop_bitmaps(s, prefix, error) || !qm__session_enter(s, error))
        return false;
    qm__session_note(s)->data.rewriting = false;
    return qm__session_store(s, error);
}
