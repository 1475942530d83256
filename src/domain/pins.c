/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <glib.h>
#include "base/xml-walk.h"
#include "pins.h"

static const struct {
    qm_pin_kind kind;
    const char *parent; /* NULL: the domain itself */
    const char *element, *attribute;
    const char *which; /* attribute; NULL: there is one */
} places[] = {
    {QM_PIN_CPU, NULL, "vcpu", "cpuset", NULL},
    {QM_PIN_CPU, "cputune", "vcpupin", "cpuset", "vcpu"},
    {QM_PIN_CPU, "cputune", "emulatorpin", "cpuset", NULL},
    {QM_PIN_CPU, "cputune", "iothreadpin", "cpuset", "iothread"},
    {QM_PIN_NODE, "numatune", "memory", "nodeset", NULL},
    {QM_PIN_NODE, "numatune", "memnode", "nodeset", "cellid"},
};

static void
visit_place(const xmlNode *parent, size_t i, qm_pin_visit visit, void *opaque)
{
    QM_EACH_CHILD (n, parent, places[i].element) {
        g_autofree char *which = NULL;
        g_autofree char *place = NULL;

        if (xmlHasProp(n, BAD_CAST places[i].attribute) == NULL)
            continue;
        if (places[i].which != NULL)
            which = qm__walk_get(n, places[i].which);
        place = g_strjoin(" ", places[i].element, which, NULL);
        visit(opaque, n, places[i].attribute, place);
    }
}

void
qm__pins_visit(const xmlNode *root, qm_pin_kind kind, qm_pin_visit visit,
               void *opaque)
{
    for (size_t i = 0; i < G_N_ELEMENTS(places); i++) {
        const xmlNode *parent = places[i].parent != NULL
                                    ? qm__walk_child(root, places[i].parent)
                                    : root;

        if (places[i].kind == kind)
            visit_place(parent, i, visit, opaque);
    }
}

typedef struct {
    qm_cpuset all;
    bool found;
} collection;

static void
collect(void *opaque, xmlNode *element, const char *attribute,
        const char *place)
{
    g_autofree char *text = qm__walk_get(element, attribute);
    collection *c = opaque;
    qm_cpuset set;

    if (!qm__cpuset_parse(text, &set))
        return; /* libvirt will say */
    qm__cpuset_add(&c->all, &set);
    c->found = true;
}

char *
qm__pins_read(const xmlNode *root, qm_pin_kind kind)
{
    collection c = {.found = false};

    qm__pins_visit(root, kind, collect, &c);
    return c.found ? qm__cpuset_text(&c.all) : NULL;
}
