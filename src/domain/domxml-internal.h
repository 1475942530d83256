/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_DOMXML_INTERNAL_H
#define QM_DOMXML_INTERNAL_H

/*
 * Shared by the files that read and change a domain's XML.
 */
#include "base/xml-walk.h"
#include "domxml.h"

/* Parses @xml and checks it; @ret_doc is freed by the caller. */
bool qm__domxml_load(const char *xml, xmlDocPtr *ret_doc, qm_domxml **ret,
                     GError **error);
/* The next element called @name among @node and its siblings; NULL: none. */
xmlNodePtr qm__xml_find(xmlNodePtr node, const char *name);
/* Attribute or NULL; the caller frees it with g_free(). */
char *qm__xml_attribute(xmlNodePtr node, const char *name);
/* Does the attribute have this value? */
bool qm__xml_is(xmlNodePtr node, const char *name, const char *value);
/* A UUID as libvirt takes it: dashes and spaces are no matter. */
bool qm__xml_uuid(const char *text, uint8_t *ret_uuid);
/* "2", "GiB", as libvirt takes them.  @unit NULL: KiB. */
bool qm__xml_size(const char *text, const char *unit, uint64_t *ret_bytes);
/* A hard disk that QEMU would reach over iSCSI by itself? */
bool qm__xml_is_gated(xmlNodePtr disk);
/* Address and login of an iSCSI <disk> or <backingStore>; NULL: invalid. */
qm_url *qm__xml_lun(xmlNodePtr disk);

/* Why the memory of a guest with such devices cannot be saved, for people;
 * NULL: it can.  The caller frees. */
char *qm__domxml_bound(const xmlNode *root);

/* All of it, with what stands beside the root, as its owner wrote it: in UTF-8,
 * without an XML declaration.  The caller frees. */
char *qm__domxml_text(xmlDocPtr doc);

/* A new element of ours in the metadata of @root, a domain. */
xmlNodePtr qm__xml_new_metadata(xmlNodePtr root, const char *name,
                                const char *uri, const char *prefix);

#endif
