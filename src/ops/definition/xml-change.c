/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A change of the XML in a vault.  Invariant: it is made only while nobody
 * else can be using the vault: the VM is stopped, or runs on this node and its
 * agent is kept out by the VM's lock.
 */
#include "config.h"
#include <string.h>
#include <quickmig/lifecycle.h>
#include "ops/check/definition-check.h"
#include "domain/sources.h"
#include "engine/state/definition-sync.h"
#include "vault/vault-backend.h"
#include "vault/vault-name.h"
#include "xml-change.h"
#include "engine/definition/copy-edits.h"
#include "engine/definition/disk-sources.h"

/* A restore uses the XML in the saved state, and the vault's only for gates. */
bool
qm__xml_may_edit(const qm_record *record, void *self, GError **error)
{
    return record->state == QM_STATE_SAVED ||
           qm__xml_may_change(record, self, error);
}

bool
qm__xml_read(unsigned flags, qm_vault *vault, char **ret, GError **error)
{
    g_autoptr(GError) e = NULL;

    if (qm_vault_read_xml(vault, ret, &e))
        return true;
    if (!(flags & QM_XML_REPAIR) ||
        !g_error_matches(e, QM_ERROR, QM_ERROR_CORRUPT))
        return qm__propagate(error, &e);
    *ret = NULL;
    return true;
}

static bool
same_disk(const qm_disk *a, const qm_disk *b, bool any_portal)
{
    return strcmp(a->target, b->target) == 0 &&
           (any_portal || strcmp(a->url->portal, b->url->portal) == 0) &&
           strcmp(a->url->iqn, b->url->iqn) == 0 &&
           a->url->lun == b->url->lun && a->read_only == b->read_only;
}

static bool
same_disks(const qm_domxml *a, const qm_domxml *b, bool any_portal)
{
    bool same = a->disks->len == b->disks->len && a->n_disks == b->n_disks;

    for (guint i = 0; same && i < a->disks->len; i++)
        same = same_disk(g_ptr_array_index(a->disks, i),
                         g_ptr_array_index(b->disks, i), any_portal);
    return same;
}

/* The gates of a running VM are found by the XML, and its saved state would
 * be continued on the disks that the XML names then.  Without gates, a LUN may
 * get another portal: the next start checks its serial number. */
static bool
check_disks(const qm_record *record, const char *old, const char *xml,
            GError **error)
{
    g_autoptr(qm_domxml) was = NULL;
    g_autoptr(qm_domxml) will = NULL;
    g_autoptr(GPtrArray) before = NULL;
    g_autoptr(GPtrArray) after = NULL;
    g_autoptr(GPtrArray) changed = NULL;
    g_autofree char *old_gates = NULL, *gates = NULL;
    bool saved = record->state == QM_STATE_SAVED;

    if (record->state == QM_STATE_OFF || old == NULL)
        return true;
    if (!qm__domxml_parse(old, &was, error) ||
        !qm__domxml_parse(xml, &will, error) ||
        !qm__domxml_for_gates(old, &old_gates, error) ||
        !qm__domxml_for_gates(xml, &gates, error) ||
        !qm__sources_read(old_gates, &before, error) ||
        !qm__sources_read(gates, &after, error))
        return false;
    changed = qm__sources_changed(before, after);
    if (same_disks(was, will, saved) && changed->len == 0)
        return true;
    return qm__fail(error, QM_ERROR_REFUSED,
                    "the VM %s: its disks cannot be changed before it is shut "
                    "down (quickmig shutdown); "
                    "quickmig attach, detach and move-disk work while it runs",
                    saved ? "is SAVED" : "runs");
}

/* libvirt and QEMU keep the name that it was started with. */
static bool
check_name(const qm_record *record, const char *was, const char *will,
           GError **error)
{
    if (record->state == QM_STATE_OFF || strcmp(was, will) == 0)
        return true;
    return qm__fail(
        error, QM_ERROR_REFUSED,
        "the VM runs as %s: it cannot be called %s before it is shut "
        "down (quickmig shutdown)",
        was, will);
}

/* After a failure, the VM's first monitor tries again. */
static void
follow_size(const qm_op_context *ctx, qm_vault *vault, const char *xml)
{
    g_autoptr(GPtrArray) all = NULL;
    g_autoptr(GError) why = NULL;

    if (!qm__vm_refs_all(ctx, &all, NULL))
        return;
    for (guint i = 0; why == NULL && i < all->len; i++) {
        const qm_vm_ref *t = all->pdata[i];

        if (g_strcmp0(t->vault, qm_vault_get_url(vault)) == 0 &&
            !qm__size_follow_stopped(vault, t->resource, xml,
                                     qm__op_deadline(ctx), &why))
            qm__op_warn(ctx, "the utilization of %s is not updated yet: %s",
                        t->resource, why->message);
    }
}

bool
qm__xml_change(const qm_op_context *ctx, unsigned flags, qm_vault *vault,
               const char *old, const char *new, GError **error)
{
    g_autofree char *xml = g_strdup(new);
    g_autoptr(qm_lock) lock = NULL;
    g_autoptr(qm_domxml) dom = NULL;
    g_autofree char *now = NULL;
    qm_record record;
    qm_node self;

    if ((!(flags & QM_XML_CHECKED) &&
         !qm__definition_check(ctx, false, &xml, error)) ||
        !qm__this_node(&self, error) ||
        !qm__lock_vm(ctx, qm_vault_get_info(vault)->uuid, &lock, error) ||
        !qm_vault_acquire(vault,
                          flags & QM_XML_FROM_RUNNING ? qm__xml_may_change
                                                      : qm__xml_may_edit,
                          &self, qm__op_deadline(ctx), &record, error) ||
        !qm__xml_read(flags, vault, &now, error))
        return false;
    if (g_strcmp0(now, old) != 0)
        return qm__fail(
            error, QM_ERROR_CONFLICT,
            "the XML was changed by someone else meanwhile: edit it again");
    if ((!(flags & QM_XML_FROM_RUNNING) &&
         !check_disks(&record, now, xml, error)) ||
        !qm__domxml_parse(xml, &dom, error) ||
        !check_name(&record, qm_vault_get_info(vault)->name, dom->name,
                    error) ||
        !qm__size_remember(vault, now, xml, error) ||
        !qm__vault_rename(vault, dom->name, error) ||
        !qm__vault_change_xml(vault, &self, &record, xml, "domain XML changed",
                              error))
        return false;
    if (self.id == QM_ADMIN_NODE_ID)
        return true;
    qm__definition_publish(vault, NULL);
    if (record.state == QM_STATE_RUNNING) /* for quickmigd, if we die now */
        (void) qm__note_write(dom->uuid, QM_NOTE_SUMMARY, "edited", NULL);
    else if (record.state == QM_STATE_OFF)
        follow_size(ctx, vault, xml);
    return true;
}
