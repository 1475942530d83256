/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Invariant: a node's own copy of the file never takes the definition back to
 * an earlier version.  Only the file that the definition came from can do that.
 * The mark is part of the XML, so the two change in one write.
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include "base/share-files.h"
#include "base/strv.h"
#include "base/uuid-text.h"
#include "domain/domxml-internal.h"
#include "domain/domxml-text.h"
#include "domain/hardware.h"
#include "domain/sources.h"
#include "marks.h"
#include "origin.h"

#define FILE_MAX      (4 * QM_XML_MAX) /* in the widest encoding */
#define DIGEST_LENGTH 16
#define EARLIER_MAX   (32 * (DIGEST_LENGTH + 1))

void
qm__origin_free(qm_origin *o)
{
    if (o == NULL)
        return;
    g_free(o->xml);
    g_free(o->name);
    g_free(o->digest);
    g_free(o);
}

static char *
digest_of(const char *text)
{
    char *hash = g_compute_checksum_for_string(G_CHECKSUM_SHA256, text, -1);

    hash[DIGEST_LENGTH] = '\0';
    return hash;
}

/* --- reading ------------------------------------------------------------- */

/* libvirt ignores a DOCTYPE.  One that declares something stays, and is refused
 * later. */
static void
drop_doctype(xmlDoc *doc)
{
    xmlDtd *dtd = xmlGetIntSubset(doc);

    if (dtd != NULL && dtd->children == NULL)
        qm__walk_drop((xmlNode *) dtd);
}

bool
qm__origin_parse(const char *data, size_t length, qm_origin **ret,
                 GError **error)
{
    g_autoptr(qm_origin) o = g_new0(qm_origin, 1);
    g_autofree char *text = NULL, *uuid = NULL;
    g_autoptr(qm_domxml) dom = NULL;
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *root;

    if (!qm__domxml_decode(data, length, &text, error))
        return false;
    doc = xmlReadMemory(text, (int) strlen(text), NULL, NULL,
                        XML_PARSE_NONET | XML_PARSE_NOERROR |
                            XML_PARSE_NOWARNING);
    root = doc != NULL ? xmlDocGetRootElement(doc) : NULL;
    o->name = root != NULL ? qm__xml_content(root, "name") : NULL;
    uuid = o->name != NULL ? qm__xml_content(root, "uuid") : NULL;
    o->has_uuid = uuid != NULL && *uuid != '\0';
    if (o->name == NULL || !qm__walk_is(root, "domain") ||
        (o->has_uuid && !qm__xml_uuid(uuid, o->uuid)))
        return qm__domxml_parse(text, &dom, error) && /* it names the cause */
               qm__domxml_invalid(error, "it is not readable");
    drop_doctype(doc);
    o->xml = qm__domxml_text(doc);
    o->digest = digest_of(o->xml);
    *ret = g_steal_pointer(&o);
    return true;
}

bool
qm__origin_load(const char *path, qm_origin **ret, GError **error)
{
    g_autofree char *data = NULL;
    g_autoptr(GError) why = NULL;
    struct stat st;
    size_t length;

    if (!g_path_is_absolute(path))
        return qm__fail(error, QM_ERROR_INVALID,
                        "config=%s is a relative path; give the whole one",
                        path);
    if (!qm__file_stat(path, &st, error))
        return false;
    if (st.st_mode == 0)
        return qm__fail(error, QM_ERROR_NOT_FOUND,
                        "%s does not exist; save the domain XML there, or "
                        "correct config",
                        path);
    if (!S_ISREG(st.st_mode) || st.st_size > FILE_MAX)
        return qm__fail(error, QM_ERROR_INVALID,
                        "%s is not a file with a domain XML; correct config",
                        path);
    if (!qm__file_load(path, &data, &length, error))
        return false;
    if (!qm__origin_parse(data, length, ret, &why))
        return qm__fail(error, QM_ERROR_INVALID, "%s; correct %s", why->message,
                        path);
    (*ret)->mtime_us =
        st.st_mtim.tv_sec * G_USEC_PER_SEC + st.st_mtim.tv_nsec / 1000;
    (*ret)->shared = qm__file_place_here(path) == QM_FILE_SHARED;
    return true;
}

