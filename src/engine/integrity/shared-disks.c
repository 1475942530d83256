/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include "base/each.h"
#include "base/refuse.h"
#include "shared-disks.h"
#include "ownership.h"
#include "engine/engine-private.h"

/* How long the unreachable storage of another VM may delay a start. */
#define SEARCH_TIME (10 * QM_S)

static bool
list_resources(qm_engine *e, GPtrArray **ret, GError **error)
{
    return qm__cluster_resources(qm__cluster_self(e->cluster)->name,
                                 qm__engine_call(e, qm__engine_half(e)), ret,
                                 error);
}

bool
qm__engine_may_use_storage(qm_engine *e, GError **error)
{
    qm_claim claim = {.uuid = qm__engine_uuid(e),
                      .vault = e->params.vault,
                      .hypervisor = e->params.hypervisor,
                      .resource = e->resource,
                      .record = &e->record};
    g_autoptr(qm_source_note) sources = NULL;
    g_autoptr(GPtrArray) resources = NULL;
    g_autofree char *xml = NULL, *unchecked = NULL;
    g_autoptr(GError) why = NULL;

    if (qm_vault_read_record(e->vault, &e->record, &why) &&
        e->record.state != QM_STATE_OFF && e->record.state != QM_STATE_SAVED)
        return true;
    /* Not e->xml: the start must read that with the vault acquired. */
    if (why != NULL || !qm_vault_read_xml(e->vault, &xml, &why) ||
        !qm__source_note_read(e->vault, &sources, &why) ||
        !list_resources(e, &resources, &why)) {
        qm__engine_report(e, "disks", "not compared with other VMs: %s",
                          why->message);
        return true;
    }
    claim.xml = xml;
    claim.sources = sources;
    if (!qm__ownership_check(
            &claim, resources,
            MIN(qm__deadline_in(SEARCH_TIME), qm__engine_half(e)), &unchecked,
            error))
        return false;
    if (unchecked != NULL)
        qm__engine_report(e, "disks",
                          "not compared with %s: vault not readable here",
                          unchecked);
    return true;
}

bool
qm__engine_belongs_to_other(qm_engine *e, const qm_disk *file)
{
    g_autoptr(qm_disk) alone =
        qm__source_new(file->target, file->path, "raw", NULL);
    g_autoptr(qm_source_note) sources = qm__source_note_new();
    /* A VM that has never run loses every conflict. */
    const qm_claim claim = {.uuid = qm__engine_uuid(e),
                            .xml = "<domain><devices/></domain>",
                            .sources = sources,
                            .hypervisor = e->params.hypervisor,
                            .trusts_us = g_get_real_time() - SEARCH_TIME,
                            .resource = e->resource,
                            .record = &(qm_record){.image_id = UINT64_MAX}};
    g_autoptr(GPtrArray) resources = NULL;
    g_autofree char *unchecked = NULL;

    g_ptr_array_add(sources->disks, g_steal_pointer(&alone));
    return list_resources(e, &resources, NULL) &&
           !qm__ownership_check(
               &claim, resources,
               MIN(qm__deadline_in(SEARCH_TIME), qm__engine_half(e)),
               &unchecked, NULL);
}

/* The resource that started the VM on this node, if it is not @e's. */
static char *
other_starter(const qm_engine *e)
{
    g_auto(qm_local) note = {0};
    char *starter = NULL;

    if (e->resource == NULL || (!qm__local_read(e->params.vault, &note, NULL) &&
                                !qm__local_find_vm(qm__engine_uuid(e), &note)))
        return NULL;
    if (g_strcmp0(note.resource, e->resource) != 0)
        starter = g_steal_pointer(&note.resource);
    return starter;
}

bool
qm__engine_is_own_vm(qm_engine *e, GError **error)
{
    g_autofree char *starter = other_starter(e);
    g_autoptr(GPtrArray) resources = NULL;
    uint8_t uuid[QM_UUID_LEN];

    if (starter == NULL || !list_resources(e, &resources, NULL))
        return true;
    /* A starter that is no longer configured for this VM was renamed. */
    QM_EACH_IN (const qm_resource, r, resources) {
        if (strcmp(r->id, starter) != 0 || r->vault == NULL ||
            !qm__address_vm(r->vault, uuid) ||
            memcmp(uuid, qm__engine_uuid(e), QM_UUID_LEN) != 0)
            continue;
        return qm__refuse(
            error,
            "resource %s already manages this VM (same UUID); remove "
            "resource %s",
            starter, e->resource);
    }
    return true;
}
