/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Rewriting a domain XML so that its iSCSI disks go through gates.
 *
 * Invariant: in the result, no hard disk is reached over iSCSI by QEMU, and
 * no credentials are left.  Everything else is as the user wrote it.
 */
#include "config.h"
#include <string.h>
#include <libxml/xmlsave.h>
#include "domxml-direct.h"
#include "domxml-internal.h"
#include "base/runtime.h"
#include "error-policy.h"
#include "tpm.h"

/* For how long QEMU holds the guest's requests and tries to connect again
 * after its gate died, seconds.  Then the error policy stops the guest; when
 * the gate is back, it can be resumed.  libvirt up to 9.0 does not know the
 * element and ignores it: there the guest is stopped at once. */
#define RECONNECT_S "30"

/* The only children of <source> that say something of the data on the disk,
 * not of how to reach it. */
static const char *const kept[] = {"encryption", "slices"};

static bool
is_kept(const xmlNode *node)
{
    for (size_t i = 0; i < G_N_ELEMENTS(kept); i++)
        if (qm__walk_is(node, kept[i]))
            return true;
    return false;
}

static void
set_attribute(xmlNodePtr node, const char *name, const char *value)
{
    if (xmlSetProp(node, BAD_CAST name, BAD_CAST value) == NULL)
        g_error("out of memory");
}

static xmlNodePtr
add_child(xmlNodePtr parent, const char *name)
{
    xmlNodePtr child = xmlNewChild(parent, NULL, BAD_CAST name, NULL);

    if (child == NULL)
        g_error("out of memory");
    return child;
}

static void
clear_source(xmlNodePtr source)
{
    xmlNodePtr next;

    while (source->properties != NULL)
        (void) xmlRemoveProp(source->properties);
    for (xmlNodePtr n = source->children; n != NULL; n = next) {
        next = n->next;
        if (!is_kept(n))
            qm__walk_drop(n);
    }
}

static void
rewrite_source(xmlNodePtr source, const char *socket)
{
    xmlNodePtr child;

    clear_source(source);
    set_attribute(source, "protocol", "nbd");
    child = add_child(source, "host");
    set_attribute(child, "transport", "unix");
    set_attribute(child, "socket", socket);
    child = add_child(source, "reconnect");
    set_attribute(child, "delay", RECONNECT_S);
}

/* @layer: the disk itself, or one of its backing stores. */
static void
rewrite_disk(xmlNodePtr disk, xmlNodePtr layer, const uint8_t *uuid)
{
    xmlNodePtr target = qm__xml_find(disk->children, "target");
    xmlNodePtr auth = qm__xml_find(layer->children, "auth");
    g_autofree char *dev = qm__xml_attribute(target, "dev");
    g_autofree char *socket = qm__gate_socket(uuid, dev);

    if (auth != NULL)
        qm__walk_drop(auth);
    rewrite_source(qm__xml_find(layer->children, "source"), socket);
    /* Of host files and devices only. */
    (void) xmlUnsetProp(qm__error_policy_add(disk), BAD_CAST "io");
}

char *
qm__domxml_text(xmlDocPtr doc)
{
    xmlBufferPtr buffer = xmlBufferCreate();
    xmlSaveCtxtPtr save;
    char *text;

    if (buffer == NULL)
        g_error("out of memory");
    save = xmlSaveToBuffer(buffer, "UTF-8", XML_SAVE_NO_DECL);
    if (save == NULL || xmlSaveDoc(save, doc) < 0 || xmlSaveClose(save) < 0)
        g_error("out of memory");
    text = g_strdup((const char *) xmlBufferContent(buffer));
    xmlBufferFree(buffer);
    return text;
}

