/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A node runs 0.5.0 if it shows a trace of quickmig, but has no
 * quickmig-image-format.  The traces are its key, which quickmigd publishes,
 * and its boot ID, which every probe does.  Later releases publish the format
 * before either, so a node that has never run quickmig, or is only half way
 * through its first probe, is never taken for an old one.  The boot ID leaves
 * with its node; the others remember it.
 *
 * /var/lib/quickmig/node-keys has a group for each node.
 */
#include "config.h"
#include <string.h>
#include "base/each.h"
#include "base/fail.h"
#include "base/key-file.h"
#include "base/log.h"
#include "base/runtime.h"
#include "change.h"
#include "internal.h"
#include "node-keys.h"

#define IMAGE_FORMAT "3"
#define FRESH        (10 * QM_S) /* a node probes all its VMs at once */
#define BOOTED                                                                 \
    "/cib/status/node_state[transient_attributes/*/"                           \
    "nvpair[@name='" QM_ATTRIBUTE_BOOT "'][@value!='']]"

static void
clear_node(void *node)
{
    g_free(((qm_keyed_node *) node)->name);
}

static GArray *
new_list(void)
{
    return qm__items_new(sizeof(qm_keyed_node), clear_node);
}

static char *
key_text(const qm_public_key *key)
{
    return g_base64_encode(key->bytes, sizeof key->bytes);
}

static void
add_node(GArray *nodes, const char *name, const char *key, bool old)
{
    qm_keyed_node node = {.name = g_strdup(name), .old = old};
    size_t length = 0;
    g_autofree guchar *raw = key != NULL ? g_base64_decode(key, &length) : NULL;

    node.has_key = length == sizeof node.key.bytes;
    if (node.has_key)
        memcpy(node.key.bytes, raw, length);
    g_array_append_val(nodes, node);
}

const qm_keyed_node *
qm__node_keys_find(const GArray *nodes, const char *name)
{
    QM_EACH_ITEM (const qm_keyed_node, n, nodes)
        if (g_ascii_strcasecmp(n->name, name) == 0)
            return n;
    return NULL;
}

const char *
qm__node_keys_old(const GArray *nodes, const char *self)
{
    QM_EACH_ITEM (const qm_keyed_node, n, nodes)
        if (n->old && g_ascii_strcasecmp(n->name, self) != 0)
            return n->name;
    return NULL;
}

/* --- what this node remembers -------------------------------------------- */

static char *
remembered_path(void)
{
    return g_build_filename(qm__state_dir(), "node-keys", NULL);
}

GArray *
qm__node_keys_remembered(void)
{
    g_autofree char *path = remembered_path();
    g_autoptr(GKeyFile) file = g_key_file_new();
    g_auto(GStrv) names = NULL;
    GArray *nodes = new_list();

    if (!g_key_file_load_from_file(file, path, G_KEY_FILE_NONE, NULL))
        return nodes;
    names = g_key_file_get_groups(file, NULL);
    QM_EACH_STRING (name, names) {
        g_autofree char *key = g_key_file_get_string(file, name, "key", NULL);

        add_node(nodes, name, key,
                 g_key_file_get_boolean(file, name, "old", NULL));
    }
    return nodes;
}

static void
remember(const GArray *nodes)
{
    g_autofree char *path = remembered_path(), *before = NULL, *text = NULL;
    g_autoptr(GKeyFile) file = g_key_file_new();

    QM_EACH_ITEM (const qm_keyed_node, n, nodes) {
        g_autofree char *key = key_text(&n->key);

        g_key_file_set_boolean(file, n->name, "old", n->old);
        if (n->has_key)
            g_key_file_set_string(file, n->name, "key", key);
    }
    text = g_key_file_to_data(file, NULL, NULL);
    if (!g_file_get_contents(path, &before, NULL, NULL) ||
        strcmp(before, text) != 0)
        (void) qm__store_text(path, text, NULL); /* the CIB has them, too */
}

/* --- the CIB ------------------------------------------------------------- */

/* The nodes, and the state of those that have published a boot ID. */
static bool
load(int64_t deadline, qm_cib **ret, GError **error)
{
    static const char *const request[] = {"select", "/cib/configuration/nodes",
                                          BOOTED, NULL};
    g_autofree char *text = NULL;

    return qm__library_call(request, NULL, "read the nodes' keys", deadline,
                            &text, error) &&
           qm__cib_parse(text, ret, error);
}

