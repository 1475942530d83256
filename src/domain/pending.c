/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A part is a child of <domain> or a device.  Comparing the definition with the
 * running domain alone would not tell an edit from a hot-plug, nor from what
 * libvirt and quickmig fill in at a start.
 */
#include "config.h"
#include <string.h>
#include "domxml-internal.h"
#include "pending.h"

#define DIGEST_SHOWN 8 /* hex digits */

/* The guest does not see them, or they follow from other parts. */
static const char *const unseen[] = {
    "name",     "uuid",  "title",    "description",   "metadata", "resource",
    "seclabel", "vcpus", "emulator", "currentMemory", NULL};

typedef enum {
    OMIT_STORAGE = 1 << 0, /* where a hard disk's data is */
    OMIT_RUN = 1 << 1,     /* what differs between a hot-plug and its entry */
} omission;

static bool
is_one_of(const xmlChar *name, const char *const *names)
{
    return g_strv_contains(names, (const char *) name);
}

static bool
is_hard_disk(const xmlNode *n)
{
    return qm__walk_is(n, "disk") && !qm__xml_is_drive(n);
}

static bool
omits_child(const xmlNode *n, unsigned omit)
{
    static const char *const storage[] = {"source", "auth", "backingStore",
                                          NULL};
    static const char *const run[] = {"alias", "address", "backingStore", NULL};

    return (is_hard_disk(n->parent) && is_one_of(n->name, storage)) ||
           ((omit & OMIT_RUN) &&
            (is_one_of(n->name, run) || (qm__walk_is(n, "target") &&
                                         qm__walk_is(n->parent, "interface"))));
}

static bool
omits_attribute(const xmlNode *n, const xmlChar *name, unsigned omit)
{
    static const char *const run[] = {"index", "portid", "error_policy",
                                      "rerror_policy", NULL};

    if (xmlStrEqual(name, BAD_CAST "type"))
        return is_hard_disk(n) ||
               (qm__walk_is(n, "driver") && is_hard_disk(n->parent));
    if (!(omit & OMIT_RUN))
        return false;
    if (xmlStrEqual(name, BAD_CAST "bridge"))
        return xmlHasProp(n, BAD_CAST "network") != NULL;
    if (xmlStrEqual(name, BAD_CAST "cache")) /* see edit/error-policy.h */
        return qm__walk_has(n, "cache", "none");
    return is_one_of(name, run);
}

static void
append(GString *out, const xmlNode *n, unsigned omit)
{
    g_autofree char *text = NULL;

    g_string_append_printf(out, "<%s", (const char *) n->name);
    for (const xmlAttr *a = n->properties; a != NULL; a = a->next) {
        g_autofree char *value = qm__walk_get(n, (const char *) a->name);

        if (value != NULL && !omits_attribute(n, a->name, omit))
            g_string_append_printf(out, " %s=%s", (const char *) a->name,
                                   value);
    }
    if (xmlFirstElementChild((xmlNode *) n) == NULL)
        text = qm__walk_content(n);
    g_string_append_printf(out, ">%s", text != NULL ? text : "");
    for (const xmlNode *c = n->children; c != NULL; c = c->next)
        if (c->type == XML_ELEMENT_NODE && !omits_child(c, omit))
            append(out, c, omit);
    g_string_append(out, "</>");
}

/* NULL for NULL. */
static char *
digest_of(const xmlNode *n, unsigned omit)
{
    g_autoptr(GString) text = g_string_new(NULL);

    if (n == NULL)
        return NULL;
    append(text, n, omit);
    return g_compute_checksum_for_string(G_CHECKSUM_SHA256, text->str, -1);
}

bool
qm__definitions_differ(const char *a, const char *b)
{
    g_autoptr(xmlDoc) one = NULL;
    g_autoptr(xmlDoc) other = NULL;
    g_autofree char *first = NULL, *second = NULL;

    if (!qm__walk_parse(a, "the domain XML", &one, NULL) ||
        !qm__walk_parse(b, "the domain XML", &other, NULL))
        return true;
    first = digest_of(xmlDocGetRootElement(one), OMIT_STORAGE);
    second = digest_of(xmlDocGetRootElement(other), OMIT_STORAGE);
    return strcmp(first, second) != 0;
}

/* --- parts --------------------------------------------------------------- */

/* "disk vda", "interface 52:54:00:aa:bb:cc", "video 1" */
static char *
name_device(const xmlNode *n, GTree *parts)
{
    g_autofree char *id = qm__walk_is(n, "disk")
                              ? qm__xml_get(n, "target", "dev")
                              : qm__xml_get(n, "mac", "address");

    if (id != NULL)
        return g_strdup_printf("%s %s", (const char *) n->name, id);
    for (unsigned i = 1;; i++) {
        g_autofree char *name =
            g_strdup_printf("%s %u", (const char *) n->name, i);

        if (g_tree_lookup(parts, name) == NULL)
            return g_steal_pointer(&name);
    }
}

static gint
by_name(gconstpointer a, gconstpointer b, gpointer data)
{
    return strcmp(a, b);
}

