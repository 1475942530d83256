/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig-pcmk's requests to the CIB manager, through libcib.  As in
 * Pacemaker's tools, the caller's ACLs apply, and CIB_file and CIB_shadow
 * select a file instead.
 */
#include "config.h"
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include <libxml/parser.h>
#include <crm/crm.h>
#include <crm/cib.h>
#include <crm/cib/util.h>
#include "client.h"
#include "pacemaker/cib-copy.h"

/* Returns a legacy return code, as libcib does. */
typedef int (*cib_request)(cib_t *cib, char **args);

/* Since Pacemaker 2.1.7, a change of the nodes or the status starts a DC
 * election that rewrites all resource history, unless the client's name is that
 * of the tool for such changes.  Access control goes by the user, not by this
 * name. */
#define OWN_NAME        "quickmig"
#define ATTRIBUTES_TOOL "crm_attribute"
#define HISTORY_TOOL    "crm_resource"

#define TICK_MS 25

static int
with_cib(const char *name, cib_request request, char **args)
{
    cib_t *cib = cib_new();
    int rc, written;

    if (cib == NULL)
        return ENOMEM;
    rc = cib->cmds->signon(cib, name, cib_command);
    if (rc != pcmk_ok)
        return pcmk_legacy2rc(rc);
    rc = request(cib, args);
    written = cib->cmds->signoff(cib); /* a CIB_file is written now */
    return pcmk_legacy2rc(rc != pcmk_ok ? rc : written);
}

static int
print(cib_t *cib, const char *part, int options)
{
    xmlNode *xml = NULL;
    xmlOutputBuffer *out;
    int rc = cib->cmds->query(cib, part, &xml, cib_sync_call | options);

    if (rc != pcmk_ok)
        return rc;
    if (xml == NULL)
        return -ENODATA;
    out = xmlOutputBufferCreateFile(stdout, NULL);
    if (out == NULL)
        return -ENOMEM;
    xmlNodeDumpOutput(out, xml->doc, xml, 0, 1, NULL);
    return xmlOutputBufferClose(out) < 0 ? -EIO : pcmk_ok;
}

static int
query(cib_t *cib, char **args)
{
    return print(cib, args[0], 0);
}

/* The matches of the second XPath come without their children. */
static int
select_all(cib_t *cib, char **args)
{
    int rc;

    (void) puts("<cib>"); /* main() checks the stream */
    rc = print(cib, args[0], cib_xpath);
    if (rc == pcmk_ok || rc == -ENXIO)
        rc = print(cib, args[1], cib_xpath | cib_no_children);
    (void) puts("</cib>");
    return rc == -ENXIO ? pcmk_ok : rc;
}

static int
modify(cib_t *cib, char **args)
{
    xmlDoc *doc = xmlReadFd(STDIN_FILENO, NULL, NULL,
                            XML_PARSE_NONET | XML_PARSE_NOBLANKS);

    if (doc == NULL)
        return -EBADMSG;
    return cib->cmds->modify(cib, args[0] != NULL ? args[0] : "configuration",
                             xmlDocGetRootElement(doc),
                             cib_sync_call | cib_can_create);
}

static int
delete_first(cib_t *cib, char **args)
{
    int rc = cib->cmds->remove(cib, args[0], NULL, cib_sync_call | cib_xpath);

    return rc == -ENXIO ? pcmk_ok : rc;
}

static int
delete_all(cib_t *cib, char **args)
{
    int rc = cib->cmds->remove(cib, args[0], NULL,
                               cib_sync_call | cib_xpath | cib_multiple);

    return rc == -ENXIO ? pcmk_ok : rc;
}

static gint64 quiet_at; /* libcib gives its callback no data */

static void
on_change(const char *event, xmlNode *message)
{
    quiet_at = g_get_monotonic_time() + QM_CIB_QUIET_US;
}

static gboolean
on_tick(gpointer unused)
{
    return G_SOURCE_CONTINUE;
}

static int
await_quiet(cib_t *cib, char **args)
{
    gint64 now = g_get_monotonic_time();
    gint64 until = now + g_ascii_strtoll(args[0], NULL, 10) * 1000;
    int rc = cib->cmds->add_notify_callback(cib, "cib_diff_notify", on_change);

    quiet_at = now + 2 * QM_CIB_QUIET_US;
    (void) g_timeout_add(TICK_MS, on_tick, NULL);
    while (rc == pcmk_ok && (now = g_get_monotonic_time()) < until) {
        xmlNode *found = NULL;

        if (now < quiet_at) {
            (void) g_main_context_iteration(NULL, TRUE);
            continue;
        }
        quiet_at = G_MAXINT64;
        rc = cib->cmds->query(cib, QM_CIB_PENDING, &found,
                              cib_sync_call | cib_xpath);
    }
    return rc == -ENXIO ? pcmk_ok : rc;
}

static int
node_attribute(cib_t *cib, char **args)
{
    const char *node = args[0], *name = args[2], *value = args[3];
    const char *set = strcmp(args[1], "utilization") == 0 ? args[1] : NULL;
    char *id = NULL;
    int remote = 0;
    int rc = query_node_uuid(cib, node, &id, &remote);

    if (rc != pcmk_ok) {
        fprintf(stderr, "node %s is not in the CIB: ", node);
        return rc;
    }
    if (value != NULL)
        return update_attr_delegate(cib, cib_sync_call, "nodes", id, set, NULL,
                                    NULL, name, value, FALSE, NULL,
                                    remote ? "remote" : NULL);
    rc = delete_attr_delegate(cib, cib_sync_call, "nodes", id, set, NULL, NULL,
                              name, NULL, FALSE, NULL);
    return rc == -ENXIO ? pcmk_ok : rc;
}

int
client_query(char **args)
{
    return with_cib(OWN_NAME, query, args);
}

int
client_modify(char **args)
{
    return with_cib(args[0] != NULL ? ATTRIBUTES_TOOL : OWN_NAME, modify, args);
}

int
client_select(char **args)
{
    return with_cib(OWN_NAME, select_all, args);
}

static const char *
name_for(const char *xpath)
{
    return g_str_has_prefix(xpath, "/cib/status/") ? HISTORY_TOOL : OWN_NAME;
}

int
client_delete(char **args)
{
    return with_cib(name_for(args[0]), delete_first, args);
}

int
client_delete_all(char **args)
{
    return with_cib(name_for(args[0]), delete_all, args);
}

/* Ends when no action is pending and the CIB has stopped changing, or after
 * that many milliseconds. */
int
client_await_quiet(char **args)
{
    return with_cib(OWN_NAME, await_quiet, args);
}

int
client_node_attribute(char **args)
{
    return with_cib(ATTRIBUTES_TOOL, node_attribute, args);
}