static bool
is_old(const qm_cib *cib, const qm_cib_node *n, const GArray *remembered)
{
    const qm_keyed_node *before = qm__node_keys_find(remembered, n->name);

    if (qm__attr(n->attributes, QM_ATTRIBUTE_IMAGE_FORMAT) != NULL)
        return false;
    QM_EACH (s, cib->states)
        if (g_ascii_strcasecmp(s->name, n->name) == 0)
            return true;
    return qm__attr(n->attributes, QM_NODE_KEY) != NULL ||
           (before != NULL && before->old);
}

static GArray *
list_nodes(const qm_cib *cib)
{
    g_autoptr(GArray) remembered = qm__node_keys_remembered();
    GArray *nodes = new_list();

    QM_EACH (n, cib->nodes)
        if (!n->remote)
            add_node(nodes, n->name, qm__attr(n->attributes, QM_NODE_KEY),
                     is_old(cib, n, remembered));
    remember(nodes);
    return nodes;
}

bool
qm__node_keys_read(int64_t deadline, GArray **ret, GError **error)
{
    g_autoptr(qm_cib) cib = NULL;

    if (!load(deadline, &cib, error))
        return false;
    *ret = list_nodes(cib);
    return true;
}

/* --- this node's --------------------------------------------------------- */

/* Each change of the configuration interrupts Pacemaker's transition. */
static bool
set_if_changed(const qm_cib *cib, const char *self, const char *name,
               const char *value, int64_t deadline, GError **error)
{
    return qm__same(qm__cib_permanent(cib, self, name), value) ||
           qm__node_set_attribute(self, name, value, deadline, error);
}

/* @ret_current: the CIB has this node's format, even after a failure. */
static bool
publish(const char *self, int64_t deadline, bool *ret_current, GError **error)
{
    g_autoptr(qm_node_key) key = NULL;
    g_autoptr(qm_cib) cib = NULL;
    g_autofree char *text = NULL;

    *ret_current = load(deadline, &cib, error) &&
                   set_if_changed(cib, self, QM_ATTRIBUTE_IMAGE_FORMAT,
                                  IMAGE_FORMAT, deadline, error);
    if (!*ret_current)
        return false;
    g_array_unref(list_nodes(cib));
    if (!qm__node_key_ensure(NULL, &key, error))
        return false;
    text = key_text(qm__node_key_public(key));
    return set_if_changed(cib, self, QM_NODE_KEY, text, deadline, error);
}

bool
qm__node_key_publish(const char *self, int64_t deadline, GError **error)
{
    bool current;

    return publish(self, deadline, &current, error);
}

/* The marker has the time of the last check, and the key that was checked. */
static bool
is_fresh(const char *marker)
{
    g_autofree char *text = NULL, *own = NULL;
    g_autoptr(qm_node_key) key = NULL;
    char *rest;

    if (!g_file_get_contents(marker, &text, NULL, NULL) ||
        !qm__node_key_read(NULL, &key, NULL))
        return false;
    own = key_text(qm__node_key_public(key));
    return qm__now() - g_ascii_strtoll(text, &rest, 10) < FRESH &&
           *rest == ' ' && strcmp(rest + 1, own) == 0;
}

static void
mark_fresh(const char *marker)
{
    g_autofree char *text = NULL, *own = NULL;
    g_autoptr(qm_node_key) key = NULL;

    if (!qm__node_key_read(NULL, &key, NULL))
        return;
    own = key_text(qm__node_key_public(key));
    text = g_strdup_printf("%" G_GINT64_FORMAT " %s", qm__now(), own);
    (void) qm__store_text(marker, text, NULL); /* it only saves time */
}

static bool
has_published(const char *self)
{
    g_autoptr(GArray) nodes = qm__node_keys_remembered();
    const qm_keyed_node *own = qm__node_keys_find(nodes, self);

    return own != NULL && own->has_key && !own->old;
}

bool
qm__node_key_refresh(const char *self, bool forced, int64_t deadline,
                     GError **error)
{
    g_autofree char *marker =
        g_build_filename(qm__run_dir(), "key-published", NULL);
    g_autoptr(GError) why = NULL;
    bool current;

    if (!forced && is_fresh(marker))
        return true;
    if (publish(self, deadline, &current, &why)) {
        mark_fresh(marker);
        return true;
    }
    if (!current && !has_published(self))
        return qm__propagate(error, &why);
    qm__warning("cannot publish this node's key: %s", why->message);
    return true;
}
