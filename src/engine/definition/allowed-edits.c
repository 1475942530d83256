/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What an edit through libvirt may change while the guest runs.  The vault's
 * XML names the running guest's gates, and a disk that differs from it counts
 * as a snapshot (definition/disk-sources.h).  So an edit cannot give a disk
 * other storage, and iSCSI disks come and go only together with the guest's.
 */
#include "config.h"
#include <string.h>
#include "base/units.h"
#include "base/url.h"
#include "domain/edit/disk-edit.h"
#include "domain/iscsi/gates.h"
#include "domain/edit/marks.h"
#include "domain/pending.h"
#include "copy-edits.h"
#include "engine/definition/hotplug/iscsi/ungated-luns.h"
#include "virt/vm-scratch.h"
#include "image/room.h"
#include "engine/data/disk-state.h"
#include "vault/vault-storage.h"
#include "base/refuse.h"

/* Does @sources have this disk on the same storage? */
static bool
has_source(const GPtrArray *sources, const qm_disk *s)
{
    const qm_disk *other =
        sources != NULL ? qm__disks_find(sources, s->target) : NULL;

    return other != NULL && strcmp(other->source, s->source) == 0;
}

/* --- translating --------------------------------------------------------- */

/* libvirt writes snapshots and pivots into the copy, and people define what
 * "virsh dumpxml" shows of the running domain, gates included. */
bool
qm__edit_translate(qm_engine *e, const char *before, const char *xml,
                   const char *live, char **ret_xml, GError **error)
{
    g_autoptr(GPtrArray) disks = NULL, stored = NULL, earlier = NULL;
    g_autoptr(GPtrArray) gated = NULL, running = NULL;
    g_autofree char *next = qm__marks_strip(xml), *gates = NULL;
    bool translated = false, other_storage = false;

    if (!qm__sources_read(xml, &disks, error) ||
        !qm__sources_read(e->xml, &stored, error) ||
        !qm__sources_read(before, &earlier, error) ||
        !qm__domxml_for_gates(e->xml, &gates, error) ||
        !qm__sources_read(gates, &gated, error) ||
        (live != NULL && !qm__sources_read(live, &running, error)))
        return false;
    QM_EACH_IN (const qm_disk, s, disks) {
        g_autofree char *last = NULL;

        if (qm__disks_find(stored, s->target) == NULL)
            continue;
        if (has_source(stored, s)) {
            translated |= !has_source(earlier, s); /* a merge has ended */
        } else if (has_source(earlier, s) || has_source(gated, s) ||
                   has_source(running, s)) {
            last = next;
            next = qm__disk_with_storage(last, e->xml, s->target);
            translated = true;
        } else {
            other_storage = true;
        }
    }
    *ret_xml =
        translated && !other_storage && !qm__definitions_differ(before, xml)
            ? NULL
            : g_steal_pointer(&next);
    return true;
}

/* --- checking ------------------------------------------------------------ */

static bool
check_room(const qm_engine *e, const qm_domxml *dom, GError **error)
{
    uint64_t capacity = qm_vault_get_info(e->vault)->image_capacity;
    g_autofree char *has = qm__bytes(capacity);
    g_autofree char *needs = qm__bytes(qm__room_to_save(dom->memory));

    return !qm__params_need_image(&e->params) ||
           dom->memory <= e->dom->memory || qm__vault_path(e->url) != NULL ||
           capacity >= qm__room_to_save(dom->memory) ||
           qm__refuse(
               error,
               "the vault has space for %s of saved state, and this memory "
               "needs %s: enlarge the vault first",
               has, needs);
}

/* @ret_new: the edit names storage that the vault's XML does not. */
static bool
check_storage(qm_engine *e, const char *xml, bool running, bool *ret_new,
              GError **error)
{
    g_autoptr(GPtrArray) disks = NULL, stored = NULL;

    if (!qm__sources_read(xml, &disks, error) ||
        !qm__sources_read(e->xml, &stored, error))
        return false;
    QM_EACH_IN (const qm_disk, s, disks) {
        if (has_source(stored, s))
            continue;
        *ret_new = true;
        if (qm__disks_find(stored, s->target) != NULL &&
            (running || (e->sources->disks->len > 0 &&
                         (e->record.state != QM_STATE_OFF ||
                          qm__gated_disk(e->dom, s->target) != NULL))))
            return qm__refuse(
                error,
                "disk %s is in use: change its storage with quickmig "
                "move-disk, or with quickmig edit while the VM is off",
                s->target);
        if (!g_str_has_prefix(s->source, "/dev/") &&
            qm__engine_place_of(e, s) == QM_SOURCE_HOST)
            return qm__refuse(error, "disk %s (%s) is not on shared storage",
                              s->target, s->source);
    }
    QM_EACH_IN (const qm_disk, s, e->sources->disks)
        if (qm__disks_find(disks, s->target) == NULL)
            return qm__refuse(error,
                              "disk %s has a snapshot, %s: merge it first",
                              s->target, s->source);
    return true;
}

static bool
is_same_lun(const qm_disk *a, const qm_disk *b)
{
    return a != NULL && b != NULL && qm__url_same_lun(a->url, b->url) &&
           a->read_only == b->read_only;
}

/* A LUN that was hot-plugged as well joins the vault's XML as a direct disk. */
static bool
check_added_luns(qm_engine *e, const qm_domxml *dom, const char *live,
                 GError **error)
{
    QM_EACH_IN (const qm_disk, disk, dom->disks) {
        g_autofree char *plugged = qm__disk_text(live, disk->target);

        if (qm__gated_disk(e->dom, disk->target) == NULL && plugged != NULL &&
            !qm__direct_follow(e, live, true, error))
            return false;
        if (!is_same_lun(disk, qm__gated_disk(e->dom, disk->target)))
            return qm__refuse(error,
                              "disk %s is an iSCSI LUN: add or change it with "
                              "quickmig attach and detach",
                              disk->target);
    }
    return true;
}

static bool
check_removed_luns(const qm_engine *e, const qm_domxml *dom, const char *live,
                   GError **error)
{
    QM_EACH_IN (const qm_disk, disk, e->dom->disks) {
        g_autofree char *plugged = qm__disk_text(live, disk->target);

        if (qm__gated_disk(dom, disk->target) == NULL && plugged != NULL)
            return qm__refuse(
                error,
                "the guest still has disk %s, an iSCSI LUN: remove "
                "it with quickmig detach",
                disk->target);
    }
    return true;
}

/* libvirt has accepted the rest, but defines any machine type. */
bool
qm__edit_check(qm_engine *e, const char *xml, const char *live, GError **error)
{
    g_autoptr(qm_domxml) dom = NULL;
    g_autofree char *machine = NULL;
    bool new_storage = false;

    if (!qm__domxml_parse(xml, &dom, error))
        return false;
    if (strcmp(dom->name, e->dom->name) != 0)
        return qm__refuse(error,
                          "rename it with quickmig edit while it is off");
    return check_room(e, dom, error) &&
           qm__vm_machine_type(e->vm, xml, qm__engine_call(e, e->t.end),
                               &machine, error) &&
           check_storage(e, xml, live != NULL, &new_storage, error) &&
           (!new_storage || qm__engine_check_owner(e, xml, error)) &&
           (live == NULL || (check_removed_luns(e, dom, live, error) &&
                             check_added_luns(e, dom, live, error)));
}
