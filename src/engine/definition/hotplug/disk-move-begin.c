/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The start of a disk's move, and its progress.  A new LUN is written through a
 * gate of its own, because the old one may still have the disk's.
 */
#include "config.h"
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>
#include "base/fail.h"
#include "base/refuse.h"
#include "base/share.h"
#include "base/spawn.h"
#include "storage/scsi/attached.h"
#include "engine/data/disk-state.h"
#include "engine/state/disk-journal.h"
#include "disk-move.h"
#include "domain/edit/disk-edit.h"
#include "domain/iscsi/gates.h"
#include "attach.h"
#include "engine/definition/hotplug/iscsi/ungated-luns.h"
#include "virt/vm-block.h"
#include "virt/vm-busy.h"
#include "virt/vm-devices.h"
#include "engine/access/iscsi/gate-client.h"

#define POLL_WITHIN (60 * QM_S)
#define STALL_LIMIT (10 * QM_S)
#define BACKLOG_MAX                                                            \
    (16 << 20) /* bytes that are copied while the guest is paused */

static bool
refuse(const char *target, const char *why, GError **error)
{
    return qm__refuse(error, "disk %s cannot be moved: %s", target, why);
}

static bool
check_disk(qm_engine *e, const char *live, const char *target, GError **error)
{
    g_autofree char *disk = qm__disk_text(e->xml, target);
    g_autoptr(qm_disk) running = qm__disk_named(live, target);
    g_autoptr(qm_disk) from = NULL;

    if (disk == NULL || running == NULL ||
        !qm__storage_parse(disk, &from, NULL))
        return qm__fail(
            error, QM_ERROR_NOT_FOUND,
            "it has no hard disk %s in both the guest and its definition",
            target);
    if (running->mirror != QM_MIRROR_NONE)
        return refuse(target, "a block job is in progress", error);
    if (qm__disks_find(e->sources->disks, target) != NULL ||
        qm__disk_is_direct(e, target))
        return refuse(
            target,
            "a snapshot or virsh has changed its source; see quickmig status",
            error);
    if (e->sources->snapshots != NULL && strcmp(from->format, "raw") != 0)
        return refuse(target,
                      "the copy would lack its snapshots; delete them first",
                      error);
    for (const qm_disk *l = from; l != NULL; l = l->backing)
        if (l->encrypted)
            return refuse(target, "the copy would not be encrypted", error);
    if (from->read_only || from->shareable)
        return refuse(target, "it is read-only or shared", error);
    if (e->params.reserve_disks && from->device &&
        qm__attached_is_lun(from->path))
        return refuse(target, "it is a reserved device of the host", error);
    return true;
}

/* The one that QEMU does not use for the old LUN. */
static char *
choose_alias(qm_engine *e, const char *live, const char *target)
{
    g_autofree char *first = qm__gate_alias(target, 0);
    g_autofree char *socket = qm__gate_socket(qm__engine_uuid(e), first);

    return qm__gate_alias(target, strstr(live, socket) != NULL);
}

/* A partition table, file system or volume label is in its first MiB. */
static bool
check_empty(qm_engine *e, const char *socket, const char *target,
            GError **error)
{
    g_autofree char *url = g_strconcat("nbd+unix:///?socket=", socket, NULL);
    const char *const argv[] = {"qemu-io",           "-r", "-f", "raw", "-c",
                                "read -q -P 0 0 1M", url,  NULL};
    int code;

    return qm__spawn(argv, qm__engine_call(e, e->t.end), &code, NULL, NULL,
                     error) &&
           (code == 0 ||
            refuse(target, "the new LUN holds data; --force overwrites it",
                   error));
}

/* QEMU mirrors only between equal sizes.  The slice is not in the definition,
 * so the next boot sees the whole LUN. */
static bool
fit_size(qm_engine *e, const qm_disk_journal *j, GString *mirror,
         GError **error)
{
    int64_t deadline = qm__engine_call(e, e->t.end);
    g_autofree char *text = NULL;
    qm_gate_status lun;
    uint64_t size;

    if (!qm__vm_disk_size(e->vm, j->target, deadline, &size, NULL, error) ||
        !qm__gate_get_status(qm__engine_uuid(e), j->alias, deadline, &lun,
                             error))
        return false;
    if (lun.size < size) {
        text = g_strdup_printf("it has %" PRIu64
                               " bytes, and the new LUN only %" PRIu64,
                               size, lun.size);
        return refuse(j->target, text, error);
    }
    text = g_strdup_printf(
        "<slices><slice type='storage' offset='0' size='%" PRIu64
        "'/></slices></source>",
        size);
    if (lun.size > size)
        g_string_replace(mirror, "</source>", text, 1);
    return true;
}

