/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "disk-state.h"
#include <string.h>
#include "base/crash.h"
#include "disk/disk.h"
#include "domain/edit/disk-edit.h"
#include "engine/state/definition-sync.h"
#include "engine/engine-private.h"
#include "engine/integrity/shared-paths.h"
#include "vault/vm-disks.h"

qm_source_note *
qm__engine_sources(qm_engine *e)
{
    return e->sources;
}

static bool
need_vault(qm_engine *e, GError **error)
{
    qm__vault_set_deadline(e->vault, MAX(e->t.work, qm__engine_storage(e)));
    return qm__engine_need_vault(e, qm__engine_storage(e), error);
}

bool
qm__sources_write(qm_engine *e, const qm_source_note *note, GError **error)
{
    if (!need_vault(e, error) || !qm__source_note_write(e->vault, note, error))
        return false;
    QM_CRASH_POINT("disks-noted");
    return true;
}

bool
qm__engine_current_xml(qm_engine *e, char **ret_xml, GError **error)
{
    return qm__sources_apply(e->xml, e->sources->disks, ret_xml, error);
}

bool
qm__engine_layers(qm_engine *e, const char *live, GPtrArray **ret,
                  GError **error)
{
    qm_disk_host host = qm__engine_disk_host(e, e->t.end);

    if (!qm__vm_disks(live != NULL ? live : e->xml,
                      live != NULL ? NULL : e->sources, QM_DISKS_BOOT, ret,
                      error))
        return false;
    if (live == NULL)
        qm__disk_complete_chains(*ret, &host);
    for (guint i = 0; live != NULL && i < (*ret)->len; i++)
        (void) qm__disk_resolve((*ret)->pdata[i], &host, NULL); /* no path */
    return true;
}

char *
qm__engine_defined_path(qm_engine *e, const char *target)
{
    qm_disk_host host = qm__engine_disk_host(e, e->t.end);
    g_autoptr(qm_disk) top = qm__disk_named(e->xml, target);

    if (top == NULL || !qm__source_is_tracked(top) || top->name == NULL)
        return NULL;
    (void) qm__disk_resolve(top, &host, NULL); /* else it has no path */
    return g_steal_pointer(&top->path);
}

qm_source_kind
qm__engine_place_of(qm_engine *e, const qm_disk *source)
{
    qm_disk_host host = qm__engine_disk_host(e, e->t.end);

    return qm__place_of(source, qm__vault_path(e->url), e->xml, &host);
}

bool
qm__engine_define_source(qm_engine *e, const char *target, const char *path,
                         const char *format, GError **error)
{
    g_autofree char *was = qm__engine_defined_path(e, target);
    g_autoptr(qm_disk) disk = qm__disk_named(e->xml, target);
    bool moved = g_strcmp0(was, path) != 0;
    g_autofree char *xml =
        qm__disk_set_file(e->xml, target, moved ? path : NULL, format);
    g_autofree char *cause = g_strdup_printf("disk %s is now %s", target, path);

    (void) g_ptr_array_remove(
        e->sources->disks, (void *) qm__disks_find(e->sources->disks, target));
    if (!need_vault(e, error) ||
        (disk != NULL && (moved || disk->described) &&
         !qm__vault_change_xml(e->vault, qm__cluster_self(e->cluster),
                               &e->record, xml, cause, error)) ||
        !qm__sources_write(e, e->sources, error))
        return false;
    qm__definition_publish(e->vault, e->resource);
    return qm__sources_reload(e, error);
}

void
qm__engine_amend(qm_engine *e, const char *text)
{
    if (need_vault(e, NULL))
        (void) qm__vault_amend(e->vault, qm__cluster_self(e->cluster),
                               &e->record, text, NULL);
}

void
qm__engine_add_history(qm_engine *e, const char *format, ...)
{
    g_autofree char *text = NULL;
    va_list args;

    va_start(args, format);
    text = g_strdup_vprintf(format, args);
    va_end(args);
    qm__engine_report(e, "disks", "%s", text);
    qm__engine_amend(e, text);
}
