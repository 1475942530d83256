/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What a node's quickmigd would tell of where VMs go, put into a copy of the
 * CIB, for crm_simulate:
 *
 *   spread-tool CIB MONITOR NODE [RATING] >NEW
 *
 * MONITOR: crm_mon's XML for that CIB.  RATING: published for every VM, to
 * show what plain ratings would do.
 */
#include "config.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "rating/spread.h"
#include "base/xml-walk.h"

static xmlDoc *
load(const char *path, char **ret_text)
{
    g_autofree char *text = NULL;
    g_autoptr(GError) error = NULL;
    xmlDoc *doc = NULL;

    if (!g_file_get_contents(path, &text, NULL, &error) ||
        !qm__walk_parse(text, path, &doc, &error)) {
        (void) fprintf(stderr, "%s\n", error->message);
        exit(EXIT_FAILURE);
    }
    if (ret_text != NULL)
        *ret_text = g_steal_pointer(&text);
    return doc;
}

static xmlNode *
child(xmlNode *parent, const char *name, const char *id)
{
    xmlNode *n = qm__walk_child(parent, name);

    if (n == NULL) {
        n = xmlNewChild(parent, NULL, (const xmlChar *) name, NULL);
        (void) xmlNewProp(n, (const xmlChar *) "id", (const xmlChar *) id);
    }
    return n;
}

/* Where the node's transient attributes are. */
static xmlNode *
attributes(xmlNode *cib, const char *node)
{
    g_autofree char *id = g_strconcat("status-", node, NULL);
    xmlNode *state = NULL;

    do
        state = qm__walk_element(cib, state, "node_state");
    while (state != NULL && !qm__walk_has(state, "uname", node));
    if (state == NULL) {
        (void) fprintf(stderr, "no node %s\n", node);
        exit(EXIT_FAILURE);
    }
    return child(child(state, "transient_attributes", node),
                 "instance_attributes", id);
}

static void
set(xmlNode *set, const char *name, unsigned value)
{
    g_autofree char *id = g_strdup_printf("%p-%s", (void *) set, name);
    g_autofree char *text = g_strdup_printf("%u", value);
    xmlNode *n = set->children;

    while (n != NULL && !qm__walk_has(n, "name", name))
        n = n->next;
    if (n != NULL) {
        xmlUnlinkNode(n);
        xmlFreeNode(n);
    }
    if (value == 0)
        return;
    n = xmlNewChild(set, NULL, (const xmlChar *) "nvpair", NULL);
    g_strdelimit(id, "()", '-');
    (void) xmlNewProp(n, (const xmlChar *) "id", (const xmlChar *) id);
    (void) xmlNewProp(n, (const xmlChar *) "name", (const xmlChar *) name);
    (void) xmlNewProp(n, (const xmlChar *) "value", (const xmlChar *) text);
}

int
main(int argc, char **argv)
{
    g_autofree char *text = NULL;
    g_autofree unsigned *scores = NULL;
    g_autoptr(GError) error = NULL;
    g_autoptr(xmlDoc) cib = NULL;
    g_autoptr(xmlDoc) monitor = NULL;
    g_autofree char *state = NULL;
    g_autoptr(qm_cib) model = NULL;
    g_autoptr(qm_status) status = NULL;
    g_autoptr(qm_told) told = NULL;
    g_autoptr(qm_spread) s = NULL;
    xmlNode *to;

    if (argc < 4)
        return EXIT_FAILURE;
    cib = load(argv[1], &text);
    monitor = load(argv[2], &state);
    if (!qm__cib_parse(text, &model, &error) ||
        !qm__status_parse(state, &status, &error)) {
        (void) fprintf(stderr, "%s\n", error->message);
        return EXIT_FAILURE;
    }
    told = qm__told_read(model);
    s = qm__spread_read(model, status, told, NULL);
    scores = g_new0(unsigned, s->c->users->len + 1);
    qm__spread_tell(s, qm__spread_node(s, argv[3]), scores);
    to = attributes(xmlDocGetRootElement(cib), argv[3]);
    for (guint i = 0; i < s->c->users->len; i++) {
        const qm_capacity_user *u = s->c->users->pdata[i];
        g_autofree char *name = g_strconcat(QM_TOLD_RATING, u->id, NULL);

        if (u->vm)
            set(to, name,
                argc > 4 ? (unsigned) strtoul(argv[4], NULL, 10) : scores[i]);
    }
    return xmlDocDump(stdout, cib) > 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