static bool
open_lun(qm_engine *e, const qm_disk_journal *j, bool overwrite,
         GString *mirror, GError **error)
{
    const uint8_t *uuid = qm__engine_uuid(e);
    g_autofree char *own = qm__gate_socket(uuid, j->target);
    g_autofree char *socket = qm__gate_socket(uuid, j->alias);
    g_autoptr(qm_domxml) dom = NULL;
    qm_disk disk;

    if (!qm__domxml_parse(j->after, &dom, error))
        return false;
    disk = *qm__gated_disk(dom, j->target);
    disk.target = j->alias;
    (void) unlink(socket); /* the link of an earlier move */
    g_string_replace(mirror, own, socket, 1);
    return qm__disk_start_spare_gate(e, &disk, error) &&
           fit_size(e, j, mirror, error) &&
           (overwrite || check_empty(e, socket, j->target, error)) &&
           qm__gate_acquire(uuid, j->alias, e->record.generation, false,
                            qm__engine_storage(e), error);
}

static bool
start_copy(qm_engine *e, const qm_disk_journal *j, bool overwrite,
           GError **error)
{
    g_autofree char *gates = NULL, *disk = NULL;
    g_autoptr(GString) mirror = NULL;

    if (!qm__domxml_for_gates(j->after, &gates, error))
        return false;
    disk = qm__disk_text(gates, j->target);
    mirror = g_string_new(disk);
    return (j->alias == NULL || open_lun(e, j, overwrite, mirror, error)) &&
           qm__vm_copy_disk(e->vm, j->target, mirror->str,
                            j->alias != NULL ||
                                (overwrite && j->created == NULL),
                            e->t.work, error);
}

bool
qm__disk_move_begin(qm_engine *e, const char *target, const qm_disk *to,
                    bool overwrite, GError **error)
{
    g_autoptr(qm_disk_journal) j = g_new0(qm_disk_journal, 1);
    g_autofree char *live = NULL, *socket = NULL;
    bool moved;

    if (!qm__disk_change_begin(e, error) ||
        !qm__vm_live_xml(e->vm, qm__engine_call(e, e->t.end), &live, error) ||
        !check_disk(e, live, target, error))
        return false;
    if (to->file && qm__path_access(to->source, F_OK) == 0)
        return refuse(target, "the new file exists already", error);
    if (to->file && errno == ETIMEDOUT)
        return refuse(target, "the new file's server does not respond", error);
    j->target = g_strdup(target);
    j->before = g_strdup(e->xml);
    j->after = qm__storage_apply(to, e->xml, target);
    j->created = to->file ? g_strdup(to->source) : NULL;
    if (to->gated) {
        j->alias = choose_alias(e, live, target);
        socket = qm__gate_socket(qm__engine_uuid(e), j->alias);
    }
    j->source = socket != NULL ? g_strconcat("nbd:", socket, NULL)
                               : g_strdup(to->source);
    /* A failover must not take the new file for that of an unrecorded pivot. */
    g_free(e->sources->own_copy);
    e->sources->own_copy = g_strdup(j->created);
    if ((to->file && !qm__sources_write(e, e->sources, error)) ||
        !qm__disk_journal_write(qm__engine_uuid(e), j, error))
        return false;
    if (start_copy(e, j, overwrite, error))
        return true;
    (void) qm__disk_move_end(e, false, &moved, NULL); /* else the next look */
    return false;
}

static bool
check_gate(const uint8_t *uuid, const char *alias, qm_disk_progress *p,
           GError **error)
{
    qm_gate_status s;

    if (!qm__gate_get_status(uuid, alias, qm__deadline_in(STALL_LIMIT), &s,
                             error))
        return false;
    if (s.state == QM_GATE_OPEN)
        p->stalled_since = 0;
    else if (p->stalled_since == 0)
        p->stalled_since = qm__now();
    if (p->stalled_since == 0 || qm__now() - p->stalled_since < STALL_LIMIT)
        return true;
    return qm__fail(error, QM_ERROR_IO, "the new LUN is unreachable: %s",
                    s.reason);
}

bool
qm__disk_move_poll(qm_vm *vm, const uint8_t *uuid, qm_disk_progress *p,
                   GError **error)
{
    g_autoptr(qm_disk_journal) j = qm__disk_journal_read(uuid);
    int64_t deadline = qm__deadline_in(POLL_WITHIN);
    g_autoptr(qm_disk) disk = NULL;

    if (j != NULL &&
        ((j->alias != NULL && !check_gate(uuid, j->alias, p, error)) ||
         !qm__vm_disk(vm, j->target, deadline, &disk, error)))
        return false;
    if (disk == NULL || disk->mirror == QM_MIRROR_NONE)
        return qm__fail(
            error, QM_ERROR_IO,
            "the copy was cancelled, or failed; libvirt's log has the cause");
    if (!qm__vm_copy_progress(vm, j->target, deadline, &p->done, &p->total,
                              error))
        return false;
    p->ready =
        disk->mirror == QM_MIRROR_READY && p->total - p->done <= BACKLOG_MAX;
    return true;
}
