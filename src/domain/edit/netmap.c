/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The map, and a domain XML with its names.  Invariant: mapping for a node,
 * and then for another one, is the same as mapping for the other one at once.
 */
#include "config.h"
#include <stdlib.h>
#include <string.h>
#include <libxml/tree.h>
#include "base/fail.h"
#include "netmap.h"
#include "base/xml-walk.h"
#include "domain/domxml-internal.h"

#define URI       "urn:quickmig:networks:1"
#define PREFIX    "quickmig"
#define ELEMENT   "networks"
#define INTERFACE "interface"

struct qm_netmap {
    GHashTable *entries; /* "NODE NAME" to the name there */
};

/* --- the map ------------------------------------------------------------- */

static bool
invalid(const char *word, const char *why, GError **error)
{
    return qm__fail(error, QM_ERROR_INVALID,
                    "\"%s\": %s; expected NODE:NETWORK=NAME_THERE", word, why);
}

static bool
add_word(qm_netmap *map, const char *word, GError **error)
{
    const char *colon = strchr(word, ':');
    const char *equals = colon != NULL ? strchr(colon, '=') : NULL;
    char *key;

    if (colon == NULL || colon == word)
        return invalid(word, "no node", error);
    if (equals == NULL || equals == colon + 1 || equals[1] == '\0')
        return invalid(word, "two network names are needed", error);
    key = g_strndup(word, (gsize) (equals - word));
    key[colon - word] = ' '; /* no word contains one */
    return g_hash_table_insert(map->entries, key, g_strdup(equals + 1)) ||
           invalid(word, "this network is listed twice for that node", error);
}

bool
qm__netmap_parse(const char *text, qm_netmap **ret, GError **error)
{
    g_autoptr(qm_netmap) map = g_new0(qm_netmap, 1);
    g_auto(GStrv) words = g_strsplit_set(text != NULL ? text : "", " \t\n", -1);

    map->entries =
        g_hash_table_new_full(g_str_hash, g_str_equal, g_free, g_free);
    if (text != NULL && strlen(text) >= QM_NETMAP_MAX)
        return qm__fail(error, QM_ERROR_INVALID,
                        "longer than %d bytes: name only what is different",
                        QM_NETMAP_MAX - 1);
    for (guint i = 0; words[i] != NULL; i++)
        if (words[i][0] != '\0' && !add_word(map, words[i], error))
            return false;
    *ret = g_steal_pointer(&map);
    return true;
}

void
qm__netmap_free(qm_netmap *map)
{
    if (map == NULL)
        return;
    g_hash_table_unref(map->entries);
    g_free(map);
}

const char *
qm__netmap_find(const qm_netmap *map, const char *node, const char *name)
{
    g_autofree char *key = g_strjoin(" ", node, name, NULL);
    const char *there =
        map != NULL ? g_hash_table_lookup(map->entries, key) : NULL;

    return there != NULL ? there : name;
}

/* --- a domain XML -------------------------------------------------------- */

/* Where an interface's network is named: the first of these that it has. */
static const char *
attribute_of(const xmlNode *source)
{
    static const char *const names[] = {"network", "bridge", "dev"};

    for (size_t i = 0; i < G_N_ELEMENTS(names); i++) {
        g_autofree char *value = qm__walk_get(source, names[i]);

        if (value != NULL)
            return names[i];
    }
    return NULL;
}

/* What the networks of all interfaces are called at the moment; the caller
 * frees. */
static GPtrArray *
names_now(const xmlNode *devices)
{
    GPtrArray *names = g_ptr_array_new_with_free_func(g_free);

    QM_EACH_CHILD (n, devices, INTERFACE) {
        const xmlNode *source = qm__walk_child(n, "source");
        const char *attribute = attribute_of(source);

        g_ptr_array_add(
            names, attribute != NULL ? qm__walk_get(source, attribute) : NULL);
    }
    return names;
}

static bool
is_called(const GPtrArray *names, guint64 number, const char *name)
{
    return number < names->len && g_strcmp0(names->pdata[number], name) == 0;
}

/* The vault's name of the network of interface @number; NULL: as it is.
 * Interfaces come and go while a guest runs, and give the others new numbers:
 * so what is remembered holds where the name is still the one that was given,
 * which an earlier version did not note. */
static char *
remembered(const xmlNode *memory, const GPtrArray *names, unsigned number)
{
    const xmlNode *moved = NULL;

    QM_EACH_CHILD (n, memory, INTERFACE) {
        g_autofree char *index = qm__walk_get(n, "index");
        g_autofree char *now = qm__walk_get(n, "now");
        guint64 then;

        if (index == NULL ||
            !g_ascii_string_to_unsigned(index, 10, 0, G_MAXUINT, &then, NULL))
            continue;
        if (then == number && (now == NULL || is_called(names, number, now)))
            return qm__walk_get(n, "name");
        if (now != NULL && is_called(names, number, now) &&
            !is_called(names, then, now))
            moved = n;
    }
    return moved != NULL ? qm__walk_get(moved, "name") : NULL;
}

static void
remember(xmlNode *memory, unsigned number, const char *name, const char *now)
{
    g_autofree char *index = g_strdup_printf("%u", number);

    qm__xml_add_with(memory, INTERFACE, "index", index, "name", name, "now",
                     now, NULL);
}

/* @name: the vault's; NULL: as it is.  @now: made when it is needed. */
static void
map_interface(const qm_netmap *map, const char *node, xmlNode *source,
              unsigned number, const char *name, xmlNode **now)
{
    const char *attribute = attribute_of(source);
    g_autofree char *called = NULL;
    const char *there;

    if (attribute == NULL)
        return;
    called = qm__walk_get(source, attribute);
    if (name == NULL)
        name = called;
    there = qm__netmap_find(map, node, name);
    qm__xml_set(source, attribute, there);
    if (strcmp(there, name) == 0)
        return;
    if (*now == NULL)
        *now = qm__xml_new_metadata(xmlDocGetRootElement(source->doc), ELEMENT,
                                    URI, PREFIX);
    remember(*now, number, name, there);
}

bool
qm__netmap_apply(const qm_netmap *map, const char *node, const char *xml,
                 char **ret_xml, GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;
    g_autoptr(GPtrArray) names = NULL;
    xmlNode *devices = qm__xml_open_devices(xml, &doc, error);
    xmlNode *root, *old, *now = NULL;
    unsigned number = 0;

    if (devices == NULL)
        return false;
    root = xmlDocGetRootElement(doc);
    names = names_now(devices);
    old = qm__xml_metadata(root, ELEMENT, URI);
    if (old != NULL)
        xmlUnlinkNode(old);
    QM_EACH_CHILD (n, devices, INTERFACE) {
        g_autofree char *name = remembered(old, names, number);

        map_interface(map, node, qm__walk_child(n, "source"), number++, name,
                      &now);
    }
    if (old != NULL)
        xmlFreeNode(old);
    *ret_xml = qm__walk_text(doc, root);
    return true;
}
