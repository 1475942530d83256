/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A pivot changes the vault's XML at once: from then on the old disk is stale.
 * A hot-plugged LUN may be temporary, so it is added only when the guest leaves
 * its QEMU, or on request.  A LUN that is not this VM's to reserve is never
 * added; definition/disk-sources.c records it like any other disk.
 */
#include "config.h"
#include <string.h>
#include "base/refuse.h"
#include "engine/state/definition-sync.h"
#include "domain/edit/disk-edit.h"
#include "domain/iscsi/gates.h"
#include "ungated-luns.h"
#include "engine/definition/disk-sources.h"
#include "engine/integrity/ownership.h"
#include "engine/engine-private.h"
#include "engine/access/iscsi/lun-release.h"

/* --- changing the definition --------------------------------------------- */

static bool
commit(qm_engine *e, const char *xml, const char *target, const char *what,
       GError **error)
{
    g_autofree char *cause = g_strdup_printf("disk %s %s", target, what);
    g_autoptr(qm_domxml) before = NULL;
    const qm_disk *old;

    qm__vault_set_deadline(e->vault, qm__engine_storage(e));
    if (!qm__domxml_parse(e->xml, &before, error) ||
        !qm__engine_need_vault(e, qm__engine_storage(e), error) ||
        !qm__vault_change_xml(e->vault, qm__cluster_self(e->cluster),
                              &e->record, xml, cause, error) ||
        !qm__sources_reload(e, error))
        return false;
    qm__engine_report(e, "disks", "%s", cause);
    qm__definition_publish(e->vault, e->resource);
    old = qm__gated_disk(before, target);
    if (old != NULL)
        qm__disk_retire(e, old);
    return true;
}

bool
qm__engine_check_owner(qm_engine *e, const char *xml, GError **error)
{
    const qm_claim claim = {.uuid = qm__engine_uuid(e),
                            .xml = xml,
                            .hypervisor = e->params.hypervisor};
    int64_t deadline = qm__engine_call(e, qm__engine_half(e));
    g_autoptr(GPtrArray) resources = NULL;
    g_autofree char *unchecked = NULL;

    return qm__cluster_resources(qm__cluster_self(e->cluster)->name, deadline,
                                 &resources, error) &&
           qm__ownership_check(&claim, resources, deadline, &unchecked, error);
}

static bool
may_reserve(qm_engine *e, const char *xml, const char *target, GError **error)
{
    g_autoptr(qm_domxml) dom = NULL;
    const qm_disk *disk;
    uint64_t holder = 0;

    if (!qm__domxml_parse(xml, &dom, error))
        return false;
    disk = qm__gated_disk(dom, target);
    if (disk != NULL && !qm__engine_holder(e, disk, &holder, error))
        return false;
    if (disk != NULL && holder == 0)
        return qm__engine_check_owner(e, xml, error);
    return qm__refuse(error, "its LUN cannot be reserved");
}

/* @replaces: the definition has a disk of that name. */
static bool
adopt(qm_engine *e, qm_disk *lun, bool replaces, GError **error)
{
    g_autoptr(GPtrArray) one = g_ptr_array_new();
    g_autoptr(GError) why = NULL;
    g_autofree char *xml = NULL;

    g_ptr_array_add(one, lun);
    if ((replaces ? qm__sources_apply(e->xml, one, &xml, &why)
                  : qm__disk_copy(e->xml, lun->adoptable, &xml, &why)) &&
        may_reserve(e, xml, lun->target, &why))
        return commit(e, xml, lun->target,
                      replaces ? "was moved to another LUN" : "was hot-plugged",
                      error);
    qm__engine_report(e, "disks", "%s, %s, gets no gate: %s", lun->target,
                      lun->source, why->message);
    return true;
}

static bool
adopt_all(qm_engine *e, const GPtrArray *disks, bool pivoted, bool plugged,
          GError **error)
{
    g_autoptr(GPtrArray) defined = NULL;

    if (!qm__sources_read(e->xml, &defined, error))
        return false;
    QM_EACH_IN (qm_disk, s, disks) {
        const qm_disk *own = qm__disks_find(defined, s->target);
        bool wanted = own != NULL
                          ? pivoted && strcmp(own->source, s->source) != 0
                          : plugged;

        if (s->adoptable != NULL && wanted && !adopt(e, s, own != NULL, error))
            return false;
    }
    return true;
}

/* A definition needs a disk, so the last one stays. */
static bool
remove_unplugged(qm_engine *e, const GPtrArray *disks, GError **error)
{
    g_auto(GStrv) direct = g_strdupv(e->sources->ungated);

    for (char **target = direct; *target != NULL; target++) {
        g_autoptr(qm_domxml) rest = NULL;
        g_autofree char *xml = NULL;

        if (qm__disk_is_direct(e, *target) &&
            qm__disks_find(disks, *target) == NULL &&
            qm__disk_remove(e->xml, *target, &xml, NULL) &&
            qm__domxml_parse(xml, &rest, NULL) &&
            !commit(e, xml, *target, "was unplugged", error))
            return false;
    }
    return true;
}

/* --- while the guest runs ------------------------------------------------ */

bool
qm__direct_follow(qm_engine *e, const char *live, bool plugged, GError **error)
{
    g_autoptr(GPtrArray) disks = NULL;

    if (strstr(live, "iscsi") == NULL && e->sources->ungated[0] == NULL)
        return true;
    return qm__sources_read(live, &disks, error) &&
           adopt_all(e, disks, true, plugged, error) &&
           remove_unplugged(e, disks, error);
}

bool
qm__direct_find(qm_engine *e, const char *live, qm_source_note *note,
                char **ret_xml, GError **error)
{
    g_autoptr(GPtrArray) found = g_ptr_array_new_with_free_func(g_free);
    g_autoptr(GStrvBuilder) direct = g_strv_builder_new();

    if (!qm__domxml_gate_direct(live, e->dom, ret_xml, found, error))
        return false;
    QM_EACH_IN (const qm_disk, disk, e->dom->disks) {
        /* A second pivot, to a file, does not bring its gate back. */
        if (qm__disk_is_direct(e, disk->target) ||
            g_ptr_array_find_with_equal_func(found, disk->target, g_str_equal,
                                             NULL))
            g_strv_builder_add(direct, disk->target);
    }
    g_strfreev(note->ungated);
    note->ungated = g_strv_builder_end(direct);
    return true;
}

/* --- before a boot ------------------------------------------------------- */

/* An older release, or an interrupted update, leaves an entry for a LUN that
 * the XML already names.  Applied, it would bypass the gate. */
static bool
drop_defined(qm_engine *e, qm_source_note *note, GError **error)
{
    g_autoptr(GPtrArray) defined = NULL;
    guint before = note->disks->len;

    if (!qm__sources_read(e->xml, &defined, error))
        return false;
    for (guint i = before; i-- > 0;) {
        const qm_disk *s = note->disks->pdata[i];
        const qm_disk *own = qm__disks_find(defined, s->target);

        if (own != NULL && !s->snapshot && strcmp(own->source, s->source) == 0)
            g_ptr_array_remove_index(note->disks, i);
    }
    return note->disks->len == before ||
           (qm__source_note_write(e->vault, note, error) &&
            qm__sources_reload(e, error));
}

bool
qm__direct_before_boot(qm_engine *e, qm_source_note *note, GError **error)
{
    return drop_defined(e, note, error) &&
           adopt_all(e, note->added, false,
                     note->looked == e->record.generation, error);
}