/* Name to xmlNode of @doc.  libvirt adds PCI controllers by itself. */
static GTree *
find_parts(xmlDoc *doc)
{
    GTree *parts = g_tree_new_full(by_name, NULL, g_free, NULL);
    xmlNode *root = xmlDocGetRootElement(doc);

    for (xmlNode *n = xmlFirstElementChild(root); n != NULL;
         n = xmlNextElementSibling(n))
        if (!qm__walk_is(n, "devices") && !is_one_of(n->name, unseen))
            g_tree_insert(parts, g_strdup((const char *) n->name), n);
    for (xmlNode *n = xmlFirstElementChild(qm__walk_child(root, "devices"));
         n != NULL; n = xmlNextElementSibling(n))
        if (!is_one_of(n->name, unseen) &&
            !(qm__walk_is(n, "controller") && qm__walk_has(n, "type", "pci")))
            g_tree_insert(parts, name_device(n, parts), n);
    return parts;
}

static gboolean
add_to_baseline(gpointer name, gpointer part, gpointer data)
{
    g_autofree char *digest = digest_of(part, OMIT_STORAGE);
    GString *out = data;

    g_string_append_printf(out, "%s%s=%.*s", out->len > 0 ? ";" : "",
                           (const char *) name, DIGEST_SHOWN, digest);
    return FALSE;
}

char *
qm__pending_baseline(const char *definition)
{
    g_autoptr(xmlDoc) doc = NULL;
    g_autoptr(GTree) parts = NULL;
    GString *out = g_string_new(NULL);

    if (qm__walk_parse(definition, "the domain XML", &doc, NULL)) {
        parts = find_parts(doc);
        g_tree_foreach(parts, add_to_baseline, out);
    }
    return g_string_free(out, FALSE);
}

/* --- changes ------------------------------------------------------------- */

typedef struct {
    GTree *booted; /* name to the beginning of its digest */
    GTree *defined, *live;
    GStrvBuilder *lines;
} comparison;

/* NULL: it is no number. */
static char *
amount(const xmlNode *n)
{
    g_autofree char *text = qm__walk_content(n);
    char *current = qm__walk_get(n, "current");

    if (qm__walk_is(n, "vcpu"))
        return current != NULL ? current : g_steal_pointer(&text);
    g_free(current);
    return qm__walk_is(n, "memory") && qm__walk_is(n->parent, "domain")
               ? g_strdup_printf("%" G_GUINT64_FORMAT " MiB",
                                 g_ascii_strtoull(text, NULL, 10) / 1024)
               : NULL;
}

static char *
describe(const char *name, const xmlNode *next, const xmlNode *now)
{
    g_autofree char *will = NULL, *is = NULL;

    if (next == NULL || now == NULL)
        return g_strconcat(name, next == NULL ? ": removed" : ": added", NULL);
    will = amount(next);
    is = amount(now);
    return g_strcmp0(will, is) != 0
               ? g_strdup_printf("%s: %s instead of %s", name, will, is)
               : g_strconcat(name, ": changed", NULL);
}

static void
compare_part(const comparison *c, const char *name)
{
    const xmlNode *next = g_tree_lookup(c->defined, name);
    const xmlNode *now = g_tree_lookup(c->live, name);
    const char *booted = g_tree_lookup(c->booted, name);
    g_autofree char *digest = digest_of(next, OMIT_STORAGE);
    g_autofree char *wanted = digest_of(next, OMIT_STORAGE | OMIT_RUN);
    g_autofree char *present = digest_of(now, OMIT_STORAGE | OMIT_RUN);
    g_autofree char *line = NULL;

    if ((booted != NULL && digest != NULL &&
         g_str_has_prefix(digest, booted)) ||
        (booted == NULL && now != NULL && strchr(name, ' ') != NULL) ||
        g_strcmp0(wanted, present) == 0)
        return; /* unchanged, hot-plugged, or applied live */
    line = describe(name, next, now);
    g_strv_builder_add(c->lines, line);
}

static gboolean
compare_defined(gpointer name, gpointer part, gpointer data)
{
    compare_part(data, name);
    return FALSE;
}

static gboolean
compare_removed(gpointer name, gpointer digest, gpointer data)
{
    const comparison *c = data;

    if (g_tree_lookup(c->defined, name) == NULL)
        compare_part(c, name);
    return FALSE;
}

GStrv
qm__pending_changes(const char *baseline, const char *definition,
                    const char *live)
{
    g_autoptr(GStrvBuilder) lines = g_strv_builder_new();
    g_autoptr(GTree) booted = g_tree_new_full(by_name, NULL, NULL, NULL);
    g_auto(GStrv) entries = g_strsplit(baseline, ";", 0);
    g_autoptr(xmlDoc) next = NULL;
    g_autoptr(xmlDoc) now = NULL;
    comparison c = {.booted = booted, .lines = lines};

    if (!qm__walk_parse(definition, "the domain XML", &next, NULL) ||
        !qm__walk_parse(live, "the domain XML", &now, NULL))
        return g_strv_builder_end(lines);
    for (char **entry = entries; *entry != NULL; entry++) {
        char *digest = strrchr(*entry, '=');

        if (digest == NULL)
            continue;
        *digest++ = '\0';
        g_tree_insert(booted, *entry, digest);
    }
    c.defined = find_parts(next);
    c.live = find_parts(now);
    g_tree_foreach(c.defined, compare_defined, &c);
    g_tree_foreach(booted, compare_removed, &c);
    g_tree_unref(c.defined);
    g_tree_unref(c.live);
    return g_strv_builder_end(lines);
}
