/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The CIB does not say who has set a value.  One that suits the size which the
 * resource was last configured for is taken for quickmig's.  So that size goes
 * into the vault before the XML changes.
 */
#include "config.h"
#include <string.h>
#include "copy-edits.h"
#include "engine/engine-private.h"
#include "pacemaker/edit/vm-size.h"

/* Zero if @xml does not parse. */
static qm_vm_size
size_of(const char *xml)
{
    g_autoptr(qm_domxml) dom = NULL;

    if (xml == NULL || !qm__domxml_parse(xml, &dom, NULL))
        return (qm_vm_size){0};
    return (qm_vm_size){dom->memory, dom->vcpus};
}

static bool
is_same(qm_vm_size a, qm_vm_size b)
{
    return a.memory == b.memory && a.vcpus == b.vcpus;
}

bool
qm__size_remember(qm_vault *vault, const char *old, const char *new,
                  GError **error)
{
    g_autoptr(qm_source_note) note = NULL;
    qm_vm_size before = size_of(old);

    /* A damaged note must not prevent the repair of a definition. */
    if (is_same(before, size_of(new)) ||
        !qm__source_note_read(vault, &note, NULL) || note->sized.memory != 0)
        return true;
    note->sized = before;
    return qm__source_note_write(vault, note, error);
}

bool
qm__size_follow_stopped(qm_vault *vault, const char *resource, const char *xml,
                        int64_t deadline, GError **error)
{
    g_autoptr(qm_source_note) note = NULL;

    if (!qm__source_note_read(vault, &note, error))
        return false;
    if (note->sized.memory == 0)
        return true;
    if (!qm__size_follow(resource, note->sized, size_of(xml), deadline, error))
        return false;
    note->sized = (qm_vm_size){0};
    return qm__source_note_write(vault, note, error);
}

/* A change of the CIB would abort the transition of a start, stop or move. */
static bool
may_change_cib(const qm_engine *e)
{
    return e->resource != NULL && (g_strcmp0(e->action, "monitor") == 0 ||
                                   g_strcmp0(e->action, "edit") == 0);
}

void
qm__size_look(qm_engine *e, const char *live, qm_source_note *now)
{
    qm_vm_size defined = size_of(e->xml), running = size_of(live);
    qm_vm_size wanted = {MAX(defined.memory, running.memory),
                         MAX(defined.vcpus, running.vcpus)};
    qm_vm_size sized =
        e->sources->sized.memory != 0 ? e->sources->sized : defined;
    g_autoptr(GError) why = NULL;

    if (running.memory > defined.memory)
        now->memory = running.memory;
    if (!is_same(sized, wanted) && may_change_cib(e)) {
        if (qm__size_follow(e->resource, sized, wanted,
                            qm__engine_call(e, e->t.end), &why))
            sized = wanted;
        else if (why->code == QM_ERROR_REFUSED)
            now->unsized = g_strdup(why->message);
        else
            qm__engine_report(e, "size", "cannot update the resource: %s",
                              why->message);
    }
    if (!is_same(sized, defined))
        now->sized = sized;
}
