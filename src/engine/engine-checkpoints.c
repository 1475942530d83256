/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Changed-block tracking across moves and starts.  The bitmaps are in the disks
 * (qcow2), and QEMU keeps them right; libvirt's list of checkpoints ends with
 * the domain.  The vault has it, and the first look after a start puts it back.
 * libvirt refuses a checkpoint whose bitmaps are not whole (a node's death):
 * then an incremental backup fails, and the backup program makes a full one.
 */
#include "config.h"
#include <string.h>
#include "base/xml-walk.h"
#include "engine-sources.h"
#include "guest/vm-checkpoints.h"
#include "engine-private.h"

#define ROOM 24576 /* bytes: of more, none is kept */

static char *
name_of(const char *checkpoint)
{
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *name;
    xmlChar *text;
    char *copy;

    if (!qm__walk_parse(checkpoint, "a checkpoint", &doc, NULL))
        return g_strdup("?");
    name = qm__walk_child(xmlDocGetRootElement(doc), "name");
    text = name != NULL ? xmlNodeGetContent(name) : NULL;
    copy = g_strdup(text != NULL ? (const char *) text : "?");
    xmlFree(text);
    return copy;
}

static bool
has(GStrv list, const char *name)
{
    for (; *list != NULL; list++) {
        g_autofree char *other = name_of(*list);

        if (strcmp(other, name) == 0)
            return true;
    }
    return false;
}

/* Those of @list that the domain has lost.  Does it have more now? */
static bool
bring_back(qm_engine *e, GStrv there)
{
    bool any = false;

    for (char **c = e->sources->checkpoints; *c != NULL; c++) {
        g_autofree char *name = name_of(*c);
        g_autoptr(GError) why = NULL;

        if (has(there, name))
            continue;
        if (qm__vm_know_checkpoint(e->vm, *c, qm__engine_call(e, e->t.end),
                                   &why))
            any = true;
        else
            qm__engine_report(e, "checkpoint",
                              "%s is lost, the next backup has to be a full "
                              "one: %s",
                              name, why->message);
    }
    return any;
}

static bool
has_room(GStrv list)
{
    size_t length = 0;

    for (; *list != NULL; list++)
        length += strlen(*list);
    return length <= ROOM;
}

void
qm__checkpoints_look(qm_engine *e, qm_source_note *now)
{
    bool fresh = e->sources->looked != e->record.generation;
    int64_t deadline = qm__engine_call(e, e->t.end);
    g_autoptr(GError) why = NULL;
    g_auto(GStrv) list = NULL, more = NULL;

    if (!qm__vm_checkpoints(e->vm, deadline, &list, &why) ||
        (fresh && e->sources->checkpoints[0] != NULL && bring_back(e, list) &&
         !qm__vm_checkpoints(e->vm, deadline, &more, &why))) {
        qm__engine_report(e, "checkpoint", "%s", why->message);
        return;
    }
    if (more != NULL) {
        g_strfreev(list);
        list = g_steal_pointer(&more);
    }
    if (!has_room(list))
        return;
    g_strfreev(now->checkpoints);
    now->checkpoints = g_steal_pointer(&list);
}
