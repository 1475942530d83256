/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "error-policy.h"
#include "domain/domxml-internal.h"

static const char *const names[] = {"error_policy", "rerror_policy", "cache"};

static void
set_default(xmlNode *node, const char *name, const char *value)
{
    if (xmlHasProp(node, BAD_CAST name) == NULL)
        qm__xml_set(node, name, value);
}

/* libvirt applies these to reads, too, unless rerror_policy is set. */
static bool
covers_reads(const xmlNode *driver)
{
    return qm__walk_has(driver, "error_policy", "report") ||
           qm__walk_has(driver, "error_policy", "ignore");
}

xmlNode *
qm__error_policy_add(xmlNode *disk)
{
    xmlNode *driver = qm__walk_child(disk, "driver");

    if (driver == NULL) {
        driver = xmlNewNode(NULL, BAD_CAST "driver");
        if (driver == NULL ||
            xmlAddPrevSibling(qm__walk_child(disk, "source"), driver) == NULL)
            g_error("out of memory");
        set_default(driver, "name", "qemu");
        /* libvirt may take a volume's format from its pool. */
        if (qm__walk_has(qm__xml_child(disk, "source"), "pool", NULL))
            set_default(driver, "type", "raw");
    }
    set_default(driver, "error_policy", "stop");
    if (!covers_reads(driver))
        set_default(driver, "rerror_policy", "stop");
    return driver;
}

char *
qm__disk_pause_on_error(const char *xml, const char *target, bool bypass_cache)
{
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *disk = qm__xml_open_disk(xml, target, &doc), *driver;

    if (disk == NULL || qm__walk_child(disk, "source") == NULL)
        return g_strdup(xml);
    driver = qm__error_policy_add(disk);
    if (bypass_cache)
        set_default(driver, "cache", "none");
    return qm__walk_text(doc, xmlDocGetRootElement(doc));
}

char *
qm__disk_missing_policies(const char *xml, const char *target,
                          bool bypass_cache)
{
    g_autofree char *next = qm__disk_pause_on_error(xml, target, bypass_cache);
    g_autoptr(GString) text = g_string_new(NULL);
    g_autoptr(xmlDoc) before = NULL;
    g_autoptr(xmlDoc) after = NULL;
    const xmlNode *is = qm__xml_open_disk(xml, target, &before);
    const xmlNode *will = qm__xml_open_disk(next, target, &after);

    for (size_t i = 0; is != NULL && i < G_N_ELEMENTS(names); i++) {
        g_autofree char *old = qm__xml_get(is, "driver", names[i]);
        g_autofree char *value = qm__xml_get(will, "driver", names[i]);

        if (old == NULL && value != NULL)
            g_string_append_printf(text, " %s='%s'", names[i], value);
    }
    return text->len > 0 ? g_strdup_printf("disk %s:%s", target, text->str)
                         : NULL;
}

void
qm__error_policy_remove(xmlNode *disk, const xmlNode *own)
{
    const xmlNode *wanted = qm__walk_child(own, "driver");

    /* libxml2 accepts a missing driver. */
    for (size_t i = 0; i < G_N_ELEMENTS(names); i++)
        if (xmlHasProp(wanted, BAD_CAST names[i]) == NULL)
            (void) xmlUnsetProp(qm__walk_child(disk, "driver"),
                                BAD_CAST names[i]);
}