bool
qm__domxml_for_gates(const char *xml, char **ret_xml, GError **error)
{
    g_autoptr(qm_domxml) d = NULL;
    g_autoptr(xmlDoc) doc = NULL;
    xmlNodePtr disk;

    if (!qm__domxml_load(xml, &doc, &d, error))
        return false;
    disk =
        qm__xml_find(xmlDocGetRootElement(doc)->children, "devices")->children;
    while ((disk = qm__xml_find(disk, "disk")) != NULL) {
        if (qm__xml_is_gated(disk))
            rewrite_disk(disk, disk, d->uuid);
        disk = disk->next;
    }
    (void) qm__tpm_keep(xmlDocGetRootElement(doc));
    *ret_xml = qm__domxml_text(doc);
    return true;
}

static bool
is_on_lun(xmlNodePtr layer, const qm_url *lun)
{
    xmlNodePtr source = qm__walk_child(layer, "source");
    xmlNodePtr host = source != NULL ? qm__walk_child(source, "host") : NULL;
    g_autofree char *name = g_strdup_printf("%s/%d", lun->iqn, lun->lun);
    g_autofree char *at = host != NULL ? qm__walk_get(host, "name") : NULL;
    g_autofree char *portal = NULL, *is = NULL;

    if (at == NULL || !qm__walk_has(source, "protocol", "iscsi"))
        return false;
    is = qm__walk_get(source, "name");
    portal = g_strdup_printf(strchr(at, ':') != NULL ? "[%s]:" : "%s:", at);
    return g_ascii_strncasecmp(lun->portal, portal, strlen(portal)) == 0 &&
           is != NULL &&
           (g_ascii_strcasecmp(is, name) == 0 ||
            (lun->lun == 0 && g_ascii_strcasecmp(is, lun->iqn) == 0));
}

char *
qm__gate_alias(const char *target, unsigned n)
{
    return g_strdup_printf("%s.%u", target, n);
}

static bool
is_on_alias(xmlNodePtr layer, const uint8_t *uuid, const char *target)
{
    xmlNodePtr source = qm__walk_child(layer, "source");
    xmlNodePtr host = source != NULL ? qm__walk_child(source, "host") : NULL;

    for (unsigned n = 0; host != NULL && n < QM_GATE_ALIASES; n++) {
        g_autofree char *alias = qm__gate_alias(target, n);
        g_autofree char *socket = qm__gate_socket(uuid, alias);

        if (qm__walk_has(host, "socket", socket))
            return true;
    }
    return false;
}

/* false: @element is another disk, or does not use the LUN directly. */
static bool
gate_direct(xmlNodePtr element, const qm_disk *disk, const uint8_t *uuid)
{
    xmlNodePtr target =
        qm__walk_is(element, "disk") ? qm__walk_child(element, "target") : NULL;

    if (target == NULL || !qm__walk_has(target, "dev", disk->target))
        return false;
    for (xmlNodePtr layer = element; layer != NULL;
         layer = qm__walk_child(layer, "backingStore")) {
        bool direct = is_on_lun(layer, disk->url);

        if (direct || is_on_alias(layer, uuid, disk->target)) {
            rewrite_disk(element, layer, uuid);
            return direct;
        }
    }
    return false;
}

bool
qm__domxml_gate_direct(const char *live, const qm_domxml *definition,
                       char **ret_xml, GPtrArray *targets, GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;
    xmlNodePtr devices;

    if (!qm__walk_parse(live, "the domain's XML", &doc, error))
        return false;
    devices = qm__walk_child(xmlDocGetRootElement(doc), "devices");
    for (guint i = 0; devices != NULL && i < definition->disks->len; i++) {
        const qm_disk *disk = definition->disks->pdata[i];

        for (xmlNodePtr n = devices->children; n != NULL; n = n->next)
            if (gate_direct(n, disk, definition->uuid) && targets != NULL)
                g_ptr_array_add(targets, g_strdup(disk->target));
    }
    *ret_xml = qm__domxml_text(doc);
    return true;
}

const qm_disk *
qm__gated_disk(const qm_domxml *dom, const char *target)
{
    for (guint i = 0; i < dom->disks->len; i++) {
        const qm_disk *disk = dom->disks->pdata[i];

        if (strcmp(disk->target, target) == 0)
            return disk;
    }
    return NULL;
}
