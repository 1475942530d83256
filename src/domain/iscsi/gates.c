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
#include "gates.h"
#include "domain/domxml-internal.h"
#include "base/runtime.h"
#include "domain/edit/error-policy.h"
#include "domain/edit/tpm.h"

/* For how long QEMU holds the guest's requests and tries to connect again
 * after its gate died, seconds.  Then the error policy stops the guest; when
 * the gate is back, it can be resumed.  libvirt up to 9.0 does not know the
 * element and ignores it: there the guest is stopped at once. */
#define RECONNECT_S "30"

/* The only children of <source> that say something of the data on the disk,
 * not of how to reach it. */
static bool
is_kept(const xmlNode *node)
{
    return qm__walk_is(node, "encryption") || qm__walk_is(node, "slices");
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
    clear_source(source);
    qm__xml_set(source, "protocol", "nbd");
    qm__xml_add_with(source, "host", "transport", "unix", "socket", socket,
                     NULL);
    qm__xml_add_with(source, "reconnect", "delay", RECONNECT_S, NULL);
}

/* @layer: the disk itself, or one of its backing stores. */
static void
rewrite_disk(xmlNodePtr disk, xmlNodePtr layer, const uint8_t *uuid)
{
    g_autofree char *dev = qm__xml_get(disk, "target", "dev");
    g_autofree char *socket = qm__gate_socket(uuid, dev);

    qm__walk_drop(qm__xml_child(layer, "auth"));
    rewrite_source(qm__xml_child(layer, "source"), socket);
    /* Of host files and devices only. */
    (void) xmlUnsetProp(qm__error_policy_add(disk), BAD_CAST "io");
}

bool
qm__domxml_for_gates(const char *xml, char **ret_xml, GError **error)
{
    g_autoptr(qm_domxml) d = NULL;
    g_autoptr(xmlDoc) doc = NULL;

    if (!qm__domxml_load(xml, &doc, &d, error))
        return false;
    for (xmlNode *n = qm__xml_device(doc, "disk"); n != NULL;
         n = qm__xml_next(n)) {
        g_autoptr(qm_disk) disk = qm__xml_disk(n);

        if (disk->gated)
            rewrite_disk(n, n, d->uuid);
    }
    (void) qm__tpm_keep(xmlDocGetRootElement(doc));
    *ret_xml = qm__domxml_text(doc);
    return true;
}

static bool
is_on_lun(const qm_disk *layer, const qm_url *lun)
{
    g_autofree char *name = g_strdup_printf("%s/%d", lun->iqn, lun->lun);
    g_autofree char *portal = NULL;
    const char *at = layer->host, *is = layer->export;

    if (at == NULL || is == NULL || strcmp(layer->kind, "iscsi") != 0)
        return false;
    portal = g_strdup_printf(strchr(at, ':') != NULL ? "[%s]:" : "%s:", at);
    return g_ascii_strncasecmp(lun->portal, portal, strlen(portal)) == 0 &&
           (g_ascii_strcasecmp(is, name) == 0 ||
            (lun->lun == 0 && g_ascii_strcasecmp(is, lun->iqn) == 0));
}

char *
qm__gate_alias(const char *target, unsigned n)
{
    return g_strdup_printf("%s.%u", target, n);
}

static bool
is_on_alias(const qm_disk *layer, const uint8_t *uuid, const char *target)
{
    for (unsigned n = 0; n < QM_GATE_ALIASES; n++) {
        g_autofree char *alias = qm__gate_alias(target, n);
        g_autofree char *socket = qm__gate_socket(uuid, alias);

        if (g_strcmp0(layer->host, socket) == 0)
            return true;
    }
    return false;
}

/* false: @element does not use the LUN directly. */
static bool
gate_direct(xmlNode *element, const qm_disk *disk, const uint8_t *uuid)
{
    g_autoptr(qm_disk) live = qm__xml_disk(element);
    xmlNode *node = element;

    for (const qm_disk *layer = live; layer != NULL; layer = layer->backing) {
        bool direct = is_on_lun(layer, disk->url);

        if (direct || is_on_alias(layer, uuid, disk->target)) {
            rewrite_disk(element, node, uuid);
            return direct;
        }
        node = qm__xml_child(node, "backingStore");
    }
    return false;
}

bool
qm__domxml_gate_direct(const char *live, const qm_domxml *definition,
                       char **ret_xml, GPtrArray *targets, GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;

    if (!qm__walk_parse(live, "the domain's XML", &doc, error))
        return false;
    QM_EACH_IN (const qm_disk, disk, definition->disks) {
        xmlNode *n = qm__xml_find_disk(doc, disk->target);

        if (n != NULL && gate_direct(n, disk, definition->uuid) &&
            targets != NULL)
            g_ptr_array_add(targets, g_strdup(disk->target));
    }
    *ret_xml = qm__domxml_text(doc);
    return true;
}

const qm_disk *
qm__gated_disk(const qm_domxml *dom, const char *target)
{
    return qm__disks_find(dom->disks, target);
}
