/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "base/xml-query.h"
#include "base/xml-walk.h"
#include "descriptions.h"

bool
qm__capabilities_parse(const char *xml, qm_capabilities *ret, GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;
    const xmlNode *host, *cpu;

    if (!qm__walk_parse(xml != NULL ? xml : "", "libvirt's capabilities", &doc,
                        error))
        return false;
    host = qm__walk_child(xmlDocGetRootElement(doc), "host");
    cpu = qm__walk_child(host, "cpu");
    ret->uuid = qm__walk_content(qm__walk_child(host, "uuid"));
    ret->cpu_vendor = qm__walk_content(qm__walk_child(cpu, "vendor"));
    ret->cpu_model = qm__walk_content(qm__walk_child(cpu, "model"));
    ret->types = qm__walk_select(doc, "/*/guest/*/domain/@type");
    ret->emulators = qm__walk_select(doc, "/*/guest/*/emulator");
    ret->machines = qm__walk_select(
        doc, "/*/guest/*/machine | /*/guest/*/machine/@canonical");
    ret->aliases = qm__walk_select(doc, "/*/guest/*/machine[@canonical]");
    return true;
}

void
qm__capabilities_clear(qm_capabilities *c)
{
    g_free(c->uuid);
    g_free(c->cpu_vendor);
    g_free(c->cpu_model);
    g_strfreev(c->types);
    g_strfreev(c->emulators);
    g_strfreev(c->machines);
    g_strfreev(c->aliases);
}

static const struct {
    const char *type;
    bool devices, startable;
} pools[] = {
    {"dir", .startable = true},
    {.type = "fs"},
    {.type = "netfs"},
    {"logical", .devices = true},
};

qm_pool_description
qm__pool_describe(const char *xml)
{
    g_autofree char *type = qm__xml_query(xml, "/*/@type");

    for (size_t i = 0; i < G_N_ELEMENTS(pools); i++)
        if (g_strcmp0(type, pools[i].type) == 0)
            return (qm_pool_description){qm__xml_query(xml, "/*/target/path"),
                                         pools[i].devices, pools[i].startable};
    return (qm_pool_description){0};
}

qm_volume_description
qm__volume_describe(const char *xml)
{
    return (qm_volume_description){
        .size = qm__xml_query_number(xml, "//physical"),
        .allocated = qm__xml_query_number(xml, "//allocation"),
        .ctime = qm__xml_query(xml, "//ctime"),
        .mtime = qm__xml_query(xml, "//mtime"),
        .device_key = qm__xml_query(xml, "/*[@type='block']/key"),
    };
}

void
qm__volume_description_clear(qm_volume_description *v)
{
    g_free(v->ctime);
    g_free(v->mtime);
    g_free(v->device_key);
}
