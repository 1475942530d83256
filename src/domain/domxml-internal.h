/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_DOMXML_INTERNAL_H
#define QM_DOMXML_INTERNAL_H

/*
 * Shared by the files that read and change a domain's XML.
 */
#include "base/fail.h"
#include "base/xml-walk.h"
#include "domxml.h"
#include "cpu-check.h"

/* Parses @xml and checks it; @ret_doc is freed by the caller. */
bool qm__domxml_load(const char *xml, xmlDocPtr *ret_doc, qm_domxml **ret,
                     GError **error);
/* False, with the error INVALID: "domain XML: TEXT". */
#define qm__domxml_invalid(error, ...)                                         \
    qm__fail(error, QM_ERROR_INVALID, "domain XML: " __VA_ARGS__)
/* A UUID as libvirt takes it: dashes and spaces are no matter. */
bool qm__xml_uuid(const char *text, uint8_t *ret_uuid);
/* "2", "GiB", as libvirt takes them.  @unit NULL: KiB. */
bool qm__xml_size(const char *text, const char *unit, uint64_t *ret_bytes);

/* Sets what ties @d to its host: bound, teamed, networks and teardown.  Its
 * memory has been read. */
void qm__domxml_read_bound(qm_domxml *d, const xmlNode *root);

/* All of it, with what stands beside the root, as its owner wrote it: in UTF-8,
 * without an XML declaration.  The caller frees. */
char *qm__domxml_text(xmlDocPtr doc);

/* A new element of ours in the metadata of @root, a domain. */
xmlNodePtr qm__xml_new_metadata(xmlNodePtr root, const char *name,
                                const char *uri, const char *prefix);

/* That element, if @root has it.  @name NULL: any. */
xmlNode *
qm__xml_metadata(const xmlNode *root, const char *name, const char *uri);
/* Removes all of quickmig's marks from the element @domain.  Were there any? */
bool qm__marks_drop(xmlNode *domain);
/* What libvirt does with this <cpu> in a domain of this type. */
qm_cpu_check qm__cpu_check_of(const xmlNode *cpu, const char *type);
/* The supported <mode> of this @name in domain capabilities; NULL: none. */
xmlNode *qm__cpu_mode(xmlNode *root, const char *name);
/* See tpm.h.  False: nothing was changed. */
bool qm__tpm_keep(xmlNode *root);

/* disks.c */
qm_disk *qm__xml_disk(xmlNode *node);
bool qm__xml_is_drive(const xmlNode *node);

/* --- elements.c ---------------------------------------------------------- */

/* qm__walk_parse() that returns the root element; NULL: it failed. */
xmlNode *qm__xml_open(const char *text, const char *what, xmlDoc **ret_doc,
                      GError **error);
/* The same for the <devices> of a domain.  INVALID: it has none. */
xmlNode *
qm__xml_open_devices(const char *xml, xmlDoc **ret_doc, GError **error);

/* As in libvirt, elements in a namespace do not count.  NULL: there is none,
 * or no @parent. */
xmlNode *qm__xml_child(const xmlNode *parent, const char *name);
/* The next sibling of the same name. */
xmlNode *qm__xml_next(const xmlNode *node);
/* The first device of this name. */
xmlNode *qm__xml_device(xmlDoc *doc, const char *name);
xmlNode *qm__xml_find_disk(xmlDoc *doc, const char *target);
/* The same in a domain XML.  The caller frees @ret_doc in any case. */
xmlNode *
qm__xml_open_disk(const char *xml, const char *target, xmlDoc **ret_doc);
/* An attribute of a child.  The caller frees. */
char *qm__xml_get(const xmlNode *parent, const char *child, const char *name);
/* qm__walk_content() of a child.  The caller frees. */
char *qm__xml_content(const xmlNode *parent, const char *child);
/* The nodes that the XPath @path selects from @from, which may be NULL.  An
 * invalid @path is fatal. */
GPtrArray *qm__xml_select(const xmlNode *from, const char *path);
bool qm__xml_matches(const xmlNode *from, const char *path);

void qm__xml_set(xmlNode *node, const char *name, const char *value);
xmlNode *qm__xml_add(xmlNode *parent, const char *name);
/* The same with attributes: pairs of name and value follow. */
xmlNode *
qm__xml_add_with(xmlNode *parent, const char *name, ...) G_GNUC_NULL_TERMINATED;
/* The first child of that name, which is added if there is none. */
xmlNode *qm__xml_ensure(xmlNode *parent, const char *name);
/* Appends a copy of @node, which may be NULL. */
xmlNode *qm__xml_copy(xmlNode *parent, xmlNode *node);
/* Removes all children with these names. */
void qm__xml_drop(xmlNode *parent, ...) G_GNUC_NULL_TERMINATED;
/* Removes the nodes that qm__xml_select() finds. */
void qm__xml_drop_all(xmlNode *from, const char *path);

/* edit/disk-edit.c: qm__disk_set_file() for the element @disk. */
void qm__xml_set_file(xmlNode *disk, const char *path, const char *format);

/* server-source.c: a disk's <auth>, unless @user is NULL, and a <source> with
 * the portals of @url. */
void qm__xml_add_login(xmlNode *disk, const char *user, const char *type,
                       const char *secret);
void qm__xml_add_server(xmlNode *disk, const char *protocol, const char *name,
                        const qm_url *url);

/* edit/rename.c: replaces the attributes at @path by a list of "OLD=NEW". */
void qm__xml_rename(xmlNode *from, const char *path, GStrv pairs);
/* The path from a <domain> to the names of its interfaces' networks. */
#define QM_XML_NETWORKS                                                        \
    "devices/interface/source/@*[name()='bridge' or name()='network' or "      \
    "name()='dev']"

#endif