bool
qm__origin_is_of(const qm_origin *o, const uint8_t *uuid, const char *name)
{
    return o->has_uuid ? memcmp(o->uuid, uuid, QM_UUID_LEN) == 0
                       : strcmp(o->name, name) == 0;
}

/* --- the mark ------------------------------------------------------------ */

static char *
digest_of_disks(const char *xml)
{
    g_autoptr(GPtrArray) lines = g_ptr_array_new_with_free_func(g_free);
    g_autoptr(GPtrArray) disks = NULL;
    g_autofree char *text = NULL;

    (void) qm__sources_read(xml, &disks, NULL); /* such an XML is not stored */
    QM_EACH_IN (const qm_disk, d, disks)
        g_ptr_array_add(lines, g_strconcat(d->target, " ", d->source, NULL));
    g_ptr_array_sort(lines, qm__strv_compare);
    g_ptr_array_add(lines, NULL);
    text = g_strjoinv("\n", (char **) lines->pdata);
    return digest_of(text);
}

static char *
marked(const char *stored, const char *attribute)
{
    char *value =
        stored != NULL ? qm__mark_get(stored, QM_MARK_ORIGIN, attribute) : NULL;

    return value != NULL ? value : g_strdup("");
}

static bool
is_outdated(const qm_origin *o, const char *stored, const char *node)
{
    g_autofree char *from = marked(stored, "node");
    g_autofree char *mtime = marked(stored, "mtime");
    g_autofree char *earlier = marked(stored, "earlier");

    return !o->shared && strcmp(from, node) != 0 &&
           (o->mtime_us <= g_ascii_strtoll(mtime, NULL, 10) ||
            strstr(earlier, o->digest) != NULL);
}

qm_origin_verdict
qm__origin_judge(const qm_origin *o, const char *stored, const char *node)
{
    g_autofree char *digest = marked(stored, "digest");
    g_autofree char *then = marked(stored, "disks");
    g_autofree char *now = NULL, *wanted = NULL;

    if (strcmp(digest, o->digest) == 0 || qm__mark_is_set(o->xml, QM_MARK_COPY))
        return QM_ORIGIN_SAME;
    if (*digest == '\0')
        return QM_ORIGIN_UNKNOWN;
    if (is_outdated(o, stored, node))
        return QM_ORIGIN_OUTDATED;
    now = digest_of_disks(stored);
    wanted = digest_of_disks(o->xml);
    return strcmp(now, then) == 0 || strcmp(now, wanted) == 0
               ? QM_ORIGIN_EDITED
               : QM_ORIGIN_DIVERGED;
}

char *
qm__origin_mark(const qm_origin *o, const char *xml, const uint8_t *uuid,
                const char *stored, const char *node)
{
    g_autofree char *last = marked(stored, "digest");
    g_autofree char *before = marked(stored, "earlier");
    g_autofree char *earlier = g_strjoin(" ", last, before, NULL);
    g_autofree char *mtime = g_strdup_printf("%" PRIi64, o->mtime_us);
    g_autofree char *disks = digest_of_disks(o->xml), *own = NULL;
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *root = qm__xml_open(xml, "the domain XML", &doc, NULL), *mark;

    if (root == NULL)
        return g_strdup(xml); /* whoever stores it says why */
    own = qm__xml_content(root, "uuid");
    if (own == NULL || *own == '\0')
        xmlNodeSetContent(qm__xml_ensure(root, "uuid"),
                          BAD_CAST QM_UUID_TEXT(uuid));
    earlier[MIN(strlen(earlier), EARLIER_MAX)] = '\0';
    qm__walk_drop(qm__xml_metadata(root, NULL, QM_MARK_ORIGIN));
    mark = qm__xml_new_metadata(root, "origin", QM_MARK_ORIGIN, "quickmig");
    qm__xml_set(mark, "uuid", QM_UUID_TEXT(uuid));
    qm__xml_set(mark, "digest", o->digest);
    qm__xml_set(mark, "disks", disks);
    qm__xml_set(mark, "node", node);
    qm__xml_set(mark, "mtime", mtime);
    qm__xml_set(mark, "earlier", g_strstrip(earlier));
    return qm__domxml_text(doc);
}
